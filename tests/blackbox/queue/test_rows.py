"""POST /db/rows/<table>. tests/unit/http/rows_body_test.cc has the details of parsing."""

import gzip
import json
from urllib.parse import quote

import pytest

from queues import dead_letters

TABLE = "CREATE TABLE t(a DEFAULT 'default', b)"
OBJECTS = [{"a": 2**53 + 1, "b": "é😀\0\u2028"}, {"b": {"c": [1, None]}, "a": "x'00'"}, {},
           {"a": 0.1, "b": ""}]
ROWS = [[2**53 + 1, "é😀\0\u2028"], ["x'00'", '{"c":[1,null]}'], ["default", None], [0.1, ""]]
LINES = "".join(json.dumps(each, ensure_ascii=False) + "\n" for each in OBJECTS)
ONE_BAD_ROW = [{"a": 1}, {"unknown": 2}, {"a": 3}]


@pytest.fixture
def node(emptied):
    emptied.client.must(TABLE)
    return emptied


def post(client, body, target="t?wait", headers=None):
    return client.send("POST", f"/db/rows/{target}", body, headers)


@pytest.mark.parametrize("body, headers", [
    pytest.param(LINES, {"Content-Type": "application/x-www-form-urlencoded"}, id="lines"),
    pytest.param(json.dumps(OBJECTS, indent=2), {"Content-Type": "text/plain"}, id="array"),
    pytest.param(LINES.replace("\n", "\r\n\r\n").encode("utf-8-sig"), {}, id="crlf"),
    pytest.param(LINES.encode("utf-16"), {}, id="utf-16"),
    pytest.param(gzip.compress(LINES.encode()), {"Content-Encoding": "gzip"}, id="gzip")])
def test_all_formats_give_the_same_rows(client, body, headers):
    reply = post(client, body, "t", headers)
    assert (reply.status, reply.results) == (200, [])
    assert client.ask(reply.number, "wait").json["state"] == "applied"
    assert client.rows("SELECT * FROM t") == ROWS


def test_column_takes_whole_objects(client):
    post(client, LINES, "t?wait&column=b")
    assert [json.loads(each) for each in client.column("SELECT b FROM t")] == OBJECTS


def test_extra_takes_the_keys_that_the_table_lacks_when_the_row_is_executed(client):
    number = post(client, [{"a": 1}, {"a": 2, "new": [True]}], "late?wait&extra=more").number
    client.must("CREATE TABLE late(a, more)")
    assert client.send("POST", f"/db/queue/failed?sequence_number={number}").json["stored"] == 1
    client.queue(["ALTER TABLE late ADD new"])
    post(client, {"new": 3, "newer": None}, "late?wait&extra=more")
    assert client.rows("SELECT * FROM late") == [
        [1, None, None], [2, '{"new":[true]}', None], [None, '{"newer":null}', 3]]


def test_odd_rows_cost_no_others(client):
    wide = json.dumps({str(n): n for n in range(2001)}).encode()
    body = b'{"a":"\\ud83d"}{"a":"\xe9"}{"a":1,"a":2}{"a\\u0000":1}' + wide + b'{"a":18446744073709551615}'
    assert post(client, body).status == 200
    assert client.column("SELECT a FROM t") == ["\ufffd", "\ufffd", 2, "18446744073709551615"]


def test_empty_batch_succeeds(client):
    assert [post(client, body, "t").status for body in ("", "[]")] == [200, 200]


def test_table_may_have_a_name_that_looks_like_a_mistake(client):
    client.must('CREATE TABLE "main.t/"(a)')
    assert post(client, {"a": 1}, "main.t/?wait").status == 200
    assert client.rows('SELECT * FROM "main.t/"') == [[1]]


def test_names_are_never_sql(client):
    name = 'é/"; PRAGMA journal_mode=off; --?'
    quoted = '"' + name.replace('"', '""') + '"'
    client.must(f"CREATE TABLE {quoted}({quoted})")
    post(client, {name: 1}, quote(name, safe="") + "?wait")
    assert client.rows(f"SELECT * FROM {quoted}") == [[1]]


