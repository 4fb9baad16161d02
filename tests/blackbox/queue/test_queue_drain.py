"""A clean stop: what was accepted is stored, what comes now is refused, and it has an end."""

import http.client
import json
import re
import signal
import socket
import time
from contextlib import closing

import pytest

from members import INSERT as TRIO_INSERT
from node import HOST, eventually
from pause import paused
from queues import ACCEPTED, BATCHES, HOLD, INSERT, MEMORY_ONLY, STEP, in_background, lines

BOTH_SIGNALS = pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGINT],
                                       ids=["SIGTERM", "SIGINT"])


def request_bytes(body, path="/db/execute?queue"):
    return (f"POST {path} HTTP/1.1\r\nHost: a\r\nContent-Length: {len(body)}\r\n\r\n"
            f"{body}").encode()


def await_stopping(node):
    eventually(lambda: node.client.queue(["SELECT 1"]).status == 503)


def read_refusal(connection):
    """Up to the end of the body's first line. A node that stops may keep the connection open."""
    answer = b""
    while b"\n" not in answer.partition(b"\r\n\r\n")[2] and (part := connection.recv(65536)):
        answer += part
    return answer


def said_of(node, line):
    """How many requests a line of the log is about, and the first and last number."""
    said = re.findall(rf"^\[rqlited\] \S+ \S+ {line}$", node.log(), re.M)
    assert len(said) <= 1
    return [int(number) for number in said[0]] if said else None


def left_behind(node):
    """Of what the log says that it could not be stored."""
    return said_of(node, r"(\d+) queued requests could not be stored, numbers (\d+) to (\d+)")


def left_in_doubt(node):
    """Of what the log says that it may be stored."""
    return said_of(node, r"the outcome of (\d+) queued requests is unknown, "
                         r"numbers (\d+) to (\d+): ask for them by number once there is a leader "
                         r"again")


# What was accepted is stored.

@BOTH_SIGNALS
def test_stop_stores_accepted_writes(start_queue, number):
    node = start_queue(*HOLD)
    for n in range(500):
        assert node.client.queue([[INSERT, n]]).status == 200
    assert node.client.queue_report()["depth"] == 500
    node.signal(number)
    assert node.wait() == 0
    assert left_behind(node) is None
    node.start()
    assert lines(node.client) == list(range(500))


@BOTH_SIGNALS
def test_stop_stores_batches_in_flight_and_waiting_writes(start_pausable, number):
    node = start_pausable("-write-queue-batch-size", "1")
    with paused(node):
        accepted = [node.client.queue([[INSERT, n]]).number for n in range(BATCHES + 100)]
        report = node.client.queue_report()
        assert (report["in_flight"], report["depth"]) == (BATCHES, 100)
        node.signal(number)
    assert node.wait() == 0
    node.start()
    assert lines(node.client)[1:] == list(range(BATCHES + 100))
    assert {node.client.state(each) for each in accepted} == {"applied"}


def test_stop_with_empty_queue_does_not_wait_for_drain_timeout(start_queue):
    node = start_queue("-write-queue-drain-timeout", "1h")
    node.client.queue([[INSERT, "a"]], "wait")
    assert node.stop() == 0


def test_state_of_writes_stored_by_stop_is_known_after_restart(start_queue):
    node = start_queue(*HOLD)
    applied = node.client.queue([[INSERT, "a"]]).number
    failed = node.client.queue(["INSERT INTO ghosts VALUES(1)"]).number
    assert node.stop() == 0
    node.start()
    assert node.client.state(applied) == "applied"
    assert node.client.ask(failed).json["results"] == [{"error": "no such table: ghosts"}]


def test_stop_answers_waiting_clients(start_pausable):
    node = start_pausable()
    with paused(node):
        waiting, replies = in_background(
            lambda: node.new_client().queue([[INSERT, "a"]], "wait"))
        eventually(lambda: node.client.queue_report()["in_flight"] == 1)
        number = node.client.queue_report()["accepted"]
        asking = http.client.HTTPConnection(HOST, node.port, timeout=60)
        asking.request("GET", f"/db/queue?wait&sequence_number={number}")
        node.signal(signal.SIGTERM)
        await_stopping(node)
    with closing(asking):
        assert json.load(asking.getresponse()) == {"sequence_number": number, "state": "applied"}
    assert node.wait() == 0
    waiting.join()
    assert re.fullmatch(ACCEPTED, replies[0].text)
    node.start()
    eventually(lambda: lines(node.client)[-1:] == ["a"])


