// @ts-check
// The statements that save staged changes. They are one transaction, which any failed check rolls back.

import {quoted} from "./api.js";
import {all, bound, comparedColumns, hasKey, isUnchanged, join, source, sql} from "./data_sql.js";

/** @import {Sql} from "./data_sql.js" */
/** @import {Change} from "./data_stage.js" */

export const CONFLICT = "another client has changed this row";
export const IGNORED = "this change had no effect";

/**
 * RAISE() exists only in triggers. An invalid JSON path fails, too, is quoted in the error, and needs
 * no right. History omits statements with this comment.
 * @param {Sql} condition @param {string} error
 */
const check = (condition, error) =>
  sql`/* check */ SELECT json_extract('0', iif(${condition}, '$', '${error}'))`;

/**
 * If a cascade has deleted a row, a new row may get its rowid. A later change must not confuse them.
 * @param {Change["table"]} table @param {Change[]} later
 */
function hasOwnRowid(table, later) {
  const rowids = later.filter((change) => change.table.name === table.name).flatMap(({row}) => row.key);
  const isWithoutRowid = Boolean(table.key[0].collation);
  if (isWithoutRowid || !rowids.length) return [];
  return [sql`last_insert_rowid() NOT IN (${join(rowids.map(bound), ", ")})`];
}

/**
 * A constraint or trigger may skip a change without an error, so a check follows.
 * @param {Change} change @param {Change[]} later
 */
function statementsOf({action, table, row, edits}, later) {
  const changedOne = sql`changes() = 1`;
  if (action === "insert") {
    const names = edits.map(([name]) => quoted(name)).join(", ");
    const values = sql`(${names}) VALUES(${join(
      edits.map(([, value]) => bound(value)),
      ", ",
    )})`;
    return [
      sql`INSERT INTO ${quoted(table.name)} ${edits.length ? values : "DEFAULT VALUES"}`,
      check(all([changedOne, ...hasOwnRowid(table, later)]), IGNORED),
    ];
  }
  const where = hasKey(table, row.key);
  if (action === "delete") {
    // The cascade of an earlier statement may have deleted it, which is just as good.
    return [
      sql`DELETE FROM ${source(table)} WHERE ${where}`,
      check(sql`NOT EXISTS(SELECT 1 FROM ${source(table)} WHERE ${where})`, IGNORED),
    ];
  }
  const assignments = join(
    edits.map(([name, value]) => sql`${quoted(name)} = ${bound(value)}`),
    ", ",
  );
  return [sql`UPDATE ${source(table)} SET ${assignments} WHERE ${where}`, check(changedOne, IGNORED)];
}

/**
 * A delete loses all values, and an update only those that it replaces. But if ids are reused, the other
 * values tell whether it is still the same row.
 * @param {Change} change
 */
export const columnsAtStake = ({action, table, edits, despite = []}) =>
  comparedColumns(
    table,
    (name) =>
      edits.some(([edited]) => edited === name) ||
      ((action === "delete" || table.reusesIds) && !despite.includes(name)),
  );

/**
 * All rows are compared before the first change, so that the write's own triggers and cascades are no
 * conflicts. The changes keep the user's order.
 * @param {Change[]} changes @returns {{change: Change, statement: Sql}[]}
 */
export function stepsOf(changes) {
  const comparisons = changes
    .filter(({action}) => action !== "insert")
    .map((change) => {
      const {table, row} = change;
      const where = isUnchanged(table, row, columnsAtStake(change));
      const exists = sql`EXISTS(SELECT 1 FROM ${source(table)} WHERE ${where})`;
      return {change, statement: check(exists, CONFLICT)};
    });
  return [
    ...comparisons,
    ...changes.flatMap((change, i) =>
      statementsOf(change, changes.slice(i + 1)).map((statement) => ({change, statement})),
    ),
  ];
}
