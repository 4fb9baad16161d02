// @ts-check
// The Query page while its Live switch is on. The text then goes only to routes that cannot write.

import {inPlainEnglish} from "./api.js";
import {LiveSwitch} from "./live.js";
import {byId, element, showError, timeOfDay} from "./page.js";
import {outcomeSection, RowsView, shownAmongSeveral} from "./result.js";
import {IS_WRITE, statementsOf} from "./script.js";

const ONLY_QUERIES = "Live follows only queries, and has changed nothing. Turn it off to run a write.";

export class LiveQuery {
  #switch;
  #onTurnedOn;
  #trouble = /** @type {HTMLElement} */ (byId("query-trouble"));
  #splitting = new AbortController();
  /** @type {{rows: RowsView, error: HTMLElement}[]} */
  #views = [];

  /** @param {() => void} onTurnedOn */
  constructor(onTurnedOn) {
    this.#onTurnedOn = onTurnedOn;
    this.#switch = new LiveSwitch("query", {
      onReply: (reply) => this.#show(reply),
      onFailure: (error) => this.#fail(error.message),
      onToggle: (isOn) => (isOn ? onTurnedOn() : this.turnOff()),
    });
    this.element = this.#switch.element;
  }

  /** @returns {boolean} */
  get isOn() { return this.#switch.isOn; }

  turnOn() {
    this.#switch.isOn = true;
    this.#onTurnedOn();
  }

  /** The last result stays on the page. */
  turnOff() {
    this.#splitting.abort();
    this.#switch.follow(null);
    this.#switch.isOn = false;
  }

  /**
   * Follows the statements of a text, in place of the earlier ones.
   * @param {string} text
   * @param {string} options parameters of the API
   * @param {RowsView} single shows the rows if there is only one statement
   */
  async follow(text, options, single) {
    this.#splitting.abort();
    this.#splitting = new AbortController();
    const {signal} = this.#splitting;
    this.#switch.follow(null);
    /** @type {string[]} */
    const statements = await statementsOf(text, signal).catch((error) => {
      if (!signal.aborted) throw error;
    });
    if (signal.aborted) return;
    const isSingle = statements.length === 1;
    this.#views = isSingle ? [{rows: single, error: this.#trouble}]
      : statements.map((_, i) =>
        ({rows: new RowsView(shownAmongSeveral(i)), error: element("p", {class: "error", hidden: true})}));
    byId("result")?.replaceChildren(...this.#views.map(({rows, error}, i) =>
      (isSingle ? rows.element : outcomeSection(statements[i], error, rows.element))));
    byId("took")?.replaceChildren();
    this.#switch.follow(statements, options);
  }

  /** @param {import("./live.js").Reply} reply */
  #show({results = [], error: ofAll}) {
    if (results.some((result) => result.error === IS_WRITE)) {
      this.#fail(ONLY_QUERIES);  // the switch stays on, or a second click on Run would write
      return;
    }
    this.#views.forEach(({rows, error}, i) => {
      const result = results[i] ?? {error: "Not executed."};
      const reason = ofAll ?? result.error;
      showError(error, reason && inPlainEnglish(reason));
      if (reason) rows.element.hidden = true;
      else rows.show(result);
    });
    byId("took")?.replaceChildren(`Updated at ${timeOfDay(Date.now())}`);
  }

  /** @param {string} reason */
  #fail(reason) {
    this.#switch.follow(null);
    showError(this.#trouble, reason);
  }
}
