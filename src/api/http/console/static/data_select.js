// @ts-check
// The statements that read a page of rows.
//
// A page begins after the sort value and key of a row, so it costs the same anywhere in a table. Views
// have no key: they use an offset, and therefore have no last page to jump to.

import {quoted} from "./api.js";
import {all, bound, columnOf, encoded, hasKey, holds, inline, join, PREFIX_BYTES, source, sql} from "./data_sql.js";
import {inUnitSql, parseAge, parseDate, RANGES, secondsSql, timeSql} from "./data_time.js";
import {isNumeric, valueIn} from "./data_value.js";

/** @import {Table, Term} from "./data_catalog.js" */
/** @import {Filter, Place} from "./data_place.js" */
/** @import {Row} from "./data_rows.js" */
/** @import {Sql} from "./data_sql.js" */
/** @import {Value} from "./data_value.js" */

export const PAGE_ROWS = 50;
export const COUNTED_MAX = 10000;
export const CHARTED_ROWS = 2000;

/** @type {Record<string, string>} */
const COMPARISONS = {"=": "=", "≠": "IS NOT", "<": "<", "≤": "<=", ">": ">", "≥": ">="};
export const ORDERINGS = ["<", "≤", ">", "≥"];
export const PATTERNS = ["contains", "starts with"];
export const NULL_TESTS = ["is NULL", "is not NULL"];
export const OPERATORS = [...Object.keys(COMPARISONS), ...PATTERNS, ...NULL_TESTS];

/** @typedef {(value: Value) => Sql} Binder */

/** @param {string} term @param {string} start @param {string} text @param {Binder} bind */
function like(term, start, text, bind) {
  const pattern = `${start}${text.replace(/[%_!]/g, "!$&")}%`;
  return sql`${term} LIKE ${bind({type: "text", text: pattern})} ESCAPE '!'`;
}

/**
 * Compares times, whatever their form. Other text, such as '', is no time.
 * @param {string} column @param {string} operator @param {Sql} date @param {boolean} isDay
 */
function dateCondition(column, operator, date, isDay) {
  // These bounds leave room for any time zone, and let an index help.
  const bounds = [
    ...(["<", "≤", "="].includes(operator) ? [sql`${column} < coalesce(date(${date}, '+2 days'), 'z')`] : []),
    ...([">", "≥", "="].includes(operator) ? [sql`${column} > date(${date}, '-2 days')`] : []),
  ];
  // A day is the one that the text shows. So is a time whose zone SQLite cannot read.
  const exact = `julianday(rtrim(${column}, ' UTC'))`;
  const shown = `julianday(substr(${column}, 1, 19))`;
  const time = isDay ? `coalesce(${shown}, ${exact})` : `coalesce(${exact}, ${shown})`;
  return all([...bounds, sql`${time} ${COMPARISONS[operator]} julianday(${date})`]);
}

/** @typedef {import("./data_time.js").Unit | "text"} TimeForm */

/**
 * The seconds since 1970 of a column's times. Without a form, each value shows its own.
 * @param {string} column @param {TimeForm} [form] @returns {string}
 */
export function secondsOf(column, form) {
  if (form === "text") return `unixepoch(rtrim(${column}, ' UTC'), 'subsec')`;
  if (form) return secondsSql(column, form);
  const numbers = RANGES.map(
    ({unit, from, to}) => `WHEN ${column} BETWEEN ${from} AND ${to} THEN ${secondsSql(column, unit)}`,
  );
  return `CASE WHEN typeof(${column}) = 'text' THEN ${secondsOf(column, "text")} ${numbers.join(" ")} END`;
}

/**
 * Compares a column with a time. An index helps only if the form of its values is known.
 * @param {string} column @param {TimeForm | undefined} form @param {string} operator
 * @param {string} seconds since 1970, as SQL
 */
export function timeCondition(column, form, operator, seconds) {
  if (form === "text") return dateCondition(column, operator, sql`datetime(${seconds}, 'unixepoch', 'subsec')`, false);
  if (!form) return sql`${secondsOf(column)} ${COMPARISONS[operator]} ${seconds}`;
  // Each text is greater than each number.
  return sql`${column} ${COMPARISONS[operator]} ${inUnitSql(seconds, form)} AND +${column} < ''`;
}

