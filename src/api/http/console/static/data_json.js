// @ts-check
// Shows the members of JSON objects as columns. The table is then a subquery, so that filters, sorting and
// pages work as for any column.

import {quoted, run, runOne} from "./api.js";
import {selectJsonMembers, selectNewestWith} from "./data_select.js";
import {inline} from "./data_sql.js";

/** @import {Column, Table} from "./data_catalog.js" */
/** @import {Place} from "./data_place.js" */
/** @import {Page} from "./data_rows.js" */

const SEARCHED_COLUMNS_MAX = 50;
const MEMBERS_MAX = 300; // of one column
const READ_ONLY = "Read-only while JSON is shown as columns.";

/** @param {Page} page */
export const hasJson = ({rows}) =>
  rows.some(({values}) => values.some(({type, text}) => type === "text" && /^\s*\{\s*"/.test(text)));

/**
 * Rows that are no JSON have NULL.
 * @param {string} column @param {string} key
 */
function memberSql(column, key) {
  const [path] = inline({type: "text", text: `$.${JSON.stringify(key)}`});
  return `iif(json_valid(t.${quoted(column)}), json_extract(t.${quoted(column)}, ${path}), NULL)`;
}

/**
 * Adds the members that a chart has chosen, although only older rows have them, as with a rare metric.
 * @param {Table} table @param {Place} place with filters on stored columns
 * @param {{column: Column, members: [string, number][]}[]} objects @param {AbortSignal} signal
 */
async function addChosenMembers(table, place, objects, signal) {
  const {split, drawn = []} = place.choice ?? {};
  const known = objects.flatMap(({column, members}) => members.flatMap(([key]) => [key, `${column.name}.${key}`]));
  for (const name of [...drawn, ...(split ? [split] : [])]) {
    if (!objects.length || known.includes(name) || table.columns.some((each) => each.name === name)) continue;
    const terms = objects.map(({column}) => memberSql(column.name, name));
    const {values: [row = []] = []} = await runOne("/db/query", selectNewestWith(table, place, terms), {signal});
    const i = row.findIndex((/** @type {unknown} */ value) => value !== null);
    objects[i]?.members.push([name, Number(typeof row[i] === "number")]);
  }
}

/**
 * The table with a column for each member that its newest rows have, in place of the objects.
 * @param {Table} table @param {Place} place @param {AbortSignal} signal @returns {Promise<Table>}
 */
export async function withJsonColumns(table, place, signal) {
  const searched = table.columns
    .filter(({affinity}) => affinity !== "integer" && affinity !== "real")
    .slice(0, SEARCHED_COLUMNS_MAX);
  if (!searched.length) return table;
  const filters = place.filters.filter(({name}) => table.columns.some((each) => each.name === name));
  const statements = searched.map((column) => selectJsonMembers(table, {filters}, column, MEMBERS_MAX));
  const {results} = await run("/db/query", statements, {signal});
  const objects = searched
    .map((column, i) => ({column, members: results[i].values ?? []}))
    .filter(({members}) => members.length);
  if (place.chart) await addChosenMembers(table, {filters, choice: place.choice}, objects, signal);
  const taken = new Set([...table.key, ...table.columns].map(({name}) => name.toLowerCase()));
  /** @type {string[]} */
  const members = [];
  const columns = table.columns.flatMap((column) => {
    const {error, values = []} = results[searched.indexOf(column)] ?? {};
    if (error) throw new Error(error);
    if (!values.length) return [column];
    return values.map((/** @type {[string, number]} */ [key, isNumber]) => {
      let name = key || `${column.name}.`;
      while (taken.has(name.toLowerCase())) name = `${column.name}.${name}`;
      taken.add(name.toLowerCase());
      members.push(`${memberSql(column.name, key)} AS ${quoted(name)}`);
      const affinity = isNumber ? "numeric" : "none";
      return {name, declared: `in ${column.name}`, affinity, preset: null, isMember: true};
    });
  });
  // A filter may name a member that the rows of the other filters lack.
  const lacksFiltered = place.filters.some(({name}) => !taken.has(name.toLowerCase()));
  if (lacksFiltered && filters.length) return withJsonColumns(table, {...place, filters: []}, signal);
  if (!members.length) return table;
  const rowid = table.key.filter(({name}) => table.columns.every((each) => each.name !== name));
  const terms = [...rowid.map(({name}) => `t.${quoted(name)} AS ${quoted(name)}`), "t.*", ...members];
  return {
    ...table,
    from: `(SELECT ${terms.join(", ")} FROM ${quoted(table.name)} AS t)`,
    columns: timeAndMembersFirst(columns, table.columns),
    whyNot: {...table.whyNot, insert: READ_ONLY, update: READ_ONLY, delete: READ_ONLY},
  };
}

/**
 * The members are what the user wants to see, so they come right after the first time.
 * @param {Column[]} columns @param {Column[]} stored
 */
function timeAndMembersFirst(columns, stored) {
  const members = columns.filter((column) => !stored.includes(column));
  const others = columns.filter((column) => stored.includes(column));
  const before = others.findIndex(({unit}) => unit) + 1 || columns.indexOf(members[0]);
  return [...others.slice(0, before), ...members, ...others.slice(before)];
}
