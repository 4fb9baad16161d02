"""Queued writes on one node: accepting, batching, executing and answering."""

import json
import re
import subprocess
import time
from decimal import Decimal

import pytest

from figures import value
from node import eventually
from pause import paused
from queues import (ACCEPTED, BATCHES, HOLD, INSERT, MEMORY_ONLY, STEP, has_timed_out, in_background, lines,
                    run_threads)
from tables import BAYS, CREW
from waiting import overtaking_queued_write

QUEUE = "http.queue._default"


@pytest.fixture
def client(emptied_queue):
    return emptied_queue.client


# The example that this server was made for.

def test_small_writes_are_queued_and_stored(start_node):
    client = start_node().client
    client.must(CREW)
    first = client.queue([["INSERT INTO crew(name) VALUES(?)", "mira"]])
    second = client.queue([["INSERT INTO crew(name) VALUES(?)", "odo"],
                           ["INSERT INTO crew(name) VALUES(?)", "kim"]])
    assert re.fullmatch(ACCEPTED, first.text)
    assert re.fullmatch(ACCEPTED, second.text)
    assert second.number == first.number + STEP
    # What is merely persisted may not be there to be read yet.
    eventually(lambda: client.queue_report()["applied"] == second.number)
    figures = client.status()["http"]["queue"]["_default"]
    assert figures["sequence_number"] == second.number
    assert client.column("SELECT name FROM crew ORDER BY id") == ["mira", "odo", "kim"]


def test_sequence_numbers_ascend_in_steps_that_survive_a_double(client):
    numbers = [client.queue([[INSERT, n], [INSERT, n]]).number for n in range(20)]
    assert numbers == list(range(numbers[0], numbers[0] + 20 * STEP, STEP))
    assert [int(Decimal(repr(float(each)))) for each in numbers] == numbers
    assert {client.ask(int(float(each)), "wait").json["state"] for each in numbers} == {"applied"}


def test_sequence_numbers_are_unique_among_clients(start_queue):
    node = start_queue()
    numbers = []

    def write():
        client = node.new_client()
        numbers.extend([client.queue([[INSERT, n]]).number for n in range(100)])

    run_threads(*[write] * 8)
    assert sorted(numbers) == list(range(min(numbers), min(numbers) + 800 * STEP, STEP))


@pytest.mark.parametrize("stop", ["stop", "kill"])
def test_sequence_numbers_increase_across_restarts(start_queue, stop):
    node = start_queue()
    last = 0
    for _ in range(4):
        number = node.client.queue([[INSERT, "a"]], "wait").number
        assert number > last
        last = number
        getattr(node, stop)()
        node.start()


def test_sequence_number_is_in_header(client):
    for flags in ((), ("wait",)):
        reply = client.queue([[INSERT, "a"]], *flags)
        assert reply.headers["X-Rqlite-Sequence-Number"] == str(reply.number)
    assert "X-Rqlite-Served-By" not in reply.headers


# Accepting.

def test_queued_text_body_is_one_statement(client):
    reply = client.execute_text("INSERT INTO log(line) VALUES('[\"a\"]')", "queue", "wait")
    assert re.fullmatch(ACCEPTED, reply.text)
    assert lines(client) == ['["a"]']


@pytest.mark.parametrize("body", ["[]", "null", " null\n", " [ ] ", "", "\n"])
def test_empty_request_with_wait_waits_for_all_earlier_requests(start_queue, body):
    client = start_queue(*HOLD).client
    before = [client.queue([[INSERT, n]]).number for n in range(10)]
    reply = client.queue(body, "wait")
    assert re.fullmatch(ACCEPTED, reply.text)
    assert reply.number == before[-1] + STEP
    assert lines(client) == list(range(10))


def test_empty_request_with_wait_on_idle_queue_returns(client):
    assert re.fullmatch(ACCEPTED, client.queue("[]", "wait").text)
    assert client.status(QUEUE + ".depth") == 0


