// @ts-check
// The part of the Queue page that names the users who send most, and those whose requests fail.
//
// A node lists only the users who stand out among its own. So a user has a row for each node that lists it:
// a sum would lack what the others have not listed.

import {count, element, table} from "./page.js";

/** @import {Queues} from "./queue.js" */
/** @typedef {{user: string, requests: number, rows: number, failed_requests: number}} Sender */

const SHOWN_MAX = 10;

/** @param {number} amount @param {number} seconds */
const perSecond = (amount, seconds) => Number((amount / Math.max(seconds, 1)).toPrecision(2));

/**
 * @param {Queues} queues @param {"busiest" | "failing"} list
 * @returns {(Sender & {node: string, seconds: number})[]}
 */
const listed = (queues, list) =>
  queues.flatMap(([node, {senders}]) =>
    senders[list].map((/** @type {Sender} */ sender) => ({...sender, node, seconds: senders.seconds})),
  );

/** @param {string} title @param {string[]} heads @param {unknown[][]} rows @param {string} otherwise */
const part = (title, heads, rows, otherwise) =>
  element(
    "div",
    {},
    element("h3", {}, title),
    rows.length ? table(heads, rows.slice(0, SHOWN_MAX), title) : element("p", {}, otherwise),
  );

/** @param {Queues} all @returns {HTMLElement[]} */
export function sendersView(all) {
  const queues = all.filter(([, queue]) => queue.senders);
  if (!queues.length) return [element("p", {}, "No user with a name has queued a write in the last minute.")];
  const total = queues.reduce((sum, [, {senders}]) => sum + senders.rows / Math.max(senders.seconds, 1), 0);
  const busiest = listed(queues, "busiest")
    .map((each) => ({...each, share: each.rows / Math.max(each.seconds, 1) / total}))
    .filter(({share}) => share >= 0.01)
    .sort((a, b) => b.share - a.share)
    .map(({user, node, rows, seconds, share}) => [
      user,
      node,
      perSecond(rows, seconds),
      Math.round(100 * share),
    ]);
  const failing = listed(queues, "failing")
    .sort((a, b) => b.failed_requests - a.failed_requests)
    .map(({user, node, failed_requests: failed, requests}) => [user, node, failed, requests]);
  const users = queues.map(([node, {senders}]) => `${count(senders.users, "user")} on node ${node}`);
  return [
    element("p", {}, element("small", {}, `In the last one to two minutes: ${users.join(", ")}.`)),
    element(
      "div",
      {class: "columns"},
      part("Failing", ["User", "Node", "Failed", "Requests"], failing, "No request of a user has failed."),
      part("Busiest", ["User", "Node", "Rows/s", "% of all"], busiest, "No user sends 1 % of the rows."),
    ),
  ];
}
