"""Another program has changed, or only touched, the database of a stopped member."""

import sqlite3
from contextlib import closing

import pytest

from members import INSERT, TABLE, Nodes
from node import eventually, launch
from scrubs import NOTHING, scrub

pytestmark = pytest.mark.fast_elections


@pytest.fixture
def stopped(make_member):
    def make(*flags):
        nodes = Nodes()
        for _ in range(3):
            nodes.append(make_member(*flags, first=nodes[0] if nodes else None))
            nodes[-1].start()
        nodes[0].client.must(TABLE, [INSERT, 1])
        nodes.wait_until_equal()
        for node in nodes:
            assert node.client.send("POST", "/snapshot").status == 200
        for node in nodes:
            assert node.stop() == 0
        return nodes

    return make


def change(node, sql="DELETE FROM t"):
    with closing(sqlite3.connect(node.data / "db.sqlite", isolation_level=None)) as database:
        database.execute(sql)


def await_right_rows(nodes):
    def has_them(node):
        if node.is_ready():
            return True
        try:
            assert "[[0]]" not in node.client.query(["SELECT count(*) FROM t"], level="none").text
        except OSError:
            pass  # it does not listen yet
        return False

    eventually(lambda: all([has_them(node) for node in nodes]), within=60)
    assert [node.rows() for node in nodes] == [1] * len(nodes)
    eventually(lambda: not any((node.data / "raft/suspect").exists() for node in nodes))


@pytest.mark.parametrize("changed", [1, 2])
def test_changed_members_get_the_database_of_the_sound_one(stopped, changed):
    nodes = stopped()
    for node in nodes[:changed]:
        change(node)
    launch(nodes[2:])
    eventually(nodes[2].answers_on_the_raft_port)
    launch(nodes[:2])
    await_right_rows(nodes)
    assert scrub(nodes[0]) == NOTHING
    assert nodes[0].log().count("replaces its database") == 1
    assert nodes[0].log().count("fetching the snapshot") == 1


def test_suspicion_outlasts_a_restart(stopped):
    nodes = stopped("-history", "0")
    change(nodes[0])
    nodes[0].launch()
    nodes[0].await_log("was written to after")
    eventually(lambda: "another program" in nodes[0].client.queue([[INSERT, 2]], "noleader").text)
    nodes[0].kill()
    (nodes[0].data / "raft/snapshot").touch()
    launch(nodes)
    await_right_rows(nodes)


@pytest.mark.parametrize("history", ["0", "7d"])
def test_cluster_starts_from_copies_of_all_its_directories(stopped, history):
    nodes = stopped("-history", history)
    for node in nodes:
        (node.data / "db.sqlite").touch()
    launch(nodes)
    await_right_rows(nodes)
    assert any("was written to after" in node.log() for node in nodes) == (history == "0")


def test_operator_chooses_among_suspects_that_differ(stopped):
    nodes = stopped()
    change(nodes[0], "UPDATE t SET v = 2")
    change(nodes[1])
    change(nodes[2], "DROP TABLE t")
    launch(nodes)
    eventually(lambda: any("the members differ" in node.log() for node in nodes))
    assert not any(node.is_ready() for node in nodes)
    (nodes[0].data / "raft/suspect").unlink()
    await_right_rows(nodes)
