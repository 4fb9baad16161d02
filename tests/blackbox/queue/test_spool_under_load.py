"""Kills under queued writes of 64 clients, and large backlogs. With RQLITE_AT_SCALE=1, there are 200
kills and backlogs of 1 GiB, which take ten minutes."""

import itertools
import json
import os
import random
import re
import selectors
import signal
import subprocess
import time
from contextlib import ExitStack, suppress

import pytest

from disk import MEBI
from node import ROOT, eventually
from queues import INSERT, LOG, lines

AT_SCALE = bool(os.environ.get("RQLITE_AT_SCALE"))
KILLS = 50 if AT_SCALE else 2
CLIENTS = 64
SEED = int(os.environ.get("RQLITE_FIRST_SEED", 1))


class QueueClients:
    """Each sends its next insert when the last one is acknowledged."""

    def __init__(self):
        self._values = itertools.count()
        self.acknowledged = {}  # the values, by sequence number

    def write_and_kill(self, node, count):
        """Kills the node after so many responses, while all clients have a request on its way."""
        with ExitStack() as stack:
            selector = stack.enter_context(selectors.DefaultSelector())
            sent = {}
            for _ in range(CLIENTS):
                connection = stack.enter_context(node.connect())
                selector.register(connection, selectors.EVENT_READ)
                sent[connection] = self._send(connection)
            while count > 0:
                for key, _ in selector.select():
                    assert self._receive(key.fileobj, sent[key.fileobj])
                    sent[key.fileobj] = self._send(key.fileobj)
                    count -= 1
            node.kill()
            for connection, value in sent.items():
                with suppress(ConnectionResetError):
                    self._receive(connection, value)

    def _send(self, connection):
        value = next(self._values)
        body = json.dumps([[INSERT, value]])
        connection.sendall("POST /db/execute?queue&noleader HTTP/1.1\r\nHost: a\r\n"
                           f"Content-Length: {len(body)}\r\n\r\n{body}".encode())
        return value

    def _receive(self, connection, value):
        found = re.fullmatch(rb'HTTP/1.1 200 .*"sequence_number":(\d+)}', connection.recv(4096), re.S)
        if found:
            self.acknowledged[int(found[1])] = value
        return found


def launch_until_open(node):
    def is_open():
        with suppress(OSError):
            return node.client.send("GET", "/db/queue").status == 200

    node.launch()
    eventually(is_open, every=0.001)


def start_cluster(make_member, size, *flags):
    first = make_member()
    first.start()
    first.client.must(LOG)
    for _ in range(size - 1):
        make_member(*flags, first=first).start()
    return make_member.all


@pytest.mark.parametrize("case", ["one node", "follower", "no leader", "during replay"])
def test_acknowledged_writes_survive_kills(make_member, case):
    print(f"seed {SEED}")
    chance = random.Random(SEED)
    if case in ("one node", "follower"):
        nodes = start_cluster(make_member, 1 if case == "one node" else 3)
    else:
        nodes = start_cluster(make_member, 2, "-raft-non-voter")
    first, node = nodes[0], nodes[-1]
    clients = QueueClients()
    if case == "no leader":
        first.kill()
    interrupted = 0
    for _ in range(KILLS):
        if case == "during replay":
            first.kill()
            clients.write_and_kill(node, 15_000)
            first.start()
            launch_until_open(node)
            before = node.client.queue_report()["backlog"]
            eventually(lambda: node.client.queue_report()["backlog"] < max(before, 1), every=0.001)
            clients.write_and_kill(node, chance.randrange(1, 100))
        else:
            clients.write_and_kill(node, chance.randrange(1, 5000))
        interrupted += "requests of an earlier start" in node.log() and "any more" not in node.log()
        launch_until_open(node)
    if case == "no leader":
        first.start()
    assert node.client.queue([], "wait", "noleader").results == []
    stored = lines(node.client)
    promised = set(clients.acknowledged.values())
    print(f"{case}: {len(promised)} acknowledged, {len(stored)} stored, {interrupted} replays interrupted")
    assert len(set(stored)) == len(stored)
    assert [each for each in stored if each in promised] == [
        value for _, value in sorted(clients.acknowledged.items())]
    assert node.client.queue_report()["dead_letters"] == 0


@pytest.mark.skipif(not AT_SCALE, reason="RQLITE_AT_SCALE is not set")
@pytest.mark.parametrize("value_bytes, restarts", [(30, True), (1000, False), (50_000, True)])
def test_read_only_node_delivers_a_gibibyte_in_constant_memory(make_member, value_bytes, restarts):
    leader, node = start_cluster(make_member, 2, "-raft-non-voter", "-write-queue-noleader",
                                 "-write-queue-spool-bytes", str(1100 * MEBI))
    idle = node.peak_mebibytes()
    leader.signal(signal.SIGSTOP)
    sql = f"INSERT INTO log(line) VALUES('{'x' * value_bytes}')"
    with subprocess.Popen([ROOT / "build/release/bin/rqbench", "-a", node.address, "-q", "-d", "1h",
                           "-c", str(CLIENTS), sql]) as load:
        try:
            eventually(lambda: node.client.queue_report()["spool_bytes"] >= 1024 * MEBI, 1200, 0.02)
        finally:
            load.kill()
    time.sleep(3)  # until the node has noticed that all clients are gone
    report = node.client.queue_report()
    accepted = report["depth"] + report["in_flight"]
    growth = [node.peak_mebibytes() - idle]
    if restarts:
        node.kill()
        launch_until_open(node)
        time.sleep(3)
        growth.append(node.peak_mebibytes() - idle)
    leader.signal(signal.SIGCONT)
    began = time.monotonic()
    while node.client.queue_report()["backlog"] > 0:
        assert node.client.queue([[INSERT, "new"]]).status == 200
        accepted += 1
        time.sleep(0.01)
    assert node.client.queue([], "wait").results == []
    growth.append(node.peak_mebibytes() - idle)
    print(f"{accepted} requests, {accepted / (time.monotonic() - began):.0f} a second, MiB more: {growth}")
    assert leader.client.value("SELECT count(*) FROM log") == accepted
    assert max(growth) <= 32
