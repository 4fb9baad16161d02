// @ts-check
// Puts the nodes' summaries of dead letters together, and says how a request selects a group. Without DOM or
// network.

/** @import {Queues} from "./queue.js" */
/**
 * @typedef {object} Group
 * @property {string} user empty: without a name, or users without a group of their own
 * @property {string} table
 * @property {string} error empty: all letters of the user
 * @property {number} rows
 * @property {number} letters
 * @property {{node: string, last: string}[]} places `last` is the number of the node's last letter
 * @property {boolean} isExact its parameters select no letter of another group
 */

// What a node calls the errors for which it has no more groups.
const OTHER_ERRORS = "other errors";

/** @param {Map<string, Group>} groups @param {Group} part */
function add(groups, part) {
  const key = JSON.stringify([part.user, part.table, part.error]);
  const known = groups.get(key);
  if (!known) {
    groups.set(key, {...part, places: [...part.places]});
    return;
  }
  known.rows += part.rows;
  known.letters += part.letters;
  known.places.push(...part.places.filter(({node}) => known.places.every((each) => each.node !== node)));
  known.isExact &&= part.isExact;
}

/** @param {[string, any]} queue @returns {Group[]} */
function groupsOfNode([node, {dead_letter_summary: summary = [], last_dead_letter: last}]) {
  /** @type {Group[]} */
  const groups = summary.map((/** @type {any} */ {user = "", table, error, rows, dead_letters: letters}) => ({
    user,
    table,
    error,
    rows,
    letters,
    places: [{node, last}],
  }));
  // No parameter selects an empty user or table: it is left out, and then selects all.
  /** @param {Group} group @param {Group} other */
  const covers = (group, other) =>
    other !== group &&
    other.error === group.error &&
    [other.user, ""].includes(group.user) &&
    [other.table, ""].includes(group.table);
  return groups.map((group) => ({
    ...group,
    isExact: group.error !== OTHER_ERRORS && !groups.some((other) => covers(group, other)),
  }));
}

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
      add(groups, {...part, table: "", error: "", isExact: true});
  }
  return [...groups.values()].sort((a, b) => b.letters - a.letters);
}

/** @param {Group} group @returns {string} parameters of /db/queue/failed, each after a `&` */
export const selectionOf = ({user, table, error}) =>
  Object.entries({user, table, error})
    .map(([name, value]) => value && `&${name}=${encodeURIComponent(value)}`)
    .join("");
