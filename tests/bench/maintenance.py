"""The longest waits of small senders while an operator maintains a large table.

Usage: maintenance.py RQLITED [--against RQLITED] [--rows 3000000] [--nodes 1]
Eight senders queue 20 rows every 50 ms, and one client sends a plain write as often. --against takes an
absolute path."""
import argparse
import os
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from bench import Cluster, Node

SENDERS = 8
REQUEST_ROWS = 20
PAUSE_SECONDS = 0.05
# The snapshot after a statement is a part of its burden.
AFTERWARDS_SECONDS = 3

Span = tuple[float, float]


def run(node: Node, statements: list, query: str = "") -> Span:
    began = time.monotonic()
    response = node.execute(statements, query)
    if "error" in str(response):
        sys.exit(f"a write has failed: {response}")
    return began, time.monotonic()


def send(node: Node, is_queued: bool, is_over: threading.Event) -> list[Span]:
    spans = []
    while not is_over.wait(PAUSE_SECONDS):
        if is_queued:
            insert = "INSERT INTO t(device, line) VALUES(?, 'sent')"
            spans.append(run(node, [[insert, os.urandom(8).hex()] for _ in range(REQUEST_ROWS)], "?queue"))
        else:
            spans.append(run(node, ["INSERT INTO plain VALUES(1)"]))
    return spans


def longest(spans: list[Span], work: Span) -> float:
    return max(end - began for began, end in spans if end > work[0] and began < work[1] + AFTERWARDS_SECONDS)


def measure(binary: str, rows: int, nodes: int) -> None:
    with Cluster(binary) as cluster, ThreadPoolExecutor(SENDERS + 1) as pool:
        node, *_ = [cluster.add() for _ in range(nodes)]
        run(node, ["CREATE TABLE t(id INTEGER PRIMARY KEY, device, line)", "CREATE TABLE plain(a)",
                   f"WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT {rows}) "
                   "INSERT INTO t SELECT i, hex(randomblob(8)), printf('%100d', i) FROM n"])
        node.snapshot()
        is_over = threading.Event()
        clients = [pool.submit(send, node, number > 0, is_over) for number in range(SENDERS + 1)]
        works = {}
        try:
            for sql in ("CREATE INDEX by_device ON t(device)", f"DELETE FROM t WHERE id <= {rows // 3}",
                        "VACUUM"):
                works[sql] = run(node, [sql])
                time.sleep(AFTERWARDS_SECONDS)
        finally:
            is_over.set()
        plain = clients[0].result()
        queued = [span for client in clients[1:] for span in client.result()]
        node.drain_queue()
        if node.value("SELECT count(*) FROM t WHERE line = 'sent'") != len(queued) * REQUEST_ROWS:
            sys.exit("an accepted row is missing, or is stored twice")
        print(binary)
        for sql, work in works.items():
            print(f"{sql:38} {work[1] - work[0]:5.1f} s; longest wait: queued {longest(queued, work):.2f} s, "
                  f"plain {longest(plain, work):.2f} s", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser()
    parser.add_argument("rqlited")
    parser.add_argument("--against")
    parser.add_argument("--rows", type=int, default=3_000_000)
    parser.add_argument("--nodes", type=int, default=1)
    args = parser.parse_args()
    for binary in filter(None, [args.rqlited, args.against]):
        measure(binary, args.rows, args.nodes)


if __name__ == "__main__":
    main()
