// @ts-check
// A result as a chart: lines over a time, or bars for labels.
//
//   const chart = new ResultChart();
//   place.append(chart.element);
//   chartButton.hidden = !canChart(result);
//   chart.show(result);  // again for each new result: the user's choice of columns stays

import {STYLES} from "./chart.js";
import {count, element} from "./page.js";
import {barPlot, TimePlot} from "./plots.js";
import {isNumber, textOf} from "./values.js";

const ROWS_MAX = 10000;
const BARS_MAX = 100;  // rows

const ISO_TIME = /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d(?::\d\d(?:\.\d+)?)?) ?(Z|[+-]\d\d:\d\d)?)?$/;
const NAME_OF_TIME = /time|date|epoch|(^|_)(t|ts|at|second|minute|hour|day|bucket|created)(_|$)/i;
const NAME_OF_KEY = /(^|_)((row)?id|seq|sequence|key)$/i;
const CHECKBOXES_MAX = 8;  // more columns with numbers get a list

/** @typedef {{columns?: string[], values?: any[][]}} Result of a query, with `blob_array` */
/** @typedef {"time" | "number" | "label" | "other"} Kind */
/** @typedef {import("./plots.js").Line} Line */
/**
 * @typedef {object} Choice the user's, as names of columns
 * @property {string} axis
 * @property {string | null} [split] null: none. It is missing while the chart suggests one
 * @property {string[]} drawn
 */

/**
 * @param {unknown} value a time as SQLite writes it, or Unix time in s, ms, µs or ns
 * @returns {number} milliseconds since 1970, or NaN. As in SQLite, a time without a zone is UTC.
 */
function timeOf(value) {
  if (isNumber(value)) {
    // Between 1979 and 2128, the size tells the unit.
    return [1e3, 1, 1e-3, 1e-6].map((scale) => Number(value) * scale)
      .find((ms) => ms > 3e11 && ms < 5e12) ?? NaN;
  }
  const parts = typeof value === "string" && ISO_TIME.exec(value);
  return parts ? Date.parse(`${parts[1]}T${parts[2] ?? "00:00"}${parts[3] ?? "Z"}`) : NaN;
}

/**
 * The values decide, because an expression has no declared type.
 * @param {Result} result
 * @returns {Kind[]}
 */
function kindsOf({columns = [], values = []}) {
  const rows = values.slice(0, ROWS_MAX);
  return columns.map((name, column) => {
    const known = rows.map((row) => row[column]).filter((value) => value !== null);
    if (!known.length) return "other";
    const areTimes = known.every((value) => !Number.isNaN(timeOf(value)));
    if (known.every(isNumber)) return areTimes && NAME_OF_TIME.test(name) ? "time" : "number";
    if (!known.every((value) => typeof value === "string")) return "other";
    return areTimes ? "time" : "label";
  });
}

/** @type {(kinds: Kind[], ...wanted: Kind[]) => number[]} */
const columnsOf = (kinds, ...wanted) =>
  wanted.flatMap((kind) => kinds.flatMap((each, column) => (each === kind ? [column] : [])));

/**
 * The columns that can be the axis, best first.
 * @type {(kinds: Kind[]) => number[]}
 */
const axesOf = (kinds) => columnsOf(kinds, "time", "label", "number");

/**
 * A number may be the label of others, as a year is.
 * @type {(kinds: Kind[]) => boolean}
 */
const fitsChart = (kinds) => kinds.includes("number") && axesOf(kinds).length > 1;

/**
 * Whether the result has numbers, and a time or a label for them.
 * @type {(result: Result) => boolean}
 */
export const canChart = (result) => fitsChart(kindsOf(result));

/** @type {(value: unknown) => string} */
const labelOf = (value) => (value === null ? "NULL" : textOf(value));

export class ResultChart {
  #controls = element("p", {class: "buttons"});
  #place = element("div");
  #note = element("small");
  #timePlot = new TimePlot();
  #keys;
  #isSparse;
  #choice;
  #onChoice;
  /** @type {string[]} */
  #columns = [];
  /** @type {Kind[]} */
  #kinds = [];
  /** @type {any[][]} */
  #rows = [];

  // What is drawn, as numbers of columns.
  #axis = 0;
  #split = -1;  // the column whose values each get their own lines, or -1
  /** @type {Set<number>} */
  #drawn = new Set();

