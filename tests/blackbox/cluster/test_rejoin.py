"""Nodes that were removed from their cluster, and come back."""

import http.server
import random
import shutil
import threading
import time

import pytest

from conftest import start_trio
from members import INSERT, TABLE, ids
from node import eventually
from queues import HOLD
from recovery import forget_to_join


def remove(node, name):
    assert node.client.send("DELETE", "/remove", {"id": name}).status == 200


def identity(node):
    return (node.data / "raft" / "identity").read_bytes()


def members(node):
    return ids(node.client.send("GET", "/nodes?nonvoters").json)


def rejoin(nodes, node):
    """Restarts a removed node with what it was started with."""
    before = identity(node)
    assert node.stop() == 0
    nodes[0].client.must([INSERT, "while it was away"])
    node.start()
    node.await_log("this node was removed from its cluster, and rejoins it as a new member")
    assert "rqlite server stopped" not in node.log()  # it goes on
    assert identity(node) != before
    eventually(lambda: members(nodes[0]) == ["1", "2", "3"])
    nodes.wait_until_equal()
    eventually(lambda: not (node.data / "removed").exists())


@pytest.mark.quick
def test_returning_member_gets_missed_entries_instead_of_snapshot(trio):
    """Each takes a snapshot when it stops; the log from before it is still there."""
    for v in range(20):
        trio[0].client.must([INSERT, v])
    trio.wait_until_equal()
    assert trio[2].stop() == 0
    for v in range(5):
        trio[0].client.must([INSERT, v])
    for node in trio[:2]:
        assert node.stop() == 0
        node.launch()
    assert trio.leader() in trio[:2]
    trio[2].start()
    trio.wait_until_equal()
    assert trio[2].rows() == 25
    for node in trio[:2]:
        assert "sending the snapshot" not in node.log()


def test_removed_node_rejoins_with_same_command_line(trio):
    for v in range(20):
        trio[0].client.must([INSERT, v])
    trio.wait_until_equal()
    for round in range(2):  # as often as one likes
        remove(trio[0], "3")
        eventually(lambda: trio[2].leader_address() == "")
        assert trio[2].rows() == 20 + round  # what it had, until it is restarted
        rejoin(trio, trio[2])
        assert trio[2].rows() == 21 + round
    # It counts as a voter does.
    trio[1].kill()
    trio[0].client.must([INSERT, "two of three"])


def test_level_auto_on_removed_voter_returns_no_old_data(trio):
    trio[0].client.must([INSERT, 1])
    trio.wait_until_equal()
    remove(trio[0], "3")
    eventually(lambda: "was removed from its cluster" in trio[2].log())
    trio[0].client.must([INSERT, 2])
    assert trio[2].rows("none") == 1
    # It forwards the read, or knows no leader.
    assert "[[1]]" not in trio[2].client.query(["SELECT count(*) FROM t"], level="auto").text


def test_removed_node_logs_instructions_once(trio):
    said = (f"this node (ID=3, addr={trio[2].raft_address}) was removed from its cluster. It keeps "
            "its data, but serves only reads of level none. To make it a new member, start it again "
            "with -join.")
    assert said not in trio[2].log()
    remove(trio[0], "3")
    eventually(lambda: said in trio[2].log())
    remove(trio[0], "2")
    eventually(lambda: "was removed from its cluster" in trio[1].log())
    assert trio[2].log().count(said) == 1
    assert "was removed from its cluster" not in trio[0].log()


@pytest.mark.quick
def test_node_removed_while_down_rejoins(trio):
    assert trio[2].stop() == 0
    before = identity(trio[2])
    remove(trio[0], "3")
    trio[0].client.must([INSERT, 1])
    trio[2].start()
    assert identity(trio[2]) != before
    trio.wait_until_equal()
    assert trio[2].rows() == 1


