"""Each statement of a queued write is stored or in a dead letter, never both."""

import shutil
import time
from urllib.parse import quote

import pytest

from disk import MEBI, Ballast
from node import eventually
from pause import paused
from queues import HOLD, INSERT, STEP, dead_letters, has_timed_out, in_background, lines

PATH = "/db/queue/failed"
ALL = f"{PATH}?to={2 ** 64 - 1}"
GHOST = "INSERT INTO ghosts VALUES(?)"


@pytest.fixture
def client(emptied_queue):
    assert emptied_queue.client.send("DELETE", ALL).status == 200
    return emptied_queue.client


def queue_and_settle(client, body, *flags):
    number = client.queue(body, *flags).number
    client.queue([], "wait")
    return number


def test_letter_has_only_what_was_not_stored(client):
    body = [[INSERT, "stored"], [GHOST, 1]]
    first = queue_and_settle(client, body)
    second = queue_and_settle(client, body, "transaction")
    client.queue([[GHOST, "its client has the error"]], "wait")
    letters = dead_letters(client)
    assert all(each.pop("time").endswith("Z") for each in letters)
    assert {each.pop("node") for each in letters} == {client.status("store.node_id")}
    error = "no such table: ghosts"
    assert letters == [
        {"sequence_number": first, "error": error, "statements": body[1:]},
        {"sequence_number": second, "error": error, "transaction": True, "statements": body}]
    assert client.queue_report()["dead_letters"] == 2
    assert client.queue_report()["last_dead_letter"] == str(second)
    assert client.queue_report()["dead_letter_summary"] == [
        {"error": error, "table": "ghosts", "rows": 2, "dead_letters": 2},
        {"error": error, "table": "log", "rows": 1, "dead_letters": 1}]


def test_statements_are_a_body_that_stores_the_same_values(client):
    values = [None, 2 ** 63 - 1, 1.0, 1e300, "", "a\"\0\n<\U0001f600", [], [0, 255]]
    body = [[GHOST, each] for each in values] + [["INSERT INTO ghosts VALUES(:a)", {"a": 2.5}]]
    queue_and_settle(client, body)
    letter, = dead_letters(client)
    assert "inexact" not in letter
    client.must("CREATE TABLE ghosts(v)", *body, *letter["statements"])
    rows = client.rows("SELECT typeof(v), hex(v) FROM ghosts")
    assert rows[:len(body)] == rows[len(body):]


def test_discard_by_error_keeps_rows_that_failed_for_another_reason(start_queue):
    node = start_queue()
    duplicate = "UNIQUE constraint failed: log.id"
    node.client.must("INSERT INTO log(id) VALUES(1)")
    for rows in ([{"id": 1}], [{"id": 1}, {"id": 2, "unit": "m"}]):
        last = node.client.send("POST", "/db/rows/log?wait", rows).number
    node.stop()
    node.start()
    client = node.client
    summary = client.queue_report()["dead_letter_summary"]
    assert [(each["error"], each.get("other_error")) for each in summary] == [
        (duplicate, None), (duplicate, "table log has no column named unit")]
    discard = f"/db/queue/failed?to={last}&error={quote(duplicate)}"
    assert client.send("DELETE", discard).json == {"removed": 1}
    client.must("ALTER TABLE log ADD COLUMN unit")
    client.send("POST", ALL)
    assert client.rows("SELECT id, unit FROM log") == [[1, None], [2, "m"]]
    assert client.send("DELETE", discard).json == {"removed": 1}


def test_client_whose_wait_timed_out_leaves_a_letter(start_pausable):
    node = start_pausable()
    client = node.client
    with paused(node):
        assert has_timed_out(client.queue([[GHOST, 1]], "wait", timeout="1ms"))
    client.queue([], "wait")
    assert len(dead_letters(client)) == 1


def test_letters_are_selected_by_number(client):
    numbers = [queue_and_settle(client, [[GHOST, n]]) for n in range(4)]

    def listed(**selection):
        return [each["sequence_number"] for each in dead_letters(client, **selection)]

    assert listed(limit=2, **{"from": numbers[1]}) == numbers[1:3]
    assert client.send("DELETE", f"{PATH}?sequence_number={numbers[2]}").json == {"removed": 1}
    assert client.send("DELETE", f"{PATH}?to={numbers[0]}").json == {"removed": 1}
    for query in ("", "to=", "to=-1", "from=1", "to=1&sequence_number=1", f"to={numbers[3]}&limit=1"):
        for method in ("POST", "DELETE"):
            assert client.send(method, f"{PATH}?{query}").status == 400, query
    assert listed() == [numbers[1], numbers[3]]


