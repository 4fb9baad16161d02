// @ts-check
// Puts the nodes' summaries of dead letters together, and says how a request selects a group. Without DOM or
// network.

/** @import {Queues} from "./queue.js" */
/**
 * @typedef {object} Group
 * @property {string} user empty: without a name, users without a group of their own, or all users
 * @property {number} [users] how many the group has, if it is that of all users
 * @property {string} table
 * @property {string} error empty: all letters of the user
 * @property {string} otherError that some of its letters have besides; empty: none
 * @property {number} rows
 * @property {number} letters
 */

// What a node calls the errors for which it has no more groups.
const OTHER_ERRORS = "other errors";
// An error that so many users have is one group. Only a user with most of its letters also keeps a group.
const COMMON_USERS_MIN = 3;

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

/** @param {Group[]} parts those of one table and error @returns {Group[]} */
function withCommonError(parts) {
  if (parts.length < COMMON_USERS_MIN) return parts;
  /** @type {Map<string, Group>} */
  const sum = new Map();
  for (const part of parts) add(sum, {...part, user: "", users: parts.length});
  const [all] = sum.values();
  return [all, ...parts.filter(({user, letters}) => user && 2 * letters > all.letters)];
}

/**
 * The largest come first. A user with several groups also has one with all its letters, before them.
 * @param {Queues} queues @returns {Group[]}
 */
export function letterGroups(queues) {
  /** @type {Map<string, Group>} */
  const groups = new Map();
  for (const part of queues.flatMap(groupsOfNode)) add(groups, part);
  const byError = Map.groupBy(groups.values(), ({table, error}) => JSON.stringify([table, error]));
  const shown = [...byError.values()].flatMap(withCommonError);
  /** @type {Map<string, Group>} */
  const ofUsers = new Map();
  for (const [user, parts] of Map.groupBy(groups.values(), (part) => part.user)) {
    if (!user || parts.length < 2 || !parts.some((part) => shown.includes(part))) continue;
    for (const part of parts) add(ofUsers, {...part, table: "", error: "", otherError: ""});
  }
  return [...shown, ...ofUsers.values()].sort((a, b) => b.letters - a.letters);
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
