// @ts-check
// The way from an empty database to a chart: a sample table, and the command that sends a row.

import {apiUrl, runOne, UNAUTHORIZED} from "./api.js";
import {goTo} from "./data_place.js";
import {inUnit, isNamedLikeTime} from "./data_time.js";
import {letterGroups} from "./letter_groups.js";
import {actionButton, copyButton, count, element} from "./page.js";
import {pause} from "./poll.js";
import {askQueues} from "./queue_states.js";

/** @import {Column, Table} from "./data_catalog.js" */

const SAMPLE_TABLE = `CREATE TABLE IF NOT EXISTS readings(
  seq INTEGER PRIMARY KEY AUTOINCREMENT,
  at INTEGER NOT NULL DEFAULT (unixepoch()),
  sensor TEXT DEFAULT 'a',
  celsius REAL
)`;

const LETTERS_EVERY_MS = 2000;
const NAME_OF_NUMBER = /(^|_)(id|seq|sequence|number|count|n)$/i;
const NAME_OF_LABEL = /(^|_)(device|sensor|host|name|room|site|user)$/i;
const QUOTED = /^'((?:[^']|'')*)'$/;
const JSON_NUMBER = /^-?(0|[1-9]\d*)(\.\d+)?$/;

/**
 * Whether a sender would leave the column out: the node computes its value, or JSON cannot express it.
 * @param {Column} column
 */
const isLeftOut = ({isGenerated, preset, declared, notNull}) =>
  isGenerated ||
  (preset !== null && !QUOTED.test(preset) && !JSON_NUMBER.test(preset)) ||
  (/BLOB/i.test(declared) && !notNull);

/**
 * One word of a POSIX shell.
 * @param {string} text
 */
const shellWord = (text) => `'${text.replaceAll("'", "'\\''")}'`;

/** @param {Column} column @returns {string} JSON */
function sampleValue(column) {
  const text = QUOTED.exec(column.preset ?? "")?.[1];
  if (text !== undefined) return JSON.stringify(text.replaceAll("''", "'"));
  if (column.preset !== null) return column.preset;
  const now = Date.now() - (Date.now() % 1000); // a STRICT table refuses a fraction in an integer
  if (column.unit) return inUnit(now, column.unit);
  if (isNamedLikeTime(column)) {
    const date = new Date().toISOString().slice(0, 19).replace("T", " ");
    return column.affinity === "text" ? JSON.stringify(date) : inUnit(now, "seconds");
  }
  const takesAnything = column.affinity === "none" || column.affinity === "numeric";
  if (takesAnything && NAME_OF_NUMBER.test(column.name)) return "1";
  const label = NAME_OF_LABEL.exec(column.name)?.[2].toLowerCase();
  if (label && (takesAnything || column.affinity === "text")) return `"${label}-1"`;
  // This text is also valid JSON. Any other would make each query fail that reads the column with ->>.
  return {integer: "1", real: "21.5", numeric: "21.5", text: '"1"', none: "21.5"}[column.affinity];
}

/**
 * It names the address of this page, but never the user and password that may have come with it.
 * @param {Table} table
 */
function curlLine({name, columns, key, hasRowid}) {
  const {origin, pathname} = new URL(apiUrl(`/db/rows/${encodeURIComponent(name)}`), location.href);
  const members = columns
    .filter((each) => !isLeftOut(each) && !(hasRowid && each.name === key[0].name))
    .map((each) => `${JSON.stringify(each.name)}:${sampleValue(each)}`);
  return `curl ${shellWord(origin + pathname)} -d ${shellWord(`{${members.join(",")}}`)}`;
}

/**
 * The node confirms a queued row before it runs, so only a dead letter tells of a mistake in the command. This
 * ends when the page no longer has the place.
 * @param {HTMLElement} place @param {string} name of the table
 */
async function pointToLetters(place, name) {
  for (await pause(LETTERS_EVERY_MS); place.isConnected; await pause(LETTERS_EVERY_MS)) {
    if (document.hidden || !place.parentElement?.checkVisibility()) continue;
    let queues;
    try {
      queues = await askQueues(false);
    } catch (error) {
      // Such a user may not queue rows either.
      if (/** @type {import("./api.js").Failure} */ (error).status === UNAUTHORIZED) return;
      continue; // the banner tells of an outage
    }
    const [group] = letterGroups(queues).filter(
      ({table, error}) => table.toLowerCase() === name.toLowerCase() || error.startsWith("no such table"),
    );
    const text = group ? `${count(group.rows, "queued row")} could not be stored: ${group.error}. ` : "";
    place.hidden = !text;
    if (place.firstChild?.textContent !== text)
      place.replaceChildren(text, element("a", {href: "#queue"}, "See the dead letters"));
  }
}

/** @param {Table} table @returns {HTMLElement} */
export function sendView(table) {
  const line = curlLine(table);
  const letters = element("p", {class: "error", role: "status", hidden: true});
  pointToLetters(letters, table.name);
  return element(
    "div",
    {id: "data-send"},
    element("div", {}, element("code", {}, line), copyButton("Copy", () => line)),
    element(
      "small",
      {},
      "Run this in a terminal to queue a row, and again with other values. If the node has users, add -u " +
        "and your name.",
    ),
    letters,
  );
}

/**
 * What a database without tables offers.
 * @param {HTMLElement} trouble @param {() => void} onCreated @returns {HTMLElement}
 */
export function firstSteps(trouble, onCreated) {
  const create = async () => {
    await runOne("/db/execute", SAMPLE_TABLE);
    onCreated();
    goTo({table: "readings", filters: [], chart: true, live: true, send: true});
  };
  return element(
    "div",
    {id: "first-steps"},
    element("h2", {}, "There are no tables to show"),
    element("p", {}, "Create this table, send it a row with curl, and watch the chart."),
    element("pre", {}, SAMPLE_TABLE),
    element("p", {}, actionButton("Create the sample table", trouble, create, {class: "main"})),
    element(
      "p",
      {},
      "Or ",
      element("a", {href: "#query"}, "create your own"),
      ", or ",
      element("a", {href: "#restore"}, "load a SQLite file"),
      ".",
    ),
  );
}
