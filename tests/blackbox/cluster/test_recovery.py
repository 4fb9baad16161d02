"""raft/peers.json: a cluster that has lost its majority goes on with those who are left."""

import json
import shutil

import pytest

from members import FAST, INSERT, TABLE, Member, Nodes, ids
from node import HOST, eventually, free_ports
from recovery import dump, forget_to_join, name_of, peers, put, stop_all


def members(node):
    return ids(node.client.send("GET", "/nodes?nonvoters").json)


def check_recovered(node):
    path = node.data / "raft" / "peers.json"
    log = node.log()
    assert log.index(f"attempting node recovery using {path}") < \
        log.index(f"node recovered successfully using {path}")
    assert not path.exists() and (node.data / "raft" / "peers.info").exists()


@pytest.mark.fast_elections
def test_single_survivor_is_recovered_and_empty_nodes_join(trio):
    for v in range(50):
        trio[0].client.must([INSERT, v])
    trio.wait_until_equal()
    stop_all(trio)
    survivor = trio[2]
    forget_to_join(survivor)
    put(survivor, peers(survivor))
    survivor.start()
    check_recovered(survivor)
    assert members(survivor) == ["3"]
    assert survivor.rows("strong") == 50
    survivor.client.must([INSERT, "alone"])
    for node in trio[:2]:
        shutil.rmtree(node.data)
        forget_to_join(node)
        node.flags += ("-join", survivor.raft_address)
        node.start()
    assert members(survivor) == ["1", "2", "3"]
    trio.wait_until_equal()
    assert [node.rows() for node in trio] == [51, 51, 51]
    survivor.kill()
    Nodes(trio[:2]).leader().client.must([INSERT, "two of three"])
    # It was for once.
    survivor.start()
    assert "attempting node recovery" not in survivor.log()
    assert survivor.rows("strong") == 52


@pytest.mark.fast_elections
def test_unrecovered_node_cannot_rejoin(trio):
    trio[0].client.must([INSERT, 1])
    trio.wait_until_equal()
    stop_all(trio)
    forget_to_join(trio[0])
    put(trio[0], peers(trio[0]))
    trio[0].start()
    trio[1].flags += ("-join-attempts", "2", "-join-interval", "100ms")
    code, log = trio[1].fail_to_start()
    assert code == 1
    assert "to join, it needs an empty data directory" in log
    assert members(trio[0]) == ["1"]
    trio[0].client.must([INSERT, 2])
    shutil.rmtree(trio[1].data)
    trio[1].start()
    trio[0].client.must([INSERT, 3])
    trio.wait_until_equal()
    assert trio[1].rows() == 3


@pytest.mark.fast_elections
def test_two_survivors_with_equal_logs_form_one_cluster(trio):
    for v in range(30):
        trio[0].client.must([INSERT, v])
    trio.wait_until_equal()
    stop_all(trio)
    rest = Nodes(trio[1:])
    for node in rest:
        forget_to_join(node)
        put(node, peers(*rest))
        node.launch()
    leader = rest.leader()
    for node in rest:
        eventually(node.is_ready)
        check_recovered(node)
    assert members(leader) == ["2", "3"]
    leader.client.must([INSERT, "both"])
    rest.wait_until_equal()
    assert [node.rows() for node in rest] == [31, 31]
    assert dump(rest[0]) == dump(rest[1])


def test_survivors_with_different_snapshots_form_one_cluster(trio):
    """What counts is where their logs end, not what of them is in a snapshot."""
    for v in range(30):
        trio[0].client.must([INSERT, v])
    trio.wait_until_equal()
    assert trio[1].client.send("POST", "/snapshot").status == 200
    stop_all(trio)
    rest = Nodes(trio[1:])
    for node in rest:
        forget_to_join(node)
        put(node, peers(*rest))
        node.launch()
    rest.leader().client.must([INSERT, "both"])
    rest.wait_until_equal()
    assert dump(rest[0]) == dump(rest[1])