# What comes now is refused.

def test_stop_refuses_clients_waiting_for_full_queue(full):
    waiting, replies = in_background(
        lambda: full.new_client().queue([[INSERT, "no room"]], "wait"))
    eventually(lambda: full.client.queue_report()["waiting_for_room"] == 1)
    full.signal(signal.SIGTERM)
    waiting.join()
    assert (replies[0].status, replies[0].text) == (503, "shutting down\n")
    assert replies[0].headers["Retry-After"] == "1"
    assert full.process.poll() is None  # what was accepted is still to be stored
    full.pause.close()
    assert full.wait() == 0
    full.start()
    assert lines(full.client)[1:] == full.accepted


@pytest.mark.parametrize("flags", ["queue", "queue&wait"])
def test_request_received_during_stop_is_refused(start_pausable, flags):
    node = start_pausable()
    request = request_bytes('[["INSERT INTO log(line) VALUES(?)", "late"]]',
                            f"/db/execute?{flags}")
    with node.connect() as connection, paused(node):
        connection.sendall(request[:60])
        node.client.queue([[INSERT, "a"]])
        node.signal(signal.SIGTERM)
        await_stopping(node)
        connection.sendall(request[60:])
        answer = read_refusal(connection)
    assert answer.startswith(b"HTTP/1.1 503 ")
    assert b"\r\nRetry-After: 1\r\n" in answer
    assert answer.endswith(b"\r\n\r\nshutting down\n")
    assert node.wait() == 0
    node.start()
    assert lines(node.client)[1:] == ["a"]


def test_new_connection_during_stop_is_refused(start_pausable):
    node = start_pausable()
    with paused(node):
        node.client.queue([[INSERT, "a"]])
        node.signal(signal.SIGTERM)
        await_stopping(node)
        with socket.create_connection((HOST, node.port)) as connection:
            connection.sendall(request_bytes('[["INSERT INTO log(line) VALUES(?)", "late"]]'))
            answer = read_refusal(connection)
    assert answer.startswith(b"HTTP/1.1 503 ")
    assert b"\r\nRetry-After: 1\r\n" in answer
    assert node.wait() == 0
    node.start()
    assert lines(node.client)[1:] == ["a"]


# It has an end. test_spool.py has the stops that leave requests in the spool.

@pytest.fixture
def stuck(start_stuck):
    """Starts a node whose disk is full, with fifty requests in its queue besides."""
    def start(drain_timeout):
        stuck = start_stuck(*MEMORY_ONLY, "-write-queue-drain-timeout", drain_timeout)
        for n in range(50):
            assert stuck.accept(str(n))
        return stuck

    return start


def count_stored(stuck):
    """After a restart: the table holds what the states of the requests say."""
    node = stuck.node
    stored = lines(node.client)
    assert stored == stuck.lines[:len(stored)]  # whatever is not stored came later
    states = [node.client.state(number) for number in stuck.numbers]
    assert states == ["applied"] * len(stored) + ["unknown"] * (len(states) - len(stored))
    return len(stored)


@BOTH_SIGNALS
def test_stop_with_unstored_writes_reports_their_numbers(stuck, number):
    stuck = stuck("11s")  # longer than the default
    node = stuck.node
    began = time.monotonic()
    node.signal(number)
    assert node.wait() == 1
    assert time.monotonic() - began >= 11
    count, first, last = left_behind(node)
    assert last == stuck.numbers[-1]
    assert last - first + STEP == count * STEP
    stuck.make_room()
    node.start()
    assert left_in_doubt(node) is None
    assert stuck.numbers[0] + count_stored(stuck) * STEP == first
    assert node.client.queue([[INSERT, "after"]], "wait").results == []


def test_stop_on_full_disk_is_orderly(stuck):
    node = stuck("100ms").node
    assert node.stop() == 1
    assert "this node cannot continue" not in node.log()
    assert node.log().splitlines()[-1].endswith(" rqlite server stopped")


