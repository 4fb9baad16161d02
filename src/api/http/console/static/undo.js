// The part of the History page that undoes a write.
//
// Only a preview has the button that undoes. The button sends the preview's own request, once, and
// any change of the form removes both.

import {ask, parseExactly} from "./api.js";
import {historyPath, JobRunner} from "./history_job.js";
import {actionButton, attempt, byId, confirmed, count, element, table} from "./page.js";

const CONFLICT = 409;
const SERVER_ERROR = 500;
const COUNTS = ["table", "restore", "revert", "remove", "conflicts"];

const form = byId("undo");
const place = byId("undo-result");
const trouble = byId("undo-trouble");
const jobs = new JobRunner(form);
let refreshList;

const literal = (value) =>
  (typeof value === "string" ? `'${value.replaceAll("'", "''")}'` : value?.digits ?? value ?? "NULL");

const rowText = (row) =>
  (row ? Object.entries(row).map(([name, value]) => `${name}=${literal(value)}`).join("\n") : "no row");

function conflictsView({conflicts = [], conflict_count: all}) {
  if (!all) return [];
  const rows = conflicts.map((each) => [each.table, each.key, each.reason,
    ...[each.before, each.after, each.now].map(rowText)]);
  const hint = all > rows.length ? `, of which the first ${rows.length} are shown` : "";
  return [element("h3", {}, count(all, "conflict") + hint),
          table(["table", "key", "reason", "before the write", "after it", "now"], rows, "Conflicts")];
}

function writesView({writes = [], write_count: all = 0}) {
  if (all < 2) return [];
  const rows = writes.map((each) => [each.user, each.writes, each.rows, each.statement]);
  return [element("p", {}, `The range has ${count(all, "write")}.`),
          table(["user", "writes", "rows", "such as"], rows, "Writes in the range")];
}

export async function sendUndo(path, signal = undefined) {
  try {
    return JSON.parse(await ask("POST", path, {signal}));
  } catch (failure) {
    if (failure.status > 0 && failure.status < SERVER_ERROR) throw failure;
    throw new Error(`${failure.message}\nThe undo is stored completely or not at all. ` +
      "Check the list of writes before you repeat it.", {cause: failure});
  }
}

async function undo({write, path, onlyCopies}, skip) {
  const skipping = skip ? `, and skip ${count(skip, "conflict")}` : "";
  const question = onlyCopies ? `Copy the tables as they were before write ${write}? Nothing is undone.`
    : `Undo write ${write} in the live database${skipping}?`;
  if (!await confirmed(question, onlyCopies ? "Copy" : "Undo")) return;
  place.replaceChildren();
  const target = `${path}${path.includes("?") ? "&" : "?"}skip=${skip}`;
  const done = await jobs.run((signal) => sendUndo(target, signal)).catch((failure) => {
    if (failure.status !== CONFLICT) throw failure;
    // A browser repeats a request by itself if a kept connection closes without a response.
    throw new Error(`${failure.message}\nPreview the undo again. ` +
      "The list of writes shows whether an earlier attempt was stored.");
  }).finally(refreshList);
  place.append(element("p", {role: "status"}, outcomeOf(done, onlyCopies)));
}

function outcomeOf({write, restored, skipped, schema = []}, onlyCopies) {
  const copies = schema.filter(({action}) => action === "copy").map(({name}) => name).join(", ");
  if (onlyCopies && write) return `Copied by write ${write}: ${count(restored, "row")} into ${copies}. Nothing is undone.`;
  return `${write ? `Undone by write ${write}` : "There was nothing to undo"}: ${count(restored, "row")} changed` +
    `${copies && ` or copied into ${copies}`}, ${count(skipped, "conflict")} skipped.`;
}

function undoControls(request, {tables, schema = [], conflict_count: conflicts}) {
  if (!schema.length && !tables.some((each) => each.restore + each.revert + each.remove)) {
    return element("p", {}, conflicts ? "The conflicts leave nothing to undo." : "There is nothing to undo.");
  }
  const start = actionButton(request.onlyCopies ? "Make the copy" : `Undo write ${request.write}`, trouble,
                             () => undo(request, conflicts), {class: "danger", disabled: conflicts > 0});
  const skips = element("input", {type: "checkbox", change: () => { start.disabled = !skips.checked; }});
  return element("p", {class: "buttons"}, start,
    conflicts ? element("label", {}, skips, ` skip ${count(conflicts, "conflict")}`) : "");
}

async function showPreview() {
  const fields = form.elements;
  const write = fields.write.value.trim();
  place.replaceChildren();
  // It becomes part of a path.
  if (!/^\d[\d.-]*$/.test(write)) throw new Error("Enter a write, such as 4711, 4711.37 or 4711-4720.");
  const path = historyPath(`/db/undo/${write}`, {
    user: fields.user.value, table: fields.table.value, copy: fields.copy.value,
    whole_rows: fields.whole_rows.checked, inexact: fields.inexact.checked});
  const onlyCopies = Boolean(fields.copy.value) && !fields.table.value;
  const preview = parseExactly(await jobs.run((signal) => ask("GET", path, {signal})));
  const {tables, schema = [], warnings = []} = preview;
  place.append(
    element("h3", {}, `Preview for write ${write}: nothing was changed`),
    preview.undone_by ? element("p", {}, `Write ${preview.undone_by} has undone this before.`) : "",
    ...writesView(preview),
    tables.length ? table(COUNTS, tables.map((each) => COUNTS.map((name) => each[name])), "Rows") : "",
    schema.length ? table(["schema change", "type", "name"],
                          schema.map(({action, type, name}) => [action, type, name]), "Schema changes") : "",
    ...conflictsView(preview),
    ...warnings.map((text) => element("p", {class: "error"}, `Warning: ${text}`)),
    undoControls({write, path, onlyCopies}, preview));
  place.scrollIntoView({block: "nearest"});
}

export function previewUndoOf(write) {
  form.scrollIntoView();
  if (jobs.isBusy) return;
  form.reset();
  form.elements.write.value = write;
  form.requestSubmit();
}

// Calls `onSent` after each undo, even if it has failed.
export function startUndo(onSent) {
  refreshList = onSent;
  form.addEventListener("submit", attempt(trouble, showPreview));
  form.addEventListener("input", () => place.replaceChildren());
}
