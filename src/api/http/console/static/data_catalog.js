// @ts-check
// What the Data page knows about tables: their columns, keys and the user's rights.

import {quoted, run, runOne} from "./api.js";
import {contentOf, selectContent} from "./data_select.js";
import {isNamedLikeTime, parseDate, unitOfColumn} from "./data_time.js";

/**
 * @typedef {object} Column
 * @property {string} name
 * @property {string} declared
 * @property {import("./data_value.js").Affinity} affinity
 * @property {string | null} preset the default, as SQL
 * @property {boolean} notNull
 * @property {boolean} isKey
 * @property {boolean} isGenerated
 * @property {boolean} [isMember] of a JSON object in another column
 * @property {Content} [content] of its first and last rows, if it is named like a time or a boolean
 * @property {import("./data_time.js").Unit} [unit] of its numbers, if they are times
 *
 * @typedef {object} Content what a column holds
 * @property {boolean} hasNumbers
 * @property {boolean} isUnset it has no other values than NULL, 0 and ''
 * @property {import("./data_time.js").Unit[]} units in which some of those would be times
 * @property {string | null} text the start of one that is not empty
 *
 * @typedef {{name: string, down: boolean, notNull: boolean, collation?: string}} Term
 * @typedef {{other: string, from: string[], to: string[]}} Reference `to` are columns of the other table
 * @typedef {{name: string, type: string}} Entry
 *
 * @typedef {object} Table
 * @property {string} name
 * @property {string} [from] a subquery that is read in its place; see data_json.js
 * @property {string} encoding
 * @property {Column[]} columns
 * @property {Term[]} key identifies a row; empty if nothing does
 * @property {boolean} takesRows it is no view without triggers
 * @property {boolean} hasRowid that is its key
 * @property {boolean} reusesIds a new row may get the primary key of a deleted one
 * @property {Reference[]} references to its parents
 * @property {Reference[]} children
 * @property {{read?: string, insert?: string, update?: string, delete?: string}} whyNot
 */

const NOT_INTERNAL = "name NOT LIKE 'sqlite!_%' ESCAPE '!'";
// A name is sent after a dot, or the API would take x'00' for a blob.
const DESCRIPTIONS = [
  `SELECT name, type, wr, strict, encoding, (SELECT sql FROM sqlite_schema s WHERE s.name = l.name),
      type <> 'view' OR EXISTS
        (SELECT 1 FROM sqlite_schema s WHERE s.type = 'trigger' AND s.tbl_name = l.name COLLATE NOCASE)
    FROM pragma_table_list(substr(?, 2)) l, pragma_encoding`,
  'SELECT name, type, "notnull", dflt_value, pk, hidden FROM pragma_table_xinfo(substr(?, 2))',
  `SELECT x.name, x."desc", x.coll FROM pragma_index_list(substr(?, 2)) i, pragma_index_xinfo(i.name) x
    WHERE i.origin = 'pk' AND x.key ORDER BY x.seqno`,
  // A foreign key may spell its parent in another case than the table does.
  `SELECT k.id, coalesce((SELECT name FROM pragma_table_list(k."table")), k."table"), k."from",
      coalesce(k."to", (SELECT name FROM pragma_table_info(k."table") WHERE pk = k.seq + 1))
    FROM pragma_foreign_key_list(substr(?, 2)) k ORDER BY k.id, k.seq`,
  `SELECT k.id || ' ' || s.name, s.name,
      coalesce(k."to", (SELECT name FROM pragma_table_info(k."table") WHERE pk = k.seq + 1)), k."from"
    FROM sqlite_schema s, pragma_foreign_key_list(s.name) k
    WHERE s.type = 'table' AND s.sql LIKE '%references%' AND k."table" = substr(?, 2) COLLATE NOCASE
    ORDER BY s.name, k.id, k.seq`,
];
const SAMPLED_ROWS = 10000; // at each end of a table
const FIRST_PAGE_WAIT_MS = 15000;

/**
 * Compiles a statement, which checks the rights, and runs nothing.
 * @param {string} statement
 */
const probe = (statement) => `EXPLAIN QUERY PLAN ${statement}`;

/** @param {{error?: string}} result */
const isRefused = ({error}) => Boolean(error?.startsWith("not authorized"));

/** @param {string} name */
const accessProbes = (name) => [
  probe(`SELECT * FROM ${quoted(name)}`),
  probe(`INSERT INTO ${quoted(name)} DEFAULT VALUES`),
];

/** Whether the node is up, and this user may list its tables. */
export const canReadCatalog = () =>
  runOne("/db/query?level=none", "SELECT 1 FROM sqlite_master LIMIT 1", {
    signal: AbortSignal.timeout(FIRST_PAGE_WAIT_MS),
  }).then(
    () => true,
    () => false,
  );

/**
 * The tables and views that the user can use.
 * @returns {Promise<{entries: Entry[], isLimited: boolean}>}
 */
export async function readCatalog() {
  const {
    results: [list, creation],
  } = await run("/db/query", [
    `SELECT name, type FROM pragma_table_list WHERE schema = 'main' AND type <> 'shadow' AND ${NOT_INTERNAL}`,
    probe("CREATE TABLE _rqlite_console_probe(a)"),
  ]);
  if (list.error) throw new Error(list.error);
  const {compare} = new Intl.Collator("en", {numeric: true});
  const entries = /** @type {string[][]} */ (list.values ?? [])
    .map(([name, type]) => ({name, type}))
    .sort((a, b) => Number(a.type === "view") - Number(b.type === "view") || compare(a.name, b.name));
  const isLimited = isRefused(creation);
  if (!isLimited || !entries.length) return {entries, isLimited};
  const {results} = await run(
    "/db/query",
    entries.flatMap(({name}) => accessProbes(name)),
  );
  return {
    entries: entries.filter((_, i) => !isRefused(results[2 * i]) || !results[2 * i + 1].error),
    isLimited,
  };
}

