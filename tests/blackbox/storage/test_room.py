"""A statement that needs more room than the disk has harms no other."""

import time

import pytest

from disk import MEBI, Ballast
from node import eventually

ROWS = 4000
# Of 1,000 characters each, which become 3,000.
CHANGE = f"UPDATE t SET v = v || hex(zeroblob(1000)) WHERE id <= {ROWS}"
CONTENT = f"SELECT sum(length(v)) FROM t WHERE id <= {ROWS}"


@pytest.fixture
def ballast(small_disk):
    return Ballast(small_disk)


@pytest.fixture
def node(start_node, small_disk, ballast):
    node = start_node(directory=small_disk / "node")
    node.client.must("CREATE TABLE t(id INTEGER PRIMARY KEY, v)",
                     f"WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT {ROWS}) "
                     "INSERT INTO t SELECT i, hex(zeroblob(500)) FROM n",
                     "INSERT INTO t(v) VALUES('not so small')")
    node.client.send("POST", "/snapshot")
    ballast.fill(6 * MEBI)
    time.sleep(0.2)  # how often the node looks
    return node


def test_write_larger_than_disk_space_fails_and_node_continues(node, ballast):
    assert "disk is full" in node.client.execute([CHANGE]).text
    node.client.must(f"UPDATE t SET v = 'smaller' WHERE id = {ROWS + 1}")
    node.kill()
    node.start()
    assert node.client.rows(f"SELECT v FROM t WHERE id = {ROWS + 1}") == [["smaller"]]
    assert node.client.rows(CONTENT) == [[1000 * ROWS]]
    ballast.drop()
    eventually(lambda: "error" not in node.client.execute([CHANGE]).text, every=0.3)
    assert node.client.rows(CONTENT) == [[3000 * ROWS]]


def test_queued_write_larger_than_disk_space_waits_and_is_not_overtaken(node, ballast):
    assert node.client.queue([CHANGE]).status == 200
    assert "disk is full" in node.client.execute(["INSERT INTO t(v) VALUES('small')"]).text
    assert node.client.rows(CONTENT) == [[1000 * ROWS]]
    ballast.drop()
    eventually(lambda: node.client.rows(CONTENT) == [[3000 * ROWS]], every=0.1)
    assert node.client.queue_report()["dead_letters"] == 0


def test_vacuum_without_disk_space_fails(node, ballast):
    ballast.drop()
    ballast.fill(3 * MEBI)
    time.sleep(0.2)  # how often the node looks
    reply = node.client.execute(["/* tidy */ VACUUM"])
    assert "disk is full: the request needs more space" in reply.text
    node.client.must("DELETE FROM t WHERE id = 1")
    ballast.drop()
    eventually(lambda: "error" not in node.client.execute(["VACUUM"]).text, every=0.3)
