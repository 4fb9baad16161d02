"""Containers without a disk replace each other under load, with the manual's configuration.

The storage is SeaweedFS if WEED names its program. DEPLOYMENTS, STALLED_DEPLOYMENTS, FAILED_DEPLOYMENTS and
OUTAGE_SECONDS set the size. With EARLIER_RQLITED, some stalled deployments go back to that release."""

import collections
import itertools
import json
import os
import random
import re
import shutil
import signal
import threading
import time
from http.client import HTTPException

import pytest

from archives import wait_until_archived
from client import Client
from fault_run import new_seed
from members import Member, bootstrap
from node import ROOT, RQLITED, eventually, launch
from seaweedfs import WEED, SeaweedFs
from stalling_link import StallingLink
from storages import S3, in_environment
from writers import INSERT, TABLE

EARLIER = os.environ.get("EARLIER_RQLITED")
DEPLOYMENTS = int(os.environ.get("DEPLOYMENTS", "10"))
STALLED_DEPLOYMENTS = int(os.environ.get("STALLED_DEPLOYMENTS", "5"))
FAILED_DEPLOYMENTS = int(os.environ.get("FAILED_DEPLOYMENTS", "2"))
OUTAGE_SECONDS = int(os.environ.get("OUTAGE_SECONDS", "15"))
SECTION = (ROOT / "docs/operations/restore.md").read_text().split("## A container without a disk")[1]
SETTINGS = json.loads(re.search(r"```json\n(.*?)```", SECTION, re.S)[1])
# The time between two uploads, and an allowance for the upload itself.
LOST_BY_A_KILL = 1.5


@pytest.fixture
def storage(home):
    server = SeaweedFs(home) if WEED else S3(home)
    try:
        if WEED:
            server.start()
        (home / "storage.json").write_text(json.dumps(SETTINGS | server.place("shop/db")))
        yield server
    finally:
        server.process.kill()
        server.process.wait()


@pytest.fixture
def container(home, storage):
    made = []

    def make(*flags):
        file = str(home / "storage.json")
        made.append(Member(home / str(len(made)), "-auto-restore", file, "-auto-backup", file, *flags))
        return in_environment(made[-1])

    yield make
    for node in made:
        node.kill()
    for node in made[-6:]:
        print(node.whole_log()[-4000:])


class Application:
    """Sends plain and queued writes to any of `nodes`, as through a load balancer."""

    def __init__(self, nodes):
        self.nodes = nodes
        self.acknowledged = {}  # when, by key
        self.keys_of = collections.defaultdict(set)  # by node
        self._stopping = threading.Event()
        self._threads = [threading.Thread(target=self._send, args=(target,), daemon=True)
                         for target in ("/db/execute", "/db/execute?queue")]

    def _send(self, target):
        for number in itertools.count():
            if self._stopping.wait(0.005):
                return
            nodes, key = self.nodes, f"{target} {number}"
            node = nodes[number % len(nodes)]
            client = Client(node.host, node.port, 5)
            try:
                reply = client.send("POST", target, [[INSERT, key]])
                if reply.status == 200 and "error" not in reply.text:
                    self.acknowledged[key] = time.monotonic()
                    self.keys_of[node].add(key)
            except (OSError, HTTPException):
                pass  # the outcome is unknown
            client.close()

    def await_writes(self):
        enough = len(self.acknowledged) + 20
        eventually(lambda: len(self.acknowledged) >= enough, within=60)

    def longest_pause(self, since):
        times = [since, *sorted(each for each in list(self.acknowledged.values()) if each > since)]
        return max(later - earlier for earlier, later in itertools.pairwise(times))

    def check(self, node, kills=()):
        keys = node.client.column("SELECT key FROM written")
        assert len(keys) == len(set(keys))
        for key in self.acknowledged.keys() - set(keys):
            assert any(-0.1 < kill - self.acknowledged[key] < LOST_BY_A_KILL for kill in kills), key

    def __enter__(self):
        for thread in self._threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self._stopping.set()
        for thread in self._threads:
            thread.join()


