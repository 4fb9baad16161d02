"""200 devices write through one view on three nodes, and resend while members are killed.

A row's temperature is the number of its device, so any row shows whether it has the right name.
"""

import itertools
import json
import random
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

from client import target
from devices import READ, SCHEMA, device
from fault_run import SECONDS, new_seed
from guards import basic, user
from members import Member, Nodes
from node import eventually
from protocols.events import Events
from scrubs import NOTHING

DEVICES = 200
THREADS = 10
ROOT = basic("root", "pw")
INSERT = "INSERT INTO my_readings(time, id, celsius) VALUES(?, 0, ?)"
# The example's trigger drops repeats, which would hide a request that has run twice. This one fails instead.
STRICT_SCHEMA = SCHEMA.replace("RAISE(IGNORE)", "RAISE(ABORT, 'repeated')")
TIMEOUT = 120


def login(number):
    return basic(f"device{number}", "pw")


def ask(node, method, path, body=None, headers=ROOT):
    """None unless it has succeeded."""
    try:
        with closing(node.new_client(10)) as client:
            reply = client.send(method, path, body, headers)
    except Exception:  # a killed node breaks a response in many ways
        return None
    return reply if reply.status == 200 and b'"error"' not in reply.body else None


def values(reply):
    return reply.results[0].get("values", [])


class Devices:
    def __init__(self, nodes, seed):
        self.nodes, self.seed = nodes, seed
        self.stop = threading.Event()
        self.acknowledged = {number: [] for number in range(DEVICES)}

    def run(self, thread):
        chance = random.Random(f"{self.seed} {thread}")
        numbers = range(thread, DEVICES, THREADS)
        for moment in itertools.takewhile(lambda _: not self.stop.is_set(), itertools.count()):
            for number in numbers:
                self.write(chance, number, moment)
                path = chance.choice(["/db/query?level=none", "/db/query", "/db/request", "/db/script"])
                if reply := ask(chance.choice(self.nodes), "POST", path, [READ], login(number)):
                    assert {celsius for _, celsius in values(reply)} <= {number}, path

    def write(self, chance, number, moment):
        # All devices use the same keys. A row that ran twice would fail.
        headers = login(number) | {"Idempotency-Key": str(moment)}
        path, body = chance.choice([
            ("/db/rows/my_readings?wait&timeout=5s", {"time": moment, "id": 0, "celsius": number}),
            ("/db/execute?queue&wait&timeout=5s", [[INSERT, moment, number]]),
            ("/db/execute?timeout=5s", [[INSERT, moment, number]])])
        for _ in range(chance.choice([1, 1, 2])):
            eventually(lambda: ask(chance.choice(self.nodes), "POST", path, body, headers), TIMEOUT, 0.05)
        self.acknowledged[number].append([moment, number])


def watch(node, number, devices):
    """Returns how many rows it has seen."""
    seen = 0
    while not devices.stop.wait(0.1):
        rows = []
        try:
            with Events(node.address, READ, headers=login(number), timeout=2) as events:
                while not devices.stop.is_set():
                    rows += events.next(within=2)["results"][0].get("values", [])
        except Exception:  # the node was killed, or nothing has changed
            pass
        assert {celsius for _, celsius in rows} <= {number}
        seen += len(rows)
    return seen


def test_each_row_names_its_sender_and_only_that_device_reads_it(home):
    seed = new_seed()
    users = [user("root", "all"), *(device(f"device{number}") for number in range(DEVICES))]
    (home / "users.json").write_text(json.dumps(users))
    nodes = Nodes(Member(home / name, "-node-id", name, "-auth", str(home / "users.json")) for name in "abc")
    try:
        for node in nodes:
            node.login = ROOT
            if node is not nodes[0]:
                node.flags += ("-join", nodes[0].raft_address, "-join-as", "root")
            node.start()
        for node in nodes:
            eventually(lambda: (reply := ask(node, "GET", "/status?key=history.recording")) and reply.json)
            node.flags = node.flags[:4]
        assert STRICT_SCHEMA != SCHEMA and ask(nodes[0], "POST", "/db/execute", [STRICT_SCHEMA])
        devices = Devices(nodes, seed)
        kills = write_under_kills(devices, random.Random(seed))
        print(f"seed {seed}: {sum(map(len, devices.acknowledged.values()))} rows, {kills} kills")
        check_rows(nodes, devices.acknowledged)
    finally:
        for node in nodes:
            node.kill()
            print(node.whole_log()[-3000:])


def write_under_kills(devices, chance):
    kills = 0
    with ThreadPoolExecutor(THREADS + len(devices.nodes)) as pool:
        writers = [pool.submit(devices.run, thread) for thread in range(THREADS)]
        watchers = [pool.submit(watch, node, number, devices) for number, node in enumerate(devices.nodes)]
        try:
            end = time.monotonic() + SECONDS
            while kills < 3 or time.monotonic() < end:
                time.sleep(chance.uniform(0.5, 2))
                victim = devices.nodes[kills % 3]
                victim.kill()
                victim.start()
                kills += 1
        finally:
            devices.stop.set()
        for each in writers:
            each.result()
        assert sum(each.result() for each in watchers) > 0
    return kills


def check_rows(nodes, acknowledged):
    def must(node, method, path, body=None, headers=ROOT):
        return eventually(lambda: ask(node, method, path, body, headers), TIMEOUT, 0.1)

    last = must(nodes[0], "POST", "/db/execute?raft_index", ["CREATE TABLE done(x)"]).json["raft_index"]
    expected = sorted([f"device{number}", *row] for number, rows in acknowledged.items() for row in rows)
    everything = "SELECT device, time, celsius FROM readings"
    for node in nodes:
        assert sorted(values(must(node, "POST", "/db/query?level=linearizable", [everything]))) == expected
        # Each member replays its own history.
        past = target("/db/query", ["noleader"], at=last)
        assert sorted(values(must(node, "POST", past, [everything]))) == expected
        assert values(must(node, "POST", past, [READ])) == []
        assert node.new_client().send("POST", past, [READ], login(0)).status == 401
    for number, rows in acknowledged.items():
        node = nodes[number % 3]
        assert values(must(node, "POST", "/db/query?level=linearizable", [READ], login(number))) == rows
    report = must(nodes[0], "POST", "/scrub?wait").json
    assert {name: report[name] for name in NOTHING} == NOTHING
