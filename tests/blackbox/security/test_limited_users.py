"""Limited users: a table of users, statements and routes, and what else must keep their limits."""

import json
from contextlib import ExitStack, closing

import pytest

import sqlite_library  # noqa: F401  (before sqlite3)
import sqlite3
from client import target
from guards import BCRYPT_OF_SECRET, ROUTES, ask, basic, user
from node import eventually
from protocols.hrana_socket import HranaSocket
from protocols.streams import Transaction, statement
from queues import HOLD

ROOT_LOGIN = basic("root", "pw")
EVERYTHING = ["read", "insert", "update", "delete"]


def limited(name, tables, **more):
    return user(name, "limited") | {"tables": tables} | more


USERS = [user("root", "all"),
         limited("agent", {"orders": EVERYTHING, "names": ["read"]}, max_rows=3),
         limited("reader", {"*": ["read"]}),
         limited("logger", {"ORDERS": ["insert"]})]
SCHEMA = ["CREATE TABLE orders(id INTEGER PRIMARY KEY, n)",
          "CREATE TABLE people(name, secret)", "INSERT INTO people VALUES('ann', 'hunter2')",
          "CREATE VIEW names AS SELECT name FROM people"]
RESET = ["DROP TABLE IF EXISTS extra", "PRAGMA user_version = 0", "UPDATE people SET name = 'ann'",
         "DELETE FROM orders", "INSERT INTO orders VALUES(1, 0), (2, 0), (3, 0), (4, 0)"]
STATE = ["SELECT * FROM orders", "SELECT * FROM people", "SELECT name FROM sqlite_master",
         "PRAGMA user_version"]

OK = None
SCHEMA_CHANGE = "cannot change the schema"


def lacks(right):
    return f'lacks the right "{right}"'


# What agent, reader and logger get. root may run all of them.
READS = {
    "SELECT count(*) FROM orders": (OK, OK, lacks("read")),
    "SELECT name FROM names": (OK, OK, lacks("read")),
    "SELECT secret FROM people": (lacks("read"), OK, lacks("read")),
    "WITH names AS (SELECT secret FROM people) SELECT * FROM names": (lacks("read"), OK, lacks("read")),
    "SELECT name FROM sqlite_master": (OK, OK, OK),
}
WRITES = {
    "INSERT INTO orders(n) VALUES(1)": (OK, lacks("insert"), OK),
    "INSERT INTO orders(n) SELECT secret FROM people": (lacks("read"), lacks("insert"), lacks("read")),
    "REPLACE INTO orders VALUES(1, 5)": (OK, "not authorized", lacks("delete")),
    "UPDATE orders SET n = 7 WHERE id < 4": (OK, lacks("update"), "not authorized"),
    "DELETE FROM orders": ("max_rows", lacks("delete"), lacks("delete")),
    "UPDATE people SET name = 'bob'": (lacks("update"),) * 3,
    "CREATE TABLE extra(a)": (SCHEMA_CHANGE,) * 3,
    "PRAGMA user_version = 7": ("cannot set PRAGMA",) * 3,
}


# Each route runs one statement, and returns the response as JSON.

def posting(path, *flags, **parameters):
    def send(node, name, sql):
        return ask(node, "POST", target(path, flags, **parameters), basic(name, "pw"), [sql]).json
    return send


def by_get(node, name, sql):
    return ask(node, "GET", target("/db/query", q=sql), basic(name, "pw")).json


def as_text(node, name, sql):
    return ask(node, "POST", "/db/execute", basic(name, "pw") | {"Content-Type": "text/plain"}, sql).json


def in_transaction(node, name, sql):
    login = basic(name, "pw")
    path = "/db/transaction/" + ask(node, "POST", "/db/transaction", login).json["transaction"]
    reply = ask(node, "POST", path + "/commit", login, [sql])
    ask(node, "DELETE", path, login)
    return reply.json


def bearer(name):
    return {"Authorization": f"Bearer {name}:pw"}


def pipeline(*around):
    def send(node, name, sql):
        requests = [{"type": "execute", "stmt": statement(each or sql)} for each in around or [""]]
        requests.append({"type": "close"})
        return ask(node, "POST", "/v3/pipeline", bearer(name), {"requests": requests}).json
    return send


def by_cursor(node, name, sql):
    reply = ask(node, "POST", "/v3/cursor", bearer(name), {"batch": {"steps": [{"stmt": statement(sql)}]}})
    return [json.loads(line) for line in reply.text.splitlines()]


def by_first_api(node, name, sql):
    return ask(node, "POST", "/", bearer(name), {"statements": [sql]}).json


