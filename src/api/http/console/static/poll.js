// @ts-check
// Keeps the values of a page current, and marks them while that fails.

import {UNAUTHORIZED} from "./api.js";
import {byId, element, showError, timeOfDay} from "./page.js";

/** How long a poll waits for a node that hangs. */
export const POLL_TIMEOUT = {wait: 8000};
const REFRESH_EVERY_MS = 2000;

/**
 * Ends early when the user looks at the tab again.
 * @param {number} ms @returns {Promise<void>}
 */
export function pause(ms) {
  return new Promise((resolve) => {
    const wake = () => {
      clearTimeout(timer);
      document.removeEventListener("visibilitychange", wake);
      resolve();
    };
    const timer = setTimeout(wake, ms);
    document.addEventListener("visibilitychange", wake);
  });
}

/** The line at the top of a page that says why its values are old. It also dims them. */
export class Staleness {
  #section;
  #line = element("p", {class: "error notice", role: "alert", hidden: true});
  /** @type {number | undefined} */
  #freshAt;

  /** @param {string} page the id of its section */
  constructor(page) {
    this.#section = /** @type {HTMLElement} */ (byId(page));
    this.#section.prepend(this.#line);
  }

  succeed() {
    this.#freshAt = Date.now();
    this.#section.classList.remove("stale");
    showError(this.#line);
  }

  /** @param {string} reason empty if the page says it elsewhere */
  fail(reason) {
    const age = this.#freshAt ? `The values below are old: they are from ${timeOfDay(this.#freshAt)}.` : "";
    this.#section.classList.add("stale");
    showError(this.#line, `${reason} ${age}`.trim());
  }
}

/** Calls a function now and then, as long as its page is shown. */
export class Poll {
  #page;
  #refresh;
  #staleness;
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  #timer;
  #last = Promise.resolve();

  /** @param {string} page the id of its section @param {() => Promise<void>} refresh */
  constructor(page, refresh) {
    this.#page = /** @type {HTMLElement} */ (byId(page));
    this.#refresh = refresh;
    this.#staleness = new Staleness(page);
    document.addEventListener("visibilitychange", () => this.now());
  }

  /** Refreshes after any call that still runs, so that an old response never replaces a newer one. */
  now() {
    this.#last = this.#last.then(() => this.#run());
    return this.#last;
  }

  async #run() {
    clearTimeout(this.#timer);
    if (this.#page.hidden || document.hidden) return;
    try {
      await this.#refresh();
      this.#staleness.succeed();
    } catch (error) {
      const {message, status} = /** @type {Error & {status?: number}} */ (error);
      this.#staleness.fail(document.body.classList.contains("outage") ? "" : message);
      if (status === UNAUTHORIZED) return; // the node would log each refusal
    }
    this.#timer = setTimeout(() => this.now(), REFRESH_EVERY_MS);
  }
}
