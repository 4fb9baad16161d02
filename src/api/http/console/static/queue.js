// @ts-check
// The page about the write queues of all members. queue_senders.js and queue_letters.js draw its lower parts.

import {MetricChart, MinutesChoice} from "./metric_chart.js";
import {byId, bytes, element, table} from "./page.js";
import {Poll} from "./poll.js";
import {showLetters} from "./queue_letters.js";
import {sendersView} from "./queue_senders.js";
import {askQueues} from "./queue_states.js";
import {gridOf, Readings, sumOf} from "./readings.js";

/** @typedef {[string, any][]} Queues pairs of a node's id and its state, or its `error` */

// The series of a sample that has each field of a queue's state.
const SERIES = {
  accepted_requests: "rqlite_queue_requests_total",
  executed_requests: "rqlite_queue_executed_requests_total",
  failed_requests: "rqlite_queue_failed_requests_total",
  depth: "rqlite_queue_depth",
  in_flight: "rqlite_queue_in_flight",
  backlog: "rqlite_queue_backlog",
};

const rates = new MetricChart("Queued writes", "requests per second, on all nodes");
const depths = new MetricChart("Not stored yet", "requests, on all nodes");
const poll = new Poll("queue", refresh);
const range = new MinutesChoice("queue", showCharts);

/** @type {Map<string, Readings>} By node. */
const readings = new Map();
let polledAt = 0;
/** @type {string[]} The nodes that responded last time. */
let answering = [];

/** @param {any} state of a queue */
const valuesOf = (state) => ({
  accepted: state.accepted_requests,
  stored: state.executed_requests - state.failed_requests,
  failed: state.failed_requests,
  waiting: state.depth + state.in_flight,
  backlog: state.backlog,
});

/** @param {Record<string, import("./readings.js").Values>} sections of a sample */
const stateIn = (sections) =>
  Object.fromEntries(Object.entries(SERIES).map(([field, name]) => [field, sections["queue.metrics"][name]]));

/** @param {string} node */
const lacksSamples = (node) => readings.get(node)?.lacksSamples ?? true;

/** Asks all nodes, and again with their samples if one has come back. */
async function readQueues() {
  const withSamples = !answering.length || answering.some(lacksSamples);
  let queues = await askQueues(withSamples);
  if (!withSamples && queues.some(([node, {error}]) => !error && lacksSamples(node))) queues = await askQueues(true);
  polledAt = Date.now();
  const known = queues.filter(([, {error}]) => !error);
  answering = known.map(([node]) => node);
  for (const [node, state] of known) {
    const ofNode = readings.get(node) ?? new Readings();
    readings.set(node, ofNode);
    if (state.samples) ofNode.addSamples(state.samples, (sections) => valuesOf(stateIn(sections)));
    ofNode.add(valuesOf(state), Date.now());
  }
  return queues;
}

function showCharts() {
  const grid = gridOf(range.minutes, polledAt);
  /** @param {"rates" | "peaks"} kind @param {string} name */
  const sum = (kind, name) => sumOf([...readings.values()].map((each) => each[kind](name, grid)), grid);
  // In this order, failures are orange, and stored requests are green.
  rates.show(grid, Object.fromEntries(["accepted", "failed", "stored"].map((name) => [name, sum("rates", name)])));
  depths.show(grid, {all: sum("peaks", "waiting"), "backlog on disk": sum("peaks", "backlog")});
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
  const queues = await readQueues();
  showCharts();
  renew("queue-state", stateView(queues));
  renew("senders", sendersView(queues));
  await showLetters(queues, () => poll.now());
}

/** @returns {(parameters?: string) => void} what opens the page with the parameters of a URL */
export function startQueue() {
  byId("queue-charts")?.append(rates.figure, depths.figure);
  byId("queue-heading")?.append(range.element);
  return (parameters) => {
    range.open(parameters);
    poll.now();
  };
}
