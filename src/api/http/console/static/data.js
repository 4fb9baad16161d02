// @ts-check
// The Data page, which browses and edits rows. This module loads what the URL names.
//
// data_sql.js, data_select.js and data_write.js build statements, without DOM or network. data_catalog.js,
// data_rows.js and data_save.js send them. data_stage.js holds unsaved changes. Most others draw one part.

import {run, runOne} from "./api.js";
import {SaveBar} from "./data_bar.js";
import {readCatalog, readTable} from "./data_catalog.js";
import {troubleLine} from "./data_dialog.js";
import {withJsonColumns} from "./data_json.js";
import {TableList} from "./data_list.js";
import {inRememberedOrder} from "./data_newest.js";
import {goTo, linkTo, placeOf} from "./data_place.js";
import {pageOf, readPage} from "./data_rows.js";
import {selectPage} from "./data_select.js";
import {firstSteps} from "./data_send.js";
import {stage} from "./data_stage.js";
import {parseAge} from "./data_time.js";
import {TableView} from "./data_view.js";
import {LiveSwitch} from "./live.js";
import {attempt, button, byId, element, showError} from "./page.js";
import {pause} from "./poll.js";

/** @import {Entry} from "./data_catalog.js" */

const MOVES_EVERY_MS = 5000;
const REST_FACTOR = 10; // times as long as the last read took

const section = /** @type {HTMLElement} */ (byId("data"));
const tab = /** @type {HTMLAnchorElement} */ (document.querySelector('nav a[href="#data"]'));
const title = element("h2");
const tools = element("span", {class: "buttons"});
const content = element("div", {id: "data-content"});
const trouble = troubleLine();
const liveTrouble = troubleLine();
const list = new TableList();
const bar = new SaveBar(() => load());
const live = new LiveSwitch("data", {
  onReply: attempt(liveTrouble, showLiveReply),
  onFailure: (error) => showError(liveTrouble, error.message),
  onToggle: (isOn) => view && goTo({...view.place, live: isOn}),
});

let parameters = "";
let loading = new AbortController();
/** @type {Entry[] | undefined} */
let entries;
/** @type {TableView | undefined} */
let view;

/** @param {import("./live.js").Reply} reply */
function showLiveReply({error, results: [result] = []}) {
  if (error ?? result.error) throw new Error(`These rows may be out of date: ${error ?? result.error}`);
  // The first rows tell which columns hold JSON.
  if (view?.isEmpty && result.values?.length && (view.place.chart || view.place.json)) load();
  else if (view?.place.chart) view.showChart(result);
  else view?.show(pageOf(view.table, view.place, result), loading.signal);
}

/** @param {import("./data_place.js").Place} place */
const movesWithClock = ({chart, range, filters}) =>
  (chart && range) || filters.some(({isTime, value}) => isTime && parseAge(value.text) !== undefined);

/**
 * Runs the statement again and again. Live would not do: no write happens when a row becomes too old.
 * @param {import("./data_sql.js").Sql} statement @param {number} tookMs @param {AbortSignal} signal
 */
async function followClock(statement, tookMs, signal) {
  for (;;) {
    await pause(Math.max(MOVES_EVERY_MS, REST_FACTOR * tookMs));
    if (signal.aborted) return;
    if (document.hidden) continue;
    const began = Date.now();
    const reply = await run("/db/query", [statement], {signal}).catch(({message}) => ({error: message}));
    if (signal.aborted) return;
    tookMs = Date.now() - began;
    await attempt(liveTrouble, showLiveReply)(reply);
  }
}

/**
 * Keeps the focus, and as much of the scrolling as still fits.
 * @param {TableView} next @param {import("./data_rows.js").Page} [page]
 */
function present(next, page) {
  if (next === view) {
    if (page) view.show(page, loading.signal);
    return;
  }
  const focused = /** @type {HTMLElement} */ (document.activeElement);
  const left = view?.table.name === next.table.name ? view.scroller.scrollLeft : 0;
  if (focused.closest(".cell-editor")) focused.blur(); // which stages its input
  view = next;
  title.textContent = next.table.name;
  tools.replaceChildren(...next.tools);
  content.replaceChildren(...next.parts);
  if (page) next.show(page, loading.signal);
  next.scroller.scrollTo(left, 0);
  if (focused.isConnected) return;
  const same = section.querySelector(`[data-focus="${CSS.escape(focused.dataset.focus ?? "")}"]:enabled`);
  (same ?? content.querySelector('td[tabindex="0"]'))?.focus({preventScroll: true});
}