def test_client_waiting_at_drain_timeout_gets_number_without_success(stuck):
    stuck = stuck("500ms")
    waiting, replies = in_background(
        lambda: stuck.node.new_client().queue([[INSERT, "waits"]], "wait"))
    asking, answers = in_background(
        lambda: stuck.node.new_client().ask(stuck.numbers[-1], "wait"))
    eventually(lambda: stuck.client.queue_report()["accepted"] == stuck.numbers[-1] + STEP)
    assert stuck.node.stop() == 1
    waiting.join()
    asking.join()
    assert replies[0].headers["X-Rqlite-Sequence-Number"] == str(stuck.numbers[-1] + STEP)
    assert replies[0].status != 200 or "error" in replies[0].json
    assert answers[0].json == {"sequence_number": stuck.numbers[-1], "state": "queued"}


def test_client_waiting_for_committed_write_is_not_told_of_loss(start_pausable):
    node = start_pausable("-write-queue-drain-timeout", "50ms")
    with paused(node):
        before = node.client.status("store.raft.commit_index")
        waiting, replies = in_background(
            lambda: node.new_client().queue([[INSERT, "persisted"]], "wait"))
        eventually(lambda: node.client.status("store.raft.commit_index") > before)
        number = node.client.queue_report()["accepted"]
        node.signal(signal.SIGTERM)
        waiting.join()
    assert node.wait() == 0
    node.start()
    assert (node.client.state(number), lines(node.client)[-1]) == ("applied", "persisted")
    # It would be sent again, and be there twice.
    assert "before it was stored" not in replies[0].text


def test_stop_continues_after_disk_space_is_freed(stuck):
    stuck = stuck("1m")
    node = stuck.node
    node.signal(signal.SIGTERM)
    eventually(lambda: "received signal" in node.log())
    time.sleep(0.5)  # it has time to give up, and must not
    assert node.process.poll() is None
    stuck.make_room()
    assert node.wait() == 0
    assert left_behind(node) is None
    node.start()
    assert count_stored(stuck) == len(stuck.numbers)


@BOTH_SIGNALS
def test_second_signal_is_logged_and_ignored(stuck, number):
    stuck = stuck("1m")
    node = stuck.node
    node.signal(signal.SIGTERM)
    eventually(lambda: "received signal" in node.log())
    node.signal(number)
    eventually(lambda: node.log().count("received signal") == 2)
    time.sleep(0.3)  # it has time to end, and must not
    assert node.process.poll() is None
    stuck.make_room()
    assert node.wait() == 0
    assert left_behind(node) is None
    node.start()
    assert count_stored(stuck) == len(stuck.numbers)


# What may be stored is not called lost: who sends it again would have it twice.

IN_DOUBT = "the outcome is unknown: the node stopped while the write was on its way"
NOT_STORED = "the node stopped before it was stored"


def accept(node, count):
    """Has the node accept so many requests, of which BATCHES leave its queue and are not stored. Their
    numbers, and for each a thread and what its client is told in the end."""
    told = []
    for n in range(count):
        told.append(in_background(
            lambda n=n: node.new_client().queue([[TRIO_INSERT, n]], "wait")))
        eventually(lambda: node.client.queue_report()["in_flight"] +
                   node.client.queue_report()["depth"] == n + 1)
    report = node.client.queue_report()
    assert (report["in_flight"], report["depth"]) == (min(count, BATCHES), max(count - BATCHES, 0))
    return [report["accepted"] - n * STEP for n in reversed(range(count))], told


def check_told(node, numbers, told):
    """Each hears, and the log says, what is known of its request: those that left the queue may be
    stored, the others are not."""
    for index, (thread, replies) in enumerate(told):
        thread.join()
        assert (replies[0].status, replies[0].headers["Retry-After"], replies[0].json["error"]) == (
            (200, None, IN_DOUBT) if index < BATCHES else (503, "1", NOT_STORED))
        assert replies[0].headers["X-Rqlite-Sequence-Number"] == str(numbers[index])
    assert left_in_doubt(node) == [BATCHES, numbers[0], numbers[BATCHES - 1]]
    assert left_behind(node) == [len(numbers) - BATCHES, numbers[BATCHES], numbers[-1]]


def values(node):
    return node.client.column("SELECT v FROM t ORDER BY id")


def stop_without_a_majority(trio):
    """The first, which leads, stops with requests that nobody else has: their numbers."""
    first, *others = trio
    assert first.leader_address() == first.raft_address
    for other in others:
        other.kill()
    numbers, told = accept(first, BATCHES + 2)
    assert first.stop() == 1
    check_told(first, numbers, told)
    return numbers


