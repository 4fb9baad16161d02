"""Clusters are upgraded to a release with the next level and another SQLite, which ships with this
release's program. Each write stores sqlite_source_id(), so the rows show which SQLite applied it."""

import itertools
import os
import random
import re
import shutil
import signal
import threading
import time
from http.client import HTTPException
from pathlib import Path

import pytest

from archives import ARCHIVED, wait_until_archived
from client import Client
from disk import Ballast, mount_small, unmount
from fault_run import new_seed
from members import Member, Nodes
from node import RQLITED, eventually
from storages import Backups, directory
from writers import Ledger

LEVEL, NEXT_LEVEL = 9, 10
OTHER_YEAR = b"2099"
TIMEOUTS = ("-raft-heartbeat-timeout", "1s", "-raft-election-timeout", "1s",
            "-raft-leader-lease-timeout", "1s")
TABLE = "CREATE TABLE written(id INTEGER PRIMARY KEY, key TEXT, source TEXT)"
INSERT = "INSERT INTO written(key, source) VALUES(?, sqlite_source_id())"
SELECT = "SELECT * FROM written ORDER BY id"


def copy_with_other_sqlite(program, to, names_it):
    """Changes the year of SQLite's source ID, and with `names_it` that of command::kSqliteOfLevels."""
    content = Path(program).read_bytes()
    date, check_in = re.search(rb"\d \((\d{4}-\d\d-\d\d), ([0-9a-f]{10})\)", content).groups()
    after_date = rb"(?=( [\d:]{8}%s) %s)" % (b"|," if names_it else b"", check_in)
    to.write_bytes(re.sub(date + after_date, OTHER_YEAR + date[4:], content))
    to.chmod(0o755)
    return str(to)


@pytest.fixture(scope="module")
def package(tmp_path_factory):
    """The path of the new release's rqlited."""
    folder = tmp_path_factory.mktemp("package")
    os.symlink(RQLITED, folder / "rqlited-earlier")
    yield copy_with_other_sqlite(RQLITED + "_next_sqlite", folder / "rqlited", names_it=True)
    shutil.rmtree(folder)


class Cluster(Nodes):
    def __init__(self, home):
        super().__init__()
        self._home = home
        self._names = itertools.count(1)

    def add(self, *flags, program=RQLITED, joins=True):
        name = str(next(self._names))
        join = ("-join", ",".join(node.raft_address for node in self)) if self and joins else ()
        node = Member(self._home / name, "-node-id", name, *join, "-join-interval", "500ms",
                      "-join-attempts", "40", *TIMEOUTS, *flags)
        node.program = program
        self.append(node)
        return node

    def start(self, count, *flags):
        for _ in range(count):
            self.add(*flags).start()
        self[0].client.must(TABLE, [INSERT, "first"])


@pytest.fixture
def cluster(home):
    nodes = Cluster(home)
    yield nodes
    for node in nodes:
        node.kill()
        print(node.whole_log()[-8000:])


class Senders:
    """A client for each node and each kind of write, which goes on through restarts."""

    def __init__(self, nodes, *targets):
        self.ledger = Ledger()
        self.ledger.attempt("first")
        self._stopping = threading.Event()
        self._threads = [threading.Thread(target=self._send, args=each, daemon=True)
                         for each in itertools.product(nodes, targets)]

    def _send(self, node, target):
        for number in itertools.count():
            if self._stopping.wait(0.01):
                return
            key = f"{node.address} {target} {number}"
            self.ledger.attempt(key)
            client = Client(node.host, node.port, 20)
            try:
                reply = client.send("POST", target, [[INSERT, key]])
                if reply.status == 200 and "error" not in reply.text:
                    self.ledger.acknowledge(key)
            except (OSError, HTTPException):
                pass  # the outcome is unknown
            client.close()

    def await_writes(self):
        enough = len(self.ledger.acknowledged) + 30
        eventually(lambda: len(self.ledger.acknowledged) >= enough, within=60)

    def __enter__(self):
        for thread in self._threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self._stopping.set()
        for thread in self._threads:
            thread.join()


def bootstrap_flags(nodes):
    return "-bootstrap-expect", str(len(nodes)), "-join", ",".join(each.raft_address for each in nodes)


def upgrade(node, package):
    assert node.stop() == 0
    node.program = package
    node.start()


