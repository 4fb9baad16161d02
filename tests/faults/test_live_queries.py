"""Live queries under faults: events show committed states in the log's order, and the last one arrives.

A state is the numbers in one table. Writes and loads bring a new highest number, and an undo removes a
lower one, so no state occurs twice. There is one writer, which therefore knows the log's order.
"""

import collections
import contextlib
import http.client
import itertools
import random
import sqlite3
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import pytest

import faults
from cluster import Cluster, Member
from protocols.events import Events, Unavailable
from fault_run import SECONDS, new_seed
from network import Bridge
from node import eventually

SCHEMA = ["CREATE TABLE numbers(n INTEGER PRIMARY KEY)",
          "CREATE TABLE copies(n INTEGER PRIMARY KEY)",
          "CREATE TRIGGER copy AFTER INSERT ON numbers BEGIN INSERT INTO copies VALUES(new.n); END",
          "CREATE VIEW copied AS SELECT n FROM copies"]
# A duplicate has no effect, however late it arrives.
APPEND = "INSERT INTO numbers SELECT ?1 WHERE (SELECT max(n) FROM numbers) = ?1 - 1"
# The second statement leaves time for a write between the others.
QUERIES = ("SELECT n FROM numbers ORDER BY n",
           "WITH c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c LIMIT 10000) SELECT count(*) FROM c",
           "SELECT n FROM copied ORDER BY n")
FAULTS = [faults.kill, faults.kill_most, faults.kill_leader, faults.isolate_leader, faults.split,
          faults.deafen]
TIMEOUT = 60

State = tuple[int, ...]


def state_in(result: dict[str, Any]) -> State:
    return tuple(n for [n] in result["values"])


def next_state(stream: Events) -> State | None:
    """None at the end of the stream."""
    while (event := stream.next()) is not None:
        if "timeout" in str(event):
            continue  # on a busy machine, any run may exceed its second
        assert "error" not in str(event), event
        numbers, _, copies = map(state_in, event["results"])
        assert numbers == copies, "the statements saw different states"
        return numbers
    return None


class Writer:
    """Each change returns when its outcome is known. `states` lists all committed states, in order."""

    def __init__(self, cluster: Cluster, seed: int) -> None:
        self.members = list(cluster)  # those that it uses
        self.states: list[State] = [(0,)]
        self.done: collections.Counter[str] = collections.Counter()
        self._chance = random.Random(seed)
        self._indexes: dict[int, int] = {}  # of the writes that added these numbers
        cluster.leader(TIMEOUT).client.must(*SCHEMA, "INSERT INTO numbers VALUES(0)")

    def run_until(self, stop: threading.Event) -> None:
        changes = [self.write, self.queue, self.roll_back, self.undo, self.load]
        while not stop.wait(self._chance.uniform(0, 0.02)):
            self._chance.choices(changes, [20, 6, 4, 2, 1])[0]()

    def write(self) -> None:
        number = self.states[-1][-1] + 1
        reply = eventually(lambda: self._post("/db/execute?raft_index", [[APPEND, number]]), TIMEOUT)
        if reply["results"][0].get("rows_affected"):
            self._indexes[number] = reply["raft_index"]
        self._note("write", (*self.states[-1], number))

    def queue(self) -> None:
        first = self.states[-1][-1] + 1
        numbers = range(first, first + self._chance.randint(1, 8))

        def send_all() -> bool:
            member = self._chance.choice(self.members)
            return all(self._post("/db/execute?queue" + "&wait" * (n == numbers[-1]), [[APPEND, n]], member)
                       for n in numbers)

        eventually(send_all, TIMEOUT)
        for number in numbers:
            self._note("queue", (*self.states[-1], number))

    def roll_back(self) -> None:
        self._post("/db/execute?transaction", ["INSERT INTO numbers VALUES(-1)"] * 2)

    def undo(self) -> None:
        self.write()
        number = self.states[-1][-1]
        self.write()
        if number in self._indexes:
            self._attempt("undo", f"/db/undo/{self._indexes[number]}", b"",
                          tuple(n for n in self.states[-1] if n != number))

    def load(self) -> None:
        number = self.states[-1][-1] + 1
        with contextlib.closing(sqlite3.connect(":memory:")) as database:
            database.executescript(";".join([*SCHEMA, f"INSERT INTO numbers VALUES({number})"]))
            self._attempt("load", "/db/load", database.serialize(), (number,))

    def _attempt(self, kind: str, path: str, body: bytes, state: State) -> None:
        """Sends it once, and only to the leader: a forwarded request might arrive after later ones."""
        leader, _ = self._read()
        leader.ask("POST", f"{path}?redirect", body, TIMEOUT)
        _, found = self._read()
        assert found in (self.states[-1], state)
        if found == state:
            self._note(kind, state)

    def _read(self) -> tuple[Member, State]:
        """The leader, and its state after all earlier log entries."""
        def read() -> tuple[Member, State] | None:
            member = self._chance.choice(self.members)
            reply = self._post("/db/query?level=strong&redirect", QUERIES[:1], member)
            return (member, state_in(reply["results"][0])) if reply else None

        found: tuple[Member, State] = eventually(read, TIMEOUT)
        return found

    def _post(self, path: str, body: object, member: Member | None = None) -> Any:
        """The response, or None unless it is a success."""
        reply = (member or self._chance.choice(self.members)).ask("POST", path, body)
        return reply.json if reply and reply.status == 200 and "error" not in reply.text else None

    def _note(self, kind: str, state: State) -> None:
        self.states.append(state)
        self.done[kind] += 1


