"""No read lets the WAL fill a disk of 80 MB."""

from collections import deque

import pytest

from other_program import OtherProgram
from slow_readers import SlowReader

DOWNLOAD = "/db/query?q=SELECT+*,zeroblob(3000)+FROM+devices"


@pytest.fixture
def node(start_node, small_disk):
    node = start_node(directory=small_disk / "node")
    node.client.must("CREATE TABLE devices(id INTEGER PRIMARY KEY, seen, config)",
                     "INSERT INTO devices SELECT value, 0, zeroblob(3000) FROM generate_series(1, 2000)")
    return node


def report(turn):
    """Writes 1 MB to the WAL."""
    return ["UPDATE devices SET seen = seen + 1 WHERE id % 8 = ?", turn % 8]


@pytest.mark.slow
@pytest.mark.parametrize("path", [DOWNLOAD, "/db/backup?fmt=sql"], ids=["query", "dump"])
def test_stalled_download_is_cut_off(node, path):
    download = SlowReader(node, path)
    for turn in range(120):
        node.client.must(report(turn))
    assert not download.rest().endswith(b"\r\n0\r\n\r\n")
    assert node.client.rows("SELECT min(seen), max(seen) FROM devices") == [[15, 15]]


@pytest.mark.slow
def test_downloads_that_always_overlap_make_way(node):
    downloads = deque()
    for turn in range(120):
        if turn % 2 == 0:
            downloads.append(SlowReader(node, DOWNLOAD))
        if len(downloads) > 2:
            downloads.popleft().socket.close()
        node.client.must(report(turn))
    assert node.client.rows("SELECT min(seen), max(seen) FROM devices") == [[15, 15]]
    assert "moved to new database files" not in node.log()


@pytest.mark.slow
def test_database_moves_away_from_the_read_of_another_program(node):
    program = OtherProgram(node)
    program.run("BEGIN")
    program.run("SELECT count(*) FROM devices")
    for turn in range(32):
        node.client.must(report(turn))
    node.await_log("moved to new database files")
    assert program.run("SELECT max(seen) FROM devices") == "[(0,)]"
    program.close()
    assert node.client.rows("SELECT min(seen), max(seen) FROM devices") == [[4, 4]]