def test_uncommitted_entries_are_recovered(trio):
    """And survivors with different ends do not run together."""
    trio[0].client.must([INSERT, 1])
    trio.wait_until_equal()
    leader = trio[0]
    trio[1].kill()
    trio[2].kill()
    with pytest.raises((OSError, AssertionError)):
        leader.new_client(timeout=1).must([INSERT, "never acknowledged"])
    leader.kill()
    rest = Nodes(trio[:2])
    for node in rest:
        forget_to_join(node)
        put(node, peers(*rest))
        node.launch()
    for node in rest:
        eventually(lambda: "node HTTP API available" in node.log())
    refused = "this node is of another cluster, or was recovered from other data"
    eventually(lambda: any("refuses this node's messages" in node.log() and refused in node.log()
                           for node in rest))
    for node in rest:
        assert node.leader_address() == ""
    assert rest[0].rows() == 2 and rest[1].rows() == 1
    # One of them by itself does.
    stop_all(rest)
    put(leader, peers(leader))
    leader.start()
    assert leader.rows("strong") == 2


def test_recovery_changes_addresses_and_voting_rights(trio):
    trio[0].client.must([INSERT, 1])
    trio.wait_until_equal()
    stop_all(trio)
    for node in trio:
        forget_to_join(node)
        node.settle_at(HOST, *free_ports(2))
    entries = json.loads(peers(*trio))
    entries[2]["non_voter"] = True
    for node in trio:
        put(node, json.dumps(entries))
        node.launch()
    leader = trio.leader()
    listed = leader.client.send("GET", "/nodes?nonvoters").json
    assert {name: (each["addr"], each["voter"]) for name, each in listed.items()} == {
        name_of(node): (node.raft_address, node is not trio[2]) for node in trio}
    leader.client.must([INSERT, 2])
    trio.wait_until_equal()
    assert [node.rows() for node in trio] == [2, 2, 2]


def test_unknown_member_in_peers_file_is_ignored(trio):
    trio[0].client.must([INSERT, 1])
    trio.wait_until_equal()
    stop_all(trio)
    forget_to_join(trio[0])
    entries = json.loads(peers(trio[0])) + [{"id": "9", "address": "127.0.0.1:1"}]
    put(trio[0], json.dumps(entries))
    trio[0].start()
    trio[0].await_log("node with ID 9, at 127.0.0.1:1, is not a member that this node knows")
    assert members(trio[0]) == ["1"]


def test_node_missing_in_its_peers_file_becomes_no_member(trio):
    """It obeys, and is a member of nothing."""
    stop_all(trio)
    forget_to_join(trio[0])
    put(trio[0], peers(trio[1]))
    trio[0].launch()
    eventually(lambda: "node HTTP API available" in trio[0].log())
    assert members(trio[0]) == ["2"]
    assert trio[0].leader_address() == "" and trio[0].rows() == 0


@pytest.mark.quick
def test_kill_after_recovery_does_not_repeat_it(trio):
    """Both once more, one of them with a process that died before it could rename the file."""
    trio[0].client.must([INSERT, 1])
    trio.wait_until_equal()
    stop_all(trio)
    rest = Nodes(trio[1:])
    for node in rest:
        forget_to_join(node)
        put(node, peers(*rest))
    # Without the other one it does nothing after its recovery.
    rest[0].launch()
    eventually(lambda: "node HTTP API available" in rest[0].log())
    raft = rest[0].data / "raft"
    rest[0].kill()
    put(rest[0], peers(*rest))
    rest[0].launch()
    eventually(lambda: "node HTTP API available" in rest[0].log())
    rest[0].kill()
    assert not (raft / "recovery").exists()
    rest[1].launch()
    eventually(lambda: "node HTTP API available" in rest[1].log())


def test_recoveries_are_counted(make_member):
    node = make_member()
    node.start()
    node.client.must(TABLE)
    assert node.client.send("GET", "/debug/vars").json["store"]["num_recoveries"] == 0
    node.kill()
    node.settle_at(HOST, *free_ports(2))
    put(node, peers(node))
    node.start()
    check_recovered(node)
    assert node.client.send("GET", "/debug/vars").json["store"]["num_recoveries"] == 1
    assert node.rows() == 0
    # And what was snapshot then is what a restart begins with.
    node.restart()
    assert node.rows() == 0
    assert node.client.send("GET", "/debug/vars").json["store"]["num_recoveries"] == 0


