"""For libSQL's clients, PRAGMA foreign_keys=OFF inside a transaction applies to DROP TABLE."""

import pytest
from conftest import EMPTY_DATABASE, start_trio

from protocols.hrana_socket import HranaSocket
from protocols.streams import Stream, Transaction, atomic, batch
from scrubs import NOTHING, scrub

OFF, ON, DROP = "PRAGMA foreign_keys=OFF", "PRAGMA foreign_keys=ON", "DROP TABLE parent"
SCHEMA = [
    "CREATE TABLE parent(id INTEGER PRIMARY KEY)", "INSERT INTO parent VALUES(1), (2)",
    "CREATE TABLE child(id INTEGER PRIMARY KEY, p REFERENCES parent ON DELETE CASCADE)",
    "CREATE TABLE grandchild(c REFERENCES child ON DELETE CASCADE)",
    "CREATE TABLE nulled(p REFERENCES parent ON DELETE SET NULL)",
    "CREATE TABLE defaulted(p DEFAULT NULL REFERENCES parent ON DELETE SET DEFAULT)",
    "INSERT INTO child VALUES(1, 1)",
    *[f"INSERT INTO {table} VALUES(1)" for table in ("grandchild", "nulled", "defaulted")]]
COUNTS = "SELECT " + ", ".join(f"(SELECT count({key}) FROM {table})" for table, key in (
    ("child", "p"), ("grandchild", "c"), ("nulled", "p"), ("defaulted", "p")))
KEPT, LOST = [1, 1, 1, 1], [0, 0, 0, 0]


def rebuild(table, columns):
    return [f"CREATE TABLE new({columns})", f"INSERT INTO new SELECT * FROM {table}", f"DROP TABLE {table}",
            f"ALTER TABLE new RENAME TO {table}"]


REBUILD = rebuild("parent", "id INTEGER PRIMARY KEY CHECK(id > 0)")
# The statements of a transaction, and the counts after it.
CASES = [
    ([OFF, *REBUILD, ON], KEPT),
    ([OFF, *REBUILD, "INSERT INTO child VALUES(2, 2)"], [2, 1, 1, 1]),
    ([OFF, *REBUILD, "ALTER TABLE child ADD note"], KEPT),
    ([OFF, *REBUILD, *rebuild("child", "id INTEGER PRIMARY KEY, p REFERENCES parent")], KEPT),
    (["SAVEPOINT a", OFF, DROP, "ROLLBACK TO a", "RELEASE a", DROP], KEPT),
    ([OFF, DROP, "DROP TABLE child", "CREATE TABLE child(p)"], [0, 1, 1, 1]),
    # drizzle-kit writes the PRAGMAs only around its first rebuild.
    ([OFF, *REBUILD, ON, *REBUILD], KEPT),
    ([OFF, ON, DROP], LOST),
    ([OFF, *REBUILD, ON, DROP, SCHEMA[0]], LOST),
    # The children of a table that was dropped before the ON do not stop the commit.
    ([OFF, DROP, ON, "CREATE TABLE other(a)", "DROP TABLE other"], KEPT),
    ([OFF, ON, *REBUILD, "CREATE INDEX i ON child(p)", "ANALYZE", DROP], LOST),
    ([OFF, ON, "CREATE TABLE other(a)", OFF, ON, DROP], LOST),
    ([OFF, ON, "SAVEPOINT a", REBUILD[0], "ROLLBACK TO a", DROP], LOST),
    ([OFF, DROP, ON, "DROP TABLE child",
      "DROP TABLE grandchild", "CREATE TABLE child(p)", "CREATE TABLE grandchild(c)"], [0, 0, 1, 1]),
    ([OFF, ON, "PRAGMA legacy_alter_table=ON", "ALTER TABLE parent RENAME TO old", "DELETE FROM old"], LOST),
    ([OFF, ON, *REBUILD[:2], "CREATE TABLE scratch(a)", "DROP TABLE scratch", *REBUILD[2:]], KEPT),
    ([ON, DROP], LOST),
    ([DROP, OFF], LOST),
    ([OFF, *REBUILD, "DELETE FROM parent"], LOST),
]


def run_sequence(stream, statements):
    stream.response({"type": "sequence", "sql": ";".join(statements)})


def by_calls(node, statements):
    Stream(node).must("BEGIN IMMEDIATE", *statements, "COMMIT")


def by_savepoint(node, statements):
    Stream(node).must("SAVEPOINT whole", *statements, "RELEASE whole")


def by_socket(node, statements):
    socket = HranaSocket(node).start()
    for sql in ("BEGIN", *statements, "COMMIT"):
        socket.rows(sql)
    socket.disconnect()


def by_atomic_batch(node, statements):
    assert set(Stream(node).outcomes(atomic(*statements))[:-1]) == {"ok"}


def by_plain_batch(node, statements):
    assert set(Stream(node).outcomes(batch("BEGIN", *statements, "COMMIT"))) == {"ok"}


def by_sequence(node, statements):
    run_sequence(Stream(node), ["BEGIN", *statements, "COMMIT"])


def by_sequence_in_transaction(node, statements):
    stream = Stream(node)
    stream.must("BEGIN")
    run_sequence(stream, [*statements, "COMMIT"])


WAYS = [by_calls, by_savepoint, by_socket, by_atomic_batch, by_plain_batch, by_sequence,
        by_sequence_in_transaction]


def start_over(node):
    assert node.client.send("POST", "/db/load", EMPTY_DATABASE).status == 200
    node.client.must(*SCHEMA)


def counts(node):
    return node.client.rows(COUNTS)[0]


@pytest.fixture
def family(start_node):
    node = start_node("-fk")
    node.client.must(*SCHEMA)
    return node


