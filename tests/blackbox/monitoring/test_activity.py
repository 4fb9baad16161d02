"""Who does what: the slow log and /status name tables, users and addresses."""

from urllib.parse import quote

import pytest

import long_writes
from guards import basic, user
from members import TABLE
from node import eventually
from pause import STATEMENT, paused
from protocols.streams import ENDLESS, Stream, Transaction, atomic, running, stop
from queues import in_background


def test_status_names_tables_and_clients_with_most_writes(node):
    node.client.must(TABLE, "CREATE TABLE u(a)")
    node.client.must("INSERT INTO u VALUES(1), (2), (3)", "INSERT INTO t(v) VALUES(1)")
    assert node.client.status("store.most_written") == [{"rows": 3, "table": "u"},
                                                        {"rows": 1, "table": "t"}]
    assert node.client.status("http.writers") == [{"client": "127.0.0.1", "requests": 2}]


def test_most_written_counts_rows_for_which_sqlite_calls_no_hook(node):
    node.client.must("CREATE TABLE w(a PRIMARY KEY) WITHOUT ROWID", "CREATE TABLE u(a)",
                     "CREATE TABLE log(a)",
                     "CREATE TRIGGER r AFTER UPDATE ON w BEGIN INSERT INTO log VALUES(1); END")
    node.client.must("INSERT INTO w VALUES(1), (2), (3) RETURNING a", "UPDATE w SET a = a + 10 WHERE a > 1")
    for _ in range(2):
        node.client.must("INSERT INTO u VALUES(1), (2)", "DELETE FROM u")
    node.client.must("EXPLAIN DELETE FROM w", "ALTER TABLE w ADD b", "DROP TABLE w")
    assert node.client.status("store.most_written") == [
        {"rows": 8, "table": "u"}, {"rows": 5, "table": "w"}, {"rows": 2, "table": "log"}]


def test_slow_log_names_users_and_can_be_turned_on_and_off(start_guarded):
    node = start_guarded(user("bob", "all"))

    def send(method, path, body=None):
        return node.client.send(method, path, body, headers=basic("bob", "pw"))

    assert send("GET", "/slow-query").json == {"threshold": "0s"}
    assert send("POST", "/slow-query?threshold=1ns").json == {"threshold": "1ns"}
    send("POST", "/db/execute", [["CREATE TABLE t(v)"]])
    assert send("POST", "/slow-query?threshold=0s").status == 200
    send("POST", "/db/execute", [["DROP TABLE t"]])
    for wrong in ("", "?threshold=5", "?threshold=-1s"):
        assert send("POST", "/slow-query" + wrong).status == 400
    assert node.stop() == 0  # a request is logged after its answer
    log = node.log()
    assert "POST /db/execute by bob at 127.0.0.1: CREATE TABLE t(v)" in log
    assert "slow write" in log and "at 127.0.0.1: DROP TABLE" not in log


def test_a_request_keeps_the_threshold_of_its_arrival(start_node):
    node = start_node("-slow-query", "1ns")
    path = "/db/query?q=" + quote(ENDLESS)
    reader = in_background(lambda: node.new_client().send("GET", path))[0]
    [read] = eventually(lambda: running(node))
    assert node.client.send("POST", "/slow-query?threshold=0s").status == 200
    stop(node, read)
    reader.join()
    eventually(lambda: f"GET /db/query by 127.0.0.1: {ENDLESS}" in node.log())


def test_a_running_read_is_listed_and_can_be_stopped(node):
    path = "/db/query?q=" + quote(ENDLESS)
    reader, replies = in_background(lambda: node.new_client().send("GET", path))
    [read] = eventually(lambda: running(node))
    assert (read["sql"], read["client"], read["user"], read["forwarded"]) == (ENDLESS, "127.0.0.1", "", False)
    assert node.client.send("POST", f"/activity?stop={read['id']}abc").status == 400
    stop(node, read)
    reader.join()
    assert [reply.results[0]["error"] for reply in replies] == ["the statement was stopped"]
    eventually(lambda: not running(node, ""))
    assert node.client.send("POST", f"/activity?stop={read['id']}").status == 404


def test_a_read_that_is_stopped_after_its_first_row_fails(node):
    path = "/db/query?q=" + quote(f"SELECT 1 UNION ALL SELECT ({ENDLESS})")
    reader, replies = in_background(lambda: node.new_client().send("GET", path))
    stop(node, *eventually(lambda: running(node, "")))
    reader.join()
    assert [reply.results[0]["error"] for reply in replies] == ["the statement was stopped"]


def test_an_id_does_not_stop_a_write(start_pausable):
    node = start_pausable()
    with paused(node):
        [write] = eventually(lambda: running(node, STATEMENT))
        reply = node.client.send("POST", f"/activity?stop={write['id']}")
    assert reply.status == 409 and "only a read" in reply.text


def test_a_forwarded_read_is_stopped_on_the_leader(trio):
    leader, follower = trio.leader(), trio.followers()[0]
    reader, replies = in_background(lambda: follower.new_client().send("POST", "/db/query", [ENDLESS]))
    [read] = eventually(lambda: running(leader))
    [forwarded] = eventually(lambda: running(follower))
    assert (read["forwarded"], forwarded["forwarded"]) == (True, False)
    assert "stop" in forwarded
    stop(leader, read)
    reader.join()
    assert replies[0].results[0]["error"] == "the statement was stopped"


def test_the_slowest_statements_are_listed(node):
    counting = "WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ?) SELECT max(i) FROM n"
    node.client.must("CREATE TABLE t(a)")
    for _ in range(2):
        node.client.must(["INSERT INTO t " + counting, 300_000])
        node.client.rows(counting, 300_000)
    slowest = node.client.send("GET", "/activity").json["slowest"]
    found = {(each["kind"], each["sql"]) for each in slowest}
    assert found >= {("read", counting), ("write", "INSERT INTO t " + counting)}
    assert all(0.01 <= each["seconds"] < 60 and each["ended_seconds_ago"] < 60 for each in slowest)


@pytest.mark.slow
def test_a_write_is_one_slow_run(node):
    node.client.must(TABLE)
    slow = f"INSERT INTO t(v) {long_writes.counting(300_000)}"
    node.client.must(slow, long_writes.LONG)  # its first attempt is undone
    node.client.must(slow)
    assert Transaction(node, slow).commit().status == 200
    Stream(node).result(atomic(slow, long_writes.LONG))
    runs = {each["sql"]: each["runs"] for each in node.client.send("GET", "/activity").json["slowest"]}
    assert (runs[slow], runs[long_writes.LONG]) == (4, 2)


@pytest.mark.parametrize("path, body", [
    ("/db/execute", ["DELETE FROM t", long_writes.ENDLESS]),
    ("/db/script?session", ["", long_writes.ENDLESS + ";"]),
    ("/v3/pipeline", {"requests": [atomic(long_writes.ENDLESS)]}),
])
def test_only_the_request_of_a_long_write_has_its_name(node, path, body):
    node.client.must(TABLE)
    long_writes.begin(node, body, path)
    name = long_writes.await_open(node)
    long_writes.begin(node, body, path)
    eventually(lambda: [each.get("stop") for each in running(node, "")] == [name, None])
