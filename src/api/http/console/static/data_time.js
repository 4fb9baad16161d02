// @ts-check
// How the Data page recognizes, shows and reads times. Those that are stored as numbers are in UTC.

/** @import {Column, Content} from "./data_catalog.js" */
/** @import {Value} from "./data_value.js" */
/** @typedef {"seconds" | "milliseconds" | "microseconds" | "nanoseconds" | "Julian days"} Unit */

/** @type {Record<Unit, {perSecond: number, epoch: number}>} `epoch` is the number of 1970-01-01. */
const UNITS = {
  seconds: {perSecond: 1, epoch: 0},
  milliseconds: {perSecond: 1e3, epoch: 0},
  microseconds: {perSecond: 1e6, epoch: 0},
  nanoseconds: {perSecond: 1e9, epoch: 0},
  "Julian days": {perSecond: 1 / 86400, epoch: 2440587.5},
};
const DATE = /^(\d{4}-\d\d-\d\d)(?:[ T](\d\d:\d\d(?::\d\d(?:\.\d+)?)?) ?(Z|UTC|[+-]\d\d:\d\d)?)?$/;
// The words of a name, after `createdAt` has become `created_at`.
const TIME_WORDS = new RegExp(
  "(^|_)(ts|[cm]?time|timestamp|date|datetime|created|updated|modified|deleted|expires|expiry|" +
    "since|until|^due$|measured|seen|last_login|last_used|at$|on$)(_|$)",
);
const OTHER_WORDS = /_(by|id|count)$/;
const AGE = /^(\d{1,6}) ?(s|m|min|h|d|w)$/i;
/** @type {Record<string, number>} */
const SECONDS_IN = {s: 1, m: 60, min: 60, h: 3600, d: 86400, w: 7 * 86400};
const UNIT_WORDS = new Map([
  ["ms", "milliseconds"],
  ["us", "microseconds"],
  ["ns", "nanoseconds"],
]);

/** The numbers of the years 1980 to 2100 in each unit. No two of these ranges overlap. */
export const RANGES = Object.entries(UNITS).map(([unit, {perSecond, epoch}]) => ({
  unit: /** @type {Unit} */ (unit),
  from: epoch + (Date.UTC(1980, 0) / 1000) * perSecond,
  to: epoch + (Date.UTC(2100, 0) / 1000) * perSecond,
}));

/** @param {string} name */
const wordsOf = (name) => name.replace(/([a-z])([A-Z])/g, "$1_$2").toLowerCase();

/**
 * Whether the name or the type suggests times. A phone number or an id may lie in the same ranges.
 * @param {{name: string, declared: string}} column
 */
export const isNamedLikeTime = ({name, declared}) =>
  /DATE|TIME/i.test(declared) || (TIME_WORDS.test(wordsOf(name)) && !OTHER_WORDS.test(wordsOf(name)));

/** @param {{name: string, declared: string}} column @param {Unit | undefined} unit */
function ifFitsName(column, unit) {
  const named = UNIT_WORDS.get(wordsOf(column.name).split("_").at(-1) ?? "") ?? unit;
  return unit === named && isNamedLikeTime(column) ? unit : undefined;
}

/**
 * The unit of a column's times, for empty cells and for numbers that do not show it, such as a birth date
 * before 1980.
 * @param {{name: string, declared: string}} column @param {Content} content
 */
export const unitOfColumn = (column, {units}) => ifFitsName(column, units.length === 1 ? units[0] : undefined);

/**
 * The unit in which a cell is shown and edited. Its own comes first, because a column may have changed units.
 * @param {Column} column @param {Value | undefined} value
 */
export const unitOfCell = (column, value) => ifFitsName(column, unitOf(value)) ?? column.unit;

/** @param {Value | undefined} value @returns {Unit | undefined} */
export function unitOf(value) {
  if (value?.type !== "integer" && value?.type !== "real") return undefined;
  const unit = RANGES.find(({from, to}) => from <= Number(value.text) && Number(value.text) <= to)?.unit;
  return unit === "Julian days" && value.type === "integer" ? undefined : unit; // such as cents
}

