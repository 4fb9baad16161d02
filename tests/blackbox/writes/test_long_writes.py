"""Long writes: they can be cancelled, reads go on beside them, and no user stops the others."""

import signal
import time

import pytest
from conftest import start_trio

from guards import basic, user
from long_writes import CANCELLED, ENDLESS, LONG, applying, await_open, begin, cancel, counting
from members import INSERT, TABLE
from node import eventually
from protocols.events import Events
from protocols.streams import Stream
from recovery import forget_to_join, peers, put, stop_all

pytestmark = pytest.mark.slow

VALUES = "SELECT v FROM t ORDER BY id"
OUTCOME = "X-Rqlite-Outcome"
ROOT = basic("root", "pw")


def values(node, level="none"):
    return [row[0] for row in node.client.query([VALUES], level=level).results[0].get("values", [])]


def test_reads_continue_and_any_node_cancels(trio):
    leader, follower, other = trio
    leader.client.must([INSERT, "before"])
    slow = begin(follower, [[INSERT, "undone"], ENDLESS])
    for node in trio:
        await_open(node)
    waiting = begin(other, [[INSERT, "after"]])
    for node in trio:
        assert [values(node, level) for level in ("none", "weak", "linearizable")] == [["before"]] * 3
        with Events(node.address, "SELECT count(*) FROM t") as events:
            assert events.value() == 1
    assert leader.client.send("POST", "/activity?stop=1.1").status == 404
    cancel(other)
    assert (slow.result().json["error"], slow.result().headers[OUTCOME]) == (CANCELLED, "not-stored")
    assert "error" not in waiting.result().text
    trio.wait_until_equal()
    assert [values(node) for node in trio] == [["before", "after"]] * 3


@pytest.mark.heavy
def test_cancelled_queued_write_is_a_dead_letter_and_the_others_keep_their_order(trio):
    follower = trio[1]
    for statement in [INSERT, "a"], ENDLESS, [INSERT, "b"], LONG, [INSERT, "c"]:
        assert follower.client.queue([statement]).status == 200
    cancel(follower)
    assert follower.client.queue("[]", "wait").status == 200
    assert values(follower, "linearizable") == ["a", "b", 3_000_000, "c"]
    assert CANCELLED in follower.client.send("GET", "/db/queue/failed").text


def test_key_cancels_only_the_request_of_its_user(start_guarded):
    node = start_guarded(user("root", "all"), user("other", "execute"))
    node.login = ROOT
    node.client.send("POST", "/db/execute", [TABLE], ROOT)
    for path, sql, error in ("/db/execute", ENDLESS, CANCELLED), ("/db/request", counting(), "was stopped"):
        slow = begin(node, [sql], path, ROOT | {"Idempotency-Key": "k"})
        eventually(lambda: node.client.send("GET", "/activity", headers=ROOT).json["running"])
        if error == CANCELLED:
            await_open(node)
        assert node.client.send("POST", "/db/cancel?key=k", headers=basic("other", "pw")).status == 404
        assert node.client.send("POST", "/db/cancel?key=j", headers=ROOT).status == 404
        eventually(lambda: node.client.send("POST", "/db/cancel?key=k", headers=ROOT).status == 200)
        assert error in slow.result().text
    retry = node.client.send("POST", "/db/execute", [LONG], ROOT | {"Idempotency-Key": "k"})
    assert "error" not in retry.text


def test_schema_changes_and_vacuum_are_undone(node):
    node.client.must(TABLE, [INSERT, "a"])
    slow = begin(node, ["CREATE INDEX i ON t(v)", "VACUUM", "PRAGMA foreign_keys=ON", "DELETE FROM t",
                        ENDLESS])
    await_open(node)
    eventually(lambda: "max(i)" in applying(node).get("sql", ""))
    cancel(node)
    assert slow.result().json["error"] == CANCELLED
    assert node.client.column("SELECT name FROM sqlite_schema") == ["t"]
    assert node.client.value("PRAGMA foreign_keys") == 0
    assert node.client.must([INSERT, "b"]) == [{"last_insert_id": 2, "rows_affected": 1}]


@pytest.mark.parametrize("how", [signal.SIGTERM, signal.SIGKILL])
def test_restart_ends_an_endless_write(node, how):
    node.client.must(TABLE)
    begin(node, [[INSERT, "undone"], ENDLESS])
    await_open(node)
    node.signal(how)
    assert node.wait() == (0 if how == signal.SIGTERM else -how)
    node.start()
    node.client.must([INSERT, "a"])
    assert values(node) == ["a"]


def test_recovery_drops_an_open_entry_at_the_end_of_the_log(trio):
    trio[0].client.must([INSERT, "a"])
    begin(trio[0], [[INSERT, "undone"], ENDLESS])
    survivor = trio[2]
    await_open(survivor)
    stop_all(trio)
    forget_to_join(survivor)
    put(survivor, peers(survivor))
    survivor.start()
    assert values(survivor, "strong") == ["a"]