@pytest.mark.fast_elections
def test_node_removed_before_first_data_rejoins_with_new_raft_id(make_member, small_disk):
    first = make_member()
    first.start()
    first.client.must(TABLE, [INSERT, "kept"], "INSERT INTO t(v) VALUES(zeroblob(100000000))")
    second = make_member(first=first, directory=small_disk)
    second.launch()
    eventually(lambda: "did not arrive: the snapshot needs" in second.log())
    # Until then it knows nobody who could do that.
    assert second.client.queue([[INSERT, 1]]).status == 503
    assert (second.client.execute([[INSERT, 1]]).status,
            second.client.query(["SELECT 1"]).status) == (503, 503)
    before = identity(second)
    remove(first, "2")
    eventually(lambda: "this node was removed from its cluster, and rejoins it as a new member"
               in second.log())
    first.client.must("DELETE FROM t WHERE v <> 'kept'", "VACUUM")
    eventually(second.is_ready, within=60)
    assert identity(second) != before
    eventually(lambda: members(first) == ["1", "2"])
    assert second.rows() == 1


@pytest.mark.quick
def test_queued_writes_of_removed_node_are_stored(make_member):
    nodes = start_trio(make_member, *HOLD)
    third = nodes[2]
    numbers = [third.client.queue([[INSERT, n]]).number for n in range(20)]
    assert nodes[0].rows() == 0
    remove(nodes[0], "3")
    eventually(lambda: "was removed from its cluster" in third.log())
    assert third.stop() == 0  # what waits for company leaves then
    assert [row[0] for row in nodes[0].client.rows("SELECT v FROM t ORDER BY id")] == list(range(20))
    assert nodes[0].client.ask(numbers[-1], node="3").json["state"] == "applied"


def test_removed_read_only_node_rejoins(trio, make_member):
    copy = make_member("-raft-non-voter", first=trio[0])
    copy.start()
    remove(trio[0], "4")
    assert copy.stop() == 0
    copy.start()
    assert trio[0].client.send("GET", "/nodes?nonvoters").json["4"]["voter"] is False
    trio.wait_until_equal()
    assert copy.rows() == 0


def test_rejoining_after_removal_can_change_voting_right(trio, make_member):
    trio[0].client.must([INSERT, 1])
    copy = make_member("-raft-non-voter", first=trio[0])
    copy.start()
    flags = copy.flags
    for votes in (True, False):
        remove(trio[0], "4")
        assert copy.stop() == 0
        copy.flags = tuple(flag for flag in flags if flag != "-raft-non-voter" or not votes)
        copy.start()
        assert trio[0].client.send("GET", "/nodes?nonvoters").json["4"]["voter"] is votes
        assert copy.client.status("store.raft.voter") is votes
        eventually(lambda: copy.rows() == 1)


def test_removed_leader_rejoins(trio):
    old = trio[0]
    remove(old, "1")
    rest = type(trio)(trio[1:])
    leader = rest.leader()
    eventually(lambda: members(leader) == ["2", "3"])
    assert old.stop() == 0
    leader.client.must([INSERT, 1])
    old.flags += ("-join", leader.raft_address)
    old.start()
    eventually(lambda: members(leader) == ["1", "2", "3"])
    trio.wait_until_equal()
    assert old.rows() == 1


def test_removed_node_without_join_flag_stays_removed(trio):
    remove(trio[0], "3")
    before = identity(trio[2])
    assert trio[2].stop() == 0
    at = trio[2].flags.index("-join")
    trio[2].flags = trio[2].flags[:at] + trio[2].flags[at + 2:]
    trio[2].launch()
    eventually(lambda: "node HTTP API available" in trio[2].log())
    assert trio[2].rows() == 0 and identity(trio[2]) == before
    assert trio[2].stop() == 0


def test_node_that_missed_its_removal_logs_possible_cause(trio):
    assert trio[2].stop() == 0
    remove(trio[0], "3")
    forget_to_join(trio[2])
    trio[2].launch()
    eventually(lambda: "no leader is known for 10s: 2 of 2 other voters can be reached; if they have "
               "one, this node was removed while it was down" in trio[2].log())


