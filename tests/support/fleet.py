"""The files of examples/fleet on three nodes, their devices, and an owner who enters the guide's commands."""

import hashlib
import json
import random
import shutil
import threading
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from zoneinfo import ZoneInfo

from clock import Clock
from devices import EXAMPLE, READINGS_GUIDE, blocks, sender
from guards import basic
from guides import bash_in
from members import CALM, Member, Nodes
from node import eventually
from rollups import DAY, Ledger

TIMEOUT = 120
ZONE = ZoneInfo("Europe/Berlin")
COLUMNS = ("time", "celsius", "humidity")


class WatchedSender(sender.Sender):
    """Tries the nodes in the given order, and notes why its requests have failed."""

    def __init__(self, failures, urls, *files):
        super().__init__(urls, *files)
        self.buffer._file._database.execute("PRAGMA synchronous = OFF")
        self.client._nodes.urls = urls
        post = self.buffer._post

        def watched(*arguments):
            try:
                return post(*arguments)
            except sender.Error as error:
                failures.append(str(error))
                raise

        self.buffer._post = watched


class Device:
    """One thread at a time may use it. Its sender starts anew for each call, as after a deep sleep."""

    def __init__(self, fleet, name):
        self.fleet, self.name = fleet, name
        self.chance = random.Random(f"{fleet.seed} {name}")
        self.token, self.buffer = (fleet.home / "devices" / (name + end) for end in (".token", ".buffer"))
        self.measured = {}  # for each day, the rows that the table must have
        self.failures = []
        self.time = fleet.now()
        self.renew_token()

    def renew_token(self):
        self.fleet.enter(blocks("Add a device")[0].replace("sensor-17", self.name))
        (self.fleet.folder / self.token.name).replace(self.token)

    def measure(self, count=1, column="celsius"):
        """Readings of a sensor that sometimes fails, and often has the same value twice in a second.
        They may be late, and its clock may be a little ahead, or far off."""
        self.time = self.fleet.now() + self.chance.choice([0, 0, -7200, -7200, -5 * DAY, -400 * DAY, 9 * DAY])
        readings = []
        for _ in range(count):
            self.time += self.chance.choice([0, 1, 60])
            readings.append({"time": self.time, column: self.chance.choice([None, -3, 21.5, 21.625])})
        return readings

    def expect(self, readings):
        rows = self.measured.setdefault(self.fleet.today, Counter())
        rows.update((self.name, *map(each.get, COLUMNS)) for each in readings)

    def try_to_send(self, readings=(), through=None):
        """Whether its buffer is empty afterwards."""
        urls = through or [f"http://{node.address}" for node in self.fleet.nodes]
        program = WatchedSender(self.failures, self.chance.sample(urls, len(urls)), self.token, self.buffer)
        with closing(program.buffer):
            program.add(*readings)
            return program.flush()

    def send(self, readings, through=None):
        """The same, for readings that must be stored in the end."""
        self.expect(readings)
        return self.try_to_send(readings, through)

    def empty_buffer(self):
        eventually(self.try_to_send, TIMEOUT)

    def is_refused(self, status):
        return f"status {status}" in self.failures[-1]


