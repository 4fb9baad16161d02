"""Live queries: how soon an event follows a write, and what many of them cost the writers.

Usage: watch.py RQLITED [--writes 300] [--groups 1000] [--seconds 3] [--rounds 5]
Latency runs from sending a write to the leader of three idle nodes, until its event arrives from a
follower. The writers' rate is that of one node, in alternating rounds with and without streams. Each
stream has a query of its own, whose result changes with every write."""
import argparse
import contextlib
import json
import re
import resource
import socket
import statistics
import sys
import time
import urllib.parse
import urllib.request
from collections.abc import Iterator

from bench import QUEUED, WORKLOADS, Cluster, Node, create_tables, run

# A group rests for 100 ms after a run. A write directly after an event waits for all of that.
PAUSES = {"200 ms after an event": 0.2, "directly after an event": 0.0}


def target(sql: str) -> str:
    return f"/db/watch?q={urllib.parse.quote(sql)}"


def metric(node: Node, name: str) -> float:
    with urllib.request.urlopen(f"http://127.0.0.1:{node.port}/metrics", timeout=60) as response:
        return float(re.findall(rf"^rqlite_watch_{name} (\S+)", response.read().decode(), re.M)[0])


def latencies(leader: Node, follower: Node, writes: int, pause: float) -> Iterator[float]:
    """In milliseconds."""
    url = f"http://127.0.0.1:{follower.port}{target('SELECT max(id) FROM t')}"
    with urllib.request.urlopen(url, timeout=60) as stream:
        values = (json.loads(line[5:])["results"][0]["values"][0][0]
                  for line in stream if line.startswith(b"data:"))
        next(values)
        for _ in range(writes):
            time.sleep(pause)
            began = time.monotonic()
            row = leader.execute(["INSERT INTO t DEFAULT VALUES"])["results"][0]["last_insert_id"]
            if next(values) != row:
                sys.exit(f"the event does not show row {row}")
            yield (time.monotonic() - began) * 1000


def await_groups(node: Node, groups: int) -> None:
    deadline = time.monotonic() + 60
    while (found := metric(node, "groups")) != groups:
        if time.monotonic() > deadline:
            sys.exit(f"the node has {found:.0f} groups instead of {groups}")
        time.sleep(0.05)


@contextlib.contextmanager
def watched(node: Node, groups: int) -> Iterator[None]:
    """The kernel buffers a round's events, so that no reader takes CPU time from the node."""
    with contextlib.ExitStack() as streams:
        for number in range(groups):
            stream = streams.enter_context(socket.create_connection(("127.0.0.1", node.port), 60))
            path = target(f"SELECT id, b, {number} FROM t ORDER BY id DESC LIMIT 1")
            stream.sendall(f"GET {path} HTTP/1.1\r\nHost: localhost\r\n\r\n".encode())
        await_groups(node, groups)
        yield
        await_groups(node, groups)  # none was disconnected


def compare_writers(node: Node, workload: str, groups: int, seconds: int, rounds: int) -> None:
    script, connections, rows, _ = WORKLOADS[workload]
    rates: dict[int, list[float]] = {0: [], groups: []}
    refreshes = []
    for number in range(rounds):
        for count in (0, groups) if number % 2 else (groups, 0):
            with watched(node, count):
                runs, began = metric(node, "runs_total"), time.monotonic()
                rates[count].append(run(node, script, connections, rows, seconds, workload in QUEUED)["rate"])
                if count:
                    refreshes.append((metric(node, "runs_total") - runs) / count / (time.monotonic() - began))
            await_groups(node, 0)
    ratios = [loaded / alone for loaded, alone in zip(rates[groups], rates[0])]
    print(f"{workload}: {statistics.median(rates[groups]):.0f}/s with {groups} groups, "
          f"{statistics.median(rates[0]):.0f}/s with none; ratio {statistics.median(ratios):.2f} "
          f"({min(ratios):.2f} to {max(ratios):.2f}); "
          f"a group ran {statistics.median(refreshes):.1f} times a second", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser()
    parser.add_argument("rqlited")
    parser.add_argument("--writes", type=int, default=300)
    parser.add_argument("--groups", type=int, default=1000)
    parser.add_argument("--seconds", type=int, default=3)
    parser.add_argument("--rounds", type=int, default=5)
    args = parser.parse_args()
    if args.writes < 2 or min(args.groups, args.seconds, args.rounds) < 1:
        parser.error("--writes must be at least 2, and the other options at least 1")
    files_max = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
    with Cluster(args.rqlited) as cluster:
        leader, follower, _ = (cluster.add() for _ in range(3))
        create_tables(leader)
        for name, pause in PAUSES.items():
            cuts = statistics.quantiles(latencies(leader, follower, args.writes, pause), n=100,
                                        method="inclusive")
            print(f"a write {name}, until its event on a follower: "
                  f"p50 {cuts[49]:.1f} ms, p99 {cuts[98]:.1f} ms (goal: below 150 ms)", flush=True)
    for workload in "durable, 64 connections", "queued":
        with Cluster(args.rqlited) as cluster:
            node = cluster.add()
            create_tables(node)
            compare_writers(node, workload, args.groups, args.seconds, args.rounds)


if __name__ == "__main__":
    main()
