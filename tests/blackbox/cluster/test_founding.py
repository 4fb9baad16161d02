"""Nodes that are started together found one cluster: -bootstrap-expect. The races of it are in
tests/faults."""

import json
import signal
import socket

import pytest

from guards import user
from members import FAST
from node import Node, eventually, free_ports, launch
from protocols.streams import Stream

TABLE = "CREATE TABLE t(id INTEGER PRIMARY KEY, v)"


@pytest.fixture
def make_founders(home):
    """Makes nodes that all have the same list, not started. What still runs at the end is killed."""
    made = []

    def make(count, *flags, expect=None, listed=None):
        nodes = [Node(home / f"node{len(made) + i}", "-node-id", f"n{len(made) + i}", *FAST, *flags)
                 for i in range(1, count + 1)]
        made.extend(nodes)
        addresses = ",".join(node.raft_address for node in (listed or nodes))
        for node in nodes:
            node.flags += ("-bootstrap-expect", str(expect or count), "-join", addresses)
        return nodes

    yield make
    for node in made:
        node.kill()
        print(node.whole_log())


def wait_until_ready(nodes):
    for node in nodes:
        eventually(node.is_ready)


def members(node):
    return sorted(each["id"] for each in node.client.status("store.nodes"))


def test_first_ready_node_has_all_features(make_founders):
    nodes = make_founders(3)
    launch(nodes)
    ready = eventually(lambda: [node for node in nodes if node.is_ready()])[0]
    assert ready.client.status("store.level") == ready.client.status("store.level_max")
    Stream(ready).must("BEGIN IMMEDIATE", TABLE, "COMMIT")
    assert "error" not in ready.client.send("POST", "/db/script", ["INSERT INTO t VALUES(1, 'a')"]).text
    eventually(lambda: "CREATE TABLE t" in ready.client.send("GET", "/db/history").text)


def test_three_nodes_bootstrap_one_cluster(make_founders):
    nodes = make_founders(3)
    launch(nodes)
    wait_until_ready(nodes)
    assert all(members(node) == ["n1", "n2", "n3"] for node in nodes)
    assert len({node.client.status("store.leader.addr") for node in nodes}) == 1
    nodes[2].client.must(TABLE, "INSERT INTO t VALUES(1, 'a')")
    for node in nodes:
        assert node.client.query(["SELECT v FROM t"], level="strong").results[0]["values"] == [["a"]]
    for node in nodes:
        eventually(node.has_booted)
    assert any("reached expected bootstrap count of 3, starting cluster bootstrap" in node.log()
               for node in nodes)
    for node in nodes:
        node.await_log("cluster bootstrap successful, servers: n1 at")
    assert not any("bootstrapping single new node" in node.log() for node in nodes)


def test_node_serves_status_before_bootstrap_and_is_not_ready(make_founders):
    first, second, _ = make_founders(3)
    launch([first, second])
    for node in (first, second):
        eventually(lambda: "waiting to bootstrap: 2 of 3 expected nodes are reachable"
                   in node.log())
        assert node.client.send("GET", "/status").status == 200
        assert node.client.send("GET", "/readyz").status == 503
        assert node.client.status("store.nodes") == []
        node.await_log("failed to notify all targets: [")


def test_restart_with_bootstrap_flags_keeps_cluster(make_founders):
    nodes = make_founders(3)
    launch(nodes)
    wait_until_ready(nodes)
    nodes[0].client.must(TABLE)
    for node in nodes:
        node.kill()
    launch(nodes)
    wait_until_ready(nodes)
    assert nodes[1].client.query(["SELECT count(*) FROM t"]).results[0]["values"] == [[0]]
    nodes[2].kill()
    launch([nodes[2]])
    wait_until_ready([nodes[2]])


def test_additional_node_with_bootstrap_flags_joins(make_founders):
    nodes = make_founders(3)
    launch(nodes)
    wait_until_ready(nodes)
    [late] = make_founders(1, expect=3, listed=nodes)
    late.launch()
    wait_until_ready([late])
    assert members(late) == ["n1", "n2", "n3", "n4"]
    eventually(lambda: "as VOTER" in late.log())


def test_new_nodes_join_node_with_data(make_founders, home):
    """It is listed, and is told to found a cluster, but has one."""
    nodes = make_founders(3)
    alone = nodes[1]
    flags, alone.flags = alone.flags, alone.flags[:8]
    assert "-join" not in alone.flags
    alone.start()
    alone.client.must(TABLE, "INSERT INTO t VALUES(1, 'mine')")
    assert alone.stop() == 0
    alone.flags = flags
    launch(nodes)
    wait_until_ready(nodes)
    for node in nodes:
        rows = node.client.query(["SELECT v FROM t"], level="strong").results[0]["values"]
        assert rows == [["mine"]]
        assert members(node) == ["n1", "n2", "n3"]
        assert "starting cluster bootstrap" not in node.log()


