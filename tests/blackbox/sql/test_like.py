"""LIKE and GLOB compare the bytes of a BLOB from cluster level 9 on. Stored results follow that change."""

import pytest
from conftest import start_trio

from node import eventually
from past import await_recording, write
from scrubs import NOTHING, scrub

HELD = ("-cluster-level-max", "8")
SCHEMA = [
    "CREATE TABLE messages(id INTEGER PRIMARY KEY, payload, is_kept AS (payload LIKE 'keep%') STORED,"
    " is_short AS (payload GLOB '????'))",
    "CREATE INDEX kept ON messages(id) WHERE payload LIKE 'keep%'",
    "CREATE INDEX by_stored ON messages(is_kept)",
    "CREATE INDEX by_virtual ON messages(is_short)",
    "CREATE TABLE updates(id)",
    "CREATE TRIGGER note AFTER UPDATE ON messages BEGIN INSERT INTO updates VALUES(new.id); END",
    "INSERT INTO messages(payload) VALUES(CAST('keep' AS BLOB)), ('keep it'), (CAST('drop it' AS BLOB))"]
STORED_RESULTS = """SELECT
    (SELECT group_concat(id) FROM messages INDEXED BY kept WHERE payload LIKE 'keep%'),
    (SELECT group_concat(id) FROM messages NOT INDEXED WHERE is_kept = 1),
    (SELECT group_concat(id) FROM messages INDEXED BY by_stored WHERE is_kept = 1),
    (SELECT group_concat(id) FROM messages INDEXED BY by_virtual WHERE is_short = 1),
    (SELECT count(*) FROM updates)"""
OLD, NEW = [["2", "2", "2", None, 0]], [["1,2", "1,2", "1,2", "1", 0]]


def raise_level(*nodes):
    for node in nodes:
        node.flags = tuple(flag for flag in node.flags if flag not in HELD)
        node.restart()
    eventually(lambda: all(node.client.status("store.level") == 9 for node in nodes))


def check(node, results):
    assert node.client.rows(STORED_RESULTS) == results
    assert node.client.column("PRAGMA integrity_check") == ["ok"]


@pytest.mark.parametrize(("flags", "ids"), [((), [1, 2]), (HELD, [2])])
@pytest.mark.parametrize("condition",
                         ["LIKE 'keep%'", "GLOB 'keep*'", "LIKE CAST('keep%' AS BLOB) OR id = 2"])
@pytest.mark.parametrize("collation", ["BINARY", "NOCASE"])
def test_reads_and_writes_agree_with_and_without_an_index(start_node, flags, ids, condition, collation):
    client = start_node(*flags).client
    client.must("CREATE TABLE t(id INTEGER PRIMARY KEY, payload TEXT)",
                f"CREATE INDEX i ON t(payload COLLATE {collation})",
                "INSERT INTO t(payload) VALUES(CAST('keep' AS BLOB)), ('keep'), (CAST('drop' AS BLOB))")
    assert sorted(client.column(f"SELECT id FROM t WHERE payload {condition}")) == ids
    client.must(f"DELETE FROM t WHERE NOT (payload {condition})")
    assert client.column("SELECT id FROM t ORDER BY id") == ids


def test_raise_computes_the_stored_results_again_and_history_replays_across_it(start_node):
    node = start_node(*HELD)
    await_recording(node)
    before = write(node, *SCHEMA)
    check(node, OLD)
    raise_level(node)
    check(node, NEW)
    after = write(node, "DELETE FROM messages WHERE is_kept = 1 AND payload LIKE 'keep'")
    node.client.must("DELETE FROM messages")
    kept = "SELECT id, is_kept FROM messages ORDER BY id"
    assert node.client.query([kept], at=before).results[0]["values"] == [[1, 0], [2, 1], [3, 0]]
    assert node.client.query([STORED_RESULTS], at=before).results[0]["values"] == OLD
    by_scan = "SELECT id FROM messages NOT INDEXED WHERE payload LIKE 'keep%'"
    assert node.client.query([by_scan], at=before).results[0]["values"] == [[2]]
    assert node.client.query([kept], at=after).results[0]["values"] == [[2, 1], [3, 0]]


def test_members_stay_equal_through_the_raise_and_a_crash(make_member):
    nodes = start_trio(make_member, *HELD)
    nodes[0].client.must(*SCHEMA)
    raise_level(*nodes)
    nodes[1].kill()
    nodes[1].start()
    nodes.wait_until_equal()
    for node in nodes:
        assert node.client.query([STORED_RESULTS], level="none").results[0]["values"] == NEW
    assert scrub(nodes.leader()) == NOTHING


@pytest.mark.parametrize(("source", "target", "results"),
                         [(HELD, (), NEW), ((), HELD, OLD), (HELD, HELD, OLD)])
def test_loaded_file_gets_the_results_of_the_clusters_level(start_node, source, target, results):
    old = start_node(*source)
    old.client.must(*SCHEMA)
    node = start_node(*target)
    reply = node.client.send("POST", "/db/load", old.client.send("GET", "/db/backup").body)
    assert reply.status == 200 and "error" not in reply.text, reply.text
    check(node, results)


def test_table_whose_new_results_are_not_unique_is_named_and_stops_no_other(start_node):
    node = start_node(*HELD)
    node.client.must("CREATE TABLE accounts(name, kind)",
                     "CREATE UNIQUE INDEX one_admin ON accounts(kind) WHERE name LIKE 'admin%'",
                     "INSERT INTO accounts VALUES('admin', 1), (CAST('admin' AS BLOB), 1)", *SCHEMA)
    backup = node.client.send("GET", "/db/backup").body
    raise_level(node)
    assert "the table accounts keep their old results: UNIQUE constraint failed" in node.log()
    assert node.client.rows(STORED_RESULTS) == NEW
    assert node.client.value("SELECT count(*) FROM accounts") == 2
    assert "for the table accounts" in node.client.send("POST", "/db/load", backup).text
