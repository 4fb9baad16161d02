"""/db/dry-run, and the shell's command for it. RQLITE_SEEDS=1000 compares that many random requests."""

import collections
import json
import os
import random

import pytest
from conftest import start_trio

from change_receiver import Receiver, config
from client import target
from fakes.http_service import HttpService, QuietHandler
from guards import basic, user
from node import eventually
from protocols.streams import ENDLESS, NO_EXPIRY, Transaction, open_transactions, running, stop
from shell import Script, run

COUNT = int(os.environ.get("RQLITE_SEEDS", 150))
FIRST_SEED = int(os.environ.get("RQLITE_FIRST_SEED", 1))
SHARED_FLAGS = NO_EXPIRY

STORE = [
    "PRAGMA foreign_keys=ON",
    "CREATE TABLE orders(id INTEGER PRIMARY KEY, n CHECK(n <> 13))",
    "CREATE TABLE items(id INTEGER PRIMARY KEY, o REFERENCES orders ON DELETE CASCADE)",
    "CREATE TABLE notes(o REFERENCES orders ON DELETE SET NULL DEFERRABLE INITIALLY DEFERRED)",
    "CREATE TABLE tags(name PRIMARY KEY, n UNIQUE) WITHOUT ROWID",
    "CREATE TABLE log(line)",
    "CREATE TRIGGER logged AFTER UPDATE ON orders BEGIN INSERT INTO log VALUES(new.n); END",
    "INSERT INTO orders VALUES(1, 1), (2, 2)",
    "INSERT INTO items(o) VALUES(1), (1), (2)"]
ENDLESS_WRITE = f"INSERT INTO log {ENDLESS}"


def dry_run(client, statements, *flags, headers=None, **parameters):
    return client.send("POST", target("/db/dry-run", flags, **parameters), statements, headers)


def dump(client):
    return client.send("GET", "/db/backup?fmt=sql").text


def start_endless_dry_run(node):
    """Returns the connection, which waits for the response."""
    client = node.new_client()
    client.send("GET", "/readyz")
    body = json.dumps(["DELETE FROM orders", ENDLESS_WRITE]).encode()
    client.socket.sendall(b"POST /db/dry-run HTTP/1.1\r\nHost: %s\r\nContent-Length: %d\r\n\r\n%s"
                          % (node.address.encode(), len(body), body))
    return client


@pytest.fixture
def store(emptied):
    emptied.client.must(*STORE)
    return emptied.client


def test_changes_include_cascades_and_triggers(store):
    before = dump(store), store.status("store.raft.last_log_index")
    reply = dry_run(store, [["UPDATE orders SET n = ?", 5], "DELETE FROM orders WHERE id = 1",
                            "SELECT count(*) FROM items"]).json
    assert reply["changes"] == {"orders": {"update": 2, "delete": 1}, "items": {"delete": 2},
                                "log": {"insert": 2}}
    assert reply["results"][2]["values"] == [[1]] and "schema_changed" not in reply
    assert (dump(store), store.status("store.raft.last_log_index")) == before


@pytest.mark.parametrize("statements, changes, schema_changed", [
    (["DROP TABLE Items"], {"items": {"delete": 3}}, True),
    (["DROP TABLE main.orders"], {"orders": {"delete": 2}, "items": {"delete": 3}}, True),
    (["DELETE FROM items WHERE o = 2;; /* all */ DROP TABLE IF EXISTS [items]; CREATE TABLE items(id)"],
     {"items": {"delete": 3}}, True),
    (["ALTER TABLE orders RENAME TO old"], {}, True),
    (["BEGIN", "DROP TABLE items", "ROLLBACK"], {}, False),
    (["CREATE TABLE pin(i REFERENCES items)", "INSERT INTO pin VALUES(1)", "DROP TABLE items"],
     {"pin": {"insert": 1}}, True),
    (["CREATE TEMP TABLE items AS SELECT 1", "DROP TABLE items"], {}, False),
    (["CREATE TABLE IF NOT EXISTS log(line)"], {}, False),
    (["VACUUM", "ANALYZE"], {}, False),
    (["CREATE VIRTUAL TABLE w USING fts5(a)", "INSERT INTO w VALUES('a')"], {"w": {"insert": 1}}, True),
    (['CREATE TABLE "a""\\"(a)', 'INSERT INTO "a""\\" VALUES(1)'], {'a"\\': {"insert": 1}}, True)])
def test_definitions(store, statements, changes, schema_changed):
    reply = dry_run(store, statements).json
    assert (reply["changes"], reply.get("schema_changed", False)) == (changes, schema_changed)
    assert reply["results"] == store.request(statements).results