def test_letter_that_fails_again_shrinks(client):
    queue_and_settle(client, [[GHOST, 1], ["INSERT INTO other VALUES(2)"]])
    before, = dead_letters(client)
    client.must("CREATE TABLE ghosts(v)")
    assert client.send("POST", ALL).json == {"stored": 0, "failed": 1, "skipped": 0}
    after, = dead_letters(client)
    assert after["sequence_number"] == before["sequence_number"]
    assert (after["time"], after["statements"]) == (before["time"], before["statements"][1:])
    assert client.column("SELECT v FROM ghosts") == [1]


def test_backlog_that_a_dropped_column_fails_is_stored_once_by_a_resend(start_queue, home):
    node = start_queue(*HOLD)
    node.client.must("ALTER TABLE log ADD extra")
    for n in range(300):
        if n == 100:
            node.client.queue(["ALTER TABLE log DROP extra"])
        node.client.queue([[INSERT, 2 * n], ["INSERT INTO log(line, extra) VALUES(?, 1)", 2 * n + 1]])
    node.kill()
    node.start()
    node.client.must("ALTER TABLE log ADD extra")
    assert (len(lines(node.client)), len(dead_letters(node.client))) == (400, 200)
    failed = node.data / "queue" / "failed"
    shutil.copytree(failed, home / "before")
    for _ in range(2):
        assert node.client.send("POST", ALL).json == {"stored": 200, "failed": 0, "skipped": 0}
        assert (sorted(lines(node.client)), dead_letters(node.client)) == (list(range(600)), [])
        # As if a power cut had taken both the removal and the spool's record of the resend.
        assert node.stop() == 0
        shutil.copytree(home / "before", failed, dirs_exist_ok=True)
        node.start()


def test_full_dead_letters_leave_failing_requests_with_their_clients(start_queue):
    node = start_queue("-write-queue-failed-bytes", "1")
    client = node.client
    queue_and_settle(client, [[GHOST, 1]])
    node.await_log("queued statement failed (see /db/queue): no such table: ghosts")
    node.await_log("the dead letters have reached -write-queue-failed-bytes")
    rows = [{"line": "good"}, {"unknown": 1}]
    for reply in (client.send("POST", "/db/rows/log", rows), client.send("POST", "/db/rows/log?wait", rows),
                  client.queue([[GHOST, 0]]), client.queue([[INSERT, "undone"], [GHOST, 0]], "transaction")):
        assert reply.status == 503 and "dead letters are full" in reply.json["error"]
    assert (lines(client), len(dead_letters(client))) == ([], 1)
    assert client.send("POST", "/db/rows/log", rows[:1]).status == 200
    # A retry would store the first statement twice, or would only get the key's error again.
    assert client.queue([[INSERT, "half"], [GHOST, 2]]).status == 200
    assert client.keyed("key", [[GHOST, 3]], "queue").status == 200
    client.must("CREATE TABLE ghosts(v)")
    assert client.send("POST", f"{PATH}?all").json == {"stored": 3, "failed": 0, "skipped": 0}
    assert (lines(client), client.column("SELECT v FROM ghosts")) == (["good", "half"], [1, 2, 3])
    assert not client.queue_report()["dead_letters_full"]


def test_bad_row_does_not_trap_others_that_were_acknowledged_at_their_timeout(start_pausable):
    node = start_pausable("-write-queue-failed-bytes", "1")
    client = node.client
    queue_and_settle(client, [[GHOST, 1]])
    with paused(node):
        assert client.send("POST", "/db/rows/log?timeout=1ms", [{"line": "good"}, {"bad": 1}]).status == 200
    client.queue([], "wait")
    assert client.send("POST", ALL).json["failed"] == 2
    assert lines(client)[1:] == ["good"]


def test_any_node_serves_the_queues_of_all(trio):
    first, second, third = (node.client for node in trio)
    replies = [client.queue([[GHOST, n]]) for n, client in enumerate((first, second, third, third))]
    assert [each.headers["X-Rqlite-Node"] for each in replies] == ["1", "2", "3", "3"]
    for each in replies:
        assert second.ask(each.number, "wait", node=each.headers["X-Rqlite-Node"]).json["state"] == "failed"
    for client in (first, third):
        client.queue([], "wait")
    others = second.send("GET", "/db/queue?all").json["other_nodes"]
    assert {name: each["dead_letter_summary"][0]["rows"] for name, each in others.items()} == {"1": 1, "3": 2}
    assert [each["node"] for each in dead_letters(first, node="3")] == ["3", "3"]

    for query, status in [(f"to={replies[3].number + 100 * STEP}", 409), ("to=1&node=4", 400), ("all", 400)]:
        assert first.send("DELETE", f"{PATH}?{query}").status == status
    removal = first.send("DELETE", f"{PATH}?to={replies[2].number}")
    assert (removal.json, removal.headers["X-Rqlite-Node"]) == ({"removed": 1}, "3")
    first.must("CREATE TABLE ghosts(v)")
    assert second.send("POST", f"{PATH}?all").json == {"stored": 3, "failed": 0, "skipped": 0}
    assert sorted(first.column("SELECT v FROM ghosts")) == [0, 1, 3]

    trio[2].kill()
    assert "error" in first.send("GET", "/db/queue?all").json["other_nodes"]["3"]
    for reply in first.send("POST", f"{PATH}?all"), first.send("GET", f"{PATH}?node=3"):
        assert reply.status == 503 and "node 3" in reply.text


