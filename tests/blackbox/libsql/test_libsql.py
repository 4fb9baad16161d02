"""Hrana over HTTP, the protocol of libSQL's clients, as it is on the wire."""

import base64
import json
import math
import signal

import pytest
from conftest import start_trio

from guards import BCRYPT_OF_SECRET, basic, user
from members import INSERT, TABLE
from node import eventually
from protocols.streams import (ENDLESS, Stream, atomic, batch, bearer, encoded, execute, ok,
                               open_transactions, running, statement, stop)
from queues import in_background
from transaction_samples import FAMILY, MIGRATION, VALUES
from scrubs import NOTHING, scrub

CLOSE = {"type": "close"}
ONE, TWO = "INSERT INTO t VALUES(1, 'one')", "INSERT INTO t VALUES(2, 'two')"
ORPHAN = "INSERT INTO child VALUES(1)"
AUTOCOMMIT = {"type": "is_autocommit"}


@pytest.fixture
def stream(emptied):
    emptied.client.must(TABLE)
    return Stream(emptied)


def stored(stream):
    """What another client sees."""
    return [value for value, in Stream(stream.node, stream.headers).rows(VALUES)]


def failure(reply):
    """The status and code of an HTTP error, which must have the form that all clients can read."""
    assert reply.headers["Content-Type"] == "application/json"
    assert reply.json["message"] and reply.json["error"] is True, reply.text
    return reply.status, reply.json["code"]


def script(sql):
    return {"type": "sequence", "sql": sql}


def describe(sql):
    return {"type": "describe", "sql": sql}


def store(number, sql):
    return {"type": "store_sql", "sql_id": number, "sql": sql}


def by_id(number, *arguments):
    return execute(None, *arguments, sql_id=number)


def log_index(node):
    return node.client.send("GET", "/status?key=store.raft.last_log_index", headers=node.login).json


# Endpoints.

@pytest.mark.parametrize("path", ["/v2/pipeline", "/v3/pipeline"])
def test_pipeline_runs_all_requests_in_order_despite_errors(stream, path):
    reply = stream.node.client.send("POST", path, {"unknown": [1], "requests": [
        execute(INSERT, "x", replication_index=None, named_args=None), execute(ONE), execute(VALUES), CLOSE]})
    assert (reply.status, reply.headers["Content-Type"]) == (200, "application/json")
    answer = reply.json
    for number in (0, 2):
        assert answer["results"][number]["response"]["result"].pop("query_duration_ms") > 0
    assert answer == {"baton": None, "base_url": None, "results": [
        {"type": "ok", "response": {"type": "execute", "result": {
            "cols": [], "rows": [], "affected_row_count": 1, "last_insert_rowid": "1",
            "rows_read": 0, "rows_written": 1}}},
        {"type": "error", "error": {"message": "SQLite error: UNIQUE constraint failed: t.id",
                                    "code": "SQLITE_CONSTRAINT"}},
        {"type": "ok", "response": {"type": "execute", "result": {
            "cols": [{"name": "v", "decltype": None}], "rows": [[{"type": "text", "value": "x"}]],
            "affected_row_count": 0, "last_insert_rowid": None, "rows_read": 1, "rows_written": 0}}},
        {"type": "ok", "response": CLOSE}]}


def test_first_version_runs_statement_and_batch_and_leaves_nothing_open(stream):
    send = lambda path, body: stream.node.client.send("POST", path, body)
    assert send("/v1/execute", {"stmt": statement(ONE)}).json["result"]["affected_row_count"] == 1
    assert failure(send("/v1/execute", {"stmt": statement(ONE)})) == (400, "SQLITE_CONSTRAINT")
    assert send("/v1/batch", batch("BEGIN", TWO)).json["result"]["step_errors"] == [None, None]
    assert (stored(stream), open_transactions(stream.node)) == (["one"], 0)


def test_cursor_returns_lines_of_steps_that_ran_and_keeps_transaction(stream):
    lines = stream.cursor(batch("BEGIN", f"{ONE} RETURNING v", (AUTOCOMMIT, "SELECT 1"), "nonsense"))
    assert lines[2:] == [
        {"type": "step_begin", "step": 1, "cols": [{"name": "v", "decltype": None}]},
        {"type": "row", "row": [{"type": "text", "value": "one"}]},
        {"type": "step_end", "affected_row_count": 1, "last_insert_rowid": "1"},
        {"type": "step_error", "step": 3,
         "error": {"message": 'SQLite error: near "nonsense": syntax error', "code": "SQLITE_ERROR"}}]
    assert stored(stream) == []
    stream.must("COMMIT")
    assert stored(stream) == ["one"]


