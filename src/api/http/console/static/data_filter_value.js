// @ts-check
// Turns the text of a filter into a value. It goes by what the column holds, and not by its declared type:
// DATETIME may hold text, seconds or milliseconds. In SQLite, each number is less than each text, so a
// value of the wrong kind would match all rows or none.

import {NULL_TESTS, ORDERINGS, PATTERNS} from "./data_select.js";
import {inUnit, isNamedLikeTime, isOtherTime, parseAge, parseDate} from "./data_time.js";
import {booleanIn, guessType, isNumeric, NULL, parse} from "./data_value.js";

/** @import {Column, Content} from "./data_catalog.js" */
/** @typedef {import("./data_value.js").Value & {isDate?: boolean, isTime?: boolean}} Value */

const AS_TEXT = "To compare it as text, put it in single quotes.";
const ENTER_DATE = "Enter a date such as 2025-01-01 or 2025-01-01 12:00, or an age such as 5m";

/** @param {Content} content @param {number} milliseconds */
function timeFor({units, text}, milliseconds) {
  const forms = [...units, ...(text === null ? [] : ["text"])];
  if (!units.length) throw new Error(`This column holds numbers that are no times. ${AS_TEXT}`);
  if (forms.length > 1) {
    throw new Error(`This column mixes ${forms.join(" and ")}, so no one value stands for this date.`);
  }
  const number = inUnit(milliseconds, units[0]);
  return parse(guessType(number, "numeric"), number);
}

/** @param {Column} column @param {Content} content @param {string} text */
function numberFor(column, content, text) {
  const milliseconds = parseDate(text);
  if (milliseconds !== undefined) return timeFor(content, milliseconds);
  const number = booleanIn(text) ?? text.trim();
  const value = parse(guessType(number, column.affinity), number);
  const hasTimes = content.units.length > 0 && isNamedLikeTime(column);
  if (hasTimes && (!isNumeric(value) || isOtherTime(value, content.units))) throw new Error(`${ENTER_DATE}.`);
  if (!isNumeric(value)) throw new Error(`This column holds numbers. ${AS_TEXT}`);
  return value;
}

/** @param {Column} column @param {string} sample @param {string} operator @param {string} text */
function textFor({affinity, declared}, sample, operator, text) {
  if (parseDate(sample) !== undefined) {
    if (parseDate(text) === undefined) throw new Error(`${ENTER_DATE}, or use “starts with”. ${AS_TEXT}`);
    // Daylight saving time gives such a column several offsets.
    if (/[+-](?!00:00)\d\d:\d\d$/.test(sample) && /^[^:]* ?\d\d:[\d:.]*$/.test(text.trim())) {
      throw new Error(`This column holds local times. Compare it with a day, or add an offset: +01:00. ${AS_TEXT}`);
    }
    return {...parse("text", text.trim().replace(/ ?UTC$/, "")), isDate: true};
  }
  const boolean = booleanIn(text, sample);
  if (boolean) return parse("text", boolean);
  if (/DATE|TIME|^BOOL/i.test(declared) || /^\d{4}-\d\d-\d\d[ T]\d/.test(sample)) {
    throw new Error(`This column holds text such as “${sample}”. ${AS_TEXT}`);
  }
  const isNumber = [text, sample].some((each) => guessType(each, "numeric") !== "text");
  if (ORDERINGS.includes(operator) && (isNumber || parseDate(text) !== undefined)) {
    throw new Error(`This column holds text, which sorts by its characters. ${AS_TEXT}`);
  }
  return parse(guessType(text, affinity), text);
}

/** @param {Content} content */
const hasTimesOfDay = ({units, text}) =>
  units.length > 0 || (text !== null && text.includes(":") && parseDate(text) !== undefined);

/**
 * Throws if the text cannot mean what it seems to.
 * @param {Column} column @param {string} operator @param {string} text
 * @param {() => Promise<Content>} readContent @returns {Promise<Value>}
 */
export async function filterValue(column, operator, text, readContent) {
  if (NULL_TESTS.includes(operator)) return NULL;
  if (!text && (operator !== "=" || column.affinity !== "text")) {
    throw new Error("Enter a value. An empty text is ''.");
  }
  if (PATTERNS.includes(operator)) {
    const isDate = /^\d{4}(-|$)/.test(text) && isNamedLikeTime(column);
    if (isDate && (await readContent()).units.length) {
      throw new Error("This column holds times as numbers. Compare it with ≥ and <.");
    }
    return parse("text", text);
  }
  const [, x, quoted] = /^(x?)'(.*)'$/i.exec(text) ?? [];
  if (quoted !== undefined) return parse(x ? "blob" : "text", quoted.replaceAll("''", "'"));
  if (text.trim() === "NULL") throw new Error(`Choose “is NULL” or “is not NULL”. ${AS_TEXT}`);
  const content = await readContent();
  const isEmpty = !content.hasNumbers && content.text === null;
  const holdsTimes = content.units.length > 0 || parseDate(content.text ?? "") !== undefined;
  const time = {...parse("text", text.trim()), isTime: true};
  if (parseAge(text) !== undefined && (holdsTimes || (isEmpty && isNamedLikeTime(column)))) {
    if (operator === "≠") throw new Error("Compare an age with ≥ for newer rows, or with < for older ones.");
    return time;
  }
  // The first row will show in which form the column holds times.
  if (isEmpty && parseDate(text) !== undefined) return time;
  const isDay = parseDate(text) !== undefined && !text.includes(":");
  if (isDay && !ORDERINGS.includes(operator) && hasTimesOfDay(content)) {
    throw new Error("This column holds times, and a day has many. Add the time, or compare with ≥ and <.");
  }
  if (content.hasNumbers) return numberFor(column, content, text);
  if (content.text !== null) return textFor(column, content.text, operator, text);
  return parse(guessType(text, column.affinity), text);
}