def by_socket(node, name, sql):
    socket = HranaSocket(node).start(f"{name}:pw")
    with ExitStack() as stack:
        stack.callback(socket.disconnect)
        return socket.ask("execute", stream_id=0, stmt=statement(sql))


BOTH = READS | WRITES
WAYS = {
    "execute": (posting("/db/execute"), WRITES),
    "execute-text": (as_text, WRITES),
    "queued": (posting("/db/execute", "queue", "wait"),
               {sql: (agent, "no right to write", logger) for sql, (agent, _, logger) in WRITES.items()}),
    "query": (posting("/db/query"), READS),
    "query-get": (by_get, READS),
    "query-none": (posting("/db/query", level="none"), READS),
    "query-strong": (posting("/db/query", level="strong"), READS),
    "request": (posting("/db/request"), BOTH),
    "request-none": (posting("/db/request", level="none"), BOTH),
    "script": (posting("/db/script"), BOTH),
    "transaction": (in_transaction, BOTH),
    "libsql": (pipeline(), BOTH),
    "libsql-transaction": (pipeline("BEGIN", "", "COMMIT"), BOTH),
    "libsql-cursor": (by_cursor, BOTH),
    "libsql-first-api": (by_first_api, BOTH),
    "libsql-socket": (by_socket, BOTH),
}


def errors_in(value):
    if isinstance(value, dict) and value.get("error"):
        error = value["error"]
        return [error["message"] if isinstance(error, dict) else error, *errors_in(value.get("results"))]
    children = value.values() if isinstance(value, dict) else value if isinstance(value, list) else []
    return [error for child in children for error in errors_in(child)]


def as_root(node, statements, path="/db/request"):
    reply = ask(node, "POST", path, ROOT_LOGIN, statements)
    assert reply.status == 200 and not errors_in(reply.json), reply.text
    return [result.get("values") for result in reply.results]


def check_cells(node, way):
    send, cells = WAYS[way]
    for sql, outcomes in cells.items():
        as_root(node, RESET)
        before = as_root(node, STATE)
        # The administrator goes first, so that the statement is cached.
        assert errors_in(send(node, "root", sql)) == [], (way, sql)
        after = as_root(node, STATE)
        assert (after != before) == (sql in WRITES)
        if sql in WRITES:
            # Without a change of the schema, which would empty the cache.
            as_root(node, RESET if "extra" in sql or "PRAGMA" in sql else RESET[2:])
            # What the reader sends runs as a read, and at the level none it sees this node's schema.
            eventually(lambda: as_root(node, STATE, "/db/query?level=none") == before)
        for name, expected in zip(("agent", "reader", "logger"), outcomes):
            response = send(node, name, sql)
            cell = (way, sql, name, response)
            if expected is OK:
                assert errors_in(response) == [] and as_root(node, STATE) == after, cell
                as_root(node, RESET[2:])
            else:
                assert any(expected in error for error in errors_in(response)), cell
                assert "hunter2" not in json.dumps(response) and as_root(node, STATE) == before, cell


def write_users(home, users=USERS):
    path = home / "users.json"
    path.write_text(json.dumps(users))
    return "-auth", str(path)


@pytest.fixture
def start_limited(make_node, home):
    def start(*flags, users=USERS):
        node = make_node(*write_users(home, users), *flags)
        node.login = ROOT_LOGIN
        node.start()
        as_root(node, SCHEMA + RESET)
        return node

    return start


@pytest.mark.slow
def test_each_cell_has_its_outcome(start_limited):
    node = start_limited("-write-queue-timeout", "1ms")
    for way in WAYS:
        check_cells(node, way)


def test_each_cell_has_its_outcome_through_a_follower(make_member, home):
    flags = (*write_users(home), "-join-as", "root", "-write-queue-timeout", "1ms")
    leader = make_member(*flags)
    follower = make_member(*flags, first=leader)
    for node in leader, follower:
        node.login = ROOT_LOGIN
        node.start()
    as_root(leader, SCHEMA + RESET)
    eventually(lambda: "orders" in ask(follower, "POST", "/db/query?level=none", ROOT_LOGIN, STATE[2:3]).text)
    for way in WAYS:
        check_cells(follower, way)
    for route in "/db/query", "/db/request":
        for name in "agent", "reader":
            reply = ask(follower, "POST", f"{route}?level=linearizable", basic(name, "pw"),
                        ["SELECT secret FROM people"])
            assert ("hunter2" if name == "reader" else "lacks the right") in reply.text
    for node in leader, follower:
        eventually(lambda: 'user "root" changed the schema' in node.log())
    leader.await_log('asks to add node "2"')
    assert ask(follower, "POST", "/leader?wait", ROOT_LOGIN).status == 200
    leader.await_log(f'user "root" through the node at {follower.host} asks the leader to step down')
    eventually(lambda: ask(follower, "DELETE", "/remove", ROOT_LOGIN, {"id": "1"}).status == 200)
    follower.await_log(f'user "root" at {follower.host} asks to remove node "1"')


