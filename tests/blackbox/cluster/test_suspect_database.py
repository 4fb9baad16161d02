"""Another program has changed, or only touched, the database of a stopped member."""

import socket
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


@pytest.mark.parametrize("history", [pytest.param("0", marks=pytest.mark.quick), "7d"])
def test_cluster_starts_from_copies_of_all_its_directories(stopped, history):
    nodes = stopped("-history", history)
    for node in nodes:
        (node.data / "db.sqlite").touch()
    launch(nodes)
    await_right_rows(nodes)
    for text in "was written to after", "compares the databases of all members":
        assert any(text in node.log() for node in nodes) == (history == "0")
    for text in "fetching the snapshot", "the leader's own database may differ":
        assert not any(text in node.log() for node in nodes)


@pytest.mark.parametrize("others_are_copies", [False, True])
def test_copy_that_starts_late_keeps_its_database(stopped, others_are_copies):
    nodes = stopped("-history", "0")
    for node in nodes if others_are_copies else nodes[2:]:
        (node.data / "db.sqlite").touch()
    launch(nodes[:2])
    await_right_rows(nodes[:2])
    nodes[2].launch()
    await_right_rows(nodes)
    assert "keeps its database" in nodes[2].log() and "fetching the snapshot" not in nodes[2].log()


@pytest.mark.parametrize("sql", ["PRAGMA user_version = 7", "PRAGMA application_id = 7",
                                 "UPDATE z SET v = 0 WHERE rowid = 30"])
def test_earlier_comparison_does_not_hide_a_change_beside_the_first_rows(stopped, sql):
    nodes = stopped("-history", "0")
    for node in nodes:
        (node.data / "db.sqlite").touch()
    launch(nodes)
    await_right_rows(nodes)
    nodes[0].client.must("CREATE TABLE z AS SELECT zeroblob(100000) v FROM generate_series(1, 30)")
    nodes.wait_until_equal()
    follower = nodes.followers()[0]
    assert follower.stop() == 0
    change(follower, sql)
    follower.launch()
    await_right_rows(nodes)
    assert "replaces its database" in follower.log()


def test_suspect_without_a_majority_tells_systemd_that_it_has_started(stopped, home):
    first = stopped()[0]
    change(first)
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        manager.bind(str(home / "notify"))
        manager.settimeout(60)
        first.wrapper = ["env", f"NOTIFY_SOCKET={home / 'notify'}"]
        first.launch()
        assert manager.recv(100) == b"READY=1"
    assert not first.is_ready()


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
