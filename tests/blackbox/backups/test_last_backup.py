"""What a stop stores if the writes are not archived."""

import signal

import pytest

from members import INSERT, TABLE, bootstrap
from node import eventually
from storages import directory, wait_until_stored


@pytest.fixture
def cluster(make_member, backups, home):
    """Starts voters whose only backup lacks the row "last"."""
    def start(voters, *flags):
        flags += backups.backup(directory(home / "place"), interval="1h", timestamp=True)
        nodes = bootstrap([make_member(*flags) for _ in range(voters)])
        leader = make_member.all.leader()
        leader.client.must(TABLE)
        eventually(lambda: any("completed auto upload" in node.log() for node in nodes), within=60)
        leader.client.must([INSERT, "last"])
        return leader, [node for node in nodes if node is not leader]

    return start


@pytest.fixture
def restored(make_member, backups, home):
    def values():
        node = make_member(*backups.restore(directory(home / "place")))
        node.start()
        return node.client.column("SELECT v FROM t")

    return values


def uploads(nodes):
    return sum(node.whole_log().count("completed auto upload") for node in nodes)


@pytest.mark.quick
def test_single_node_stores_its_queued_writes_and_then_nothing_twice(make_member, backups, home, restored):
    node = make_member(*backups.backup(directory(home / "place"), interval="1h"))
    node.start()
    node.client.must(TABLE)
    wait_until_stored(node)
    assert node.client.queue([[INSERT, "queued"]]).status == 200
    assert node.stop() == 0
    node.start()
    assert node.stop() == 0
    assert uploads([node]) == 2
    assert restored() == ["queued"]


@pytest.mark.parametrize("flags", [(), ("-raft-shutdown-stepdown=false",)])
def test_rolling_restart_takes_no_backup(cluster, flags):
    leader, followers = cluster(3, *flags)
    for node in leader, *followers:
        assert node.stop() == 0
        node.start()
    assert uploads([leader, *followers]) == 1


@pytest.mark.parametrize("voters", [2, 3, 5])
@pytest.mark.parametrize("order", ["leader first", "leader last", "together"])
def test_cluster_stores_one_backup_in_any_order(cluster, restored, voters, order):
    leader, followers = cluster(voters)
    nodes = [*followers, leader] if order == "leader last" else [leader, *followers]
    if order == "together":
        for node in nodes:
            assert node.client.queue([[INSERT, "queued"]]).status == 200
        for node in nodes:
            node.signal(signal.SIGTERM)
        assert [node.wait() for node in nodes] == [0] * voters
    else:
        assert [node.stop() for node in nodes] == [0] * voters
    assert uploads(nodes) == 2
    assert restored() == ["last"] + ["queued"] * (voters if order == "together" else 0)


def test_leader_stores_it_without_a_majority(cluster, restored):
    leader, followers = cluster(3)
    for node in followers:
        node.kill()
    eventually(lambda: not leader.leader_address(), within=60)
    assert leader.stop() == 0
    assert restored() == ["last"]


def test_follower_that_is_left_alone_fails(cluster):
    leader, (other, last) = cluster(3)
    eventually(lambda: last.rows() == 1)
    other.kill()
    leader.kill()
    assert last.stop() == 1
    assert "the last backup lacks the last writes" in last.log()
