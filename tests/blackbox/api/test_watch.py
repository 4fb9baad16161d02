"""/db/watch. tests/faults/test_live_queries.py checks its promise under faults."""

import json
import resource
import signal
import socket
import time
from contextlib import ExitStack
from urllib.parse import quote

import pytest

from guards import BCRYPT_OF_SECRET, ask, basic, user
from node import eventually
from protocols.events import Events, Unavailable
from protocols.exposition import parse
from protocols.tokens import Key, bearer

COUNT = "SELECT count(*) FROM t"
INSERT = "INSERT INTO t DEFAULT VALUES"
ENDLESS = "WITH RECURSIVE c(n) AS (SELECT 1 FROM t UNION ALL SELECT n FROM c) SELECT count(*) FROM c"


def metric(node, name):
    return parse(node.client.send("GET", "/metrics").text)[f"rqlite_watch_{name}"].value()


@pytest.fixture
def table(emptied):
    emptied.client.must("CREATE TABLE t(a, j JSON, d DATETIME)")
    return emptied


def test_stream_has_the_bytes_of_server_sent_events(table):
    with Events(table.address, COUNT, flags=["pretty", "timings"]) as events:
        fields = [events.response.headers[name]
                  for name in ("Content-Type", "Cache-Control", "X-Accel-Buffering")]
        assert fields == ["text/event-stream", "no-store", "no"]
        expected = b"retry: 1000\n\ndata: " + table.client.get_query(COUNT).body + b"\n\n"
        assert events.response.read(len(expected)) == expected


def test_only_a_changed_result_is_sent(table):
    with Events(table.address, COUNT) as events:
        assert events.value() == 0
        eventually(lambda: metric(table, "groups") == 1)
        runs = metric(table, "runs_total")
        table.client.must("CREATE TABLE other(a)")
        eventually(lambda: metric(table, "runs_total") > runs)
        table.client.queue([INSERT])
        assert events.value() == 1


def test_each_format_gives_the_response_of_a_query(table):
    table.client.must(["INSERT INTO t VALUES(x'0102', ?, '2020-01-02 03:04:05')", '{\r\n\n"data": 1}'])
    body = [["SELECT *, ? FROM t", "a\n\ndata: b"], "SELECT * FROM missing", INSERT]
    with ExitStack() as streams:
        for flag in ("", "associative", "blob_array", "verbatim", "qualify_columns", "errors=v2"):
            events = streams.enter_context(Events(table.address, body=body, flags=[flag]))
            assert events.next() == table.client.send("POST", f"/db/query?{flag}", body).json
    assert table.client.value(COUNT) == 1


def test_stream_outlives_its_table(table):
    with Events(table.address, "SELECT 1", COUNT) as events:
        assert [each["values"] for each in events.next()["results"]] == [[[1]], [[0]]]
        index = table.client.execute(["DROP TABLE t"], "raft_index").json["raft_index"]
        assert events.next()["results"][1]["error"] == "no such table: t"
        assert table.client.send("POST", f"/db/undo/{index}").status == 200
        assert events.next()["results"][1]["values"] == [[0]]


@pytest.mark.parametrize("sql, error", [
    ("SELECT zeroblob(count(*) * 300000) FROM t", "at most 256 KiB"),
    (ENDLESS.replace("count(*)", "n, hex(zeroblob(1000))"), "at most 256 KiB"),
    pytest.param(ENDLESS, "query timeout: a live query may run for at most 1s", marks=pytest.mark.slow)])
def test_run_beyond_a_limit_is_an_error_and_the_stream_stays(table, sql, error):
    table.client.must(INSERT)
    with Events(table.address, sql) as events:
        assert error in events.next()["error"]
        table.client.must("DELETE FROM t")
        assert "error" not in events.next()


def test_db_timeout_lowers_the_time_limit(table):
    table.client.must(INSERT)
    with Events(table.address, ENDLESS, flags=["db_timeout=5ms"]) as events:
        assert events.next()["error"].endswith("at most 5ms")


@pytest.mark.parametrize("query, body, error", [
    ("", None, "no statements"), ("q=SELECT+1&q=", None, "query parameter not set"),
    ("", [], "no statements"), ("", "[", "JSON"), ("", ["SELECT 1" + " " * 300_000], "256 KiB"),
    ("q=SELECT+1&at=1", None, '"at"'), ("q=SELECT+1&freshness=1s", None, '"freshness"'),
    ("q=PRAGMA+journal_mode%3Doff", None, "disallowed pragma")])
def test_bad_request_gets_a_final_status(table, query, body, error):
    reply = table.client.send("GET" if body is None else "POST", f"/db/watch?{query}", body)
    assert reply.status == 400 and error in reply.text


def test_equal_queries_share_a_group_until_their_clients_leave(table):
    with Events(table.address, COUNT) as first, Events(table.address, body=[COUNT]) as second:
        assert (first.value(), second.value()) == (0, 0)
        eventually(lambda: (metric(table, "streams"), metric(table, "groups")) == (2, 1))
    assert table.client.send("HEAD", "/db/watch?q=SELECT+1").status == 200
    eventually(lambda: (metric(table, "streams"), metric(table, "memory_bytes")) == (0, 0))


