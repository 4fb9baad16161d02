// @ts-check
// One table at one place: its tools, filters, grid and the buttons to other pages.

import {filtersView} from "./data_filters.js";
import {openForm} from "./data_form.js";
import {Grid} from "./data_grid.js";
import {goTo} from "./data_place.js";
import {readCount} from "./data_rows.js";
import {COUNTED_MAX, selectAll} from "./data_select.js";
import {newRow} from "./data_stage.js";
import {button, count, element} from "./page.js";

/** @import {Table} from "./data_catalog.js" */
/** @import {Place} from "./data_place.js" */
/** @import {Page} from "./data_rows.js" */

const TURNS = /** @type {const} */ (["First", "Previous", "Next", "Last"]);
const COUNT_REST_MS = 2000;
const COUNT_REST_FACTOR = 10; // times as long as the last count took
const KEYS = "Double-click or Enter edits · Shift+Enter opens the row · Space selects";

export class TableView {
  /** @type {Page} */
  #page = {rows: []};
  /** @type {AbortSignal | undefined} The signal of the last count. */
  #counting;
  /** @type {number | undefined} */
  #total;
  #number = element("span", {id: "data-count"});
  #nothing = element("p", {class: "nothing", hidden: true});
  #turns = TURNS.map((name) =>
    button(name, () => goTo(this.#page[name] ?? this.place), {"data-focus": name, disabled: true}),
  );

  /** @param {Table} table @param {Place} place @param {HTMLElement} trouble */
  constructor(table, place, trouble) {
    const {whyNot} = table;
    this.table = table;
    this.place = place;
    this.grid = new Grid(table, place, trouble);
    const openInQuery = () => {
      location.hash = `query?sql=${encodeURIComponent(selectAll(table, place))}`;
    };
    this.scroller = element("div", {id: "data-grid"}, this.grid.element, this.#nothing);
    const add = () => openForm(table, newRow()).then(() => this.scroller.scrollTo({top: 0}));
    this.tools = [
      button("Open in Query", openInQuery, {
        title: "To export or chart all these rows",
        hidden: !!whyNot.read,
      }),
      this.grid.deleteButton,
      whyNot.insert ? "" : button("Add row", add, {class: "main", "data-focus": "add"}),
    ];
    const reasons = [...new Set(Object.values(whyNot))].join(" ");
    this.parts = [
      filtersView(table, place, trouble),
      this.scroller,
      element(
        "div",
        {id: "data-pager", class: "buttons"},
        this.#number,
        element("small", {class: !reasons && "keys"}, reasons || KEYS),
        element("span", {class: "segments"}, ...this.#turns),
      ),
    ];
  }

  /** @param {Page} page @param {AbortSignal} signal ends the counting */
  show(page, signal) {
    this.#page = page;
    this.grid.show(page.rows);
    TURNS.forEach((name, i) => {
      this.#turns[i].disabled = !page[name];
    });
    this.#nothing.hidden = page.rows.length > 0;
    this.#nothing.textContent =
      this.table.whyNot.read ??
      (this.#isPart
        ? "There are no more rows."
        : this.place.filters.length || this.place.search
          ? "No row matches."
          : "There are no rows yet.");
    this.#showNumber();
    this.#count(signal);
  }

  get #isPart() {
    return Boolean(this.#page.Previous ?? this.#page.Next);
  }

  /**
   * With Live, it goes on counting: rows on other pages cause no event.
   * @param {AbortSignal} signal
   */
  async #count(signal) {
    if (this.#counting === signal || !this.#isPart) return;
    this.#counting = signal;
    this.#total = undefined;
    while (!signal.aborted) {
      const began = Date.now();
      const isSeen = !document.hidden && this.scroller.offsetParent;
      if (this.#total === undefined || (isSeen && this.#isPart)) {
        this.#total = await readCount(this.table, this.place, signal);
        this.#showNumber();
      }
      if (!this.place.live || this.#total === undefined) return;
      const rest = Math.max(COUNT_REST_MS, COUNT_REST_FACTOR * (Date.now() - began));
      await new Promise((resolve) => setTimeout(resolve, rest));
    }
  }

  #showNumber() {
    const {length} = this.#page.rows;
    const total = this.#isPart ? this.#total : length;
    let text = count(length, "row");
    if (total === undefined) text += " on this page";
    else if (total > COUNTED_MAX) text = `${length} of more than ${count(COUNTED_MAX, "row")}`;
    else if (total > length) text = `${length} of ${count(total, "row")}`;
    this.#number.textContent = text;
  }
}
