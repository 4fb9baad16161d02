// @ts-check
// A result as a chart: lines over a time, or bars for labels.
//
//   const chart = new ResultChart({onChoice: () => chart.show(result)});
//   place.append(chart.element);
//   chart.show(result);  // again for each new result: the user's choice of columns stays

import {STYLES} from "./chart.js";
import {axesOf, columnsOf, fitsAmong, fitsChart, kindsOf, medianOf, ROWS_MAX, timeOf} from "./chart_columns.js";
import {count, element} from "./page.js";
import {barPlot, TimePlot} from "./plots.js";
import {zoneSelect} from "./time_zone.js";
import {isNumber, textOf} from "./values.js";

const BARS_MAX = 100;  // rows

const NAME_OF_KEY = /(^|_)((row)?id|seq|sequence|key)$/i;
const NAME_OF_SOURCE = /^(device|sensor|host|station|machine|room|site)(_?(id|name))?$/i;
const DAY = /^\d{4}-\d\d-\d\d$/;
const CHECKBOXES_MAX = 8;  // more columns with numbers get a list
const GAP_FACTOR = 3;  // times as long as is usual between two buckets of a line

/** @import {Choice} from "./chart_choice.js" */
/** @import {Kind, Result} from "./chart_columns.js" */
/** @import {Line, Point} from "./plots.js" */
/** @typedef {{time: number, label: unknown, values: any[]}} Entry of the drawn columns */

/**
 * A bucket without rows is no gap if the line has many such, as that of a device that rarely reports.
 * @param {Point[]} points @returns {Point[]}
 */
function withGaps(points) {
  const distances = points.slice(1).map(({time}, i) => time - points[i].time);
  const longest = distances.length && GAP_FACTOR * medianOf(distances);
  return points.flatMap((point, i) =>
    (distances[i] > longest ? [point, {time: point.time + distances[i] / 2, value: null}] : [point]));
}

/** @param {number} odd @param {string} what */
const skippedNote = (odd, what) => (odd ? `The chart skips ${count(odd, "row")} whose ${what}.` : "");

/** @type {(value: unknown) => string} */
const labelOf = (value) => (value === null ? "NULL" : textOf(value));

export class ResultChart {
  #controls = element("p", {class: "buttons"});
  #place = element("div");
  #note = element("small");
  #timePlot = new TimePlot();
  #keys;
  #isSparse;
  #isNewestFirst;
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
  /** @type {string[]} The chosen columns that this result lacks, or that hold other values now. */
  #unfit = [];
  #split = -1;  // the column whose values each get their own lines, or -1
  /** @type {Set<number>} */
  #drawn = new Set();

