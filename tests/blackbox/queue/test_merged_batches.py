"""Under scattered writes, the queue merges its batches."""

import itertools
import re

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


def has_merged(node):
    """Without merging, at most four flushed batches are not applied yet."""
    text = node.client.send("GET", "/metrics").text
    flushed, applied = (sum(map(float, re.findall(rf"^rqlite_queue_{name}_total\S* (\S+)", text, re.M)))
                        for name in ("flushes", "batches"))
    return flushed > applied + 4


@pytest.mark.parametrize("end", ["kill", "stop"])
@pytest.mark.slow
def test_merged_requests_are_stored_once_and_in_order(start_node, end):
    node = start_node()
    node.client.must(*SCHEMA)
    numbers = itertools.count()
    with node.connect() as connection:
        eventually(lambda: queue_burst(connection, numbers) or has_merged(node), within=60, every=0)
        queue_burst(connection, numbers)
    getattr(node, end)()
    node.start()
    node.client.must("DELETE FROM t WHERE n IS NULL")
    assert node.client.column("SELECT n FROM t ORDER BY rowid") == list(range(next(numbers)))


@pytest.mark.slow
def test_flag_for_the_queue_keeps_its_batches(start_node):
    node = start_node("-write-queue-batch-size", "128")
    node.client.must(*SCHEMA)
    numbers = itertools.count()
    with node.connect() as connection:
        for _ in range(50):
            queue_burst(connection, numbers)
    assert not has_merged(node)
