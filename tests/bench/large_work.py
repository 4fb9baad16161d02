"""What small requests feel of large work.

Usage: large_work.py RQLITED [update] [stalled] [body] [row] [--gb 1]

update   an UPDATE changes all of a table of that size, and a snapshot follows
stalled  260 clients ask for large results and read nothing
body     a request of 100 MB arrives, five times
row      ten clients read a row of 100 MB

Prints how long small requests take, 500 a second from 8 clients, from when each was due."""
import argparse
import contextlib
import http.client
import json
import socket
import statistics
import sys
import threading
import time
import urllib.parse

from bench import Cluster

REQUESTS_PER_SECOND = 500
CLIENTS = 8
READ = ("GET", "/db/query?q=SELECT%201", None)
WRITE = ("POST", "/db/execute", '["INSERT INTO t VALUES(1)"]')


class SmallRequests:
    """Clients that send one request again and again, until the end of a `with`."""

    def __init__(self, node, request):
        self._times = []
        self._done = threading.Event()
        self._threads = [threading.Thread(target=self._run, args=(node, request, number))
                         for number in range(CLIENTS)]

    def __enter__(self):
        for thread in self._threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self._done.set()
        for thread in self._threads:
            thread.join()

    def _run(self, node, request, number):
        connection = http.client.HTTPConnection("127.0.0.1", node.port)
        due = time.monotonic() + number / REQUESTS_PER_SECOND
        while not self._done.wait(max(0, due - time.monotonic())):
            connection.request(*request)
            if b"error" in (text := connection.getresponse().read()):
                sys.exit(f"a small request failed: {text}")
            self._times.append(time.monotonic() - due)
            due += CLIENTS / REQUESTS_PER_SECOND

    def __str__(self):
        p99 = statistics.quantiles(self._times, n=100, method="inclusive")[98]
        slowest = max(self._times)
        return f"{len(self._times)} requests, p99 {p99 * 1000:.1f} ms, slowest {slowest * 1000:.0f} ms"


def send(node, method, path, body=b""):
    """Sends a request, and returns the socket from which its response can be read."""
    connection = socket.create_connection(("127.0.0.1", node.port))
    connection.sendall(f"{method} {path} HTTP/1.1\r\nHost: node\r\nConnection: close\r\n"
                       f"Content-Length: {len(body)}\r\n\r\n".encode())
    connection.sendall(body)
    return connection


def query(node, sql):
    return send(node, "GET", "/db/query?q=" + urllib.parse.quote(sql))


def read_all(connection):
    """Returns the size of a response, which must be a success."""
    piece = bytearray(1 << 20)
    with connection:
        size = connection.recv_into(piece)
        if not piece.startswith(b"HTTP/1.1 200") or b'"error"' in piece[:size]:
            sys.exit(f"a large request failed: {piece[:min(size, 300)]}")
        while got := connection.recv_into(piece):
            size += got
    return size


def fill(node, rows):
    node.execute(["CREATE TABLE fill(n, v)"])
    for _ in range(rows // 10_000):
        node.execute(["WITH RECURSIVE c(i) AS (VALUES(1) UNION ALL SELECT i + 1 FROM c LIMIT 10000) "
                      "INSERT INTO fill SELECT i, randomblob(1000) FROM c"])


def snapshot(node):
    with send(node, "POST", "/snapshot") as connection:
        connection.recv(1000)


def update(node, gigabytes):
    fill(node, int(gigabytes * 1_000_000))
    snapshot(node)
    with SmallRequests(node, WRITE) as before:
        time.sleep(5)
    node.execute(["UPDATE fill SET n = -n"])
    began = time.monotonic()
    with SmallRequests(node, WRITE) as writes:
        snapshot(node)
        took = time.monotonic() - began
        time.sleep(5)  # the WAL shrinks
    print(f"writes before an UPDATE of {gigabytes:g} GB: {before}")
    print(f"writes after it, beside its snapshot of {took:.1f} s: {writes}")


def stalled(node, _):
    fill(node, 20_000)
    with contextlib.ExitStack() as clients:
        with SmallRequests(node, READ) as first:
            for _ in range(260):
                clients.enter_context(query(node, "SELECT * FROM fill"))
            time.sleep(2)
        with SmallRequests(node, READ) as reads:
            time.sleep(10)
    print(f"reads while 260 clients ask for large results at once: {first}")
    print(f"reads while these clients read nothing: {reads}")


def body(node, _):
    node.execute(["CREATE TABLE fill(n, v)"])
    large = json.dumps([["INSERT INTO fill VALUES(?, ?)", i, "x" * 155] for i in range(500_000)]).encode()
    before = node.memory_mb()
    with SmallRequests(node, READ) as reads:
        for _ in range(5):
            read_all(send(node, "POST", "/db/execute", large))
    time.sleep(5)
    print(f"reads beside requests of {len(large) / 1e6:.0f} MB: {reads}")
    print(f"memory: {before} MB before, at most {node.memory_mb('VmHWM')} MB, "
          f"{node.memory_mb()} MB after 5 s")


def row(node, _):
    node.execute(["CREATE TABLE fill(v)", "INSERT INTO fill VALUES(hex(randomblob(50000000)))"])
    snapshot(node)
    with SmallRequests(node, READ) as reads:
        clients = [threading.Thread(target=read_all, args=(query(node, "SELECT * FROM fill"),))
                   for _ in range(10)]
        for client in clients:
            client.start()
        for client in clients:
            client.join()
    print(f"reads beside ten of a row of 100 MB: {reads}")
    print(f"memory: at most {node.memory_mb('VmHWM')} MB, {node.memory_mb()} MB after")


def main():
    parts = {part.__name__: part for part in (update, stalled, body, row)}
    parser = argparse.ArgumentParser()
    parser.add_argument("rqlited")
    parser.add_argument("parts", nargs="*", choices=[[], *parts])
    parser.add_argument("--gb", type=float, default=1)
    args = parser.parse_args()
    for name in args.parts or parts:
        with Cluster(args.rqlited) as cluster:
            node = cluster.add()
            node.execute(["CREATE TABLE t(v)"])
            parts[name](node, args.gb)


if __name__ == "__main__":
    main()
