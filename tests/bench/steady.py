"""Latency at a steady load far below saturation, as most installations have it.

Usage: steady.py RQLITED [--seconds 60] [--nodes 1] [--queued 1000]
Clients queue so many rows a second into a table of a million rows, with the key (device, time). Beside them,
one client writes and one reads, 100 times a second each. A latency counts from when its request was due, so
a pause shows in each request that it delays."""
import argparse
import multiprocessing
import random
import statistics
import time

from bench import Cluster
from pacing import Client, quantile

DEVICES = 1000
ROWS = 1_000_000
RATE_OF_CLIENT = 100
INSERT = "INSERT INTO t VALUES(?, ?, 21.5)"
NEWEST = "SELECT celsius FROM t WHERE device = ? ORDER BY time DESC LIMIT 1"
PATHS = {"queued insert": "/db/execute?queue", "plain insert": "/db/execute", "read": "/db/query"}


def send(node, kind, seconds, latencies):
    client, times = Client(node), []
    began = time.monotonic() + random.random() / RATE_OF_CLIENT
    for number in range(seconds * RATE_OF_CLIENT):
        due = began + number / RATE_OF_CLIENT
        time.sleep(max(0, due - time.monotonic()))
        device = random.randrange(DEVICES)
        client.post(PATHS[kind], [[NEWEST, device] if kind == "read" else [INSERT, device, time.time_ns()]])
        times.append(time.monotonic() - due)
    latencies[kind].extend(times)


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("rqlited")
    parser.add_argument("--seconds", type=int, default=60)
    parser.add_argument("--nodes", type=int, default=1)
    parser.add_argument("--queued", type=int, default=1000)
    args = parser.parse_args()
    kinds = ["queued insert"] * max(1, args.queued // RATE_OF_CLIENT) + ["plain insert", "read"]
    with Cluster(args.rqlited) as cluster, multiprocessing.Manager() as manager:
        node, *_ = [cluster.add() for _ in range(args.nodes)]
        node.execute(["CREATE TABLE t(device INTEGER, time INTEGER, celsius REAL, PRIMARY KEY(device, time))",
                      f"INSERT INTO t SELECT value % {DEVICES}, value, 21.5 FROM generate_series(1, {ROWS})"])
        node.snapshot()
        latencies = {kind: manager.list() for kind in PATHS}
        fork = multiprocessing.get_context("fork")
        clients = [fork.Process(target=send, args=(node, kind, args.seconds, latencies)) for kind in kinds]
        for each in clients:
            each.start()
        for each in clients:
            each.join()
        assert all(each.exitcode == 0 for each in clients), "a client has failed"
        node.drain_queue()
        assert node.count() == ROWS + (len(kinds) - 1) * args.seconds * RATE_OF_CLIENT, "rows are missing"
        for kind, seconds in latencies.items():
            ms = [1000 * each for each in seconds[:]]
            p50, p99 = statistics.median(ms), quantile(ms, 0.99)
            print(f"{kind:14} p50 {p50:6.2f} ms  p99 {p99:6.2f} ms  longest {max(ms):6.1f} ms")


if __name__ == "__main__":
    main()
