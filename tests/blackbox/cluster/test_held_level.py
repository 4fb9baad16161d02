"""-cluster-level-max. tests/faults/test_way_back.py returns to the earlier release."""

import sqlite3
from contextlib import closing

import pytest

from members import INSERT, TABLE, bootstrap
from node import eventually, run
from queues import STEP, dead_letters
from storages import Backups, directory

HELD = ("-cluster-level-max", "8")


def level(node):
    return node.client.status("store.level")


def test_level_rises_only_without_the_flag_and_never_falls(start_node):
    node = start_node(*HELD)
    node.client.must(TABLE, [INSERT, 1])
    assert (level(node), node.client.status("store.level_held")) == (8, 8)
    assert [each["level"] for each in node.client.send("GET", "/nodes").json.values()] == [8]
    node.flags = ()
    node.restart()
    eventually(lambda: level(node) == 9)
    node.client.must([INSERT, 2])
    # After the kill, only the log has the new level.
    for end in node.kill, node.stop:
        end()
        node.flags = HELD
        code, log = node.fail_to_start()
        assert code == 1 and "needs cluster level 9" in log and "without -cluster-level-max" in log
        node.flags = ()
        node.start()
        assert node.client.value("SELECT count(*) FROM t") == 2


def test_sequence_numbers_are_spaced_once_the_level_has_risen_and_earlier_ones_stay_valid(start_node):
    node = start_node(*HELD)
    held = [node.client.queue(["INSERT INTO ghosts VALUES(1)"]).number for _ in range(2)]
    assert held[1] == held[0] + 1
    node.flags = ()
    node.restart()
    eventually(lambda: level(node) == 9)
    spaced = node.client.queue([], "wait").number
    node.kill()
    node.start()
    assert node.client.queue([], "wait").number > spaced
    assert [node.client.state(each) for each in held] == ["failed"] * 2
    first, second = (each["sequence_number"] for each in dead_letters(node.client))
    assert held[1] < first == second - STEP < spaced
    for number in (held[0], second):
        assert node.client.send("DELETE", f"/db/queue/failed?sequence_number={number}").json == {"removed": 1}


@pytest.mark.parametrize("holder", [0, 2])
def test_one_node_holds_the_level_of_a_new_cluster(make_member, holder):
    nodes = [make_member() for _ in range(3)]
    nodes[holder].flags += HELD
    bootstrap(nodes, within=20)
    nodes[1].client.must(TABLE)
    assert [level(node) for node in nodes] == [8] * 3


def test_node_with_the_flag_cannot_join_a_higher_level(make_member):
    first = make_member()
    first.start()
    code, log = make_member(*HELD, "-join-attempts", "1", first=first).fail_to_start()
    assert code == 1 and "a higher -cluster-level-max" in log


def test_level_without_a_way_back_is_refused(home):
    assert "at least 8" in run("-cluster-level-max", "7", home).stderr


@pytest.mark.parametrize("way", ["alone", "by a vote", "with a backup"])
def test_new_cluster_begins_at_the_held_level(make_node, home, way):
    node = make_node(*HELD)
    if way == "by a vote":
        node.flags += ("-bootstrap-expect", "1", "-join", node.raft_address)
    elif way == "with a backup":
        with closing(sqlite3.connect(home / "db.sqlite")) as database:
            database.execute(TABLE)
        node.flags += Backups(home).restore(directory(home))
    node.start()
    assert level(node) == 8