READ = "failed to open store: failed to read peers file: "
RECOVER = "failed to open store: failed to recover node: "
REJECTED = [
    ("{", READ + "invalid JSON: "),
    ("", READ + "invalid JSON: "),
    ('[{"id":"","address":"a:1"}]', READ + "empty ID in configuration: {[{Voter  a:1}]}"),
    ('[{"id":"1","address":""}]', READ + "empty address in configuration: {Voter 1 }"),
    ('[{"id":"1","address":"a:1"},{"id":"1","address":"b:1"}]',
     READ + "found duplicate ID in configuration: 1"),
    ('[{"id":"1","address":"a:1"},{"id":"2","address":"a:1"}]',
     READ + "found duplicate address in configuration: a:1"),
    ("[]", READ + "need at least one voter in configuration: {[]}"),
    ('[{"id":"1","address":"a:1","non_voter":true}]',
     READ + "need at least one voter in configuration: {[{Nonvoter 1 a:1}]}"),
    ('[{"id":"1","address":"http://a:1"}]',
     RECOVER + "protocol specified in address: http://a:1"),
    ('[{"id":"1","address":"a"}]', RECOVER + "invalid address in configuration: a"),
    ('[{"id":"9","address":"a:1"}]',
     RECOVER + "none of the voters that are to be is a member that this node knows"),
]


@pytest.fixture(scope="module")
def stopped(tmp_path_factory):
    node = Member(tmp_path_factory.mktemp("recovery"), "-node-id", "1", *FAST)
    node.start()
    node.client.must(TABLE)
    node.kill()
    return node


@pytest.mark.parametrize("text, message", REJECTED, ids=[message for _, message in REJECTED])
def test_invalid_peers_file_is_fatal(stopped, text, message):
    put(stopped, text)
    code, log = stopped.fail_to_start()
    assert code == 1 and message in log
    # It stays, for somebody to correct it.
    assert (stopped.data / "raft" / "peers.json").read_text() == text


def test_rejected_peers_file_changes_nothing(stopped):
    put(stopped, "[]")
    stopped.fail_to_start()
    (stopped.data / "raft" / "peers.json").unlink()
    stopped.start()
    assert stopped.rows("strong") == 0
    stopped.kill()


def launch_with(text, *nodes):
    for node in nodes:
        (node.data / "raft").mkdir(parents=True, exist_ok=True)
        put(node, text)
        node.launch()


@pytest.fixture
def recovered(trio):
    """Two of three nodes had lost their data, and all were given the same file, as a deployment for
    all of them does."""
    trio[0].client.must([INSERT, 1])
    trio.wait_until_equal()
    stop_all(trio)
    for node in trio:
        forget_to_join(node)
    for node in trio[:2]:
        shutil.rmtree(node.data)
    trio.peers = peers(*trio)
    launch_with(trio.peers, *trio[:2])
    for node in trio[:2]:
        eventually(node.answers_on_the_raft_port)
    launch_with(trio.peers, trio[2])
    for node in trio:
        eventually(node.is_ready)
    return trio


def test_recovered_peers_without_data_join_peer_with_data(recovered):
    for node in recovered[:2]:
        node.await_log("this node has no data to recover, and joins the peers that have some")
        recovered[2].await_log(f"at {node.raft_address}, has lost its data")
    check_recovered(recovered[2])
    assert members(recovered[0]) == ["1", "2", "3"]
    recovered.leader().client.must([INSERT, 2])
    recovered.wait_until_equal()
    assert [node.rows() for node in recovered] == [2, 2, 2]


