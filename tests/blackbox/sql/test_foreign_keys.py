"""How long a client's PRAGMA foreign_keys lasts, and what libSQL's clients get without one."""

import pytest
from conftest import start_trio

from node import eventually
from protocols.hrana_socket import HranaSocket
from protocols.streams import Stream, atomic

SCHEMA = ["CREATE TABLE users(id INTEGER PRIMARY KEY)",
          "CREATE TABLE messages(user REFERENCES users ON DELETE CASCADE)"]
ORPHAN = "INSERT INTO messages VALUES(99)"
OFF, ON = "PRAGMA foreign_keys=OFF", "PRAGMA foreign_keys=ON"
ENFORCED_AGAIN = "foreign keys are enforced again"


def refuses_orphans(node):
    return "FOREIGN KEY" in node.client.execute([ORPHAN]).text


def hand_over(nodes, to):
    target = {"id": to.flags[1]}
    headers = {"Content-Type": "application/json"}
    eventually(lambda: nodes.leader() is to
               or to.client.send("POST", "/leader?wait", target, headers).status == 200)
    eventually(lambda: nodes.leader() is to)


@pytest.mark.parametrize("end", ["stop", "kill"])
def test_off_lasts_until_a_restart_with_the_flag(start_node, end):
    node = start_node("-fk")
    node.client.must(*SCHEMA, OFF)
    assert not refuses_orphans(node)
    getattr(node, end)()
    node.start()
    assert refuses_orphans(node)
    assert node.client.value("PRAGMA foreign_keys") == 1
    node.client.must(OFF)
    assert not refuses_orphans(node)
    node.client.must(ON)
    node.flags = ()
    node.restart()
    assert not refuses_orphans(node)


def test_on_outlasts_a_restart_without_the_flag(start_node):
    node = start_node()
    node.client.must(*SCHEMA, ON)
    node.restart()
    assert refuses_orphans(node)


def test_election_ends_off_only_if_the_leader_has_started_since(make_member):
    nodes = start_trio(make_member, "-fk")
    first, second, third = nodes
    first.client.must(*SCHEMA, OFF)
    nodes.wait_until_equal()
    for node in second, third:
        node.restart()
    first.client.must(OFF)
    hand_over(nodes, second)
    assert not refuses_orphans(second)
    nodes.wait_until_equal()
    third.restart()
    hand_over(nodes, third)
    third.await_log(ENFORCED_AGAIN)
    assert refuses_orphans(first)
    assert ENFORCED_AGAIN not in second.log()


def children_after_a_delete(run, node):
    node.client.must("INSERT INTO users VALUES(1)", "DELETE FROM messages", "INSERT INTO messages VALUES(1)")
    run("DELETE FROM users")
    return node.client.value("SELECT count(*) FROM messages")


def test_libsql_enforces_them_in_a_new_cluster_and_other_routes_do_not(make_member):
    first, joined, _ = start_trio(make_member)
    first.client.must(*SCHEMA)
    joined.restart()
    for node in first, joined:
        for run in Stream(node).rows, HranaSocket(node).start().rows:
            assert run("PRAGMA foreign_keys") == [[1]]
            assert children_after_a_delete(run, node) == 0
            run(OFF)
            assert children_after_a_delete(run, node) == 1
        assert children_after_a_delete(HranaSocket(node, "/no-fk/").start().rows, node) == 1
        assert children_after_a_delete(node.client.must, node) == 1
        assert node.client.value("PRAGMA foreign_keys") == 0


@pytest.mark.parametrize("statements", [
    ["CREATE TABLE new(id INTEGER PRIMARY KEY)", "INSERT INTO new SELECT * FROM users", "DROP TABLE users",
     "ALTER TABLE new RENAME TO users"],
    ["PRAGMA legacy_alter_table=ON; ALTER TABLE users RENAME TO old", SCHEMA[0],
     "INSERT INTO users SELECT * FROM old", "DROP TABLE old"]])
def test_libsql_rebuilds_a_table_without_a_pragma_and_keeps_the_children(start_node, statements):
    node = start_node()
    node.client.must(*SCHEMA)
    stream = Stream(node)
    ways = [lambda: stream.response({"type": "sequence", "sql": ";".join(statements)})]
    if ";" not in statements[0]:
        ways += [lambda: stream.must(*statements), lambda: stream.must("BEGIN", *statements, "COMMIT"),
                 lambda: stream.response(atomic(*statements))]
    for migrate in ways:
        assert children_after_a_delete(lambda _, migrate=migrate: migrate(), node) == 1
        stream.must("DELETE FROM users")
        assert node.client.value("SELECT count(*) FROM messages") == 0


def test_libsql_suspends_them_with_off_inside_a_transaction(start_node):
    node = start_node()
    node.client.must(*SCHEMA)
    stream = Stream(node)
    ways = [lambda *sql: stream.must("BEGIN", *sql, "COMMIT"), lambda *sql: stream.result(atomic(*sql))]
    for run in ways:
        assert children_after_a_delete(lambda delete, run=run: run(OFF, delete, ON), node) == 1
        assert children_after_a_delete(lambda delete, run=run: run(OFF, ON, delete), node) == 0
        run(OFF)
        assert children_after_a_delete(run, node) == 0


def test_transaction_sees_what_its_drop_does_after_a_pragma_for_the_whole_cluster(start_node):
    node = start_node()
    node.client.must(*SCHEMA, "INSERT INTO users VALUES(1)", "INSERT INTO messages VALUES(1)")
    stream = Stream(node)
    for pragma, children in (OFF, 1), (ON, 0), (OFF, 1):
        node.client.must(pragma)
        stream.must("BEGIN", "DROP TABLE users")
        assert stream.rows("SELECT count(*) FROM messages") == [[children]]
        stream.must("ROLLBACK")


def test_libsql_follows_the_flag_in_an_upgraded_cluster(start_node):
    node = start_node("-cluster-level-max", "8")
    node.client.must(*SCHEMA)
    node.flags = ()
    node.restart()
    eventually(lambda: node.client.status("store.level") == 9)
    assert children_after_a_delete(Stream(node).rows, node) == 1