@pytest.mark.fast_elections
@pytest.mark.heavy
def test_forwarded_write_begins_again_after_a_failover(trio):
    leader = trio.leader()
    follower = trio.followers()[0]
    slow = begin(follower, [[INSERT, "once"], f"INSERT INTO t(v) {counting(10_000_000)}"])
    await_open(leader)
    leader.kill()
    assert "error" not in slow.result().text
    leader.start()
    trio.wait_until_equal()
    assert [values(node) for node in trio] == [["once", 10_000_000]] * 3


@pytest.mark.heavy
def test_large_open_entries_reach_a_follower_that_restarts(make_member, home):
    nodes = start_trio(make_member, "-vacuum-into-dir", str(home))
    leader, follower, _ = nodes
    # A request of this size may make many steps, but one with VACUUM INTO is long from the start.
    large = [["INSERT INTO t(v) VALUES(length(?))", "x" * (40 << 20)], f"VACUUM INTO '{home}/copy.db'"]
    follower.kill()
    assert leader.client.execute(large).results[0]["rows_affected"] == 1
    slow = begin(leader, [*large, ENDLESS])
    await_open(leader)
    follower.start()
    cancel(follower)
    assert slow.result().json["error"] == CANCELLED
    nodes.wait_until_equal()
    assert [values(node) for node in nodes] == [[40 << 20]] * 3


def test_write_that_runs_out_of_steps_fails_as_a_whole(start_node):
    node = start_node("-write-timeout", "500ms")
    node.client.must(TABLE)
    assert "(-write-timeout)" in node.client.execute([[INSERT, "undone"], ENDLESS]).json["error"]
    assert values(node) == []


def test_timeout_ends_a_write_whose_rows_are_few_and_expensive(node):
    node.client.must(TABLE, "WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 50) "
                     "INSERT INTO t(v) SELECT 0 FROM n")
    reply = node.client.execute(["UPDATE t SET v = length(hex(randomblob(10000000)))"], db_timeout="50ms")
    assert reply.results == [{"error": "execute timeout"}]


def test_max_seconds_overrides_db_timeout_and_holds_only_for_its_user(start_guarded):
    agent = user("agent", "limited") | {"tables": {"t": ["read", "insert"]}, "max_seconds": 0.2}
    node = start_guarded(user("root", "all"), agent)
    node.client.send("POST", "/db/execute", [TABLE], ROOT)
    login = basic("agent", "pw")
    assert "execute timeout" in node.client.send("POST", "/db/execute?db_timeout=1h", [ENDLESS], login).text
    assert "200ms" in node.client.send("POST", "/db/transaction?immediate", [ENDLESS], login).text
    assert "error" not in node.client.send("POST", "/db/execute", [LONG], ROOT).text


@pytest.mark.parametrize("statement", [
    "INSERT INTO words SELECT v FROM t", "INSERT INTO old_words SELECT v FROM t",
    "UPDATE t SET v = substr(hex(replace(v || v || v || v, ' ', '_')), 1, 9)"])
def test_write_with_few_but_large_rows_becomes_a_long_write(node, statement):
    node.client.must(TABLE, "CREATE VIRTUAL TABLE words USING fts5(v)",
                     "CREATE VIRTUAL TABLE old_words USING fts4(v)")
    node.client.must(*[[INSERT, "a few words " * 100_000]] * 8)
    before = node.client.execute([[INSERT, ""]], "raft_index").json["raft_index"]
    # The first attempt, the open entry, and the entry that keeps it.
    assert node.client.execute([statement], "raft_index").json["raft_index"] > before + 1


def test_timeout_and_cancel_end_a_write_that_reads_behind_large_values(node):
    node.client.must("CREATE TABLE files AS SELECT zeroblob(2000000) AS content, value AS name "
                     "FROM generate_series(1, 20)", TABLE,
                     "INSERT INTO t(v) SELECT -value FROM generate_series(1, 200000)")
    lookup = "UPDATE t SET v = (SELECT rowid FROM files WHERE name + 0 = v)"
    slow = begin(node, [lookup])
    cancel(node)
    assert slow.result().json["error"] == CANCELLED
    assert node.client.execute([lookup], db_timeout="200ms").results == [{"error": "execute timeout"}]


@pytest.mark.heavy
def test_long_sql_has_only_one_first_attempt(node):
    node.client.must(TABLE)
    indexes = [node.client.execute([LONG], "raft_index").json["raft_index"] for _ in range(3)]
    # The open entry, and the entry that keeps it.
    assert indexes == [indexes[0], indexes[0] + 2, indexes[0] + 4]


@pytest.mark.needs_idle_machine
def test_member_joins_and_leaves_between_long_writes(make_member):
    first = make_member()
    first.start()
    first.client.must(TABLE)
    slow = [begin(first, [LONG]) for _ in range(4)]
    await_open(first)
    joiner = make_member("-raft-non-voter", first=first)
    joiner.start()
    slow += [begin(first, [LONG]) for _ in range(2)]
    assert first.client.send("DELETE", "/remove", {"id": joiner.client.status("store.node_id")}).status == 200
    assert [each.result().results[0].get("rows_affected") for each in slow] == [1] * 6


