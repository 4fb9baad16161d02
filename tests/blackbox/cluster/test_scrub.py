"""POST /scrub and -raft-scrub-int: members compare their databases."""

import os
import re

import pytest

import sqlite_library  # noqa: F401  (before sqlite3)
import sqlite3
from guards import basic, user
from members import INSERT
from node import eventually
from scrubs import NOTHING, scrub

ROWS = 3000


def metric(node, name):
    text = node.client.send("GET", "/metrics").text
    return float(re.search(rf"^{name} (\S+)$", text, re.M)[1])


def fill(client):
    client.must("CREATE TABLE IF NOT EXISTS t(id INTEGER PRIMARY KEY, v)",
                "CREATE INDEX by_v ON t(v)", "CREATE TABLE other(a)",
                "INSERT INTO other VALUES('unchanged')",
                "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n "
                f"WHERE i < {ROWS}) INSERT INTO t(v) SELECT 'value ' || i || '.' FROM n")


def add_row(path):
    database = sqlite3.connect(path)
    database.execute("INSERT INTO t(v) VALUES('only here')")
    database.commit()
    database.execute("PRAGMA wal_checkpoint(TRUNCATE)")
    database.close()


def change_other(path):
    database = sqlite3.connect(path)
    database.execute("UPDATE other SET a = 'changed'")
    database.commit()
    database.execute("PRAGMA wal_checkpoint(TRUNCATE)")
    database.close()


def change_byte(find):
    """Of a value that is in the table and in its index; `find` picks one of the two places."""
    def change(path):
        content = bytearray(path.read_bytes())
        content[getattr(content, find)(b"value 1234.") + 6] ^= 1
        path.write_bytes(content)
    return change


def change_behind_its_back(node, change):
    """As a failing disk does it, so that the file's time shows nothing."""
    assert node.stop() == 0, node.log()
    before = (node.data / "db.sqlite").stat()
    change(node.data / "db.sqlite")
    os.utime(node.data / "db.sqlite", ns=(before.st_atime_ns, before.st_mtime_ns))
    node.start()


def content_of(node):
    return node.client.query(["SELECT count(*), sum(id), group_concat(v) FROM t",
                              "SELECT count(*) FROM t INDEXED BY by_v WHERE v LIKE 'v%'",
                              "PRAGMA integrity_check"], level="none").results


def replacements(node):
    return node.client.status("store.scrub.replacements")


@pytest.mark.quick
def test_scrub_of_equal_members_finds_nothing(trio):
    fill(trio.leader().client)
    for node in trio:
        assert scrub(node) == NOTHING
    status = trio.leader().client.status("store.scrub")
    assert (status["running"], status["runs"], status["unfinished_runs"]) == (False, 3, 0)
    assert all(replacements(node) == 0 for node in trio)


@pytest.mark.parametrize("change", [add_row, change_byte("find"), change_byte("rfind")],
                         ids=["a row", "a byte", "another byte"])
def test_different_follower_replaces_its_database(trio, change):
    fill(trio.leader().client)
    trio.wait_until_equal()
    right = content_of(trio.leader())
    follower = trio.followers()[0]
    change_behind_its_back(follower, change)
    assert content_of(follower) != right
    name = follower.client.status("store.node_id")
    assert scrub(trio.leader())["differing"] == {name: ["t"]}
    eventually(lambda: metric(follower, "rqlite_database_differences_total") == 1)
    assert follower.rows("linearizable") == ROWS
    eventually(lambda: replacements(follower) == 1)
    assert content_of(follower) == right
    follower.await_log("tables that differ from those of the other members: t")
    assert metric(follower, "rqlite_database_differences_total") == 1
    assert metric(follower, "rqlite_database_replacements_total") == 1
    assert metric(follower, "rqlite_database_differs") == 0
    # It goes on as a member like others.
    trio.leader().client.must([INSERT, "later"])
    trio.wait_until_equal()
    assert scrub(trio.leader()) == NOTHING
    follower.restart()
    assert follower.rows() == ROWS + 1


def test_different_leader_transfers_leadership_and_replaces_its_database(trio):
    fill(trio.leader().client)
    trio.wait_until_equal()
    wrong = trio.followers()[0]
    change_behind_its_back(wrong, add_row)
    right = content_of(trio.leader())
    name = wrong.client.status("store.node_id")
    eventually(lambda: trio.leader() is wrong or not trio.leader().client.send(
        "POST", "/leader?wait", {"id": name}, {"Content-Type": "application/json"}))
    assert scrub(wrong)["differing"] == {name: ["t"]}
    eventually(lambda: replacements(wrong) == 1)
    assert trio.leader() is not wrong
    assert content_of(wrong) == right


def test_leader_and_read_only_node_with_different_damage_are_both_repaired(trio, make_member):
    fill(trio.leader().client)
    reader = make_member("-raft-non-voter", first=trio.leader())
    reader.start()
    trio.wait_until_equal()
    eventually(lambda: reader.rows() == ROWS)
    right = content_of(trio.leader())
    wrong = trio.leader()
    change_behind_its_back(reader, change_other)
    change_behind_its_back(wrong, add_row)
    name = wrong.client.status("store.node_id")
    eventually(lambda: trio.leader() is wrong or not trio.leader().client.send(
        "POST", "/leader?wait", {"id": name}, {"Content-Type": "application/json"}))
    assert scrub(wrong)["differing"] == {name: ["t"],
                                         reader.client.status("store.node_id"): ["other"]}
    eventually(lambda: replacements(wrong) == replacements(reader) == 1)
    for node in (wrong, reader):
        assert content_of(node) == right
        assert node.client.query(["SELECT a FROM other"],
                                 level="none").results[0]["values"] == [["unchanged"]]


@pytest.mark.quick
def test_difference_between_two_members_is_only_reported(make_member):
    first = make_member()
    first.start()
    second = make_member(first=first)
    second.start()
    fill(first.client)
    make_member.all.wait_until_equal()
    change_behind_its_back(second, add_row)
    found = scrub(first)
    assert (found["differing"], found["disputed"]) == ({}, ["t"])
    make_member.all.leader().await_log("no majority says which is right")


def test_scrub_of_single_node_finds_damage(node):
    fill(node.client)
    assert scrub(node) == NOTHING
    change_behind_its_back(node, change_byte("rfind"))
    found = scrub(node)
    assert list(found["damaged"]) == ["t"]
    node.await_log("SQLite finds table t corrupt")
    assert node.client.value("SELECT count(*) FROM other") == 1  # it goes on


def test_scrub_runs_on_schedule(start_node):
    node = start_node("-raft-scrub-int", "1s", "-auto-optimize-int", "0")
    eventually(lambda: node.client.status("store.scrub.runs") >= 2)
    assert set(node.client.status("store.auto_scrub")) == {"next_scrub_after", "last_scrub"}
    assert start_node("-raft-scrub-int", "0").client.status("store.auto_scrub") == {}


def test_scrub_needs_permission(start_guarded):
    node = start_guarded(user("ann", "leader-ops"), user("bob", "status", "query", "execute"))
    assert node.client.send("POST", "/scrub", headers=basic("ann", "pw")).status == 200
    assert node.client.send("POST", "/scrub", headers=basic("bob", "pw")).status == 401
    assert node.client.send("GET", "/scrub", headers=basic("ann", "pw")).status == 405
