"""Current reads on any node: linearizable reads on followers, and the parameter `after`."""

import concurrent.futures
import json

import pytest

from members import INSERT
from node import eventually
from protocols.streams import batch, execute

COUNT = "SELECT count(*) FROM t"
LEVEL = "level=linearizable"
SOON = 90
NEVER = 2**64 - 1


def forwarded(node):
    """How many requests other nodes have forwarded to it."""
    lines = node.client.send("GET", "/metrics").text.splitlines()
    return sum(float(line.split()[-1]) for line in lines if line.startswith("rqlite_received_forwards_total"))


def count_in(reply):
    return reply.results[0]["values"][0][0]


def pipeline(node, sql):
    body = {"requests": [execute(sql), {"type": "close"}]}
    return node.client.send("POST", "/level-linearizable/v2/pipeline", body).results[0]["response"]["result"]


def counts(node):
    """The number of rows, by each kind of linearizable read. `freshness` is only for level none."""
    cursor = node.client.send("POST", "/level-linearizable/v3/cursor", {"batch": batch(COUNT)["batch"]})
    return {int(json.loads(cursor.body.splitlines()[2])["row"][0]["value"]),
            int(pipeline(node, COUNT)["rows"][0][0]["value"]),
            *(count_in(node.client.send("POST", f"/db/{route}?{LEVEL}&freshness=1ns", [COUNT]))
              for route in ("query", "request", "script"))}


@pytest.mark.quick
def test_followers_and_read_only_nodes_serve_linearizable_reads(trio, make_member):
    leader, follower, _ = trio
    copy = make_member("-raft-non-voter", first=leader)
    copy.start()

    def serves_itself(node):
        before = forwarded(leader)
        rows = leader.client.execute([[INSERT, 1]]).results[0]["last_insert_id"]
        assert counts(node) == {rows}
        return forwarded(leader) == before

    for node in (follower, copy):
        eventually(lambda: node.client.status("store.level") >= 4)
        # On a busy machine, a node may lag and forward.
        eventually(lambda: serves_itself(node))

    reply = follower.client.request([[INSERT, 1]], level="linearizable")
    assert reply.headers["X-Rqlite-Served-By"] == leader.raft_address
    assert forwarded(leader) > 0
    assert pipeline(follower, "INSERT INTO t(v) VALUES(1)")["affected_row_count"] == 1
    for route in ("query", "request"):
        assert follower.client.send("POST", f"/db/{route}?{LEVEL}&redirect", [COUNT]).status == 301
        for body, more in ((["SELECT * FROM missing"], ""), (["BEGIN"], ""), ("[", ""), ([], ""),
                           ([COUNT], "&db_timeout=1ns")):
            here, there = (node.client.send("POST", f"/db/{route}?{LEVEL}{more}", body)
                           for node in (follower, leader))
            assert (here.status, here.text) == (there.status, there.text)


def test_follower_without_a_leader_serves_after_but_no_linearizable_read(trio):
    leader, follower, other = trio
    for rows in range(1, 11):
        index = leader.client.execute([[INSERT, 1]], "raft_index").json["raft_index"]
        assert count_in(follower.client.query([COUNT], level="none", after=index)) == rows
    other.kill()
    leader.kill()
    assert "values" not in follower.client.query([COUNT], level="linearizable", timeout="1s").text
    assert count_in(follower.client.query([COUNT], level="none", after=index)) == 10


def test_after_waits_for_a_later_write(node):
    index = node.client.execute(["CREATE TABLE t(v)"], "raft_index").json["raft_index"] + 20
    with concurrent.futures.ThreadPoolExecutor() as pool:
        read = pool.submit(node.new_client().query, [COUNT], level="none", after=index)
        rows = 0
        while (last := node.client.execute([[INSERT, 1]], "raft_index").json["raft_index"]) < index:
            rows += 1
        assert count_in(read.result()) >= rows + (last == index)


@pytest.mark.parametrize("route", ["POST /db/query", "POST /db/request", "POST /db/script",
                                   "POST /db/dry-run", "POST /db/transaction", "POST /v2/pipeline",
                                   "POST /", "GET /db/backup", "GET /dump"])
def test_after_reports_bad_values_and_timeouts(node, route):
    method, path = route.split()
    for value in ("", "x", "-1", "1.5", NEVER + 1):
        reply = node.client.send(method, f"{path}?after={value}")
        assert (reply.status, reply.text) == (400, "after is not a valid Raft index\n")
    assert node.client.send(method, f"{path}?after={NEVER}").status == 400
    reply = node.client.send(method, f"{path}?after={SOON}&timeout=1ms")
    assert reply.status == 503
    assert reply.text.startswith(f"timeout waiting for index {SOON}: this node has applied index ")


@pytest.mark.quick
def test_after_from_another_cluster_is_refused_by_every_member(trio):
    for node in trio:
        eventually(lambda: "names no write of this cluster" in node.client.query(
            [COUNT], level="none", after=5000, timeout="1s").text)


def test_after_is_rejected_where_it_cannot_apply(node):
    path = "/db/transaction/" + node.client.send("POST", "/db/transaction?after=1").json["transaction"]
    reply = node.client.send("POST", f"{path}?after=1", ["SELECT 1"])
    assert reply.status == 400 and "the first request" in reply.text
    node.client.send("DELETE", path)
    handshake = {"Connection": "Upgrade", "Upgrade": "websocket"}
    reply = node.new_client().send("GET", "/?after=1", None, handshake)
    assert reply.status == 400 and 'has no parameter "after"' in reply.text


def test_stop_answers_a_read_that_waits_for_an_index(make_node):
    node = make_node()
    node.start()
    with node.connect() as waiting:
        waiting.sendall(f"GET /db/query?q=SELECT+1&after={SOON} HTTP/1.1\r\nHost: node\r\n\r\n".encode())
        node.client.rows("SELECT 1")  # by its response, the node has read the first request, too
        assert node.stop() == 0
        assert waiting.recv(100).startswith(b"HTTP/1.1 503")


@pytest.mark.slow
def test_killed_follower_is_ready_only_with_the_rows_that_it_had(trio):
    leader, follower, _ = trio
    slow = ("WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 1500000) "
            "INSERT INTO t(v) SELECT max(i) FROM n")
    index = leader.client.execute([slow], "raft_index").json["raft_index"]
    assert count_in(follower.client.query([COUNT], level="none", after=index)) == 1
    follower.kill()
    follower.start()
    assert count_in(follower.client.query([COUNT], level="none")) == 1
