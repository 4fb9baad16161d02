// @ts-check
// What the header says on all pages: the node's state, and the banner with its troubles.

import {UNAUTHORIZED} from "./api.js";
import {byId, showError} from "./page.js";
import {pause} from "./poll.js";

/** @typedef {{text: string, kind: string}} State */
/** @typedef {Error & {status?: number}} Failure */

const NO_ANSWER = [0, 502, 504]; // the last two from a proxy

const badge = /** @type {HTMLElement} */ (byId("state"));

/** @type {Map<string, string>} By what has found them out. Each is taken back when it is over. */
const troubles = new Map();
/** @type {Set<string>} The sources whose last request got no response. */
const unanswered = new Set();
/** @type {State} */
let knownState = {text: "", kind: ""};

/** Sends the event "end" when the node responds again. */
export const outage = new EventTarget();

/** @param {string} source @param {string | null} text null: it has no trouble to report */
export function report(source, text) {
  if (text) troubles.set(source, text);
  else troubles.delete(source);
  showError(byId("trouble"), [...new Set(troubles.values())].join("\n"));
}

/**
 * While any request finds the node silent, its last state is not shown as its present one.
 * @param {State} state
 */
export function showState(state = knownState) {
  knownState = state;
  const {text, kind} = unanswered.size ? {text: "No answer", kind: "bad"} : state;
  if (badge.textContent !== text) badge.textContent = text;
  badge.className = `badge ${kind}`;
  document.body.classList.toggle("outage", unanswered.size > 0);
}

export function forgetState() {
  troubles.clear(); // the page cannot tell whether they last
  knownState = {text: "Unknown", kind: "bad"};
}

/** @param {string} source @param {Failure} [failure] */
function noteOutcome(source, failure) {
  const wasOut = unanswered.size > 0;
  if (NO_ANSWER.includes(Number(failure?.status))) unanswered.add(source);
  else unanswered.delete(source);
  const isReported = failure && failure.status !== UNAUTHORIZED;
  report(source, isReported ? `${failure.message} This page tries again every few seconds.` : null);
  showState();
  if (wasOut && !unanswered.size) outage.dispatchEvent(new Event("end"));
}

/**
 * Repeats `work` while the user can see the tab, and reports its failures. It ends only if the user lacks the
 * permission, because the node would log each refusal.
 * @param {string} source @param {number} everyMs @param {() => Promise<unknown>} work
 */
export async function repeat(source, everyMs, work) {
  for (;;) {
    if (!document.hidden) {
      const failure = await work().then(
        () => undefined,
        (/** @type {Failure} */ error) => error,
      );
      noteOutcome(source, failure);
      if (failure?.status === UNAUTHORIZED) return;
    }
    await pause(everyMs);
  }
}
