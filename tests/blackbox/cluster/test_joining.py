"""Nodes that join a cluster."""

import contextlib
import http.client
import signal
import socket

import pytest

from certificates import Authority
from members import INSERT, TABLE, Member, Nodes, ids
from node import eventually, free_ports
from recovery import name_of


def test_joined_nodes_are_listed_on_all_members(trio):
    for node in trio:
        shown = node.client.send("GET", "/nodes").json
        assert ids(shown) == ["1", "2", "3"]
        for each, of in zip(trio, "123"):
            assert shown[of]["addr"] == each.raft_address
            assert shown[of]["api_addr"] == f"http://{each.address}"
            assert (shown[of]["voter"], shown[of]["reachable"]) == (True, True)
        assert [of for of in shown if shown[of]["leader"]] == ["1"]
        assert node.client.send("GET", "/leader").json["id"] == "1"
        listed = node.client.status("store.nodes")
        assert [(each["id"], each["suffrage"]) for each in listed] == [
            ("1", "voter"), ("2", "voter"), ("3", "voter")]
    assert trio[0].client.status("store.raft.num_peers") == 2
    leader = {"node_id": "1", "addr": trio[0].raft_address}
    assert trio[1].client.status("store.leader") == leader


def test_every_node_logs_current_leader(trio):
    def said(node, leader):
        own = node is leader
        who = f"ID={leader.flags[1]}, addr=" if own else f"{leader.flags[1]} at "
        line = f"{'this node (' if own else 'node '}{who}{leader.raft_address}{')' if own else ''}"
        return ("[store] ", f"{line} is now Leader\n")

    def is_said(node, leader):
        start, end = said(node, leader)
        return any(line.startswith(start) and line.endswith(end)
                   for line in node.log().splitlines(keepends=True))

    for node in trio:
        eventually(lambda: is_said(node, trio[0]))
    body = {"id": "2"}
    assert trio[0].client.send("POST", "/leader?wait", body,
                               {"Content-Type": "application/json"}).status == 200
    for node in trio:
        eventually(lambda: is_said(node, trio[1]))


@pytest.mark.quick
def test_joining_node_gets_existing_data(make_member):
    first = make_member()
    first.start()
    first.client.must(TABLE)
    for v in range(200):
        first.client.must([INSERT, v])
    second = make_member(first=first)
    second.start()
    # Ready means that it has all that was there.
    assert second.rows() == 200


def test_repeated_join_of_member_changes_nothing(trio):
    second = trio[1]
    assert second.stop() == 0
    second.start()
    second.await_log("successfully joined cluster at")
    assert ids(trio[0].client.send("GET", "/nodes").json) == ["1", "2", "3"]


@pytest.mark.quick
def test_node_joins_through_follower(trio, make_member):
    fourth = make_member(first=trio.followers()[0])
    fourth.start()
    assert len(fourth.client.send("GET", "/nodes").json) == 4


def test_ready_member_lists_itself(trio, make_member):
    """The leader has heard of it a moment before; whoever waits for the node asks the node."""
    for flags in [[], ["-raft-non-voter"]] * 5:
        member = make_member(*flags, first=trio[1])
        member.start()
        known = member.client.send("GET", "/nodes?nonvoters").json
        assert known[member.flags[1]]["voter"] == (not flags)


@pytest.mark.quick
def test_unreachable_node_is_not_added(make_member, home):
    """It would count against the majority of the one that let it in, for good."""
    first = make_member()
    first.start()
    nowhere = free_ports(1)[0]
    node = Member(home / "nowhere", "-node-id", "2", "-join", first.raft_address, "-raft-adv-addr",
                  f"127.0.0.1:{nowhere}", "-join-attempts", "2", "-join-interval", "50ms")
    code, log = node.fail_to_start()
    assert code == 1
    assert f"node at 127.0.0.1:{nowhere} cannot be reached: dial tcp" in log
    assert ids(first.client.send("GET", "/nodes").json) == ["1"]
    first.client.must(TABLE)


