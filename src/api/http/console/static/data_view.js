// @ts-check
// One table at one place: its tools, filters, grid and the buttons to other pages.

import {TableChart} from "./data_chart.js";
import {filtersView} from "./data_filters.js";
import {openForm} from "./data_form.js";
import {Grid} from "./data_grid.js";
import {hasJson} from "./data_json.js";
import {isNewestFirst, toggleNewestFirst} from "./data_newest.js";
import {firstPage, goTo} from "./data_place.js";
import {readCount} from "./data_rows.js";
import {COUNTED_MAX, newestOrder, selectAll} from "./data_select.js";
import {sendView} from "./data_send.js";
import {newRow} from "./data_stage.js";
import {button, count, element} from "./page.js";

/** @import {Table} from "./data_catalog.js" */
/** @import {Place} from "./data_place.js" */
/** @import {Page} from "./data_rows.js" */

const TURNS = /** @type {const} */ (["First", "Previous", "Next", "Last"]);
const COUNT_REST_MS = 2000;
const COUNT_REST_FACTOR = 10; // times as long as the last count took
const KEYS = "Double-click or Enter edits · Shift+Enter opens the row · Space selects";

/** @param {string} name @param {unknown} isOn @param {string} title @param {() => Place} next */
const toggle = (name, isOn, title, next) =>
  button(name, () => goTo(next()), {"aria-pressed": String(Boolean(isOn)), title, "data-focus": name});

/**
 * Filters and an order may name members of JSON, which the stored table lacks.
 * @param {Table} table @param {Place} place @param {Partial<Place>} change @returns {Place}
 */
function withColumnsOf(table, place, change) {
  const next = {...firstPage(place), ...change};
  if (next.json || next.chart) return next;
  /** @param {string} [name] */
  const isMember = (name) => table.columns.some((each) => each.name === name && each.isMember);
  const order = isMember(place.sort) ? {sort: undefined, down: false} : {};
  return {...next, ...order, filters: place.filters.filter(({name}) => !isMember(name))};
}

export class TableView {
  /** @type {Page} */
  #page = {rows: []};
  /** @type {AbortSignal | undefined} The signal of the last count. */
  #counting;
  /** @type {number | undefined} */
  #total;
  #jsonToggle;
  #number = element("span", {id: "data-count"});
  #nothing = element("p", {class: "nothing", hidden: true});
  #turns = TURNS.map((name) =>
    button(name, () => goTo(this.#page[name] ?? this.place), {"data-focus": name, disabled: true}),
  );

  /**
   * @param {Table} table @param {Place} place @param {HTMLElement} trouble
   * @param {Table} stored the same without columns for JSON
   */
  constructor(table, place, trouble, stored) {
    const {whyNot} = table;
    this.table = table;
    this.place = place;
    this.grid = new Grid(table, place, trouble);
    const openInQuery = () => {
      location.hash = `query?sql=${encodeURIComponent(selectAll(table, place))}`;
    };
    this.chart = new TableChart(table, place);
    this.scroller = element(
      "div",
      {id: "data-grid"},
      place.chart ? this.chart.element : this.grid.element,
      this.#nothing,
    );
    this.#jsonToggle = toggle("JSON as columns", place.json, "A column for each member of an object", () =>
      withColumnsOf(table, place, {json: !place.json}),
    );
    this.#jsonToggle.hidden = !place.json || Boolean(place.chart);
    const newest = toggle("Newest first", isNewestFirst(table, place), "Is remembered for this table", () =>
      toggleNewestFirst(table, place),
    );
    newest.hidden = !newestOrder(table) || Boolean(place.chart);
    const toggles = element(
      "span",
      {class: "toggles buttons"},
      ...(whyNot.read
        ? []
        : [
            newest,
            this.#jsonToggle,
            toggle("Chart", place.chart, "Draws the newest rows, or a time range", () =>
              withColumnsOf(table, place, {chart: !place.chart}),
            ),
          ]),
      table.takesRows
        ? toggle("Send rows", place.send, "A command that queues a row", () => ({...place, send: !place.send}))
        : "",
    );
    const add = () => openForm(table, newRow()).then(() => this.scroller.scrollTo({top: 0}));
    this.tools = [
      toggles,
      button("Open in Query", openInQuery, {
        title: "To export all these rows",
        hidden: !!whyNot.read,
      }),
      this.grid.deleteButton,
      whyNot.insert || place.chart ? "" : button("Add row", add, {class: "main", "data-focus": "add"}),
    ];
    const reasons = [...new Set(Object.values(whyNot))].join(" ");
    this.parts = [
      place.send && table.takesRows ? sendView(stored) : "",
      filtersView(table, place, trouble),
      this.scroller,
      element(
        "div",
        {id: "data-pager", class: "buttons"},
        this.#number,
        element("small", {class: !reasons && "keys", hidden: Boolean(place.chart)}, reasons || KEYS),
        element("span", {class: "segments", hidden: Boolean(place.chart)}, ...this.#turns),
      ),
    ];
  }

  /** @param {import("./chart_columns.js").Result} result of the chart's statement */
  showChart(result) {
    const shown = this.chart.show(result);
    this.#showIfEmpty(shown ? 1 : 0);
    this.#number.textContent = shown ?? count(0, "row");
  }

  /** @param {Page} page @param {AbortSignal} signal ends the counting */
  show(page, signal) {
    this.#page = page;
    this.grid.show(page.rows);
    TURNS.forEach((name, i) => {
      this.#turns[i].disabled = !page[name];
    });
    if (hasJson(page)) this.#jsonToggle.hidden = false;
    this.#showIfEmpty(page.rows.length);
    this.#showNumber();
    this.#count(signal);
  }

  /** @param {number} rows */
  #showIfEmpty(rows) {
    this.#nothing.hidden = rows > 0;
    this.#nothing.textContent =
      this.table.whyNot.read ??
      (this.#isPart
        ? "There are no more rows."
        : this.place.filters.length || this.place.search
          ? "No row matches."
          : "There are no rows yet.");
  }

  get isEmpty() {
    return !this.#nothing.hidden;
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
