"""What clients see when the leader changes."""

import concurrent.futures
import re
import signal
import threading
import time

import pytest

from members import INSERT
from node import eventually


@pytest.mark.fast_elections
def test_cluster_continues_after_leader_is_killed(trio):
    for v in range(10):
        trio[0].client.must([INSERT, v])
    old = trio.leader()
    old.kill()
    leader = trio.leader()
    assert leader is not old
    for node in trio.living():
        node.client.must([INSERT, 1])
    assert leader.rows("strong") == 12
    old.start()
    trio.wait_until_equal()
    assert old.rows() == 12


@pytest.mark.fast_elections
def test_write_without_majority_is_not_acknowledged(trio):
    leader = trio.leader()
    for node in trio.followers():
        node.kill()
    reply = leader.client.execute([[INSERT, 1]])
    assert (reply.status, reply.text) == (503, "leader not found\n") or \
        reply.json == {"results": [], "error": "leadership lost while committing log"}
    eventually(lambda: leader.leader_address() == "")
    assert leader.client.execute([[INSERT, 1]]).status == 503
    assert leader.client.send("GET", "/readyz").status == 503
    assert leader.client.send("GET", "/nodes").json["1"]["reachable"]
    assert leader.rows("none") == 0


@pytest.mark.fast_elections
def test_all_nodes_restart_together(trio):
    for v in range(10):
        trio[v % 3].client.must([INSERT, v])
    for node in trio:
        node.kill()
    for node in trio:
        node.launch()
    for node in trio:
        eventually(node.is_ready)
    assert trio[1].rows("strong") == 10


@pytest.mark.fast_elections
def test_members_restart_without_node_named_in_join_flag(trio):
    """Its address is on their command lines for ever; the two others are a majority all the same."""
    trio[0].client.must([INSERT, 1])
    for node in trio:
        node.kill()
    for node in trio[1:]:
        node.launch()
    for node in trio[1:]:
        eventually(node.is_ready)
        eventually(lambda: "node HTTP API available at" in node.log())
        node.await_log("this node is a member already, and its cluster has a leader")
    trio[1].client.must([INSERT, 2])
    assert trio[2].rows("strong") == 2


@pytest.mark.quick
def test_leadership_is_transferred_to_named_node(trio):
    for target in ("2", "3", "1"):
        for node in trio:
            reply = node.client.send("POST", "/leader?wait", {"id": target},
                                     {"Content-Type": "application/json"})
            if reply.status == 200:
                break
            assert "cannot step down to the current Leader" in reply.text
        assert eventually(lambda: trio.leader() is trio[int(target) - 1])
        trio[0].client.must([INSERT, 1])
    assert trio[0].rows("strong") == 3


def test_leadership_transfer_through_follower_without_wait(trio):
    for asked, target in ((1, "2"), (2, "3"), (1, "1")):
        reply = trio[asked].client.send("POST", "/leader", {"id": target},
                                        {"Content-Type": "application/json"})
        assert (reply.status, reply.text) == (200, "")
        eventually(lambda: trio.leader() is trio[int(target) - 1])


def test_dead_leader_is_shown_until_election(trio):
    leader, (follower, _) = trio.leader(), trio.followers()
    leader.kill()
    reply = follower.client.send("GET", "/leader")
    assert reply.status == 200
    shown = reply.json
    assert (shown["id"], shown["addr"]) == (leader.flags[1], leader.raft_address)
    assert (shown["reachable"], shown["leader"]) == (False, False)
    assert shown["error"] and "api_addr" not in shown


@pytest.mark.fast_elections
def test_no_leader_is_shown_without_majority(trio):
    leader, (follower, other) = trio.leader(), trio.followers()
    leader.kill()
    other.kill()

    def shows_none():
        reply = follower.client.send("GET", "/leader")
        return reply.status == 503 and "leader not found" in reply.text and not follower.leader_address()

    eventually(shows_none)


@pytest.mark.fast_elections
def test_isolated_node_does_not_raise_term(trio):
    """It only asks whether it would get votes."""
    follower, *others = sorted(trio, key=lambda node: node is trio.leader())
    term = follower.client.status("store.raft.term")
    for node in others:
        node.signal(signal.SIGSTOP)
    try:
        eventually(lambda: follower.leader_address() == "")
        # Several times as long as it waits before it stands for election.
        until = time.monotonic() + 2
        while time.monotonic() < until:
            raft = follower.client.status("store.raft")
            assert (raft["term"], raft["state"]) in ((term, "Follower"), (term, "Candidate"))
    finally:
        for node in others:
            node.signal(signal.SIGCONT)
    trio.leader().client.must([INSERT, 1])


def test_status_shows_last_contact_with_leader(trio):
    leader, (follower, other) = trio.leader(), trio.followers()
    assert leader.client.status("store.raft.last_contact") == 0
    for node in (follower, other):
        assert re.fullmatch(r"[0-9.]+(ns|µs|ms|s)", node.client.status("store.raft.last_contact"))
    for node in trio:
        node.kill()
    follower.launch()

    def has_heard_nobody():
        try:
            return follower.client.status("store.raft.last_contact") == "never"
        except OSError:
            return False

    eventually(has_heard_nobody)


