"""New clusters that begin with a backup, while their leaders are killed, members join, the storage
fails and clients write from the start: in the end, the backup is there, and so is every write that
was acknowledged."""

import json
import os
import random
import sqlite3
import threading
import time
from contextlib import closing

import pytest

from client import Client
from fault_run import new_seed
from fakes.http_service import HttpService, QuietHandler
from node import eventually

ROUNDS = int(os.environ.get("RESTORE_ROUNDS", "1"))
MEBIBYTES = int(os.environ.get("RESTORE_MEBIBYTES", "20"))  # of the backup

CREATE = "CREATE TABLE IF NOT EXISTS writes(line TEXT)"
INSERT = "INSERT INTO writes VALUES(?)"


class Storage(HttpService):
    """Answers like S3 to one who downloads, as far as a node looks at the answer."""

    def __init__(self, content):
        self.content = content
        self.fails = False
        storage = self

        class Handler(QuietHandler):
            def do_HEAD(self):
                size = 0 if storage.fails else len(storage.content)
                self.send_response(200 if size else 503)
                self.send_header("Content-Length", str(size))
                self.end_headers()
                return size

            def do_GET(self):
                for at in range(0, self.do_HEAD(), 1 << 20):
                    if storage.fails:  # in the middle of a download
                        self.close_connection = True
                        return
                    self.wfile.write(storage.content[at:at + (1 << 20)])

        super().__init__(Handler)

    def configuration(self):
        seconds = 5 + MEBIBYTES // 20
        return {"type": "s3", "timeout": f"{seconds}s",
                "sub": {"endpoint": f"http://{self.address}", "bucket": "b", "path": "p",
                        "access_key_id": "key", "secret_access_key": "secret"}}


class Writers:
    """A thread for each node, which writes what applications write first."""

    def __init__(self, members):
        self.acknowledged = []
        self._stopping = threading.Event()
        self._threads = [threading.Thread(target=self._run, args=(member,)) for member in members]
        for thread in self._threads:
            thread.start()

    def _run(self, member):
        number = 0
        while not self._stopping.wait(0.02):
            number += 1
            line = f"{member.id}-{number}"
            way = "?queue&wait&timeout=2s" if number % 2 else "?timeout=2s"
            with closing(Client(member.host, member.port, timeout=5)) as client:
                try:
                    reply = client.send("POST", f"/db/execute{way}", [[CREATE], [INSERT, line]])
                except Exception:  # the node was killed, or does not run yet
                    continue
            if reply.status == 200 and "error" not in reply.text:
                self.acknowledged.append(line)

    def stop(self):
        self._stopping.set()
        for thread in self._threads:
            thread.join()


@pytest.fixture
def storage(home):
    path = home / "backup.sqlite"
    with closing(sqlite3.connect(path)) as database:
        database.execute("CREATE TABLE precious(filler)")
        database.executemany("INSERT INTO precious VALUES(randomblob(1048576))", [()] * MEBIBYTES)
        database.commit()
    storage = Storage(path.read_bytes())
    yield storage
    storage.close()


def kill_leader(cluster):
    for number, report in cluster.reports().items():
        if report and report["raft"]["state"] == "Leader":
            cluster.note(f"n{number} is killed as the leader")
            cluster.members[number].kill()
            cluster.members[number].launch()


def run_round(cluster, storage, configuration, chance):
    founders = list(cluster)
    addresses = ",".join(member.raft_address for member in founders)
    for member in founders:
        member.flags += ("-bootstrap-expect", "3", "-join", addresses, "-auto-restore",
                         str(configuration))
    joining = [cluster.add("-join", addresses) for _ in range(2)]
    for member in joining:
        cluster.forget(member)  # until it is launched
    storage.fails = chance.random() < 0.5
    for member in founders:
        member.launch()
    writers = Writers(founders)

    def fail_for_a_while():
        storage.fails = True
        time.sleep(chance.uniform(0, 2))
        storage.fails = False

    def join():
        member = joining.pop()
        cluster.members[member.number] = member
        member.launch()

    events = [fail_for_a_while, join, join, *[lambda: kill_leader(cluster)] * 3]
    chance.shuffle(events)
    try:
        for event in events:
            time.sleep(chance.uniform(0, 1))
            event()
        storage.fails = False
        cluster.wait_until_whole(within=60 + MEBIBYTES)
        acknowledged = len(writers.acknowledged)
        eventually(lambda: len(writers.acknowledged) > acknowledged)
    finally:
        writers.stop()
        print(cluster.log())
    cluster.drain_queues()
    cluster.wait_until_equal(within=60)
    for member in cluster:
        reply = member.ask("POST", "/db/query?level=none", json.dumps(
            ["SELECT count(*) FROM precious", "SELECT line FROM writes"]), timeout=60)
        assert reply.results[0]["values"] == [[MEBIBYTES]], member.id
        lines = [row[0] for row in reply.results[1]["values"]]
        assert len(set(lines)) == len(lines), f"{member.id}: a write is there twice"
        assert not set(writers.acknowledged) - set(lines), f"{member.id}: a write is lost"
    assert not cluster.observer.violations()


def test_new_cluster_restores_its_backup_despite_faults(make_cluster, storage, home):
    configuration = home / "restore.json"
    configuration.write_text(json.dumps(storage.configuration()))
    for _ in range(ROUNDS):
        seed = new_seed()
        print(f"FAULT_SEED={seed}")
        cluster = make_cluster(3)
        run_round(cluster, storage, configuration, random.Random(seed))
        cluster.close()