@pytest.mark.parametrize("body, message", [
    ("[]", "no statements"),
    ("null", "invalid request"),
    ("", "invalid JSON body"),
    ("INSERT INTO log VALUES(1)", "invalid JSON body"),
    ('["SELECT 1"', "invalid JSON body"),
    ("{}", "invalid request"),
    ("[[]]", "invalid request"),
    ('[["SELECT ?", 1E400]]', "invalid number 1E400"),
    ('[["INSERT INTO log(line) VALUES(1)"], 7]', "invalid request"),
])
def test_invalid_body_is_refused_without_sequence_number(client, body, message):
    before = client.queue([[INSERT, "a"]], "wait").number
    reply = client.queue(body)
    assert (reply.status, reply.text) == (400, message + "\n")
    plain = client.execute(body)
    assert (plain.status, plain.text) == (reply.status, reply.text)
    assert client.queue([[INSERT, "b"]], "wait").number == before + STEP
    assert lines(client) == ["a", "b"]


@pytest.mark.parametrize("body", ['["SELECT 1"', "{}", "[1]"])
def test_invalid_body_with_wait_is_refused(client, body):
    assert client.queue(body, "wait").status == 400


@pytest.mark.parametrize("sql, error", [
    ("PRAGMA journal_mode=DELETE", "disallowed pragma"),
    ("ATTACH 'f' AS a", "disallowed attach"),
])
def test_a_forbidden_statement_is_refused_at_once(client, sql, error):
    before = client.queue([[INSERT, "a"]], "wait").number
    reply = client.queue([[INSERT, "b"], sql])
    assert (reply.status, reply.text) == (200, f'{{"results":[],"error":"{error}"}}')
    assert client.execute([[INSERT, "b"], sql]).text == reply.text
    assert client.queue([[INSERT, "c"]], "wait").number == before + STEP
    assert lines(client) == ["a", "c"]


@pytest.mark.parametrize("timeout", ["", "1", "soon", "1d"])
def test_invalid_timeout_is_refused(client, timeout):
    reply = client.queue([[INSERT, "a"]], timeout=timeout)
    assert (reply.status, reply.text) == (400, "timeout is not a valid duration\n")
    assert lines(client) == []


def test_noleader_is_accepted(client):
    assert client.queue([[INSERT, "a"]], "noleader", "wait").status == 200
    assert lines(client) == ["a"]


# Batching.

def test_batch_is_sent_at_batch_size(start_queue):
    client = start_queue("-write-queue-timeout", "1h", "-write-queue-batch-size", "5").client
    for n in range(4):
        client.queue([[INSERT, n]])
    time.sleep(0.3)  # the claim is that nothing happens
    assert lines(client) == []
    client.queue([[INSERT, 4]])
    eventually(lambda: lines(client) == [0, 1, 2, 3, 4])


def test_batch_is_sent_at_batch_timeout(start_queue):
    client = start_queue("-write-queue-timeout", "600ms").client
    began = time.monotonic()
    client.queue([[INSERT, "a"]])
    eventually(lambda: lines(client) == ["a"])
    assert time.monotonic() - began > 0.5


def test_a_batch_is_one_log_entry(start_queue):
    client = start_queue(*HOLD).client
    before = client.status("store.raft.last_log_index")
    for n in range(50):
        client.queue([[INSERT, n]])
    client.queue("[]", "wait")
    assert client.status("store.raft.last_log_index") == before + 1
    assert lines(client) == list(range(50))


def test_requests_waiting_for_full_pipeline_form_one_batch(start_pausable):
    node = start_pausable("-write-queue-batch-size", "2")
    client = node.client
    with paused(node):
        full = client.status("store.raft.last_log_index") + BATCHES
        for n in range(2 * BATCHES + 50):
            client.queue([[INSERT, n]])
        report = client.queue_report()
        assert (report["in_flight"], report["depth"]) == (2 * BATCHES, 50)
        eventually(lambda: client.status("store.raft.last_log_index") == full)
    client.queue("[]", "wait")
    assert client.status("store.raft.last_log_index") - full in (1, 2)
    assert lines(client)[1:] == list(range(2 * BATCHES + 50))