def has_handed_over(node):
    return "handed over" in node.log()


def owner_among(nodes):
    eventually(lambda: sum(not has_handed_over(node) for node in nodes) == 1, within=60)
    [owner] = itertools.filterfalse(has_handed_over, nodes)
    eventually(owner.is_ready, within=60)
    return owner


def test_overlapping_deployments_lose_no_acknowledged_write(container):
    seed = new_seed()
    print("seed", seed)
    chance = random.Random(seed)
    old = container()
    old.start()
    old.client.must(TABLE)
    kills, pauses = [], {"one": [], "two at once": [], "kill": []}
    with Application([old]) as application:
        for number in range(DEPLOYMENTS):
            kind = {2: "two at once", 4: "kill"}.get(number % 5, "one")
            time.sleep(chance.choice([0, 0.3, 1.5]))
            if kind == "kill":
                wait_until_archived(old)  # its first backup
            new = [container() for _ in range(2 if kind == "two at once" else 1)]
            began = time.monotonic()
            launch(new)
            if kind == "kill":
                old.kill()
                kills.append(time.monotonic())
            application.nodes = [old, *new] if len(new) == 1 else [old]
            owner = owner_among(new)
            application.nodes = [old, *new]
            application.await_writes()
            pauses[kind].append(round(application.longest_pause(began), 1))
            application.nodes = [owner]
            for node in {old, *new} - {owner}:
                assert kind == "kill" or node.stop() == 0
                shutil.rmtree(node.data)
            assert "two clusters" not in owner.log()
            old = owner
    print("pauses in seconds:", pauses, "; acknowledged:", len(application.acknowledged))
    assert old.stop() == 0
    last = container()
    last.start()
    application.check(last, kills)


@pytest.fixture
def stalling_link(home, storage):
    chance = random.Random(new_seed())
    settings = json.loads((home / "storage.json").read_text())
    link = StallingLink(int(settings["sub"]["endpoint"].rsplit(":")[-1]),
                        lambda: chance.uniform(3, 30) if chance.random() < 0.08 else 0)
    settings["sub"]["endpoint"] = f"http://{link.address}"
    (home / "stalling.json").write_text(json.dumps(settings))
    yield link
    link.close()


def test_stalled_uploads_and_crashes_lose_no_write_silently(container, stalling_link, home):
    seed = new_seed()
    print("seed", seed)
    chance = random.Random(seed)

    def deploy(is_earlier):
        node = container(*(["-cluster-level-max", "8"] if EARLIER else []))
        if is_earlier:
            node.program = EARLIER  # it waits minutes for a stalled upload
        else:
            node.flags = tuple(each.replace("storage.json", "stalling.json") for each in node.flags)
        node.launch()
        eventually(lambda: node.is_ready() or "writes of this node are archived" in node.log(), within=120)
        if node.is_ready():
            return node
        # The deployment has failed: it was silent for so long that the old container has resumed, or the
        # stalled marker of a killed container has just arrived.
        assert node.stop() == 0
        return deploy(is_earlier)

    old = deploy(is_earlier=bool(EARLIER))
    old.client.must(TABLE)
    statuses = []
    with Application([old]) as application:
        for number in range(STALLED_DEPLOYMENTS):
            application.await_writes()
            if number % 5 == 3:
                old.kill()
                old.launch()  # with its files, while the next container starts
            new = deploy(is_earlier=bool(EARLIER) and number % 4 == 1)
            application.nodes = [old, new]
            if number % 5 == 1:
                application.await_writes()
                new.kill()
                time.sleep(chance.choice([0, 15]) if new.program != EARLIER != old.program else 0)
                new.launch()
            application.await_writes()
            time.sleep(chance.choice([0, 3]))
            statuses.append((old, old.stop()))
            application.nodes = [old := new]
    statuses.append((old, old.stop()))
    keys = set(deploy(is_earlier=False).client.column("SELECT key FROM written"))
    print("statuses:", [status for _, status in statuses], "; stalls:", stalling_link.stalls,
          "; acknowledged:", len(application.acknowledged),
          "; lost:", len(application.acknowledged.keys() - keys))
    for node, status in statuses:
        assert status == 1 or application.keys_of[node] <= keys


