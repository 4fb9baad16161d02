"""Every node of a cluster answers everything."""

import concurrent.futures
import http.client
import json
import re
import signal
import socket
import threading
from contextlib import closing

import pytest

from guards import JSON
from members import INSERT, TABLE, Nodes
from node import eventually
from protocols.exposition import parse
from queues import STEP
from waiting import overtaking


def test_writes_and_reads_through_any_node(trio):
    leader = trio.leader()
    for count, node in enumerate(trio, 1):
        reply = node.client.execute([[INSERT, count]])
        assert reply.results == [{"last_insert_id": count, "rows_affected": 1}]
        served_by = node.address if node is leader else leader.raft_address
        assert reply.headers["X-Rqlite-Served-By"] == served_by
        for level in ("weak", "linearizable", "strong"):
            assert node.rows(level) == count
        reply = node.client.send("POST", "/db/request", [[INSERT, count], "SELECT 1"])
        assert reply.results[1]["values"] == [[1]]
        node.client.must(["DELETE FROM t WHERE id > ?", count])
    reply = trio[1].client.query(["SELECT 1"], level="none")
    assert reply.headers["X-Rqlite-Served-By"] == trio[1].address


def test_unified_request_that_writes_runs_on_leader_at_each_level(make_member):
    """And one that only reads is not, where its level says so; a copy that reads says so itself."""
    first = make_member()
    first.start()
    first.client.must(TABLE)
    second, copy = make_member(first=first), make_member("-raft-non-voter", first=first)
    for node in (second, copy):
        node.start()
    for count, (node, level) in enumerate(((second, "none"), (second, "auto"), (copy, "none"),
                                           (copy, "auto")), 1):
        reply = node.client.send("POST", f"/db/request?level={level}", ["SELECT 1", [INSERT, count]])
        assert reply.results[1] == {"last_insert_id": count, "rows_affected": 1}
        assert reply.headers["X-Rqlite-Served-By"] == first.raft_address
    for node, level in ((second, "none"), (copy, "none"), (copy, "auto")):
        reply = node.client.send("POST", f"/db/request?level={level}", ["SELECT 1"])
        assert reply.headers["X-Rqlite-Served-By"] == node.address


def test_invalid_request_gets_its_error_from_any_node(trio):
    for node in trio:
        assert node.client.send("POST", "/db/execute", "[").status == 400
        reply = node.client.execute(["NONSENSE"])
        assert 'near "NONSENSE": syntax error' in reply.results[0]["error"]


def test_write_over_db_timeout_gets_same_error_from_any_node(trio):
    slow = ("INSERT INTO t(v) WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n "
            "WHERE i < 100000000) SELECT max(i) FROM n")
    # Time enough to begin: a request whose time ends before its first statement has another error.
    answers = {node.client.execute([slow], db_timeout="500ms").text for node in trio}
    assert answers == {'{"results":[{"error":"execute timeout"}]}'}
    assert trio[0].rows() == 0


def test_request_to_unresponsive_member_ends_at_its_timeout(trio):
    """It is stopped, and the queue of its port for new connections is full: none is made, nor refused."""
    follower, asks = trio.followers()  # which have no connection to each other
    follower.signal(signal.SIGSTOP)
    waiting = []
    try:
        for _ in range(6000):
            each = socket.socket()
            each.setblocking(False)
            each.connect_ex(("127.0.0.1", follower.raft_port))
            waiting.append(each)
        with overtaking(asks, "/nodes?timeout=25s"):  # a connection attempt may take 30 s
            shown = asks.client.send("GET", "/nodes?timeout=500ms").json[follower.flags[1]]
        assert (shown["reachable"], shown["error"]) == (
            False, f"dial tcp {follower.raft_address}: i/o timeout")
    finally:
        for each in waiting:
            each.close()
        follower.signal(signal.SIGCONT)


def test_queued_write_through_any_node_returns_timings(trio):
    for node in trio:
        reply = node.client.queue([[INSERT, 1], [INSERT, 2]], "wait", "results", "timings")
        assert [each["time"] > 0 for each in reply.results] == [True, True], node.flags


def test_queue_state_on_other_node_says_how_to_ask(trio):
    leader, follower = trio.leader(), trio.followers()[0]
    number = follower.client.queue([[INSERT, 1]], "wait").number
    assert json.loads(follower.client.ask(number, "wait").text)["state"] == "applied"
    assert leader.client.state(number) == "applied"
    reply = json.loads(leader.client.ask(number + STEP).text)
    assert reply["state"] == "unknown"
    assert "add node=<id of that node>" in reply["hint"]
    named = leader.client.ask(number, node=follower.client.status("store.node_id"))
    assert json.loads(named.text)["state"] == "applied"


