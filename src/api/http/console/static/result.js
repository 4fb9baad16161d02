// Shows what statements returned: rows, which can be sorted, drawn, copied and saved, plans, and errors.

import {canChart} from "./chart_columns.js";
import {button, copyButton, count, element, save, sortHeads, table} from "./page.js";
import {ResultChart} from "./result_chart.js";
import {compare, csv, json} from "./values.js";

const ROWS_SHOWN_MAX = 2000;
const ROWS_OF_EACH_SHOWN_MAX = 100;  // if there are several results
const OUTCOMES_SHOWN_MAX = 100;
const HEADING_CHARACTERS_MAX = 200;
// Without it, spreadsheets do not take the file for UTF-8.
const BYTE_ORDER_MARK = "\ufeff";
const LINES_AT_ONCE = 10000;  // of a file

// The tree that the columns `id` and `parent` of EXPLAIN QUERY PLAN describe.
export function planTree(rows) {
  const lists = new Map([[0, element("ul", {class: "plan"})]]);
  for (const [id, parent, , detail] of rows) {
    const item = element("li", {}, detail);
    lists.get(parent)?.append(item);
    lists.set(id, element("ul"));
    item.append(lists.get(id));
  }
  for (const list of lists.values()) if (!list.hasChildNodes()) list.remove();
  return lists.get(0);
}

const isPlan = (result) => result.columns?.join() === "id,parent,notused,detail";

// Pauses now and then, so that the page goes on working.
async function fileOf(lines, type) {
  const parts = type === "text/csv" ? [BYTE_ORDER_MARK] : [];
  let part = [];
  for (const line of lines) {
    part.push(line);
    if (part.length < LINES_AT_ONCE) continue;
    parts.push(part.join(""));
    part = [];
    await new Promise(setTimeout);
  }
  return new Blob([...parts, part.join("")], {type});
}

/**
 * Replaces only the rows that differ, so that the rest keeps its focus, selection and scrolling.
 * @param {HTMLTableElement} shown
 * @param {HTMLTableElement} fresh
 */
function renewRows(shown, fresh) {
  const [old, rows] = [[...shown.rows], [...fresh.rows]];
  const focused = [...shown.querySelectorAll("th button")].indexOf(document.activeElement);
  rows.forEach((row, i) => {
    if (!old[i]) shown.tBodies[0].append(row);
    // A long value may differ in the part that only its button shows.
    else if (!old[i].isEqualNode(row) || row.querySelector(".more")) old[i].replaceWith(row);
  });
  for (const row of old.slice(rows.length)) row.remove();
  shown.querySelectorAll("th button")[focused]?.focus({preventScroll: true});
}

