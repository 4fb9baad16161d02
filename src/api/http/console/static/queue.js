// @ts-check
// The page about the write queues of all members. queue_senders.js and queue_letters.js draw its lower parts.

import {ask} from "./api.js";
import {MetricChart} from "./metric_chart.js";
import {byId, bytes, element, table, whileShown} from "./page.js";
import {showLetters} from "./queue_letters.js";
import {sendersView} from "./queue_senders.js";

/** @typedef {[string, any][]} Queues pairs of a node's id and its state, or its `error` */
/** @typedef {{time: number} & Record<"accepted" | "stored" | "failed" | "waiting" | "backlog", number | null>} Point */

const KEPT_MS = 5 * 60 * 1000;
const GAP_MS = 10000; // between two readings, as after another page was shown

const rates = new MetricChart("Queued writes", "requests per second, on all nodes");
const depths = new MetricChart("Not stored yet", "requests, on all nodes");

/** @type {Point[]} */
let points = [];
/** @type {{time: number, queues: Map<string, any>} | undefined} */
let last;

/** @param {Queues} queues */
function addPoint(queues) {
  const time = performance.now();
  const before = last && time - last.time < GAP_MS ? last : undefined;
  const known = queues.filter(([, queue]) => !queue.error);
  /** @param {(queue: any, node: string) => number} valueOf */
  const sum = (valueOf) => known.reduce((total, [node, queue]) => total + valueOf(queue, node), 0);
  /**
   * A node that has restarted, or runs an earlier release, adds nothing.
   * @param {(queue: any) => number} counter
   */
  const rate = (counter) =>
    before
      ? sum((queue, node) => Math.max(counter(queue) - counter(before.queues.get(node) ?? {}), 0) || 0) /
        ((time - before.time) / 1000)
      : null;
  points = points.filter((point) => point.time > time - KEPT_MS);
  points.push({
    time,
    accepted: rate((queue) => queue.accepted_requests),
    stored: rate((queue) => queue.executed_requests - queue.failed_requests),
    failed: rate((queue) => queue.failed_requests),
    waiting: sum((queue) => queue.depth + queue.in_flight),
    backlog: sum((queue) => queue.backlog),
  });
  last = {time, queues: new Map(known)};
}

function showCharts() {
  const times = points.map(({time}) => time);
  /** @param {string} name @param {keyof Point} key */
  const line = (name, key) => ({name, values: points.map((point) => point[key])});
  // In this order, failures are orange, and stored requests are green.
  rates.show(times, [line("accepted", "accepted"), line("failed", "failed"), line("stored", "stored")], {
    empty: "Measuring",
  });
  depths.show(times, [line("all", "waiting"), line("backlog on disk", "backlog")]);
}

/** @param {Queues} queues */
function stateView(queues) {
  const rows = queues
    .filter(([, queue]) => !queue.error)
    .map(([node, queue]) => [
      node,
      queue.depth,
      queue.backlog,
      queue.in_flight,
      queue.oldest_age.replace(/\.\d+/, ""),
      queue.spool_max_bytes ? `${bytes(queue.spool_bytes)} of ${bytes(queue.spool_max_bytes)}` : "disabled",
    ]);
  return [
    table(["Node", "Waiting", "Backlog on disk", "In flight", "Oldest", "Spool"], rows, "Write queues"),
    ...queues
      .filter(([, queue]) => queue.error)
      .map(([node, {error}]) => element("p", {class: "error"}, `Node ${node} does not respond: ${error}`)),
  ];
}

/**
 * On a phone, a table stays where the user has scrolled it.
 * @param {string} id @param {HTMLElement[]} parts
 */
function renew(id, parts) {
  const place = /** @type {HTMLElement} */ (byId(id));
  const lefts = [...place.querySelectorAll(".scroll")].map((box) => box.scrollLeft);
  place.replaceChildren(...parts);
  place.querySelectorAll(".scroll").forEach((box, i) => box.scrollTo(lefts[i] ?? 0, 0));
}

async function refresh() {
  const own = JSON.parse(await ask("GET", "/db/queue?all"));
  /** @type {Queues} */
  const queues = Object.entries({...own.other_nodes, [own.node]: own}).sort();
  addPoint(queues);
  showCharts();
  renew("queue-state", stateView(queues));
  renew("senders", sendersView(queues));
  await showLetters(queues, refresh);
}

/** @returns {() => void} what begins when the page is opened */
export function startQueue() {
  byId("queue-charts")?.append(rates.figure, depths.figure);
  return whileShown("queue", refresh);
}