def test_invalid_request_gets_400_and_queues_nothing(client):
    accepted = client.queue_report()["accepted"]
    for body, target, headers, error in [
            (LINES + '{"a":', "t", {}, "line 5"), (gzip.compress(b"{}"), "t", {}, "Content-Encoding"),
            (LINES.encode("utf-16-le"), "t", {}, "line 1"), (LINES, "t?column=a&extra=b", {}, "combined"),
            (LINES, "t/", {}, "no such table: t/"), (LINES, "main.t", {}, "without a schema"),
            (LINES, "t/v1/logs", {}, "no such table: t/v1/logs"),
            (LINES, "", {}, "table name"), (LINES, "t%00x", {}, "table name"),
            (LINES, "t?column", {}, "column name"), (LINES, "t", {"Idempotency-Key": "a b"}, "Key")]:
        reply = post(client, body, target, headers)
        assert reply.status == 400 and error in reply.text, reply.text
    assert client.queue_report()["accepted"] == accepted


def test_statements_larger_than_the_queue_get_413(client):
    assert post(client, '{}{"a":1}' * 33_000, "t" * 1024).status == 413


@pytest.mark.parametrize("target, stored", [("t?wait", [1, 3]), ("t?wait&transaction", [])])
def test_row_fails_alone_unless_in_transaction(client, target, stored):
    reply = post(client, ONE_BAD_ROW, target)
    assert reply.status == 200 and "no column named unknown" in reply.results[1]["error"]
    assert client.column("SELECT a FROM t") == stored


def test_failed_row_becomes_a_dead_letter_even_with_wait(client):
    number = post(client, ONE_BAD_ROW).number
    [letter] = [each for each in dead_letters(client) if each["sequence_number"] == number]
    assert letter["statements"] == [['INSERT INTO "t"("unknown") VALUES(?)', 2]]


def test_write_queue_tx_makes_requests_atomic(start_node):
    client = start_node("-write-queue-tx").client
    client.must(TABLE)
    assert post(client, ONE_BAD_ROW).status == 200
    assert client.rows("SELECT * FROM t") == []


def test_idempotency_key_stores_rows_once(client):
    for _ in range(2):
        assert post(client, LINES, headers={"Idempotency-Key": "rows"}).status == 200
    assert client.rows("SELECT * FROM t") == ROWS


def test_wait_that_times_out_gets_202(client):
    reply = post(client, "{}" * 100_000, "t?wait&timeout=1ms")
    assert reply.status == 202
    client.ask(reply.number, "wait")
    assert client.value("SELECT count(*) FROM t") == 100_000


@pytest.mark.parametrize("key", ["oid", "ROWID", "_rowid_"])
def test_name_of_the_rowid_must_be_a_declared_column(client, key):
    assert "no such column" in post(client, {key: 7, "a": 1}).results[0]["error"]
    client.must("DROP TABLE t", f"CREATE TABLE t(a, b, {key})")
    assert post(client, {key: "1.3.6", "a": 2}).results == []
    assert client.rows("SELECT * FROM t") == [[2, None, "1.3.6"]]


def test_reused_key_leaves_no_dead_letter(client):
    statuses = [post(client, {"a": n}, headers={"Idempotency-Key": "twice"}).status for n in (1, 2)]
    assert statuses == [200, 422]
    assert not any("idempotency" in each["error"] for each in dead_letters(client))


@pytest.mark.slow
def test_long_errors_of_many_rows_fit_into_memory(make_node):
    node = make_node()
    node.wrapper = ["prlimit", f"--data={512 << 20}"]
    node.start()
    node.client.must(f"CREATE TABLE t(v CHECK(v = '{'x' * 3000}'))")
    assert post(node.client, '{"v":1}' * 200_000, "t").status == 200
    node.client.must("DELETE FROM t")
    assert len(dead_letters(node.client)[0]["statements"]) == 200_000