@pytest.mark.fast_elections
def test_same_peers_file_at_next_start_changes_nothing(recovered):
    for node in recovered:
        assert node.stop() == 0
    launch_with(recovered.peers, *recovered)
    for node in recovered:
        eventually(node.is_ready)
        node.await_log("recovery skipped")
        assert not (node.data / "raft" / "peers.json").exists()
    recovered.leader().client.must([INSERT, 2])
    recovered.wait_until_equal()
    assert [node.rows() for node in recovered] == [2, 2, 2]


@pytest.fixture
def regrown(make_node):
    """A node that was recovered alone, and the partner that has joined it since."""
    node = make_node("-node-id", "1")
    node.start()
    node.client.must(TABLE, [INSERT, 1])
    lost = make_node("-join", node.raft_address)
    lost.start()
    lost.kill()
    node.kill()
    put(node, peers(node))
    node.start()
    partner = make_node("-join", node.raft_address)
    partner.start()
    node.client.must([INSERT, 2])
    partner.kill()
    node.kill()
    put(node, peers(node))
    return node, partner


def test_second_recovery_with_the_same_peers_works_like_the_first(regrown):
    node, _ = regrown
    node.launch()
    eventually(node.is_ready, within=60)
    assert node.client.value("SELECT count(*) FROM t") == 2 and members(node) == ["1"]


def test_node_of_a_deployment_never_repeats_a_recovery_by_itself(regrown):
    node, partner = regrown
    node.flags += ("-bootstrap-expect", "2", "-join", f"{node.raft_address},{partner.raft_address}")
    node.launch()
    node.await_log("first start it once without the file")
    partner.launch()
    eventually(node.is_ready)
    assert len(members(node)) == 2


def test_outdated_peers_file_does_not_split_a_cluster_that_restarts(regrown):
    node, partner = regrown
    node.launch()
    node.await_log("for the other voters")
    partner.launch()
    node.await_log("recovery skipped")
    eventually(node.is_ready)
    assert len(members(node)) == 2


@pytest.mark.fast_elections
def test_peers_file_before_each_start_of_healthy_cluster_changes_nothing(trio):
    cluster = trio[0].client.status("store.raft.latest_configuration")
    text = peers(*trio)
    for count, node in enumerate(trio, 1):
        assert node.stop() == 0
        put(node, text)
        node.start()
        node.await_log("recovery skipped: the cluster consists of these peers already")
        trio.leader().client.must([INSERT, count])
    stop_all(trio)
    launch_with(text, *trio)
    trio.leader().client.must([INSERT, 4])
    trio.wait_until_equal()
    assert [node.rows() for node in trio] == [4, 4, 4]
    assert trio[0].client.status("store.raft.latest_configuration") == cluster


@pytest.mark.quick
def test_peers_file_with_other_members_changes_nothing_while_there_is_a_leader(trio):
    assert trio[2].stop() == 0
    put(trio[2], peers(*trio[1:]))
    trio[2].start()
    trio[2].await_log("recovery skipped: the cluster has a leader")
    trio.leader().client.must([INSERT, 1])
    trio.wait_until_equal()
    assert trio[2].rows() == 1 and members(trio[2]) == ["1", "2", "3"]


@pytest.mark.quick
def test_new_nodes_with_same_peers_file_bootstrap_one_cluster(make_member):
    nodes = Nodes(make_member("-node-id", str(name)) for name in (1, 2, 3))
    launch_with(peers(*nodes), *nodes)
    for node in nodes:
        eventually(node.is_ready)
    nodes.leader().client.must(TABLE, [INSERT, 1])
    assert members(nodes[0]) == ["1", "2", "3"]


def test_long_node_id_survives_restart(start_node):
    """What is kept of the members outgrows the files that it begins with."""
    node = start_node("-node-id", "n" * 100_000)
    node.client.must("CREATE TABLE t(v)", "INSERT INTO t VALUES(1)")
    assert node.client.queue([["INSERT INTO t VALUES(2)"]], "wait").status == 200
    assert node.client.send("POST", "/snapshot").status == 200
    node.kill()
    node.start()
    assert node.client.rows("SELECT v FROM t") == [[1], [2]]
