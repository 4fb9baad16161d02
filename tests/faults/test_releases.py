"""Members of two releases in one cluster: they store the same, for as long as both run."""

import os
import sqlite3
import time
from contextlib import closing
from pathlib import Path

import pytest

from protocols.coding_agent import Agent
from protocols.events import Events
from disk import MEBI, Ballast, mount_small, unmount
from fault_run import SECONDS
from members import CALM, FAST, Member, Nodes
from node import RQLITED, eventually
from past import await_recording
from writers import INSERT, TABLE, Ledger, Writers, numbered, plain, queued

EARLIER = os.environ.get("EARLIER_RQLITED")
# Without it, members of release 3d5fd2f may store a short write twice if the machine is busy.
FOR_EARLIER = ("-cdc-config", "stdout")

pytestmark = pytest.mark.skipif(not EARLIER, reason="EARLIER_RQLITED names no program of an earlier release")


def rows(node, path):
    """Its table, read from a copy: no server converts the rows."""
    path.write_bytes(node.client.send("GET", "/db/backup?noleader").body)
    with closing(sqlite3.connect(path)) as database:
        return database.execute("SELECT * FROM written ORDER BY id").fetchall()


def check_equal(nodes, home):
    nodes.wait_until_equal()
    expected = rows(nodes[0], home / "copy")
    for node in nodes[1:]:
        found = rows(node, home / "copy")
        assert found == expected, sorted(set(found) ^ set(expected))[:10]
    for node in nodes:
        reply = node.client.query(["SELECT count(*) FROM written"], level="linearizable")
        assert reply.results[0]["values"][0][0] >= len(expected)


def slow(client, key):
    """A write that becomes an open entry once the cluster's level allows it."""
    count = "WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 2000000) SELECT max(i) FROM n"
    reply = client.execute([[f"INSERT INTO written(key) SELECT ? WHERE ({count})", key]])
    return "rows_affected" in reply.text


def write_to(node, ledger, name):
    return Writers(node, ledger, f"{name}/{node.home.name}", plain, queued, slow,
                   numbered(ledger, "wait"))


def test_mixed_releases_store_equal_data_during_rolling_upgrade(home):
    nodes = Nodes()
    try:
        for number in (1, 2, 3):
            join = ("-join", nodes[0].raft_address) if nodes else ()
            node = Member(home / f"n{number}", "-node-id", str(number), *join, *FAST)
            node.program = EARLIER
            node.flags += FOR_EARLIER
            node.start()
            nodes.append(node)
        nodes[0].client.must(TABLE)
        ledger = Ledger()
        for node in nodes:
            writers = [write_to(each, ledger, f"with the old {node.home.name}") for each in nodes]
            time.sleep(1)
            assert node.stop() == 0
            node.program = RQLITED
            node.flags = node.flags[:-len(FOR_EARLIER)]
            node.start()
            writers.append(write_to(node, ledger, f"with the new {node.home.name}"))
            time.sleep(SECONDS / 2 if node is not nodes[-1] else 2)
            for each in writers:
                each.stop()
            check_equal(nodes, home)
        eventually(lambda: all(node.client.status("store.level") == 9 for node in nodes))
        # With the level came a secret. Members need time to learn it, and must show it after 10 s.
        writers = [write_to(each, ledger, "with a secret") for each in nodes]
        time.sleep(12)
        for node in nodes:
            node.kill()
            node.start()
            time.sleep(1)
        for each in writers:
            each.stop()
        check_equal(nodes, home)
        ledger.check(nodes.leader().client)
        assert nodes[0].client.send("POST", "/scrub?wait").status == 200
    finally:
        for node in nodes:
            node.kill()
            print(node.whole_log()[-3000:])


