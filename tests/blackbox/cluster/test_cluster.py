"""Members that leave, replicas that only read, and who may change the membership."""

import http.client
import json
import re
import signal
import sqlite3
import time
from contextlib import closing

import pytest

from guards import BCRYPT_OF_SECRET, basic, user
from members import INSERT, TABLE, Nodes, ids
from node import eventually, launch

# Leaving.


def test_first_forwarded_request_after_leader_restart_succeeds(trio):
    """The connections that were kept to it are dead, which is no reason to fail."""
    leader, follower = trio.leader(), trio.followers()[0]
    target = {"id": leader.flags[1]}
    follower.client.must([INSERT, 1])
    assert follower.client.send("DELETE", "/remove", {"id": "nobody"}).status == 200
    assert leader.stop() == 0
    leader.start()
    eventually(lambda: follower.client.send("POST", "/leader?wait", target, {
        "Content-Type": "application/json"}).status == 200 or trio.leader() is leader)
    eventually(lambda: follower.leader_address() == leader.raft_address)
    assert follower.client.send("DELETE", "/remove", {"id": "nobody"}).status == 200
    follower.client.must([INSERT, 2])


def test_follower_can_be_removed(trio):
    for node in trio:
        assert node.client.send("DELETE", "/remove", {"id": "nobody"}).status == 200
    follower = trio.followers()[0]
    name = follower.flags[1]
    reply = follower.client.send("DELETE", "/remove", {"id": name})
    assert (reply.status, reply.body) == (200, b"")
    leader = trio[0]
    assert name not in leader.client.send("GET", "/nodes").json
    eventually(lambda: follower.leader_address() == "")
    assert follower.rows() == 0
    leader.client.must([INSERT, 1])


def test_removed_leader_transfers_leadership(trio):
    old = trio.leader()
    assert old.client.send("DELETE", "/remove", {"id": "1"}).status == 200
    rest = Nodes(trio[1:])
    leader = rest.leader()
    eventually(lambda: "1" not in leader.client.send("GET", "/nodes").json)
    leader.client.must([INSERT, 1])


def test_last_voter_cannot_be_removed(make_member):
    first = make_member()
    first.start()
    second = make_member("-raft-non-voter", first=first)
    second.start()
    reply = first.client.send("DELETE", "/remove", {"id": "1"})
    assert reply.status == 500 and "need at least one voter" in reply.text


def have_the_third_reaped(make_member, after):
    """Of a cluster of three, the third one dies; the first, which leads, and that one."""
    first = make_member("-raft-reap-node-timeout", after)
    first.start()
    nodes = [make_member(first=first) for _ in range(2)]
    for node in nodes:
        node.start()
    nodes[1].kill()
    eventually(lambda: ids(first.client.send("GET", "/nodes").json) == ["1", "2"])
    return first, nodes[1]


def test_silent_member_is_reaped(make_member):
    first, _ = have_the_third_reaped(make_member, "1s")
    first.await_log("successfully reaped voting node 3")


def test_reaped_member_rejoins_and_stays(make_member):
    first, third = have_the_third_reaped(make_member, "2s")
    third.start()
    time.sleep(1)
    assert ids(first.client.send("GET", "/nodes").json) == ["1", "2", "3"]
    assert first.log().count("reaped") == 1


@pytest.mark.fast_elections
def test_leader_reaps_nobody_after_suspension_of_its_machine(make_member):
    flags = ("-raft-reap-node-timeout", "4s")
    nodes = [make_member(*flags)]
    nodes[0].start()
    for _ in range(2):
        nodes.append(make_member(*flags, first=nodes[0]))
        nodes[-1].start()
    nodes[0].client.must(TABLE)
    for node in nodes:
        node.signal(signal.SIGSTOP)
    time.sleep(5)
    for node in nodes:
        node.signal(signal.SIGCONT)
    eventually(lambda: nodes[0].client.execute([[INSERT, 1]]).results[0].get("rows_affected") == 1)
    assert ids(make_member.all.leader().client.send("GET", "/nodes").json) == ["1", "2", "3"]
    assert not any("reaped" in node.log() for node in nodes)