def runs(node):
    return os.readlink(f"/proc/{node.process.pid}/exe")


def await_new_program(nodes, package):
    def has_it(node):
        return node.is_ready() and runs(node) == package and node.client.status("store.level") == NEXT_LEVEL

    eventually(lambda: all(map(has_it, nodes)), within=60)


def check(nodes, ledger=None):
    """All members have the same rows, and the SQLite changes at exactly one of them."""
    for node in nodes:
        eventually(lambda node=node: "error" not in (reply := node.client.queue([], "wait")).text
                   and reply.status == 200)
    nodes.leader().client.must([INSERT, "last"])
    nodes.wait_until_equal()
    rows = nodes.leader().client.rows(SELECT)
    for node in nodes:
        assert node.client.query([SELECT], level="none").results[0]["values"] == rows
    is_new = (source.startswith(OTHER_YEAR.decode()) for _, _, source in rows)
    assert [each for each, _ in itertools.groupby(is_new)] == [False, True]
    if ledger:
        ledger.attempt("last")
        ledger.check(nodes.leader().client)


def test_program_with_another_sqlite_than_its_levels_does_not_start(cluster, home):
    node = cluster.add(program=copy_with_other_sqlite(RQLITED, home / "rqlited", names_it=False))
    code, log = node.fail_to_start()
    assert code == 1 and "but its cluster levels need SQLite" in log
    assert not node.data.exists()


def test_rolling_upgrade_changes_sqlite_at_one_entry_and_loses_no_queued_write(cluster, package):
    cluster.start(3)
    with Senders(cluster, "/db/execute", "/db/execute?queue") as senders:
        for node in cluster:
            senders.await_writes()
            assert node.client.status("store.level") == LEVEL
            upgrade(node, package)
        processes = [node.process.pid for node in cluster]
        await_new_program(cluster, package)
        assert [node.process.pid for node in cluster] == processes
        senders.await_writes()
    check(cluster, senders.ledger)


@pytest.mark.parametrize("number", range(int(os.environ.get("SQLITE_UPGRADE_ROUNDS", "2"))))
def test_members_are_killed_around_the_raise(cluster, package, number):
    seed = new_seed() + number
    print("seed", seed)
    chance = random.Random(seed)
    cluster.start(3)
    with Senders(cluster, "/db/execute", "/db/execute?queue&wait") as senders:
        for node in cluster:
            upgrade(node, package)
        eventually(lambda: any(f"has level {LEVEL}" in node.log() for node in cluster), every=0.002)
        for node in chance.sample(cluster, chance.randint(1, 3)):
            time.sleep(chance.choice([0, 0.01, 0.1, 0.5]))
            node.kill()
            node.launch()
        await_new_program(cluster, package)
        senders.await_writes()
    check(cluster, senders.ledger)


def test_follower_gets_the_new_level_with_a_snapshot(cluster, package, home):
    """Its disk is full, so it tells the leader its level, but stores no entry."""
    cluster.start(2)
    late = cluster.add()
    mount_small(late.home)
    try:
        late.home, late.data = home / "beside the disk", late.home / "data"
        late.program = package
        late.start()
        ballast = Ballast(late.data.parent)
        ballast.fill(0)
        for _ in range(4):
            cluster[0].client.must([INSERT, "x" * 5_000_000], "DELETE FROM written WHERE id > 1")
        others = Nodes(cluster[:2])
        for node in others:
            upgrade(node, package)
        await_new_program(others, package)
        assert late.client.status("store.level") == LEVEL
        late.signal(signal.SIGSTOP)
        for _ in range(12):
            others.leader().client.must([INSERT, "x" * 5_000_000], "DELETE FROM written WHERE id > 1")

        def shortens_log(node):
            node.client.must([INSERT, "new"])  # or an automatic snapshot may have all
            return node.client.send("POST", "/snapshot?trailing_logs=1").status == 200

        for node in others:
            eventually(lambda node=node: shortens_log(node))
        ballast.drop()
        late.signal(signal.SIGCONT)
        await_new_program(cluster, package)
        assert late.log().count("this node continues from the snapshot") >= 2
        check(cluster)
    finally:
        unmount(late.data.parent)


