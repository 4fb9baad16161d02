"""A full queue, more work than can be done, and neighbours that mean harm."""

import os
import re
import socket
import subprocess
import sys
import threading
import time
from pathlib import Path

import pytest

from disk import MEBI
from load import OpenLoad
from node import eventually
from pause import STATEMENT, paused
from protocols.exposition import parse
from queues import ACCEPTED, BATCHES, HOLD, INSERT, LOG, MEMORY_ONLY, STEP, in_background, lines, run_threads
from waiting import overtaking_queued_write

# Longer, to see that nothing grows: QUEUE_OVERLOAD_SECONDS=60 pytest test_queue_pressure.py
OVERLOAD_SECONDS = float(os.environ.get("QUEUE_OVERLOAD_SECONDS", "5"))

FULL = "queue is full\n"


def waiting_for_room(node):
    return node.client.queue_report()["waiting_for_room"]


# Full by requests: what is accepted waits behind a statement that takes its time.

def test_full_queue_refuses_request_at_timeout(full):
    began = time.monotonic()
    with overtaking_queued_write(full, full.last_number):
        reply = full.client.queue([[INSERT, "late"]], timeout="200ms")
    assert time.monotonic() - began >= 0.2
    assert (reply.status, reply.text) == (503, FULL)
    assert reply.headers["Retry-After"] == "1"
    assert "X-Rqlite-Sequence-Number" not in reply.headers
    full.pause.close()
    full.client.queue("[]", "wait")
    assert lines(full.client)[1:] == full.accepted


@pytest.mark.parametrize("timeout", ["0", "-1s"])
def test_full_queue_refuses_request_without_timeout_at_once(full, timeout):
    for flags in ((), ("wait",)):
        reply = full.client.queue([[INSERT, "late"]], *flags, timeout=timeout)
        assert (reply.status, reply.text) == (503, FULL)


@pytest.mark.parametrize("timeout", ["30s", "2562047h"])
def test_full_queue_accepts_waiting_requests_when_space_is_free(full, timeout):
    last = full.client.queue_report()["accepted"]
    waiting = []
    for n in range(3):
        waiting.append(in_background(
            lambda n=n: full.new_client().queue([[INSERT, f"in {n}"]], *[["wait"], []][n % 2],
                                                timeout=timeout)))
        eventually(lambda n=n: waiting_for_room(full) == n + 1)
    full.pause.close()
    for n, (thread, replies) in enumerate(waiting):
        thread.join()
        assert re.fullmatch(ACCEPTED, replies[0].text)
        assert replies[0].number == last + (1 + n) * STEP
    full.client.queue("[]", "wait")
    assert lines(full.client)[1:] == [*full.accepted, "in 0", "in 1", "in 2"]


def test_refused_request_gets_no_sequence_number(full):
    last = full.client.queue_report()["accepted"]
    assert full.client.queue([[INSERT, "late"]], timeout="10ms").status == 503
    full.pause.close()
    assert full.client.queue("[]", "wait").number == last + STEP


@pytest.mark.parametrize("through", ["leader", "follower"])
def test_queue_accepts_beyond_its_capacity_while_another_write_runs(make_member, pause_library, through):
    leader = make_member("-extensions-path", str(pause_library))
    leader.start()
    follower = make_member("-extensions-path", str(pause_library), first=leader)
    follower.start()
    leader.client.must(LOG)
    client = (leader if through == "leader" else follower).client
    sent = [f"{n}/" + "x" * 1000 for n in range(2000)]
    with paused(leader):
        for line in sent:
            assert client.queue([[INSERT, line]], timeout="10s").status == 200
    client.queue("[]", "wait")
    assert lines(client)[1:] == sent


def test_slow_queued_write_holds_back_its_senders(start_pausable):
    node = start_pausable("-write-queue-capacity", "4", "-write-queue-batch-size", "1")
    running = node.data.with_suffix(".paused")
    running.touch()
    assert node.client.queue([[STATEMENT, str(running)]]).status == 200
    statuses = [node.client.queue([[INSERT, n]], timeout="1s").status for n in range(BATCHES + 4)]
    running.unlink()
    assert statuses == [200] * (BATCHES + 3) + [503]