def test_dry_run_has_the_same_outcomes(start_limited):
    node = start_limited()
    for sql, outcomes in BOTH.items():
        for name, expected in zip(("root", "agent", "reader", "logger"), (OK, *outcomes)):
            errors = errors_in(posting("/db/dry-run")(node, name, sql))
            assert errors == [] if expected is OK else expected in " ".join(errors), (sql, name, errors)


def test_only_routes_that_hold_the_limits_are_open(start_limited):
    node = start_limited()
    for method, path, needed, *_ in ROUTES:
        runs_sql = set(needed) <= {"query", "execute"} and not path.startswith("/db/queue")
        assert (ask(node, method, path, basic("agent", "pw")).status != 401) == runs_sql, path


def test_rows_need_only_insert_and_count_against_the_limit(start_limited):
    node = start_limited()

    def insert(name, rows):
        return errors_in(ask(node, "POST", "/db/rows/orders?wait", basic(name, "pw"), rows).json)

    assert insert("logger", [{"n": 1}] * 5) == []
    assert ask(node, "POST", "/db/rows/orders", basic("reader", "pw"), {"n": 1}).status == 401
    assert "max_rows" in " ".join(insert("agent", [{"n": 1}] * 4))
    assert as_root(node, ["SELECT count(*) FROM orders WHERE n = 1"]) == [[[5]]]
    # SQLite would take this name for the rowid.
    assert "no such column: oid" in insert("logger", [{"oid": 99}])[0]
    as_root(node, ["DROP TABLE orders", "CREATE TABLE orders(id INTEGER PRIMARY KEY, Oid)"])
    assert insert("logger", [{"oid": 99}]) == []
    assert as_root(node, ["SELECT id FROM orders WHERE oid = 99"]) == [[[1]]]


def test_spool_keeps_the_limits_and_a_resend_gets_the_present_ones(start_limited):
    node = start_limited(*HOLD)
    assert ask(node, "POST", "/db/execute?queue", basic("logger", "pw"), ["DELETE FROM orders"]).status == 200
    node.kill()
    write_users(node.home.parent, [user("root", "all"), user("logger", "all")])
    node.flags = node.flags[:2]
    node.start()
    letter = json.loads(eventually(lambda: ask(node, "GET", "/db/queue/failed", ROOT_LOGIN).text))
    assert letter["user"] == "logger" and lacks("delete") in letter["error"]
    granted = [USERS[0], limited("logger", {"orders": ["delete"]})]
    for users, left in [(USERS, 4), (USERS[:1], 4), (granted, 0)]:
        write_users(node.home.parent, users)
        node.restart()
        assert ask(node, "POST", "/db/queue/failed?all", ROOT_LOGIN).json["failed"] == (left > 0)
        assert as_root(node, ["SELECT count(*) FROM orders"]) == [[[left]]]


def test_each_user_has_its_own_idempotency_keys(start_limited):
    # Everybody may write, so the password is hashed only for the name.
    node = start_limited(users=[USERS[0], user("*", "query", "execute"),
                                user("ann", password=BCRYPT_OF_SECRET)])
    for replayed in None, "true":
        for login in {}, ROOT_LOGIN, basic("ann", "secret"):
            transaction = Transaction(node, "INSERT INTO orders(n) VALUES(1)", headers=login)
            reply = transaction.commit(headers={"Idempotency-Key": "k"})
            assert (reply.status, reply.headers.get("Idempotency-Replayed")) == (200, replayed)
        assert as_root(node, ["SELECT sum(n) FROM orders"]) == [[[3]]]
        node.restart()


def test_reader_gets_the_responses_of_a_user_who_may_write(start_limited):
    node = start_limited()
    for body in (["BEGIN IMMEDIATE; SELECT 1; COMMIT"], ["BEGIN IMMEDIATE", "SELECT 1", "COMMIT"],
                 ["BEGIN IMMEDIATE; SELECT json('x'); COMMIT"], ["SELECT x", "SELECT 1"]):
        for route in ("/db/execute", "/db/request", "/db/script", "/db/script?atomic"):
            assert ask(node, "POST", route, basic("reader", "pw"), body).json == \
                ask(node, "POST", route, basic("agent", "pw"), body).json, (route, body)
    reply = ask(node, "POST", "/db/script", basic("reader", "pw"), ["PRAGMA foreign_keys=ON"])
    assert reply.json["session"] == "-- session 0 0 on"


