"""What history costs: a node with default flags against one with -history 0, in alternating rounds.

Usage: history.py RQLITED [--seconds 3] [--rounds 7] [--rows 2300000]
The table has about 130 bytes a row. A hold is the time for which a snapshot's last step blocks writes."""
import argparse
import json
import statistics
import time
import urllib.request
from concurrent.futures import ThreadPoolExecutor

from bench import INSERT, Cluster, wrk

UPDATE = """wrk.method = "POST"
math.randomseed(os.time())
function request()
  return wrk.format(nil, "/db/execute", nil,
    '[["UPDATE t SET a = a + 1 WHERE id = ?",' .. math.random(%d) .. ']]')
end
"""
CONNECTIONS = 64


class Side:
    def __init__(self, node):
        self.node = node
        self.rates = []
        self.p99s = []
        self.holds = []  # in whole milliseconds

    def run(self, script, seconds):
        with ThreadPoolExecutor(1) as pool:
            load = pool.submit(wrk, self.node.port, script, CONNECTIONS, seconds)
            seen = self._counters()["num_snapshots"]
            while not load.done():
                time.sleep(0.1)
                counters = self._counters()
                if counters["num_snapshots"] != seen:
                    self.holds.append(counters["snapshot_create_duration"])
                seen = counters["num_snapshots"]
        self.rates.append(load.result()["rate"])
        self.p99s.append(load.result()["99"])
        self.node.snapshot()  # so that none runs beside the other node's round

    def _counters(self):
        return json.load(urllib.request.urlopen(f"http://127.0.0.1:{self.node.port}/debug/vars"))["store"]

    def __str__(self):
        holds = (f"{len(self.holds)} holds, mean {statistics.mean(self.holds):.1f} ms, "
                 f"at most {max(self.holds)} ms" if self.holds else "no snapshot")
        return f"{statistics.mean(self.rates):.0f}/s, {holds}; p99 {' '.join(self.p99s)}"


def filled_node(cluster, rows):
    node = cluster.add()
    node.execute(["CREATE TABLE t(id INTEGER PRIMARY KEY, a, b)",
                  f"WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT {rows}) "
                  "INSERT INTO t SELECT i, 1000, randomblob(115) FROM n"])
    assert node.count() == rows
    # A start begins an interval, in which history saves each of these pages at its first change.
    node.snapshot()
    node.kill()
    node.start()
    return node


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("rqlited")
    parser.add_argument("--seconds", type=int, default=3)
    parser.add_argument("--rounds", type=int, default=7)
    parser.add_argument("--rows", type=int, default=2_300_000)
    args = parser.parse_args()
    with Cluster(args.rqlited) as first, Cluster(args.rqlited, ["-history", "0"]) as second:
        nodes = [filled_node(each, args.rows) for each in (first, second)]
        for name, script in ("random updates", UPDATE % args.rows), ("inserts", INSERT % "/db/execute"):
            on, off = map(Side, nodes)
            for number in range(args.rounds):
                for side in (on, off) if number % 2 else (off, on):
                    side.run(script, args.seconds)
            print(f"{name}: ratio {sum(on.rates) / sum(off.rates):.2f}\n"
                  f"  with history: {on}\n  without: {off}", flush=True)


if __name__ == "__main__":
    main()