def test_writes_resume_after_a_new_container_has_died(container):
    seed = new_seed()
    print("seed", seed)
    chance = random.Random(seed)
    old = container()
    old.start()
    old.client.must(TABLE)
    pauses = []
    with Application([old]) as application:
        for _ in range(FAILED_DEPLOYMENTS):
            new, began = container(), time.monotonic()
            new.launch()
            time.sleep(chance.choice([0.1, 1, 2]) * chance.random())
            new.signal(chance.choice([signal.SIGKILL, signal.SIGKILL, signal.SIGTERM]))
            new.wait()
            time.sleep(2)  # until the old one has seen the owner
            if new.process.returncode == -signal.SIGKILL and "auto-restored successfully" in new.log():
                new.start()  # it may have been ready, so the runbook applies
                assert new.stop() == 0
            application.await_writes()
            pauses.append(round(application.longest_pause(began), 1))
    print("pauses in seconds:", pauses, "; acknowledged:", len(application.acknowledged))
    assert old.stop() == 0
    last = container()
    last.start()
    application.check(last)


def start_cluster(container):
    nodes = [container() for _ in range(3)]
    for node in nodes:
        node.flags += ("-write-queue-timeout", "500ms")
    return bootstrap(nodes)


def test_two_of_three_members_resume_after_their_successors_have_stopped(container):
    old = start_cluster(container)
    old[0].client.must(TABLE)
    with Application(old[:2]) as application:
        application.await_writes()
        new = start_cluster(container)
        old.pop().kill()
        for node in new:
            node.signal(signal.SIGTERM)
        assert [node.wait() for node in new] == [0, 0, 0]
        for node in old:
            eventually(node.is_ready, within=60)
        application.await_writes()
    for node in old:
        node.client.queue([], "wait")
    application.check(old[0])


def test_cluster_of_three_hands_over_the_queues_of_all_members(container):
    old = start_cluster(container)
    old[0].client.must(TABLE)
    with Application(old) as application:
        for _ in range(2):
            application.await_writes()
            new = start_cluster(container)
            assert all(map(has_handed_over, old))
            application.nodes = new
            for node in old:
                node.kill()
            old = new
        application.await_writes()
    for node in old:
        node.client.queue([], "wait")
    application.check(old[0])


def test_writes_go_on_while_the_storage_is_away(container, storage):
    node = container()
    node.start()
    node.client.must(TABLE)
    wait_until_archived(node)
    with Application([node]) as application:
        storage.process.send_signal(signal.SIGSTOP)
        until = time.monotonic() + OUTAGE_SECONDS
        while time.monotonic() < until:
            application.await_writes()
            assert node.is_ready()
        storage.process.send_signal(signal.SIGCONT)
    node.client.queue([], "wait")
    wait_until_archived(node)
    node.kill()
    restored = container()
    restored.start()
    application.check(restored)


@pytest.mark.skipif(not EARLIER, reason="EARLIER_RQLITED names no program of an earlier release")
def test_archive_of_an_earlier_release_restores_and_continues(container):
    keys = []
    for program in (EARLIER, RQLITED, RQLITED, RQLITED):
        node = container()
        node.program = program
        node.start()
        if not keys:
            node.client.must(TABLE)
        assert node.client.column("SELECT key FROM written") == keys
        for _ in range(2):
            keys.append(str(len(keys)))
            node.client.must([INSERT, keys[-1]])
            wait_until_archived(node)
        assert node.stop() == 0
