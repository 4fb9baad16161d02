// @ts-check
// Begins a table with its newest rows, and remembers that for the table.

import {firstPage} from "./data_place.js";
import {newestOrder} from "./data_select.js";
import {recall, remember} from "./page.js";

/** @import {Table} from "./data_catalog.js" */
/** @import {Place} from "./data_place.js" */

/** @returns {string[]} */
function rememberedTables() {
  const names = recall("newest-first", []);
  return Array.isArray(names) ? names : [];
}

/** @param {Table} table @param {Place} place */
export const isNewestFirst = (table, {sort, down}) => Boolean(down) && sort === newestOrder(table)?.sort;

/** @param {Table} table @param {Place} place @returns {Place} */
export function toggleNewestFirst(table, place) {
  const wasOn = isNewestFirst(table, place);
  const others = rememberedTables().filter((name) => name !== table.name);
  remember("newest-first", wasOn ? others : [...others, table.name]);
  return {...firstPage(place), ...(wasOn ? {sort: undefined, down: false} : newestOrder(table))};
}

/**
 * The remembered order, unless the place has an order or a page of its own.
 * @param {Table} table @param {Place} place @returns {Place}
 */
export function inRememberedOrder(table, place) {
  const isPlain = place.sort === undefined && !place.cursor?.length && !place.backward && !place.offset;
  return isPlain && rememberedTables().includes(table.name) ? {...place, ...newestOrder(table)} : place;
}