def test_survivor_of_old_cluster_takes_no_part_in_bootstrap(make_founders):
    """A survivor of a cluster that is gone is never taken for a new node."""
    old = make_founders(3)
    launch(old)
    wait_until_ready(old)
    old[0].client.must(TABLE)
    survivor = old[0]

    def rows():
        return survivor.client.query(["SELECT count(*) FROM t"], level="none").results[0].get("values")

    # What a majority has need not be here yet, and nobody would send it any more.
    eventually(lambda: rows() == [[0]])
    for node in old[1:]:
        node.kill()
    fresh = make_founders(2, expect=3, listed=[*make_founders(2), survivor])
    launch(fresh)
    for node in fresh:
        eventually(lambda: "failed to join via node at" in node.log())
    assert rows() == [[0]]
    assert members(survivor) == ["n1", "n2", "n3"]
    assert all(members(node) == [] for node in fresh)


def test_different_bootstrap_expect_is_reported_and_prevents_bootstrap(make_founders):
    nodes = make_founders(3)
    nodes[2].flags = tuple("2" if word == "3" else word for word in nodes[2].flags)
    launch(nodes)
    eventually(lambda: "node n3 expects 2 nodes and this one 3" in nodes[0].log())
    assert all(members(node) == [] for node in nodes)


def test_removed_node_with_bootstrap_flags_rejoins(make_founders):
    nodes = make_founders(3)
    launch(nodes)
    wait_until_ready(nodes)
    gone = next(node for node in nodes if node.client.status("store.raft.state") != "Leader")
    other = next(node for node in nodes if node is not gone)
    assert other.client.send("DELETE", "/remove", {"id": gone.flags[1]}).status == 200
    gone.kill()
    gone.launch()
    wait_until_ready([gone])
    eventually(lambda: members(gone) == ["n1", "n2", "n3"])
    assert "starting cluster bootstrap" not in gone.log()
    assert {node.client.status("store.leader.addr") for node in nodes} == {
        other.client.status("store.leader.addr")}


def test_bootstrap_expect_without_join_is_fatal(make_node):
    code, log = make_node("-bootstrap-expect", "3", "-join", "").fail_to_start()
    assert code == 1 and "-bootstrap-expect requires -join or -disco-mode" in log


def test_read_only_node_without_join_is_fatal(make_node):
    code, log = make_node("-raft-non-voter").fail_to_start()
    assert code == 1
    assert log.endswith("clustering failure: cannot create a new non-voting node without joining it "
                        "to an existing cluster\n")


def test_bootstrap_timeout_is_fatal(make_founders):
    first, _ = make_founders(2, "-bootstrap-expect-timeout", "2s")
    code, log = first.fail_to_start()
    assert code == 1
    assert log.endswith("clustering failure: boot timeout\n")


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_signal_stops_bootstrap(make_founders, number):
    first, _ = make_founders(2)
    first.launch()
    eventually(lambda: "waiting to bootstrap" in first.log())
    first.signal(number)
    assert first.wait() == 1
    assert first.log().endswith("clustering failure: boot canceled\n")


def test_signal_stops_join_retries(make_node):
    [port] = free_ports(1)
    node = make_node("-join", f"127.0.0.1:{port}")
    node.launch()
    eventually(lambda: "sleeping 3s before retry" in node.log())
    node.signal(signal.SIGTERM)
    assert node.wait() == 1
    assert node.log().endswith(
        "clustering failure: failed to join cluster: join operation canceled\n")


def test_signal_stops_join_to_unresponsive_address(make_node, silent):
    """Connections are made, and nothing is answered."""
    address = "{}:{}".format(*silent.getsockname())
    node = make_node("-join", address, "-bootstrap-expect", "2", "-bootstrap-expect-timeout", "1h")
    node.launch()
    kept = []
    eventually(lambda: accepted(silent, kept))
    node.signal(signal.SIGTERM)
    assert node.wait() == 1
    assert node.log().endswith("clustering failure: boot canceled\n")
    for connection in kept:
        connection.close()


@pytest.fixture
def silent():
    with socket.socket() as listener:
        listener.bind(("127.0.0.1", 0))
        listener.listen()
        listener.settimeout(20)
        yield listener


def accepted(listener, kept):
    """The next that asks is heard, and gets no answer."""
    connection, _ = listener.accept()
    kept.append(connection)
    connection.settimeout(20)
    return b"POST /peer/2/join" in connection.recv(1000)


def test_http_address_in_join_flag_is_reported(make_founders, start_node, home):
    other = start_node(directory=home / "other")
    [first] = make_founders(1, listed=[other])
    first.flags = tuple(other.address if word == other.raft_address else word
                        for word in first.flags)
    code, log = first.fail_to_start()
    assert code == 1
    assert f"join address {other.address} appears to be serving HTTP when it should be Raft" in log


def test_bootstrap_with_auth_needs_join_credentials(make_founders, home):
    users = home / "users.json"
    users.write_text(json.dumps([user("node", "join"), {"username": "*", "perms": ["ready", "status"]}]))
    anonymous = make_founders(2, "-auth", str(users))
    launch(anonymous)
    for node in anonymous:
        for text in ("unauthorized", "waiting to bootstrap"):
            eventually(lambda text=text: text in node.log())
        node.kill()
        node.flags += ("-join-as", "node")
    launch(anonymous)
    wait_until_ready(anonymous)
    assert members(anonymous[0]) == ["n1", "n2"]
