// @ts-check
// The statement for a chart of the last hour, day or month. The node groups the rows into buckets, by its
// own clock, so the result has the same size for any number of rows. Without DOM or network.

import {conditions, secondsOf, timeCondition} from "./data_select.js";
import {all, columnOf, PREFIX_BYTES, source, sql} from "./data_sql.js";
import {offsetAt} from "./time_zone.js";

/** @import {Table} from "./data_catalog.js" */
/** @import {Place} from "./data_place.js" */
/**
 * @typedef {object} Series what a chart over time draws
 * @property {string} axis
 * @property {import("./data_select.js").TimeForm | undefined} form of the axis' values
 * @property {boolean} isDay those values are days of the calendar
 * @property {string} [split]
 * @property {string[]} drawn
 */

/** @type {Record<string, {seconds: number, step: number, bucket: string}>} `step` is a bucket's seconds. */
export const TIME_RANGES = {
  hour: {seconds: 3600, step: 30, bucket: "30 seconds"},
  day: {seconds: 86400, step: 600, bucket: "10 minutes"},
  month: {seconds: 30 * 86400, step: 3600, bucket: "an hour"},
};

/** @param {Place} place with a range @param {boolean} isDay */
export const rangeOf = ({range}, isDay) => ({...TIME_RANGES[String(range)], ...(isDay && {step: 86400, bucket: "a day"})});

/**
 * Selects the present time, the start of a bucket, its label, and for each drawn column
 * the average of its numbers and the count of its other values. Times are in seconds.
 * @param {Table} table @param {Place} place with a range @param {Series} series
 * @param {number} labelsMax only the shortest labels get buckets
 */
export function selectBuckets(table, place, {axis, form, isDay, split, drawn}, labelsMax) {
  const {seconds, step} = rangeOf(place, isDay);
  const zone = isDay ? undefined : place.choice?.zone;
  // The zone's hours may begin at UTC's half hours. Daylight saving time does not change that.
  const shift = (((offsetAt(Date.now(), zone) / 1000) % step) + step) % step;
  /** @param {string} time */
  const bucketOf = (time) => `(CAST(${time} AS INTEGER) + ${shift}) / ${step} * ${step} - ${shift}`;
  const time = columnOf({name: axis});
  const where = all([
    ...conditions(table, place),
    timeCondition(time, form, "≥", bucketOf(`unixepoch() - ${seconds}`)),
    timeCondition(time, form, "<", `${bucketOf("unixepoch()")} + ${isDay ? 2 * step : step}`), // UTC's tomorrow
    sql`(${drawn.map((name) => `${columnOf({name})} IS NOT NULL`).join(" OR ") || "0"})`,
  ]);
  const label = split === undefined ? "NULL" : columnOf({name: split});
  const ofFirstLabels =
    split === undefined
      ? sql``
      : sql`AND (${label} IS NULL OR ${label} IN
          (SELECT DISTINCT ${label} FROM ${source(table)} WHERE ${where}
          ORDER BY length(${label}), 1 LIMIT ${labelsMax}))`;
  const values = drawn.map((name) => {
    const number = `iif(typeof(${columnOf({name})}) IN ('integer', 'real'), ${columnOf({name})}, NULL)`;
    return `, avg(${number}), count(${columnOf({name})}) - count(${number})`;
  });
  return sql`SELECT unixepoch(), ${bucketOf(secondsOf(time, form))},
      iif(typeof(${label}) IN ('text', 'blob'), substr(${label}, 1, ${PREFIX_BYTES}), ${label})${values.join("")}
    FROM ${source(table)} WHERE ${where} ${ofFirstLabels} GROUP BY ${split === undefined ? "" : `${label}, `}2`;
}