  /** The chart with its controls, for the caller to place. */
  element = element("figure", {class: "chart result-chart"}, this.#controls, this.#place, this.#note);

  /**
   * @param {{keys?: string[], isSparse?: boolean, choice?: Choice, onChoice?: (choice: Choice) => void}} [options]
   *   `keys` names columns that are no measurements. `isSparse`: a NULL means that the row is about something
   *   else, and is no gap in a line. `choice` is from an earlier chart.
   */
  constructor({keys = [], isSparse = false, choice, onChoice} = {}) {
    this.#choice = choice;
    this.#onChoice = onChoice;
    this.#keys = keys;
    this.#isSparse = isSparse;
  }

  /** @param {Result} result one that cannot be drawn gets a sentence that says so */
  show(result) {
    const {columns = [], values = []} = result;
    const kinds = kindsOf(result);
    this.#rows = values;
    this.#controls.hidden = !fitsChart(kinds);
    if (this.#controls.hidden) {
      this.#showNothing(values.length ? "A chart needs numbers, and a time or a label." : "No rows");
      return;
    }
    if (JSON.stringify([columns, kinds]) !== JSON.stringify([this.#columns, this.#kinds])) {
      this.#columns = columns;
      this.#kinds = kinds;
      if (!this.#restoreChoice()) this.#suggest(axesOf(kinds)[0]);
      this.#showControls();
    }
    this.#draw();
  }

  /** Returns false unless the user has chosen columns, and this result has them. */
  #restoreChoice() {
    if (!this.#choice) return false;
    const axis = this.#columns.indexOf(this.#choice.axis);
    const drawn = this.#choice.drawn.map((name) => this.#columns.indexOf(name));
    if (!axesOf(this.#kinds).includes(axis) || drawn.some((column) => this.#kinds[column] !== "number")) return false;
    this.#axis = axis;
    this.#drawn = new Set(drawn);
    const split = this.#columns.findIndex((name) => name === this.#choice?.split);
    if (this.#choice.split === undefined) this.#split = this.#bestSplit(drawn[0]);
    else this.#split = this.#splits.includes(split) ? split : -1;
    return true;
  }

  #drawChoice() {
    const drawn = [...this.#drawn].map((column) => this.#columns[column]);
    const isSuggested = this.#split === this.#bestSplit([...this.#drawn][0]);
    const split = isSuggested ? undefined : this.#columns[this.#split] ?? null;
    this.#choice = {axis: this.#columns[this.#axis], split, drawn};
    this.#onChoice?.(this.#choice);
    this.#draw();
  }

  /** @param {string} reason */
  #showNothing(reason) {
    this.#place.replaceChildren();
    this.#note.textContent = reason;
  }

  get #numbers() {
    return columnsOf(this.#kinds, "number").filter((column) => column !== this.#axis);
  }

  get #splits() {
    return this.#kinds[this.#axis] === "time" ? columnsOf(this.#kinds, "label", "number") : [];
  }

  /**
   * Suggests the split and, unless one is given, the drawn columns.
   * @param {number} axis
   * @param {number} [value] the only column to draw
   */
  #suggest(axis, value) {
    this.#axis = axis;
    const measures = value !== undefined ? [value] : this.#numbers.filter((column) =>
      !NAME_OF_KEY.test(this.#columns[column]) && !this.#keys.includes(this.#columns[column]));
    this.#split = this.#bestSplit(measures[0]);
    const drawsSeveral = this.#split < 0 && this.#numbers.length <= CHECKBOXES_MAX;
    this.#drawn = new Set(measures.slice(0, drawsSeveral ? STYLES : 1));
  }

  #showControls() {
    /** @type {(name: string, axis: number, value?: number) => void} */
    const suggestAnew = (name, axis, value) => {
      this.#suggest(axis, value);
      this.#showControls();
      this.#controls.querySelector(`[aria-label="${name}"]`)?.focus();
    };
    const numbers = this.#numbers;
    const [drawn = -1] = this.#drawn;
    this.#controls.replaceChildren(
      this.#select("Axis", axesOf(this.#kinds), this.#axis, (column) => suggestAnew("Axis", column)),
      this.#splits.length < 2 ? ""
        : this.#select("Split by", [-1, ...this.#splits], this.#split, (column) => { this.#split = column; }),
      ...numbers.length <= CHECKBOXES_MAX ? numbers.map((column) => this.#checkbox(column))
        : [this.#select("Value", drawn < 0 ? [-1, ...numbers] : numbers, drawn, (column) =>
          suggestAnew("Value", this.#axis, column < 0 ? undefined : column))]);
  }

  /**
   * The first label that has several values, but few enough for a line each. Else, among sparse rows, one
   * whose values repeat, as the names of many hosts do. Else one with a single value.
   * @param {number | undefined} value the column that is drawn
   */
  #bestSplit(value) {
    const rows = this.#rows.slice(0, ROWS_MAX).filter((row) => value === undefined || row[value] !== null);
    const labels = this.#splits.filter((column) => this.#kinds[column] === "label")
      .map((column) => ({column, size: new Set(rows.map((row) => row[column])).size}));
    /** @type {(least: number, most: number) => number | undefined} */
    const withValues = (least, most) => labels.find(({size}) => least <= size && size <= most)?.column;
    return withValues(2, STYLES) ?? withValues(2, this.#isSparse ? rows.length / 2 : 0) ?? withValues(0, 1) ?? -1;
  }

  /**
   * @param {string} name
   * @param {number[]} columns
   * @param {number} chosen
   * @param {(column: number) => void} choose
   * @returns {HTMLElement}
   */
  #select(name, columns, chosen, choose) {
    const select = /** @type {HTMLSelectElement} */ (element("select", {"aria-label": name}, ...columns.map((column) =>
      element("option", {selected: column === chosen}, this.#columns[column] ?? "nothing"))));
    select.addEventListener("change", () => {
      choose(columns[select.selectedIndex]);
      this.#drawChoice();
    });
    return element("label", {}, element("small", {}, name), " ", select);
  }

  /**
   * @param {number} column
   * @returns {HTMLElement}
   */
  #checkbox(column) {
    const change = () => {
      if (!this.#drawn.delete(column)) this.#drawn.add(column);
      this.#drawChoice();
    };
    const input = element("input", {type: "checkbox", checked: this.#drawn.has(column), change});
    return element("label", {}, input, " ", this.#columns[column]);
  }

  #draw() {
    const drawn = [...this.#drawn].filter((column) => column !== this.#split).sort((a, b) => a - b);
    if (!drawn.length) {
      this.#showNothing("Choose a column with numbers.");
      return;
    }
    const isOverTime = this.#kinds[this.#axis] === "time";
    const rows = this.#rows.slice(0, isOverTime ? ROWS_MAX : BARS_MAX);
    const limits = rows.length < this.#rows.length
      ? [`${rows.length.toLocaleString("en")} of ${count(this.#rows.length, "row")}`] : [];
    if (isOverTime) {
      const lines = this.#linesOf(rows, drawn);
      if (lines.length > STYLES) limits.push(`${STYLES} of ${count(lines.length, "line")}`);
      if (!this.#timePlot.element.parentNode) this.#place.replaceChildren(this.#timePlot.element);
      this.#timePlot.show(lines.slice(0, STYLES));
    } else {
      this.#place.replaceChildren(barPlot(drawn.map((column) => this.#columns[column]), rows.map((row) =>
        ({label: labelOf(row[this.#axis]), values: drawn.map((column) => row[column])}))));
    }
    this.#note.textContent = limits.length ? `The chart shows the first ${limits.join(", and ")}.` : "";
  }

  /**
   * @param {any[][]} rows
   * @param {number[]} drawn
   * @returns {Line[]} ordered by name, so that each keeps its colour when new rows arrive
   */
  #linesOf(rows, drawn) {
    const timed = rows.filter((row) => row[this.#axis] !== null)
      .map((row) => ({row, time: timeOf(row[this.#axis])})).sort((a, b) => a.time - b.time);
    /** @type {Map<string, typeof timed>} */
    const groups = new Map();
    for (const each of timed) {
      const label = this.#split < 0 ? "" : labelOf(each.row[this.#split]);
      if (!groups.has(label)) groups.set(label, []);
      groups.get(label)?.push(each);
    }
    const {compare} = new Intl.Collator("en", {numeric: true});
    return [...groups].sort(([a], [b]) => compare(a, b)).flatMap(([label, group]) =>
      drawn.map((column) => ({
        name: label && drawn.length === 1 ? label : `${label} ${this.#columns[column]}`.trim(),
        points: group.map(({row, time}) => ({time, value: row[column]}))
          .filter(({value}) => value !== null || !this.#isSparse),
      }))).filter(({points}) => points.length);
  }
}
