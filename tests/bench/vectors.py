"""The ten nearest of many vectors, through HTTP, as a ratio to the same scan in the embedded libSQL.

Usage: vectors.py RQLITED [--rows 100000] [--dimensions 384] [--rounds 9]
Each figure is the median of its rounds."""
import argparse
import array
import random
import statistics
import time
import urllib.request
from pathlib import Path

import libsql

from bench import Cluster

SCAN = "SELECT group_concat(id) FROM (SELECT id FROM t ORDER BY vector_distance_cos(v, x'{}') LIMIT 10)"
SEARCH = "SELECT group_concat(id) FROM vector_top_k('near', x'{}', 10)"


def timed(run, sql):
    began = time.perf_counter()
    return run(sql), time.perf_counter() - began


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("rqlited")
    parser.add_argument("--rows", type=int, default=100_000)
    parser.add_argument("--dimensions", type=int, default=384)
    parser.add_argument("--rounds", type=int, default=9)
    args = parser.parse_args()
    numbers = array.array("f", (random.gauss(0, 1) for _ in range(args.rows + args.dimensions + args.rounds)))

    def vector(number):
        return numbers[number:number + args.dimensions].tobytes()

    with Cluster(args.rqlited) as cluster:
        file = Path(cluster.folder, "embedded.db")
        embedded = libsql.connect(str(file))
        embedded.execute(f"CREATE TABLE t(id INTEGER PRIMARY KEY, v F32_BLOB({args.dimensions}))")
        embedded.executemany("INSERT INTO t(v) VALUES(?)", [(vector(n),) for n in range(args.rows)])
        embedded.commit()
        node = cluster.add()
        urllib.request.urlopen(f"http://127.0.0.1:{node.port}/db/load", file.read_bytes()).close()
        assert "error" not in str(node.execute(["CREATE INDEX near ON t(libsql_vector_idx(v))"]))
        runs = {"embedded libSQL": (lambda sql: embedded.execute(sql).fetchall()[0][0], SCAN),
                "the same query": (node.value, SCAN), "vector_top_k": (node.value, SEARCH)}
        rounds = [[timed(run, sql.format(vector(args.rows + n).hex())) for run, sql in runs.values()]
                  for n in range(args.rounds)]
    assert all(len({frozenset(ids.split(",")) for ids, _ in each}) == 1 for each in rounds)
    for i, name in enumerate(runs):
        ratio = statistics.median(each[0][1] / each[i][1] for each in rounds)
        print(f"{name:16} {statistics.median(each[i][1] for each in rounds) * 1e3:5.0f} ms  {ratio:.2f} of "
              "the embedded libSQL's speed")


if __name__ == "__main__":
    main()