/**
 * SQLite's rules for the affinity of a declared type.
 * @param {string} declared @param {boolean} isStrict @returns {Column["affinity"]}
 */
function affinityOf(declared, isStrict) {
  if (/INT/i.test(declared)) return "integer";
  if (/CHAR|CLOB|TEXT/i.test(declared)) return "text";
  if (/BLOB|^$/i.test(declared) || (isStrict && /ANY/i.test(declared))) return "none";
  return /REAL|FLOA|DOUB/i.test(declared) ? "real" : "numeric";
}

/**
 * The rowid, under a name that no column hides. Any other primary key of such a table may be NULL twice.
 * @param {Column[]} columns @param {boolean} isKeyRowid @returns {Term[]}
 */
function rowidKey(columns, isKeyRowid) {
  const name =
    columns.find(({isKey}) => isKey && isKeyRowid)?.name ??
    ["rowid", "_rowid_", "oid"].find((alias) => columns.every((each) => each.name.toLowerCase() !== alias));
  return name === undefined ? [] : [{name, down: false, notNull: true}];
}

/** @param {any[][]} rows @returns {Reference[]} */
function referencesOf(rows) {
  return [...new Set(rows.map(([id]) => id))]
    .map((id) => rows.filter((row) => row[0] === id))
    .map((pairs) => ({other: pairs[0][1], from: pairs.map((row) => row[2]), to: pairs.map((row) => row[3])}))
    .filter(({from, to}) => ![...from, ...to].includes(null));
}

/**
 * @param {string} name @param {Column[]} columns @param {AbortSignal} signal
 * @returns {Promise<Table["whyNot"]>}
 */
async function readRefusals(name, columns, signal) {
  const column = quoted(columns.find((each) => !each.isGenerated)?.name);
  const {results} = await run(
    "/db/query",
    [
      ...accessProbes(name),
      probe(`UPDATE ${quoted(name)} SET ${column} = NULL`),
      probe(`DELETE FROM ${quoted(name)}`),
    ],
    {signal},
  );
  return Object.fromEntries(
    ["read", "insert", "update", "delete"].flatMap((right, i) =>
      isRefused(results[i]) ? [[right, `Your user may not ${right} rows here.`]] : [],
    ),
  );
}

/**
 * Finds how columns store times and booleans, so that cells, editors and the search agree. A time that is
 * rarely set, such as `deleted_at`, goes by the table's other times of its type.
 * @param {Pick<Table, "name" | "key" | "columns">} table @param {AbortSignal} signal
 */
async function readContents({name, key, columns}, signal) {
  const read = columns.filter((each) => isNamedLikeTime(each) || /^BOOL/i.test(each.declared));
  if (!read.length) return;
  const statements = read.map((each) => selectContent({name, key}, each, SAMPLED_ROWS));
  // The page works without them, and a view may take long.
  const {results} = await run("/db/query?db_timeout=3s", statements, {signal});
  read.forEach((column, i) => {
    column.content = results[i]?.values && contentOf(results[i].values[0]);
    column.unit = column.content && unitOfColumn(column, column.content);
  });
  const times = read.filter(({unit, content}) => unit || parseDate(content?.text ?? ""));
  for (const column of read) {
    const like = times.find(({declared}) => declared === column.declared);
    if (like && column.content?.isUnset) Object.assign(column, {content: like.content, unit: like.unit});
  }
}

/** @param {string} wanted @param {AbortSignal} signal @returns {Promise<Table>} */
export async function readTable(wanted, signal) {
  /** @type {{results: {error?: string, values?: any[][]}[]}} */
  const {results} = await run(
    "/db/query",
    DESCRIPTIONS.map((text) => [text, `.${wanted}`]),
    {signal},
  );
  const [[found], fields, primary, foreign, children] = results.map(({error, values = []}) => {
    if (error) throw new Error(error);
    return values;
  });
  if (!found) throw new Error(`There is no table or view “${wanted}”.`);
  const [name, type, isWithoutRowid, isStrict, encoding, definition, takesRows] = found;
  const columns = fields
    .filter((field) => field[5] !== 1) // 1 marks a hidden column of a virtual table
    .map(([name, declared, notNull, preset, key, hidden]) => ({
      name,
      declared,
      affinity: affinityOf(declared, isStrict),
      preset,
      notNull: notNull > 0,
      isKey: key > 0,
      isGenerated: hidden > 1,
    }));
  const key =
    type === "view"
      ? []
      : isWithoutRowid
        ? primary.map(([name, down, collation]) => ({name, down: down > 0, notNull: true, collation}))
        : rowidKey(columns, type === "table" && !primary.length);
  const whyNot = await readRefusals(name, columns, signal);
  if (!key.length || type === "virtual") {
    const reason = key.length
      ? "Read-only: an edit could put a virtual table out of step with the rows that it indexes."
      : `Read-only: ${type === "view" ? "a view" : "this table"} has no key that identifies a row.`;
    Object.assign(whyNot, {insert: reason, update: reason, delete: reason});
  }
  await readContents({name, key, columns}, signal);
  const references = referencesOf(foreign);
  const reusesIds =
    !primary.length && columns.some(({isKey}) => isKey) && !/\bKEY\b[^,]*\bAUTOINCREMENT\b/i.test(definition);
  const hasRowid = !isWithoutRowid && key.length > 0;
  return {
    name,
    encoding,
    columns,
    key,
    takesRows: takesRows > 0,
    hasRowid,
    reusesIds,
    references,
    children: referencesOf(children),
    whyNot,
  };
}
