"""What libSQL's clients get besides pipelines: settings in the URL, streamed cursors, other routes."""

import json

import pytest
from conftest import start_trio

from guards import user
from members import TABLE
from protocols.streams import Stream, batch, bearer, execute

CLOSE = {"type": "close"}
OFF, SETTING = "PRAGMA foreign_keys=OFF", "PRAGMA foreign_keys"
RUST = {"x-libsql-client-version": "libsql-remote-0.9.30"}
GO = {"x-libsql-client-version": "libsql-remote-go-0.1.0", "X-Forwarded-For": "10.0.0.1"}
PYTHON = {"x-libsql-client-version": "libsql-remote-libsql-python-rpc-0.1.11"}


def once(node, sql, url="", headers=None):
    """As the clients that open a stream for each statement."""
    return node.client.send("POST", f"{url}/v2/pipeline", {"requests": [execute(sql), CLOSE]}, headers).json


def value(response):
    return response["results"][0]["response"]["result"]["rows"][0][0]["value"]


@pytest.fixture
def family(start_node):
    node = start_node("-fk")
    node.client.must("CREATE TABLE parent(id INTEGER PRIMARY KEY)", "INSERT INTO parent VALUES(1)",
                     'CREATE TABLE "it\'s a ""child"""(p REFERENCES parent ON DELETE CASCADE)')
    return node


def add_child(node):
    node.client.must('INSERT INTO "it\'s a ""child""" VALUES(1)')


def test_pragma_that_would_be_lost_is_refused_if_rows_are_at_risk(family):
    assert once(family, OFF)["results"][0]["type"] == "ok"
    add_child(family)
    for headers in (None, RUST, PYTHON | {"X-Forwarded-For": "10.0.0.1"}, PYTHON | {"Host": "db.example"}):
        message = once(family, OFF, headers=headers)["results"][0]["error"]["message"]
        assert "/no-fk/" in message and "it's a" in message
    Stream(family).must(OFF)
    assert once(family, OFF, "/no-fk/")["results"][0]["type"] == "ok"
    assert [value(once(family, SETTING, url)) for url in ("", "/no-fk")] == ["1", "0"]


def test_go_behind_a_proxy_may_send_the_pragma_once_its_connection_is_known_to_be_pinned(family):
    add_child(family)
    for headers, is_kept in ((GO, True), (RUST, False)):
        assert "/no-fk/" in Stream(family, headers).error(OFF)["message"]
        pinned = Stream(family, headers)
        pinned.must(SETTING)
        assert (pinned.ask(execute(OFF))["type"] == "ok") == is_kept
        assert pinned.rows(SETTING) == [[int(not is_kept)]]


def test_request_is_refused_only_if_its_pragma_is_meant_for_later_ones(family):
    add_child(family)
    for rest, is_refused in (("PRAGMA legacy_alter_table=ON", True), ("PRAGMA foreign_keys=ON", False),
                             ("DELETE FROM parent", False)):
        for path, body, headers in (
                ("/v2/pipeline", {"requests": [{"type": "sequence", "sql": f"{OFF}; {rest}"}, CLOSE]}, None),
                ("/v2/pipeline", {"requests": [batch(OFF, rest), CLOSE]}, None),
                ("/v1/batch", batch(OFF, rest), None), ("/v3/cursor", batch(OFF, rest), RUST)):
            text = family.client.send("POST", path, body, headers).text
            assert "/no-fk/" in text if is_refused else "message" not in text, (body, text)


def test_pragma_is_not_refused_if_no_delete_can_change_rows(family):
    family.client.must("CREATE TABLE kept(p REFERENCES parent ON DELETE RESTRICT ON UPDATE CASCADE)",
                       "INSERT INTO kept VALUES(1)")
    assert once(family, OFF)["results"][0]["type"] == "ok"


def test_client_that_follows_base_url_keeps_its_pragma(family):
    add_child(family)
    root = f"http://{family.address}"
    off = once(family, OFF, "/level-strong", PYTHON)["base_url"].removeprefix(root)
    assert value(once(family, SETTING, off, PYTHON)) == "0"
    assert once(family, "PRAGMA foreign_keys=ON", off, PYTHON)["base_url"] == root + "/level-strong"


def test_first_api_runs_one_transaction(emptied):
    def send(*statements):
        return emptied.client.send("POST", "/", {"statements": statements})

    values = [None, 2**63 - 1, 2.0, "x", {"base64": "Af8"}]
    reply = send(TABLE, {"q": "INSERT INTO t(v) VALUES(:v)", "params": {"v": None}},
                 {"q": "SELECT ?, ?, ?, ?, ? AS last", "params": values})
    _, inserted, selected = [each["results"] for each in reply.json]
    assert (inserted["rows_written"], selected["columns"][-1]) == (1, "last")
    assert repr(selected["rows"]) == repr([values])
    for wrong, words in (("nonsense", "syntax error"), ("COMMIT", "one transaction"), ({}, '"q"')):
        reply = send("DELETE FROM t", wrong)
        assert reply.status == 400 and words in reply.json["error"]
    assert emptied.client.value("SELECT count(*) FROM t") == 1


def test_dump_needs_the_permission_for_backups(start_guarded):
    node = start_guarded(user("ann", "query", "execute"), user("bob", "backup"))
    Stream(node, bearer("ann:pw")).must(TABLE)
    assert "may back up" in node.client.send("GET", "/dump", headers=bearer("ann:pw")).text
    assert "CREATE TABLE t" in node.client.send("GET", "/dump", headers=bearer("bob:pw")).text
    assert node.client.send("GET", "/dump?preserve_row_ids=true", headers=bearer("bob:pw")).status == 400
    assert node.client.send("GET", "/version").text.startswith("rqlited ")


def counting(rows, column):
    return f"WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT {rows}) SELECT {column} FROM n"


def test_cursor_reports_an_error_after_the_rows_that_it_has_sent(emptied):
    lines = Stream(emptied).cursor(batch(counting(9000, "iif(i < 9000, i, json('{'))"), "SELECT 1"))
    assert [each["type"] for each in lines[:2] + lines[-4:]] == [
        "step_begin", "row", "step_error", "step_begin", "row", "step_end"]


def test_follower_serves_large_cursors_dumps_and_reads_without_a_leader(make_member):
    leader, follower, other = start_trio(make_member)
    body = {"batch": batch(counting(1100, "printf('%.65536c', 'x')"))["batch"]}
    before = follower.peak_mebibytes()
    lines = follower.client.send("POST", "/v3/cursor", body).body.splitlines()
    assert len(lines) == 1103 and json.loads(lines[-1])["type"] == "step_end"
    assert follower.peak_mebibytes() - before < 32
    assert "CREATE TABLE t" in follower.client.send("GET", "/dump").text
    leader.kill()
    other.kill()
    assert value(once(follower, "SELECT count(*) FROM t", "/level-none")) == "0"
    assert Stream(follower).cursor(batch("SELECT 1"))[0]["error"]["code"] == "SERVER_UNAVAILABLE"
    assert Stream(follower).code("SELECT 1") == "SERVER_UNAVAILABLE"
