// @ts-check
// The Live switch, which follows the results of queries through /db/watch. That route only reads.
//
//   const live = new LiveSwitch("data", {onReply: draw, onFailure: showError});
//   toolbar.append(live.element);
//   live.follow([["SELECT * FROM t WHERE a = ?", 1]]);  // whenever the query changes

import {apiUrl, errorIn, Failure, HEADERS, parseExactly} from "./api.js";
import {byId, element} from "./page.js";

const RETRY_MS = 1000;
const SILENCE_MS_MAX = 25000;  // the node sends the event `alive` every 10 s

/**
 * A response of /db/query, with values as run() of api.js returns them for `blob_array`.
 * @typedef {object} Reply
 * @property {{columns?: string[], types?: string[], values?: any[][], error?: string}[]} [results]
 * @property {string} [error] of the whole run, which then may have no results
 */

/**
 * @typedef {object} Listeners
 * @property {(reply: Reply) => void} onReply gets the first result of each connection, and every
 *   change. A reply may hold errors, and the stream goes on after them.
 * @property {(error: Error) => void} onFailure the node refused the stream, and the switch is off
 * @property {(isOn: boolean) => void} [onToggle] the user has moved the switch
 */

/** @typedef {{path: string, body: string}} Watch */

/**
 * The server-sent events of a response. EventSource cannot POST, and gives up after a proxy's 502.
 * @param {ReadableStream} body
 * @returns {AsyncGenerator<{name: string, data: string}>}
 */
async function* eventsOf(body) {
  const reader = body.pipeThrough(new TextDecoderStream()).getReader();
  let rest = "";
  for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
    const blocks = (rest + chunk.value).split("\n\n");
    rest = blocks.pop() ?? "";
    for (const lines of blocks.map((block) => block.split("\n"))) {
      const [name = "message", data] = ["event: ", "data: "].map((field) =>
        lines.find((line) => line.startsWith(field))?.slice(field.length));
      if (data || name === "alive") yield {name, data: data ?? ""};
    }
  }
}

/**
 * Reads one connection to its end. Throws if it is no use to connect again.
 * @param {Watch} watch
 * @param {AbortSignal} signal
 * @param {(data: string) => void} onData
 * @returns {Promise<string>} why it ended
 */
async function readStream({path, body}, signal, onData) {
  // A connection that died without a word would pass for a result that does not change.
  const connection = new AbortController();
  const close = () => connection.abort();
  let timer = setTimeout(close, SILENCE_MS_MAX);
  signal.addEventListener("abort", close);
  let refusal;
  try {
    const response = await fetch(apiUrl(path), {
      method: "POST", headers: {...HEADERS, "Content-Type": "application/json"}, body,
      signal: connection.signal});
    const {status} = response;
    if (response.ok && response.body) {
      for await (const {name, data} of eventsOf(response.body)) {
        clearTimeout(timer);
        timer = setTimeout(close, SILENCE_MS_MAX);
        if (name === "unavailable") return errorIn(data);
        // In a task of its own, so that an exception of the page does not pass for a lost connection.
        if (name === "message") queueMicrotask(() => signal.aborted || onData(data));
      }
      return "the node ended the stream";
    }
    if (status >= 500 || status === 408 || status === 429) return `status ${status}`;
    refusal = status === 404 ? new Error("This node's release has no live queries.")
      : new Failure(path, status, await response.text());
  } catch {
    return "the node does not answer";
  } finally {
    clearTimeout(timer);
    signal.removeEventListener("abort", close);
    close();
  }
  throw refusal;
}

/**
 * Browsers allow six connections to a host for all tabs together. So a page has one switch, and that
 * has a stream only while it is on, has something to follow, and its page can be seen.
 */
export class LiveSwitch {
  #page;
  #listeners;
  #input = /** @type {HTMLInputElement} */ (element("input", {type: "checkbox", role: "switch"}));
  #state = element("small", {role: "status"});
  /** @type {Watch | null} */
  #watch = null;
  /** @type {AbortController | null} */
  #stream = null;

  /** The switch with its state, for the caller to place. */
  element = element("span", {class: "live"},
    element("label", {title: "Show the result again whenever it changes"}, this.#input, " Live"),
    this.#state);

  /**
   * @param {string} page the id of the page's section
   * @param {Listeners} listeners
   */
  constructor(page, listeners) {
    this.#page = /** @type {HTMLElement} */ (byId(page));
    this.#listeners = listeners;
    this.#input.addEventListener("change", () => {
      listeners.onToggle?.(this.isOn);
      this.#update();
    });
    document.addEventListener("visibilitychange", () => this.#update());
    new MutationObserver(() => this.#update()).observe(this.#page, {attributeFilter: ["hidden"]});
    this.#update();
  }

  /** @returns {boolean} */
  get isOn() { return this.#input.checked; }

  /** @param {boolean} isOn moves the switch without a call of `onToggle` */
  set isOn(isOn) {
    this.#input.checked = isOn;
    this.#update();
  }

  /**
   * Sets what to follow while the switch is on. No reply to earlier statements arrives afterwards.
   * @param {unknown[] | null} statements as for run() of api.js; null for nothing
   * @param {string} [options] further parameters of the API, such as "&level=none"
   */
  follow(statements, options = "") {
    this.#close();
    this.#watch = statements &&
      {path: `/db/watch?verbatim&blob_array${options}`, body: JSON.stringify(statements)};
    this.#update();
  }

  #close() {
    this.#stream?.abort();
    this.#stream = null;
  }

  #update() {
    if (!this.isOn || !this.#watch || document.hidden || this.#page.hidden) {
      this.#close();
      this.#show(this.isOn ? "paused" : "");
    } else if (!this.#stream) {
      this.#stream = new AbortController();
      this.#keepReading(this.#watch, this.#stream.signal);
    }
  }

  /**
   * @param {Watch} watch
   * @param {AbortSignal} signal
   */
  async #keepReading(watch, signal) {
    this.#show("connecting");
    try {
      while (!signal.aborted) {
        const reason = await readStream(watch, signal, (data) => {
          this.#show("connected");
          this.#listeners.onReply(parseExactly(data));
        });
        if (!signal.aborted) this.#show("reconnecting", reason);
        await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
      }
    } catch (error) {
      if (signal.aborted) return;
      this.isOn = false;
      this.#listeners.onFailure(/** @type {Error} */ (error));
    }
  }

  /**
   * @param {"" | "paused" | "connecting" | "connected" | "reconnecting"} state
   * @param {string} [reason]
   */
  #show(state, reason) {
    const text = reason ? `${state}: ${reason}` : state;
    this.element.dataset.state = state;
    if (this.#state.textContent !== text) this.#state.textContent = text;  // or it is read out again
  }
}
