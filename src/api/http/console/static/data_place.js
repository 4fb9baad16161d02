// @ts-check
// What the Data page shows, and its form in the URL. Anyone can write a link, so all of it is checked.

import {choiceOf, parametersOf} from "./chart_choice.js";
import {TIME_RANGES} from "./data_buckets.js";
import {OPERATORS} from "./data_select.js";
import {parse} from "./data_value.js";

/** @import {Value} from "./data_value.js" */
/**
 * @typedef {object} Filter
 * @property {string} name
 * @property {string} operator
 * @property {Value} value
 * @property {boolean} [isDate] the value is a date, and the column holds dates as text
 * @property {boolean} [isTime] the value is an age or a date, for a column with times in any form
 *
 * @typedef {object} Place
 * @property {string} [table]
 * @property {Filter[]} filters
 * @property {string} [search] a text that any column contains
 * @property {string} [sort]
 * @property {boolean} [down]
 * @property {Value[]} [cursor] the position after which the page begins
 * @property {boolean} [backward] the page ends before the cursor, or is the last one
 * @property {number} [offset] in place of a cursor, where rows have no key
 * @property {boolean} [live]
 * @property {boolean} [json] the members of JSON objects are columns
 * @property {boolean} [chart] in place of the grid
 * @property {import("./chart_choice.js").Choice} [choice] for the chart
 * @property {string} [range] a key of `TIME_RANGES`: the chart shows that time, and not the newest rows
 * @property {boolean} [send] the command that sends a row is shown
 */

const SWITCHES = /** @type {const} */ (["down", "backward", "live", "json", "chart", "send"]);

/** @param {Value} value */
const tokenOf = ({type, size, text}) => `${type}${size ?? ""}.${text}`;

/** @param {string} token @returns {Value} */
function valueOf(token) {
  const parts = /^([a-z]+)(\d*)\.(.*)$/s.exec(token);
  if (!parts) throw new Error("This link has an invalid value.");
  return {...parse(parts[1], parts[3]), size: Number(parts[2]) || undefined};
}

/** @param {Place} place */
export function linkTo(place) {
  const query = new URLSearchParams();
  if (place.table !== undefined) query.set("table", place.table);
  for (const {name, operator, value, isDate, isTime} of place.filters) {
    query.append("where", name);
    query.append("op", operator);
    query.append("value", isDate || isTime ? `${isDate ? "date" : "time"}.${value.text}` : tokenOf(value));
  }
  if (place.search) query.set("search", place.search);
  if (place.sort !== undefined) query.set("sort", place.sort);
  for (const value of place.cursor ?? []) query.append("from", tokenOf(value));
  if (place.offset) query.set("offset", String(place.offset));
  for (const [name, value] of parametersOf(place.choice ?? {})) query.append(name, value);
  if (place.range) query.set("range", place.range);
  return `#data?${[query, ...SWITCHES.filter((name) => place[name])].join("&")}`;
}

/** @param {string} parameters @returns {Place} */
export function placeOf(parameters) {
  const query = new URLSearchParams(parameters);
  const filters = query.getAll("where").map((name, i) => {
    const operator = query.getAll("op")[i];
    if (!OPERATORS.includes(operator)) throw new Error("This link has an invalid filter.");
    const token = query.getAll("value")[i] ?? "";
    const value = valueOf(token.replace(/^(date|time)/, "text"));
    return {name, operator, value, isDate: token.startsWith("date"), isTime: token.startsWith("time")};
  });
  const offset = Number(query.get("offset"));
  if (!Number.isSafeInteger(offset) || offset < 0) throw new Error("This link has an invalid offset.");
  const range = query.get("range") ?? undefined;
  if (range && !Object.hasOwn(TIME_RANGES, range)) throw new Error("This link has an invalid range.");
  return {
    choice: choiceOf(query),
    range,
    table: query.get("table") ?? undefined,
    filters,
    search: query.get("search") ?? undefined,
    sort: query.get("sort") ?? undefined,
    cursor: query.getAll("from").map(valueOf),
    offset,
    ...Object.fromEntries(SWITCHES.map((name) => [name, query.has(name)])),
  };
}

/** @param {Place} place @returns {Place} */
export const firstPage = (place) => ({...place, cursor: [], backward: false, offset: 0});

/** @param {Place} place */
export function goTo(place) {
  location.hash = linkTo(place);
}
