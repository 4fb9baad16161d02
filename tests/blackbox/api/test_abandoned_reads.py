"""A read ends with its client, by every route. A write does not."""

import json
import socket
from collections.abc import Iterator
from contextlib import contextmanager

import pytest

import long_writes
from node import Node, eventually
from protocols.hrana_socket import HranaSocket
from protocols.streams import ENDLESS, Transaction, atomic, batch, execute, running, statement

READS = {
    "query": ("/db/query", [ENDLESS]),
    "request": ("/db/request", [ENDLESS]),
    "script": ("/db/script?session", ["", ENDLESS]),
    "libsql": ("/v3/pipeline", {"requests": [execute("DELETE FROM t"), execute(ENDLESS)]}),
    "batch": ("/v3/pipeline", {"requests": [atomic(ENDLESS, begin="BEGIN")]}),
    "cursor": ("/v3/cursor", batch(ENDLESS)),
}


def readers(node: Node) -> int:
    return node.client.status("store.sqlite3.conn_pool_stats.ro.in_use")


@contextmanager
def sent(node: Node, path: str, content: object) -> Iterator[socket.socket]:
    body = json.dumps(content)
    with node.connect() as connection:
        connection.sendall(f"POST {path} HTTP/1.1\r\nHost: {node.address}\r\n"
                           f"Content-Length: {len(body)}\r\n\r\n{body}".encode())
        yield connection


def abandon_read(trio, path: str, content: object) -> None:
    with sent(trio[1], path, content):
        eventually(lambda: readers(trio[0]) == 1)
    eventually(lambda: readers(trio[0]) == 0)  # sooner than its time limit


@pytest.mark.parametrize("route", READS)
def test_forwarded_read_ends_with_its_client(trio, route):
    abandon_read(trio, *READS[route])


@pytest.mark.quick
def test_forwarded_read_ends_with_its_websocket(trio):
    client = HranaSocket(trio[1]).start()
    client.send("execute", stream_id=0, stmt=statement(ENDLESS))
    eventually(lambda: readers(trio[0]) == 1)
    client.disconnect()
    eventually(lambda: readers(trio[0]) == 0)


def test_transaction_keeps_its_writes_when_its_read_ends(trio):
    for node in trio[0], trio[1]:
        transaction = Transaction(node, "INSERT INTO t(v) VALUES(1)")
        with sent(node, f"/db/transaction/{transaction.name}", [ENDLESS]):
            eventually(lambda: running(node))
        eventually(lambda: not running(node) and transaction.run("SELECT 1").status != 400)
        assert transaction.commit().status == 200  # its time limit would have rolled it back
    assert trio[0].client.rows("SELECT count(*) FROM t") == [[2]]


def test_forwarded_write_is_answered_after_its_client_stops_sending(trio):
    with sent(trio[1], "/db/request", ["SELECT 1", long_writes.ENDLESS]) as connection:
        connection.shutdown(socket.SHUT_WR)
        long_writes.await_open(trio[0])
        abandon_read(trio, *READS["query"])  # so the follower has looked for clients that are gone
        long_writes.cancel(trio[0])
        assert connection.recv(4096).startswith(b"HTTP/1.1")