def test_encryption_key_is_refused(stream):
    assert failure(Stream(stream.node, {"x-turso-encryption-key": "k"}).send(execute(ONE)))[0] == 400
    assert stored(stream) == []


def test_malformed_request_returns_400_and_runs_nothing(stream):
    deep = AUTOCOMMIT
    for _ in range(101):
        deep = {"type": "not", "cond": deep}
    values = [1, {}, {"type": "date"}, {"type": "integer", "value": 1}, {"type": "integer", "value": "1.5"},
              {"type": "integer", "value": str(2**63)}, {"type": "float", "value": "1"}, {"type": "text"},
              {"type": "blob", "base64": "!"}]
    wrong = [None, {}, {"type": "nothing"}, {"type": "execute"}, {"type": "batch"}, execute(1),
             execute("SELECT 1", want_rows="no"), execute("SELECT :a", named_args=[{"name": "a"}]),
             *[execute("SELECT ?", args=[value]) for value in values],
             *[batch("SELECT 1", (condition, "SELECT 1"))
               for condition in (ok(1), ok(-1), {"type": "ok"}, {"type": "not"}, deep)]]
    for request in wrong:
        assert failure(stream.send(execute(ONE), request)) == (400, "PROTO_ERROR"), request
    whole = json.dumps({"requests": [execute(ONE)]})
    for body in ("", "[]", "{}", whole[:-1], whole.encode().replace(b"one", b"\xff")):
        assert failure(stream.node.client.send("POST", "/v2/pipeline", body)) == (400, "PROTO_ERROR"), body
    for stream.baton in ("!", "AAAA", "////"):
        assert failure(stream.send(execute(ONE))) == (400, "BATON_INVALID")
    assert stored(stream) == []


# Statements and values.

@pytest.mark.parametrize("begins", [False, True], ids=["alone", "in transaction"])
def test_values_keep_type_and_content(stream, begins):
    values = [None, 2**63 - 1, -2**63, 2.0, 5e-324, 0.1, "", "ä\0\"\n𝄞", "x'00'", "2024-01-02 03:04:05",
              b"", b"\x01\xff", b"\0"]
    if begins:
        stream.must("BEGIN")
    for value in values:
        stream.result(execute(INSERT, value))
    if begins:
        stream.must("COMMIT")
    assert repr(stored(stream)) == repr(values)


def test_unusual_values_have_forms_that_clients_read(stream):
    result = stream.result(execute("SELECT ?, ?, -9e999, CAST(x'61ff' AS TEXT)", args=[
        {"type": "blob", "base64": "Af8"}, {"type": "float", "value": 2}]))
    assert result["rows"] == [[{"type": "blob", "base64": "Af8"}, {"type": "float", "value": 2},
                               {"type": "float", "value": -math.inf}, {"type": "text", "value": "a\ufffd"}]]


def test_columns_have_types_as_declared(stream):
    stream.must("CREATE TABLE typed(a DateTime, b VARCHAR(10))", "INSERT INTO typed VALUES('2024-01-02', 1)")
    result = stream.must("SELECT a, b, count (*) FROM typed")
    assert result["cols"] == [{"name": "a", "decltype": "DateTime"}, {"name": "b", "decltype": "VARCHAR(10)"},
                              {"name": "count (*)", "decltype": None}]
    assert result["rows"] == [[encoded("2024-01-02"), encoded("1"), encoded(1)]]


def test_arguments_bind_by_name_and_must_match_parameters(stream):
    named = lambda *names: [{"name": name, "value": encoded(name)} for name in names]
    assert stream.rows("SELECT :a, @b, $c, ?4", named_args=named("?4", "c", "@b", "a")) == [
        ["a", "@b", "c", "?4"]]
    for request in (execute(INSERT), execute(INSERT, 1, 2), execute("SELECT :a", named_args=named("a", "z")),
                    execute("INSERT INTO t VALUES(?, :a)", named_args=named("a"))):
        assert stream.code(request) == "SQLITE_RANGE"
    assert stream.rows("EXPLAIN QUERY PLAN SELECT * FROM t WHERE id = ? OR v = :v")
    assert stored(stream) == []


