"""Automatic backups while leaders are killed and paused, and the storage fails in every way: the
newest backup can always be restored, has what the one before had, and soon has every write."""

import gzip
import http.client
import os
import random
import signal
import sqlite3
import subprocess
import time
from contextlib import closing

from fault_run import new_seed
from fakes.http_service import HttpService, QuietHandler
from members import FAST, Member, Nodes
from node import eventually
from storages import S3, Backups, in_environment, wait_until_stored
from writers import TABLE, Ledger, Writers, plain, queued

ROUNDS = int(os.environ.get("BACKUP_ROUNDS", "1"))
SECONDS = 6
INTERVAL = 1  # in seconds
FAULTS = (500, 503, 429, "lost", "half", "slow")


class UnreliableStorage(HttpService):
    """Passes requests on to a storage, or fails as storages do."""

    def __init__(self, storage, chance):
        self.fails = False
        self.met = set()
        proxy = self

        class Handler(QuietHandler):
            def handle_one_request(self):
                try:
                    super().handle_one_request()
                except ConnectionError:
                    self.close_connection = True

            def answer(self):
                body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
                fault = chance.choice(FAULTS) if proxy.fails and chance.random() < 0.6 else None
                proxy.met.add((self.command, fault))
                if isinstance(fault, int):
                    return self.send(fault, {"Retry-After": "0"}, b"")
                if fault == "slow":
                    time.sleep(1.5)
                with closing(http.client.HTTPConnection(storage.address, timeout=20)) as connection:
                    connection.request(self.command, self.path, body, dict(self.headers))
                    reply = connection.getresponse()
                    length = int(reply.getheader("Content-Length", 0))
                    content = reply.read()
                if fault == "lost":
                    self.close_connection = True
                    return None
                headers = {name: value for name, value in reply.getheaders()
                           if name.lower() not in ("content-length", "connection", "date")}
                return self.send(reply.status, headers, content, length, half=fault == "half")

            def send(self, status, headers, content, length=0, half=False):
                self.send_response(status)
                for name, value in headers.items():
                    self.send_header(name, value)
                self.send_header("Content-Length", str(length))
                self.end_headers()
                self.wfile.write(content[:len(content) // 2] if half else content)
                self.close_connection = half

            do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = answer

        super().__init__(Handler)


def rows_of_newest(storage, path):
    """The rows of the backup, after a check of its whole file; none if there is no backup yet."""
    fetched = subprocess.run(
        ["curl", "-sS", "--aws-sigv4", "aws:amz:us-east-1:s3", "--user", "key:secret", "-w", "%{http_code}",
         "-o", str(path), f"http://{storage.address}/rq/db.gz"], stdout=subprocess.PIPE, check=True)
    if fetched.stdout != b"200":
        return set()
    path.write_bytes(gzip.decompress(path.read_bytes()))
    with closing(sqlite3.connect(path)) as database:
        assert database.execute("PRAGMA integrity_check").fetchall() == [("ok",)]
        tables = database.execute("SELECT count(*) FROM sqlite_schema WHERE name = 'written'")
        if tables.fetchone() == (0,):
            return set()
        return {key for key, in database.execute("SELECT key FROM written")}


def disturb(nodes, chance):
    leader = nodes.leader()
    kind = chance.choice(["kill", "pause", "hand over", "nothing"])
    if kind == "kill":
        leader.kill()
        time.sleep(chance.uniform(0, 1))
        leader.start()
    elif kind == "pause":
        leader.process.send_signal(signal.SIGSTOP)
        time.sleep(chance.uniform(0.5, 2))
        leader.process.send_signal(signal.SIGCONT)
    elif kind == "hand over":
        leader.client.send("POST", "/leader")


def run_round(home, chance):
    home.mkdir()
    storage = S3(home)
    unreliable = UnreliableStorage(storage, chance)
    place = storage.place()
    place["sub"]["endpoint"] = f"http://{unreliable.address}"
    flags = Backups(home).backup(place, interval=f"{INTERVAL}s")
    nodes = Nodes()
    try:
        for number in (1, 2, 3):
            join = ("-join", nodes[0].raft_address) if nodes else ()
            node = in_environment(Member(home / f"n{number}", "-node-id", str(number), *join, *FAST,
                                         *flags))
            node.start()
            nodes.append(node)
        nodes[0].client.must(TABLE)
        ledger = Ledger()
        seen = set()
        unreliable.fails = True
        end = time.monotonic() + SECONDS
        while time.monotonic() < end:
            writers = [Writers(node, ledger, f"{time.monotonic()}/{node.home.name}", plain, queued)
                       for node in nodes]
            disturb(nodes, chance)
            for each in writers:
                each.stop()
            newest = rows_of_newest(storage, home / "copy")
            assert seen <= newest, sorted(seen - newest)[:10]
            seen = newest
        unreliable.fails = False
        nodes.leader()
        acknowledged = set(ledger.acknowledged)
        # A retry after a failure may still wait, and this machine may be busy.
        eventually(lambda: acknowledged <= rows_of_newest(storage, home / "copy"), 10 * INTERVAL,
                   every=INTERVAL / 4)
        # That backup may be a former leader's, while this leader still waits for a retry.
        leader = nodes.leader()
        leader.client.must("INSERT INTO written(key) VALUES('next')")
        wait_until_stored(leader)
        # From here on, one interval is enough.
        leader.client.must("INSERT INTO written(key) VALUES('last')")
        eventually(lambda: "last" in rows_of_newest(storage, home / "copy"), 3 * INTERVAL, every=0.1)
        return unreliable.met
    finally:
        for node in nodes:
            node.kill()
            print(node.whole_log()[-3000:])
        unreliable.close()
        storage.stop()


def test_newest_backup_is_intact_and_complete(home):
    seed = new_seed()
    print(f"FAULT_SEED={seed}", flush=True)
    chance = random.Random(seed)
    met = set()
    for number in range(ROUNDS):
        print(f"round {number}", flush=True)
        met |= run_round(home / f"round{number}", chance)
    print(sorted(met, key=str))
    if ROUNDS > 10:  # every request failed in every way
        assert {("PUT", fault) for fault in FAULTS} <= met