/** A table that a click on a heading sorts by all rows, or a chart. Both choices outlast a result. */
export class RowsView {
  #shown;
  #result;
  #sorting = {};
  #chart = null;  // until the user opens it
  #wantsChart;
  #choice;
  #onChart;
  #summary = element("span");
  #table = element("div");
  #modes = element("span", {class: "segments", role: "group", "aria-label": "Show as"},
                   button("Table", () => this.#choose(false)), button("Chart", () => this.#choose(true)));

  /**
   * @param {object} [options]
   * @param {string} [options.label] the name for screen readers
   * @param {number} [options.rowsMax] of the table
   * @param {import("./chart_choice.js").Choice} [options.chart] begin with this chart
   * @param {() => void} [options.onChart] the user has opened, changed or closed the chart
   */
  constructor({label = "Result", rowsMax = ROWS_SHOWN_MAX, chart, onChart} = {}) {
    this.#shown = {label, rowsMax};
    this.#wantsChart = Boolean(chart);
    this.#choice = chart ?? {};
    this.#onChart = onChart;
    const saveButton = (name, write, file, type) =>
      button(name, async () => save(await fileOf(write(this.#result), type), file));
    this.element = element("div", {class: "rows", hidden: true},
      element("p", {class: "buttons"}, this.#modes, this.#summary, element("span", {class: "exports"},
        copyButton("Copy as CSV", () => [...csv(this.#result)].join("")),
        copyButton("Copy as JSON", () => [...json(this.#result)].join("")),
        saveButton("Save as CSV", csv, "result.csv", "text/csv"),
        saveButton("Save as JSON", json, "result.json", "application/json"))),
      this.#table);
  }

  /**
   * @param {{columns?: string[], types?: string[], values?: any[][]}} result
   * @returns {RowsView}
   */
  show({columns = [], types = [], values = []}) {
    if (JSON.stringify(columns) !== JSON.stringify(this.#result?.columns)) this.#sorting = {};
    this.#result = {columns, types, values};
    this.element.hidden = false;
    this.#draw();
    return this;
  }

  /** The user's choices, while the chart is shown. */
  get chart() { return this.#wantsChart ? this.#choice : undefined; }

  #choose(wantsChart, choice = this.#choice) {
    this.#wantsChart = wantsChart;
    this.#choice = choice;
    this.#draw();
    this.#onChart?.();
  }

  #draw() {
    const {columns, values} = this.#result;
    const {column, down} = this.#sorting;
    const {rowsMax} = this.#shown;
    const sorted = column === undefined ? values
      : [...values].sort((one, other) => (down ? -1 : 1) * compare(one[column], other[column]));
    const isChart = this.#wantsChart;
    this.#summary.textContent = count(values.length, "row") + (values.length > rowsMax && !isChart
      ? `, of which the first ${rowsMax} are shown. Copies and files have all of them.` : "");
    this.#modes.hidden = !isChart && !canChart(this.#result);
    this.#modes.firstChild.setAttribute("aria-pressed", !isChart);
    this.#modes.lastChild.setAttribute("aria-pressed", isChart);
    if (isChart) this.#chart ??= new ResultChart({choice: this.#choice, onChoice: (each) => this.#choose(true, each)});
    const view = isChart ? this.#chart.element : this.#table;
    if (!view.parentNode) this.element.lastChild.replaceWith(view);
    if (isChart) this.#chart.show({columns, values: sorted});
    else this.#drawTable(sorted.slice(0, rowsMax));
  }

  #drawTable(rows) {
    const heads = sortHeads(this.#result.columns, this.#sorting, (chosen) => {
      this.#sorting = chosen;
      this.#draw();
      this.#table.firstChild.scrollTop = 0;
      this.#table.querySelectorAll("th button")[chosen.column].focus();
    });
    const fresh = table(heads, rows, this.#shown.label);
    const shown = this.#table.querySelector("table");
    if (shown) renewRows(shown, fresh.querySelector("table"));
    else this.#table.append(fresh);
  }
}

// The numbers of other statements are those of an earlier one.
const CHANGES_ROWS = /^(insert|replace|update|delete|with)\b/i;
const READS = /^(select|values)\b/i;

// `sql` is the statement, without a comment before it. `rows` shows the result if that has rows.
export function resultView(result, sql, rows = new RowsView()) {
  if (isPlan(result)) return [planTree(result.values ?? [])];
  if (result.columns) return [rows.show(result).element];
  const id = result.last_insert_id ? `, last insert ID ${result.last_insert_id}` : "";
  return [element("p", {},
    CHANGES_ROWS.test(sql) ? `${count(result.rows_affected ?? 0, "row")} affected${id}`
      : READS.test(sql) ? "The node returns no rows of a transaction that also writes." : "Done")];
}

export const shownAmongSeveral = (number) =>
  ({label: `Result ${number + 1}`, rowsMax: ROWS_OF_EACH_SHOWN_MAX});

export function outcomeSection(sql, ...children) {
  const text = sql.slice(0, HEADING_CHARACTERS_MAX);
  return element("section", {class: "outcome"},
                 element("h2", {}, text + (text.length < sql.length ? "…" : "")), ...children);
}

function outcomeView({sql, result}, number) {
  return outcomeSection(sql,
    ...(result?.error ? [element("p", {class: "error"}, result.error)]
      : result ? resultView(result, sql, new RowsView(shownAmongSeveral(number)))
        : [element("p", {}, "Not executed, or rolled back.")]));
}

// The rows that a dry run would change, counted by table.
export function changesTable(changes) {
  const rows = Object.entries(changes).map(([name, counts]) =>
    [name, counts.insert ?? 0, counts.update ?? 0, counts.delete ?? 0]);
  return table(["table", "inserted", "updated", "deleted"], rows, "Rows that would change");
}

// What a dry run would store, as script.js tells it.
export function previewView({changes, schemaChanged, warnings = []}) {
  return element("section", {id: "changes", class: "outcome"},
    element("h2", {}, "Preview: nothing was stored"),
    ...(schemaChanged ? [element("p", {class: "error"}, "The schema would change.")] : []),
    Object.keys(changes).length ? changesTable(changes)
      : element("p", {}, schemaChanged ? "No row would be inserted, updated or deleted."
        : "No row would change."),
    ...warnings.map((text) => element("p", {class: "error"}, text)));
}

// What became of several statements, as script.js tells it.
export function outcomesView(outcomes) {
  const failed = outcomes.filter(({result}) => result?.error);
  const shown = new Set([...failed, ...outcomes].slice(0, OUTCOMES_SHOWN_MAX));
  const hint = shown.size < outcomes.length ? `, of which ${shown.size} are shown` : "";
  return [element("p", {}, `${count(outcomes.length, "statement")}${hint}`),
          ...outcomes.filter((each) => shown.has(each)).map(outcomeView)];
}
