// @ts-check
// The changes that are not saved yet, of all tables. They last as long as the browser's tab.

import {uniqueName} from "./api.js";
import {isSame, valueIn} from "./data_value.js";
import {recall, remember} from "./page.js";

/** @import {Table} from "./data_catalog.js" */
/** @import {Row} from "./data_rows.js" */
/**
 * @typedef {[name: string, value: import("./data_value.js").Value]} Edit
 *
 * @typedef {object} Change
 * @property {"insert" | "update" | "delete"} action
 * @property {Table} table
 * @property {Row} row what the user saw before the first edit. No later read replaces it.
 * @property {Edit[]} edits
 * @property {string[]} [despite] columns whose changes by others do not stop this one
 */

/** @returns {Row} */
export const newRow = () => ({id: uniqueName(), key: [], values: []});

/** @param {Row} row */
export const isNew = (row) => !row.values.length;

/** Sends the event "change". */
class Stage extends EventTarget {
  /** @type {{changes: Change[], key?: string}} */
  #state = recall("staged", {changes: []}, "sessionStorage");

  get changes() {
    return this.#state.changes;
  }

  /** Whether a save has no known outcome. Only the same request may follow, so nothing can be staged. */
  get isSent() {
    return Boolean(this.#state.key);
  }

  /** @param {Row} row */
  changeOf({id}) {
    return this.changes.find(({row}) => row.id === id);
  }

  /**
   * Replaces the edits of a row.
   * @param {Table} table @param {Row} row @param {Edit[]} wanted
   */
  edit(table, row, wanted) {
    if (isNew(row)) return this.#put({action: "insert", table, row, edits: wanted});
    const edits = wanted.filter(([name, value]) => !isSame(value, valueIn(table.columns, row.values, name)));
    return edits.length ? this.#put({action: "update", table, row, edits}) : this.revert([row]);
  }

  /** @param {Table} table @param {Row[]} rows */
  delete(table, rows) {
    this.#replace([
      ...this.#without(rows),
      ...rows.map((row) => /** @type {Change} */ ({action: "delete", table, row, edits: []})),
    ]);
  }

  /** @param {Change} change @param {string[]} names */
  accept(change, names) {
    this.#put({...change, despite: [...new Set([...(change.despite ?? []), ...names])]});
  }

  /** @param {Row[]} rows */
  revert(rows) {
    this.#replace(this.#without(rows));
  }

  /** Returns the idempotency key, which stays the same until `markRejected` or `clear`. */
  markSent() {
    this.#store(this.changes, this.#state.key ?? uniqueName());
    return this.#state.key;
  }

  markRejected() {
    this.#store(this.changes);
  }

  clear() {
    this.#store([]);
  }

  /** @param {Row[]} rows */
  #without(rows) {
    return this.changes.filter(({row}) => rows.every(({id}) => id !== row.id));
  }

  /**
   * A row's change keeps its position, which may be before the delete of its old parent. Only an update
   * with a new foreign key value moves behind the inserts into the parent table, since it may need one.
   * @param {Change} change
   */
  #put(change) {
    const index = this.changes.findIndex(({row}) => row.id === change.row.id);
    /** @param {Change | undefined} each @param {string[]} names */
    const editsOf = (each, names) => JSON.stringify(each?.edits.filter(([name]) => names.includes(name)));
    const parents = (change.action === "update" ? change.table.references : [])
      .filter(({from}) => editsOf(change, from) !== editsOf(this.changes[index], from))
      .map(({other}) => other);
    const lastParent = this.changes.findLastIndex(
      ({action, table}) => action === "insert" && parents.includes(table.name),
    );
    if (index < 0) this.#replace([...this.changes, change]);
    else this.#replace(this.changes.toSpliced(index, 1).toSpliced(Math.max(index, lastParent), 0, change));
  }

  /** @param {Change[]} changes */
  #replace(changes) {
    if (this.isSent) throw new Error("The outcome of the last save is unknown. Review it first.");
    this.#store(changes);
  }

  /** @param {Change[]} changes @param {string} [key] */
  #store(changes, key) {
    this.#state = {changes, key};
    remember("staged", null, "sessionStorage"); // if there is no room, an older state must not stay
    remember("staged", this.#state, "sessionStorage");
    this.dispatchEvent(new Event("change"));
  }
}

export const stage = new Stage();

/**
 * What further edits of a row build on: its staged change, or else the row as it is shown.
 * @param {Table} table @param {Row} row @returns {{row: Row, edits: Edit[]}}
 */
export function draftOf(table, row) {
  const change = stage.changeOf(row);
  /** @param {Table} each */
  const definitionOf = ({columns}) => JSON.stringify(columns.map((column) => ({...column, content: 0, unit: 0})));
  if (change && definitionOf(change.table) !== definitionOf(table)) {
    throw new Error("The table's columns have changed. Save or discard this row's change first.");
  }
  return change ?? {row, edits: []};
}