@pytest.mark.parametrize("free_mebibytes", [190, 40], ids=["ample disk", "short disk"])
def test_new_leader_takes_long_and_large_writes_at_the_earlier_level(home, request, free_mebibytes):
    mount_small(home / "disk", 400)
    request.addfinalizer(lambda: unmount(home / "disk"))
    leader = Member(home / "disk" / "leader", "-node-id", "1", *CALM)
    follower = Member(home / "follower", "-node-id", "2", "-raft-non-voter", "-join", leader.raft_address,
                      *CALM)
    leader.program = follower.program = EARLIER
    nodes = Nodes([leader, follower])
    try:
        for node in nodes:
            node.start()
        leader.client.must(TABLE, "INSERT INTO written(key) WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 "
                           "FROM n LIMIT 12000) SELECT printf('%.1000c', 'x') FROM n")
        assert leader.stop() == 0
        leader.program = RQLITED
        leader.start()
        assert leader.client.status("store.level") == follower.client.status("store.level_max")
        Ballast(home / "disk").fill(free_mebibytes * MEBI)
        count = "WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 1000000) SELECT max(i) FROM n"
        writes = [[f"INSERT INTO written(key) {count}"],
                  ["UPDATE written SET key = substr(key, 2) || id % 10"],
                  [[INSERT, "y" * 200]] * 5000]
        for node in nodes:
            for query in ("", "?transaction", "?db_timeout=1m", "?queue&wait"):
                for statements in writes:
                    reply = node.client.send("POST", "/db/execute" + query, statements)
                    assert reply.status == 200 and "error" not in reply.text, (query, reply.text[:300])
            endless = f"INSERT INTO written(key) {count.replace('1000000', '-1')}"
            results = node.client.execute([[INSERT, "in time"], endless], db_timeout="500ms").results
            assert [each.get("error") for each in results] == [None, "execute timeout"]
        assert leader.client.value("SELECT count(*) FROM written") == 12_000 + 2 * (4 * 5001 + 1)
        check_equal(nodes, home)
    finally:
        for node in nodes:
            node.kill()
            print(node.whole_log()[-3000:])


@pytest.fixture
def mixed_pair(home: Path):
    """A leader of the earlier release, and a follower of this one."""
    leader = Member(home / "leader", *CALM, *FOR_EARLIER)
    leader.program = EARLIER
    follower = Member(home / "follower", "-join", leader.raft_address, *CALM)
    try:
        leader.start()
        follower.start()
        yield leader, follower
    finally:
        for node in leader, follower:
            node.kill()
            print(node.whole_log()[-3000:])


def test_follower_serves_live_queries_under_a_leader_of_the_earlier_release(mixed_pair) -> None:
    leader, follower = mixed_pair
    leader.client.must("CREATE TABLE t(n)", "INSERT INTO t VALUES(1)")
    with Events(follower.address, "SELECT max(n) FROM t") as stream:
        assert stream.value() == 1
        leader.client.must("INSERT INTO t VALUES(2)")
        assert stream.value() == 2
        time.sleep(12)  # the leader's heartbeats alone must keep the follower fresh
        assert follower.client.queue(["INSERT INTO t VALUES(3)"]).status == 200
        assert stream.value() == 3
    assert follower.leader_address() == leader.raft_address


def test_follower_serves_mcp_tools_under_a_leader_of_the_earlier_release(mixed_pair) -> None:
    leader, follower = mixed_pair
    await_recording(leader)
    agent = Agent(follower)
    agent.write("CREATE TABLE t(n); INSERT INTO t VALUES(1)")
    assert "CREATE TABLE t(n)" in agent.must("schema")
    assert agent.json("dry_run", sql="DELETE FROM t")["changes"] == {"t": {"delete": 1}}
    assert "stored nothing" in agent.error("write", sql="DELETE FROM t; SELECT * FROM missing")
    name = agent.write("DELETE FROM t", key="k")
    retry = agent.must("write", sql="DELETE FROM t", key="k")
    assert retry.startswith(f"Stored as write {name} by")
    assert agent.json("history", limit=1)["writes"][0]["write"] == name
    agent.must("preview_undo", write=name)
    agent.must("undo", write=name)
    assert agent.rows("SELECT n FROM t") == [[1]]