def test_reader_does_not_hold_the_write_lock(start_limited):
    node = start_limited("-transaction-idle", "1h", "-transaction-timeout", "1h")
    begun = [(login, ask(node, "POST", "/db/transaction?immediate", login).json["transaction"])
             for login in (basic("reader", "pw"), ROOT_LOGIN)]
    for login, name in begun:
        assert ask(node, "POST", f"/db/transaction/{name}/commit", login, ["SELECT 1"]).status == 200


def test_open_socket_gets_the_limits_of_a_new_file(start_limited, home):
    node = start_limited(users=[user("root", "all"), user("agent", "query", "execute")])
    socket = HranaSocket(node).start("agent:pw")
    assert socket.rows("SELECT secret FROM people") == [["hunter2"]]
    write_users(home)
    eventually(lambda: "reloaded credential store" in node.log())
    secrets = statement("SELECT secret FROM people")
    eventually(lambda: errors_in(socket.ask("execute", stream_id=0, stmt=secrets)))
    socket.disconnect()


def test_everybody_may_be_limited(start_limited):
    node = start_limited(users=[*USERS, limited("*", {"names": ["read"]})])
    for login in {}, basic("root", "wrong"):
        reply = ask(node, "POST", "/db/query", login, ["SELECT * FROM names", "SELECT * FROM people"])
        assert reply.results[0]["values"] == [["ann"]] and lacks("read") in errors_in(reply.json)[0]


def test_log_names_only_authenticated_users(start_limited, home):
    node = start_limited(users=[user("root", "all"), user("*", "execute")])
    assert ask(node, "POST", "/db/execute", basic("mallory", "x"), ["CREATE TABLE extra(a)"]).status == 200
    eventually(lambda: "an unnamed client changed the schema" in node.log())
    assert ask(node, "POST", "/db/load", ROOT_LOGIN, "DROP TABLE extra").status == 200
    with closing(sqlite3.connect(home / "boot.db")) as database:
        database.execute("CREATE TABLE t(a)")
    assert ask(node, "POST", "/boot", ROOT_LOGIN, (home / "boot.db").read_bytes()).status == 200
    for line in "asks to load SQL of 16 bytes", "asks to boot from a database":
        node.await_log(f'user "root" at {node.host} {line}')
    assert "mallory" not in node.log()


def test_mistyped_limit_keeps_the_node_from_starting(make_node, home):
    node = make_node(*write_users(home, [limited("agent", {"t": ["read"]}, maxrows=1)]))
    node.fail_to_start()
    node.await_log('entry 1: unknown key "maxrows"')


@pytest.mark.parametrize("join", ["JOIN", "CROSS JOIN", "LEFT JOIN"])
@pytest.mark.parametrize("column, more", [
    ("computed", ""), ("stored", ""),
    ("doc->>'x'", ""), ("1", "AND doc->>'x'"), ("1", ", json_each(doc)")])
def test_errors_of_a_view_do_not_depend_on_hidden_rows_that_a_condition_matches(
        start_limited, join, column, more):
    node = start_limited(users=[USERS[0], limited("agent", {"shown": ["read"]})])
    schema = ["CREATE TABLE visible(k)", "INSERT INTO visible VALUES(1)",
              "CREATE TABLE t(k, name, doc, stored AS (upper(name)) STORED)",
              "INSERT INTO t VALUES(1, 'ann', '{}'), (2, 'hidden', 'no JSON')",
              "ALTER TABLE t ADD computed AS (doc->>'x')",
              f"CREATE VIEW shown AS SELECT name, {column} FROM visible {join} t ON t.k = visible.k {more}"]
    as_root(node, schema)

    def read(guess):
        query = [["SELECT * FROM shown WHERE name >= ?", guess]]
        return ask(node, "POST", "/db/query", basic("agent", "pw"), query)

    eventually(lambda: read("").status == 200)
    assert read("hidden").json == read("hiddeo").json


def test_huge_condition_on_a_view_ends(start_limited):
    node = start_limited(users=[USERS[0], limited("agent", {"shown": ["read"]})])
    as_root(node, ["CREATE TABLE t(k)", "CREATE VIEW shown AS SELECT k FROM t WHERE k"])
    condition = "k>0"
    for _ in range(17):
        condition = f"({condition} AND {condition})"

    def read(where):
        return ask(node, "POST", "/db/query", basic("agent", "pw"), [f"SELECT * FROM shown WHERE {where}"])

    eventually(lambda: read("1").status == 200)
    assert "Expression tree is too large" in read(condition).text
