"""/db/sql: what would become of SQL, as documented."""

import pytest

JSON = "application/json; charset=utf-8"


@pytest.fixture
def node(shared):
    return shared


# What would become of SQL.

def test_sql_is_shown_as_stored_in_log(client):
    reply = client.send("GET", "/db/sql?q=SELECT%20random(),%20datetime('now')%3B")
    assert (reply.status, reply.headers["Content-Type"]) == (200, JSON)
    assert reply.text == ('{"results":[{"original":"SELECT random(), datetime(\'now\');",'
                          '"rewritten":"SELECT random(), datetime(\'now\');"}]}')


def test_each_statement_of_body_is_analyzed(client):
    body = ["INSERT INTO ghosts VALUES(RANDOM())", "SLECT 1", ["SELECT ?", 1], "", "-- nothing",
            "SELECT 1 < 2"]
    reply = client.send("POST", "/db/sql?noparse&norwrandom&norwtime", body)
    assert reply.text == (
        '{"results":['
        '{"original":"INSERT INTO ghosts VALUES(RANDOM())",'
        '"rewritten":"INSERT INTO ghosts VALUES(RANDOM())"},'
        '{"original":"SLECT 1","error":"near \\"SLECT\\": syntax error"},'
        '{"original":"SELECT ?","rewritten":"SELECT ?"},'
        '{"original":"","error":"EOF"},'
        '{"original":"-- nothing","error":"EOF"},'
        '{"original":"SELECT 1 \\u003c 2","rewritten":"SELECT 1 \\u003c 2"}]}')


def test_split_parameter_separates_statements(client):
    trigger = "CREATE TRIGGER r AFTER INSERT ON t BEGIN DELETE FROM t; SELECT ';'; END;"
    script = f"-- one;\nSELECT 1; ; {trigger} /* ; */ SLECT ';"
    reply = client.send("POST", "/db/sql?split", [script, "--", "SELECT 2"])
    assert [each["original"] for each in reply.results] == ["SELECT 1;", trigger, "SLECT ';", "SELECT 2"]
    assert "error" in reply.results[2]


@pytest.mark.parametrize("sql, expected", [
    ("# dry run\nBEGIN;", "syntax error"), (".bail on\nBEGIN;", "syntax error"),
    ("GO\nBEGIN;", "syntax error"), ("SELECT 'a; END;", "syntax error"),
    ("CREATE TRIGGER r DELETE ON absent BEGIN SELECT 1;", "syntax error"),
    ("ALTER TABLE absent ADD a DEFAULT 0 BEGIN;", "syntax error"),
    ("ALTER TABLE absent ADD a TEXT -- b\r\ngo\r\nBEGIN;", "line with only GO or /"),
    ("SELECT 4\n/ -- b\n2", "line with only GO or /"),
    ("SELECT (4\n/\n2), '\nGO\n' /*\n/\n*/;", None), ("SELECT 1 /* a;", None), ("SELECT 1 -- a;", None),
    ("DELETE FROM absent WHERE a RETURNING a ORDER BY a LIMIT 1;", None),
    ("CREATE TRIGGER r DELETE ON absent BEGIN SELECT 4\n/\n2; END;", None),
])
def test_script_errors_need_no_schema(client, sql, expected):
    [result] = client.send("POST", "/db/sql?split", [sql]).results
    assert result.get("script_error") == expected
    assert "script_error" not in client.send("POST", "/db/sql", [sql]).results[0]


def test_timings_and_pretty_parameters_apply(client):
    reply = client.send("POST", "/db/sql?timings", ["SELECT 1", "SELECT 2"])
    assert 0 < reply.json["time"] < 5 and all("time" not in each for each in reply.results)
    reply = client.send("GET", "/db/sql?pretty&q=SELECT%201")
    assert reply.text.startswith('{\n    "results": [\n        {\n            "original": "SELECT 1"')


def test_analyzed_sql_is_not_executed(start_node):
    client = start_node().client
    client.must("CREATE TABLE t(n)")
    body = ["DROP TABLE t", "PRAGMA query_only=1", "PRAGMA case_sensitive_like=1", "ATTACH 'x' AS y"]
    assert all("rewritten" in each for each in client.send("POST", "/db/sql", body).results)
    assert client.rows("SELECT count(*), 'A' LIKE 'a' FROM t") == [[0, 1]]
    client.must("INSERT INTO t VALUES(1)")


@pytest.mark.parametrize("method, path, body, message", [
    ("GET", "/db/sql", None, "query not specified"),
    ("GET", "/db/sql?pretty", None, "query not specified"),
    ("GET", "/db/sql?q=", None, "query parameter not set"),
    ("POST", "/db/sql", "", "invalid JSON body"),
    ("POST", "/db/sql", "{}", "invalid request"),
    ("POST", "/db/sql", "[]", "no statements"),
    ("POST", "/db/sql", "[1]", "invalid request"),
    ("POST", "/db/sql?q=SELECT%201", "", "invalid JSON body"),
])
def test_request_without_sql_is_refused(client, method, path, body, message):
    reply = client.send(method, path, body)
    assert (reply.status, reply.text) == (400, message + "\n")