def test_nothing_escapes(start_node, tmp_path):
    node = start_node(*SHARED_FLAGS, "-vacuum-into-dir", tmp_path)
    store = node.client
    store.must(*STORE)
    logged = node.log().count("changed the schema")
    statements = [f"VACUUM INTO '{tmp_path}/copy.db'", "INSERT INTO orders(n) VALUES(3)", "DROP TABLE log",
                  "PRAGMA foreign_keys=OFF", "PRAGMA user_version=7"]
    reply = dry_run(store, statements, headers={"Idempotency-Key": "k"})
    assert '"error"' not in reply.text and list(tmp_path.iterdir()) == []
    assert node.log().count("changed the schema") == logged
    reply = store.keyed("k", ["INSERT INTO orders(n) VALUES(4)", "INSERT INTO items(o) VALUES(9)"])
    assert reply.results == [{"last_insert_id": 3, "rows_affected": 1},
                             {"error": "FOREIGN KEY constraint failed"}]
    assert store.value("PRAGMA user_version") == 0


def test_script_has_its_own_rules_and_session(store):
    statements = ["DELETE FROM items", "SELECT * FROM gone", "DELETE FROM orders"]
    assert dry_run(store, statements, "script", "bail").json["changes"] == {"items": {"delete": 3}}
    reply = dry_run(store, statements, "script", "atomic").json
    assert reply["changes"] == {} and reply["undone"]
    assert dry_run(store, statements, "script", "transaction").status == 400


def test_error_names_the_limit_and_has_no_changes(store):
    reply = dry_run(store, [ENDLESS_WRITE], db_timeout="50ms").json
    assert reply == {"results": [], "error": "the dry run was stopped: its statements took too long: "
                                             "the limit is 50ms (db_timeout)"}
    rows = "WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 80) SELECT zeroblob(1000000) FROM n"
    reply = dry_run(store, [f"INSERT INTO log {rows}"])
    assert reply.status == 413 and "changed pages exceed the limit of 67 MB" in reply.text
    reply = dry_run(store, ["DELETE FROM log", rows])
    assert reply.status == 413 and "result is too large: the limit is 67 MB" in reply.text


def test_writes_go_on_during_a_dry_run_which_ends_with_its_client(emptied, store):
    client = start_endless_dry_run(emptied)
    eventually(lambda: open_transactions(emptied) == 1)
    store.must("UPDATE orders SET n = 7", "DROP TABLE tags")
    assert Transaction(emptied, flags=["immediate"]).commit("DELETE FROM log").status == 200
    assert store.send("POST", "/snapshot").status == 200
    assert open_transactions(emptied) == 1
    client.close()
    eventually(lambda: open_transactions(emptied) == 0)


def large_rows(count, value):
    return f"WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT {count}) SELECT {value} FROM n"


@pytest.fixture
def small_node(make_node):
    node = make_node()
    node.wrapper = ["prlimit", f"--data={1 << 30}"]
    node.start()
    node.client.must("CREATE TABLE t(a)")
    return node


@pytest.mark.parametrize("route", ["/db/dry-run", "/db/transaction"])
@pytest.mark.slow
def test_text_of_results_is_bounded(small_node, route):
    for rows in large_rows(320, "zeroblob(200000)"), large_rows(20000, "i AS " + "a" * 50000):
        reply = small_node.client.send("POST", route + "?associative", ["DELETE FROM t", rows])
        assert "-request-memory" in reply.text


@pytest.mark.parametrize("route", ["/v1/batch", "/v3/cursor"])
@pytest.mark.slow
def test_text_of_results_for_libsql_is_bounded(small_node, route):
    statements = ["BEGIN", *[large_rows(600, "CAST(zeroblob(100000) AS TEXT)")] * 3, "SELECT 'sm' || 'all'"]
    body = json.dumps({"batch": {"steps": [{"stmt": {"sql": sql}} for sql in statements]}})
    text = small_node.client.send("POST", route, body.encode()).text
    assert text.count("RESPONSE_TOO_LARGE") == 3 and '"small"' in text


@pytest.mark.parametrize("route", ["/db/query", "/db/dry-run", "/db/transaction"])
@pytest.mark.slow
def test_results_without_rows_take_bounded_memory(small_node, route):
    small_node.client.must(f"CREATE TABLE w({'a' * 200000})")
    reply = small_node.client.send("POST", route, ["SELECT * FROM w"] * 600)
    assert reply.status == 200 or "too large" in reply.text
    assert small_node.peak_mebibytes() < 150


