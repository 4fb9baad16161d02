"""An upgrade with -cluster-level-max, the return to the earlier release, and the upgrade for good."""

import itertools
import json
import os
import shutil
import time

import pytest

from archives import wait_until_archived
from members import FAST, Member, Nodes
from node import RQLITED, eventually, launch
from past import await_recording
from protocols.coding_agent import Agent
from storages import directory
from writers import INSERT, TABLE, Keyed, Ledger, Writers, plain, queued

EARLIER = os.environ.get("EARLIER_RQLITED")
JOB = {"name": "tick", "every": "1s", "sql": "INSERT INTO ticks VALUES(1)"}
LONG = "WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 2000000) SELECT max(i) FROM n"

pytestmark = pytest.mark.skipif(not EARLIER, reason="EARLIER_RQLITED names no program of an earlier release")


def literal(key):
    return INSERT.replace("?", f"'{key}'")


def route(path, body):
    def write(client, key):
        reply = client.send("POST", path, body(key))
        return reply.status == 200 and "error" not in reply.text

    return write


def transaction(client, key):
    opened = client.send("POST", "/db/transaction", [[INSERT, key]])
    if opened.status != 200 or "error" in opened.text:
        return False
    return route(f"/db/transaction/{opened.json['transaction']}/commit", lambda _: [])(client, key)


ROUTES = [plain, queued, transaction,
          route("/db/request", lambda key: [[INSERT, key]]),
          route("/db/rows/written?wait", lambda key: [{"key": key}]),
          route("/db/load", literal),
          route("/v2/pipeline", lambda key: {"requests": [{"type": "execute", "stmt": {"sql": literal(key)}},
                                                          {"type": "close"}]}),
          route("/db/execute", lambda key: [[f"INSERT INTO written(key) SELECT ? WHERE ({LONG})", key]])]


class Operator:
    def __init__(self, home, size, is_diskless):
        (home / "jobs.json").write_text(json.dumps([JOB]))
        settings = {"interval": "1h", "timestamp": True, "history": "200ms", "handover": is_diskless,
                    "continue_if_missing": True}
        (home / "storage.json").write_text(json.dumps(settings | directory(home / "backups")))
        self.flags = (*FAST, "-jobs", home / "jobs.json", "-auto-backup", home / "storage.json",
                      "-auto-restore", home / "storage.json")
        self.nodes = Nodes(Member(home / str(number)) for number in range(size))
        if size > 1:
            self.flags += ("-bootstrap-expect", str(size),
                           "-join", ",".join(node.raft_address for node in self.nodes))
        self.is_diskless = is_diskless
        self.ledger = Ledger()
        self.rounds = itertools.count()

    def start(self, program, *flags):
        for node in self.nodes:
            node.program, node.flags = program, (*self.flags, *flags)
        launch(self.nodes)
        for node in self.nodes:
            eventually(node.is_ready, within=60)

    def check(self):
        for node in self.nodes:
            node.client.queue([], "wait")
            self.ledger.check(node.client)
        found = self.nodes[0].client.send("POST", "/scrub?wait").json
        assert (found["differing"], found["disputed"], found["left_out"]) == ({}, [], [])

    def write_and_kill(self):
        name = f"round {next(self.rounds)}"
        client = self.nodes[-1].client
        self.ledger.attempt(name)
        assert Keyed(self.ledger)(client, name)
        await_recording(self.nodes.leader())
        agent = Agent(self.nodes[-1])
        agent.must("undo", write=agent.write(literal("undone")))
        writers = [Writers(node, self.ledger, f"{name} {node.home.name}", *ROUTES) for node in self.nodes]
        for node, number in itertools.product(self.nodes, range(len(ROUTES))):
            writer = f"{name} {node.home.name}/{number}/"
            eventually(lambda: any(key.startswith(writer) for key in self.ledger.acknowledged.copy()),
                       60, 0.1)
        time.sleep(1)  # the job runs
        if self.is_diskless:
            for each in writers:
                each.stop()
            wait_until_archived(self.nodes[0])
        for node in self.nodes:
            node.kill()
            if self.is_diskless:
                shutil.rmtree(node.data)
        for each in writers:
            each.stop()


@pytest.mark.parametrize("size, is_diskless", [(1, False), (3, False), (1, True)])
def test_earlier_release_has_every_write_of_a_held_upgrade(home, size, is_diskless):
    operator = Operator(home, size, is_diskless)
    first = operator.nodes[0]
    try:
        operator.start(EARLIER)
        level = first.client.status("store.level_max")
        first.client.must(TABLE, "CREATE TABLE ticks(n)")
        operator.write_and_kill()
        operator.start(RQLITED, "-cluster-level-max", str(level))
        operator.check()
        if not is_diskless:
            failed = first.client.queue(["INSERT INTO later VALUES(1)"]).number
        operator.write_and_kill()
        operator.start(EARLIER)
        operator.check()
        if not is_diskless:
            assert first.client.queue_report()["dead_letters"] == 1
            assert first.client.state(failed) == "failed" and first.client.queue([], "wait").number > failed
            assert "round 1" in first.client.send("GET", "/db/history?limit=1000&contains=round+1").text
            assert "discard" not in first.log()
        operator.write_and_kill()
        operator.start(RQLITED)
        eventually(lambda: first.client.status("store.level") > level)
        operator.check()
    finally:
        for node in operator.nodes:
            node.kill()
            print(node.whole_log()[-5000:])


def test_earlier_release_delivers_the_spool_of_a_held_upgrade(home):
    leader = Member(home / "leader", *FAST)
    follower = Member(home / "follower", "-join", leader.raft_address, *FAST)
    nodes = Nodes([leader, follower])
    try:
        for node in nodes:
            node.program = EARLIER
            node.start()
        leader.client.must(TABLE)
        held = ("-cluster-level-max", str(leader.client.status("store.level_max")))
        follower.program, follower.flags = RQLITED, follower.flags + held
        follower.restart()
        leader.kill()
        for number in range(3000):
            assert follower.client.queue([[INSERT, str(number)]], "noleader").status == 200
        assert follower.stop() == 0
        follower.program, follower.flags = EARLIER, follower.flags[:-2]
        launch(nodes)
        eventually(follower.is_ready)
        follower.client.queue([], "wait")
        assert follower.client.column("SELECT key FROM written") == list(map(str, range(3000)))
    finally:
        for node in nodes:
            node.kill()
            print(node.whole_log()[-3000:])