/** @param {Table} table @param {Filter} filter one with `isTime` */
function conditionOnTime({columns}, {name, operator, value}) {
  const {unit, content} = columns.find((each) => each.name === name) ?? {};
  const form = unit ?? (parseDate(content?.text ?? "") === undefined ? undefined : "text");
  const [age, date] = [parseAge(value.text), parseDate(value.text)];
  if ((age ?? date) === undefined) throw new Error("This link has an invalid time.");
  const seconds = age === undefined ? String(Number(date) / 1000) : `unixepoch() - ${age}`;
  return timeCondition(columnOf({name}), form, operator, seconds);
}

/** @param {Table} table @param {Filter} filter @param {Binder} bind */
function condition(table, filter, bind) {
  const {name, operator, value, isDate, isTime} = filter;
  const column = columnOf({name});
  if (NULL_TESTS.includes(operator)) return sql`${column} ${operator}`;
  if (PATTERNS.includes(operator)) return like(column, operator === "contains" ? "%" : "", value.text, bind);
  if (isTime) return conditionOnTime(table, filter);
  if (isDate) return dateCondition(column, operator, bind(value), !value.text.includes(":"));
  // In a column without a type, 7 and '7' differ, but look the same to the user.
  const isUntyped = table.columns.find((each) => each.name === name)?.affinity === "none";
  if (isUntyped && isNumeric(value) && ["=", "≠"].includes(operator)) {
    const either = sql`${column} IN (${bind(value)}, ${bind({type: "text", text: value.text})})`;
    return operator === "=" ? either : sql`(${either}) IS NOT 1`;
  }
  const comparison = sql`${column} ${COMPARISONS[operator]} ${bind(value)}`;
  if (!ORDERINGS.includes(operator)) return comparison;
  // SQLite would take each number for less than each text.
  const types = isNumeric(value) ? "'integer', 'real'" : value.type === "blob" ? "'blob'" : "'text'";
  return sql`${comparison} AND typeof(${column}) IN (${types})`;
}

/** @param {Table} table @param {Place} place @param {Binder} [bind] */
export function conditions(table, {filters, search}, bind = bound) {
  const tests = filters.map((filter) => condition(table, filter, bind));
  if (!search) return tests;
  // A chain of OR would be too deep for a table with many columns.
  const matches = table.columns.flatMap(({name, unit}) => {
    const column = columnOf({name});
    return [column, ...(unit ? [timeSql(column, unit)] : [])].map((term) => like(term, "%", search, bind));
  });
  return [...tests, sql`1 IN (${join(matches, ", ")})`];
}

/**
 * The order in which rows are read. It ends with the key.
 * @param {Table} table @param {Place} place @returns {Term[]}
 */
function orderOf({key, columns}, {sort, down = false, backward = false}) {
  const isByKey = sort !== undefined && sort === key[0]?.name;
  const isReversed = (isByKey ? down !== key[0].down : down) !== backward;
  const notNull = columns.some((each) => each.name === sort && each.notNull);
  const terms = sort === undefined || isByKey ? key : [{name: sort, down: false, notNull}, ...key];
  return terms.map((term) => ({...term, down: term.down !== isReversed}));
}

/**
 * New rows get the highest rowids. Other tables and views go by their first time, or else by their key.
 * @param {Table} table @returns {Pick<Place, "sort" | "down"> | undefined} nothing if rows have no order
 */
export function newestOrder({hasRowid, key, columns}) {
  const time = hasRowid
    ? undefined
    : (columns.find(({unit}) => unit) ?? columns.find(({content}) => parseDate(content?.text ?? "")));
  return time || key.length ? {sort: time?.name, down: true} : undefined;
}

/**
 * The position of a row in that order.
 * @param {Table} table @param {Place} place @param {Row} row
 */
export function cursorOf(table, place, {key, values}) {
  if (orderOf(table, place).length === key.length) return key;
  return [valueIn(table.columns, values, place.sort), ...key];
}

/**
 * Looks up a sort value of which the cursor has only a prefix. If its row has changed, the page begins
 * with all rows of that prefix, so that none is skipped.
 * @param {Table} table @param {Term} term @param {Value[]} cursor
 */