def test_restarted_follower_without_leader_has_almost_all_writes(trio):
    leader, follower = trio.leader(), trio.followers()[0]
    for number in range(20):
        leader.client.must([INSERT, number])
    eventually(lambda: follower.rows() == 20)
    for node in trio:
        node.kill()
    follower.launch()
    eventually(lambda: served_rows(follower) in (19, 20))
    for node in trio:
        if node is not follower:
            node.launch()
    eventually(lambda: served_rows(follower) == 20)


def served_rows(node):
    """None while it starts."""
    try:
        return node.rows()
    except (OSError, KeyError, IndexError):
        return None


def test_leadership_transfer_between_members_without_prior_connection(trio, make_member):
    """Followers have nothing to say to each other, until one of them asks for votes."""
    fourth = make_member(first=trio[0])
    fourth.start()
    trio.wait_until_equal()
    for target in ("4", "2", "3", "1"):
        reply = trio.leader().client.send("POST", "/leader?wait", {"id": target},
                                          {"Content-Type": "application/json"})
        assert reply.status == 200, (target, reply.text)
        assert trio.leader() is trio[int(target) - 1]


@pytest.mark.no_elections
def test_stopping_leader_transfers_leadership(trio):
    old = trio.leader()
    assert old.stop() == 0
    old.await_log("stepping down as Leader before shutdown")
    assert trio.leader() is not old


@pytest.mark.quick
def test_stopping_leader_keeps_leadership_if_configured(make_member):
    nodes = [make_member("-raft-shutdown-stepdown=false")]
    nodes[0].start()
    for _ in range(2):
        nodes.append(make_member("-raft-shutdown-stepdown=false", first=nodes[0]))
        nodes[-1].start()
    assert nodes[0].stop() == 0
    assert "stepping down as Leader before shutdown" not in nodes[0].log()
    # Until their time is up nobody else leads.
    assert [node.client.status("store.raft.state") for node in nodes[1:]] == ["Follower"] * 2


@pytest.mark.fast_elections
def test_requests_during_leadership_transfer_succeed(trio):
    """To one who does not answer, so that it takes a while, and nothing comes of it."""
    trio[0].client.must([INSERT, 0])
    trio[2].signal(signal.SIGSTOP)
    asking = threading.Thread(target=lambda: trio[0].new_client().send(
        "POST", "/leader?wait", {"id": "3"}, {"Content-Type": "application/json"}))
    asking.start()
    written, client = 1, trio[0].new_client()
    while asking.is_alive():
        client.must([INSERT, written])
        assert "error" not in client.send("POST", "/db/request", [[INSERT, written]]).text
        assert trio[0].rows("strong") == written + 2
        written += 2
    trio[2].signal(signal.SIGCONT)
    asking.join()
    assert trio[0].rows() == written


@pytest.mark.parametrize("path", ["/db/execute", "/db/request", "/db/load", "/v2/pipeline"])
def test_write_that_is_not_in_the_log_follows_a_transfer(trio, path):
    """Many writers, so that some have reached the leader just as a transfer begins."""
    sql = "INSERT INTO t(v) VALUES(1)"
    body = {"/db/load": sql.encode(),
            "/v2/pipeline": {"requests": [{"type": "execute", "stmt": {"sql": sql}}, {"type": "close"}]}
            }.get(path, [sql])
    leader, is_over = trio.leader(), threading.Event()

    def write():
        client, answers = leader.new_client(), []
        while not is_over.is_set():
            answers.append(client.send("POST", path, body).text)
        return answers

    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        writers = [pool.submit(write) for _ in range(8)]
        try:
            eventually(lambda: leader.rows() > 20)
            assert leader.client.send("POST", "/leader?wait").status == 200
        finally:
            is_over.set()
    answers = [answer for writer in writers for answer in writer.result()]
    assert not [each for each in answers if re.search("not leader|leader not found|in progress", each)]
    unknown = sum("error" in each for each in answers)
    assert len(answers) - unknown <= trio.leader().rows("strong") <= len(answers)


@pytest.mark.quick
def test_queued_writes_survive_leader_change(trio):
    """Each is there once, in the order of its node's queue, whoever leads."""
    stop = threading.Event()
    accepted = {node: [] for node in trio}

    def write(node):
        client = node.new_client()
        number = 0
        while not stop.is_set():
            number += 1
            try:
                reply = client.queue([[INSERT, f"{node.raft_port}-{number}"]])
            except OSError:
                client.close()
                continue
            if reply.status == 200:
                accepted[node].append(number)

    threads = [threading.Thread(target=write, args=(node,)) for node in trio]
    for thread in threads:
        thread.start()
    try:
        for target in "231":
            eventually(lambda: trio[0].rows("none") > 50 * int(target))
            for node in trio:
                node.client.send("POST", "/leader?wait", {"id": target},
                                 {"Content-Type": "application/json"})
    finally:
        stop.set()
        for thread in threads:
            thread.join()
    for node in trio:
        assert node.client.queue([], "wait").status == 200
    for node in trio:
        rows = trio[0].client.query(
            [f"SELECT v FROM t WHERE v LIKE '{node.raft_port}-%' ORDER BY id"], level="strong")
        numbers = [int(row[0].split("-")[1]) for row in rows.results[0].get("values", [])]
        assert numbers == accepted[node]
