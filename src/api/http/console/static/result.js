// Shows what statements returned: rows, which can be sorted, copied and saved, plans, and errors.

import {button, copyButton, count, element, save, sortHeads, table} from "./page.js";
import {compare, csv, json} from "./values.js";

const ROWS_SHOWN_MAX = 2000;
const ROWS_OF_EACH_SHOWN_MAX = 100;  // if there are several results
const OUTCOMES_SHOWN_MAX = 100;
const HEADING_CHARACTERS_MAX = 200;
const LINES_AT_ONCE = 10000;  // of a file

// The tree that the columns `id` and `parent` of EXPLAIN QUERY PLAN describe.
export function planTree(rows) {
  const lists = new Map([[0, element("ul", {class: "plan"})]]);
  for (const [id, parent, , detail] of rows) {
    const item = element("li", {}, detail);
    if (!lists.has(parent)) lists.set(parent, element("ul"));
    const list = lists.get(parent);
    list.append(item);
    lists.set(id, element("ul"));
    item.append(lists.get(id));
  }
  for (const list of lists.values()) if (!list.hasChildNodes()) list.remove();
  return lists.get(0);
}

export const isPlan = (result) => result.columns?.join() === "id,parent,notused,detail";

// The first rows in a table that a click on a heading sorts by all rows.
function sortableTable({columns, values: rows = []}, {label, rowsMax}) {
  const place = element("div");
  const show = (sorted, sorting) => {
    const heads = sortHeads(columns, sorting, (chosen) => {
      const sign = chosen.down ? -1 : 1;
      const {column} = chosen;
      show([...rows].sort((one, other) => sign * compare(one[column], other[column])), chosen);
      place.querySelectorAll("th button")[column].focus();
    });
    place.replaceChildren(table(heads, sorted.slice(0, rowsMax), label));
  };
  show(rows, {});
  return place;
}

// Pauses now and then, so that the page goes on working.
async function fileOf(lines, type) {
  const parts = [];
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

function rowsView(result, shown) {
  const rows = result.values?.length ?? 0;
  const hint = rows > shown.rowsMax
    ? `, of which the first ${shown.rowsMax} are shown. Copies and files have all of them.` : "";
  const saveButton = (name, write, file, type) =>
    button(name, async () => save(await fileOf(write(result), type), file));
  return [element("p", {class: "buttons"}, element("span", {}, count(rows, "row") + hint),
                  copyButton("Copy as CSV", () => [...csv(result)].join("")),
                  copyButton("Copy as JSON", () => [...json(result)].join("")),
                  saveButton("Save as CSV", csv, "result.csv", "text/csv"),
                  saveButton("Save as JSON", json, "result.json", "application/json")),
          sortableTable(result, shown)];
}

// The numbers of other statements are those of an earlier one.
const CHANGES_ROWS = /^(insert|replace|update|delete|with)\b/i;
const READS = /^(select|values)\b/i;

// `sql` is the statement, without a comment before it. `shown`: the table's name for screen readers,
// and its length.
export function resultView(result, sql, shown = {label: "Result", rowsMax: ROWS_SHOWN_MAX}) {
  if (isPlan(result)) return [planTree(result.values ?? [])];
  if (result.columns) return rowsView(result, shown);
  const id = result.last_insert_id ? `, last insert ID ${result.last_insert_id}` : "";
  return [element("p", {},
    CHANGES_ROWS.test(sql) ? `${count(result.rows_affected ?? 0, "row")} affected${id}`
      : READS.test(sql) ? "The node returns no rows of a transaction that also writes." : "Done")];
}

function outcomeView({sql, result}, number) {
  const shown = {label: `Result ${number + 1}`, rowsMax: ROWS_OF_EACH_SHOWN_MAX};
  const text = sql.slice(0, HEADING_CHARACTERS_MAX);
  return element("section", {class: "outcome"},
    element("h2", {}, text + (text.length < sql.length ? "…" : "")),
    ...(result?.error ? [element("p", {class: "error"}, result.error)]
      : result ? resultView(result, sql, shown)
        : [element("p", {}, "Not executed, or rolled back.")]));
}

// What a dry run would store, as script.js tells it.
export function previewView({changes, schemaChanged}) {
  const rows = Object.entries(changes).map(([name, counts]) =>
    [name, counts.insert ?? 0, counts.update ?? 0, counts.delete ?? 0]);
  return element("section", {id: "changes", class: "outcome"},
    element("h2", {}, "Preview: nothing was stored"),
    ...(schemaChanged ? [element("p", {class: "error"}, "The schema would change.")] : []),
    rows.length ? table(["table", "inserted", "updated", "deleted"], rows, "Rows that would change")
      : element("p", {}, schemaChanged ? "No row would be inserted, updated or deleted."
        : "No row would change."));
}

// What became of several statements, as script.js tells it.
export function outcomesView(outcomes) {
  const failed = outcomes.filter(({result}) => result?.error);
  const shown = new Set([...failed, ...outcomes].slice(0, OUTCOMES_SHOWN_MAX));
  const hint = shown.size < outcomes.length ? `, of which ${shown.size} are shown` : "";
  return [element("p", {}, `${count(outcomes.length, "statement")}${hint}`),
          ...outcomes.filter((each) => shown.has(each)).map(outcomeView)];
}