function longSortValue(table, term, [value, ...key]) {
  const end = !term.down ? "" : value.type === "text" ? "\u{10ffff}" : "ffffffff";
  return sql`coalesce((SELECT ${columnOf(term)} FROM ${source(table)}
    WHERE ${hasKey(table, key)} AND ${holds(term.name, value)}),
    ${bound({...value, text: value.text + end})})`;
}

/**
 * Splits the rows after the cursor into consecutive ranges, each of which is one seek in an index. One
 * condition with OR would scan, and a comparison of row values knows neither NULL nor mixed directions.
 * @param {Table} table @param {Term[]} order @param {Value[]} cursor
 * @returns {{where: Sql[], order: Term[]}[]}
 */
function rangesAfter(table, order, cursor) {
  if (!cursor.length) return [{where: [], order}];
  if (cursor.length !== order.length) throw new Error("This link does not fit the table's key.");
  const values = cursor.map((value, i) =>
    value.size ? longSortValue(table, order[i], cursor) : bound(value),
  );
  const ties = order.map((term, i) => sql`${columnOf(term)} IS ${values[i]}`);
  return order
    .map((term, i) => {
      /** @param {Sql} test */
      const range = (test, firstTerm = i) => ({
        where: [...ties.slice(0, i), sql`${columnOf(term)} ${test}`],
        order: order.slice(firstTerm),
      });
      if (cursor[i].type === "null") return term.down ? [] : [range(sql`IS NOT NULL`)];
      if (!term.down) return [range(sql`> ${values[i]}`)];
      return [range(sql`< ${values[i]}`), ...(term.notNull ? [] : [range(sql`IS NULL`, i + 1)])];
    })
    .reverse()
    .flat();
}

/**
 * Selects the key and the columns of a page, and of one more row if there is one.
 * @param {Table} table @param {Place} place
 * @param {{rows?: number, whole?: number[]}} [options] `whole` has the columns that are not cut.
 */
export function selectPage(table, place, {rows = PAGE_ROWS + 1, whole = []} = {}) {
  const fields = [...table.key, ...table.columns];
  const plain = fields.map(({name}, i) => `+${columnOf({name})} AS c${i}`).join(", ");
  const filters = conditions(table, place);
  const offset = table.key.length ? 0 : (place.offset ?? 0);
  const ranges = rangesAfter(table, orderOf(table, place), place.cursor ?? []).map(({where, order}) => {
    const terms = order.map((term) => columnOf(term) + (term.down ? " DESC" : "")).join(", ");
    // Of two bounds on a column, SQLite seeks to the first, which must be the cursor's.
    return sql`SELECT * FROM (SELECT ${plain} FROM ${source(table)} WHERE ${all([...where, ...filters])}
      ${terms && `ORDER BY ${terms}`} LIMIT ${rows} OFFSET ${offset})`;
  });
  const cells = fields.map((_, i) =>
    encoded(`c${i}`, i < table.key.length || whole.includes(i - table.key.length)),
  );
  return sql`SELECT ${cells.join(", ")} FROM (${join(ranges, " UNION ALL ")} LIMIT ${rows})`;
}

/** @param {Table} table @param {Place} place */
export const selectCount = (table, place) => sql`SELECT count(*) FROM (SELECT 1 FROM ${source(table)}
  WHERE ${all(conditions(table, place))} LIMIT ${COUNTED_MAX + 1})`;

/**
 * The rows that the filters select, newest first as far as their order is known.
 * @param {Table} table @param {Place} place @param {string} terms @param {number} rows
 * @param {string} [test] a further condition
 */
function selectNewest(table, place, terms, rows, test = "1") {
  const order = orderOf(table, {filters: [], ...newestOrder(table)})
    .map((term) => columnOf(term) + (term.down ? " DESC" : ""))
    .join(", ");
  return sql`SELECT ${terms} FROM ${source(table)} WHERE ${all([...conditions(table, place), sql`${test}`])}
    ${order && `ORDER BY ${order}`} LIMIT ${rows}`;
}

/**
 * Long texts and blobs are no labels, so they are cut.
 * @param {Table} table @param {Place} place
 */
