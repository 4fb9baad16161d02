"""What goes wrong in a careless cluster, if no other file tests it: see docs/internals/hazards.md."""

import gzip
import hashlib
import http.client
import random
import shutil
import signal
import time

import pytest

import sqlite3
from certificates import Authority
from client import Client
from guards import basic
from members import INSERT, TABLE, Nodes, ids
from node import eventually, free_ports, run
from recovery import dump, forget_to_join, peers, put, stop_all
from waiting import never
from writers import TABLE as WRITTEN
from writers import Ledger, Writers, plain

# 1: a member that lost its disk has forgotten what it acknowledged, and its vote.


@pytest.mark.fast_elections
def test_member_that_lost_its_disk_does_not_vote(trio):
    """Rows are on the leader and on one follower. Both are lost, the follower with its disk: with its
    old vote it could make the third one leader, which never saw them."""
    leader, (emptied, late) = trio.leader(), trio.followers()
    late.kill()
    for v in range(10):
        leader.client.must([INSERT, v])
    leader.kill()
    emptied.kill()
    shutil.rmtree(emptied.data)
    forget_to_join(emptied)
    emptied.flags += ("-join", f"{late.raft_address},{leader.raft_address}",
                      "-join-attempts", "1000", "-join-interval", "100ms")
    forget_to_join(late)
    late.launch()
    emptied.launch()
    eventually(lambda: "failed to join via node at" in emptied.log())
    never(lambda: late.leader_address() or emptied.leader_address())
    leader.launch()
    for node in trio:
        eventually(node.is_ready)
        assert node.rows("strong") == 10
    assert ids(leader.client.send("GET", "/nodes").json) == ["1", "2", "3"]


# 3: a node with a cluster of its own.

@pytest.mark.fast_elections
def test_single_node_cluster_is_not_added_to_other_cluster(make_member):
    """Not by the list of nodes to begin a cluster with, either; both go on as they were."""
    nodes = [make_member() for _ in range(4)]
    *founders, alone = nodes
    listed = ",".join(node.raft_address for node in founders)
    for node in founders:
        node.flags += ("-bootstrap-expect", "3", "-join", listed)
        node.launch()
    for node in founders:
        eventually(node.is_ready)
    founders[0].client.must(TABLE, "INSERT INTO t VALUES(1, 'theirs')")
    alone.start()
    alone.client.must(TABLE, "INSERT INTO t VALUES(1, 'its own')")
    assert alone.stop() == 0
    alone.flags += ("-bootstrap-expect", "3", "-join", listed)
    alone.launch()
    eventually(alone.is_ready)
    never(lambda: len(founders[0].client.send("GET", "/nodes").json) != 3, 2)
    assert ids(alone.client.send("GET", "/nodes").json) == ["4"]
    for node, mine in ((founders[1], "theirs"), (alone, "its own")):
        rows = node.client.query(["SELECT v FROM t"], level="strong").results[0]["values"]
        assert rows == [[mine]]
        node.client.must([INSERT, "and goes on"])


# 4: a voter that cannot be reached.

@pytest.mark.quick
def test_node_with_untrusted_certificate_does_not_become_voter(make_member, home):
    """It can reach the leader, but the leader refuses its certificate: as a voter it would cost the
    only other one its majority."""
    authority, other = Authority(home, "nodes"), Authority(home, "others")
    pair, wrong = authority.issue("node"), other.issue("node")
    first = make_member("-node-cert", pair.certificate, "-node-key", pair.key,
                        "-node-ca-cert", authority.certificate)
    first.start()
    first.client.must(TABLE)
    second = make_member("-node-cert", wrong.certificate, "-node-key", wrong.key, "-node-no-verify",
                         "-join-attempts", "2", "-join-interval", "50ms", first=first)
    code, log = second.fail_to_start()
    assert code == 1
    assert f"node at {second.raft_address} cannot be reached" in log
    assert ids(first.client.send("GET", "/nodes").json) == ["1"]
    first.client.must([INSERT, 1])


# 8: nodes that are recovered together, whatever they hold.