# Small requests that are read back from the spool leave at once, perhaps one by one.
@pytest.mark.parametrize("flags, small", [(MEMORY_ONLY, 4), ((), 0)])
def test_batch_size_in_bytes_is_limited(start_queue, flags, small):
    client = start_queue(*HOLD, *flags).client
    before = client.status("store.raft.last_log_index")
    sizes = [3_000_000] * 4 + [10] * small
    for size in sizes:
        client.queue([[INSERT, "x" * size]])
    client.queue("[]", "wait")
    # No two of the large ones fit in one; the small ones may come along or follow.
    assert client.status("store.raft.last_log_index") - before in (4, 5)
    assert client.column("SELECT length(line) FROM log ORDER BY id") == sizes


@pytest.mark.slow
def test_largest_accepted_request_is_stored(client):
    reply = client.queue([[INSERT, "x" * 60_000_000]], "wait")
    assert re.fullmatch(ACCEPTED, reply.text)
    assert client.value("SELECT length(line) FROM log") == 60_000_000


def test_wait_parameter_sends_batch_at_once(start_queue):
    client = start_queue("-write-queue-timeout", "1h").client
    client.queue([[INSERT, "first"]])
    assert client.queue([[INSERT, "second"]], "wait").status == 200
    assert lines(client) == ["first", "second"]


def test_status_shows_waiting_requests(start_queue):
    client = start_queue(*HOLD).client
    before = client.queue([[INSERT, "a"]], "wait").number
    client.queue([[INSERT, "b"]])
    last = client.queue([[INSERT, "c"]])
    queue = client.status()["http"]["queue"]["_default"]
    assert queue["sequence_number"] == before
    assert queue["depth"] == 2
    assert queue["bytes"] > 0
    assert (queue["batch_size"], queue["max_size"], queue["timeout"]) == (100000, 1024, "1h0m0s")
    client.queue("[]", "wait")
    queue = client.status()["http"]["queue"]["_default"]
    assert queue["sequence_number"] == last.number + STEP
    assert (queue["depth"], queue["bytes"], queue["in_flight"]) == (0, 0, 0)


def test_order_is_kept_for_one_client(client):
    for n in range(300):
        client.queue([[INSERT, n]])
    client.queue("[]", "wait")
    assert lines(client) == list(range(300))


# Executing.

def test_one_failing_statement_does_not_stop_the_others(client):
    client.must(BAYS)
    client.queue(["INSERT INTO bays(id) VALUES(1)", "INSERT INTO bays(id) VALUES(1)",
                  "INSERT INTO bays(id) VALUES(2)"])
    client.queue(["INSERT INTO ghosts VALUES(1)", "INSERT INTO bays(id) VALUES(3)"])
    client.queue("[]", "wait")
    assert client.column("SELECT id FROM bays") == [1, 2, 3]


def test_transaction_is_atomic_within_its_request(start_queue):
    client = start_queue(*HOLD).client
    client.must(BAYS)
    client.queue(["INSERT INTO bays(id) VALUES(1)"])
    client.queue(["INSERT INTO bays(id) VALUES(2)", "INSERT INTO bays(id) VALUES(1)",
                  "INSERT INTO bays(id) VALUES(3)"], "transaction")
    client.queue(["INSERT INTO bays(id) VALUES(4)"])
    client.queue(["INSERT INTO bays(id) VALUES(5)", "INSERT INTO bays(id) VALUES(6)"],
                 "transaction")
    client.queue("[]", "wait")
    assert client.column("SELECT id FROM bays") == [1, 4, 5, 6]


def test_write_queue_tx_flag_makes_every_request_a_transaction(start_queue):
    client = start_queue("-write-queue-tx", *HOLD).client
    client.must(BAYS)
    client.queue(["INSERT INTO bays(id) VALUES(1)"])
    client.queue(["INSERT INTO bays(id) VALUES(2)", "INSERT INTO bays(id) VALUES(1)"])
    client.queue(["INSERT INTO bays(id) VALUES(3)"])
    client.queue("[]", "wait")
    assert client.column("SELECT id FROM bays") == [1, 3]


def test_unfinished_transaction_fails_only_its_request(start_queue):
    client = start_queue(*HOLD).client
    client.queue([[INSERT, "a"]])
    client.queue(["BEGIN", [INSERT, "b"]])
    client.queue([[INSERT, "c"]])
    client.queue("[]", "wait")
    assert lines(client) == ["a", "c"]


