"""What stands behind the question mark, and what is wrong with it."""

import json

import pytest

from protocols.raw_http import exchange


@pytest.fixture
def node(shared):
    return shared


# Query strings.

@pytest.mark.parametrize("query, message", [
    ("a=1;b=2", "invalid semicolon separator in query"),
    ("a=%ZZ", 'invalid URL escape "%ZZ"'),
    ("a=%4", 'invalid URL escape "%4"'),
    ("a%=1", 'invalid URL escape "%"'),
])
@pytest.mark.parametrize("method, path", [("POST", "/db/execute"), ("GET", "/nowhere"),
                                          ("HEAD", "/"), ("BREW", "/console/")])
def test_invalid_query_string_is_refused_on_any_path(client, method, path, query, message):
    reply = client.send(method, f"{path}?{query}", '["CREATE TABLE t(n)"]')
    assert (reply.status, reply.text) == (400, "" if method == "HEAD" else message + "\n")
    assert reply.headers["Content-Type"] == "text/plain; charset=utf-8"
    assert reply.headers["X-Content-Type-Options"] == "nosniff"


@pytest.mark.parametrize("query", ["timeout=0", "timeout=-0", "timeout=1h30m", "timeout=%2B1.5h",
                                   "timeout=.5s", "timeout=-1s", "timeout=1%C2%B5s", "retries=-3",
                                   "retries=%2B3", "unknown=x", "", "&&",
                                   "TIMEOUT=x", "Q", "=", "==x&="])
def test_valid_query_strings_are_accepted(client, query):
    assert client.send("GET", f"/db/query?q=SELECT%201&{query}").status == 200


@pytest.mark.parametrize("query, is_pretty", [
    ("pretty", True), ("pretty=", True), ("pretty=yes", True), ("pretty=false", False),
    ("pretty=0", False), ("%70retty", True), ("prett%79=no", False), ("a=b&pretty&c", True),
    ("Pretty", False), ("pretty%20", False), ("+pretty", False), ("prettier", False), ("", False)])
def test_flag_is_on_unless_it_is_false(client, query, is_pretty):
    reply = client.query(["SELECT 1 AS one"], *([query] if query else []))
    assert reply.text.startswith("{\n" if is_pretty else '{"results"')


@pytest.mark.parametrize("query, value", [
    ("q=SELECT+1%2B1", 2), ("%71=SELECT%201", 1), ("q=SELECT%201&q=SELECT%202", 1),
    ("q=SELECT+'a%26b%3Dc'", "a&b=c"), ("q=SELECT+'a=b'", "a=b"), ("q=SELECT+'%C3%A9'", "é"),
    ("q=SELECT+'é'", "é"), ("Q=SELECT+1&q=SELECT+2", 2)])
def test_parameter_value_is_url_decoded(node, query, value):
    # As bytes: an HTTP library would mend what is odd.
    received = exchange(node, f"GET /db/query?{query} HTTP/1.1\r\nHost: a\r\n\r\n".encode())
    assert json.loads(received.split(b"\r\n\r\n", 1)[1])["results"][0]["values"] == [[value]]


def test_post_ignores_sql_in_url(client):
    for path in ("/db/query", "/db/request"):
        reply = client.send("POST", path + "?q=SELECT%202%20AS%20v", ["SELECT 1 AS v"])
        assert reply.results[0]["values"] == [[1]]


# The form of numbers and durations in URLs.

@pytest.mark.parametrize("value", ["", "1", "1d", "1S", "%201s", "1s%20", "1e3s", "1m1", "2562048h",
                                   "+", "s", ".s", "1_0s", "1ms1", "9223372036854775808ns"])
@pytest.mark.parametrize("name", ["timeout", "db_timeout", "freshness", "linearizable_timeout"])
def test_invalid_duration_is_refused(client, name, value):
    reply = client.send("GET", f"/db/query?{name}={value}")
    assert (reply.status, reply.text) == (400, f"{name} is not a valid duration\n")


@pytest.mark.parametrize("value", ["0", "-0", "1h30m", "%2B1.5h", ".5s", "1.s", "-1s", "1%CE%BCs",
                                   "1us", "1ms", "1m", "0.1h", "01s", "1s1s", "1ns1h",
                                   "0.000000000000000001s", "9223372036854775807ns",
                                   "-9223372036854775808ns"])
