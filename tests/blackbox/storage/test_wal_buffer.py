"""Under a light load the end of the WAL is in memory. Other programs still read the right rows."""

import signal

import pytest

from figures import metrics, value
from node import eventually
from other_program import OtherProgram

COUNTED = "SELECT min(n), max(n) FROM t"
PAGES = 100


def reasons_for_off(node):
    samples = metrics(node)["rqlite_wal_buffer_off"].samples
    return [dict(each.labels)["reason"] for each in samples if each.value]


def count(node):
    """Changes every page of the table."""
    node.client.must("UPDATE t SET n = n + 1")


def begin(node):
    """Leaves 0 in the snapshot, 1 in the WAL's file, and 2 in its buffer."""
    node.client.must(f"CREATE TABLE t AS SELECT 0 AS n, zeroblob(3000) FROM generate_series(1, {PAGES})")
    assert node.client.send("POST", "/snapshot").status == 200
    count(node)
    eventually(lambda: not reasons_for_off(node))
    count(node)


@pytest.mark.parametrize("wrapper", [[], ["prlimit", f"--data={256 << 20}"]], ids=["ample", "small"])
def test_old_versions_of_pages_never_reach_the_file(make_node, wrapper):
    node = make_node()
    node.wrapper = wrapper
    node.start()
    begin(node)
    before = node.bytes_written()
    for compactions in (1, 2):
        for _ in range(12):
            count(node)
        eventually(lambda least=compactions: value(node, "rqlite_wal_compactions_total") >= least)
    assert node.bytes_written() - before < PAGES * 4096
    node.kill()
    node.start()
    assert node.client.rows(COUNTED) == [[26, 26]]


def test_program_gets_current_rows_and_turns_the_buffer_off_while_it_stays(node):
    begin(node)
    program = OtherProgram(node)
    assert program.run(COUNTED) == "[(2, 2)]"
    count(node)
    assert program.run(COUNTED) == "[(3, 3)]"
    assert reasons_for_off(node) == ["other_program"]
    program.close()
    eventually(lambda: not reasons_for_off(node))


def test_program_gets_current_rows_during_a_long_write(node):
    begin(node)
    with node.connect() as connection:
        body = b'["INSERT INTO t(n) SELECT max(value) FROM generate_series(1, 9000000000000)"]'
        connection.sendall(b"POST /db/execute HTTP/1.1\r\nHost: x\r\nContent-Length: %d\r\n\r\n%s"
                           % (len(body), body))
        eventually(lambda: "generate_series" in node.client.send("GET", "/activity").text)
        program = OtherProgram(node)
        assert program.run(COUNTED) == "[(2, 2)]"
        program.close()
        node.kill()


def test_program_that_waits_for_a_node_that_dies_reads_the_last_snapshot(node):
    begin(node)
    node.signal(signal.SIGSTOP)
    program = OtherProgram(node)
    program.send(COUNTED)
    eventually(program.has_file_locked)
    node.kill()
    assert program.receive() == "[(0, 0)]"
    program.close()
    node.start()
    assert node.client.rows(COUNTED) == [[2, 2]]


def test_load_replaces_a_database_whose_wal_is_in_memory(node):
    begin(node)
    backup = node.client.send("GET", "/db/backup").body
    count(node)
    eventually(lambda: not reasons_for_off(node))
    count(node)
    assert node.client.send("POST", "/db/load", backup).status == 200
    count(node)
    eventually(lambda: not reasons_for_off(node))
    count(node)
    program = OtherProgram(node)
    assert program.run(COUNTED) == "[(4, 4)]"
    program.close()