def test_rollback_by_conflict_clause_does_not_affect_other_requests(start_queue):
    client = start_queue(*HOLD).client
    client.must(BAYS)
    client.queue(["INSERT INTO bays(id) VALUES(1)"])
    client.queue(["INSERT INTO bays(id) VALUES(2)", "INSERT OR ROLLBACK INTO bays(id) VALUES(1)"])
    client.queue(["INSERT INTO bays(id) VALUES(3)"])
    client.queue("[]", "wait")
    assert client.column("SELECT id FROM bays") == [1, 2, 3]


@pytest.mark.parametrize("parameter", ["db_timeout=1s", "norwrandom", "norwtime", "noparse"])
def test_execution_parameters_work_as_for_plain_writes(client, parameter):
    body = [[INSERT, "a"], "INSERT INTO ghosts VALUES(1)",
            "INSERT INTO log(line) VALUES(2) RETURNING line"]
    plain = client.execute(body, parameter)
    queued = client.queue(body, parameter, "wait", "results")
    assert queued.status == plain.status
    if plain.status != 200:
        assert queued.text == plain.text
        return
    for mine, theirs in zip(queued.results, plain.results, strict=True):
        mine.pop("last_insert_id", None)
        theirs.pop("last_insert_id", None)
        assert mine == theirs


# Answering.

def test_wait_returns_after_request_is_applied(client):
    for n in range(20):
        client.queue([[INSERT, n]], "wait")
        assert lines(client) == list(range(n + 1))


def test_successful_wait_returns_no_results(client):
    assert re.fullmatch(ACCEPTED, client.queue([[INSERT, "a"], [INSERT, "b"]], "wait").text)


def test_failed_wait_returns_all_results(client):
    client.must(BAYS)
    reply = client.queue(["INSERT INTO bays(id) VALUES(1)", "INSERT INTO bays(id) VALUES(1)",
                          "INSERT INTO bays(id) VALUES(9) RETURNING id"], "wait")
    assert reply.status == 200
    assert re.fullmatch(
        r'\{"results":\[\{"last_insert_id":1,"rows_affected":1\},'
        r'\{"error":"UNIQUE constraint failed: bays.id"\},'
        r'\{"columns":\["id"\],"types":\["integer"\],"values":\[\[9\]\]\}\],'
        r'"sequence_number":\d+\}', reply.text)


def test_results_parameter_returns_results(client):
    reply = client.queue([[INSERT, "a"], "UPDATE log SET line='b' RETURNING line"],
                         "wait", "results")
    assert reply.results == [{"last_insert_id": 1, "rows_affected": 1},
                             {"columns": ["line"], "types": ["text"], "values": [["b"]]}]


def test_failed_transaction_returns_results_up_to_error(client):
    client.must(BAYS)
    reply = client.queue([f"INSERT INTO bays(id) VALUES({n})" for n in (1, 1, 2)],
                         "wait", "transaction")
    assert reply.results == [{"last_insert_id": 1, "rows_affected": 1},
                             {"error": "UNIQUE constraint failed: bays.id"}]
    assert client.column("SELECT id FROM bays") == []


def test_response_has_no_errors_of_other_requests(start_queue):
    node = start_queue(*HOLD)
    node.client.must(BAYS)
    node.client.queue(["INSERT INTO ghosts VALUES(1)"])
    assert node.client.queue(["INSERT INTO bays(id) VALUES(1)"], "wait").results == []


def test_unfinished_transaction_is_reported_to_its_client(client):
    reply = client.queue(["BEGIN", [INSERT, "b"]], "wait")
    assert reply.results == []
    assert "left a transaction open" in reply.json["error"]
    assert reply.number > 0


