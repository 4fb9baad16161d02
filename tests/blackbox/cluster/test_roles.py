"""POST /promote and /demote."""

import pytest

import writers
from members import INSERT
from node import eventually
from shell import run as run_shell


def change(node, action, name, query=""):
    return node.client.send("POST", f"/{action}{query}", {"id": name})


def voters(node):
    return sorted(node.client.send("GET", "/nodes?timeout=1s").json)


def test_each_member_is_demoted_and_promoted_under_writes_and_restarts(trio):
    trio[0].client.must(writers.TABLE)
    ledger = writers.Ledger()
    for number, node in enumerate(trio):
        name, other = str(number + 1), trio[number - 1]
        if trio.leader() is not node:
            assert other.client.send("POST", "/leader?wait", {"id": name}).status == 200
        load = [writers.Writers(each, ledger, f"{name}/{each.port}", writers.plain, writers.queued)
                for each in trio]
        for action, count in (("demote", 2), ("promote", 3)):
            acknowledged = len(ledger.acknowledged)
            for _ in range(2):
                reply = change(node if action == "demote" else other, action, name)
                assert (reply.status, reply.body) == (200, b"") and "X-Rqlite-Served-By" in reply.headers
            assert action == "promote" or trio.leader() is not node
            node.kill()
            node.start()
            eventually(lambda: all(len(voters(each)) == count for each in trio))
            if action == "demote":
                node.await_log("this node is a non-voter: -raft-non-voter counts only")
            eventually(lambda: len(ledger.acknowledged) > acknowledged + 20)
        for each in load:
            each.stop()
    ledger.check(trio.leader().client)
    assert trio.leader().client.send("POST", "/scrub?wait").json["differing"] == {}


def test_change_that_would_end_the_quorum_is_refused(trio):
    first, second, third = trio
    third.kill()
    reply = change(second, "demote", "2", "?timeout=1s")
    assert (reply.status, reply.json) == (500, {"error": "no majority of the remaining voters has caught up"})
    assert change(second, "demote", "3").status == 200
    reply = change(second, "promote", "3", "?timeout=1s")
    assert (reply.status, reply.json) == (500, {"error": "node 3 has not caught up with the leader"})
    for _ in range(2):
        assert change(second, "demote", "2").status == 200
    counts = first.client.send("GET", "/debug/vars").json["store"]
    assert (counts["num_demotes"], counts["num_ignored_demotes"], counts["num_promotes"]) == (2, 1, 0)
    reply = change(second, "demote", "1")
    assert (reply.status, reply.json) == (500, {"error": "need at least one voter in configuration"})
    second.kill()
    first.restart()
    first.client.must([INSERT, 1])


@pytest.mark.parametrize("action", ["promote", "demote"])
def test_wrong_requests_are_refused(node, action):
    reply = change(node, action, "ghost")
    assert (reply.status, reply.json) == (404, {"error": "node not found in cluster"})
    assert node.client.send("POST", f"/{action}", {"id": "a", "b": 1}).status == 400
    output = run_shell("-H", node.host, "-p", node.port, text=f".{action}\n.{action} ghost\n")
    assert f"ID of the node to {action}" in str(output) and "node not found in cluster" in str(output)


@pytest.mark.fast_elections
def test_commands_without_a_leader_fail_in_json(trio):
    for node in trio[:2]:
        node.kill()
    eventually(lambda: not trio[2].leader_address())
    for path in ("/promote", "/demote", "/leader", "/remove"):
        method = "DELETE" if path == "/remove" else "POST"
        for query in ("?timeout=100ms", "?redirect"):
            reply = trio[2].client.send(method, path + query, {"id": "1"})
            assert (reply.status, reply.json["error"]) == (503, "leader not found")
