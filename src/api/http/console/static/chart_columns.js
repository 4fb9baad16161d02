// @ts-check
// What the columns of a result are to a chart. Most values decide, because an expression has no declared type,
// and one odd row must not spoil the others. Without DOM or network.

import {isNumber} from "./values.js";

export const ROWS_MAX = 10000;

const ISO_TIME = /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d(?::\d\d(?:\.\d+)?)?) ?(Z|[+-]\d\d:\d\d)?)?$/;
const NAME_OF_TIME = /time|date|epoch|(^|_)(t|ts|at|second|minute|hour|day|bucket|created|measured)(_|$)/i;
const YEAR_MS = 365 * 86400e3;
const STRAY_FACTOR = 1000; // times as far from the median as most times are

/** @typedef {{columns?: string[], values?: any[][]}} Result of a query, with `blob_array` */
/** @typedef {"time" | "number" | "label" | "other"} Kind */

/**
 * @param {unknown} value a time as SQLite writes it, or Unix time in s, ms, µs or ns
 * @returns {number} milliseconds since 1970, or NaN. As in SQLite, a time without a zone is UTC.
 */
export function timeOf(value) {
  if (isNumber(value)) {
    // Between 1979 and 2128, the size tells the unit.
    return [1e3, 1, 1e-3, 1e-6].map((scale) => Number(value) * scale).find((ms) => ms > 3e11 && ms < 5e12) ?? NaN;
  }
  const parts = typeof value === "string" && ISO_TIME.exec(value);
  return parts ? Date.parse(`${parts[1]}T${parts[2] ?? "00:00"}${parts[3] ?? "Z"}`) : NaN;
}

/** @param {number[]} numbers at least one @returns {number} the upper one, if there are two */
export const medianOf = (numbers) => numbers.toSorted((a, b) => a - b)[numbers.length >> 1];

/**
 * A test that fails for NaN, and for a time that is years from the others, as after the reset of a clock.
 * @param {number[]} times @returns {(time: number) => boolean}
 */
export function fitsAmong(times) {
  const known = times.filter((time) => !Number.isNaN(time));
  if (!known.length) return () => false;
  const middle = medianOf(known);
  const usual = medianOf(known.map((time) => Math.abs(time - middle)));
  return (time) => Math.abs(time - middle) <= Math.max(YEAR_MS, STRAY_FACTOR * usual);
}

/** @param {Result} result @returns {Kind[]} */
export function kindsOf({columns = [], values = []}) {
  const rows = values.slice(0, ROWS_MAX);
  return columns.map((name, column) => {
    const known = rows.map((row) => row[column]).filter((value) => value !== null);
    /** @param {(value: unknown) => boolean} test */
    const areMost = (test) => known.length > 0 && 2 * known.filter(test).length >= known.length;
    const areTimes = areMost((value) => !Number.isNaN(timeOf(value)));
    if (areMost(isNumber)) return areTimes && NAME_OF_TIME.test(name) ? "time" : "number";
    if (!areMost((value) => typeof value === "string")) return "other";
    return areTimes ? "time" : "label";
  });
}

/** @type {(kinds: Kind[], ...wanted: Kind[]) => number[]} */
export const columnsOf = (kinds, ...wanted) =>
  wanted.flatMap((kind) => kinds.flatMap((each, column) => (each === kind ? [column] : [])));

/**
 * The columns that can be the axis, best first.
 * @type {(kinds: Kind[]) => number[]}
 */
export const axesOf = (kinds) => columnsOf(kinds, "time", "label", "number");

/**
 * A number may be the label of others, as a year is.
 * @type {(kinds: Kind[]) => boolean}
 */
export const fitsChart = (kinds) => kinds.includes("number") && axesOf(kinds).length > 1;

/**
 * Whether the result has numbers, and a time or a label for them.
 * @type {(result: Result) => boolean}
 */
export const canChart = (result) => fitsChart(kindsOf(result));
