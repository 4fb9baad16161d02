"""DELETE /db/history leaves deleted data in no file of any member, except in dead letters."""

import threading
from contextlib import closing

import pytest

from members import INSERT, TABLE
from node import eventually
from past import erase
import sqlite_library  # noqa: F401  (before sqlite3)
import sqlite3

SECRET = "customer-to-be-forgotten"
RETURNING = [["INSERT INTO t(v) VALUES(?) RETURNING v", SECRET]]


def files_with_secret(node):
    def has_it(path):
        try:
            return SECRET.encode() in path.read_bytes()
        except OSError:  # a directory, or a file that the node has just deleted
            return False

    return sorted(str(path.relative_to(node.data)) for path in node.data.rglob("*") if has_it(path))


def store_secret(node):
    """By each path that keeps a copy."""
    assert SECRET in node.client.keyed("key", RETURNING).text
    assert SECRET in node.client.execute(RETURNING).text
    assert node.client.queue([[INSERT, SECRET]] * 50, "wait").status == 200


def delete_secret(node):
    node.client.must("DELETE FROM t WHERE v LIKE 'customer-to-%'", "VACUUM")


def await_erasure(nodes, index):
    for node in nodes:
        eventually(lambda node=node: node.client.status("history.erased_index") == index)
        assert files_with_secret(node) == []


@pytest.mark.parametrize("flags", [(), ("-history", "0"), ("-cdc-config", "stdout")], ids=" ".join)
def test_idle_node_keeps_the_data_in_no_file(start_node, flags):
    node = start_node(*flags)
    node.client.must(TABLE, [INSERT, "stays"])
    store_secret(node)
    node.client.send("POST", "/snapshot")
    store_secret(node)
    delete_secret(node)
    assert {name.split("/")[0] for name in files_with_secret(node)} >= {"db.sqlite-wal", "queue", "raft"}
    reply = node.client.send("DELETE", "/db/history")
    assert reply.status == 200, reply.text
    assert files_with_secret(node) == []
    assert "executed before" in node.client.keyed("key", RETURNING).text
    node.client.queue([[INSERT, "later"]], "wait")
    node.kill()
    node.start()
    assert node.client.column("SELECT v FROM t") == ["stays", "later"]
    assert node.client.status("history.erased_index") == reply.json["raft_index"]


def test_busy_members_lose_no_write_and_need_no_snapshot_from_the_leader(trio):
    for node in trio:
        store_secret(node)
    delete_secret(trio[0])
    fetched = [node.log().count("fetching the snapshot") for node in trio]
    stop, stored = threading.Event(), []

    def send(client):
        while not stop.is_set():
            assert "error" not in client.queue([[INSERT, "other"]], "wait").text
            stored.append(1)
            assert client.value("SELECT count(*) FROM t") > 0

    senders = [threading.Thread(target=send, args=[node.new_client()]) for node in trio]
    for each in senders:
        each.start()
    try:
        await_erasure(trio, erase(trio[1]))
    finally:
        stop.set()
        for each in senders:
            each.join()
    trio.wait_until_equal()
    assert trio[0].client.value("SELECT count(*) FROM t") == len(stored)
    assert [node.log().count("fetching the snapshot") for node in trio] == fetched


def test_member_that_was_down_erases_when_it_returns(trio):
    leader, follower, absent = trio
    store_secret(absent)
    trio.wait_until_equal()
    absent.kill()
    delete_secret(leader)
    reply = leader.client.send("DELETE", "/db/history")
    assert reply.json["dead_letters"] == {"1": 0, "2": 0, "3": None}
    await_erasure([leader, follower], reply.json["raft_index"])
    absent.start()
    await_erasure([absent], reply.json["raft_index"])


def test_dead_letters_stay_and_are_reported(trio):
    leader, follower, _ = trio
    follower.client.queue([["INSERT INTO missing VALUES(?)", SECRET]])
    eventually(lambda: any("failed" in name for name in files_with_secret(follower)))
    reply = leader.client.send("DELETE", "/db/history")
    assert reply.json["dead_letters"] == {"1": 0, "2": 1, "3": 0}
    assert follower.client.send("DELETE", "/db/queue/failed?to=9000000000000000000").status == 200
    await_erasure(trio, reply.json["raft_index"])


def test_erasure_outlasts_a_read_and_a_crash(node):
    node.client.must(TABLE)
    store_secret(node)
    delete_secret(node)
    with closing(sqlite3.connect(f"file:{node.data}/db.sqlite?mode=ro", uri=True)) as reader:
        reader.executescript("BEGIN; SELECT * FROM t")
        with closing(node.connect()) as connection:
            connection.sendall(b"DELETE /db/history HTTP/1.1\r\nHost: localhost\r\n\r\n")
            eventually(lambda: "the WAL: " in node.client.status("history").get("erasure_waits_for", ""))
        assert node.client.status("history.erased_index") == 0
        node.kill()
    node.start()
    eventually(lambda: node.client.status("history.erased_index") > 0)
    assert files_with_secret(node) == []