def test_statement_without_want_rows_runs_and_returns_none(stream):
    assert stream.rows(f"{ONE} RETURNING v; -- comment", want_rows=False) == []
    assert stored(stream) == ["one"]


@pytest.mark.parametrize("sql, code", [
    (f"{ONE}; {TWO}", "SQL_MANY_STATEMENTS"), ("ATTACH ':memory:' AS m", "SQLITE_AUTH"),
    ("PRAGMA query_only=OFF", "SQLITE_AUTH"), ("INSERT INTO t VALUES('a', 1)", "SQLITE_MISMATCH"),
    ("ALTER TABLE t ADD COLUMN v", "SQLITE_ERROR")])
def test_failed_statement_has_code_and_transaction_goes_on(stream, sql, code):
    assert stream.code(sql) == code
    stream.must("BEGIN", ONE)
    assert stream.code(sql) == code
    stream.must(TWO, "COMMIT")
    assert stored(stream) == ["one", "two"]


def test_describe_runs_nothing_and_sees_tables_of_transaction(stream):
    assert stream.result(describe("INSERT INTO t VALUES(?, :v) RETURNING id")) == {
        "params": [{"name": None}, {"name": ":v"}], "cols": [{"name": "id", "decltype": "INTEGER"}],
        "is_explain": False, "is_readonly": False}
    assert stream.result(describe("EXPLAIN SELECT 1"))["is_explain"]
    stream.result(describe("BEGIN READONLY"))
    assert stream.is_autocommit() and stream.code(describe("SELECT * FROM new")) == "SQLITE_ERROR"
    stream.must("BEGIN", "CREATE TABLE new(a)")
    assert stream.result(describe("SELECT * FROM new"))["is_readonly"]
    stream.result(describe(ONE))
    stream.must("COMMIT")
    assert stored(stream) == []


def test_stored_texts_belong_to_stream_and_are_limited(stream):
    assert stream.send(*[store(n, INSERT) for n in range(100)]).text.count('"ok"') == 100
    assert stream.code(store(100, INSERT)) == "SQL_STORE_TOO_MANY"
    stream.result(by_id(99, "stored"))
    assert Stream(stream.node).code(by_id(99, "other")) == "PROTO_ERROR"
    for number in (99, 12345):
        stream.response({"type": "close_sql", "sql_id": number})
    assert stream.code(by_id(99, "closed")) == stream.code(store(0, "SELECT 1")) == "PROTO_ERROR"
    assert stream.code(store(99, " " * (64 * 1024 + 1))) == "SQL_STORE_TOO_MANY"
    assert stored(stream) == ["stored"]


def test_stream_keeps_its_own_last_rowid_and_changes(stream):
    counters = "SELECT last_insert_rowid(), changes()"
    stream.must("INSERT INTO t VALUES(5, 0), (6, 0)")
    Stream(stream.node).must(ONE)
    assert (stream.rows(counters), Stream(stream.node).rows(counters)) == ([[6, 2]], [[0, 0]])
    stream.must("BEGIN", "INSERT INTO t VALUES(9, last_insert_rowid() + changes())", "COMMIT")
    assert (stream.rows(counters), stored(stream)[-1]) == ([[9, 1]], 8)


def test_pragma_foreign_keys_lasts_only_for_its_stream(start_node):
    node = start_node("-fk")
    node.client.must(*FAMILY)
    migration, other = Stream(node), Stream(node)
    assert migration.code(ORPHAN) == "SQLITE_CONSTRAINT"
    migration.must("PRAGMA foreign_keys=off", ORPHAN, "BEGIN", "PRAGMA foreign_keys=on", ORPHAN, "COMMIT")
    assert migration.outcomes(atomic(ORPHAN)) == ["ok", "ok", "ok", None]
    assert [each.rows("PRAGMA foreign_keys") for each in (migration, other)] == [[[0]], [[1]]]
    assert other.code(ORPHAN) == "SQLITE_CONSTRAINT" and "FOREIGN KEY" in node.client.execute([ORPHAN]).text
    other.must("BEGIN", "INSERT INTO late_child VALUES(2)")
    assert other.code("COMMIT") == "SQLITE_CONSTRAINT"
    other.must("INSERT INTO parent VALUES(2)", "COMMIT")
    assert node.client.rows("SELECT p FROM child UNION ALL SELECT p FROM late_child") == [[1], [1], [1], [2]]


# Batches and scripts.

