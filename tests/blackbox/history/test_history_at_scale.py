"""Past states of a large database. Runs only with RQLITE_AT_SCALE=1, and needs 25 GB of disk."""

import os
import random
import time

import pytest

from past import await_recording, write

pytestmark = pytest.mark.skipif(not os.environ.get("RQLITE_AT_SCALE"), reason="RQLITE_AT_SCALE is not set")

ROWS = 10_000_000  # of 1 KB


def update_scattered_rows(node, ids, value):
    for begin in range(0, len(ids), 1000):
        last = write(node, *(["UPDATE t SET v = ? WHERE id = ?", value, each] for each in ids[begin:][:1000]))
    return last


def test_past_state_of_ten_gigabytes_opens_in_little_memory(start_node):
    node = start_node("-history", "0")
    node.client = node.new_client(timeout=600)
    write(node, "CREATE TABLE t (id INTEGER PRIMARY KEY, v, body)")
    for _ in range(100):
        write(node, f"WITH i(n) AS (VALUES (1) UNION ALL SELECT n + 1 FROM i LIMIT {ROWS // 100}) "
                    "INSERT INTO t SELECT NULL, 0, randomblob(990) FROM i")
    assert node.stop() == 0
    assert (node.data / "db.sqlite").stat().st_size > 10e9

    # History begins only now, so that the base is the whole file, with many old pages to put back.
    node.flags = ()
    node.start()
    await_recording(node)
    node.client = node.new_client(timeout=600)
    ids = random.Random(1).sample(range(1, ROWS), 50_000)
    wanted = update_scattered_rows(node, ids, 1)
    update_scattered_rows(node, ids, 2)
    assert node.client.send("POST", "/snapshot").status in (200, 204)

    began, before = time.monotonic(), node.peak_mebibytes()
    reply = node.client.query([f"SELECT sum(v) FROM t WHERE id IN ({str(ids)[1:-1]})"], at=wanted)
    print(f"{time.monotonic() - began:.0f} s; peak {before} MiB before, {node.peak_mebibytes()} MiB after")
    assert reply.results[0]["values"] == [[len(ids)]], reply.text
    assert node.peak_mebibytes() < before + 100