@pytest.mark.parametrize("route, writes", [("/db/dry-run", 1), ("/db/dry-run", 0), ("/db/transaction", 1)])
@pytest.mark.slow
def test_clients_that_leave_large_results_unread_stop_no_node(small_node, route, writes):
    body = json.dumps(["DELETE FROM t"] * writes + [large_rows(200, "hex(zeroblob(100000))")]).encode()
    head = b"POST %s HTTP/1.1\r\nHost: x\r\nContent-Length: %d\r\n\r\n" % (route.encode(), len(body))
    sockets = [small_node.connect() for _ in range(30)]
    for each in sockets:
        each.sendall(head + body)
    for each in sockets:
        assert each.recv(8) == b"HTTP/1.1"
    assert dry_run(small_node.client, ["DELETE FROM t"]).status == 200
    for each in sockets:
        each.close()


def test_operator_stops_a_dry_run(emptied, store):
    client = start_endless_dry_run(emptied)
    stop(emptied, eventually(lambda: running(emptied, "DELETE FROM orders"))[0])
    assert b"stopped by an operator" in client.socket.recv(4096)


def test_limited_user_keeps_its_limits(start_guarded):
    agent = user("agent", "limited") | {"tables": {"orders": ["read", "delete"]}, "max_rows": 3}
    client = start_guarded(user("root", "all"), agent).client
    assert '"error"' not in client.send("POST", "/db/execute", STORE, basic("root", "pw")).text

    def as_agent(*statements):
        return dry_run(client, statements, headers=basic("agent", "pw")).json

    reply = as_agent("DELETE FROM orders WHERE id = 1", "SELECT * FROM items", "DROP TABLE orders")
    assert reply["changes"] == {"orders": {"delete": 1}, "items": {"delete": 2}}
    assert all("not authorized" in each["error"] for each in reply["results"][1:])
    assert "not authorized" in as_agent("SELECT * FROM items")["results"][0]["error"]
    reply = as_agent("DELETE FROM orders")
    assert "max_rows" in reply["error"] and (reply["results"], reply["changes"]) == ([], {})


def test_follower_passes_it_to_the_leader(make_member):
    leader, follower, _ = start_trio(make_member, *NO_EXPIRY)
    leader.client.must(*STORE)
    assert dry_run(follower.client, ["DELETE FROM items"]).json["changes"] == {"items": {"delete": 3}}
    assert dry_run(follower.client, ["SELECT 1"], level="none").json["changes"] == {}
    assert "db_timeout" in dry_run(follower.client, [ENDLESS_WRITE], db_timeout="20ms").json["error"]
    client = start_endless_dry_run(follower)
    eventually(lambda: open_transactions(leader) == 1)
    client.close()
    eventually(lambda: open_transactions(leader) == 0)


def random_statement(chance):
    a, b = chance.randrange(1, 16), chance.randrange(1, 16)
    conflict = chance.choice(["", "", "OR REPLACE", "OR IGNORE", "OR FAIL", "OR ROLLBACK"])
    if chance.random() < 0.25:
        return chance.choice([
            "BEGIN", "BEGIN", "COMMIT", "COMMIT", "ROLLBACK", "SAVEPOINT s", "SAVEPOINT t", "RELEASE s",
            "ROLLBACK TO s", "ROLLBACK TO t", "PRAGMA defer_foreign_keys=ON", "PRAGMA recursive_triggers=ON",
            "PRAGMA foreign_keys=OFF", "PRAGMA foreign_keys=ON", "PRAGMA foreign_keys=ON",
            "PRAGMA cache_size=50", "PRAGMA ignore_check_constraints=ON", "SELECT * FROM gone", "", "wrong"])
    return chance.choice([
        f"INSERT {conflict} INTO orders VALUES({a}, {b}), ({b}, {a})",
        f"INSERT {conflict} INTO orders VALUES({a}, {b}), ({a + 1}, {a})",
        f"INSERT INTO orders VALUES({a}, 0) ON CONFLICT DO UPDATE SET n = n + 1 RETURNING *",
        f"INSERT {conflict} INTO items(o) SELECT id FROM orders WHERE id % 5 = {a % 5}",
        f"INSERT {conflict} INTO items(o) VALUES({a})",
        f"INSERT INTO notes VALUES({a})",
        f"INSERT {conflict} INTO tags VALUES('{a}', {b}), ('{b}', {a})",
        f"UPDATE {conflict} orders SET n = id + {a % 4} WHERE id > {b}",
        f"UPDATE {conflict} tags SET n = n + 1",
        f"DELETE FROM orders WHERE id % 7 = {a % 7}",
        f"DELETE FROM {chance.choice(['log', 'notes', 'tags', 'scratch'])}",
        f"DELETE FROM items WHERE o = {a}; INSERT INTO orders VALUES({b}, {a}); DELETE FROM notes",
        "CREATE TABLE IF NOT EXISTS scratch(a)", "DROP TABLE scratch",
        "INSERT INTO scratch(a) SELECT id FROM orders", f"ALTER TABLE scratch ADD COLUMN c{a}",
        "CREATE TEMP TABLE mine(a); INSERT INTO mine SELECT id FROM orders",
        "SELECT count(*), last_insert_rowid(), changes(), total_changes() FROM items"])


