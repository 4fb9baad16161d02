// The page that runs SQL.

import {run} from "./api.js";
import {choiceOf, parametersOf} from "./chart_choice.js";
import {startCompletion} from "./completion.js";
import {attempt, button, byId, copyButton, element, keepInUrl, recall, remember} from "./page.js";
import {LiveQuery} from "./query_live.js";
import {outcomesView, previewView, resultView, RowsView} from "./result.js";
import {explain, IS_WRITE, runScript} from "./script.js";
import {previewUndoOf} from "./undo.js";

const HISTORY_MAX = 20;
const HISTORY_CHARACTERS_MAX = 20000;  // of one text: browsers keep a few megabytes for a page
const SOURCE_SHOWN_MAX = 200;  // characters

const editor = byId("sql");
const live = new LiveQuery(attempt(byId("query-trouble"), followQuery));
let last = {sql: null, rows: null};
let source = "";  // the text whose result is shown, or still runs
let editorThen = "";  // all that the editor had at that time, of which `source` may be a selection

// The same text keeps its sorting and its chart, also when it goes live.
function rowsViewFor(sql, chart = undefined) {
  if (sql !== last.sql || chart) last = {sql, rows: new RowsView({chart, onChart: showSource})};
  return last.rows;
}

const isEdited = () => editor.value.trim() !== editorThen;

// The parameters of a link to the chart that is shown, unless the user has edited its query since.
function chartParameters() {
  const choice = last.sql === source && last.rows.element.isConnected && !isEdited() && last.rows.chart;
  return choice ? [["sql", source], ["chart", ""], ...live.isOn ? [["live", ""]] : [], ...parametersOf(choice)] : [];
}

// Names the text of the result if the editor has another. Only the chart of the editor's whole text stays in
// the URL: a reload would delete anything else that was typed.
function showSource() {
  const place = byId("result-source");
  place.hidden = !isEdited() || !byId("result").hasChildNodes();
  place.replaceChildren("This is the result of ", element("code", {}, source.slice(0, SOURCE_SHOWN_MAX)));
  keepInUrl("query", source === editorThen ? chartParameters().map(([name, value]) => [name, value || true]) : []);
}

function clearResult(nextSource) {
  source = nextSource;
  editorThen = editor.value.trim();
  byId("result").replaceChildren();
  byId("took").textContent = "";
  byId("query-trouble").hidden = true;
  showSource();
}

// Keeps the text in this tab, so that it survives a reload.
function keepDraft() {
  remember("draft", editor.value, "sessionStorage");
  showSource();
}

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
  clearResult(sql);
  byId("took").textContent = "Running";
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
    showSource();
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
  if (sql !== source) clearResult(sql);
  editorThen = editor.value.trim();
  await live.follow(sql, options(), rowsViewFor(sql));
  showSource();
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
    const plans = await explain(sql, {signal});
    byId("took").textContent = "Plan of the query, which was not run";
    byId("result").replaceChildren(...plans.flatMap((plan) => resultView(plan, "")));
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

// A link to this page with its chart, or else with the text of the editor.
function link() {
  const chart = new URLSearchParams(chartParameters());
  return `${location.href.split("#")[0]}#query?${chart.size ? chart : `sql=${encodeURIComponent(editor.value)}`}`;
}

// Anyone can write a link, so its text goes only to a route that cannot write.
async function drawLinkedChart(choice) {
  await whileBusy(async (sql, signal) => {
    const rows = rowsViewFor(sql, choice);
    byId("result").replaceChildren(rows.element);
    showSource();  // so that the link stays in the URL while its query runs
    const {results: [result]} = await run(`/db/query?blob_array${options()}`, [sql], {signal});
    if (result.error) throw new Error(result.error === IS_WRITE ? "A link runs only queries." : result.error);
    byId("took").textContent = "";
    rows.show(result);
  }, "Stopped.");
}

// Fills the editor with the text of such a link. It runs nothing, except for a chart.
async function openLink(parameters) {
  const query = new URLSearchParams(parameters);
  const sql = query.get("sql");
  const isShown = chartParameters().length && location.hash === document.querySelector('nav a[href^="#query"]').hash;
  if (sql === null || isShown) return;
  const isBusy = byId("run").disabled;
  live.turnOff();
  if (!isBusy) clearResult("");
  write(sql);
  // At the end of loading a page, the browser takes the focus away.
  addEventListener("load", () => setTimeout(() => editor.focus()), {once: true});
  if (!query.has("chart") || isBusy) return;
  await drawLinkedChart(choiceOf(query));
  if (query.has("live")) live.turnOn();
}

// Returns what opens the page with the parameters of a URL.
export function startQuery() {
  const trouble = byId("query-trouble");
  const submit = attempt(trouble, () => (live.isOn ? followQuery() : runQuery()));
  startOptions();
  startCompletion();
  byId("ask").addEventListener("submit", submit);
  byId("preview").addEventListener("click", attempt(trouble, showPreview));
  byId("plan").addEventListener("click", attempt(trouble, showPlan));
  byId("plan").after(live.element);
  live.element.addEventListener("change", showSource);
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
  // Without a link, the last error stays with its statement.
  return (parameters) => (parameters ? attempt(trouble, openLink)(parameters) : showSource());
}