def test_refusal_that_will_pass_is_an_event(table):
    index = table.client.execute([INSERT], "raft_index").json["raft_index"]
    with Events(table.address, COUNT, flags=[f"after={index + 50}", "timeout=1ms"]) as events:
        with pytest.raises(Unavailable, match="timeout waiting for index"):
            events.next()
        assert events.next() is None


def test_streams_outlive_a_transfer_of_leadership(trio):
    with ExitStack() as stack:
        streams = [stack.enter_context(eventually(lambda: opened(each))) for each in trio]
        assert trio[0].client.send("POST", "/leader?wait").status == 200
        trio.leader().client.must(INSERT)
        assert [each.value() for each in streams] == [1, 1, 1]


def opened(node):
    """A stream after its first event, or None if the node did not catch up in time."""
    events = Events(node.address, COUNT)
    try:
        assert events.value() == 0
        return events
    except Unavailable:
        return events.close()


def test_node_without_a_leader_serves_only_level_none(trio):
    trio[0].kill()
    trio[1].kill()
    with Events(trio[2].address, COUNT) as events, pytest.raises(Unavailable, match="leader"):
        events.next()
    with Events(trio[2].address, COUNT, flags=["level=none"]) as events:
        assert events.value() == 0
        trio[2].stop()
        with pytest.raises(Unavailable, match="shutting down"):
            events.next()


def reader(name, table_name, **more):
    return user(name, "limited", **more) | {"tables": {table_name: ["read"]}}


def write_as_root(node, sql):
    assert '"error"' not in ask(node, "POST", "/db/execute", basic("root", "pw"), [sql]).text


def test_streams_have_the_rights_of_their_users_and_end_with_them(start_guarded):
    kept = [user("root", "all"), reader("blind", "other"), user("hashed", "query", password=BCRYPT_OF_SECRET)]
    node = start_guarded(*kept, user("removed", "query"), user("narrowed", "query"), reader("moved", "t"))
    write_as_root(node, "CREATE TABLE t(a)")
    with ExitStack() as stack:
        def watch(name, password="pw"):
            return stack.enter_context(Events(node.address, COUNT, headers=basic(name, password)))

        revoked, hashed = [watch("removed"), watch("narrowed"), watch("moved")], watch("hashed", "secret")
        assert [each.value() for each in (*revoked, hashed)] == [0] * 4
        assert 'lacks the right "read"' in watch("blind").next()["results"][0]["error"]
        node.users.write_text(json.dumps([*kept, reader("narrowed", "other"), reader("moved", "other")]))
        node.signal(signal.SIGHUP)
        eventually(lambda: ask(node, "GET", "/db/watch", basic("removed", "pw")).status == 401)
        write_as_root(node, INSERT)
        assert [each.next() for each in revoked] == [None] * 3
        assert hashed.value() == 1


@pytest.mark.slow
def test_idle_stream_gets_signs_of_life_until_its_token_expires(make_node, home):
    key = Key(home / "private.pem")
    (home / "keys").write_text(key.public)
    (home / "users.json").write_text(json.dumps([user("*", "ready")]))
    node = make_node("-auth-jwt-key-file", str(home / "keys"), "-auth", str(home / "users.json"))
    node.start()
    with Events(node.address, "SELECT 1", headers=bearer(key.sign({"exp": int(time.time()) + 18}))) as events:
        assert events.value() == 1
        assert events.response.read() == b"event: alive\ndata\n\n"


@pytest.mark.slow
def test_query_follows_the_clock_without_a_write(node):
    with Events(node.address, "SELECT unixepoch()") as events:
        assert events.value() < events.value()


@pytest.mark.slow
@pytest.mark.heavy
def test_clients_that_never_read_take_bounded_memory_and_do_not_delay_a_stop(node):
    files_max = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
    clients = min(4095, files_max // 6)
    node.client.must("CREATE TABLE t(a)")
    with ExitStack() as stack:
        reading = stack.enter_context(Events(node.address, COUNT))
        assert reading.value() == 0
        for number in range(clients):
            connection = stack.enter_context(socket.socket())
            connection.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 2048)
            connection.connect((node.host, node.port))
            sql = quote(f"SELECT {number}, hex(zeroblob(count(*) * 100000)) FROM t")
            connection.sendall(f"GET /db/watch?level=none&q={sql} HTTP/1.1\r\nHost: h\r\n\r\n".encode())
        eventually(lambda: metric(node, "runs_total") > clients, within=120)
        before = node.peak_mebibytes()
        node.client.must(INSERT)
        eventually(lambda: metric(node, "runs_total") > 2 * clients, within=300, every=0.2)
        assert reading.value() == 1
        assert 32 << 20 < metric(node, "memory_bytes") <= 64 << 20
        assert node.peak_mebibytes() - before < 80
        began = time.monotonic()
        assert node.stop() == 0
        print(f"{clients} clients, {before} MiB before; the stop took {time.monotonic() - began:.1f} s")


def test_stop_uses_no_freed_memory(start_node, monkeypatch):
    # glibc then overwrites all memory that is freed.
    monkeypatch.setenv("GLIBC_TUNABLES", "glibc.malloc.perturb=165:glibc.malloc.tcache_count=0")
    node = start_node()
    with Events(node.address, "SELECT 1") as stream:
        assert stream.value() == 1
        assert node.stop() == 0