def test_valid_duration_is_accepted(client, value):
    assert client.send("GET", f"/db/query?timeout={value}").status == 200


@pytest.mark.parametrize("value", ["", "x", "1.0", "1_000", "0x1", "%201", "1%20", "--1", "+-1",
                                   "9223372036854775808"])
@pytest.mark.parametrize("path, name", [("/db/execute", "retries"), ("/snapshot", "trailing_logs")])
def test_invalid_integer_is_refused(client, path, name, value):
    reply = client.send("POST", f"{path}?{name}={value}")
    assert (reply.status, reply.text) == (400, f"{name} is not a valid integer\n")


@pytest.mark.parametrize("query, message", [
    ("timeout=x&retries=x", "timeout is not a valid duration"),
    ("retries=x&timeout=x", "retries is not a valid integer"),
    ("timeout=1s&timeout=x", "timeout is not a valid duration"),
    ("q=&retries=x", "query parameter not set"),
    ("freshness_strict", "freshness_strict requires freshness"),
    ("a=%zz&timeout=x", 'invalid URL escape "%zz"'),
    ("a=%z", 'invalid URL escape "%z"'),
    ("a=%", 'invalid URL escape "%"'),
    ("a=1;b=%zz", "invalid semicolon separator in query"),
    ("a=%zz&b;", "invalid semicolon separator in query"),
    ("a=%1&b=%2", 'invalid URL escape "%1"'),
    ("a=%41%4g%zz", 'invalid URL escape "%4g"'),
    ("%4g=%zz", 'invalid URL escape "%4g"'),
    ("db_timeout=x&timeout=1s", "db_timeout is not a valid duration"),
    ("%74imeout=x", "timeout is not a valid duration"),
])
def test_error_names_first_problem_of_query_string(client, query, message):
    reply = client.send("GET", "/db/query?" + query)
    assert (reply.status, reply.text) == (400, message + "\n")


# What single parameters do.

def test_level_is_case_insensitive(client):
    for level in ("strong", "STRONG", "Strong", "sTrOnG"):
        assert client.query(["SELECT 1"], "raft_index", level=level).json["raft_index"] > 0
    for level in ("strong ", "strongest", "1"):
        assert client.query(["SELECT 1"], level=level).status == 400
    assert "raft_index" not in client.query(["SELECT 1"], "raft_index", level="").json


@pytest.mark.parametrize("flag", ["byte_array", "blobarray", "BLOB_ARRAY"])
def test_similar_parameter_name_is_ignored(client, flag):
    client.must("DROP TABLE IF EXISTS bytes", "CREATE TABLE bytes(data BLOB)",
                "INSERT INTO bytes VALUES(x'0102ff')")
    assert client.query(["SELECT data FROM bytes"], flag).results[0]["values"] == [["AQL/"]]


def test_returning_uses_requested_response_format(client):
    client.must("DROP TABLE IF EXISTS hold", "CREATE TABLE hold(data BLOB)")
    insert = "INSERT INTO hold VALUES(x'0102ff') RETURNING data"
    head = '{"results":[{"columns":["data"],"types":["blob"],"values":'
    assert client.execute([insert]).text == head + '[["AQL/"]]}]}'
    assert client.execute([insert], "blob_array").text == head + "[[[1,2,255]]]}]}"
    assert client.execute([insert], "qualify_columns").text == head + '[["AQL/"]]}]}'
    assert client.execute([insert], "associative", "blob_array").text == (
        '{"results":[{"types":{"data":"blob"},"rows":[{"data":[1,2,255]}]}]}')


# Parameters that change nothing here.

def test_cluster_parameters_are_accepted_on_single_node(node):
    client = node.client
    client.must("CREATE TABLE IF NOT EXISTS t(n)")
    for flags in (("redirect",), ("retries=3",), ("noparse",), ("norwrandom", "norwtime"),
                  ("bypass", "unknown=1"), ("timeout=1ns",)):
        for reply in (client.execute(["INSERT INTO t VALUES(random())"], *flags),
                      client.query(["SELECT count(*) FROM t"], *flags),
                      client.send("POST", "/db/request?" + "&".join(flags), ["SELECT 1"])):
            assert reply.status == 200 and "error" not in reply.text
            assert reply.headers["X-Rqlite-Served-By"] == node.address