export function selectChart(table, place) {
  const terms = table.columns.map(({name}) => {
    const column = columnOf({name});
    return `CASE typeof(${column}) WHEN 'blob' THEN NULL WHEN 'text' THEN substr(${column}, 1, ${PREFIX_BYTES}) ` +
      `ELSE ${column} END AS ${quoted(name)}`;
  });
  return selectNewest(table, place, terms.join(", "), CHARTED_ROWS);
}

/**
 * Selects the keys of the JSON objects in a column's newest rows, and whether each has only numbers.
 * @param {Table} table @param {Place} place @param {{name: string}} column @param {number} keysMax
 */
export const selectJsonMembers = (table, place, {name}, keysMax) => sql`
  SELECT member.key, min(member.type IN ('integer', 'real', 'null'))
  FROM (${selectNewest(table, place, `${columnOf({name})} AS object`, CHARTED_ROWS)}),
    json_each(iif(json_valid(object), object, '{}')) AS member
  WHERE typeof(member.key) = 'text' GROUP BY 1 ORDER BY 1 LIMIT ${keysMax}`;

/**
 * Selects some terms of the newest row in which one of them is not NULL.
 * @param {Table} table @param {Place} place @param {string[]} terms
 */
export const selectNewestWith = (table, place, terms) =>
  selectNewest(table, place, terms.join(", "), 1, `coalesce(${terms.join(", ")}, NULL) IS NOT NULL`);

/**
 * All pages as one statement without parameters, for the Query page.
 * @param {Table} table @param {Place} place
 */
export function selectAll(table, place) {
  const where = conditions(table, place, inline).map(([text]) => text);
  const sort = place.sort ?? (place.down ? table.key[0]?.name : undefined);
  return [
    `SELECT * FROM ${source(table)}`,
    where.length ? `WHERE ${where.join("\n  AND ")}` : [],
    sort === undefined ? [] : `ORDER BY ${columnOf({name: sort})}${place.down ? " DESC" : ""}`,
  ]
    .flat()
    .join("\n");
}

/**
 * Selects a text of the column, whether it has numbers, and whether it has any in each of `RANGES`. With
 * an index, each of these is one seek.
 * @param {Pick<Table, "name" | "key">} table @param {import("./data_catalog.js").Column} column
 * @param {number} [rowsMax] from each end
 */
export function selectContent(table, column, rowsMax) {
  const name = columnOf(column);
  const ends = ["", ...table.key.slice(0, 1).map((term) => `ORDER BY ${columnOf(term)} DESC`)].map(
    (order) => `SELECT * FROM (SELECT ${name} FROM ${source(table)} ${order} LIMIT ${rowsMax})`,
  );
  const from = rowsMax ? `(${ends.join(" UNION ALL ")}) AS t` : source(table);
  const rows = `FROM ${from} WHERE ${name}`;
  const numbers = [
    `< '' AND typeof(${name}) <> 'text'`,
    `< '' AND typeof(${name}) <> 'text' AND ${name} <> 0`,
    ...RANGES.map(
      ({unit, from, to}) =>
        `BETWEEN ${from} AND ${to}${unit === "Julian days" ? ` AND typeof(${name}) = 'real'` : ""}`,
    ),
  ];
  return `SELECT ${[
    `(SELECT substr(${name}, 1, 40) ${rows} > '' AND ${name} < x'' LIMIT 1)`,
    ...numbers.map((test) => (column.affinity === "text" ? "0" : `EXISTS(SELECT 1 ${rows} ${test})`)),
  ].join(", ")}`;
}

/** @param {any[]} row of `selectContent` @returns {import("./data_catalog.js").Content} */
export const contentOf = ([text, hasNumbers, hasOthersThanZero, ...inRange]) => ({
  text,
  hasNumbers: hasNumbers > 0,
  isUnset: text === null && !hasOthersThanZero,
  units: RANGES.filter((_, i) => inRange[i]).map(({unit}) => unit),
});

/**
 * Selects one row in the form of a page.
 * @param {Table} table @param {Sql} where @param {number[]} whole
 */
export function selectRow(table, where, whole) {
  const cells = [
    ...table.key.map((term) => encoded(columnOf(term), true)),
    ...table.columns.map((column, i) => encoded(columnOf(column), whole.includes(i))),
  ];
  return sql`SELECT ${cells.join(", ")} FROM ${source(table)} WHERE ${where}`;
}