def test_leader_logs_silent_member_and_its_return_once(trio):
    leader, third = trio[0], trio[2]
    silent = f"[cluster] no message from node 3 at {third.raft_address} for 5s"
    back = f"node 3 at {third.raft_address} sends messages again"
    third.kill()
    without_times = lambda: re.sub(r" \d{4}/\d\d/\d\d [0-9:]{8}", "", leader.log())
    eventually(lambda: silent in without_times())
    third.start()
    eventually(lambda: back in leader.log())
    assert without_times().count(silent) == leader.log().count(back) == 1
    assert not any("no message from node" in node.log() for node in trio[1:])


# Copies that only read.

def test_read_only_node_is_a_member(make_member):
    first = make_member()
    first.start()
    first.client.must(TABLE)
    reader = make_member("-raft-non-voter", first=first)
    reader.start()
    assert ids(first.client.send("GET", "/nodes").json) == ["1"]
    assert not first.client.send("GET", "/nodes?nonvoters").json["2"]["voter"]
    assert reader.client.status("store.raft.voter") is False
    assert reader.client.execute([[INSERT, 1]]).results[0]["rows_affected"] == 1
    assert reader.rows("linearizable") == 1
    make_member.all.wait_until_equal()
    reply = reader.client.query(["SELECT count(*) FROM t"], level="auto")
    assert reply.headers["X-Rqlite-Served-By"] == reader.address
    for node in (first, reader):
        for wait in ("", "?wait"):
            reply = node.client.send("POST", "/leader" + wait, {"id": "2"},
                                     {"Content-Type": "application/json"})
            assert (reply.status, reply.json["error"]) == (500, "cannot step down to a non-voting node")
    # It does not count.
    reader.kill()
    first.client.must([INSERT, 1])


# Who may do what.

def test_nodes_authenticate_when_they_join(make_member, home):
    users = home / "users.json"
    users.write_text(json.dumps([
        user("nodes", "join"), user("copies", "join-read-only"), user("ops", "all"),
        user("writer", "execute")]))
    first = make_member("-auth", str(users))
    first.login = basic("ops", "pw")
    first.start()
    stranger = make_member("-join-attempts", "1", first=first)
    code, log = stranger.fail_to_start()
    assert code == 1 and "unauthorized (did you forget to set -join-as?)" in log
    # One who is not in the file of users is nobody, too.
    stranger = make_member("-join-attempts", "1", "-auth", str(users), "-join-as", "nobody", first=first)
    code, log = stranger.fail_to_start()
    assert code == 1 and "unauthorized (did you forget to set -join-as?)" in log
    copy = make_member("-raft-non-voter", "-auth", str(users), "-join-as", "nodes",
                       "-join-attempts", "1", first=first)
    code, log = copy.fail_to_start()
    assert code == 1 and "unauthorized" in log and "did you forget" not in log
    second = make_member("-auth", str(users), "-join-as", "nodes", first=first)
    second.login = basic("ops", "pw")
    second.start()
    # As a follower the one that nobody told to join does so, too.
    for node in (first, second):
        node.await_log("WARNING: this node sends passwords to any other nodes in cleartext")
    login = basic("ops", "pw")
    assert second.client.send("POST", "/db/execute", [TABLE], login).results == [{}]
    # The leader looks at the login, too.
    assert second.client.send("POST", "/db/execute", [[INSERT, 1]], basic("writer", "pw")).status \
        == 200
    assert second.client.send("GET", "/db/backup", None, basic("writer", "pw")).status == 401


def test_member_restarts_without_its_join_password(make_member, home):
    """It is a hash now, which shows nobody who this is. A new node cannot do without."""
    users = home / "users.json"
    users.write_text(json.dumps([user("nodes", "join"), user("ops", "all")]))
    flags = ("-auth", str(users), "-join-as", "nodes")
    first = make_member(*flags)
    second = make_member(*flags, first=first)
    for node in (first, second):
        node.login = basic("ops", "pw")
        node.start()
    users.write_text(json.dumps([dict(user("nodes", "join"), password=BCRYPT_OF_SECRET),
                                 user("ops", "all")]))
    for node in (first, second):
        assert node.stop() == 0
        node.launch()
    for node in (first, second):
        eventually(node.is_ready)
        node.await_log("WARNING: -join-as needs the password of nodes in clear")
    code, log = make_member(*flags, first=first).fail_to_start()
    assert code == 1 and "-join-as needs the password of nodes in clear" in log.splitlines()[-1]