# Full by bytes.

LIMIT = ("-write-queue-max-bytes", "1000")


def test_a_request_larger_than_the_queue_is_refused_at_once(start_queue):
    client = start_queue(*LIMIT).client
    before = client.queue([[INSERT, "x" * 500]], "wait").number
    for flags in ((), ("wait",), ("noleader",)):
        reply = client.queue([[INSERT, "y" * 1000]], *flags)
        assert (reply.status, reply.text) == (413, "the request is larger than the write queue\n")
        assert "X-Rqlite-Sequence-Number" not in reply.headers
    assert client.queue([[INSERT, "z" * 500]], "wait").number == before + STEP
    assert lines(client) == ["x" * 500, "z" * 500]


def test_full_queue_sends_batch_at_once(start_queue):
    client = start_queue("-write-queue-capacity", "4", *HOLD).client
    numbers = [client.queue([[INSERT, n]], timeout="5s").number for n in range(9)]
    assert numbers == list(range(numbers[0], numbers[0] + 9 * STEP, STEP))
    client.queue("[]", "wait")
    assert lines(client) == list(range(9))


def test_queue_full_by_bytes_sends_batch_at_once(start_queue):
    client = start_queue(*LIMIT, *HOLD).client
    for n in range(5):
        assert client.queue([[INSERT, f"{n}" * 600]], timeout="5s").status == 200
    client.queue("[]", "wait")
    assert lines(client) == [f"{n}" * 600 for n in range(5)]


# Who waits for room, on a node that can store nothing.

@pytest.fixture
def stuck(start_stuck):
    stuck = start_stuck(*MEMORY_ONLY, "-write-queue-max-bytes", "250000",
                        "-write-queue-batch-size", "1")
    stuck.fill_queue()
    return stuck


LARGE = "z" * 50_000


def test_queue_full_by_bytes_refuses_request(stuck):
    assert stuck.client.queue_report()["depth"] < 10
    began = time.monotonic()
    with overtaking_queued_write(stuck.node, stuck.numbers[-1]):
        reply = stuck.client.queue([[INSERT, LARGE]], timeout="200ms")
    assert time.monotonic() - began >= 0.2
    assert reply.status == 503 and reply.text.startswith("queue is full: disk is full")
    assert reply.headers["Retry-After"] == "1"
    assert stuck.accept("small")  # for which there is room
    assert stuck.client.queue_report()["bytes"] <= 250_000
    stuck.release()
    assert lines(stuck.client) == stuck.lines


def test_full_queue_does_not_delay_other_requests(stuck):
    with stuck.send(LARGE):
        assert stuck.client.query(["SELECT count(*) FROM log"], level="none").status == 200
        assert stuck.client.queue('[["INSERT').status == 400
        assert stuck.client.queue(["PRAGMA journal_mode=DELETE"]).status == 200
        # All that before there was room for the one before them.
        assert stuck.waiting_for_room() == 1


def test_only_much_smaller_requests_pass_those_that_wait_for_full_queue(stuck):
    with stuck.send(LARGE), stuck.send(LARGE[1:]), stuck.send(LARGE[2:], "wait"):
        assert stuck.accept("small")
        stuck.release()
    assert lines(stuck.client) == [*stuck.lines, LARGE, LARGE[1:], LARGE[2:]]


@pytest.mark.parametrize("flags", [(), ("wait",)], ids=["queue", "wait"])
def test_disconnect_while_waiting_for_full_queue_writes_nothing(stuck, flags):
    before = stuck.client.queue_report()["accepted"]
    free_bytes = 250_000 - stuck.client.queue_report()["bytes"]
    gone = [stuck.send("z" * (free_bytes + 100), *flags) for _ in range(5)]
    fitting = "y" * (free_bytes - 100)  # and too long to pass them
    with stuck.send(fitting) as behind:
        for each in gone:
            each.close()
        # It does not wait for them any more, although nothing has left the queue.
        assert behind.recv(1000).startswith(b"HTTP/1.1 200 OK\r\n")
    assert stuck.waiting_for_room() == 0
    assert stuck.client.queue_report()["accepted"] == before + STEP
    stuck.release()
    assert lines(stuck.client) == [*stuck.lines, fitting]