@pytest.mark.quick
def test_linearizable_read_right_after_membership_change_succeeds(make_member):
    """No write comes between, and none has to."""
    first = make_member()
    first.start()
    first.client.must(TABLE)

    def read():
        reply = first.client.query(["SELECT count(*) FROM t"], level="linearizable",
                                   linearizable_timeout="1h")
        assert reply.results[0]["values"] == [[0]]

    second = make_member(first=first)
    second.start()
    read()
    assert first.client.send("DELETE", "/remove", {"id": "2"}).status == 200
    read()


def test_join_to_unreachable_address_is_fatal(make_member, home):
    node = Member(home / "alone", "-join", "127.0.0.1:1", "-join-attempts", "2",
                  "-join-interval", "50ms")
    code, log = node.fail_to_start()
    assert code == 1
    assert "failed to join via node at 127.0.0.1:1: dial tcp 127.0.0.1:1: connect: " \
        "connection refused\n" in log  # which has nothing to do with -join-as
    assert "after 2 attempt(s)" in log
    assert "clustering failure: failed to join cluster: failed to join cluster" in log


def test_signal_stops_node_waiting_to_join(home):
    node = Member(home / "alone", "-join", "127.0.0.1:1", "-join-attempts", "1000")
    node.launch()
    eventually(lambda: "sleeping" in node.log())
    node.signal(15)
    assert node.wait() == 1
    node.await_log("join operation canceled")


@pytest.mark.parametrize("expect", [(), ("-bootstrap-expect", "3")])
def test_signal_stops_node_probing_unresponsive_addresses(home, expect):
    """They take connections and say nothing, which is looked at before the joining begins."""
    silent = [socket.create_server(("127.0.0.1", 0)) for _ in range(3)]
    addresses = [f"127.0.0.1:{each.getsockname()[1]}" for each in silent]
    node = Member(home / "alone", "-join", ",".join(addresses), *expect)
    node.launch()
    try:
        # All at once, and not one after the other's time.
        silent += [each.accept()[0] for each in silent]
        node.signal(15)
        assert node.wait() == 1
        node.await_log("canceled")
    finally:
        for each in silent:
            each.close()


def test_join_to_http_address_is_fatal(make_member, home):
    first = make_member()
    first.start()
    node = Member(home / "alone", "-join", first.address)
    code, log = node.fail_to_start()
    assert code == 1
    assert f"join address {first.address} appears to be serving HTTP when it should be Raft" in log


@pytest.mark.parametrize("api_is_secret", [True, False])
def test_join_to_http_address_with_other_tls_setting_is_fatal(make_member, home, api_is_secret):
    authority = Authority(home, "nodes")
    pair = authority.issue("node")
    first = make_member(*(("-http-cert", pair.certificate, "-http-key", pair.key)
                          if api_is_secret else ()))
    first.tls = authority.client() if api_is_secret else None
    first.start()
    node = Member(home / "alone", "-join", first.address,
                  *(() if api_is_secret else ("-node-cert", pair.certificate, "-node-key", pair.key,
                                              "-node-ca-cert", authority.certificate)))
    code, log = node.fail_to_start()
    assert code == 1
    assert f"join address {first.address} appears to be serving HTTP when it should be Raft" in log


def test_join_without_tls_to_node_with_tls_is_reported(make_member, home):
    """Not that the address is another one's: it is right."""
    authority = Authority(home, "nodes")
    pair = authority.issue("node")
    first = make_member("-node-cert", pair.certificate, "-node-key", pair.key,
                        "-node-ca-cert", authority.certificate)
    first.start()
    node = Member(home / "alone", "-join", first.raft_address, "-join-attempts", "1")
    code, log = node.fail_to_start()
    assert code == 1
    assert f"failed to join via node at {first.raft_address}: " in log
    assert "serving HTTP" not in log


@pytest.mark.quick
def test_single_node_cluster_does_not_join_other_cluster(make_member):
    first, other = make_member(), make_member()
    first.start()
    other.start()
    assert other.stop() == 0
    other.flags = (*other.flags, "-join", first.raft_address)
    code, log = other.fail_to_start()
    assert code == 1
    assert "node is the only node in a single-node cluster, joining other clusters not " \
        "supported" in log