/** @param {HTMLElement[]} parts */
function presentNothing(...parts) {
  view = undefined;
  title.textContent = "";
  tools.replaceChildren();
  content.replaceChildren(...parts);
}

/**
 * Resolves the URL's parameters, with the first table if they name none.
 * @param {AbortSignal} signal
 */
async function readPlace(signal) {
  if (!entries) {
    const catalog = await readCatalog();
    signal.throwIfAborted();
    entries = catalog.entries;
    bar.mayUndo = !catalog.isLimited;
    list.show(entries, view?.table.name); // even if the link is invalid
  }
  const place = placeOf(parameters);
  place.table ??= entries[0]?.name;
  list.show(entries, place.table);
  return place;
}

/** @param {AbortSignal} signal */
async function show(signal) {
  let next;
  try {
    const wanted = await readPlace(signal);
    if (wanted.table === undefined) {
      presentNothing(firstSteps(trouble, () => (entries = undefined)));
      return;
    }
    const stored = await readTable(wanted.table, signal);
    const place = inRememberedOrder(stored, wanted);
    if (place !== wanted) history.replaceState(null, "", linkTo(place));
    const isRead = !stored.whyNot.read;
    const table = isRead && (place.json || place.chart) ? await withJsonColumns(stored, place, signal) : stored;
    parameters = linkTo(place).split("?")[1];
    // A refresh keeps the view, with its current cell, its selection and an open editor.
    const isSame = JSON.stringify([view?.table, view?.place]) === JSON.stringify([table, place]);
    next = view && isSame ? view : new TableView(table, place, trouble, stored);
    const statement = isRead && place.chart ? await next.chart.prepare(signal) : selectPage(table, place);
    const began = Date.now();
    if (isRead && place.chart) {
      const result = await runOne("/db/query", statement, {signal});
      present(next);
      next.showChart(result);
    } else {
      present(next, isRead ? await readPage(table, place, signal) : {rows: []});
    }
    live.isOn = Boolean(place.live);
    if (!isRead) return;
    live.follow([statement]);
    if (movesWithClock(place)) followClock(statement, Date.now() - began, signal);
  } catch (error) {
    if (signal.aborted) return;
    if (next)
      present(next); // so that the user can remove a filter that fails
    else presentNothing();
    throw error;
  }
}

async function load() {
  loading.abort();
  loading = new AbortController();
  const {signal} = loading;
  live.follow(null);
  liveTrouble.hidden = true;
  section.setAttribute("aria-busy", "true");
  await attempt(trouble, () => show(signal))(null);
  if (signal.aborted) return;
  section.setAttribute("aria-busy", "false");
  live.element.hidden = !view;
  tab.href = view ? linkTo(view.place) : "#data";
}

function reloadAll() {
  entries = undefined;
  load();
}

/** @param {KeyboardEvent} event */
function saveByKey(event) {
  if (section.hidden || event.key !== "s" || !(event.ctrlKey || event.metaKey)) return;
  event.preventDefault();
  content.querySelector(".cell-editor input")?.blur();
  if (!document.querySelector("dialog[open], .cell-editor")) bar.review();
}

function showStaged() {
  tab.classList.toggle("unsaved", stage.changes.length > 0);
  view?.grid.show();
}

/** @returns {(parameters?: string) => void} what opens the page with the parameters of a URL */
export function startData() {
  section.append(
    list.element,
    element(
      "div",
      {id: "data-main"},
      element(
        "div",
        {id: "data-tools", class: "buttons"},
        title,
        live.element,
        button("Refresh", reloadAll),
        tools,
      ),
      element("div", {id: "data-trouble"}, trouble, liveTrouble),
      content,
      bar.element,
    ),
  );
  stage.addEventListener("change", showStaged);
  showStaged();
  addEventListener("keydown", saveByKey, {capture: true});
  addEventListener("beforeunload", (event) => {
    if (stage.changes.length || document.querySelector("#data-form .main, .cell-editor"))
      event.preventDefault();
  });
  addEventListener("hashchange", () => {
    if (location.hash.startsWith("#data")) return;
    loading.abort();
    entries = undefined; // another page may change the schema
  });
  return (wanted = "") => {
    parameters = wanted;
    load();
  };
}