@pytest.mark.parametrize("way", WAYS)
def test_late_pragma_applies_to_drop_table_and_to_nothing_else(family, way):
    for statements, expected in CASES:
        way(family, statements)
        assert counts(family) == expected, statements
        start_over(family)


def test_transaction_sees_the_kept_rows_and_still_enforces_its_keys(family):
    stream = Stream(family)
    stream.must("BEGIN", OFF, *REBUILD)
    assert (stream.rows(COUNTS), stream.rows("PRAGMA foreign_keys")) == ([KEPT], [[1]])
    assert stream.code("INSERT INTO child VALUES(2, 7)") == "SQLITE_CONSTRAINT"


@pytest.mark.parametrize("begin, commit", [("BEGIN", "COMMIT"), ("SAVEPOINT s", "RELEASE s")])
def test_parent_that_is_dropped_after_on_leaves_no_orphans(family, begin, commit):
    stream = Stream(family)
    stream.must(begin, OFF, ON, REBUILD[0], DROP)
    assert stream.code(commit) == "SQLITE_CONSTRAINT"
    stream.must("ROLLBACK")
    assert counts(family) == KEPT
    children = ["DROP TABLE child", "DROP TABLE grandchild", "DROP TABLE nulled"]
    Stream(family).must(begin, OFF, ON, REBUILD[0], "UPDATE defaulted SET p = NULL", DROP, *children, commit)


def test_parent_that_is_emptied_by_a_rebuild_after_on_leaves_no_orphans(family):
    stream = Stream(family)
    stream.must("BEGIN", OFF, ON, REBUILD[0], *REBUILD[2:])
    assert stream.code("COMMIT") == "SQLITE_CONSTRAINT"


def test_rebuild_with_deferred_keys_keeps_an_old_orphan(family):
    Stream(family).must(OFF, "INSERT INTO child VALUES(2, 7)")
    by_calls(family, ["PRAGMA defer_foreign_keys=ON", OFF,
                      *rebuild("child", "id INTEGER PRIMARY KEY, p REFERENCES parent"), ON])
    assert counts(family) == [2, 1, 1, 1]


def test_on_beside_other_statements_ends_the_off_that_a_socket_inherits(start_node):
    socket = HranaSocket(start_node("-fk")).start()
    for number, statements in enumerate([[OFF], [ON, "SELECT 1"], ["PRAGMA foreign_keys"]], 10):
        socket.must("open_stream", stream_id=number)
        rows = [socket.rows(sql, stream=number) for sql in statements]
        socket.must("close_stream", stream_id=number)
    assert rows == [[[1]]]
    socket.disconnect()


def test_orphan_of_a_concurrent_write_fails_the_commit(family):
    family.client.must("DELETE FROM parent", SCHEMA[1])
    stream = Stream(family)
    stream.must("BEGIN", OFF, ON, REBUILD[0], DROP)
    family.client.must("INSERT INTO child VALUES(1, 1)")
    assert stream.code("COMMIT") == "STREAM_EXPIRED"
    assert family.client.rows("SELECT count(*) FROM parent") == [[2]]


def test_rebuild_that_renames_first_keeps_the_references(family):
    by_calls(family, [OFF, "PRAGMA legacy_alter_table=ON", "ALTER TABLE parent RENAME TO old",
                      SCHEMA[0], "INSERT INTO parent SELECT * FROM old", "DROP TABLE old"])
    assert counts(family) == KEPT
    Stream(family).must("INSERT INTO child VALUES(2, 2)")


@pytest.mark.parametrize("end", ["COMMIT", "ROLLBACK"])
def test_late_pragma_ends_with_its_transaction(family, end):
    first = ["BEGIN", OFF, *REBUILD, end]
    for run in (lambda stream, statements: stream.must(*statements), run_sequence):
        for later in ([DROP], ["BEGIN", DROP, "COMMIT"]):
            run(Stream(family), first + later)
            assert counts(family) == LOST, later
            start_over(family)


def test_late_pragma_does_not_reach_other_streams(family):
    Stream(family).must("BEGIN", OFF)
    by_calls(family, [DROP])
    assert counts(family) == LOST


def test_other_protocols_ignore_a_late_pragma_as_sqlite_does(family):
    assert '"error"' not in family.client.send("POST", "/db/script", ["BEGIN", OFF, DROP, "COMMIT"]).text
    assert counts(family) == LOST
    start_over(family)
    assert Transaction(family, OFF, DROP).commit().status == 200
    assert counts(family) == LOST


def test_all_members_keep_the_rows_also_after_a_restart(make_member):
    leader, follower, other = cluster = start_trio(make_member, "-fk")
    leader.client.must(*SCHEMA)
    for way in WAYS:
        way(follower, [OFF, *REBUILD])
    other.kill()
    other.start()
    cluster.wait_until_equal()
    for member in cluster:
        assert member.client.query([COUNTS], level="none").results[0]["values"] == [KEPT]
    assert scrub(leader).items() >= NOTHING.items()


@pytest.mark.parametrize("parked", ["TEMP TABLE parked", "TABLE temp.parked"])
def test_temporary_table_needs_a_transaction(node, parked):
    stream, create = Stream(node), f"CREATE {parked} AS SELECT * FROM parent"
    stream.must(*SCHEMA[:2])
    for request in (create, {"type": "sequence", "sql": create}):
        assert "within one transaction or script" in stream.error(request)["message"]
    stream.must("BEGIN", create, DROP, SCHEMA[0], "INSERT INTO parent SELECT * FROM parked", "COMMIT")
    assert stream.rows("SELECT id FROM parent") == [[1], [2]]
