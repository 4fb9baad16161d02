"""All three nodes and their disks are lost under load, after changes of the leader. A new cluster restores
the archived writes.

MINIO names the program of a real S3 server, which conda-forge has as `minio-server`. RQLITE_AT_SCALE=1 uses
"history": "5s", and checks that at most 7 s are lost. RQLITE_LOSSES=100 loses so many clusters, five at a
time and under a light load."""

import http.client
import itertools
import os
import random
import shutil
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from archives import ARCHIVED, tool
from members import FAST, Member, Nodes
from node import HOST, eventually, free_ports, launch
from storages import S3, Backups, in_environment

MINIO = os.environ.get("MINIO")
AT_SCALE = bool(os.environ.get("RQLITE_AT_SCALE"))
LOSSES = int(os.environ.get("RQLITE_LOSSES", 1))
EVERY = 5 if AT_SCALE else 0.2


class Minio:
    def __init__(self, home):
        self._address = f"{HOST}:{free_ports(1)[0]}"
        self._process = subprocess.Popen(
            [MINIO, "server", "--quiet", "--address", self._address, home / "minio"],
            env={"HOME": str(home), "MINIO_ROOT_USER": "key", "MINIO_ROOT_PASSWORD": "long-secret",
                 "MINIO_UPDATE": "off", "MINIO_BROWSER": "off"})
        create = ["curl", "-fs", "--aws-sigv4", "aws:amz:us-east-1:s3", "--user", "key:long-secret", "-XPUT",
                  "-H", "X-Amz-Content-Sha256: UNSIGNED-PAYLOAD", f"http://{self._address}/backups"]
        eventually(lambda: subprocess.run(create, check=False).returncode == 0, within=60, every=0.5)

    def place(self, path):
        return {"type": "s3", "sub": {"endpoint": f"http://{self._address}", "bucket": "backups",
                                      "path": path, "access_key_id": "key",
                                      "secret_access_key": "long-secret"}}

    def stop(self):
        self._process.kill()
        self._process.wait()


@pytest.fixture
def server(home):
    made = Minio(home) if MINIO else S3(home)
    yield made
    made.stop()


class Loss:
    """One cluster, and the one that takes its place."""

    def __init__(self, home, server, seed):
        home.mkdir()
        self._home, self._seed, self._random = home, seed, random.Random(seed)
        self._flags = Backups(home).backup(server.place(f"{seed}/db.gz"), **ARCHIVED | {
            "history": f"{EVERY}s", "interval": self._random.choice(["8s", "1h"]), "keep": 2})
        self._nodes = Nodes()
        self._acknowledged = []  # time, log index, and row
        self._is_lost = threading.Event()

    def _bootstrap(self, *flags):
        self._nodes = Nodes(in_environment(Member(self._home / name)) for name in "abc")
        peers = ",".join(node.raft_address for node in self._nodes)
        for node in self._nodes:
            shutil.rmtree(node.data, ignore_errors=True)
            node.flags = ("-bootstrap-expect", "3", "-join", peers, *(() if AT_SCALE else FAST), *flags)
        launch(self._nodes)
        return self._leader()

    def _leader(self):
        eventually(lambda: all(node.is_ready() for node in self._nodes), within=60, every=0.1)
        return self._nodes.leader()

    def _write(self, node):
        client = node.new_client()
        while not self._is_lost.wait(0.3 if LOSSES > 1 else 0):
            try:
                reply = client.request(["INSERT INTO t(v) VALUES(random()) RETURNING id, v"], "raft_index")
                [row] = reply.results[0]["values"]
                self._acknowledged.append((time.monotonic(), reply.json["raft_index"], tuple(row)))
            except (OSError, LookupError, ValueError, AttributeError, http.client.HTTPException):
                client = node.new_client()  # its node was killed, or had no leader
                time.sleep(0.1)

    def _archived(self):
        return self._leader().client.status("auto_backups.history.last_index") or 0

    def _lose(self):
        """Returns when, and what the leader had reported as archived."""
        self._bootstrap(*self._flags).client.must("CREATE TABLE t(id INTEGER PRIMARY KEY, v)")
        for node in itertools.islice(itertools.cycle(self._nodes), 3 if LOSSES > 1 else 12):
            threading.Thread(target=self._write, args=(node,), daemon=True).start()
        eventually(self._archived, every=0.3)
        for _ in range(self._random.randint(1, 2)):
            time.sleep(self._random.uniform(0, EVERY))
            leader = self._leader()
            (leader.kill if self._random.random() < 0.7 else leader.stop)()
            leader.launch()
        if AT_SCALE:
            time.sleep(self._random.uniform(0, 2 * EVERY))  # perhaps during the election
            return time.monotonic(), 0
        goal = self._leader().client.status("store.db_applied_index")
        eventually(lambda: self._archived() > goal, every=0.1)
        return time.monotonic(), goal

    def _kill_all(self):
        self._is_lost.set()
        for node in self._nodes.living():
            node.process.kill()
        for node in self._nodes:
            node.process.wait()

    def run(self):
        """The time between the first and the last acknowledged write that the new cluster lacks."""
        try:
            lost_at, archived = self._lose()
            self._kill_all()
            leader = self._bootstrap("-auto-restore", self._flags[1])
            rows = set(map(tuple, leader.client.rows("SELECT id, v FROM t")))
        except AssertionError:
            print(f"seed {self._seed}", *(node.whole_log() for node in self._nodes), sep="\n")
            raise
        finally:
            self._kill_all()
        lost = [each for each in self._acknowledged if each[2] not in rows]
        assert {row[0] for row in rows} == set(range(1, len(rows) + 1)), self._seed
        assert all(row[0] > len(rows) and index > archived for _, index, row in lost), self._seed
        assert len(lost) < len(self._acknowledged), self._seed
        tool("verify", self._flags[1])
        shutil.rmtree(self._home)
        times = [each[0] for each in lost] or [lost_at]
        print(f"seed {self._seed}: {len(rows)} writes restored, {len(lost)} lost within "
              f"{max(times) - min(times):.2f} s, the first {lost_at - min(times):.2f} s before the end")
        return max(times) - min(times)


def test_restored_cluster_lacks_only_the_last_seconds(home, server):
    first = random.randrange(1 << 30)
    with ThreadPoolExecutor(5) as pool:
        lacks = list(pool.map(lambda seed: Loss(home / str(seed), server, seed).run(),
                              range(first, first + LOSSES)))
    assert not AT_SCALE or max(lacks) <= 7
