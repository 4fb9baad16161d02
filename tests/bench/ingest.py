"""Queued inserts with a random key and two more indexes, 200 bytes a row, into a large table. PostgreSQL
gets the same with synchronous_commit=off.

Usage: ingest.py RQLITED [--against RQLITED] [--rows 2000000] [--seconds 15] [--rounds 1] [--nodes 1]
With --against, which takes an absolute path, the two servers alternate."""
import argparse
import os
import re
import threading
import time

from bench import Cluster, free_port, run, wrk
from postgres import Postgres

TABLE = "CREATE TABLE t(id TEXT PRIMARY KEY, device INTEGER, at BIGINT, body TEXT)"
INDEXES = ["CREATE INDEX by_device ON t(device, at)", "CREATE INDEX by_time ON t(at)"]
OURS = """wrk.method = "POST"
local n, body, random = os.time(), string.rep("x", 150), math.random
math.randomseed(n)
function request()
  n = n + 1
  local id = string.format("%08x%08x%08x%08x", random(2^31), random(2^31), random(2^31), random(2^31))
  return wrk.format(nil, "/db/execute?queue", nil,
    string.format('[["INSERT INTO t VALUES(?,?,?,?)","%s",%d,%d,"%s"]]', id, random(10000), n, body))
end
"""
THEIRS = """\\set device random(1, 10000)
INSERT INTO t VALUES(md5(random()::text), :device, extract(epoch FROM now()) * 1000, repeat('x', 150));
"""
CONNECTIONS = 64


def written_bytes(node):
    with open(f"/proc/{node.process.pid}/io") as file:
        return int(re.search(r"^write_bytes: (\d+)", file.read(), re.M)[1])


def seconds_to_restart(node):
    """Kills the node under load."""
    threading.Timer(4.5, node.kill).start()
    wrk(node.port, OURS, CONNECTIONS, 5)
    node.process.wait()  # a process in a sync keeps its files locked
    began = time.time()
    node.start()
    return time.time() - began


def measure_ours(binary, args):
    with Cluster(binary) as cluster:
        node, *_ = [cluster.add() for _ in range(args.nodes)]
        for sql in (TABLE, f"WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT {args.rows}) "
                    "INSERT INTO t SELECT lower(hex(randomblob(16))) AS id, i % 10000, i, "
                    "printf('%150s', '') FROM n ORDER BY id", *INDEXES):
            node.execute([sql])
        assert node.count() == args.rows
        node.snapshot()
        os.sync()
        before = written_bytes(node)
        memory = []
        for share in 0.25, 0.5, 0.99:
            threading.Timer(share * args.seconds, lambda: memory.append(str(node.memory_mb()))).start()
        result = run(node, OURS, CONNECTIONS, 1, args.seconds, drain=True)
        for_each_row = (written_bytes(node) - before) / result["total"]
        print(f"{binary}: {result['rate']:.0f}/s, p99 {result['99']}, {for_each_row:.0f} bytes a row; "
              f"{', '.join(memory)} MB after a quarter, half and all of the time; "
              f"ready {seconds_to_restart(node):.1f} s after a kill", flush=True)


def measure_postgres(args):
    peer = Postgres(free_port())
    try:
        peer.execute("DROP TABLE t", TABLE.replace("PRIMARY KEY", 'COLLATE "C"'),
                     "INSERT INTO t SELECT md5(random()::text), i % 10000, i, repeat('x', 150) "
                     f"FROM generate_series(1, {args.rows}) i",
                     "ALTER TABLE t ADD PRIMARY KEY(id)", *INDEXES, "CHECKPOINT")
        rate = peer.pgbench(CONNECTIONS, args.seconds, THEIRS, "-c synchronous_commit=off")
        print(f"PostgreSQL: {rate:.0f}/s", flush=True)
    finally:
        peer.stop()


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("rqlited")
    parser.add_argument("--against")
    parser.add_argument("--rows", type=int, default=2_000_000)
    parser.add_argument("--seconds", type=int, default=15)
    parser.add_argument("--rounds", type=int, default=1)
    parser.add_argument("--nodes", type=int, default=1)
    args = parser.parse_args()
    for _ in range(args.rounds):
        for binary in filter(None, [args.rqlited, args.against]):
            measure_ours(binary, args)
    measure_postgres(args)


if __name__ == "__main__":
    main()
