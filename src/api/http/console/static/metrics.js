// Turns what GET /metrics says, again and again, into lines for the charts.

const KEPT_MS = 5 * 60 * 1000;

// The samples of Prometheus' text format, by name and labels as they are written there.
export function parseMetrics(text) {
  const samples = new Map();
  for (const line of text.split("\n")) {
    const found = /^(\w+(?:\{.*\})?) (\S+)$/.exec(line);
    if (found) samples.set(found[1], Number(found[2]));
  }
  return samples;
}

// The members' lag by their names; empty on a node that does not lead.
function lags(samples) {
  const members = {};
  for (const [name, value] of samples) {
    const found = /^rqlite_peer_lag_entries\{node="(.*)"\}$/.exec(name);
    if (found) members[found[1].replace(/\\(.)/g, (_, c) => (c === "n" ? "\n" : c))] = value;
  }
  return members;
}

// What happened between two readings. A value is null if there was nothing to measure.
function compare(before, now) {
  const seconds = (now.time - before.time) / 1000;
  const grown = (name) => {
    const by = now.samples.get(name) - before.samples.get(name);
    return by >= 0 ? by : null;  // the node was restarted meanwhile, or has no such metric yet
  };
  const rate = (name) => {
    const by = grown(name);
    return by === null ? null : by / seconds;
  };
  const mean = (name) => {
    const times = grown(`${name}_count`);
    return times ? grown(`${name}_sum`) / times : null;
  };
  const wait = mean("rqlite_queue_wait_seconds");
  const commit = mean("rqlite_queue_commit_seconds");
  return {
    time: now.time,
    reads: rate("rqlite_read_seconds_count"),
    plainWrites: rate("rqlite_write_seconds_count"),
    queuedWrites: rate("rqlite_queue_requests_total"),
    readSeconds: mean("rqlite_read_seconds"),
    plainSeconds: mean("rqlite_write_seconds"),
    queuedSeconds: wait === null || commit === null ? null : wait + commit,
    waiting: now.samples.get("rqlite_queue_depth") ?? null,
    inFlight: now.samples.get("rqlite_queue_in_flight") ?? null,
    batch: mean("rqlite_queue_batch_requests"),
    lags: lags(now.samples),
  };
}

export class History {
  #last = null;
  points = [];

  // `time` is in milliseconds, of a clock that never goes back.
  add(samples, time) {
    const now = {samples, time};
    if (this.#last) this.points.push(compare(this.#last, now));
    this.#last = now;
    this.points = this.points.filter((point) => point.time > time - KEPT_MS);
  }

  get leads() { return this.#last?.samples.get("rqlite_raft_leader") === 1; }
  value(name) { return this.#last?.samples.get(name); }

  // A line of a chart: its name and a value for each point.
  line(name, valueOf) { return {name, values: this.points.map((point) => valueOf(point) ?? null)}; }

  // A line for each member that had a lag at any time.
  lagLines() {
    const members = new Set(this.points.flatMap((point) => Object.keys(point.lags)));
    return [...members].sort().map((member) => this.line(member, (point) => point.lags[member]));
  }
}
