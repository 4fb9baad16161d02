"""Large requests and results beside small ones. scripts/bench large measures how long those take."""

import concurrent.futures
import contextlib
import http.client
import json
import urllib.parse

import pytest

import sqlite3
from node import eventually
from protocols import exposition
from protocols.streams import Transaction

ROWS = "WITH RECURSIVE n(i) AS (VALUES(1) UNION ALL SELECT i + 1 FROM n LIMIT {}) SELECT {} FROM n"
MEGABYTE = 1_000_000


def metric(node, name):
    return exposition.parse(node.new_client().send("GET", "/metrics").text)[name].value()


def ask_without_reading(node, sql):
    connection = node.connect()
    connection.sendall(f"GET /db/query?q={urllib.parse.quote(sql)} HTTP/1.1\r\nHost: h\r\n"
                       "Connection: close\r\n\r\n".encode())
    return connection


def read_rows(connection):
    response = http.client.HTTPResponse(connection)
    response.begin()
    return json.load(response)["results"][0]["values"]


def with_second_try(read, *arguments):
    """A read that a busy machine holds up for 100 ms counts as large, and waits for the others."""
    try:
        return read(*arguments)
    except TimeoutError:
        return read(*arguments)


@pytest.mark.slow
def test_small_reads_get_past_clients_that_read_nothing(start_node):
    node = start_node("-db-max-ro-conns", "4")
    node.client.must("CREATE TABLE t(v)", "INSERT INTO t VALUES(7)")
    with contextlib.ExitStack() as stack:
        stalled = [stack.enter_context(ask_without_reading(node, ROWS.format(20_000, "hex(zeroblob(200))")))
                   for _ in range(10)]
        client = node.new_client(timeout=10)
        for _ in range(20):
            assert with_second_try(client.value, "SELECT v FROM t") == 7
            assert with_second_try(client.value, ROWS.format(20_000, "count(*)")) == 20_000
            assert client.send("POST", "/db/transaction", ["SELECT v FROM t"]).results[0]["values"] == [[7]]
        # None of them has lost anything.
        with concurrent.futures.ThreadPoolExecutor(len(stalled)) as pool:
            for rows in pool.map(read_rows, stalled):
                assert rows == [["0" * 400]] * 20_000


def test_large_work_waits_or_is_refused_while_the_memory_is_used_up(start_node):
    node = start_node("-request-memory", str(40 * MEGABYTE))
    node.client.must("CREATE TABLE t(v)")
    insert = [["INSERT INTO t VALUES(?)", "x" * 3 * MEGABYTE]]
    with concurrent.futures.ThreadPoolExecutor() as pool:
        with ask_without_reading(node, f"SELECT zeroblob({9 * MEGABYTE})"):
            eventually(lambda: metric(node, "rqlite_large_requests_bytes") >= 9 * MEGABYTE)
            refused = node.new_client().execute(insert)
            assert (refused.status, refused.headers["Retry-After"]) == (503, "1")
            assert metric(node, "rqlite_large_requests_refused_total") == 1
            large = f"SELECT length(randomblob({5 * MEGABYTE}))"
            assert node.client.query([large], db_timeout="50ms").results == [{"error": "query timeout"}]
            waiting = pool.submit(node.new_client().value, large)
            eventually(lambda: metric(node, "rqlite_large_requests_waits_total") == 2)
            node.client.must(["INSERT INTO t VALUES(?)", "x" * 300_000])
            assert not waiting.done()
        assert waiting.result() == 5 * MEGABYTE
    eventually(lambda: metric(node, "rqlite_large_requests_bytes") == 0)
    node.client.must(*insert)
    assert node.client.column("SELECT length(v) FROM t") == [300_000, 3 * MEGABYTE]


def test_every_503_says_when_to_retry(node):
    reply = node.client.send("POST", "/boot", "too short")
    assert (reply.status, reply.headers.get_all("Retry-After")) == (503, ["1"])


def test_a_large_value_in_a_transaction_waits_for_memory(start_node):
    node = start_node("-request-memory", str(40 * MEGABYTE))
    node.client.must("CREATE TABLE t(v)")
    large = [f"INSERT INTO t VALUES(randomblob({5 * MEGABYTE}))"]
    impatient, patient = Transaction(node), Transaction(node)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        with ask_without_reading(node, f"SELECT zeroblob({9 * MEGABYTE})"):
            eventually(lambda: metric(node, "rqlite_large_requests_bytes") >= 9 * MEGABYTE)
            assert "waited too long for memory" in impatient.run(*large, db_timeout="50ms").text
            waiting = pool.submit(patient.commit, *large)
            eventually(lambda: metric(node, "rqlite_large_requests_waits_total") == 2)
            assert not waiting.done()
        assert waiting.result().status == 200
    assert node.client.column("SELECT length(v) FROM t") == [5 * MEGABYTE]
    eventually(lambda: metric(node, "rqlite_large_requests_bytes") == 0)


