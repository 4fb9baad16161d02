// @ts-check
// How the Data page shows one value.

import {linkTo} from "./data_place.js";
import {timeText} from "./data_time.js";
import {isNumeric, literal} from "./data_value.js";
import {bytes, element} from "./page.js";

/** @import {Column, Table} from "./data_catalog.js" */
/** @import {Value} from "./data_value.js" */

const CHARACTERS_MAX = 120;
const HEX_DIGITS_MAX = 16;

/**
 * @param {Value | undefined} value none for the default of a new row
 * @param {Column} [column] @returns {HTMLElement}
 */
export function valueView(value, column) {
  /** @param {string} kind @param {string} text */
  const span = (kind, text) =>
    element("bdi", {class: `value ${kind}`, title: value?.type.toUpperCase() ?? ""}, text);
  if (!value) return span("absent", "default");
  const {type, text, size} = value;
  if (type === "null") return span("absent", "NULL");
  const time = timeText(column, value);
  if (time) return element("span", {}, span("numeric", text), " ", element("small", {title: "UTC"}, time));
  if (isNumeric(value)) return span("numeric", text);
  if (type === "text") {
    const more = size || text.length > CHARACTERS_MAX ? "…" : "";
    return text
      ? span(
          "",
          text
            .slice(0, CHARACTERS_MAX)
            .replace(/\r\n?|\n/g, "↵")
            .replaceAll("\0", "␀") + more,
        )
      : span("absent", "empty");
  }
  const start = `x'${text.slice(0, HEX_DIGITS_MAX)}${text.length > HEX_DIGITS_MAX ? "…" : ""}'`;
  return span(
    "binary",
    `${start} ${bytes(size ?? text.length / 2)}${type === "bytes" ? " of invalid text" : ""}`,
  );
}

/**
 * A link to the rows of another table whose columns `to` have the values of `from`. Nothing for NULL.
 * @param {Table} table @param {(Value | undefined)[]} values
 * @param {import("./data_catalog.js").Reference} reference
 */
export function linkVia({columns}, values, {other, from, to}) {
  const filters = [];
  for (const [i, name] of to.entries()) {
    // A foreign key may spell a column of its parent in another case.
    const value = values[columns.findIndex((each) => each.name.toLowerCase() === from[i].toLowerCase())];
    if (!value || value.type === "null") return undefined;
    filters.push({name, operator: value.size ? "starts with" : "=", value});
  }
  return linkTo({table: other, filters});
}

/**
 * A column's value, with a link to its parent row if it is part of a foreign key.
 * @param {Table} table @param {(Value | undefined)[]} values @param {number} column @returns {HTMLElement}
 */
export function linkedView(table, values, column) {
  const view = valueView(values[column], table.columns[column]);
  const reference = table.references.find(({from}) => from.includes(table.columns[column].name));
  const href = reference && linkVia(table, values, reference);
  if (!href) return view;
  // The value itself is no link, so that a double-click edits it.
  const label = `Show this row of ${reference.other}`;
  const link = element("a", {href, class: "parent", title: label, "aria-label": label, tabindex: "-1"});
  return element("span", {}, link, view);
}

/**
 * Names a row by its primary key, or else by its rowid.
 * @param {Table} table @param {{key: Value[], values: Value[]}} row
 */
export function rowName(table, {key, values}) {
  const primary = values.flatMap((value, i) =>
    table.columns[i].isKey ? [{...table.columns[i], value}] : [],
  );
  const parts = primary.length ? primary : key.map((value, i) => ({...table.key[i], value}));
  return parts.map(({name, value}) => `${name} = ${literal(value).slice(0, CHARACTERS_MAX)}`).join(", ");
}
