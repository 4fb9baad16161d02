// @ts-check
// Reads pages, single rows and long values from the node.

import {run, runOne} from "./api.js";
import {firstPage} from "./data_place.js";
import {contentOf, cursorOf, PAGE_ROWS, selectContent, selectCount, selectPage, selectRow} from "./data_select.js";
import {comparedColumns, hasKey, isUnchanged} from "./data_sql.js";
import {decode, isSame} from "./data_value.js";
import {bytes} from "./page.js";

/** @import {Table} from "./data_catalog.js" */
/** @import {Place} from "./data_place.js" */
/** @import {Value} from "./data_value.js" */
/**
 * @typedef {{id: string, key: Value[], values: Value[], place?: Place}} Row `place` finds one without a key.
 * @typedef {{rows: Row[], First?: Place, Previous?: Place, Next?: Place, Last?: Place}} Page
 * @typedef {{error?: string, values?: (string | number | null)[][]}} Result
 */

const LOADED_BYTES_MAX = 16e6; // at once

/** @param {Table} table @param {Result} result @returns {Row[]} */
function rowsOf(table, {error, values: rows = []}) {
  if (error) throw new Error(error);
  return rows.map((cells, i) => {
    const values = cells.map((cell) => decode(cell, table.encoding));
    const key = values.splice(0, table.key.length);
    return {id: JSON.stringify([table.name, key.length ? key : i]), key, values};
  });
}

/**
 * The rows of `selectPage`, and the ways to other pages.
 * @param {Table} table @param {Place} place @param {Result} result @returns {Page}
 */
export function pageOf(table, place, result) {
  const rows = rowsOf(table, result);
  const hasMore = rows.splice(PAGE_ROWS).length > 0;
  const First = firstPage(place);
  if (!table.key.length) {
    /** @param {number} step */
    const moved = (step) => ({...First, offset: Math.max(0, (place.offset ?? 0) + step)});
    return {
      rows: rows.map((row, i) => ({...row, place: moved(i)})),
      ...(place.offset && {First, Previous: moved(-PAGE_ROWS)}),
      ...(hasMore && {Next: moved(PAGE_ROWS)}),
    };
  }
  if (place.backward) rows.reverse();
  const hasCursor = Boolean(place.cursor?.length);
  const [hasEarlier, hasLater] = place.backward ? [hasMore, hasCursor] : [hasCursor, hasMore];
  /** @param {Row | undefined} row @param {boolean} backward */
  const from = (row, backward) => ({...First, backward, cursor: row && cursorOf(table, place, row)});
  return {
    rows,
    ...(hasEarlier && {First, Previous: from(rows[0], true)}),
    ...(hasLater && {Next: from(rows.at(-1), false), Last: from(undefined, true)}),
  };
}

/** @param {Table} table @param {Place} place @param {AbortSignal} signal */
export const readPage = async (table, place, signal) =>
  pageOf(table, place, await runOne("/db/query", selectPage(table, place), {signal}));

/**
 * The number of rows up to a bound, or nothing if even that is slow. The page works without it.
 * @param {Table} table @param {Place} place @param {AbortSignal} signal
 * @returns {Promise<number | undefined>}
 */
export const readCount = (table, place, signal) =>
  runOne("/db/query?db_timeout=3s", selectCount(table, place), {signal}).then(
    ({values}) => values[0][0],
    () => undefined,
  );

/** @param {Table} table @param {import("./data_catalog.js").Column} column */
export const readContent = async (table, column) =>
  contentOf((await runOne("/db/query", selectContent(table, column))).values[0]);

/**
 * The row as it is now, if it still exists.
 * @param {Table} table @param {Row} row
 */
export async function readAgain(table, {key, values}) {
  const whole = values.flatMap(({size, text}, i) => (!size && text.length ? [i] : []));
  return rowsOf(table, await runOne("/db/query", selectRow(table, hasKey(table, key), whole))).at(0);
}

/**
 * Returns the rows with the whole values of one column, or of all. Throws if one of them has changed.
 * @param {Table} table @param {Row[]} rows @param {number} [column] @returns {Promise<Row[]>}
 */
export async function withWholeValues(table, rows, column) {
  const whole = column === undefined ? [...table.columns.keys()] : [column];
  /** @param {Row} row @param {number} i */
  const isLoaded = ({values}, i) => whole.includes(i) && Boolean(values[i].size);
  /** @param {Row} row */
  const compared = (row) => comparedColumns(table, (_, i) => isLoaded(row, i));
  const size = rows.flatMap(({values}) => whole.map((i) => values[i].size ?? 0)).reduce((a, b) => a + b, 0);
  if (!size) return rows;
  if (size > LOADED_BYTES_MAX) {
    throw new Error(
      `This needs ${bytes(size)} of values, and this page loads up to ${bytes(LOADED_BYTES_MAX)} ` +
        "at once. Choose fewer rows, or use the Query page.",
    );
  }
  const {results} = await run(
    "/db/query",
    rows.map((row) =>
      row.place
        ? selectPage(table, row.place, {rows: 1, whole})
        : selectRow(table, isUnchanged(table, row, compared(row)), whole),
    ),
  );
  /** @param {Value} a @param {Value} b */
  const agree = (a, b) =>
    !a.size && !b.size
      ? isSame(a, b)
      : a.type !== b.type || a.text.startsWith(b.text) || b.text.startsWith(a.text);
  return rows.map((row, n) => {
    const [now] = rowsOf(table, results[n]);
    if (!now || !compared(row).every((i) => agree(now.values[i], row.values[i]))) {
      throw new Error("Another client has changed this row. Refresh to see it.");
    }
    return {...row, values: row.values.map((value, i) => (isLoaded(row, i) ? now.values[i] : value))};
  });
}