/**
 * Whether a number is meant as a time, but not in one of these units: a year, 20250101, or seconds for
 * milliseconds.
 * @param {Value} value @param {Unit[]} units
 */
export function isOtherTime(value, units) {
  const unit = unitOf(value);
  return unit ? !units.includes(unit) : /^(19|20)(\d\d){1,3}$/.test(value.text);
}

/** SQL for what `timeText` shows, up to the seconds. @param {string} column @param {Unit} unit */
export const timeSql = (column, unit) =>
  `datetime((${column} - ${UNITS[unit].epoch}) / ${UNITS[unit].perSecond}, 'unixepoch')`;

/** SQL for a time's seconds since 1970. @param {string} term @param {Unit} unit */
export const secondsSql = (term, unit) =>
  (unit === "seconds" ? term : `((${term} - ${UNITS[unit].epoch}) / ${UNITS[unit].perSecond})`);

/** The opposite. @param {string} seconds @param {Unit} unit */
export const inUnitSql = (seconds, unit) => `(${UNITS[unit].epoch} + (${seconds}) * ${UNITS[unit].perSecond})`;

/**
 * The seconds of a text such as "5m", "2h" or "7d"; nothing for other text.
 * @param {string} text
 */
export function parseAge(text) {
  const [, number, unit] = AGE.exec(text.trim()) ?? [];
  // M may also mean months.
  return number && unit !== "M" ? Number(number) * SECONDS_IN[unit.toLowerCase()] : undefined;
}

/**
 * Such as "2026-05-01 12:00:00", if the value is a time.
 * @param {Column | undefined} column @param {Value | undefined} value
 */
export function timeText(column, value) {
  const unit = column && unitOfCell(column, value);
  if (!unit || (value?.type !== "integer" && value?.type !== "real")) return undefined;
  const {perSecond, epoch} = UNITS[unit];
  const date = new Date(Math.round(((Number(value.text) - epoch) / perSecond) * 1000));
  // 0 mostly stands for "never".
  if (!Number(value.text) || !(date.getUTCFullYear() > 999 && date.getUTCFullYear() <= 9999)) return undefined;
  return date
    .toISOString()
    .replace("T", " ")
    .replace(/(\.000)?Z$/, "");
}

/**
 * The milliseconds since 1970 of a date in ISO form, with or without a time; nothing for other text.
 * @param {string} text
 */
export function parseDate(text) {
  const [, day, time = "00:00", zone = "Z"] = DATE.exec(text.trim()) ?? [];
  const milliseconds = Date.parse(`${day}T${time}${zone.replace("UTC", "Z")}`);
  // JavaScript takes February 30 for a day in March.
  return day && !Number.isNaN(milliseconds) && new Date(day).toISOString().startsWith(day)
    ? milliseconds
    : undefined;
}

/** @param {number} milliseconds @param {Unit} unit @returns {string} a number */
export function inUnit(milliseconds, unit) {
  const {perSecond, epoch} = UNITS[unit];
  if (perSecond < 1000) return String(epoch + (milliseconds / 1000) * perSecond);
  return String(BigInt(milliseconds) * BigInt(perSecond / 1000));
}

/**
 * A date in the form of another one: with its separator, its zone, and at least its digits. Texts sort by
 * their time only if they agree in these. A time without a zone is in the sample's.
 * @param {string} text @param {string} sample `parseDate` takes both
 */
export function inFormOf(text, sample) {
  const [, , sampleTime = "", zone = ""] = DATE.exec(sample.trim()) ?? [];
  const offset = DATE.exec(text.trim())?.[3] ? -Number(parseDate(`1970-01-01 00:00${zone}`)) : 0;
  const [day, seconds] = new Date(Number(parseDate(text)) + offset).toISOString().split(/[T.]/);
  const time = `${seconds}.${(/\.(\d+)/.exec(text)?.[1] ?? "").padEnd(9, "0")}`;
  const needed = time.replace(/\.?0*$/, "").replace(/^00:00:00$|:00$/, "").length;
  const shown = time.slice(0, Math.max(needed, sampleTime.length));
  const end = sampleTime && sample.trim().slice(day.length + 1 + sampleTime.length);
  return shown ? day + (sampleTime ? sample.trim()[day.length] : " ") + shown + end : day;
}