  /** The chart with its controls, for the caller to place. */
  element = element("figure", {class: "chart result-chart"}, this.#controls, this.#place, this.#note);

  /**
   * @param {object} options
   * @param {string[]} [options.keys] columns that are no measurements
   * @param {boolean} [options.isSparse] a NULL means that the row is about something else, and is no gap in a line
   * @param {boolean} [options.isNewestFirst] of two rows with the same time, the first is the later one
   * @param {Choice} [options.choice]
   * @param {(choice: Choice) => void} options.onChoice must have the chart drawn again
   */
  constructor({keys = [], isSparse = false, isNewestFirst = false, choice = {}, onChoice}) {
    this.#isNewestFirst = isNewestFirst;
    this.#choice = choice;
    this.#onChoice = onChoice;
    this.#keys = keys;
    this.#isSparse = isSparse;
  }

  /** @param {Result} result one that cannot be drawn gets a sentence that says so */
  show(result) {
    if (this.choose(result)) this.#draw();
  }

  /**
   * Chooses the columns by these rows, without drawing them. Returns false if they fit no chart.
   * @param {Result} result
   */
  choose(result) {
    const {columns = [], values = []} = result;
    // A chosen column stays chosen, even if it is NULL in all of these rows.
    const kinds = kindsOf(result).map((kind, i) => (kind !== "other" || !values.length ? kind
      : this.#choice.drawn?.includes(columns[i]) ? "number" : this.#choice.split === columns[i] ? "label" : kind));
    this.#rows = values;
    this.#controls.hidden = !fitsChart(kinds);
    if (this.#controls.hidden) {
      this.#showNothing(values.length ? "A chart needs numbers, and a time or a label." : "No rows");
      return false;
    }
    if (JSON.stringify([columns, kinds]) !== JSON.stringify([this.#columns, this.#kinds])) {
      this.#columns = columns;
      this.#kinds = kinds;
      this.#restoreChoice();
      this.#showControls();
    }
    return true;
  }

  /** The names of the chosen columns and a typical value of the axis, if that is a time. */
  get overTime() {
    if (this.#controls.hidden || this.#kinds[this.#axis] !== "time") return undefined;
    const times = this.#rows.map((row) => row[this.#axis]).filter((value) => !Number.isNaN(timeOf(value)));
    const sample = times[times.length >> 1];
    return {axis: this.#columns[this.#axis], split: this.#columns[this.#split], sample, isDay: DAY.test(sample),
            drawn: this.#drawnColumns.map((column) => this.#columns[column])};
  }

  /** A day of the calendar is the same in all zones. */
  get #hasZone() { return this.overTime?.isDay === false; }

  /**
   * Draws buckets of the columns that `overTime` names, in place of the rows.
   * @param {Entry[]} buckets
   * @param {{times: number[], odd: number, note: string}} about `times` are the ends of the axis, and `odd` counts
   *   the values that are no numbers
   */
  showBuckets(buckets, {times, odd, note}) {
    const lines = this.#linesOf(buckets, true).map((line) => ({...line, points: withGaps(line.points)}));
    if (!lines.length) {
      this.#showNothing(this.#drawnColumns.length ? "There are no values in this time." : this.#whyNothing);
      return;
    }
    this.#drawLines(lines, times);
    const limit = lines.length > STYLES ? `The chart shows only the first ${STYLES} lines: add a filter for others.` : "";
    this.#note.textContent = [note, limit, skippedNote(odd, "value is no number")].join(" ").trim();
  }

  /** It suggests what the user has not chosen. In place of a choice that does not fit, it draws nothing. */
  #restoreChoice() {
    const {axis, split, drawn = []} = this.#choice;
    const axes = axesOf(this.#kinds);
    /** @type {(name: string | null | undefined, among: number[]) => number} */
    const find = (name, among) => among.find((column) => this.#columns[column] === name) ?? -1;
    this.#suggest(find(axis, axes) < 0 ? axes[0] : find(axis, axes));
    this.#unfit = [];
    if (axis === undefined) return;
    this.#unfit = [
      ...find(axis, axes) < 0 ? [axis] : [],
      ...split && find(split, this.#splits) < 0 ? [split] : [],
      ...drawn.filter((name) => find(name, this.#numbers) < 0)];
    this.#drawn = new Set(this.#unfit.length ? [] : drawn.map((name) => find(name, this.#numbers)));
    this.#split = split === undefined ? this.#bestSplit([...this.#drawn][0]) : find(split, this.#splits);
    if (this.#unfit.length) this.#choice = {...this.#choice, split: this.#columns[this.#split]};
  }

  get #whyNothing() {
    const unfit = this.#unfit.length ? `These rows have no “${this.#unfit.join("”, “")}” for this chart. ` : "";
    return `${unfit}Choose a column with numbers.`;
  }

  #drawChoice() {
    this.#change({axis: this.#columns[this.#axis], drawn: [...this.#drawn].map((column) => this.#columns[column])});
  }

  /** @param {Choice} part */
  #change(part) {
    this.#choice = {...this.#choice, ...part};
    if (part.axis !== undefined) this.#unfit = [];
    this.#onChoice(this.#choice);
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
      ![NAME_OF_KEY, NAME_OF_SOURCE].some((name) => name.test(this.#columns[column])) &&
      !this.#keys.includes(this.#columns[column]));
    this.#split = this.#bestSplit(measures[0]);
    const drawsSeveral = this.#split < 0 && this.#numbers.length <= CHECKBOXES_MAX;
    this.#drawn = new Set(measures.slice(0, drawsSeveral ? STYLES : 1));
  }

  #showControls() {
    /** @type {(name: string, axis: number, value?: number) => void} */
    const suggestAnew = (name, axis, value) => {
      this.#suggest(axis, value);
      this.#choice = {...this.#choice, split: undefined};
      this.#showControls();
      this.#controls.querySelector(`[aria-label="${name}"]`)?.focus();
    };
    const numbers = this.#numbers;
    const [drawn = -1] = this.#drawn;
    this.#controls.replaceChildren(
      this.#select("Axis", axesOf(this.#kinds), this.#axis, (column) => suggestAnew("Axis", column)),
      this.#splits.length < 2 ? ""
        : this.#select("Split by", [-1, ...this.#splits], this.#split, (column) => {
          this.#split = column;
          this.#choice = {...this.#choice, split: this.#columns[column] ?? null};
        }),
      ...numbers.length <= CHECKBOXES_MAX ? numbers.map((column) => this.#checkbox(column))
        : [this.#select("Value", drawn < 0 ? [-1, ...numbers] : numbers, drawn, (column) =>
          suggestAnew("Value", this.#axis, column < 0 ? undefined : column))],
      this.#hasZone ? zoneSelect(this.#choice.zone, (zone) => this.#change({zone})) : "");
  }

  /**
   * The first label that has several values, but few enough for a line each. Else a column that is named like
   * a device, because one line would mix them. Else, among sparse rows, a label whose values repeat. Else one
   * with a single value.
   * @param {number | undefined} value the column that is drawn
   */
  #bestSplit(value) {
    const rows = this.#rows.slice(0, ROWS_MAX).filter((row) => value === undefined || row[value] !== null);
    const labels = this.#splits.filter((column) => this.#kinds[column] === "label")
      .map((column) => ({column, size: new Set(rows.map((row) => row[column])).size}));
    /** @type {(least: number, most: number) => number | undefined} */
    const withValues = (least, most) => labels.find(({size}) => least <= size && size <= most)?.column;
    const source = this.#splits.find((column) => value !== undefined && column !== value &&
      NAME_OF_SOURCE.test(this.#columns[column]));
    return withValues(2, STYLES) ?? source ?? withValues(2, this.#isSparse ? rows.length / 2 : 0) ??
      withValues(0, 1) ?? -1;
  }

  /**
   * @param {string} name
   * @param {number[]} columns
   * @param {number} chosen
   * @param {(column: number) => void} choose
   * @returns {HTMLElement}
   */
  #select(name, columns, chosen, choose) {
    const select = /** @type {HTMLSelectElement} */ (element("select", {"aria-label": name, "data-focus": name},
      ...columns.map((column) => element("option", {selected: column === chosen}, this.#columns[column] ?? "nothing"))));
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
    const input = element("input", {type: "checkbox", checked: this.#drawn.has(column), change,
                                    "data-focus": `draw ${this.#columns[column]}`});
    return element("label", {}, input, " ", this.#columns[column]);
  }

  get #drawnColumns() {
    return [...this.#drawn].filter((column) => column !== this.#split).sort((a, b) => a - b);
  }

  #draw() {
    const drawn = this.#drawnColumns;
    if (!drawn.length) {
      this.#showNothing(this.#whyNothing);
      return;
    }
    const isOverTime = this.#kinds[this.#axis] === "time";
    const rows = this.#rows.slice(0, isOverTime ? ROWS_MAX : BARS_MAX);
    const limits = rows.length < this.#rows.length
      ? [`${rows.length.toLocaleString("en")} of ${count(this.#rows.length, "row")}`] : [];
    const odd = rows.filter((row) => drawn.some((column) => row[column] !== null && !isNumber(row[column])));
    const notes = [skippedNote(odd.length, "value is no number")];
    /** @param {any[]} row */
    const valuesOf = (row) => drawn.map((column) => row[column]);
    if (isOverTime) {
      const entries = (this.#isNewestFirst ? rows.toReversed() : rows).filter((row) => row[this.#axis] !== null)
        .map((row) => ({time: timeOf(row[this.#axis]), label: row[this.#split], values: valuesOf(row)}));
      const fits = fitsAmong(entries.map(({time}) => time));
      const fitting = entries.filter(({time}) => fits(time));
      notes.push(skippedNote(entries.length - fitting.length, "time is far from the others"));
      const lines = this.#linesOf(fitting, this.#isSparse);
      if (!lines.length) notes.push("These rows have no such values.");
      if (lines.length > STYLES) limits.push(`${STYLES} of ${count(lines.length, "line")}`);
      this.#drawLines(lines);
    } else {
      this.#place.replaceChildren(barPlot(drawn.map((column) => this.#columns[column]), rows.map((row) =>
        ({label: labelOf(row[this.#axis]), values: valuesOf(row).map((each) => (isNumber(each) ? each : null))}))));
    }
    this.#note.textContent =
      [limits.length ? `The chart shows the first ${limits.join(", and ")}.` : "", ...notes].filter(Boolean).join(" ");
  }

  /** @param {(Line & {label: string})[]} lines @param {number[]} [times] */
  #drawLines(lines, times) {
    if (!lines.length) this.#place.replaceChildren();
    else if (!this.#timePlot.element.parentNode) this.#place.replaceChildren(this.#timePlot.element);
    // The shortest names, as the node selects them for a range: sensor-2 comes before sensor-10.
    const first = lines.toSorted((a, b) => a.label.length - b.label.length || Number(a.label > b.label) -
      Number(a.label < b.label)).slice(0, STYLES);
    this.#timePlot.show(lines.filter((line) => first.includes(line)), {zone: this.#hasZone ? this.#choice.zone : undefined, times});
  }

  /**
   * @param {Entry[]} entries
   * @param {boolean} skipsNull or else it is a gap
   * @returns {(Line & {label: string})[]} ordered by name, so that each keeps its colour when new rows arrive
   */
  #linesOf(entries, skipsNull) {
    const groups = Map.groupBy(entries.toSorted((a, b) => a.time - b.time),
                               ({label}) => (this.#split < 0 ? "" : labelOf(label)));
    const names = this.#drawnColumns.map((column) => this.#columns[column]);
    const {compare} = new Intl.Collator("en", {numeric: true});
    return [...groups].sort(([a], [b]) => compare(a, b)).flatMap(([label, group]) =>
      names.map((name, i) => ({
        label,
        name: label && names.length === 1 ? label : `${label} ${name}`.trim(),
        points: group.map(({time, values}) => ({time, value: values[i]}))
          .filter(({value}) => isNumber(value) || (value === null && !skipsNull)),
      }))).filter(({points}) => points.some(({value}) => value !== null));
  }
}