def test_survivors_with_conflicting_last_entries_elect_no_leader(trio):
    """Their logs are equally long, and differ in the last entry."""
    trio[0].client.must([INSERT, 1])
    trio.wait_until_equal()
    old, (held, other) = trio.leader(), trio.followers()
    held.kill()
    other.kill()
    with pytest.raises((OSError, AssertionError)):
        old.new_client(timeout=1).must([INSERT, "never acknowledged"])
    old.kill()
    for node in (held, other):
        forget_to_join(node)
        node.launch()
    # The entry with which the next one begins to lead takes that place.
    Nodes((held, other)).leader()
    eventually(lambda: held.rows("linearizable") == 1)
    stop_all(trio)
    pair = Nodes((old, held))
    for node in pair:
        forget_to_join(node)
        put(node, peers(*pair))
        node.launch()
    for node in pair:
        eventually(lambda: "node HTTP API available" in node.log())
    eventually(lambda: any("was recovered from other data" in node.log() for node in pair))
    never(lambda: any(node.leader_address() for node in pair), 2)
    assert (old.rows(), held.rows()) == (2, 1)
    assert len({node.client.status("store.raft.last_log_index") for node in pair}) == 1


@pytest.mark.parametrize("seed", range(6))
@pytest.mark.fast_elections
def test_recovered_survivors_have_equal_data_or_form_no_cluster(trio, seed):
    """All nodes die under load, some of them held up for a while before. Two are recovered together:
    they run as one cluster, with all that was acknowledged, or not at all."""
    chance = random.Random(seed)
    trio[0].client.must(WRITTEN)
    trio.wait_until_equal()
    ledger = Ledger()
    writers = [Writers(node, ledger, f"{node.raft_port}", plain, plain) for node in trio]
    time.sleep(chance.uniform(0.05, 0.3))
    for node in chance.sample(trio, chance.randrange(3)):
        node.signal(signal.SIGSTOP)
        time.sleep(chance.uniform(0, 0.5))
    for node in chance.sample(trio, 3):
        node.process.kill()
    for each in writers:
        each.join()
    stop_all(trio)
    pair = Nodes(chance.sample(trio, 2))
    for node in pair:
        node.kill()
        forget_to_join(node)
        put(node, peers(*pair))
        node.launch()
    for node in pair:
        eventually(lambda: "node HTTP API available" in node.log())
    refused = "was recovered from other data"
    eventually(lambda: any(refused in node.log() for node in pair) or
               all(node.leader_address() for node in pair))
    if any(refused in node.log() for node in pair):
        never(lambda: any(node.leader_address() for node in pair), 2)
        return
    pair.leader()
    ledger.check(pair[0].client)
    pair.wait_until_equal()
    assert dump(pair[0]) == dump(pair[1])


# 13: an answer of another node that was not read to its end.

def test_refused_backup_does_not_affect_next_requests(unlike_files):
    """What comes next between the two nodes is answered, and done once. A call that waited for its timeout
    would outlast the client."""
    first, second = unlike_files
    bob, ops = basic("bob", "pw"), basic("ops", "pw")
    second.client.send("POST", "/db/execute", [TABLE], ops)
    for number in range(1, 21):
        for form in ("", "&compress", "&fmt=sql"):
            assert second.client.send("GET", f"/db/backup?timeout=1h{form}", None, bob).status == 401
        reply = second.client.send("POST", "/db/execute?timeout=1h", [[INSERT, number]], ops)
        assert reply.results == [{"last_insert_id": number, "rows_affected": 1}]
        shown = second.client.send("GET", "/nodes?timeout=1h", None, ops).json
        assert all(each["reachable"] for each in shown.values())
    assert second.client.send("POST", "/db/query?level=strong", ["SELECT count(*) FROM t"],
                              ops).results[0]["values"] == [[20]]


def test_cancelled_backup_does_not_affect_next_requests(trio, home):
    follower = trio.followers()[0]
    follower.client.must(["INSERT INTO t(v) WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 "
                          "FROM n WHERE i < 20000) SELECT hex(randomblob(500)) FROM n"])
    for number in range(1, 6):
        impatient = http.client.HTTPConnection(follower.host, follower.port, timeout=20)
        impatient.request("GET", "/db/backup?timeout=1h")
        assert impatient.getresponse().read(1000).startswith(b"SQLite format 3")
        impatient.close()
        assert follower.client.execute([[INSERT, number]], timeout="1h").results[0]["rows_affected"] == 1
        assert follower.rows("linearizable") == 20000 + number
        reply = follower.client.send("GET", "/db/backup?compress&timeout=1h")
        copy = home / "copy"
        copy.write_bytes(gzip.decompress(reply.body))
        with sqlite3.connect(copy) as database:
            assert database.execute("SELECT count(*) FROM t").fetchone() == (20000 + number,)


# 17: two processes and one data directory.

def digests(directory):
    return {path: hashlib.sha256(path.read_bytes()).hexdigest()
            for path in sorted(directory.rglob("*")) if path.is_file()}