def test_uncommitted_writes_may_be_stored_after_leader_stop(hasty_trio):
    first, second, _ = hasty_trio
    numbers = stop_without_a_majority(hasty_trio)
    second.launch()  # it lacks what the first one has, so that one leads
    first.start()
    assert first.leader_address() == first.raft_address
    eventually(lambda: first.client.state(numbers[0]) == "applied")
    assert [first.client.state(each) for each in numbers] == ["applied"] * BATCHES + ["unknown"] * 2
    assert values(first) == list(range(BATCHES))


def test_uncommitted_writes_may_be_lost_after_leader_stop(hasty_trio):
    first, second, third = hasty_trio
    numbers = stop_without_a_majority(hasty_trio)
    second.launch()
    third.start()
    first.start()
    assert hasty_trio.leader() is not first
    after = first.client.queue([[TRIO_INSERT, "after"]], "wait").number
    eventually(lambda: first.client.state(after) == "applied")
    assert {first.client.state(each) for each in numbers} == {"unknown"}
    assert values(first) == ["after"]


def test_unconfirmed_writes_of_follower_may_be_stored_after_its_stop(hasty_trio):
    first, second, _ = hasty_trio
    first.signal(signal.SIGSTOP)
    numbers, told = accept(second, BATCHES + 2)
    assert second.stop() == 1
    check_told(second, numbers, told)
    first.signal(signal.SIGCONT)
    eventually(lambda: first.rows() == BATCHES)
    second.start()
    eventually(lambda: second.client.state(numbers[0]) == "applied")
    assert [second.client.state(each) for each in numbers] == ["applied"] * BATCHES + ["unknown"] * 2
    assert values(second) == list(range(BATCHES))


@pytest.fixture
def cut_short(start_pausable):
    """A node that was stopped in the middle of its work. `numbers` are those of twenty requests,
    the first four of which were sent before."""
    node = start_pausable(*MEMORY_ONLY, "-write-queue-drain-timeout", "50ms",
                          "-write-queue-batch-size", "1")
    with paused(node):
        node.numbers = [node.client.queue([[INSERT, n]]).number for n in range(19)]
        last, _ = in_background(lambda: node.new_client().queue([[INSERT, 19]], "wait"))
        node.numbers.append(node.numbers[-1] + STEP)
        eventually(lambda: node.client.queue_report()["accepted"] == node.numbers[-1])
        eventually(lambda: node.client.queue_report()["in_flight"] == BATCHES)
        node.signal(signal.SIGTERM)
        last.join()  # the drain has timed out
    node.code = node.wait()
    return node


