// @ts-check
// Puts the nodes' summaries of dead letters together, and says how a request selects a group. Without DOM or
// network.

/** @import {Queues} from "./queue.js" */
/**
 * @typedef {object} Group
 * @property {string} user empty: without a name, or users without a group of their own
 * @property {string} table
 * @property {string} error empty: all letters of the user
 * @property {string} otherError that some of its letters have besides; empty: none
 * @property {number} rows
 * @property {number} letters
 */

// What a node calls the errors for which it has no more groups.
const OTHER_ERRORS = "other errors";

/** @param {Map<string, Group>} groups @param {Group} part */
function add(groups, part) {
  const key = JSON.stringify([part.user, part.table, part.error]);
  const {rows, letters, otherError} = groups.get(key) ?? {rows: 0, letters: 0, otherError: ""};
  groups.set(key, {
    ...part,
    otherError: otherError || part.otherError,
    rows: rows + part.rows,
    letters: letters + part.letters,
  });
}

/** @param {[string, any]} queue @returns {Group[]} */
const groupsOfNode = ([, {dead_letter_summary: summary = []}]) =>
  summary.map((/** @type {any} */ {user = "", table, error, other_error = "", rows, dead_letters: letters}) => ({
    user,
    table,
    error,
    otherError: other_error,
    rows,
    letters,
  }));

/**
 * The largest come first. A user with several groups also has one with all its letters, before them.
 * @param {Queues} queues @returns {Group[]}
 */
export function letterGroups(queues) {
  /** @type {Map<string, Group>} */
  const groups = new Map();
  for (const part of queues.flatMap(groupsOfNode)) add(groups, part);
  const parts = [...groups.values()];
  for (const part of parts) {
    if (part.user && parts.some((other) => other !== part && other.user === part.user))
      add(groups, {...part, table: "", error: "", otherError: ""});
  }
  return [...groups.values()].sort((a, b) => b.letters - a.letters);
}

/** @param {Group} group */
export const isSelectable = ({error}) => error !== OTHER_ERRORS;

/**
 * No parameter selects an empty user or table: it is left out, and then selects all.
 * @param {Group} group @returns {string} parameters of /db/queue/failed, each after a `&`
 */
export const selectionOf = ({user, table, error}) =>
  Object.entries({user, table, error})
    .map(([name, value]) => value && `&${name}=${encodeURIComponent(value)}`)
    .join("");
