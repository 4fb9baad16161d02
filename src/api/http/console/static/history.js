// The page that lists writes and reads the past. undo.js has its third part.

import {ask, quoted, run} from "./api.js";
import {historyPath, JobRunner} from "./history_job.js";
import {attempt, button, byId, count, element, keepInUrl, openValue, table} from "./page.js";
import {outcomesView, resultView} from "./result.js";
import {IS_WRITE, statementsOf} from "./script.js";
import {previewUndoOf, startUndo} from "./undo.js";

const WRITES_PER_PAGE = 10;
const SQL_SHOWN_MAX = 200;  // characters

const filterForm = byId("write-filter");
const pastForm = byId("past-query");
const lists = new JobRunner(filterForm);
const queries = new JobRunner(pastForm);
let suggestion = "";  // the last query that the page put into the editor

const inSeconds = (time) => time.slice(0, 19).replace("T", " ");

function statementsView({statements, parameters = [], error, message, truncated, load}) {
  if (load) return element("em", {}, "A file replaced the database.");
  const text = statements.map((sql, i) =>
    sql.trim() + (parameters[i]?.length ? ` [${parameters[i].join(", ")}]` : "")).join("\n");
  const view = element("div", {}, element("code", {}, text.slice(0, SQL_SHOWN_MAX)));
  if (text.length > SQL_SHOWN_MAX) {
    view.append("… ", button(`Show ${count(text.length, "character")}`, () => openValue(text),
                             {class: "more"}));
  }
  if (truncated) view.append(element("div", {}, element("small", {}, "The request was longer.")));
  if (error) view.append(element("div", {class: "error"}, `Error: ${message ?? error}`));
  return view;
}

function prepareQueryBefore({write, tables: [name = "sqlite_schema"]}) {
  pastForm.scrollIntoView();
  if (queries.isBusy) return;
  const {relation, when, sql} = pastForm.elements;
  relation.value = "before";
  when.value = write;
  if (!sql.value || sql.value === suggestion) {
    sql.value = `SELECT * FROM ${quoted(name)} LIMIT 100`;
    suggestion = sql.value;
  }
  byId("past-result").replaceChildren();
  sql.focus();
}

const writeRow = (each) => [
  each.write, inSeconds(each.time), each.user, each.rows, each.tables.join(", "), statementsView(each),
  element("span", {}, button("Query before", () => prepareQueryBefore(each), {class: "more"}), " ",
          each.load ? "" : button("Undo…", () => previewUndoOf(each.write), {class: "more"}))];

// `starts` has the first write of each page after the newest, up to the one to show.
const listWrites = attempt(byId("history-trouble"), async ({filter, starts}) => {
  if (lists.isBusy) return;
  const place = byId("writes");
  const path = historyPath("/db/history", {...filter, limit: WRITES_PER_PAGE, from: starts.at(-1)});
  const reply = await lists.run((signal) => ask("GET", path, {signal}))
    .finally(() => place.replaceChildren());
  const {writes, next, oldest, complete_after: completeAfter} = JSON.parse(reply);
  const turn = (name, to, disabled) => button(name, () => listWrites({filter, starts: to}), {disabled});
  place.append(
    writes.length ? table(["write", "time (UTC)", "user", "rows", "tables", "statements", "actions"],
                          writes.map(writeRow), "Writes")
      : element("p", {}, starts.length ? "No older write matches." : "No write matches."),
    element("p", {class: "buttons"},
            turn("Newer", starts.slice(0, -1), !starts.length), turn("Older", [...starts, next], !next),
            element("small", {}, `History begins at ${inSeconds(oldest)} UTC.`)));
  if (completeAfter) {
    place.append(element("p", {}, `This history is complete only after write ${completeAfter}. ` +
      "Another member may have more: open its console, and choose “from this node”."));
  }
});

function listNewest(event) {
  event?.preventDefault();
  if (lists.isBusy) return;  // the fields are disabled then
  const filter = Object.fromEntries(new FormData(filterForm));
  keepInUrl("history", filter);
  listWrites({filter, starts: []});
}

async function queryPast() {
  const {relation, when, sql, inexact} = pastForm.elements;
  const place = byId("past-result");
  const target = when.value.trim();
  place.replaceChildren();
  if (!target) throw new Error("Enter a write or a time.");
  const path = historyPath("/db/query",
                           {[relation.value]: target, inexact: inexact.checked, blob_array: true});
  const outcomes = await queries.run(async (signal) => {
    const statements = await statementsOf(sql.value, signal);
    const {results} = await run(path, statements, {signal});
    return statements.map((text, i) => ({sql: text, result: results[i]}));
  });
  if (outcomes.some(({result}) => result?.error === IS_WRITE)) throw new Error("The past is read-only.");
  const [first] = outcomes;
  if (outcomes.length === 1 && first.result.error) throw new Error(first.result.error);
  place.append(element("h3", {}, `The database ${relation.value} ${target}`),
               ...(outcomes.length === 1 ? resultView(first.result, first.sql) : outcomesView(outcomes)));
}

// Returns what opens the page with the parameters of a URL.
export function startHistory() {
  filterForm.addEventListener("submit", listNewest);
  pastForm.addEventListener("submit", attempt(byId("past-trouble"), queryPast));
  pastForm.elements.sql.addEventListener("keydown", (event) => {
    if (event.key !== "Enter" || !(event.ctrlKey || event.metaKey)) return;
    event.preventDefault();
    pastForm.requestSubmit();
  });
  startUndo(listNewest);
  return (parameters) => {
    const query = new URLSearchParams(parameters);
    for (const field of filterForm.querySelectorAll("[name]")) {
      if (field.type === "checkbox") field.checked = query.has(field.name);
      else field.value = query.get(field.name) ?? "";
    }
    listNewest();
  };
}