@pytest.mark.needs_idle_machine
def test_write_is_stored_although_its_follower_has_stopped_waiting(trio):
    leader, follower = trio.leader(), trio.followers()[0]
    earlier = begin(leader, [ENDLESS])
    await_open(leader)
    assert "outcome is unknown" in follower.client.execute([LONG], timeout="100ms").json["error"]
    later = begin(follower, [[INSERT, "later"]])
    time.sleep(0.5)  # until it waits at the leader, too
    cancel(leader)
    assert earlier.result().json["error"] == CANCELLED and later.result().status == 200
    eventually(lambda: set(values(leader)) == {"later", 3_000_000})


def test_size_of_a_request_does_not_extend_its_timeout(node):
    node.client.must("CREATE VIRTUAL TABLE words USING fts5(v, tokenize=trigram)")
    documents = [["INSERT INTO words VALUES(?)", "a few words " * 5000]] * 200
    assert "execute timeout" in node.client.execute(documents, "transaction", db_timeout="20ms").text
    assert node.client.value("SELECT count(*) FROM words") == 0


def test_request_of_a_reader_never_reaches_the_log(start_guarded):
    node = start_guarded(user("root", "all"), user("reader", "limited") | {"tables": {"t": ["read"]}})
    index = node.client.send("POST", "/db/execute?raft_index", [TABLE], ROOT).json["raft_index"]
    login = basic("reader", "pw")
    for path in "/db/execute", "/db/request", "/db/script", "/db/execute?transaction", "/db/script?bail":
        results = node.client.send("POST", path, [VALUES, "SELECT * FROM typo", [INSERT, 1]], login).results
        assert ["error" in each for each in results] == [False, True, True][:2 if "?" in path else 3], path
    assert "no such table" in Stream(node, login).send({"type": "sequence", "sql": "SELECT * FROM typo"}).text
    assert node.client.send("GET", "/status?key=store.fsm_index", headers=ROOT).json == index


@pytest.mark.parametrize("path", ["/db/script", "/db/script?bail", "/db/script?atomic"])
def test_script_of_a_reader_ends_where_that_of_a_writer_does(start_guarded, path):
    rights = {"reader": ["read"], "writer": ["read", "insert"]}
    node = start_guarded(*(user(name, "limited") | {"tables": {"t": each}} for name, each in rights.items()))

    def outline(name, script):
        reply = node.client.send("POST", path, script, basic(name, "pw")).json
        return ["error" in each for each in reply["results"]], reply.get("error"), reply.get("undone")

    for script in (["SELECT * FROM typo", "SELECT 2"], ["SELECT typo(1)", "SELECT 2"],
                   ["BEGIN", "SELECT * FROM typo", "SELECT 2", "COMMIT"],
                   ["SAVEPOINT a", "SELECT * FROM typo", "SELECT 2", "RELEASE a"],
                   ["BEGIN IMMEDIATE", "SELECT 1", "COMMIT"]):
        assert outline("reader", script) == outline("writer", script), script
    fails_midway = ["SELECT 1", "SELECT abs(-9223372036854775808)", "SELECT 2"]
    for name in rights:
        assert outline(name, fails_midway)[0] == [False, True, False][:2 if "?" in path else 3]
        assert outline(name, ["SELECT zeroblob(2000000000)", "SELECT 2"])[0] == [True]


def test_definition_of_a_reader_is_judged_by_the_current_schema(start_guarded):
    node = start_guarded(user("root", "all"), user("reader", "limited") | {"tables": {"*": ["read"]}})

    def is_allowed(statement):
        return "error" not in node.client.send("POST", "/db/request", [statement], basic("reader", "pw")).text

    for kind, rest in (("TABLE", "(v)"), ("TRIGGER", "AFTER INSERT ON t BEGIN SELECT 1; END")):
        create, drop = f"CREATE {kind} IF NOT EXISTS t {rest}", f"DROP {kind} IF EXISTS t"
        assert (is_allowed(create), is_allowed(drop)) == (False, True), kind
        node.client.send("POST", "/db/execute", [create], ROOT)
        assert (is_allowed(create), is_allowed(drop)) == (True, False), kind


def test_slow_reads_leave_a_reader_for_short_ones(start_node):
    node = start_node("-db-max-ro-conns", "4")
    for _ in range(6):
        begin(node, [counting()], "/db/query")
    eventually(lambda: len(node.client.send("GET", "/activity").json["running"]) == 6)
    assert node.client.value("SELECT 1") == 1


def test_outcome_header_is_only_for_writes_that_left_nothing(trio):
    client = trio[1].client
    assert client.execute(["ATTACH 'x' AS x"]).headers[OUTCOME] == "not-stored"
    assert client.execute(["BEGIN", [INSERT, 1]]).headers[OUTCOME] == "not-stored"
    partly = client.execute([[INSERT, 1], "BEGIN", [INSERT, 2]])
    assert "Stored: statement 1" in partly.text and OUTCOME not in partly.headers
    assert OUTCOME not in client.execute([[INSERT, 3]]).headers
    for node in trio[1:]:
        node.signal(signal.SIGSTOP)
    assert trio[0].client.execute([[INSERT, 4]]).headers[OUTCOME] == "unknown"