class Watcher:
    """Reconnects to any of `members` when its stream ends, or has brought `events_max` events."""

    def __init__(self, writer: Writer, members: list[Member], events_max: int | None, seed: int) -> None:
        # For each event: its node, the writer's position when the stream was opened, and its state.
        self.events: list[tuple[str, int, State]] = []
        self._writer = writer
        self._members = members
        self._events_max = events_max
        self._chance = random.Random(seed)

    def run_until(self, stop: threading.Event) -> None:
        while not stop.wait(0.02):
            member = self._chance.choice(self._members)
            committed = len(self._writer.states) - 1
            with (contextlib.suppress(ConnectionError, http.client.HTTPException, Unavailable),
                  Events(member.address, *QUERIES) as stream):
                for state in itertools.islice(iter(lambda: next_state(stream), None), self._events_max):
                    self.events.append((member.id, committed, state))

    def is_current(self) -> bool:
        return bool(self.events) and self.events[-1][2] == self._writer.states[-1]

    def check(self) -> None:
        positions = {state: position for position, state in enumerate(self._writer.states)}
        previous = 0
        for node, committed, state in self.events:
            assert state in positions, f"{node} sent a state that was never committed"
            assert positions[state] >= previous, f"{node} went back"
            assert positions[state] >= committed, f"{node} did not catch up for a new stream"
            previous = positions[state]


@contextlib.contextmanager
def running(*clients: Writer | Watcher, interrupt: Callable[[], object] = lambda: None) -> Iterator[None]:
    """Gives each a thread. `interrupt` ends what they wait for. Raises what a client has raised."""
    stop = threading.Event()
    with ThreadPoolExecutor(len(clients)) as pool:
        runs = [pool.submit(client.run_until, stop) for client in clients]
        try:
            yield
        finally:
            stop.set()
            interrupt()
            for run in runs:
                run.result()


def kill_all(cluster: Cluster) -> None:
    for member in cluster:
        member.kill()


@pytest.fixture
def cluster(make_network: Callable[..., Bridge], make_cluster: Callable[..., Cluster]) -> Iterator[Cluster]:
    cluster = make_cluster(3, network=make_network(Bridge, 3))
    cluster.start()
    yield cluster
    print(cluster.log())


def test_events_show_committed_states_in_order_up_to_the_last(cluster: Cluster) -> None:
    seed = new_seed()
    print(f"FAULT_SEED={seed}")
    chance = random.Random(seed)
    writer = Writer(cluster, seed)
    watchers = [Watcher(writer, [member], None, seed) for member in cluster]
    # Those that leave after one event would start runs all the time, and so hide a missed write.
    watchers += [Watcher(writer, list(cluster), events_max, chance.getrandbits(32))
                 for events_max in (2, 2, 3, 5, None)]

    def await_last_state() -> None:
        eventually(lambda: all(watcher.is_current() for watcher in watchers), TIMEOUT)

    with running(*watchers, interrupt=lambda: kill_all(cluster)):
        for _ in range(max(1, round(SECONDS / 20))):
            for fault in chance.sample(FAULTS, len(FAULTS)):
                with running(writer):
                    time.sleep(chance.uniform(0.3, 0.8))
                    cluster.note(fault(cluster, chance))
                    time.sleep(chance.uniform(0.5, 2.5))
                    cluster.heal()
                    cluster.wait_until_whole(TIMEOUT)
                await_last_state()
        for change in writer.write, writer.queue, writer.undo, writer.load:
            before = writer.done[change.__name__]
            deadline = time.monotonic() + TIMEOUT
            while writer.done[change.__name__] == before:
                assert time.monotonic() < deadline, f"no {change.__name__} succeeds"
                change()
            await_last_state()
    print(f"{dict(writer.done)}; events: {[len(watcher.events) for watcher in watchers]}")
    for watcher in watchers:
        watcher.check()


def received_snapshot_bytes(member: Member) -> float:
    metrics = member.client.send("GET", "/metrics").text
    return float(metrics.split('\nrqlite_snapshot_transfer_bytes_total{direction="in"}')[1].split()[0])


def test_cut_off_node_keeps_only_streams_of_level_none_which_then_show_a_snapshot(cluster: Cluster) -> None:
    writer = Writer(cluster, new_seed())
    cut_off = cluster.leader(TIMEOUT)
    writer.members.remove(cut_off)
    with contextlib.ExitStack() as streams:
        def watch(member: Member, *flags: str) -> Events:
            return streams.enter_context(Events(member.address, *QUERIES, flags=flags))

        # Comments keep a stream from timing out, so only this ends the wait for a missing event.
        watchdog = threading.Timer(3 * TIMEOUT, kill_all, [cluster])
        watchdog.start()
        streams.callback(watchdog.cancel)
        strict, lenient, other = watch(cut_off), watch(cut_off, "level=none"), watch(writer.members[0])
        assert next_state(strict) == next_state(lenient) == next_state(other) == (0,)
        received = received_snapshot_bytes(cut_off)
        cluster.network.isolate(cut_off.number)
        # It may append this to its log, but can never commit it.
        cut_off.ask("POST", "/db/execute?redirect", ["INSERT INTO numbers VALUES(-1)"])
        for _ in range(10):
            writer.write()
        while (state := next_state(other)) != writer.states[-1]:
            assert state in writer.states, "an election must not end a stream"

        with pytest.raises(Unavailable):
            next_state(watch(cut_off))
        with pytest.raises(Unavailable):
            next_state(strict)
        assert strict.next() is None
        assert next_state(watch(cut_off, "level=none")) == (0,)

        for member in writer.members:
            assert member.client.send("POST", "/snapshot?trailing_logs=1").status == 200
        cluster.heal()
        while (state := next_state(lenient)) != writer.states[-1]:
            assert state in writer.states
        assert received_snapshot_bytes(cut_off) > received
        writer.write()
        assert next_state(lenient) == writer.states[-1]
