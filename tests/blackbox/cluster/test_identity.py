"""Members that are started again as somebody else, somewhere else, or as who they once were: what
counts is what the cluster was told."""

import shutil
import socket

import pytest

from members import INSERT, TABLE, Nodes, ids
from node import eventually, free_ports
from queues import STEP
from recovery import forget_to_join
from waiting import never


def shown(node):
    return node.client.send("GET", "/nodes?nonvoters").json


def joins(node):
    store = node.client.send("GET", "/debug/vars?key=store").json["store"]
    return {name: store[name] for name in ("num_joins", "num_ignored_joins",
                                           "num_removed_before_joins")}


def answers(node):
    try:
        return node.client.status("store.open")
    except OSError:
        return False


def named(node, name):
    assert node.flags[0] == "-node-id"
    node.flags = ("-node-id", name, *node.flags[2:])


@pytest.mark.quick
def test_new_http_address_needs_no_join(trio):
    leader, third = trio[0], trio[2]
    before = joins(leader)
    assert third.stop() == 0
    old = third.address
    third.settle_at(third.host, free_ports(1)[0], third.raft_port)
    forget_to_join(third)
    third.start()
    assert shown(leader)["3"]["api_addr"] == f"http://{third.address}" != f"http://{old}"
    assert joins(leader) == before


@pytest.mark.fast_elections
def test_new_raft_address_needs_join(trio):
    """Without one it is where nobody looks for it, and nobody tells it of a leader."""
    third = trio[2]
    assert third.stop() == 0
    old = third.raft_address
    third.settle_at(third.host, *free_ports(2))
    forget_to_join(third)
    third.launch()
    eventually(lambda: answers(third))
    never(lambda: third.leader_address() or third.client.send("GET", "/readyz").status != 503, 1.5)
    assert shown(trio[0])["3"]["addr"] == old
    trio[0].client.must([INSERT, 1])
    eventually(lambda: f"this node is at {third.raft_address}, and they know it at {old}. "
               "-join tells them" in third.log())


def test_single_node_may_change_its_address(make_member):
    first = make_member()
    first.start()
    first.client.must(TABLE, [INSERT, 1])
    assert first.stop() == 0
    first.settle_at(first.host, *free_ports(2))
    first.start()
    eventually(lambda: shown(first)["1"]["addr"] == first.raft_address)
    assert first.leader_address() == first.raft_address
    second = make_member(first=first)
    second.start()
    second.client.must([INSERT, 2])
    Nodes([first, second]).wait_until_equal()
    assert second.rows() == 2


@pytest.mark.quick
def test_only_voter_may_change_its_address_and_read_only_nodes_follow(make_member):
    first = make_member()
    first.start()
    first.client.must(TABLE)
    copy = make_member("-raft-non-voter", first=first)
    copy.start()
    assert first.stop() == 0
    first.settle_at(first.host, *free_ports(2))
    first.start()
    first.client.must([INSERT, 1])
    eventually(lambda: copy.rows() == 1)  # which may be before it has changed its entry
    eventually(lambda: copy.leader_address() == first.raft_address == shown(copy)["1"]["addr"])
    copy.client.must([INSERT, 2])  # through the one that leads
    assert first.rows() == 2


@pytest.mark.quick
def test_single_node_may_change_its_id(make_member):
    first = make_member()
    first.start()
    first.client.must(TABLE)
    assert first.stop() == 0
    named(first, "uno")
    first.start()
    eventually(lambda: ids(shown(first)) == ["uno"])
    assert first.client.queue([[INSERT, 1]], "wait").status == 200
    assert first.rows() == 1


def test_node_with_new_id_keeps_old_one_without_join(trio):
    third = trio[2]
    assert third.stop() == 0
    named(third, "new")
    forget_to_join(third)
    third.start()
    eventually(lambda: "the cluster still knows this node as 3: start it with -join to rename it to new"
               in third.log())
    assert ids(shown(trio[0])) == ["1", "2", "3"]