class Fleet:
    """`folder` is the owner's copy of the example. All nodes read their files there, and share a clock."""

    def __init__(self, cleanup, home, seed, flags=(), disks=None):
        print(f"FAULT_SEED={seed}")
        self.home, self.folder, self.seed = home, home / "fleet", seed
        self.today = 0
        self.days_kept = 30
        self.devices = {}
        self.ledger = Ledger(ZONE)
        shutil.copytree(EXAMPLE, self.folder)
        (home / "devices").mkdir()
        self.clock = cleanup.enter_context(closing(Clock(home / "clock")))
        self.enter = cleanup.enter_context(bash_in(self.folder))
        flags = ("-config", "rqlited.conf", "-time-zone", ZONE.key, *CALM, *flags)
        self.nodes = Nodes(Member(home / f"node{name}", "-node-id", name, *flags) for name in "123")
        create_credentials, create_schema = blocks("Set up the cluster")
        self.enter(f"export {' '.join(self.clock.prefix()[1:])} RQLITE_HOST=http://{self.nodes[0].address}\n")
        self.enter(create_credentials)
        self.owner = basic(*self.enter("echo $RQLITE_USER\n").strip().split(":"))
        for number, node in enumerate(self.nodes):
            node.wrapper = ["env", "-C", self.folder, *self.clock.prefix()]
            if number > 0:
                node.flags += ("-join", self.nodes[0].raft_address)
            if disks:
                node.data = disks[number] / "data"
            cleanup.callback(lambda node=node: print(f"--- {node.address}\n{node.whole_log()[-5000:]}"))
            cleanup.callback(node.kill)
            node.start()
            eventually(lambda: self.status(node, "history.recording") is True, TIMEOUT)
        self.enter(create_schema + blocks("Add the rollups", READINGS_GUIDE)[0])

    def device(self, number):
        if number not in self.devices:
            self.devices[number] = Device(self, f"sensor-{number}")
        return self.devices[number]

    # What the owner sees.

    def ask(self, node, method, path, body=None):
        with closing(node.new_client(TIMEOUT)) as client:
            reply = client.send(method, path, body, self.owner)
        assert reply.status == 200, reply.text
        return reply

    def status(self, node, key):
        return self.ask(node, "GET", f"/status?key={key}").json

    def rows(self, sql, node=None, level="linearizable"):
        [result] = self.ask(node or self.nodes[0], "POST", f"/db/query?level={level}", [sql]).results
        assert "error" not in result, result
        return result.get("values", [])

    def leader(self):
        def find():
            return [node for node in self.nodes.living() if self.status(node, "store.raft.state") == "Leader"]

        return eventually(find, TIMEOUT)[0]

    def drain(self):
        for node in self.nodes:
            self.ask(node, "POST", f"/db/execute?queue&wait&timeout={TIMEOUT}s", [])

    def letters(self):
        """How many dead letters each user has, once the nodes have run what they have accepted."""
        self.drain()
        return Counter(json.loads(line)["user"] for node in self.nodes
                       for line in self.ask(node, "GET", "/db/queue/failed").text.splitlines())

    # What the owner does.

    def add_entry(self, entry):
        path, edited = self.folder / "users.json", self.folder / "users.new"
        edited.write_text(json.dumps([*json.loads(path.read_text()), entry]))
        edited.replace(path)
        self.await_reload(path.name)

    def await_reload(self, name):
        digest = hashlib.sha256((self.folder / name).read_bytes()).hexdigest()
        for node in self.nodes:
            eventually(lambda: digest in json.dumps(self.status(node, "reloaded_files")), TIMEOUT)

    # Time.

    def now(self):
        return int(time.time() + self.clock.seconds)

    def pass_days(self, days):
        """It adds some minutes, so that no row is within seconds of expiring."""
        self.drain()
        self.ledger.note_new_rows(self.rows)
        self.clock.jump(days * DAY + 600)
        self.today += days
        self.forget_expired()

    def forget_expired(self):
        for each in self.devices.values():
            each.measured = {day: rows for day, rows in each.measured.items()
                             if self.today - day < self.days_kept}

    @contextmanager
    def traffic(self, devices, may_fail=False):
        """These devices send throughout the block. It gets a function that waits for their next round."""
        done, rounds = threading.Event(), []

        def send():
            while not done.wait(0.1):
                for each in devices:
                    each.send(each.measure(each.chance.randint(1, 5)))
                rounds.append(None)

        def await_round():
            wanted = len(rounds) + 2  # the first may have begun already
            eventually(lambda: len(rounds) >= wanted or sending.done(), 3 * TIMEOUT)

        with ThreadPoolExecutor(1) as pool:
            sending = pool.submit(send)
            try:
                yield await_round
                await_round()
            finally:
                done.set()
            sending.result()
        for each in devices:
            each.empty_buffer()
            assert may_fail or not each.failures, each.name
            each.failures.clear()

    # The check.

    def check(self, nodes=None):
        """The stored rows are the measured ones that have not expired, and there are no dead letters.
        The rollups sum all rows that were ever stored."""
        assert not self.letters()
        self.ledger.note_new_rows(self.rows)
        overdue = f"SELECT 1 FROM readings WHERE at < unixepoch() - {self.days_kept * DAY} LIMIT 1"
        eventually(lambda: not self.rows(overdue), TIMEOUT)
        # A follower may have answered that, and applied the job's write before the leader has.
        self.drain()
        measured = Counter()
        for each in self.devices.values():
            for rows in each.measured.values():
                measured.update(rows)
        assert measured
        has_humidity = ["humidity"] in self.rows("SELECT name FROM pragma_table_info('readings')")
        everything = f"SELECT device, time, celsius, {'humidity' if has_humidity else 'NULL'} FROM readings"
        index = self.status(self.leader(), "store.raft.applied_index")
        for node in nodes or self.nodes:
            eventually(lambda: self.status(node, "store.raft.applied_index") >= index, TIMEOUT)
            stored = Counter(map(tuple, self.rows(everything, node, "none")))
            missing, surplus = list((measured - stored).elements()), list((stored - measured).elements())
            assert (len(missing), len(surplus)) == (0, 0), f"day {self.today}: {missing[:3]}, {surplus[:3]}"
            self.ledger.check(lambda sql: self.rows(sql, node, "none"))
