// The page that runs SQL.

import {startCompletion} from "./completion.js";
import {attempt, button, byId, copyButton, element, recall, remember} from "./page.js";
import {LiveQuery} from "./query_live.js";
import {isPlan, outcomesView, previewView, resultView, RowsView} from "./result.js";
import {explain, runScript} from "./script.js";
import {previewUndoOf} from "./undo.js";

const HISTORY_MAX = 20;
const HISTORY_CHARACTERS_MAX = 20000;  // of one text: browsers keep a few megabytes for a page

const editor = byId("sql");
const live = new LiveQuery(attempt(byId("query-trouble"), followQuery));
let last = {sql: null, rows: null};

// The same text keeps its sorting and its chart, also when it goes live.
function rowsViewFor(sql) {
  if (sql !== last.sql) last = {sql, rows: new RowsView()};
  return last.rows;
}

// Keeps the text in this tab, so that it survives a reload.
const keepDraft = () => remember("draft", editor.value, "sessionStorage");

// Replaces the text as if it were typed, so that Ctrl+Z brings the last one back.
function write(text) {
  editor.focus();
  editor.select();
  if (!document.execCommand("insertText", false, text)) editor.value = text;
  keepDraft();
}

function keep(texts) {
  const kept = texts.slice(0, HISTORY_MAX);
  remember("history", kept);
  byId("past").hidden = !kept.length;
  byId("recent").replaceChildren(...kept.map((sql) =>
    element("li", {}, button(sql, () => write(sql), {title: "Use this again"}))));
}

const past = () => recall("history", []).filter((each) => typeof each === "string");

function addToPast(sql) {
  if (sql.length <= HISTORY_CHARACTERS_MAX) keep([sql, ...past().filter((each) => each !== sql)]);
}

const selected = () => editor.value.slice(editor.selectionStart, editor.selectionEnd).trim();
const wanted = () => selected() || editor.value.trim();

// Shows that something runs, which may take long, lets the user stop it, and keeps it from running
// twice. `work` gets the wanted text, unless that is empty.
async function whileBusy(work, stopped =
  "Stopped. The node ends a read, but could not be asked to cancel a write.") {
  const sql = wanted();
  if (!sql) return;
  const began = Date.now();
  const stopper = new AbortController();
  const buttons = [byId("run"), byId("preview"), byId("plan"), live.element.querySelector("input")];
  const stop = byId("stop");
  live.turnOff();
  byId("took").textContent = "Running";
  byId("result").replaceChildren();
  for (const each of buttons) each.disabled = true;
  stop.hidden = false;
  stop.onclick = () => stopper.abort(new Error(stopped));
  const clock = setInterval(() => {
    byId("took").textContent = `Running, ${Math.round((Date.now() - began) / 1000)} s`;
  }, 1000);
  try {
    await work(sql, stopper.signal);
  } catch (error) {
    byId("took").textContent = "";
    throw error;
  } finally {
    clearInterval(clock);
    stop.hidden = true;
    for (const each of buttons) each.disabled = false;
  }
}

const options = () => {
  const level = byId("level").value;
  if (level === "weak") return "";
  const freshness = byId("freshness").value.trim();
  if (level !== "none" || !freshness) return `&level=${level}`;
  return `&level=none&freshness=${encodeURIComponent(freshness)}` +
    (byId("strict").checked ? "&freshness_strict" : "");
};

const undoLink = (name) => element("p", {}, button(`Undo write ${name}…`, () => {
  location.hash = "history";
  previewUndoOf(name);
}, {class: "more"}));

async function runQuery() {
  if (byId("run").disabled) return;
  await whileBusy(async (sql, signal) => {
    const atomic = byId("atomic").checked;
    const {outcomes, seconds, write: stored} = await runScript(sql, {atomic, options: options(), signal});
    addToPast(sql);
    const [{sql: first, result}] = outcomes;
    if (outcomes.length === 1 && result.error) throw new Error(result.error);
    byId("took").textContent = `${Number((seconds * 1000).toPrecision(3))} ms`;
    byId("result").replaceChildren(
      ...(outcomes.length === 1 ? resultView(result, first, rowsViewFor(sql)) : outcomesView(outcomes)));
    if (stored) byId("result").append(undoLink(String(stored)));
    const failed = outcomes.filter((each) => each.result?.error).length;
    if (failed) throw new Error(`${failed} of ${outcomes.length} statements failed.`);
  });
}

async function followQuery() {
  const sql = wanted();
  if (!sql) return;
  await live.follow(sql, options(), rowsViewFor(sql));
  addToPast(sql);
}

async function showPreview() {
  await whileBusy(async (sql, signal) => {
    const {outcomes, preview} = await runScript(
      sql, {atomic: byId("atomic").checked, options: options(), signal, isDry: true});
    byId("result").replaceChildren(previewView(preview), ...(preview.error ? []
      : outcomes.length === 1 && !outcomes[0].result.error
        ? resultView(outcomes[0].result, outcomes[0].sql) : outcomesView(outcomes)));
    byId("took").textContent = "";
    if (preview.error) throw new Error(preview.error);
    const failed = outcomes.filter((each) => each.result?.error).length;
    if (failed) throw new Error(`${failed} of ${outcomes.length} statements would fail.`);
  }, "Stopped. Nothing was stored.");
}

async function showPlan() {
  await whileBusy(async (sql, signal) => {
    const plan = await explain(sql, {signal});
    if (!isPlan(plan)) throw new Error("There is a plan for a single statement only.");
    byId("took").textContent = "Plan of the query, which was not run";
    byId("result").replaceChildren(...resultView(plan));
  });
}

function startOptions() {
  const level = byId("level");
  level.value = recall("level", "weak");
  if (!level.value) level.value = "weak";
  const choose = () => {
    remember("level", level.value);
    byId("staleness").hidden = level.value !== "none";
  };
  choose();
  level.addEventListener("change", choose);
  const atomic = byId("atomic");
  atomic.checked = recall("atomic", false);
  atomic.addEventListener("change", () => remember("atomic", atomic.checked));
}

// A link to this page with the text of the editor. It fills the editor of a reader, but runs nothing.
const link = () => `${location.href.split("#")[0]}#query?sql=${encodeURIComponent(editor.value)}`;

// Fills the editor with the text of such a link.
export function openLink(parameters) {
  const sql = new URLSearchParams(parameters).get("sql");
  if (sql === null) return;
  write(sql);
  // At the end of loading a page, the browser takes the focus away.
  addEventListener("load", () => setTimeout(() => editor.focus()), {once: true});
}

export function startQuery() {
  const trouble = byId("query-trouble");
  const submit = attempt(trouble, () => (live.isOn ? followQuery() : runQuery()));
  startOptions();
  startCompletion();
  byId("ask").addEventListener("submit", submit);
  byId("preview").addEventListener("click", attempt(trouble, showPreview));
  byId("plan").addEventListener("click", attempt(trouble, showPlan));
  byId("plan").after(live.element);
  byId("took").before(copyButton("Copy a link", link));
  editor.value = recall("draft", "", "sessionStorage");
  editor.addEventListener("input", keepDraft);
  editor.addEventListener("keydown", (event) => {
    if (event.key !== "Enter" || !(event.ctrlKey || event.metaKey)) return;
    event.preventDefault();
    submit();
  });
  document.addEventListener("selectionchange", () => {
    byId("run").textContent = selected() ? "Run the selection" : "Run";
    byId("preview").textContent = selected() ? "Preview the selection" : "Preview";
  });
  byId("clear-history").addEventListener("click", () => keep([]));
  keep(past());
}