def test_interrupted_drain_loses_only_reported_writes(cut_short):
    named = left_behind(cut_short)
    in_doubt = left_in_doubt(cut_short)
    assert cut_short.code == 1
    numbers = cut_short.numbers
    end = numbers[-1] + STEP
    not_stored = named[1]
    assert named == [(end - not_stored) // STEP, not_stored, end - STEP]
    open_from = in_doubt[1] if in_doubt else not_stored
    if in_doubt:
        assert in_doubt == [(not_stored - open_from) // STEP, open_from, not_stored - STEP]
    cut_short.start()
    states = [cut_short.client.state(number) for number in numbers]
    stored = states.count("applied")
    assert states == ["applied"] * stored + ["unknown"] * (20 - stored)
    assert lines(cut_short.client)[1:] == list(range(stored))
    assert open_from <= numbers[0] + stored * STEP <= not_stored


def test_writes_in_flight_are_not_reported_as_unstored(cut_short):
    _, first, _ = left_behind(cut_short)
    assert first > cut_short.numbers[BATCHES - 1]


# A stop while the node still looks for others: it serves meanwhile.

@pytest.fixture
def nowhere():
    """An address where connections are taken and nothing is said: who is to join there is busy with
    that for some seconds."""
    with socket.create_server((HOST, 0)) as silent:
        yield f"{HOST}:{silent.getsockname()[1]}"


def start_joining(node, address, *flags):
    """Restarts a member so that it looks for others at an address."""
    assert node.stop() == 0
    at = node.flags.index("-join") if "-join" in node.flags else len(node.flags)
    node.flags = (*node.flags[:at], *node.flags[at + 2:], "-join", address, *flags)
    node.start()


def stop_joining(node, number=signal.SIGTERM):
    """Stops a node that still looks for others: the exit code."""
    assert "node HTTP API available" not in node.log(), "it is through already"
    node.signal(number)
    return node.wait()


@BOTH_SIGNALS
def test_stop_of_joining_member_stores_accepted_writes(trio, nowhere, number):
    trio, node = trio, trio[2]
    start_joining(node, nowhere, *HOLD)
    assert node.leader_address() == trio[0].raft_address
    for n in range(20):
        assert node.client.queue([[TRIO_INSERT, n]]).status == 200
    assert stop_joining(node, number) == 0
    assert left_behind(node) is None
    node.await_log("received signal")
    assert trio[0].rows("strong") == 20


@pytest.mark.quick
def test_stop_of_joining_leader_stores_writes_before_leadership_transfer(trio, nowhere):
    trio, node = trio, trio[2]
    start_joining(node, nowhere, *HOLD)
    assert trio[0].client.send("POST", "/leader?wait", {"id": "3"},
                               {"Content-Type": "application/json"}).status == 200
    eventually(lambda: node.leader_address() == node.raft_address)
    for n in range(20):
        assert node.client.queue([[TRIO_INSERT, n]]).status == 200
    assert stop_joining(node) == 0
    node.await_log("stepping down as Leader before shutdown")
    assert trio.leader().rows("strong") == 20


@BOTH_SIGNALS
def test_stop_during_bootstrap_stores_accepted_writes(start_queue, nowhere, number):
    node = start_queue()
    start_joining(node, nowhere, "-bootstrap-expect", "2", *HOLD)
    for n in range(20):
        assert node.client.queue([[INSERT, n]]).status == 200
    assert stop_joining(node, number) == 0
    node.flags = ()
    node.start()
    assert lines(node.client) == list(range(20))


def test_stop_during_bootstrap_answers_waiting_client(start_pausable, nowhere):
    node = start_pausable()
    start_joining(node, nowhere, "-bootstrap-expect", "2")
    with paused(node):
        waiting, replies = in_background(
            lambda: node.new_client().queue([[INSERT, "a"]], "wait"))
        eventually(lambda: node.client.queue_report()["in_flight"] == 1)
        node.signal(signal.SIGTERM)
        await_stopping(node)
        with socket.create_connection((HOST, node.port)) as connection:
            connection.sendall(request_bytes('[["INSERT INTO log(line) VALUES(?)", "late"]]'))
            assert read_refusal(connection).endswith(b"\r\n\r\nshutting down\n")
    assert node.wait() == 0
    waiting.join()
    assert re.fullmatch(ACCEPTED, replies[0].text)


def test_member_that_accepts_without_a_leader_outlasts_its_join_attempts(trio):
    for each in trio:
        each.kill()
    node = trio[2]
    node.flags += ("-write-queue-noleader", "-join-attempts", "1", "-join-interval", "100ms")
    node.launch()
    eventually(lambda: node.log().count("after 1 attempt(s)") >= 2, within=30)
    assert node.client.queue([[TRIO_INSERT, 1]]).status == 200
    trio[0].start()
    assert node.client.queue("[]", "wait").status == 200


@pytest.mark.parametrize("flags, why", [
    (("-join-attempts", "2", "-join-interval", "5s"),
     "failed to join cluster: failed to join cluster"),
    (("-bootstrap-expect", "2", "-bootstrap-expect-timeout", "5s"), "boot timeout")])
def test_failed_join_reports_unstored_writes(trio, flags, why):
    node = trio[2]
    assert node.stop() == 0
    for other in trio[:2]:
        other.kill()
    node.flags += (*flags, *MEMORY_ONLY, "-write-queue-drain-timeout", "100ms")
    node.launch()
    numbers = []

    def accepted():
        try:
            reply = node.client.queue([[TRIO_INSERT, 1]], "noleader")
        except OSError:
            return False
        if reply.status == 200 and "sequence_number" in reply.json:
            numbers.append(reply.number)
        return len(numbers) == 3
    eventually(accepted)
    assert node.wait() == 1
    assert left_behind(node) == [3, numbers[0], numbers[2]]
    assert node.log().endswith(f"clustering failure: {why}\n")