def test_queued_writes_through_any_node(trio):
    for node in trio:
        reply = node.client.queue([[INSERT, 1]], "wait")
        assert reply.status == 200 and reply.number > 0
        failed = node.client.queue([["INSERT INTO nowhere VALUES(1)"]], "wait")
        assert "no such table" in failed.results[0]["error"]
    assert trio[0].rows("strong") == 3
    trio.wait_until_equal()
    for node in trio:
        assert node.rows() == 3


@pytest.mark.heavy
def test_write_applied_by_followers_queue_is_readable_on_leader(trio):
    """Also while the leader has so much to do that followers are ahead of it, and behind."""
    leader, follower = trio.leader(), trio.followers()[0]
    stop = threading.Event()

    def load():
        client = leader.new_client()
        while not stop.is_set():
            client.must(*[[INSERT, "x" * 2000]] * 200)

    loading = [threading.Thread(target=load) for _ in range(2)]
    for thread in loading:
        thread.start()
    try:
        for n in range(60):
            reply = follower.client.queue([[INSERT, n]], "wait")
            assert follower.client.state(reply.number) in ("persisted", "applied")
            for node in (leader, follower):
                assert node.client.column(NEWEST, n) == [n]
            reply = follower.client.queue([[INSERT, n]])
            assert follower.client.ask(reply.number, "wait").json["state"] == "applied"
    finally:
        stop.set()
        for thread in loading:
            thread.join()


# Whether it is among the last thousands of rows.
NEWEST = "SELECT DISTINCT v FROM t WHERE id > (SELECT max(id) FROM t) - 5000 AND v = ?"


def test_redirect_parameter_returns_301_to_leader(trio):
    leader, follower = trio.leader(), trio.followers()[0]
    reply = follower.client.execute([[INSERT, 1]], "redirect")
    assert (reply.status, reply.body) == (301, b"")
    assert reply.headers["Location"] == f"http://{leader.address}/db/execute?redirect&errors=v1"
    assert leader.client.execute([[INSERT, 1]], "redirect").status == 200
    assert follower.client.query(["SELECT 1"], "redirect", level="none").status == 200


# What is for the leader, and the type that its route gives to all answers.
FOR_THE_LEADER = [
    ("POST", "/db/execute?redirect&timings", [[INSERT, 1]], JSON),
    ("POST", "/db/execute?redirect", "", JSON),  # which only the leader looks at
    ("GET", "/db/query?redirect&q=SELECT%201", None, JSON),
    ("POST", "/db/query?redirect&level=strong", ["SELECT 1"], JSON),
    ("POST", "/db/request?redirect&level=linearizable", ["SELECT 1"], JSON),
    ("POST", "/db/request?redirect&level=none", ["SELECT 1", [INSERT, 1]], JSON),
    ("GET", "/db/backup?redirect", None, "application/octet-stream"),
    ("GET", "/db/backup?redirect&fmt=SQL&compress", None, "application/sql"),
    ("POST", "/db/load?redirect", "SELECT 1", None),
    ("DELETE", "/remove?redirect", {"id": "nobody"}, None),
    ("POST", "/leader?wait&redirect", None, JSON),
]


def test_redirect_works_on_every_forwarded_route(trio):
    leader, follower = trio.leader(), trio.followers()[0]
    for method, target, body, preset in FOR_THE_LEADER:
        reply = follower.client.send(method, target, body)
        assert (reply.status, reply.body, reply.headers.get("Content-Type"),
                reply.headers["Location"]) == (
            301, b"", preset, f"http://{leader.address}{target}"), target
        assert "X-Rqlite-Served-By" not in reply.headers


@pytest.mark.fast_elections
def test_redirect_without_leader_fails_at_once(trio):
    """They hear it at once: to wait for the next one was not what they asked for."""
    leader, (follower, other) = trio.leader(), trio.followers()
    leader.kill()
    other.kill()
    eventually(lambda: follower.leader_address() == "")
    for count, (method, target, body, _) in enumerate(FOR_THE_LEADER, 1):
        reply = follower.client.send(method, target, body)
        if target.startswith(("/remove", "/leader")):
            assert (reply.status, reply.json["error"]) == (503, "leader not found"), target
        else:
            assert (reply.status, reply.text) == (500, "leader not found\n"), target
        assert "Location" not in reply.headers
        assert follower.client.send("GET", "/debug/vars?key=http").json["http"][
            "leader_not_found"] == count
    assert follower.client.query(["SELECT 1"], "redirect", level="none").status == 200
    assert follower.client.send("GET", "/db/backup?redirect&noleader").status == 200


