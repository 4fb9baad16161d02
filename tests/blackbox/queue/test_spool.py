"""Queued writes survive the end of their node, and plain writes do not overtake them."""

import shutil
import time

import pytest

from node import eventually, run
from pause import paused
from queues import HOLD, INSERT, LOG, STEP, dead_letters, in_background, lines
from recovery import peers, put, stop_all

QUICK_STOP = ("-write-queue-drain-timeout", "50ms")


def accept(node, values):
    return [node.client.queue([[INSERT, each]], "noleader").number for each in values]


def flush(node):
    assert node.client.queue([], "wait", "noleader").results == []


def test_killed_node_stores_accepted_writes_once_and_in_order(start_queue):
    node = start_queue(*HOLD)
    numbers = accept(node, range(10))
    flush(node)
    numbers += accept(node, range(10, 20))
    node.kill()
    node.start()
    assert node.client.ask(numbers[-1], "wait").json["state"] == "applied"
    accept(node, [20])
    node.kill()
    node.start()
    node.client.must([INSERT, 21])
    assert lines(node.client) == list(range(22))
    assert node.stop() == 0
    assert list((node.data / "queue").iterdir()) == []


def test_now_is_the_time_of_acceptance(start_queue):
    node = start_queue(*HOLD)
    now = "INSERT INTO log(line) VALUES(unixepoch('subsec'))"
    before = time.time()
    node.client.queue([now])
    after = time.time()
    node.kill()
    node.start()
    node.client.must(now)
    queued, plain = lines(node.client)
    assert before - 0.001 <= queued <= after < plain


def test_corrupt_record_fails_alone(start_queue):
    node = start_queue(*HOLD)
    numbers = accept(node, ["first", "second", "third"])
    node.kill()
    for segment in (node.data / "queue").iterdir():
        segment.write_bytes(segment.read_bytes().replace(b"second", b"sec0nd"))
    node.start()
    flush(node)
    assert lines(node.client) == ["first", "third"]
    assert node.client.ask(numbers[1]).json["error"] == "lost from the spool"
    assert "\nrqlite_queue_lost_requests_total 1\n" in node.client.send("GET", "/metrics").text


def test_request_larger_than_the_spool_is_answered_after_execution(start_queue):
    client = start_queue(*HOLD, "-write-queue-spool-bytes", "65536").client
    assert client.queue([[INSERT, "x" * 100_000]]).results == []
    assert lines(client) == ["x" * 100_000]


def test_too_small_spool_is_refused(home):
    assert "must be 0, or at least 65536" in run("-write-queue-spool-bytes", "1", home).stderr


def test_stop_on_a_full_disk_keeps_the_queue(start_stuck):
    stuck = start_stuck(*QUICK_STOP)
    node = stuck.node
    assert stuck.accept("last but one")
    waiting, replies = in_background(lambda: node.new_client().queue([[INSERT, "last"]], "wait"))
    eventually(lambda: node.client.queue_report()["accepted"] > stuck.numbers[-1])
    assert node.client.request(["SELECT 1"]).results[0]["values"] == [[1]]
    assert node.stop() == 0
    waiting.join()
    assert replies[0].status == 200 and "the write is in its spool" in replies[0].json["error"]
    node.await_log(f"to {stuck.numbers[-1] + STEP}: the next start delivers them")
    stuck.make_room()
    node.start()
    flush(node)
    assert lines(node.client) == [*stuck.lines, "last"]


# The order of plain and queued writes.

def check_plain_writes_follow(node):
    paths = ["/db/execute", "/db/request", "/db/request?level=none", "/db/script"]
    for path in paths:
        accept(node, ["queued"])
        reply = node.client.send("POST", path, [["UPDATE log SET line = ? WHERE line = 'queued'", path]])
        assert reply.results[0].get("rows_affected") == 1, path
    assert lines(node.client) == paths


def test_plain_write_follows_queued_writes(start_queue):
    check_plain_writes_follow(start_queue(*HOLD))