def test_conditions_decide_which_steps_run(stream):
    error = lambda step: {"type": "error", "step": step}
    conditions = [ok(1), error(1), error(2), {"type": "not", "cond": ok(2)}, AUTOCOMMIT,
                  {"type": "and", "conds": [ok(0), ok(1)]}, {"type": "or", "conds": [ok(1), ok(0)]},
                  {"type": "and", "conds": []}, {"type": "or", "conds": []}]
    assert stream.outcomes(batch(ONE, ONE, *[(each, "SELECT 1") for each in conditions])) == [
        "ok", "SQLITE_CONSTRAINT", None, "ok", None, "ok", "ok", None, "ok", "ok", None]
    assert stored(stream) == ["one"]


def test_batch_with_begin_and_commit_is_one_write_or_none(stream):
    assert stream.outcomes(atomic(ONE, ONE, TWO)) == ["ok", "ok", "SQLITE_CONSTRAINT", None, None, "ok"]
    assert stream.outcomes(atomic(ONE, begin="BEGIN TRANSACTION READONLY"))[1] == "SQLITE_READONLY"
    assert stream.is_autocommit() and stored(stream) == []
    before = log_index(stream.node)
    assert stream.outcomes(atomic(ONE, VALUES, TWO)) == ["ok"] * 5 + [None]
    assert (stored(stream), log_index(stream.node)) == (["one", "two"], before + 1)


def test_script_stops_at_first_error_and_keeps_what_was_committed(stream):
    assert stream.code(script(
        "CREATE TRIGGER loud AFTER INSERT ON t BEGIN UPDATE t SET v = upper(v); SELECT ';'; END; -- ;\n"
        f"BEGIN; {ONE}; COMMIT; BEGIN; {TWO}; nonsense; COMMIT; DELETE FROM t")) == "SQLITE_ERROR"
    assert not stream.is_autocommit() and "ROLLBACK" in stream.error(TWO)["message"]
    stream.must("ROLLBACK")
    assert stream.is_autocommit() and stored(stream) == ["ONE"]


# Statements that do not end.

def endless_read(*before):
    return {"requests": [*map(execute, before), execute(f"{ENDLESS} WHERE i <> ?", "secret")]}


def begin_endless(node, *before):
    """The thread of the request, and the list of its reply."""
    waiting = in_background(lambda: node.new_client().send("POST", "/v2/pipeline", endless_read(*before)))
    eventually(lambda: running(node))
    return waiting


def test_endless_read_is_listed_without_arguments_and_can_be_stopped(stream):
    thread, replies = begin_endless(stream.node)
    [request] = running(stream.node)
    assert request["sql"] == f"{ENDLESS} WHERE i <> ?"
    stop(stream.node, request)
    thread.join(20)  # shorter than its time limit
    assert replies[0].results[0]["type"] == "error"


def test_endless_read_ends_when_its_client_disconnects(stream):
    body = json.dumps(endless_read())
    with stream.node.connect() as connection:
        connection.sendall(f"POST /v2/pipeline HTTP/1.1\r\nHost: {stream.node.address}\r\n"
                           f"Content-Length: {len(body)}\r\n\r\n{body}".encode())
        eventually(lambda: running(stream.node))
    eventually(lambda: not running(stream.node, ""))  # sooner than its time limit


def test_sigterm_interrupts_endless_read_in_transaction(node):
    thread, replies = begin_endless(node, "BEGIN")
    node.signal(signal.SIGTERM)
    thread.join()
    assert replies[0].results[1]["type"] == "error" and "too long" not in replies[0].text
    assert node.wait() == 0


def test_endless_write_with_write_timeout_fails_and_stores_nothing(start_node):
    stream = Stream(start_node("-write-timeout", "300ms"))
    eventually(lambda: stream.ask(execute(TABLE))["type"] == "ok")
    assert "timeout" in stream.error(f"INSERT INTO t(v) {ENDLESS}")["message"]
    assert stream.outcomes(atomic(ONE, ENDLESS))[-2:] == [None, "ok"]
    assert stored(stream) == []


# Transactions.

def test_later_commit_of_two_in_conflict_fails_with_busy(stream):
    other = Stream(stream.node)
    for each, sql in ((stream, ONE), (other, TWO)):
        each.must("BEGIN", "SELECT count(*) FROM t", sql)
    stream.must("COMMIT")
    error = other.error("COMMIT")
    assert error["code"] == "SQLITE_BUSY" and error["message"].startswith("database is locked")
    other.must("ROLLBACK")  # as mappers do after any error
    assert stored(stream) == ["one"]
    other.must("BEGIN;", "SELECT count(*) FROM t", TWO, "END")
    assert stored(stream) == ["one", "two"]