@pytest.mark.no_elections
def test_redirect_to_unresponsive_leader_fails_at_timeout(trio):
    leader, follower = trio[:2]
    leader.signal(signal.SIGSTOP)
    try:
        reply = follower.client.query(["SELECT 1"], "redirect", timeout="200ms")
        assert (reply.status, reply.text) == (500, "leader not found\n")
    finally:
        leader.signal(signal.SIGCONT)


def test_a_backup_comes_from_the_leader(trio):
    for v in range(500):
        trio[0].client.must([INSERT, "x" * 1000])
    for node in trio:
        reply = node.client.send("GET", "/db/backup")
        assert reply.status == 200 and reply.body.startswith(b"SQLite format 3\0")
        assert len(reply.body) > 500_000


def test_large_results_are_forwarded_unchanged(trio):
    follower = trio.followers()[0]
    trio[0].client.must(["INSERT INTO t(v) WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT "
                         "i + 1 FROM n WHERE i < 20000) SELECT hex(zeroblob(50)) FROM n"])
    here = trio[0].client.query(["SELECT * FROM t"])
    there = follower.client.query(["SELECT * FROM t"])
    assert len(here.body) > 1_000_000 and there.body == here.body


def test_readyz_sync_on_follower_reports_ok(trio):
    follower = trio.followers()[0]
    reply = follower.client.send("GET", "/readyz?sync")
    assert reply.text == "[+]node ok\n[+]leader ok\n[+]store ok\n[+]sync ok\n[+]db ok"


@pytest.mark.no_elections
def test_readyz_on_follower_fails_while_leader_is_unresponsive(trio):
    """And says so when the time is up that it is given, not when it loses its patience itself."""
    leader, follower = trio[:2]
    leader.signal(signal.SIGSTOP)
    try:
        with overtaking(follower, "/db/query?q=SELECT%201"):
            reply = follower.client.send("GET", "/readyz?timeout=200ms")
        assert reply.status == 503
        assert re.fullmatch(r"\[\+\]node ok\n\[\+\]leader not contactable: .*i/o timeout", reply.text)
    finally:
        leader.signal(signal.SIGCONT)
    assert follower.client.send("GET", "/readyz?timeout=20s").status == 200


def test_readyz_sync_on_returning_follower_waits_for_missed_writes(trio):
    """Not as soon as it hears the leader again: what `sync` waits for, the leader is asked then."""
    leader, follower = trio.leader(), trio.followers()[0]
    for round_ in range(1, 4):
        follower.signal(signal.SIGSTOP)
        for _ in range(50):
            leader.client.must([INSERT, round_])
        follower.signal(signal.SIGCONT)
        reply = eventually(lambda: (said := follower.new_client().send("GET", "/readyz?sync"))
                           .status == 200 and said)
        assert "[+]sync ok" in reply.text
        assert follower.rows() == 50 * round_


def test_freshness_limits_time_since_contact_with_leader(trio):
    follower = trio.followers()[0]
    fresh = follower.client.query(["SELECT 1"], level="none", freshness="1s")
    assert fresh.results[0]["values"] == [[1]]
    for node in trio:
        if node is not follower:
            node.kill()

    def is_stale():
        reply = follower.client.query(["SELECT 1"], level="none", freshness="1s")
        return reply.json.get("error") == "stale read"

    eventually(is_stale)
    assert follower.client.query(["SELECT 1"], level="none").results[0]["values"] == [[1]]


@pytest.mark.fast_elections
@pytest.mark.heavy
def test_freshness_strict_limits_age_of_applied_data(trio):
    """Two writes that take long: while the second is applied, what the first did is old."""
    follower = trio.followers()[0]
    slow = ("INSERT INTO t(v) WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n "
            "WHERE i < 1000000) SELECT max(i) FROM n")

    def read(*flags):
        return follower.client.query(["SELECT count(*) FROM t"], *flags, level="none",
                                     freshness="100ms")

    with concurrent.futures.ThreadPoolExecutor() as pool:
        writes = [pool.submit(trio.leader().new_client().execute, [slow]) for _ in range(4)]
        eventually(lambda: read("freshness_strict").json.get("error") == "stale read")
        assert "error" not in read().json
        for write in writes:
            assert write.result().status == 200
    trio.wait_until_equal()
    assert read("freshness_strict").results[0]["values"] == [[4]]