def test_empty_nodes_join_before_and_after_the_raise(cluster, package):
    cluster.start(1)
    early = cluster.add(program=package)
    early.start()
    assert runs(early) == os.path.realpath(RQLITED)
    early.client.must([INSERT, "before"])
    upgrade(cluster[0], package)
    await_new_program(cluster, package)
    late = cluster.add(program=package)
    late.start()
    assert "rqlited-earlier" not in late.log()
    check(cluster)


def test_nodes_of_both_releases_bootstrap_together(cluster, package):
    nodes = [cluster.add(program=program, joins=False) for program in (package, package, RQLITED)]
    for node in nodes:
        node.flags += bootstrap_flags(nodes)
        node.launch()
    eventually(lambda: all(node.is_ready() for node in nodes), within=60)
    eventually(lambda: "error" not in cluster.leader().client.execute([TABLE, [INSERT, "first"]]).text)
    upgrade(nodes[2], package)
    await_new_program(cluster, package)
    check(cluster)


def test_killed_single_node_replays_its_log_with_the_earlier_sqlite(cluster, package):
    cluster.start(1)
    cluster[0].kill()
    cluster[0].program = package
    cluster[0].launch()
    await_new_program(cluster, package)
    check(cluster)


def test_without_the_earlier_program_only_new_data_opens(cluster, package, home):
    cluster.start(1)
    node = cluster[0]
    node.kill()
    node.program = shutil.copy(package, home / "rqlited")
    files = {path: path.read_bytes() for path in node.data.rglob("*")
             if path.is_file() and "lock" not in path.name}
    code, log = node.fail_to_start()
    assert code == 1 and f"Levels below {NEXT_LEVEL} need release 0.9.0" in log
    assert all(path.read_bytes() == content for path, content in files.items())
    shutil.rmtree(node.data)
    node.start()
    assert node.client.status("store.level") == NEXT_LEVEL


@pytest.mark.parametrize("count", [1, 3])
def test_containers_without_disks_start_from_the_old_archive_then_from_the_new(cluster, package, home, count):
    backups, place = Backups(home), directory(home / "backups")
    backup = backups.backup(place, **ARCHIVED)
    cluster.start(1, *backup)
    wait_until_archived(cluster[0])
    cluster[0].client.must([INSERT, "only in the archive"])
    for generation in ("old", "new"):
        wait_until_archived(cluster.leader())
        eventually(lambda: not cluster.leader().client.status("auto_backups.history.needs_backup"))
        rows = cluster.leader().client.rows(SELECT)
        while cluster:
            cluster.pop().kill()
        nodes = [cluster.add(*backup, *backups.restore(place, timestamp=True), program=package, joins=False)
                 for _ in range(count)]
        for node in nodes:
            if count > 1:
                node.flags += bootstrap_flags(nodes)
            node.launch()
        await_new_program(cluster, package)
        assert all(("rqlited-earlier" in node.log()) == (generation == "old") for node in nodes)
        assert cluster.leader().client.rows(SELECT) == rows
        check(cluster)


@pytest.mark.parametrize("count", [1, 3])
def test_stop_right_after_the_raise_takes_the_backup_that_new_writes_need(cluster, package, home, count):
    backups, place = Backups(home), directory(home / "backups")
    backup = backups.backup(place, **ARCHIVED)
    cluster.start(count, *backup)
    wait_until_archived(cluster.leader())
    for node in cluster:
        upgrade(node, package)
    await_new_program(cluster, package)
    cluster.leader().client.must([INSERT, "new"])
    rows = cluster.leader().client.rows(SELECT)
    for node in cluster:
        node.signal(signal.SIGTERM)
    assert [node.wait() for node in cluster] == [0] * count
    restored = cluster.add(*backups.restore(place, timestamp=True), program=package, joins=False)
    restored.start()
    assert restored.client.rows(SELECT) == rows


def test_member_without_a_spool_delays_the_raise(cluster, package):
    cluster.start(1)
    late = cluster.add("-write-queue-spool-bytes", "0", program=package)
    late.start()
    upgrade(cluster[0], package)
    late.await_log("keeps the cluster at its level")
    eventually(lambda: cluster.leader() is late or "as soon as node 2 runs" in cluster[0].log())
    assert [node.client.status("store.level") for node in cluster] == [LEVEL, LEVEL]
    late.flags = late.flags[:-2]
    upgrade(late, package)
    await_new_program(cluster, package)
