"""A large mistake stays readable, whatever becomes of its undo."""

from contextlib import closing

import pytest

import sqlite_library  # noqa: F401  (before sqlite3)
import sqlite3
from disk import mount_small, unmount
from past import await_recording, get, write

pytestmark = pytest.mark.slow

MISTAKES = ["DROP TABLE products", "UPDATE products SET price = 7"]
TOTAL = "SELECT sum(price) FROM products"


@pytest.fixture
def disk(home):
    mount_small(home / "disk", 820)
    yield home / "disk"
    unmount(home / "disk")


def fill(node, rows, text="zeroblob(4000)"):
    """Each row takes a page."""
    await_recording(node)
    write(node, "CREATE TABLE products(id INTEGER PRIMARY KEY, price, text)",
          f"WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT {rows}) "
          f"INSERT INTO products SELECT i, 2, {text} FROM n")
    node.restart()  # begins an interval


def losses(node):
    return node.client.status("history.shrinks") + node.client.status("history.discards")


@pytest.mark.parametrize("sql", MISTAKES)
def test_fifth_of_the_disk_can_be_downloaded_after_its_undo_is_refused(start_node, disk, home, sql):
    node = start_node(directory=disk / "node")
    fill(node, 40_000)
    mistake = write(node, sql)
    reply = node.client.send("POST", f"/db/undo/{mistake}")
    assert reply.status == 507 and f"/db/backup?before={mistake}" in reply.text, reply.text
    assert "undo" not in get(node, "/db/history").text
    node.client.send("POST", "/snapshot")
    backup = get(node, "/db/backup", before=mistake)
    assert backup.status == 200, backup.text
    (home / "past").write_bytes(backup.body)
    with closing(sqlite3.connect(home / "past")) as past:
        assert past.execute(TOTAL).fetchall() == [(80_000,)]
    assert losses(node) == 0


@pytest.mark.parametrize("sql", MISTAKES)
def test_undo_that_just_fits_leaves_history(start_node, disk, sql):
    node = start_node(directory=disk / "node")
    fill(node, 18_000, "randomblob(4000)")
    mistake = write(node, sql)
    reply = node.client.send("POST", f"/db/undo/{mistake}")
    assert reply.status == 200, reply.text
    node.client.send("POST", "/snapshot")
    assert node.client.rows(TOTAL) == [[36_000]] and losses(node) == 0


def test_undo_that_exceeds_the_budget_leaves_history(start_node):
    node = start_node("-history-size", "2000000")
    fill(node, 1000, "randomblob(4000)")
    mistake = write(node, "DROP TABLE products")
    assert node.client.send("POST", f"/db/undo/{mistake}").status == 200
    node.client.send("POST", "/snapshot")
    assert node.client.rows(TOTAL) == [[2000]]
    assert get(node, "/db/query", q=TOTAL, before=mistake).results[0]["values"] == [[2000]]
    assert losses(node) == 0