def test_plain_write_that_times_out_behind_the_queue_is_not_executed(start_pausable):
    node = start_pausable()
    with paused(node):
        accept(node, ["queued"])
        reply = node.client.execute([[INSERT, "plain"]], timeout="1ms")
    assert reply.status == 503 and "earlier queued writes" in reply.text
    flush(node)
    assert lines(node.client)[1:] == ["queued"]


# Clusters.

@pytest.fixture
def pair(make_member):
    """A leader, and a read-only node that holds queued writes back."""
    leader = make_member()
    leader.start()
    leader.client.must(LOG)
    reader = make_member(*HOLD, *QUICK_STOP, "-raft-non-voter", "-write-queue-capacity", "8",
                         "-write-queue-noleader", first=leader)
    reader.start()
    return leader, reader


@pytest.mark.quick
def test_plain_write_follows_queued_writes_on_a_follower(pair):
    check_plain_writes_follow(pair[1])


def test_node_without_a_leader_accepts_beyond_its_capacity(pair):
    leader, reader = pair
    leader.kill()
    numbers = accept(reader, range(100))
    reader.kill()
    reader.launch()
    eventually(lambda: "the spool has 100 requests" in reader.log() and reader.client.ask(1).status == 200)
    for value in range(100, 200):
        assert reader.client.queue([[INSERT, value]]).status == 200  # the flag implies noleader
    assert reader.client.queue_report()["depth"] == 200
    assert reader.client.state(numbers[0]) == "queued"
    assert reader.client.execute([[INSERT, "plain"]], timeout="200ms").text == "leader not found\n"
    leader.start()
    flush(reader)
    assert lines(leader.client) == list(range(200))


def empty_all_but_the_queue(node):
    for path in node.data.iterdir():
        if path.name != "queue":
            shutil.rmtree(path) if path.is_dir() else path.unlink()


@pytest.mark.parametrize("how", ["removed", "replaced", "left out of a recovery"])
def test_node_that_joins_again_delivers_its_spool(pair, how):
    leader, reader = pair
    accept(reader, range(3))
    flush(reader)
    accept(reader, range(3, 6))
    reader.kill()
    if how == "removed":
        assert leader.client.send("DELETE", "/remove", {"id": "2"}).status == 200
    else:
        empty_all_but_the_queue(reader)
    if how == "left out of a recovery":
        stop_all(pair)
        put(leader, peers(leader))
        leader.start()
    reader.start()
    eventually(lambda: "successfully joined cluster" in reader.log())
    reader.client.must([INSERT, 6])
    assert lines(leader.client) == list(range(7))
    assert dead_letters(reader.client) == []


def test_spool_of_another_cluster_becomes_dead_letters(start_queue):
    node = start_queue(*HOLD)
    number, = accept(node, ["a"])
    node.kill()
    empty_all_but_the_queue(node)
    node.start()
    node.client.must(LOG)
    letter, = dead_letters(node.client)
    assert letter["may_have_been_stored"] and letter["statements"] == [[INSERT, "a"]]
    path = f"/db/queue/failed?to={number}"
    assert node.client.send("POST", path).json == {"stored": 0, "failed": 0, "skipped": 1}
    assert node.client.send("POST", path + "&force").json == {"stored": 1, "failed": 0, "skipped": 0}
    assert lines(node.client) == ["a"]


def test_rows_that_can_be_neither_spooled_nor_delivered_get_503_only_without_a_number(make_member):
    leader = make_member()
    leader.start()
    reader = make_member(*QUICK_STOP, "-raft-non-voter", "-write-queue-noleader",
                         "-write-queue-spool-bytes", "65536", first=leader)
    reader.start()
    leader.kill()
    rows = [{"line": "x" * 100_000}]
    waiting, replies = in_background(lambda: reader.new_client().send("POST", "/db/rows/log", rows))
    eventually(lambda: reader.client.queue_report()["in_flight"] == 1)
    eventually(lambda: reader.client.send("POST", "/db/rows/log?timeout=200ms", rows).status == 503)
    reader.stop()
    waiting.join()
    assert replies[0].status == 408