def test_resend_skips_what_it_cannot_store_as_it_was_meant(start_queue):
    client = start_queue("-write-queue-max-bytes", "1000").client
    queue_and_settle(client, [[GHOST, "x" * 950]])
    queue_and_settle(client, [[INSERT, "a"], "INSERT INTO ghosts VALUES(last_insert_rowid())"])
    queue_and_settle(client, [[GHOST, "fine"]])
    client.must("CREATE TABLE ghosts(v)")
    assert client.send("POST", ALL).json == {"stored": 1, "failed": 0, "skipped": 2}
    assert [each.get("depends_on_stored") for each in dead_letters(client)] == [None, True]


@pytest.mark.slow
def test_unread_list_delays_neither_reads_nor_a_resend(start_queue):
    node = start_queue("-db-max-ro-conns", "1")
    queue_and_settle(node.client, [[GHOST, "x" * 20_000_000]])
    with node.connect() as stalled:
        stalled.sendall(f"GET {PATH} HTTP/1.1\r\nHost: a\r\n\r\n".encode())
        assert stalled.recv(12) == b"HTTP/1.1 200"
        client = node.new_client(timeout=20)
        assert client.value("SELECT 1") == 1
        assert client.send("POST", ALL).json["failed"] == 1


@pytest.mark.parametrize("sql, stored", [
    ("INSERT OR FAIL INTO log VALUES(NULL, 'kept'), (1, 'twice')", ["kept"]),
    ("INSERT INTO log(line) VALUES('raises')", ["raises"]),
    ("INSERT INTO log VALUES(NULL, 'undone'), (1, 'twice')", [])])
def test_statement_that_has_kept_rows_is_not_resent(client, sql, stored):
    client.must("CREATE TRIGGER r AFTER INSERT ON log WHEN new.line = 'raises' "
                "BEGIN SELECT RAISE(FAIL, 'no'); END")
    queue_and_settle(client, [sql])
    assert client.send("POST", ALL).json["skipped"] == len(stored)
    assert lines(client) == stored


def test_request_beside_the_spool_is_acknowledged_only_with_its_letter_on_disk(start_queue):
    node = start_queue("-write-queue-spool-bytes", "65536")
    body = [[GHOST, "x" * 100_000]]
    obstacle = node.data / "queue/failed"
    obstacle.touch()
    waiting, replies = in_background(lambda: node.new_client().queue(body, timeout="1ms"))
    eventually(lambda: "cannot write dead letters" in node.log())
    assert not replies
    obstacle.unlink()
    waiting.join()
    number = replies[0].number
    node.kill()
    node.start()
    assert dead_letters(node.client)[-1]["sequence_number"] == number


def test_requests_that_do_not_fit_on_the_disk_are_kept_or_get_503(start_queue, small_disk):
    client = start_queue("-write-queue-failed-bytes", "10000", directory=small_disk / "node").client
    client.must("CREATE TABLE sizes AS SELECT 50000000 AS bytes, zeroblob(3000000)")
    client.send("POST", "/snapshot")
    Ballast(small_disk).fill(20 * MEBI)
    time.sleep(0.2)  # how often the node measures its free space
    body = ["SELECT 1", "INSERT INTO log(line) SELECT zeroblob(bytes) FROM sizes" + " " * 4000]
    keys = []

    def is_refused():
        reply = client.keyed(f"key{len(keys)}", body, "queue")
        if reply.status == 200:
            keys.append(f"key{len(keys)}")
            client.queue([], "wait")
        # Two dead letters and their file's header exceed the limit, once the node has written them.
        # Before that, a refusal may overtake the acknowledgement.
        return len(keys) >= 2 and reply.status == 503 and "disk is full" in reply.text

    eventually(is_refused)
    assert len(dead_letters(client)) == len(keys)
    queue_and_settle(client, ["UPDATE sizes SET bytes = 1"])
    assert "error" not in client.keyed(keys[0], body).text
    assert client.send("POST", ALL).json == {"stored": len(keys), "failed": 0, "skipped": 0}
    assert len(lines(client)) == len(keys)