def test_a_request_that_comes_alone_may_exceed_the_memory(start_node):
    node = start_node("-request-memory", "1000")
    node.client.must("CREATE TABLE t(v)", ["INSERT INTO t VALUES(?)", "x" * 2 * MEGABYTE])
    for _ in range(10):  # an answered request is not in the way of the next
        assert node.client.value("SELECT v FROM t") == "x" * 2 * MEGABYTE
        assert node.client.value("SELECT count(*) FROM t WHERE v = ?", "x" * 2 * MEGABYTE) == 1


@pytest.mark.slow
def test_deep_statement_is_refused_whatever_the_stack_limit(make_node):
    node = make_node()
    node.wrapper = ["sh", "-c", 'ulimit -s 1024 && exec "$0" "$@"']
    node.start()
    node.client.must("CREATE TABLE t0(a)")
    links = ", ".join(f"t{i + 1}(a) AS (SELECT a{'+1' * 900} FROM t{i})" for i in range(30))
    query = f"WITH {links} SELECT a FROM t30"
    columns = "".join(f", c{i + 1} AS (c{i}{'+1' * 900})" for i in range(30))
    table = f"CREATE TABLE g(c0{columns})"
    for path, body in [("/db/query", [query]), ("/db/execute", [table]), ("/db/load", table),
                       ("/db/request?transaction", [table]), ("/db/dry-run", [table])]:
        assert "the limit of 5000 levels" in node.client.send("POST", path, body).text, path
    node.client.must("CREATE TABLE g(a)")


@pytest.mark.parametrize("kind", ["view", "check"])
def test_file_with_a_deep_schema_is_not_loaded(node, home, kind):
    first, deep = {
        "view": ("CREATE VIEW v AS SELECT 1",
                 "CREATE VIEW v AS SELECT " + "(1," * 600 + "1" + ("+1" * 900 + ")") * 600),
        "check": ("CREATE TABLE v(a)",
                  "CREATE TABLE v(a CHECK(" + "((" * 44 + "a"
                  + (",1)=(1,1))" + " NOT LIKE 1" * 450) * 44 + "))"),
    }[kind]
    with contextlib.closing(sqlite3.connect(home / "deep.db", isolation_level=None)) as database:
        database.executescript(f"{first}; PRAGMA writable_schema=ON")
        database.execute("UPDATE sqlite_master SET sql = ?", [deep])
    reply = node.client.send("POST", "/db/load", (home / "deep.db").read_bytes())
    assert "the limit is 5000 levels" in reply.text
    node.client.must("CREATE TABLE v(a)")


@pytest.mark.slow
def test_request_that_would_exhaust_the_memory_is_refused_on_every_route(make_node):
    node = make_node()
    node.wrapper = ["sh", "-c", f'ulimit -d {1 << 20} && exec "$0" "$@"']  # 1 GiB
    node.start()
    node.client.must("CREATE TABLE t(v)")
    many = 5_000_000
    statements = "[" + '";",' * many + '";"]'
    parameters = '[["SELECT ?"' + ",1" * 2 * many + "]]"
    for path, body in [("/db/execute", statements), ("/db/execute?queue", statements),
                       ("/db/request", statements), ("/db/query", parameters),
                       ("/db/transaction", parameters),
                       ("/db/load", "DELETE FROM t WHERE v IN(1" + ",1" * many + ")"),
                       ("/v1/batch", '{"batch":{"steps":[' + "{}," * many + "{}]}}")]:
        reply = node.client.send("POST", path, body)
        assert reply.status == 413 and "the limit is 805 MB" in reply.text, path
    with node.connect() as connection:  # without waiting for the body
        connection.sendall(b"POST /db/execute HTTP/1.1\r\nHost: h\r\nContent-Length: 200000000\r\n\r\n")
        assert connection.recv(12) == b"HTTP/1.1 413"
    assert len(node.client.execute([";"] * 100_000).results) == 100_000
    eventually(lambda: metric(node, "rqlite_large_requests_bytes") == 0)


@pytest.mark.slow
def test_memory_is_free_again_after_a_large_request(node):
    node.client.must("CREATE TABLE t(n, v)")
    before = node.resident_bytes()
    node.client.must(*[["INSERT INTO t VALUES(?, ?)", i, "x" * 10_000] for i in range(8000)])
    eventually(lambda: node.resident_bytes() < before + 50 * MEGABYTE)


@pytest.mark.parametrize("flags", [(), ("queue", "wait", "results")])
def test_a_small_write_returns_many_rows(client, flags):
    client.must("CREATE TABLE t(v)")
    reply = client.execute([f"INSERT INTO t {ROWS.format(50_000, 'i')} RETURNING v"], *flags)
    assert reply.results[0]["values"] == [[i] for i in range(1, 50_001)]


def test_large_results_in_a_transaction_and_for_libsql(client):
    sql = ROWS.format(50_000, "i")
    assert len(client.send("POST", "/db/transaction", [sql]).results[0]["values"]) == 50_000
    steps = [{"type": "execute", "stmt": {"sql": each}} for each in (sql, "SELECT 1", sql)]
    reply = client.send("POST", "/v2/pipeline", json.dumps({"requests": steps}))
    assert [len(each["response"]["result"]["rows"]) for each in reply.json["results"]] == [50_000, 1, 50_000]