def test_disconnect_after_acceptance_keeps_write(stuck):
    before = stuck.client.queue_report()["accepted"]
    with stuck.send_only("small", "wait"):
        eventually(lambda: stuck.client.queue_report()["accepted"] == before + STEP)
    assert stuck.client.queue_report()["accepted"] == before + STEP
    stuck.release()
    assert lines(stuck.client) == [*stuck.lines, "small"]


def test_half_closed_connection_counts_as_disconnect(stuck):
    with stuck.send(LARGE) as half_closed:
        half_closed.shutdown(socket.SHUT_WR)
        eventually(lambda: stuck.waiting_for_room() == 0)
    stuck.release()
    assert lines(stuck.client) == stuck.lines


@pytest.mark.needs_idle_machine
def test_many_requests_waiting_for_full_queue_are_refused_at_their_timeout(stuck):
    def write():
        client = stuck.node.new_client()
        began = time.monotonic()
        reply = client.queue([[INSERT, LARGE]], timeout="500ms")
        assert reply.status == 503 and reply.text.startswith("queue is full: disk is full")
        assert time.monotonic() - began >= 0.5

    with overtaking_queued_write(stuck.node, stuck.numbers[-1]):
        run_threads(*[write] * 100)
    stuck.release()
    assert lines(stuck.client) == stuck.lines


# Many clients.

@pytest.mark.slow
def test_queue_keeps_order_of_each_client(start_queue):
    node = start_queue("-write-queue-capacity", "32", "-write-queue-batch-size", "8")
    numbered = {}

    def write(writer):
        client = node.new_client()
        for n in range(40):
            line = f"{writer}/{n}"
            reply = client.queue([[INSERT, line]], *(["wait"] if n % 7 == 0 else []))
            numbered[reply.number] = line

    run_threads(*(lambda writer=writer: write(writer) for writer in range(64)))
    node.client.queue("[]", "wait")
    assert sorted(numbered) == list(range(min(numbered), min(numbered) + 64 * 40 * STEP, STEP))
    stored = lines(node.client)
    assert stored == [line for _, line in sorted(numbered.items())]
    for writer in range(64):
        own = [int(line.split("/")[1]) for line in stored if line.startswith(f"{writer}/")]
        assert own == list(range(40))


# A neighbour that means harm.

class Hostile:
    """A process of its own, so that it does not take time away from the others."""

    def __init__(self, node):
        self._process = subprocess.Popen(
            [sys.executable, Path(__file__).with_name("hostile.py"), str(node.port)],
            env={"PYTHONPATH": str(Path(__file__).parents[2] / "support")})

    def __enter__(self):
        return self

    def __exit__(self, *_):
        assert self._process.poll() is None, "it gave up"
        self._process.kill()
        self._process.wait()


def figures(node):
    """What requests of the queue cost: entries of the log, batches, tries."""
    seen = parse(node.client.send("GET", "/metrics").text)
    refused = seen["rqlite_queue_refused_requests_total"]
    return {"entries": seen["rqlite_raft_last_log_index"].value(),
            "batches": seen["rqlite_queue_batches_total"].value(),
            "requests": seen["rqlite_queue_requests_total"].value(),
            "resends": seen["rqlite_queue_resends_total"].value(),
            "no room": refused.value(reason="full")}


# A batch of its requests and others', in the middle of which each is. All but the malformed one.
MIXED = [["SELECT no_such_function()"], [[INSERT, "before"]], ["BEGIN", [INSERT, "mess"]],
         [[INSERT, "between"]], ["INSERT INTO ghosts VALUES(1)"] * 5,
         ["INSERT INTO log(id, line) VALUES(0, 'hostile')"], [[INSERT, "behind"]]]


def test_failed_statement_causes_no_batch_retry(start_queue):
    node = start_queue(*HOLD)
    node.client.must("INSERT INTO log(id, line) VALUES(0, 'first')")
    before = figures(node)
    for body in MIXED:
        assert node.client.queue(body).status == 200
    assert node.client.queue([[INSERT, "last"]], "wait").results == []
    after = figures(node)
    assert {key: after[key] - before[key] for key in after} == {
        "entries": 1, "batches": 1, "requests": len(MIXED) + 1, "resends": 0, "no room": 0}
    assert lines(node.client) == ["first", "before", "between", "behind", "last"]


