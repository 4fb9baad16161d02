// @ts-check
// The pieces of the Data page's statements. Values become parameters, and the table is called `t`.

import {quoted} from "./api.js";
import {literal} from "./data_value.js";

/** @import {Table} from "./data_catalog.js" */
/** @import {Value} from "./data_value.js" */
/** @typedef {[string, ...(string | number | null)[]]} Sql a text and its parameters */

export const PREFIX_BYTES = 120;

/** @param {Sql[]} parts @param {string} separator @returns {Sql} */
export const join = (parts, separator) => [
  parts.map(([text]) => text).join(separator),
  ...parts.flatMap((part) => part.slice(1)),
];

/**
 * A template in which a string or number is SQL.
 * @param {TemplateStringsArray} texts @param {(Sql | string | number)[]} parts
 */
export function sql(texts, ...parts) {
  /** @param {Sql | string | number} part @returns {Sql} */
  const piece = (part) => (Array.isArray(part) ? part : [String(part)]);
  return join(
    texts.flatMap((text, i) => [piece(text.replace(/\n */g, " ")), piece(parts[i] ?? "")]),
    "",
  );
}

/** @param {Sql[]} conditions */
export const all = (conditions) => (conditions.length ? join(conditions, " AND ") : sql`1`);

/** @param {{name: string, from?: string}} table */
export const source = ({name, from}) => `${from ?? quoted(name)} AS t`;

/**
 * Without `t.`, SQLite would take the name of a dropped column for a text.
 * @param {{name: string, collation?: string}} column
 */
export const columnOf = ({name, collation = ""}) =>
  `t.${quoted(name)}${collation && ` COLLATE ${quoted(collation)}`}`;

/**
 * An expression for exactly this value. `+` removes the affinity of a cast.
 * @param {Value} value @returns {Sql}
 */
export function bound({type, text}) {
  const number = Number(text);
  switch (type) {
    case "null":
      return ["?", null];
    case "integer":
      return Number.isSafeInteger(number) ? ["?", number] : ["+CAST(? AS INTEGER)", text];
    case "real":
      return ["+CAST(? AS REAL)", Number.isFinite(number) && number !== 0 ? number : text];
    case "blob":
      return ["?", `x'${text}'`];
    case "bytes":
      return ["+CAST(unhex(?) AS TEXT)", text];
    default: {
      // The API takes a string of the form x'…' for a blob, even with white space around it.
      const quote = /^[^!-~]*x(?=')/i.exec(text)?.[0].length;
      return quote ? ["(? || ?)", text.slice(0, quote), text.slice(quote)] : ["?", text];
    }
  }
}

/**
 * The same without a parameter. An editor would change control characters.
 * @param {Value} value @returns {Sql}
 */
export function inline(value) {
  const text = literal({...value, size: undefined});
  if (value.type === "bytes") return [`CAST(${text} AS TEXT)`];
  return [text.replace(/\p{Cc}/gu, (control) => `' || char(${control.codePointAt(0)}) || '`)];
}

/**
 * Selects a value so that JSON loses nothing: no digit, no type, no invalid byte. data_value.js reads it.
 * @param {string} name @param {boolean} isWhole
 */
export function encoded(name, isWhole) {
  const content = isWhole ? name : `substr(CAST(${name} AS BLOB), 1, ${PREFIX_BYTES})`;
  return (
    `CASE typeof(${name}) WHEN 'real' THEN ${name} WHEN 'integer' THEN 'integer:' || ${name} ` +
    `ELSE typeof(${name}) || ':' || octet_length(${name}) || ':' || hex(${content}) END`
  );
}

/** @param {Table} table @param {Value[]} key */
export const hasKey = (table, key) =>
  all(table.key.map((term, i) => sql`${columnOf(term)} = ${bound(key[i])}`));

/**
 * Whether a column has this value and type, ignoring its collation. Of a prefix, the size counts, too.
 * @param {string} name @param {Value} value
 */
export function holds(name, value) {
  const column = columnOf({name});
  const type = `typeof(${column}), `;
  const wanted = `'${value.type === "bytes" ? "text" : value.type}', `;
  if (!value.size) return sql`(${type}+${column} COLLATE BINARY) IS (${wanted}${bound(value)})`;
  return sql`(${type}octet_length(${column}), instr(CAST(${column} AS BLOB), CAST(${bound(value)} AS BLOB)))
    IS (${wanted}${["?", value.size]}, 1)`;
}

/**
 * The columns that must be as they were read, if the user's work concerns those for which `matters` holds.
 * Others may change, such as a counter. But without a primary key only all values identify a row, because
 * VACUUM changes its rowid.
 * @param {Table} table @param {(name: string, index: number) => boolean} matters
 */
export function comparedColumns({columns}, matters) {
  const hasPrimaryKey = columns.some(({isKey}) => isKey);
  return columns.flatMap(({name, isKey}, i) => (!hasPrimaryKey || isKey || matters(name, i) ? [i] : []));
}

/**
 * Whether a row is as it was read in these columns.
 * @param {Table} table @param {{key: Value[], values: Value[]}} row @param {number[]} columns
 */
export const isUnchanged = (table, {key, values}, columns) =>
  all([hasKey(table, key), ...columns.map((i) => holds(table.columns[i].name, values[i]))]);
