"""Under scattered writes, many batches share a commit."""

import contextlib
import http.client
import itertools
import json
import threading

import pytest

from node import eventually

# Each row changes a page of its own in both indexes.
SCHEMA = ["CREATE TABLE t(n, a DEFAULT (randomblob(200)) UNIQUE, b DEFAULT (randomblob(200)) UNIQUE)",
          "WITH c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c LIMIT 30000) "
          "INSERT INTO t(n) SELECT NULL FROM c"]
BURST = 500


def queue_burst(connection, numbers):
    """Sends requests without a pause, and returns when all are acknowledged."""
    bodies = [b'[["INSERT INTO t(n) VALUES(?)",%d]]' % n for n in itertools.islice(numbers, BURST)]
    head = b"POST /db/execute?queue HTTP/1.1\r\nHost: a\r\nContent-Length: %d\r\n\r\n"
    connection.sendall(b"".join(head % len(body) + body for body in bodies))
    received = b""
    while received.count(b"}") < BURST:
        received += (piece := connection.recv(1 << 16))
        assert piece
    assert received.count(b"sequence_number") == BURST


def load_until_late(node, numbers):
    """Returns while more batches are in flight than a queue has without late commits."""
    with node.connect() as connection:
        eventually(lambda: queue_burst(connection, numbers) or node.client.queue_report()["in_flight"] > 5000,
                   within=60, every=0)


def check_rows(node, numbers):
    assert node.client.queue("[]", "wait").status == 200
    assert node.client.column("SELECT n FROM t WHERE n NOT NULL ORDER BY rowid") == list(range(next(numbers)))


@pytest.mark.parametrize("end", ["kill", "stop"])
@pytest.mark.slow
@pytest.mark.heavy
def test_requests_are_stored_once_and_in_order(start_node, end):
    node = start_node("-write-queue-timeout", "50ms")
    node.client.must(*SCHEMA)
    numbers = itertools.count()
    load_until_late(node, numbers)
    getattr(node, end)()
    node.start()
    check_rows(node, numbers)


@pytest.mark.parametrize("victim", [0, 1])
@pytest.mark.slow
@pytest.mark.heavy
def test_queue_of_a_follower_survives_a_kill(trio, victim):
    trio[0].client.must("DROP TABLE t", *SCHEMA)
    numbers = itertools.count()
    load_until_late(trio[1], numbers)
    trio[victim].kill()
    trio[victim].start()
    eventually(lambda: trio[1].client.queue("[]", "wait").status == 200)
    check_rows(trio[1], numbers)
    trio.wait_until_equal()


@pytest.mark.slow
@pytest.mark.needs_idle_machine
def test_queued_writes_that_are_long_still_hold_back_their_senders(start_node):
    node = start_node("-write-queue-capacity", "4")
    node.client.must("CREATE TABLE t(n)")
    slow = "INSERT INTO t SELECT count(*) FROM generate_series(1, 6000000) WHERE value % 2"
    for _ in range(60):
        assert node.client.queue([slow]).status == 200
    assert node.client.status("store.raft.last_log_index") > 60  # they have needed open entries
    assert node.client.queue_report()["depth"] <= 4


@pytest.mark.slow
def test_plain_write_follows_all_queued_rows(start_node):
    node = start_node()
    node.client.must(*SCHEMA, "CREATE TABLE seen(count)")
    numbers = itertools.count()
    load_until_late(node, numbers)
    node.client.must("INSERT INTO seen SELECT count(n) FROM t")
    assert node.client.value("SELECT count FROM seen") == next(numbers)


@pytest.mark.slow
@pytest.mark.heavy
def test_large_and_small_senders_keep_their_orders_across_a_kill(start_node):
    """Small requests pass the large ones that wait for admission."""
    node = start_node()
    node.client.must("CREATE TABLE t(sender, n, a DEFAULT (randomblob(16)) UNIQUE)")
    acknowledged = {}

    def send(sender, rows):
        client = node.new_client()
        with contextlib.suppress(OSError, http.client.HTTPException):
            for first in itertools.count(step=rows):
                body = [{"sender": sender, "n": n} for n in range(first, first + rows)]
                assert client.send("POST", "/db/rows/t", json.dumps(body)).status == 200
                acknowledged[sender] = first + rows

    sizes = [10_000, 10_000, 10_000, 500, 1, 1]
    senders = [threading.Thread(target=send, args=each) for each in enumerate(sizes)]
    for each in senders:
        each.start()
    try:
        eventually(lambda: len(acknowledged) == len(sizes) and acknowledged[0] >= 100_000 and
                   node.client.queue_report()["waiting_for_room"], within=120)
    finally:
        node.kill()
        for each in senders:
            each.join()
    node.start()
    assert node.client.queue("[]", "wait", timeout="2m").status == 200
    for sender, rows in enumerate(sizes):
        stored = node.client.column("SELECT n FROM t WHERE sender = ? ORDER BY rowid", sender)
        assert stored == list(range(len(stored)))
        assert len(stored) - acknowledged[sender] in (0, rows)
