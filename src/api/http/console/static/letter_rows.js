// @ts-check
// Reads a dead letter, and shows its statements. Those of /db/rows appear as the rows that were sent.

import {parseExactly} from "./api.js";
import {button, count, element, openValue, table} from "./page.js";

/**
 * @typedef {object} Letter
 * @property {string} number
 * @property {string} node
 * @property {string} time
 * @property {string} error
 * @property {string} [other_error]
 * @property {string} [user]
 * @property {boolean} [transaction]
 * @property {boolean} [may_have_been_stored]
 * @property {boolean} [depends_on_stored]
 * @property {string} statements as JSON
 */

const ROWS_SHOWN_MAX = 5;
const NAME = /"(?:[^"]|"")*"/g;
const INSERT_OF_ROW = new RegExp(`^INSERT INTO (${NAME.source})\\((.*)\\) VALUES\\(([?,]+)\\)$`, "s");

/** @param {string} name */
const unquoted = (name) => name.slice(1, -1).replaceAll('""', '"');

/**
 * The node writes `<` as \u003c.
 * @param {string} json
 */
const readable = (json) =>
  json.replace(/"[^"\\]*(?:\\.[^"\\]*)*"/g, (text) => JSON.stringify(JSON.parse(text)));

/**
 * JavaScript would round the sequence number and the integers in the statements, so both stay text.
 * @param {string} line @returns {Letter}
 */
export function parseLetter(line) {
  const key = ',"statements":'; // a quote inside a string is escaped, so this is the field
  const at = line.indexOf(key);
  return {
    ...JSON.parse(`${line.slice(0, at)}}`),
    number: /\d+/.exec(line)?.[0],
    statements: line.slice(at + key.length, -1),
  };
}

/**
 * @param {unknown[]} statement its text and its parameters
 * @returns {{name: string, values: Map<string, unknown>} | undefined} nothing unless /db/rows writes it so
 */
function rowOf([text, ...values]) {
  const [, name, list = "", marks = ""] = INSERT_OF_ROW.exec(String(text)) ?? [];
  const columns = list.match(NAME) ?? [];
  if (!name || columns.join() !== list || marks !== columns.map(() => "?").join()) return undefined;
  if (values.length !== columns.length) return undefined;
  return {name: unquoted(name), values: new Map(columns.map((column, i) => [unquoted(column), values[i]]))};
}

/** @param {Letter} letter @returns {HTMLElement | string} */
export function statementsView({statements}) {
  const all = parseExactly(`{"results":[{"values":${statements}}]}`).results[0].values;
  const rows = all.slice(0, ROWS_SHOWN_MAX).map(rowOf);
  if (!rows.length || rows.some((/** @type {any} */ row) => !row || row.name !== rows[0].name))
    return readable(statements);
  /** @type {string[]} */
  const columns = [...new Set(rows.flatMap((/** @type {any} */ row) => [...row.values.keys()]))];
  const cells = rows.map((/** @type {any} */ {values}) =>
    columns.map((column) => (values.has(column) ? values.get(column) : "")),
  );
  const showAll = () => openValue(readable(statements));
  return element(
    "div",
    {class: "letter-rows"},
    element("small", {}, "into ", element("bdi", {}, rows[0].name)),
    table(columns, cells, `Rows for ${rows[0].name}`),
    all.length > rows.length ? button(`Show all ${count(all.length, "row")}`, showAll, {class: "more"}) : "",
  );
}