def test_leader_checks_forwarded_requests_against_its_own_credentials_file(unlike_files):
    first, second = unlike_files
    bob = basic("bob", "pw")
    for method, path, body, text in [
            ("POST", "/db/execute", ["SELECT 1"], "remote Execute not authorized"),
            ("POST", "/db/request", ["INSERT INTO t(v) VALUES(1)"],
             "remote Request not authorized"),
            ("GET", "/db/backup", None, "remote backup not authorized"),
            ("DELETE", "/remove", {"id": "1"}, '{"error":"remote remove node not authorized"}'),
            ("POST", "/demote", {"id": "1"}, '{"error":"remote demote not authorized"}'),
            ("POST", "/leader?wait", None, '{"error":"remote stepdown not authorized"}')]:
        reply = second.client.send(method, path, body, bob)
        assert (reply.status, reply.text.strip()) == (401, text)
    assert second.client.send("GET", "/db/query?q=SELECT%201", None, bob).status == 200


def test_nodes_of_other_cluster_are_refused(make_member):
    first, other = make_member(), make_member()
    first.start()
    other.start()
    peer = http.client.HTTPConnection(first.host, first.raft_port, timeout=5)
    for path in ("/peer/2/meta", "/peer/2/snapshot", "/peer/2/stream", "/peer/2/forward/status"):
        for headers in ({}, {"Rqlite-Cluster": "made-up"}):
            peer.request("GET", path, headers=headers)
            reply = peer.getresponse()
            assert reply.status == 403
            assert b"another cluster" in reply.read()
    peer.request("GET", "/status")
    assert peer.getresponse().status == 404


@pytest.mark.slow
def test_snapshot_keeps_requested_number_of_log_entries(trio):
    client = trio.leader().client
    for _ in range(18):  # six segments of the log, of which two may be kept for what comes
        client.must(["INSERT INTO t(v) VALUES(?)", "x" * 5_000_000])
    trio.wait_until_equal()
    for node in trio:
        assert node.client.status("store.trailing_logs") == 10240
        assert node.client.send("POST", "/snapshot").status in (200, 204)
        assert len(node.log_segments()) >= 6
    client.must("INSERT INTO t(v) VALUES(1)")
    trio.wait_until_equal()
    for node in trio:
        assert node.client.send("POST", "/snapshot?trailing_logs=2").status == 200
        assert eventually(lambda: len(node.log_segments()) <= 4)


@pytest.mark.fast_elections
def test_read_only_node_forgets_dead_leader(make_member):
    """It stands for no election in which it would notice."""
    first = make_member()
    first.start()
    first.client.must(TABLE, [INSERT, 1])
    reader = make_member("-raft-non-voter", first=first)
    reader.start()
    first.kill()
    eventually(lambda: reader.leader_address() == "")
    assert reader.client.send("GET", "/readyz").status == 503
    assert reader.rows("none") == 1
    first.start()
    eventually(reader.is_ready)
    assert reader.client.execute([[INSERT, 2]]).results[0]["rows_affected"] == 1


@pytest.mark.fast_elections
def test_read_only_node_that_missed_its_removal_has_no_leader(make_member):
    first = make_member()
    first.start()
    reader = make_member("-raft-non-voter", first=first)
    reader.start()
    reader.signal(signal.SIGSTOP)
    try:
        assert first.client.send("DELETE", "/remove", {"id": "2"}).status == 200
    finally:
        reader.signal(signal.SIGCONT)
    eventually(lambda: reader.leader_address() == "")
    assert reader.client.send("GET", "/readyz").status == 503


# Starting. test_suspect_database.py and test_held_level.py have the other cases.


@pytest.mark.fast_elections
def test_suspects_that_differ_do_not_take_each_other_for_sound(make_member):
    nodes = [first := make_member(), make_member("-join-interval", "100ms", "-join-attempts", "600",
                                                 first=first)]
    for node in nodes:
        node.start()
    first.client.must(TABLE)
    Nodes(nodes).wait_until_equal()
    for number, node in enumerate(reversed(nodes)):
        assert node.stop() == 0
        with closing(sqlite3.connect(node.data / "db.sqlite", isolation_level=None)) as database:
            database.execute(INSERT, [number])
    launch(nodes)
    eventually(lambda: any("the members differ" in node.log() for node in nodes), within=60)
    assert not any(node.is_ready() or "with that of node" in node.log() for node in nodes)
