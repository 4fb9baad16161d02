// @ts-check
// The charts of the Status page, from this node's samples and from polls of /metrics.

import {ask} from "./api.js";
import {seconds} from "./chart.js";
import {MetricChart} from "./metric_chart.js";
import {POLL_TIMEOUT} from "./poll.js";
import {gridOf, Readings, sumOf} from "./readings.js";

/** @import {Values} from "./readings.js" */

const LAG = /^rqlite_peer_lag_entries\{node="(.*)"\}$/;
const KEPT = /^rqlite_(queue_|read_seconds|write_seconds|peer_lag)(?!.*_bucket)/;

const readings = new Readings();
const charts = {
  reads: new MetricChart("Reads", "requests per second"),
  writes: new MetricChart("Writes", "requests per second"),
  latency: new MetricChart("Latency", "mean time", {format: seconds, axisMin: 0.001}),
  queue: new MetricChart("Write queue", "requests"),
  batch: new MetricChart("Batch size", "queued requests per batch"),
  lag: new MetricChart("Members behind the leader", "log entries"),
};

export const figures = Object.values(charts).map((chart) => chart.figure);

/**
 * The series of Prometheus' text format, by name and labels as they are written there.
 * @param {string} text @returns {[string, number][]}
 */
const parseMetrics = (text) =>
  [...text.matchAll(/^(\w+(?:\{.*\})?) (\S+)$/gm)].map(([, name, value]) => [name, Number(value)]);

/** @returns {Promise<Values>} the present value of each series */
export async function readMetrics() {
  if (readings.lacksSamples) {
    const samples = JSON.parse(await ask("GET", "/metrics/samples?key=metrics,queue.metrics", POLL_TIMEOUT));
    readings.addSamples(samples, (sections) => ({...sections.metrics, ...sections["queue.metrics"]}));
  }
  const series = parseMetrics(await ask("GET", "/metrics", POLL_TIMEOUT));
  readings.add(Object.fromEntries(series.filter(([name]) => KEPT.test(name))), Date.now());
  return Object.fromEntries(series);
}

/**
 * A line for each member that had a lag at any time.
 * @param {import("./readings.js").Grid} grid
 */
const lagLines = (grid) =>
  Object.fromEntries(
    [...readings.names].sort().flatMap((name) => {
      const member = LAG.exec(name)?.[1].replace(/\\(.)/g, (_, c) => (c === "n" ? "\n" : c));
      return member === undefined ? [] : [[member, readings.peaks(name, grid)]];
    }),
  );

/** @param {number} minutes @param {{empty: string, note?: HTMLElement}} aboutLag if this node does not know it */
export function showCharts(minutes, aboutLag) {
  const grid = gridOf(minutes, readings.last?.time ?? Date.now());
  /** @param {"rates" | "means" | "peaks"} kind @returns {(name: string) => import("./readings.js").Series} */
  const reader = (kind) => (name) => readings[kind](`rqlite_${name}`, grid);
  const [rates, means, peaks] = [reader("rates"), reader("means"), reader("peaks")];
  charts.reads.show(grid, {reads: rates("read_seconds_count")});
  charts.writes.show(grid, {
    plain: rates("write_seconds_count"),
    "queued, failed": rates("queue_failed_requests_total"),
    queued: rates("queue_requests_total"),
  });
  charts.latency.show(
    grid,
    {
      reads: means("read_seconds"),
      "plain writes": means("write_seconds"),
      "queued writes": sumOf([means("queue_wait_seconds"), means("queue_commit_seconds")], grid),
    },
    {empty: "No requests in this time"},
  );
  charts.queue.show(grid, {waiting: peaks("queue_depth"), "being stored": peaks("queue_in_flight")});
  charts.batch.show(grid, {mean: means("queue_batch_requests")}, {empty: "No queued writes in this time"});
  charts.lag.show(grid, lagLines(grid), aboutLag);
}
