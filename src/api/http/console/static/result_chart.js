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
  /** @type {string[]} */
  #columns = [];
  /** @type {Kind[]} */
  #kinds = [];
  /** @type {any[][]} */
  #rows = [];

  // The user's choice, as numbers of columns.
  #axis = 0;
  #split = -1;  // the column whose values each get their own lines, or -1
  /** @type {Set<number>} */
  #drawn = new Set();

  /** The chart with its controls, for the caller to place. */
  element = element("figure", {class: "chart result-chart"}, this.#controls, this.#place, this.#note);

  /**
   * @param {{keys?: string[], isSparse?: boolean}} [options] `keys` names columns that are no measurements.
   *   `isSparse`: a NULL means that the row is about something else, and is no gap in a line.
   */
  constructor({keys = [], isSparse = false} = {}) {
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
      this.#chooseAxis(axesOf(kinds)[0]);
    }
    this.#draw();
  }

  /** @param {string} reason */
  #showNothing(reason) {
    this.#place.replaceChildren();
    this.#note.textContent = reason;
  }

  /**
   * Also suggests the split and, unless one is given, the drawn columns. Rebuilds the controls.
   * @param {number} axis
   * @param {number} [value] the only column to draw
   */
  #chooseAxis(axis, value) {
    const numbers = columnsOf(this.#kinds, "number").filter((column) => column !== axis);
    const measures = value !== undefined ? [value] : numbers.filter((column) =>
      !NAME_OF_KEY.test(this.#columns[column]) && !this.#keys.includes(this.#columns[column]));
    const splits = this.#kinds[axis] === "time" ? columnsOf(this.#kinds, "label", "number") : [];
    const hasList = numbers.length > CHECKBOXES_MAX;
    this.#axis = axis;
    this.#split = this.#bestSplit(splits, measures[0]);
    this.#drawn = new Set(measures.slice(0, this.#split < 0 && !hasList ? STYLES : 1));
    /** @type {(name: string) => void} */
    const focus = (name) => this.#controls.querySelector(`[aria-label="${name}"]`)?.focus();
    this.#controls.replaceChildren(
      this.#select("Axis", axesOf(this.#kinds), axis, (column) => {
        this.#chooseAxis(column);
        focus("Axis");
      }),
      splits.length < 2 ? ""
        : this.#select("Split by", [-1, ...splits], this.#split, (column) => { this.#split = column; }),
      ...!hasList ? numbers.map((column) => this.#checkbox(column))
        : [this.#select("Value", measures.length ? numbers : [-1, ...numbers], measures[0], (column) => {
          this.#chooseAxis(axis, column < 0 ? undefined : column);
          focus("Value");
        })]);
  }

  /**
   * The first label that has several values, but few enough for a line each; else one with a single value.
   * @param {number[]} splits
   * @param {number | undefined} value the column that is drawn
   */
  #bestSplit(splits, value) {
    const rows = this.#rows.slice(0, ROWS_MAX).filter((row) => value === undefined || row[value] !== null);
    const labels = splits.filter((column) => this.#kinds[column] === "label")
      .map((column) => ({column, size: new Set(rows.map((row) => row[column])).size}))
      .filter(({size}) => size <= STYLES);
    return (labels.find(({size}) => size > 1) ?? labels[0])?.column ?? -1;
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
      this.#draw();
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
      this.#draw();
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