@pytest.mark.fast_elections
def test_paused_leader_returns_no_replaced_value(trio):
    old, others = trio.leader(), Nodes(trio.followers())
    old.client.must([INSERT, "replaced"])
    read = "SELECT v FROM t"
    # Only a leader is that fresh. A node that has just heard of its successor may lack the new value.
    requests = [("/db/query", [read]), ("/db/request", [read]),
                ("/db/query?level=none&freshness=1ns", [read]),
                ("/v2/pipeline", {"requests": [{"type": "execute", "stmt": {"sql": read}}]})]
    connections = [http.client.HTTPConnection(old.address, timeout=60) for _ in requests]
    old.signal(signal.SIGSTOP)
    try:
        eventually(lambda: "rows_affected" in others.leader().client.execute(["UPDATE t SET v = 'new'"]).text)
        for connection, (path, body) in zip(connections, requests, strict=True):
            connection.request("POST", path, json.dumps(body), {"Content-Type": "application/json"})
    finally:
        old.signal(signal.SIGCONT)
    for connection, (path, _) in zip(connections, requests, strict=True):
        with closing(connection):
            text = connection.getresponse().read().decode()
        assert '"new"' in text or ("freshness" in path and "stale read" in text), (path, text)


@pytest.mark.fast_elections
def test_reads_in_progress_get_503_when_leader_loses_majority(trio):
    """The leader is cut off from a majority with reads under way: they hear 503 within the lease."""
    leader, followers = trio.leader(), trio.followers()
    for node in followers:
        node.signal(signal.SIGSTOP)
    try:
        with concurrent.futures.ThreadPoolExecutor() as pool:
            reads = [pool.submit(leader.new_client().query, ["SELECT 1"], level=level,
                                 linearizable_timeout="20s")
                     for level in ("strong", "linearizable")]
            for read in reads:
                assert (read.result().status, read.result().text) == (503, "leader not found\n")
    finally:
        for node in followers:
            node.signal(signal.SIGCONT)


@pytest.mark.parametrize("packs", [(True, False), (False, True), (False, False)])
def test_snapshot_transfer_is_compressed_if_either_side_asks(make_member, packs):
    flags = [["-raft-snap", "10", "-raft-snap-int", "100ms"] +
             (["-compress-snap-transport"] if each else []) for each in packs]
    first = make_member(*flags[0])
    first.start()
    first.client.must(TABLE)
    for _ in range(40):
        first.client.must("INSERT INTO t(v) WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT "
                          "i + 1 FROM n WHERE i < 100) SELECT hex(zeroblob(1000)) FROM n")
    eventually(lambda: first.client.status("store.snapshot_store.snapshots"))
    second = make_member(*flags[1], first=first)
    second.start()
    assert second.rows() == 4000
    sent, received = (parse(node.client.send("GET", "/metrics").text)[
        "rqlite_snapshot_transfer_bytes_total"].value(direction=direction)
        for node, direction in ((first, "out"), (second, "in")))
    assert sent == received
    size = first.client.status("store.sqlite3.db_size")
    assert sent < size / 10 if any(packs) else sent > size / 2


@pytest.mark.fast_elections
def test_member_that_does_not_fetch_its_snapshot_delays_nobody(make_member):
    first = make_member("-raft-snap-wal-size", "100000", "-raft-snap-int", "100ms")
    first.start()
    first.client.must(TABLE)
    for _ in range(20):
        first.client.must("INSERT INTO t(v) WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT "
                          "i + 1 FROM n WHERE i < 1000) SELECT hex(randomblob(500)) FROM n")
    second = make_member(first=first)
    second.launch()
    eventually(lambda: "sending the snapshot" in first.log(), every=0.0005)
    second.signal(signal.SIGSTOP)
    index = first.client.status("store.raft.last_snapshot_index")

    def goes_on():
        first.client.must([INSERT, "x" * 10000])
        return first.client.status("store.raft.last_snapshot_index") > index

    eventually(goes_on, within=30, every=0.05)
    second.signal(signal.SIGCONT)
    eventually(second.is_ready)
    assert second.rows("none") > 20000