@pytest.mark.slow
def test_failing_requests_of_one_client_do_not_affect_others(start_queue):
    node = start_queue("-write-queue-max-bytes", "100000")
    node.client.must("INSERT INTO log(id, line) VALUES(0, 'first')")
    before = figures(node)
    written = [[] for _ in range(4)]

    def write(writer):
        client = node.new_client()
        own = written[writer]
        # Until both have done enough beside each other.
        while len(own) < 100 or client.queue_report()["failed_requests"] < 200:
            own.append(f"{writer}/{len(own)}")
            assert client.queue([[INSERT, own[-1]]], "wait").results == []

    def spent():
        return {key: each - before[key] for key, each in figures(node).items()}

    with Hostile(node):
        eventually(lambda: node.client.queue_report()["failed_requests"] > 0)
        run_threads(*(lambda writer=writer: write(writer) for writer in range(4)))
    # Each batch is an entry of the log, whatever is in it. (The last one may be on its way.)
    eventually(lambda: spent()["entries"] == spent()["batches"])
    assert (spent()["resends"], spent()["no room"]) == (0, 0)
    stored = lines(node.client)
    for writer, own in enumerate(written):
        assert [line for line in stored if line.startswith(f"{writer}/")] == own
    assert len(stored) == 1 + sum(map(len, written))


# More work than can be done.

# Takes ten milliseconds or so, so that a Python program can ask for more than the node can do.
HEAVY = ("INSERT INTO log(line) SELECT ? FROM (WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL "
         "SELECT i+1 FROM n WHERE i < 20000) SELECT count(*) FROM n)")


def requests_a_second(node, count=60):
    began = time.monotonic()
    for n in range(count):
        node.client.queue([[HEAVY, f"measured {n}"]])
    node.client.queue("[]", "wait")
    return count / (time.monotonic() - began)


class Watch:
    """Notes the most memory that the node has in use."""

    def __init__(self, node):
        self._node = node
        self._stopping = threading.Event()
        self.most = 0
        self._thread = threading.Thread(target=self._run)
        self._thread.start()

    def _run(self):
        while not self._stopping.wait(0.02):
            self.most = max(self.most, self._node.resident_bytes())

    def stop(self):
        self._stopping.set()
        self._thread.join()
        return self.most


def overload(node):
    """The answers to more than the node can do. How much that is depends on what else the machine
    does, so it gets ever more until a third is refused."""
    rate = 4 * requests_a_second(node)
    while True:
        load = OpenLoad(node, rate, timeout=500, sql=HEAVY)
        load.run(OVERLOAD_SECONDS)
        if sum(each.status == 503 for each in load.answers) > len(load.answers) / 3:
            return load.answers
        rate *= 2
        assert rate < 100_000, "it cannot be given too much"
        node.client.must("DELETE FROM log")  # lines have the same names again


@pytest.mark.slow
def test_overload_is_refused_and_loses_no_accepted_write(start_queue):
    node = start_queue("-write-queue-capacity", "16")
    requests_a_second(node)
    before = node.resident_bytes()
    watch = Watch(node)
    answers = overload(node)
    report = node.client.queue_report()
    memory = watch.stop() - before

    # What is left to do is what may wait, and be on its way: no backlog.
    assert report["waiting_for_room"] == 0
    assert report["depth"] <= 16 and report["in_flight"] <= BATCHES * 16
    assert node.client.queue([["INSERT INTO log(line) VALUES('after')"]], "wait").status == 200

    refused = [each for each in answers if each.status == 503]
    accepted = [each for each in answers if each.status == 200]
    assert len(refused) + len(accepted) == len(answers)
    assert all(each.headers["Retry-After"] == "1" for each in refused)
    assert all("X-Rqlite-Sequence-Number" in each.headers for each in accepted)
    assert memory < 32 * MEBI
    stored = [line for line in lines(node.client) if line.isdecimal()]
    assert len(set(stored)) == len(stored)
    assert set(stored) == {each.line for each in accepted}