def test_discarded_data_does_not_bootstrap_new_cluster(trio):
    """A process that died after it was decided, and somebody who forgets -join then."""
    for v in range(5):
        trio[0].client.must([INSERT, v])
    remove(trio[0], "3")
    assert trio[2].stop() == 0
    (trio[2].data / "fresh-start").write_bytes(b"")
    flags = trio[2].flags
    at = flags.index("-join")
    trio[2].flags = flags[:at] + flags[at + 2:]
    code, log = trio[2].fail_to_start()
    assert code == 1 and "this node waits to join a cluster" in log
    assert (trio[2].data / "removed" / "db.sqlite").exists()
    trio[2].flags = flags
    trio[2].start()
    eventually(lambda: not (trio[2].data / "removed").exists())
    trio.wait_until_equal()
    assert trio[2].rows() == 5


@pytest.mark.parametrize("seed", range(3))
def test_node_killed_while_rejoining_rejoins(trio, seed):
    chance = random.Random(seed)
    remove(trio[0], "3")
    assert trio[2].stop() == 0
    for _ in range(6):
        trio[2].launch()
        time.sleep(chance.uniform(0, 0.25))
        trio[2].kill()
    trio[2].start()
    eventually(lambda: members(trio[0]) == ["1", "2", "3"])
    trio[0].client.must([INSERT, seed])
    trio.wait_until_equal()
    assert trio[2].rows() == 1


# Whom it does not believe.

class Stranger(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)  # as a node does
        self.send_header("Content-Length", "0")
        self.end_headers()

    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        self.send_response(410)
        for name, value in self.server.fields.items():
            self.send_header(name, value)
        self.send_header("Content-Length", "4")
        self.end_headers()
        self.wfile.write(b"gone")

    def log_message(self, *arguments):
        pass


@pytest.mark.parametrize("fields", [{}, {"Rqlite-Cluster": "another"}])
def test_removal_notice_of_stranger_is_ignored(trio, fields):
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Stranger)
    server.fields = fields
    threading.Thread(target=server.serve_forever, daemon=True).start()
    try:
        trio[0].client.must([INSERT, 1])
        trio.wait_until_equal()
        before = identity(trio[2])
        assert trio[2].stop() == 0
        at = trio[2].flags.index("-join")
        flags = list(trio[2].flags)
        flags[at + 1] = f"127.0.0.1:{server.server_port}"
        trio[2].flags = (*flags, "-join-attempts", "100", "-join-interval", "100ms")
        trio[2].start()
        eventually(lambda: "another cluster says: gone" in trio[2].log())
        eventually(lambda: "node HTTP API available" in trio[2].log())
    finally:
        server.shutdown()
        server.server_close()
    assert identity(trio[2]) == before
    assert not (trio[2].data / "fresh-start").exists()


def test_single_node_cluster_is_not_removed_by_join(make_member):
    first, second = make_member(), make_member()
    first.start()
    second.start()
    second.client.must("CREATE TABLE t(id INTEGER PRIMARY KEY, v)")
    assert second.stop() == 0
    second.flags += ("-join", first.raft_address)
    code, log = second.fail_to_start()
    assert code == 1 and "node is the only node in a single-node cluster" in log
    assert not (second.data / "fresh-start").exists()


@pytest.mark.parametrize("gone", [0, 2])
def test_member_that_lost_its_disk_does_not_bootstrap(make_member, gone):
    """It is started with the command line of the node that founded the cluster."""
    trio = start_trio(make_member)
    node = trio[gone]
    node.kill()
    shutil.rmtree(node.data)
    forget_to_join(node)
    leader = trio.leader()
    code, log = node.fail_to_start()
    assert code == 1
    assert f"the node at {leader.raft_address} counts it as a member of its cluster" in log
    # And does what it says.
    assert f"start it with -join {leader.raft_address}." in log
    node.flags += ("-join", leader.raft_address)
    node.start()
    eventually(lambda: members(leader) == ["1", "2", "3"])