def test_second_process_changes_nothing_in_data_directory_in_use(start_node):
    node = start_node()
    node.client.must(TABLE, [INSERT, 1])
    node.signal(signal.SIGSTOP)  # or it could still record the write in its history
    before = digests(node.data)
    ended = run(*(word for port, flag in zip(free_ports(2), ("-http-addr", "-raft-addr"))
                  for word in (flag, f"127.0.0.1:{port}")), node.data)
    assert ended.returncode == 1
    assert "another process uses this data directory" in ended.stderr
    assert digests(node.data) == before
    node.signal(signal.SIGCONT)
    node.client.must([INSERT, 2])
    node.restart()
    assert node.client.value("SELECT count(*) FROM t") == 2


# 18: a voter without data.

def test_new_voter_is_ready_only_with_all_data(make_member):
    first = make_member()
    first.start()
    first.client.must(TABLE)
    for _ in range(4):
        first.client.must(["INSERT INTO t(v) WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 "
                           "FROM n WHERE i < 20000) SELECT hex(randomblob(250)) FROM n"])
    for _ in range(2):
        node = make_member(first=first)
        node.launch()
        said = []
        eventually(lambda: said.append(status_of(node)) or said[-1] == 200)
        assert node.rows("none") == 80_000
        assert 503 in said
        assert first.client.send("GET", "/nodes").json[node.flags[1]]["voter"]


def status_of(node):
    try:
        return Client(node.host, node.port, timeout=10).send("GET", "/readyz").status
    except OSError:
        return None


# 24: a member that lost its disk starts before the others, and founds a second cluster.

def start_first_without_disk(trio):
    """The node whose command line has no -join."""
    trio[0].client.must([INSERT, "old"])
    trio.wait_until_equal()
    stop_all(trio)
    shutil.rmtree(trio[0].data)
    trio[0].start()


@pytest.mark.fast_elections
def test_accidental_second_cluster_without_data_joins_first_cluster(trio):
    start_first_without_disk(trio)
    for node in trio[1:]:
        node.launch()
    eventually(lambda: "the new cluster has no data, so this node joins" in trio[0].log())
    eventually(trio[0].is_ready, within=30)
    trio.leader().client.must([INSERT, "new"])
    trio.wait_until_equal()
    assert [node.rows() for node in trio] == [2, 2, 2]


@pytest.mark.fast_elections
def test_accidental_second_cluster_with_data_refuses_writes_when_first_cluster_starts(trio):
    start_first_without_disk(trio)
    trio[0].client.must(TABLE, [INSERT, "a"], [INSERT, "b"])
    for node in trio[1:]:
        node.launch()
    eventually(lambda: not trio[0].is_ready())
    why = "counts this node as a member of its cluster, so this node has lost its data"
    assert why in trio[0].client.send("GET", "/readyz").text
    trio[0].await_log(why)
    assert why in trio[0].client.execute([[INSERT, "c"]]).text
    assert trio[0].client.queue([[INSERT, "d"]]).status == 503
    assert trio[0].rows("strong") == 2  # what it has can still be read
    Nodes(trio[1:]).leader().client.must([INSERT, "new"])


# 25: the only voter is started with older data, or twice.

@pytest.fixture
def voter_and_reader(make_member):
    voter = make_member()
    voter.start()
    voter.client.must(TABLE, [INSERT, 1])
    reader = make_member("-raft-non-voter", first=voter)
    reader.start()
    assert voter.stop() == 0
    shutil.copytree(voter.data, voter.home / "copy")
    voter.start()
    voter.client.must([INSERT, "later"])
    eventually(lambda: reader.rows() == 2)
    return voter, reader


def test_read_only_node_refuses_only_voter_with_older_data(voter_and_reader):
    voter, reader = voter_and_reader
    stop_all(voter_and_reader)
    shutil.rmtree(voter.data)
    shutil.copytree(voter.home / "copy", voter.data)
    voter.start()
    voter.client.must([INSERT, "instead"])
    reader.launch()
    why = "the only voter was started with an older copy of its data directory"
    eventually(lambda: why in reader.log())
    eventually(lambda: why in reader.client.send("GET", "/readyz").text)
    assert reader.client.send("GET", "/readyz").status == 503


@pytest.mark.quick
def test_copy_of_live_only_voter_does_not_start_elsewhere(voter_and_reader, make_member):
    voter, reader = voter_and_reader
    copy = make_member(name="1")
    shutil.copytree(voter.home / "copy", copy.data)
    code, log = copy.fail_to_start()
    assert code == 1
    assert f"node ID 1 is in use by a live node at {voter.raft_address}" in log
    voter.client.must([INSERT, "last"])
    eventually(lambda: reader.rows() == 3)