@pytest.mark.quick
def test_join_with_new_id_at_same_address_replaces_old_id(trio):
    third = trio[2]
    assert third.stop() == 0
    named(third, "new")
    third.start()
    eventually(lambda: ids(shown(trio[0])) == ["1", "2", "new"])
    trio[0].client.must([INSERT, 1])
    trio.wait_until_equal()
    assert third.rows() == 1


@pytest.mark.fast_elections
def test_queued_writes_continue_while_node_id_changes(trio):
    """The node serves clients before its cluster hears of the name: whom it asks first is silent."""
    leader, third = trio.leader(), trio.followers()[0]
    assert third.stop() == 0
    forget_to_join(third)
    named(third, "new")
    with socket.create_server(("127.0.0.1", 0)) as silent:
        third.flags += ("-join", f"127.0.0.1:{silent.getsockname()[1]},{leader.raft_address}")
        third.launch()
        eventually(third.leader_address)
        before = third.client.queue([[INSERT, "before"]], "wait").number
        assert "new" not in shown(leader)
        numbers = [third.client.queue([[INSERT, n]]).number for n in range(3)]
        eventually(lambda: "new" in shown(leader))
    numbers.append(third.client.queue([[INSERT, "after"]], "wait", timeout="10s").number)
    assert numbers == list(range(before + STEP, before + 5 * STEP, STEP))
    values = [row[0] for row in leader.client.rows("SELECT v FROM t ORDER BY id")]
    assert values == ["before", 0, 1, 2, "after"]
    # The leader applies a write first.
    eventually(lambda: {third.client.state(n) for n in (before, *numbers)} == {"applied"})
    for number in (before, *numbers):
        assert leader.client.ask(number, node="new").json["state"] == "applied"


def test_node_with_unannounced_new_id_acts_under_old_one(trio):
    """It was not told to join, so nobody has heard of the other name."""
    third = trio[2]
    assert third.stop() == 0
    forget_to_join(third)
    named(third, "new")
    third.flags += ("-raft-cluster-remove-shutdown",)
    third.start()
    first = third.client.queue([[INSERT, 1]], "wait", timeout="10s")
    assert trio[0].client.send("POST", "/leader?wait", '{"id":"3"}',
                               {"Content-Type": "application/json"}).status == 200
    eventually(lambda: third.client.status("store.raft.state") == "Leader")
    second = third.client.queue([[INSERT, 2]], "wait", timeout="10s")
    assert [first.status, second.status, third.rows()] == [200, 200, 2]
    for reply in (first, second):
        assert third.client.state(reply.number) == "applied"
        assert third.client.ask(reply.number, node="3").json["state"] == "applied"
    assert third.stop() == 0
    assert ids(shown(trio[0])) == ["1", "2"]


def twin_of(make_member, nodes, original, name):
    """A node with the data of another one as it was, which goes on."""
    copy = make_member(first=nodes[0])
    named(copy, name)
    copy.flags += ("-join-attempts", "2", "-join-interval", "100ms")
    assert original.stop() == 0
    shutil.rmtree(copy.data, ignore_errors=True)
    shutil.copytree(original.data, copy.data)
    return copy


@pytest.mark.parametrize("name", ["3", "4"])
def test_copied_data_directory_of_live_member_is_refused(trio, make_member, name):
    leader, third = trio[0], trio[2]
    copy = twin_of(make_member, trio, third, name)
    third.start()
    before = shown(leader)
    code, log = copy.fail_to_start()
    assert code == 1
    assert (f"node ID 3 is in use by a live node at {third.raft_address}, and this one has its "
            "data, or a copy of it") in log
    now = shown(leader)
    assert ids(now) == ids(before) == ["1", "2", "3"]
    assert {each["addr"] for each in now.values()} == {each["addr"] for each in before.values()}
    leader.client.must([INSERT, 1])
    trio.wait_until_equal()
    assert third.rows() == 1