def row_counts(client):
    tables = client.column("SELECT name FROM sqlite_schema WHERE type = 'table'")
    results = client.query([f"SELECT count(*) FROM {table}" for table in tables]).results
    return collections.Counter({table: each["values"][0][0] for table, each in zip(tables, results)})


@pytest.mark.slow
def test_random_requests_equal_their_real_runs(start_node, tmp_path, request):
    receiver = Receiver()
    request.addfinalizer(receiver.close)
    client = start_node("-cdc-config", config(tmp_path, endpoint=receiver.url)).client
    start = client.execute(STORE, "raft_index").json["raft_index"]
    predicted = {}  # by the index of the real run
    for seed in range(FIRST_SEED, FIRST_SEED + COUNT):
        chance = random.Random(seed)
        statements = [random_statement(chance) for _ in range(chance.randint(1, 8))]
        flags = ["transaction"] * (chance.random() < 0.3)
        story = f"seed {seed}: {flags} {statements}"
        before, rows, version = dump(client), row_counts(client), client.value("PRAGMA schema_version")
        dry = dry_run(client, statements, *flags).json
        assert dump(client) == before, story
        real = client.request(statements, *flags).json
        changes = dry.pop("changes", {})
        assert dry.pop("schema_changed", False) == (client.value("PRAGMA schema_version") != version), story
        dry.pop("warnings", None)
        assert dry == real, story
        for table, counts in changes.items():
            rows[table] += counts.get("insert", 0) - counts.get("delete", 0)
        assert rows == row_counts(client), story
        changes.pop("scratch", None)  # change data capture omits the rows of a dropped table
        if changes:
            predicted[client.status("store.raft.last_log_index")] = changes
    last = client.execute(["INSERT INTO log VALUES('end')"], "raft_index").json["raft_index"]
    eventually(lambda: any(entry["index"] == last for entry in receiver.entries()))
    captured = collections.defaultdict(lambda: collections.defaultdict(collections.Counter))
    for entry in receiver.entries():
        for event in entry["events"]:
            if start < entry["index"] < last and event["table"] != "scratch":
                captured[entry["index"]][event["table"]][event["op"].lower()] += 1
    assert captured == predicted and len(predicted) > COUNT / 5


# The shell.

@pytest.fixture
def shell(emptied, store, tmp_path):
    return Script(emptied, tmp_path)


def test_shell_shows_results_and_changes(shell, store):
    assert shell(".mode csv", ".headers on", ".dry-run DELETE FROM orders WHERE id = 1; DROP TABLE log",
                 ".dry-run DELETE FROM log").replace("\r", "").splitlines() == [
        "1 row affected", "0 row affected",
        "Dry run: nothing was stored. The schema would change. These rows would change:",
        "table,inserted,updated,deleted", "items,0,0,2", "orders,0,0,1",
        "0 row affected", "Dry run: nothing was stored. No row would change."]
    assert store.value("SELECT count(*) FROM items") == 3


def test_shell_previews_with_its_session(shell):
    text = shell("PRAGMA foreign_keys=OFF;", "CREATE TEMP TABLE old AS SELECT 1 AS id;",
                 ".dry-run DELETE FROM orders WHERE id IN old")
    assert "orders" in text and "items" not in text


@pytest.mark.parametrize("lines", [
    ".dry-run", ".dry-run on", ".dryrun on", ".dry-run WITH old AS (SELECT 1)",
    "BEGIN;\nDELETE FROM orders;\n.dry-run DELETE FROM log", ".dry-run BEGIN;"])
def test_script_stops_after_a_dry_run_that_fails(shell, store, lines):
    done = shell.run(f"{lines}\nDELETE FROM items;\nCOMMIT;\n")
    assert done.returncode == 1 and store.value("SELECT count(*) FROM items") == 3, done.stdout


def test_shell_executes_nothing_on_a_server_without_dry_runs():
    posted = []

    class Other(QuietHandler):
        def do_POST(self):
            posted.append(self.path.split("?")[0])
            self.rfile.read(int(self.headers["Content-Length"]))
            self.send_response(404)
            self.send_header("Content-Length", "0")
            self.end_headers()

    server = HttpService(Other)
    host, port = server.address.split(":")
    done = run("-H", host, "-p", port, "-c", ".dry-run DELETE FROM t", "-c", "DELETE FROM t")
    server.close()
    assert posted == ["/db/dry-run"] and b"404 Not Found" in done.stdout + done.stderr