@pytest.mark.parametrize("begin", ["BEGIN READONLY", "BEGIN TRANSACTION READONLY"])
def test_read_only_transaction_keeps_view_and_refuses_writes(stream, begin):
    stream.must(begin, VALUES)
    Stream(stream.node).must(ONE)
    assert stream.rows(VALUES) == [] and stream.code(TWO) == "SQLITE_READONLY"
    stream.must("COMMIT", TWO)


def test_misplaced_begin_commit_and_rollback_fail_as_in_sqlite(stream):
    for word in ("commit", "rollback"):
        assert f"cannot {word} - no transaction is active" in stream.error(word)["message"]
    stream.must("BEGIN ", ONE)
    assert "cannot start a transaction within a transaction" in stream.error("BEGIN")["message"]
    assert stream.code(ONE.replace("INSERT", "INSERT OR ROLLBACK")) == "SQLITE_CONSTRAINT"
    assert stream.is_autocommit() and stored(stream) == []


def test_release_of_outermost_savepoint_commits(stream):
    stream.must("savepoint sp0", ONE, "savepoint sp1", TWO, "rollback to savepoint sp1", "RELEASE sp1")
    assert not stream.is_autocommit() and stored(stream) == []
    stream.must("RELEASE SAVEPOINT sp0")
    assert stream.is_autocommit() and stored(stream) == ["one"]


def test_refused_release_keeps_its_savepoints(start_node):
    stream = Stream(start_node("-fk"))
    stream.must(TABLE, *FAMILY, "SAVEPOINT a", ONE, "SAVEPOINT b", "INSERT INTO late_child VALUES(2)")
    assert stream.code("RELEASE a") == "SQLITE_CONSTRAINT"
    stream.must("ROLLBACK TO b", "RELEASE a", TWO)
    assert stored(stream) == ["one", "two"]
    stream.must("PRAGMA defer_foreign_keys=ON", "BEGIN", ORPHAN, "INSERT INTO parent VALUES(1)", "COMMIT")


def test_used_baton_of_transaction_can_only_close_it(stream):
    stream.must("BEGIN", ONE)
    late = Stream(stream.node)
    late.baton = stream.baton
    stream.must(TWO)
    for sql in ("DELETE FROM t", "COMMIT"):
        assert failure(late.send(execute(sql))) == (400, "BATON_REUSED")
    closed, after = late.send(CLOSE, execute(ONE)).results
    assert (closed["type"], after["error"]["code"], late.baton) == ("ok", "STREAM_CLOSED", None)
    assert stream.code("COMMIT") == "STREAM_EXPIRED"
    assert stored(stream) == []


def test_expired_transaction_runs_no_further_statement_and_idle_stream_lives_on(start_node):
    node = start_node("-transaction-idle", "500ms")
    idle, sleeper = Stream(node), Stream(node)
    idle.must(TABLE)
    # On a busy machine, even the first request may be too late.
    sleeper.send(execute("BEGIN"), execute(ONE))
    eventually(lambda: open_transactions(node) == 0)
    for sql in (TWO, TWO, "COMMIT"):
        assert sleeper.code(sql) == "STREAM_EXPIRED"
    sleeper.must("ROLLBACK")
    assert idle.rows(VALUES) == sleeper.rows(VALUES) == []


def test_stream_survives_restart_unless_it_has_transaction(node):
    node.client.must(TABLE, *FAMILY)
    pooled, writer = Stream(node), Stream(node)
    pooled.response(store(1, "SELECT last_insert_rowid()"))
    pooled.must("PRAGMA foreign_keys=ON", TWO)
    writer.must("BEGIN", ONE)
    node.restart()
    assert pooled.result(by_id(1))["rows"] == [[encoded(2)]] and pooled.code(ORPHAN) == "SQLITE_CONSTRAINT"
    committer = Stream(node)
    committer.baton = writer.baton
    assert (writer.code(TWO), committer.code("COMMIT")) == ("STREAM_EXPIRED", "OUTCOME_UNKNOWN")
    assert stored(pooled) == ["two"]


# Logins.