def test_response_format_matches_plain_write(client):
    reply = client.queue([[INSERT, "a"]], "wait", "results", "associative")
    assert reply.results == [{"last_insert_id": 1, "rows_affected": 1, "rows": None}]
    client.must("CREATE TABLE blobs(data BLOB)")
    blob = ["INSERT INTO blobs VALUES(x'0102ff') RETURNING data"]
    for flags in ((), ("blob_array",)):
        reply = client.queue(blob, "wait", "results", *flags)
        assert reply.results == client.execute(blob, *flags).results
    assert reply.results[0]["values"] == [[[1, 2, 255]]]
    reply = client.queue([[INSERT, "a"]], "wait", "results", "timings")
    assert reply.results[0]["time"] > 0
    assert reply.json["time"] > 0
    assert client.queue([[INSERT, "a"]], "wait", "raft_index").json["raft_index"] > 0
    assert client.queue([[INSERT, "a"]], "pretty").text.startswith('{\n    "results": [],\n')


def test_response_fields_have_fixed_order(client):
    reply = client.queue([[INSERT, "a"]], "wait", "results", "timings", "raft_index")
    assert list(reply.json) == ["results", "time", "sequence_number", "raft_index"]


def test_wait_timeout_returns_sequence_number(start_pausable):
    node = start_pausable()
    with paused(node):
        began = time.monotonic()
        with overtaking_queued_write(node, node.client.queue([[INSERT, "first"]]).number):
            reply = node.client.queue([[INSERT, "late"]], "wait", timeout="150ms")
        assert has_timed_out(reply)
        assert time.monotonic() - began >= 0.15
    number = int(reply.headers["X-Rqlite-Sequence-Number"])
    assert reply.json["sequence_number"] == number
    assert node.client.ask(number, "wait").json["state"] == "applied"
    assert lines(node.client)[-1] == "late"


def test_client_that_retries_stores_a_write_once_after_a_timeout(start_pausable):
    node = start_pausable()
    with paused(node):
        subprocess.run(["curl", "-s", "--noproxy", "*", "--retry", "2", "-d", json.dumps([[INSERT, "once"]]),
                        f"http://{node.address}/db/execute?queue&wait&timeout=20ms"], check=True)
    node.client.queue("[]", "wait")
    assert lines(node.client)[1:] == ["once"]


@pytest.mark.parametrize("path, body, status", [("/db/execute?queue&", [[INSERT, "a"]], 200),
                                                ("/db/rows/log?", {"line": "a"}, 202)])
def test_spool_is_synced_before_a_timeout_is_reported(start_pausable, path, body, status):
    node = start_pausable("-write-queue-sync-interval", "1m")
    with paused(node):
        before = value(node, "rqlite_queue_spool_syncs_total")
        assert node.client.send("POST", path + "wait&timeout=20ms", body).status == status
        assert value(node, "rqlite_queue_spool_syncs_total") == before + 1


def test_wait_outlasts_its_timeout_while_the_request_is_only_in_memory(start_pausable):
    node = start_pausable(*MEMORY_ONLY)
    with paused(node):
        waiting, replies = in_background(
            lambda: node.new_client().queue([[INSERT, "a"]], "wait", timeout="1ms"))
        eventually(lambda: node.client.queue_report()["in_flight"] == 1)
        assert node.client.queue([], "wait", timeout="50ms").status == 408
        assert not replies
    waiting.join()
    assert re.fullmatch(ACCEPTED, replies[0].text)


def test_timeout_is_408_if_a_repetition_stores_nothing(start_pausable):
    node = start_pausable()
    path = "/db/execute?queue&wait&timeout=20ms"
    with paused(node):
        for body, headers in [([[INSERT, "a"]], {"Idempotency-Key": "k"})] * 2 + [([], {})]:
            reply = node.client.send("POST", path, body, headers)
            assert (reply.status, reply.text) == (408, "queue wait timeout\n")
            assert int(reply.headers["Retry-After"]) > 0 and "X-Rqlite-Sequence-Number" in reply.headers
    node.client.queue("[]", "wait")
    assert lines(node.client)[1:] == ["a"]


@pytest.mark.parametrize("timeout", ["0", "-1s"])
def test_wait_with_zero_timeout_times_out_and_write_is_stored(start_pausable, timeout):
    node = start_pausable()
    with paused(node):
        assert has_timed_out(node.client.queue([[INSERT, "a"]], "wait", timeout=timeout))
    node.client.queue("[]", "wait")
    assert lines(node.client)[-1] == "a"