def is_refused_without_a_write(node, first):
    """Tells `node` to join `first`, which does not answer: whoever asks it waits."""
    flags, node.flags = node.flags, (*node.flags, "-join", first.raft_address)
    first.signal(signal.SIGSTOP)
    try:
        node.launch()
        client, acknowledged = node.new_client(), 0
        while node.process.poll() is None:
            with contextlib.suppress(OSError, http.client.HTTPException):
                acknowledged += "last_insert_id" in client.execute([[INSERT, 1]]).text
        assert (node.wait(), acknowledged) == (1, 0)
    finally:
        first.signal(signal.SIGCONT)
    node.flags = flags


def test_single_node_started_with_join_accepts_no_write(make_member):
    first, other = make_member(), make_member()
    first.start()
    other.start()
    other.client.must(TABLE)
    assert other.stop() == 0
    is_refused_without_a_write(other, first)
    other.start()
    assert other.rows() == 0


@pytest.mark.fast_elections
def test_last_remaining_member_joins_no_other_cluster_after_crash(make_member):
    """That the other one was removed is in its log; its last snapshot is older."""
    first, left = make_member(), make_member()
    first.start()
    left.start()
    second = make_member(first=left)
    second.start()
    left.client.must(TABLE)
    assert left.client.send("DELETE", "/remove", {"id": name_of(second)}).status == 200
    second.kill()
    left.kill()
    left.start()
    left.client.must([INSERT, 1])
    left.kill()
    is_refused_without_a_write(left, first)
    left.start()
    assert left.rows() == 1


@pytest.mark.fast_elections
@pytest.mark.heavy
def test_restarted_member_with_slow_replay_stays_member(make_member):
    """Behind a slow statement in its log; nobody whom it is told to join answers."""
    first = make_member()
    first.start()
    first.client.must(TABLE)
    second = make_member("-join-attempts", "1", first=first)
    second.start()
    first.client.must([
        "INSERT INTO t(v) WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n "
        "WHERE i < 5000000) SELECT max(i) FROM n"])
    eventually(lambda: second.rows() == 1)
    third = make_member(first=first)
    third.start()
    for node in (first, second, third):
        node.kill()
    third.launch()
    second.start()
    assert Nodes([second, third]).leader()
    third.client.must([INSERT, 2])
    eventually(lambda: second.rows() == 2)


@pytest.mark.quick
def test_duplicate_id_of_live_node_is_refused(trio, make_member):
    twin = make_member("-join-attempts", "1", first=trio[0], name="2")
    code, log = twin.fail_to_start()
    assert code == 1
    assert "node ID 2 is in use by a live node at" in log
    assert len(trio[0].client.send("GET", "/nodes").json) == 3


@pytest.mark.quick
def test_node_with_empty_disk_joins_as_new_member(trio):
    third = trio[2]
    for v in range(20):
        trio[0].client.must([INSERT, v])
    third.kill()
    for part in ("db.sqlite", "db.sqlite-wal", "db.sqlite-shm"):
        (third.data / part).unlink(missing_ok=True)
    for path in sorted((third.data / "raft").rglob("*"), reverse=True):
        path.rmdir() if path.is_dir() else path.unlink()
    third.start()
    assert third.rows() == 20
    # It becomes a voter once it has caught up.
    eventually(lambda: ids(trio[0].client.send("GET", "/nodes").json) == ["1", "2", "3"])
    assert trio[0].client.status("store.raft.num_peers") == 2


@pytest.mark.quick
def test_member_with_new_address_is_updated_by_join(trio):
    third = trio[2]
    assert third.stop() == 0
    old = third.raft_address
    third.settle_at(third.host, *free_ports(2))
    third.start()
    shown = trio[0].client.send("GET", "/nodes").json
    assert shown["3"]["addr"] == third.raft_address != old
    assert len(shown) == 3
    trio[0].client.must([INSERT, 1])
    trio.wait_until_equal()
    assert third.rows() == 1
