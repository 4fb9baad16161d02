"""Queued inserts with a random key and two more indexes, 200 bytes a row, into a large table. PostgreSQL
gets the same with synchronous_commit=off. The loads are single rows, the same beside a plain write
twice a second, and a hundred rows a request.

Usage: ingest.py RQLITED [--against RQLITED] [--rows 2000000] [--seconds 15] [--rounds 1] [--nodes 1]
With --against, which takes an absolute path, the two servers alternate."""
import argparse
import os
import re
import statistics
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
  local rows = {}
  for i = 1, ROWS do
    n = n + 1
    local id = string.format("%08x%08x%08x%08x", random(2^31), random(2^31), random(2^31), random(2^31))
    rows[i] = string.format('["INSERT INTO t VALUES(?,?,?,?)","%s",%d,%d,"%s"]', id, random(10000), n, body)
  end
  return wrk.format(nil, "/db/execute?queue", nil, "[" .. table.concat(rows, ",") .. "]")
end
"""
THEIRS = """\\set device random(1, 10000)
INSERT INTO t VALUES(md5(random()::text), :device, extract(epoch FROM now()) * 1000, repeat('x', 150));
"""
CONNECTIONS = 64
# Their rows in a request, and their connections.
LOADS = {"single": (1, CONNECTIONS), "beside-plain": (1, CONNECTIONS), "hundred": (100, 8)}


def written_bytes(node):
    with open(f"/proc/{node.process.pid}/io") as file:
        return int(re.search(r"^write_bytes: (\d+)", file.read(), re.M)[1])


def seconds_to_restart(node):
    """Kills the node under load."""
    threading.Timer(4.5, node.kill).start()
    wrk(node.port, OURS.replace("ROWS", "1"), CONNECTIONS, 5)
    node.process.wait()  # a process in a sync keeps its files locked
    began = time.time()
    node.start()
    return time.time() - began


def measure_load(node, name, seconds):
    rows, connections = LOADS[name]
    waits, is_over = [], threading.Event()

    def write_plainly():
        while name == "beside-plain" and not is_over.wait(0.5):
            began = time.time()
            node.execute(["INSERT INTO side VALUES(1)"])
            waits.append(time.time() - began)

    node.snapshot()
    os.sync()
    before = written_bytes(node)
    writer = threading.Thread(target=write_plainly)
    writer.start()
    result = run(node, OURS.replace("ROWS", str(rows)), connections, rows, seconds, drain=True)
    is_over.set()
    writer.join()
    for_each_row = (written_bytes(node) - before) / (result["total"] * rows)
    plain = f"; plain: median {statistics.median(waits):.2f} s, longest {max(waits):.2f} s" if waits else ""
    print(f"  {name}: {result['rate']:.0f} rows/s, p99 {result['99']}, {for_each_row:.0f} bytes a row, "
          f"{node.memory_mb()} MB{plain}", flush=True)


def measure_ours(binary, args):
    with Cluster(binary) as cluster:
        node, *_ = [cluster.add() for _ in range(args.nodes)]
        for sql in (TABLE, f"WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT {args.rows}) "
                    "INSERT INTO t SELECT lower(hex(randomblob(16))) AS id, i % 10000, i, "
                    "printf('%150s', '') FROM n ORDER BY id", *INDEXES, "CREATE TABLE side(x)"):
            node.execute([sql])
        assert node.count() == args.rows
        print(binary)
        for name in LOADS:
            measure_load(node, name, args.seconds)
        print(f"  ready {seconds_to_restart(node):.1f} s after a kill", flush=True)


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