def test_copied_data_directory_replaces_dead_member(trio, make_member):
    leader, third = trio[0], trio[2]
    copy = twin_of(make_member, trio, third, "3")
    copy.start()  # it serves before its cluster knows where it is
    eventually(lambda: shown(leader)["3"]["addr"] == copy.raft_address)
    third.flags += ("-join-attempts", "2", "-join-interval", "100ms")
    code, log = third.fail_to_start()
    assert code == 1 and f"in use by a live node at {copy.raft_address}" in log
    assert shown(leader)["3"]["addr"] == copy.raft_address
    leader.client.must([INSERT, 1])
    eventually(lambda: copy.rows() == 1)


def test_other_spelling_of_same_address_is_accepted(trio):
    leader, third = trio[0], trio[2]
    assert third.stop() == 0
    spelled = f"localhost:{third.raft_port}"
    assert spelled != third.raft_address
    third.flags += ("-raft-adv-addr", spelled)
    third.start()
    eventually(lambda: shown(leader)["3"]["addr"] == spelled)
    leader.client.must([INSERT, 1])
    eventually(lambda: third.rows() == 1)


def test_voting_right_is_fixed_at_join(trio, make_member):
    voter, copy = trio[2], make_member("-raft-non-voter", first=trio[0])
    copy.start()
    for node in (voter, copy):
        assert node.stop() == 0
    voter.flags += ("-raft-non-voter",)
    copy.flags = tuple(flag for flag in copy.flags if flag != "-raft-non-voter")
    for node in (voter, copy):
        node.start()
    assert voter.client.status("store.raft.voter") is True
    assert copy.client.status("store.raft.voter") is False
    assert {name: node["voter"] for name, node in shown(trio[0]).items()} == {
        "1": True, "2": True, "3": True, "4": False}


def copy_of(node):
    """Of its data directory, taken while it is stopped."""
    assert node.stop() == 0
    shutil.copytree(node.data, node.home / "copy")
    node.start()


def set_back(node):
    """Puts the copy in the place of its data."""
    shutil.rmtree(node.data)
    shutil.copytree(node.home / "copy", node.data)


def check_that_it_ends(node, *why):
    """With these reasons and no other noise, however often it is started."""
    for _ in range(2):
        code, log = node.fail_to_start()
        assert code == 1, (code, log)
        last = log.splitlines()[-1]
        assert "this node cannot continue, so it exits: " in last
        assert all(each in last for each in why), last
        assert "panicked" not in log


def test_restored_older_data_directory_is_detected(trio):
    third = trio[2]
    trio[0].client.must([INSERT, 1])
    copy_of(third)
    for v in range(20):
        trio[0].client.must([INSERT, v])
    trio.wait_until_equal()
    assert third.stop() == 0
    set_back(third)
    check_that_it_ends(third, "this node's log ends at entry ", ", but it has acknowledged entry ",
                       "its data directory is older than what it has promised. Empty it")
    trio[0].client.must([INSERT, "without it"])
    shutil.rmtree(third.data)
    third.start()
    trio.wait_until_equal()
    assert [node.rows() for node in trio] == [22, 22, 22]


@pytest.mark.fast_elections
def test_member_ahead_of_restored_majority_stops(trio):
    """Two of three go on without what one of them had acknowledged; the third one has applied it."""
    whole, forgetful, absent = trio
    copy_of(forgetful)
    assert absent.stop() == 0
    for v in range(5):
        trio.leader().client.must([INSERT, v])
    eventually(lambda: [whole.rows(), forgetful.rows()] == [5, 5])
    whole.kill()
    forgetful.kill()
    set_back(forgetful)
    rest = Nodes([forgetful, absent])
    for node in rest:
        forget_to_join(node)
        node.launch()
    rest.leader().client.must([INSERT, "instead"])
    check_that_it_ends(whole, "this node has applied what its cluster does not have: entry ",
                       "Put this node's data directory away")
    shutil.rmtree(whole.data)
    whole.flags += ("-join", forgetful.raft_address)
    whole.start()
    trio.wait_until_equal()
    assert [node.rows() for node in trio] == [1, 1, 1]