def test_token_is_login_in_clear_or_base64(start_guarded):
    node = start_guarded(user("ann", "query", password="a:b c"), user("zoë", "query", password="ß"),
                         user("hashed", "query", password=BCRYPT_OF_SECRET), user("writer", "execute"))
    coded = lambda text: bearer(base64.b64encode(text.encode()).decode())
    for login in (bearer("ann:a:b c"), coded("ann:a:b c"), basic("ann", "a:b c"), coded("zoë:ß"),
                  bearer("hashed:secret")):
        assert Stream(node, login).rows("SELECT 1") == [[1]], login
    for login in (None, bearer(""), bearer("None"), bearer("ann"), bearer("ann:a"), coded("ann:"),
                  bearer("hashed:wrong"), bearer(f"hashed:{BCRYPT_OF_SECRET}"), bearer("writer:pw"),
                  bearer("eyJhbGciOiJub25lIn0.e30.")):
        assert failure(Stream(node, login).send(execute("SELECT 1"))) == (401, "UNAUTHORIZED"), login
    for path, status in (("/v2", 200), ("/v3", 200), ("/health", 200), ("/v1/jobs", 404),
                         ("/v3-protobuf", 404)):
        assert node.client.send("GET", path).status == status


def test_user_without_execute_writes_nothing(start_guarded):
    node = start_guarded(user("ops2", "all"), user("reader", "query", password=BCRYPT_OF_SECRET),
                         user("writer", "execute", password=BCRYPT_OF_SECRET),
                         {"username": "*", "perms": ["query"]})
    node.login = basic("ops2", "pw")
    writer = Stream(node, bearer("writer:secret"))
    writer.must(TABLE, "BEGIN", ONE)
    before = log_index(node)
    for login in (bearer("reader:secret"), bearer("writer:wrong"), None, bearer(""), bearer("None")):
        reader = Stream(node, login)
        for ending in ("BEGIN IMMEDIATE", "COMMIT"):
            for sql in (TWO, f"{TWO} RETURNING v", "DROP TABLE t", "PRAGMA user_version=1", "ANALYZE"):
                assert reader.code(sql) == "SQLITE_READONLY", (login, sql)
            reader.must(VALUES, ending)
        assert reader.outcomes(atomic(VALUES, TWO))[1:3] == ["ok", "SQLITE_READONLY"]
        assert reader.code(script(TWO)) == "SQLITE_READONLY"
    for login in (bearer("reader:secret"), bearer("ops2:pw"), bearer("writer:wrong"), None):
        other = Stream(node, login)
        other.baton = writer.baton
        assert other.code("COMMIT") == "STREAM_EXPIRED", login
    assert log_index(node) == before
    writer.must("COMMIT")
    assert stored(writer) == ["one"]


def test_user_who_loses_execute_commits_nothing(start_guarded):
    node = start_guarded(user("ann", "query", "execute"))
    stream, probe = Stream(node, bearer("ann:pw")), Stream(node, bearer("ann:pw"))
    stream.must(TABLE, "BEGIN", ONE)
    node.users.write_text(json.dumps([user("ann", "query")]))
    node.signal(signal.SIGHUP)
    eventually(lambda: probe.ask(execute("DELETE FROM t"))["type"] == "error")
    assert "may not write any more" in stream.error("COMMIT")["message"]
    assert stored(stream) == []


# A cluster.

def test_stream_moves_between_nodes_and_ends_only_with_node_of_its_transaction(make_member):
    first, second, third = cluster = start_trio(make_member, "-transaction-idle", "1m")
    stream = Stream(second)
    stream.must("CREATE TABLE new(a)")
    stream.node = third
    stream.result(describe("INSERT INTO new VALUES(?)"))
    assert stream.outcomes(atomic(ONE)) == ["ok", "ok", "ok", None]
    for number, sql in enumerate(["BEGIN", *MIGRATION, TWO]):
        stream.node = cluster[number % 3]
        stream.must(sql)
    assert first.client.send("POST", "/leader?wait", {"id": "2"},
                             {"Content-Type": "application/json"}).status == 200
    assert cluster.leader() is second
    stream.node, late = third, Stream(third)
    late.baton = stream.baton
    stream.must("COMMIT")
    assert failure(late.send(execute(ONE), execute("COMMIT"))) == (400, "TRANSACTION_COMMITTED")
    assert stored(stream) == ["one", "two"]
    assert scrub(second).items() >= NOTHING.items()

    stream.must("BEGIN", "DELETE FROM t")
    assert second.stop() == 0
    assert stream.code("COMMIT") == "OUTCOME_UNKNOWN"
    cluster.leader()
    assert stored(stream) == ["one", "two"]
