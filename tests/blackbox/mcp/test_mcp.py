"""/mcp on real nodes. The unit tests of the module `mcp` have the errors of messages and arguments."""

import gzip
import json
import re
import socket
from functools import partial

import pytest

from guards import BCRYPT_OF_SECRET, ask, basic, user
from members import INSERT, TABLE
from node import eventually
from past import await_recording, get, names
from protocols.coding_agent import Agent
from protocols.exposition import parse
from protocols.streams import ENDLESS, bearer, running, stop
from protocols.tokens import Key
from queues import HOLD, in_background, run_threads
from slow_readers import READERS

READING, WRITING, HISTORY = ["schema", "query"], ["dry_run", "write"], ["history", "preview_undo"]
TOOLS = [*READING, *WRITING, *HISTORY, "undo"]
ROOT = basic("root", "pw")
USERS = [
    user("root", "all"), user("reader", "query"), user("app", "query", "execute"),
    user("auditor", "query", "history"), user("hashed", "all", password=BCRYPT_OF_SECRET),
    user("agent", "limited") | {"tables": {"t": ["read", "insert", "delete"]}, "max_rows": 2},
    user("viewer", "limited") | {"tables": {"t": ["read"]}},
]
TABLES = f"{TABLE}; CREATE TABLE other(v); INSERT INTO t(v) VALUES(1), (2), (3)"
ADD = "INSERT INTO t(v) VALUES('new')"
FAIL = "INSERT INTO t(id) VALUES(1)"
CUT = "Only the first rows"


def numbers(count, columns="i"):
    return f"WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT {count}) SELECT {columns} FROM n"


def content(node):
    settings = ["PRAGMA user_version", "PRAGMA application_id", "PRAGMA foreign_keys"]
    return (get(node, "/db/backup", fmt="sql").text,
            ask(node, "POST", "/db/request", node.login, settings).results)


def filled(node):
    await_recording(node)
    Agent(node, node.login).write(TABLES)
    return node


@pytest.fixture
def agent(node):
    return Agent(filled(node))


@pytest.fixture
def key(home):
    return Key(home / "private.pem")


@pytest.fixture
def start_pair(make_member, home, key):
    """Starts a leader and a follower with TABLES. With `users`, they also accept the tokens of `key`."""
    def start(*users):
        (home / "keys").write_text(key.public)
        (home / "users").write_text(json.dumps(users))
        flags = ("-auth", home / "users", "-auth-jwt-key-file", home / "keys") if users else ()
        leader = make_member(*flags)
        follower = make_member(*flags, *(("-join-as", "root") if users else ()), first=leader)
        for node in leader, follower:
            node.login = ROOT if users else {}
            node.start()
        return filled(leader), follower

    return start


# Who may do what.

def check_tools_match_routes(node, headers, allowed, route_headers=None):
    agent, root = Agent(node, headers), Agent(node, node.login)
    assert agent.tools() == allowed, headers

    def check(tool, method, path, body=None, **arguments):
        reply = ask(node, method, path, route_headers or headers, body)
        is_ok, text = agent.call(tool, **arguments)
        assert is_ok == (reply.status == 200 and '"error"' not in reply.text), (headers, text, reply.text)
        if is_ok and tool in ("query", "dry_run", "preview_undo"):
            assert json.loads(text).items() <= reply.json.items()
        return is_ok

    first, second = root.write(ADD), root.write(ADD)
    outcomes = {"schema": check("schema", "POST", "/db/query", ["SELECT * FROM sqlite_schema"]),
                "history": check("history", "GET", "/db/history?limit=1", limit=1),
                "preview_undo": check("preview_undo", "GET", f"/db/undo/{first}", write=first),
                "undo": check("undo", "POST", f"/db/undo/{first}", write=second)}
    for tool, path, sql in [("query", "/db/query", "SELECT * FROM {}"),
                            ("dry_run", "/db/dry-run?script&atomic", "INSERT INTO {}(v) VALUES(4)"),
                            ("write", "/db/script?atomic", "INSERT INTO {}(v) VALUES(4)")]:
        check(tool, "POST", path, [sql.format("other")], sql=sql.format("other"))
        outcomes[tool] = check(tool, "POST", path, [sql.format("t")], sql=sql.format("t"))
    assert [tool for tool in TOOLS if outcomes[tool]] == allowed, headers


def test_each_user_has_the_tools_and_outcomes_of_its_routes(start_pair, key):
    for node in start_pair(*USERS):
        for login, allowed in [("root:pw", TOOLS), ("hashed:secret", TOOLS), ("reader:pw", READING),
                               ("app:pw", READING + WRITING), ("auditor:pw", READING + HISTORY),
                               ("agent:pw", READING + WRITING), ("viewer:pw", READING)]:
            check_tools_match_routes(node, bearer(login), allowed, basic(*login.split(":")))
        for flags, allowed in [("-user app", READING + WRITING), ("-user root", TOOLS),
                               ("-user agent", READING + WRITING), ("-user root -read-only", READING),
                               ("-user agent -read-only", READING)]:
            check_tools_match_routes(node, bearer(key.issue(*flags.split())), allowed)
        for headers in ({}, bearer("root:wrong"), bearer("hashed:wrong"), bearer(key.sign({"exp": 1})),
                        bearer(key.issue())):
            assert Agent(node, headers).send("tools/list").status == 401


@pytest.mark.parametrize("users, allowed", [
    ([], TOOLS),
    ([user("root", "all"), user("*", "query")], READING),
    ([user("root", "all"), user("*", "limited") | {"tables": {"t": ["read", "insert"]}}], READING + WRITING),
], ids=["no auth", "all may query", "all are limited"])
def test_unnamed_client_has_the_tools_and_outcomes_of_its_routes(start_pair, users, allowed):
    for node in start_pair(*users):
        check_tools_match_routes(node, {}, allowed)
        check_tools_match_routes(node, bearer("root:wrong"), allowed, basic("root", "wrong"))
        check_tools_match_routes(node, ROOT, TOOLS)


CHANGES = [
    ADD, "UPDATE t SET v = 0", "DELETE FROM t RETURNING *", "REPLACE INTO t VALUES(1, 0)",
    f"{FAIL} ON CONFLICT DO UPDATE SET v = 0", "WITH x AS (SELECT 1) DELETE FROM t",
    "/* SELECT */ DELETE FROM t", "SELECT ';'; DELETE FROM t; SELECT 1", "EXPLAIN SELECT 1; DELETE FROM t",
    "SELECT 1\0; DELETE FROM t", "COMMIT; DELETE FROM t", "BEGIN IMMEDIATE; DELETE FROM t; COMMIT",
    "SAVEPOINT s; DELETE FROM t; RELEASE s", "PRAGMA query_only=0; DELETE FROM t",
    "PRAGMA writable_schema=1; DELETE FROM sqlite_schema", "PRAGMA user_version=7",
    "PRAGMA application_id(7)", "PRAGMA foreign_keys=ON", "DROP TABLE t", "ALTER TABLE t ADD w",
    "CREATE TABLE u AS SELECT 1", "CREATE INDEX i ON t(v)", "CREATE VIRTUAL TABLE f USING fts5(v)",
    "CREATE TEMP TRIGGER r AFTER INSERT ON t BEGIN DELETE FROM t; END", "CREATE TEMP TABLE t(v)", "ANALYZE",
    "SELECT * FROM pragma_optimize(-1)", "VACUUM", "VACUUM INTO '{file}'", "ATTACH '{file}' AS a",
]


def test_nothing_changes_without_the_right_to_write(start_pair, key, home):
    leader, follower = start_pair(*USERS)
    root = Agent(leader, ROOT)
    name = root.write(ADD)
    before = content(leader)
    readers = ["reader:pw", "auditor:pw", "viewer:pw", key.issue("-user", "root", "-read-only"),
               key.issue("-user", "agent", "-read-only")]
    for node in leader, follower:
        # Clients run these two tools without asking, so they must not write for any user.
        calls = [(Agent(node, ROOT), tool) for tool in ("query", "dry_run")]
        for login in readers:
            agent = Agent(node, bearer(login))
            agent.error("undo", write=name)
            agent.call("preview_undo", write=name)
            for tool in "schema", "history":
                agent.call(tool, table="t'; DELETE FROM t; --")
            calls += [(agent, tool) for tool in ("query", *WRITING)]
        for sql in CHANGES:
            for agent, tool in calls:
                agent.call(tool, sql=sql.format(file=home / "copy"))
            assert content(leader) == before, sql
    root.write(ADD)  # a temporary table or trigger would show now
    assert root.rows("SELECT count(*) FROM t") == [[5]] and not (home / "copy").exists()


def test_schema_shows_the_rights_of_the_user(start_guarded):
    node = start_guarded(*USERS)
    Agent(node, ROOT).write(TABLES)
    for name, parts in [("root", ["can change all rows", "TABLE other"]),
                        ("reader", ["cannot write", "TABLE other"]),
                        ("viewer", ["cannot write", "\nt: read\n"]),
                        ("agent", ["at most 2 rows", "\nt: read, insert, delete\n"])]:
        text = Agent(node, basic(name, "pw")).must("schema")
        assert all(part in text for part in [TABLE, *parts]), text
        assert ("other" in text) == (name in ("root", "reader"))
    assert "other" not in Agent(node, ROOT).must("schema", table="T")


def test_errors_name_their_cause_and_the_next_step(start_guarded):
    node = start_guarded(*USERS)
    Agent(node, ROOT).write(TABLES)
    for name, tools, sql, cause, advice in [
            ("agent", WRITING, "DELETE FROM t", "at most 2 (max_rows)", "WHERE"),
            ("agent", WRITING, "UPDATE t SET v = 0", '"update" on "t"', "your rights"),
            ("agent", WRITING, "DROP TABLE t", "not authorized", "your rights"),
            ("agent", ["query"], "SELECT * FROM other", '"read" on "other"', "your rights"),
            ("root", ["query", *WRITING], "SELECT * FROM missing", "no such table", "schema"),
            ("root", ["query", *WRITING], "SELECT missing FROM t", "no such column", "schema"),
            ("root", ["query", *WRITING], "SELECT ?", "not enough args", "params"),
            ("root", ["query"], ADD, "query operation", "write"),
            ("reader", WRITING, ADD, "unauthorized", "execute")]:
        for tool in tools:
            text = Agent(node, basic(name, "pw")).error(tool, sql=sql)
            first, _, rest = text.partition("\n")
            assert cause in first and advice in rest and ("stored nothing" in rest) == (tool == "write"), text


# Writes.

def test_failed_write_stores_nothing_whatever_transactions_it_has(node, agent):
    before = content(node)
    for sql in [f"{ADD}; {FAIL}", f"{FAIL}; {ADD}", f"{ADD}; nonsense", f"{ADD}; COMMIT; {FAIL}",
                f"BEGIN; {ADD}; COMMIT; {FAIL}", f"BEGIN; {ADD}; END; BEGIN; {FAIL}; COMMIT",
                f"{ADD}; BEGIN; ROLLBACK; {FAIL}", f"SAVEPOINT s; {ADD}; RELEASE s; {FAIL}",
                f"{ADD}; INSERT OR ROLLBACK INTO t(id) VALUES(1); {ADD}", f"{ADD}; BEGIN; {ADD}",
                "INSERT OR FAIL INTO t(id) VALUES(9), (1)", f"{ADD}; VACUUM; {FAIL}",
                f"DROP TABLE other; PRAGMA user_version=7; {FAIL}", f"{ADD}; SELECT json('{{')",
                f"{ADD}; PRAGMA journal_mode=DELETE",
                "PRAGMA foreign_keys=ON; CREATE TABLE c(p REFERENCES t DEFERRABLE INITIALLY DEFERRED);"
                "BEGIN; INSERT INTO c VALUES(9); COMMIT"]:
        agent.error("dry_run", sql=sql)
        assert "stored nothing" in agent.error("write", sql=sql), sql
        assert content(node) == before, sql


def test_values_appear_as_stored(agent):
    agent.write("CREATE TABLE kinds(d DATE, b BOOLEAN, i, r, s, x, n)")
    values = ["2020-01-02", 7, 2**63 - 1, 1.0, 'é"\\]}\n😀', "x'00ff'", None]
    insert = {"sql": "INSERT INTO kinds VALUES(?, ?, ?, ?, ?, ?, ?) RETURNING *", "params": values}
    for tool, arguments in ("dry_run", insert), ("write", insert), ("query", {"sql": "SELECT * FROM kinds"}):
        [row] = agent.json(tool, **arguments)["results"][0]["values"]
        assert repr(row) == repr([*values[:5], "AP8=", None]), tool


@pytest.mark.quick
def test_retry_with_a_key_names_the_original_write_on_any_node(start_pair):
    nodes = start_pair()
    agents = [Agent(node) for node in nodes]
    for key, first in zip("ab", agents):
        name = first.write(ADD, key=key)
        assert names(nodes[0])[0] == name
        first.error("write", sql=FAIL, key=f"failed-{key}")
        for agent in agents:
            assert f"write {name} by an earlier call" in agent.must("write", sql=ADD, key=key)
            for text in (agent.error("write", sql="DELETE FROM t", key=key),
                         agent.error("write", sql=FAIL, key=f"failed-{key}")):
                assert "stored nothing" in text and "new key" in text
            assert "argument key" in agent.error("write", sql=ADD, key="two\r\nlines")
    assert nodes[0].rows() == 5


def test_write_without_a_quorum_tells_the_truth_and_its_retry_stores_it_once(start_pair):
    leader, follower = start_pair()
    agent = Agent(leader)
    follower.kill()
    texts = []
    # The first call normally reaches the log before the leader steps down.
    while not texts or "stored nothing" not in texts[-1]:
        texts.append(agent.error("write", sql=INSERT, params=[f"k{len(texts)}"], key=f"k{len(texts)}"))
        assert len(texts) < 5, texts
    assert all("outcome is unknown" in text and "same key" in text for text in texts[:-1]), texts
    assert "Repeat" in texts[-1]
    follower.start()
    keys = [f"k{number}" for number in range(len(texts))]
    eventually(lambda: agent.call("write", sql="DELETE FROM t WHERE id <= 3")[0], within=60)
    assert [keys[-1]] not in agent.rows("SELECT v FROM t")
    for key in keys:
        Agent(follower).write(INSERT, params=[key], key=key)
    assert agent.rows("SELECT v FROM t ORDER BY v") == [[key] for key in keys]


@pytest.mark.quick
def test_write_follows_the_queued_writes_of_its_node(make_member):
    leader = make_member(*HOLD)
    leader.start()
    follower = make_member(*HOLD, first=leader)
    follower.start()
    leader.client.must(TABLE)
    for node in leader, follower:
        assert node.client.queue([ADD]).status == 200
        assert Agent(node).json("write", sql="DELETE FROM t RETURNING v")["results"][0]["values"] == [["new"]]


def test_undo_with_a_conflict_needs_skip(agent):
    name = agent.write("UPDATE t SET v = 0")
    agent.write("UPDATE t SET v = 'later' WHERE id = 2")
    assert agent.json("history", table="t", since="1h", limit=2)["writes"][-1]["write"] == name
    assert agent.json("preview_undo", write=name)["conflict_count"] == 1
    text = agent.error("undo", write=name)
    assert "stored nothing" in text and "Ask the user" in text and "id=2" in text
    assert "stored nothing" in agent.error("undo", write="999999")
    assert agent.rows("SELECT v FROM t") == [[0], ["later"], [0]]
    text = agent.must("undo", write=name, skip=1)
    assert text.startswith(f"Stored as write {agent.json('history')['writes'][0]['write']}\n")
    assert agent.rows("SELECT v FROM t") == [[1], ["later"], [3]]


# Bounds.

@pytest.mark.parametrize("tool", ["query", "write"])
def test_ten_million_rows_are_cut_and_free_the_reader(start_pair, tool):
    nodes = start_pair()
    for node in nodes:
        text = Agent(node).must(tool, sql=numbers(10_000_000))
        assert "[[1],[2]," in text and CUT in text and "LIMIT" in text
        eventually(lambda: all(each.client.status(READERS) == 0 for each in nodes))


def test_megabytes_of_returned_rows_do_not_hide_the_outcome(start_pair):
    leader, follower = start_pair()
    sql = f"INSERT INTO t(v) {numbers(3000)} RETURNING printf('%.500c', 'é')"
    for node in leader, follower:
        agent, before = Agent(node), leader.rows()
        text = agent.must("dry_run", sql=sql)
        assert '"changes":{"t":{"insert":3000}}' in text and CUT in text
        assert "UNIQUE" in agent.error("dry_run", sql=f"{sql}; {FAIL}")
        text = agent.error("write", sql=f"{sql}; {FAIL}")
        assert "UNIQUE" in text and "stored nothing" in text
        key = str(node.port)
        text = agent.must("write", sql=sql, key=key)
        assert text.startswith(f"Stored as write {names(leader)[0]}\n") and CUT in text
        # The cluster does not keep such results for a retry.
        assert "Do not repeat it" in agent.error("write", sql=sql, key=key)
        assert leader.rows() == before + 3000


def test_endless_reads_end_at_the_time_limit(start_pair):
    def check(node, tool):
        assert re.search("limit is 10 ?s", Agent(node).error(tool, sql=ENDLESS))

    run_threads(*[partial(check, node, tool) for node in start_pair() for tool in ("query", "dry_run")])


def test_endless_write_of_a_limited_user_ends(start_pair):
    def check(node):
        text = Agent(node, bearer("agent:pw")).error("write", sql=f"DELETE FROM t WHERE id < ({ENDLESS})")
        assert "stored nothing" in text and "its time is limited" in text
        Agent(node, ROOT).write(ADD)

    run_threads(*[partial(check, node) for node in start_pair(*USERS)])


def test_retry_of_a_limited_user_gets_the_result_of_its_original(start_pair):
    first, retry = (Agent(node, bearer("agent:pw")).write("INSERT INTO t(id) VALUES(77)", key="k")
                    for node in start_pair(*USERS))
    assert first == retry


def test_read_ends_when_its_client_disconnects(start_pair):
    leader, follower = start_pair()
    for node in leader, follower:
        agent = Agent(node)
        # Neither has the time limit of `query`, which would end the read anyway.
        as_write = partial(agent.call, "write", sql=ENDLESS)
        as_query = partial(agent.client.send, "POST", "/db/query?timeout=1h", [ENDLESS],
                           {"Mcp-Name": "query"})
        thread, _ = in_background(as_write if node is leader else as_query)
        eventually(lambda: running(leader))
        agent.client.socket.shutdown(socket.SHUT_RDWR)
        thread.join()
        eventually(lambda: not running(leader) and leader.client.status(READERS) == 0)


def test_node_stops_cleanly_during_calls(start_pair):
    def keep_calling(agent, tool, sql):
        while True:
            agent.send("tools/call", name=tool, arguments={"sql": sql})

    leader, follower = start_pair()
    for node in follower, leader:
        before = leader.rows()
        calls = ("query", ENDLESS), ("dry_run", ENDLESS), ("query", numbers(10_000_000)), ("write", ADD)
        threads = [in_background(partial(keep_calling, Agent(node), *call))[0] for call in calls]
        eventually(lambda: len(running(leader)) >= 2 and leader.rows() > before)
        node.process.terminate()
        for thread in threads:
            thread.join(60)
        assert node.wait() == 0
        if node is follower:
            node.start()


# HTTP.

PING = b'{"jsonrpc":"2.0","id":1,"method":"ping"}'


def test_message_has_at_most_one_mebibyte(shared):
    assert shared.client.send("POST", "/mcp", PING.ljust(1 << 20)).status == 200
    size = (1 << 20) + 1
    for rest in (b"Content-Length: %d\r\n\r\n" % size,  # and no body
                 b"Transfer-Encoding: chunked\r\n\r\n%x\r\n%s\r\n0\r\n\r\n" % (size, PING.ljust(size))):
        with shared.connect() as connection:
            connection.sendall(b"POST /mcp HTTP/1.1\r\nHost: test\r\n" + rest)
            assert connection.recv(1000).startswith(b"HTTP/1.1 413")
    assert shared.client.send("POST", "/mcp", gzip.compress(PING), {"Content-Encoding": "gzip"}).status == 400


@pytest.mark.parametrize("allowed", ["", "https://app.example", "*"])
def test_only_allowed_origins_may_call(start_node, allowed):
    node = start_node("-http-allow-origin", allowed)
    assert Agent(node, {"Origin": f"http://{node.address}"}).send("tools/call", name="schema").status == 200
    # After DNS rebinding, a foreign page seems to have the node's own origin.
    rebound = Agent(node, {"Origin": "http://rebound.example", "Host": "rebound.example"})
    assert rebound.send("tools/call", name="schema").status == (200 if allowed == "*" else 403)
    for origin in "https://app.example", "https://other.example", "null", "http://localhost:1":
        reply = Agent(node, {"Origin": origin}).send("tools/call", name="schema")
        assert reply.status == (200 if allowed in (origin, "*") else 403), origin
        assert reply.status == 403 or reply.headers["Access-Control-Allow-Origin"] == allowed
    preflight = node.client.send("OPTIONS", "/mcp", headers={"Origin": "https://app.example"})
    headers = ", ".join(preflight.headers.get_all("Access-Control-Allow-Headers")).split(", ")
    assert {"Content-Type", "MCP-Protocol-Version", "Mcp-Method", "Mcp-Name"} <= set(headers)


def test_clients_find_no_event_stream_session_or_oauth(start_guarded):
    node = start_guarded(*USERS)
    for method in "GET", "DELETE":
        assert ask(node, method, "/mcp", bearer("agent:pw")).status == 405
    for name in "oauth-protected-resource", "oauth-protected-resource/mcp", "oauth-authorization-server":
        assert ask(node, "GET", f"/.well-known/{name}").status == 404


# Monitoring.

def test_metrics_count_calls_and_errors_of_each_tool(node, agent):
    agent.must("query", sql="SELECT 1")
    agent.error("query", sql="nonsense")
    agent.error("undo")
    families = parse(get(node, "/metrics").text)
    for name, counts in ("calls", {"write": 1, "query": 2, "undo": 1}), ("errors", {"query": 1, "undo": 1}):
        for tool in TOOLS:
            assert families[f"rqlite_mcp_{name}_total"].value(tool=tool) == counts.get(tool, 0)


def test_activity_shows_and_stops_a_call(start_pair):
    leader, follower = start_pair()
    for node in leader, follower:
        thread, texts = in_background(lambda: Agent(node).error("query", sql=ENDLESS))
        [received], [read] = eventually(lambda: running(node)), eventually(lambda: running(leader))
        assert received["mcp_tool"] == read["mcp_tool"] == "query"
        stop(leader, read)
        thread.join()
        assert "stopped" in texts[0]
        eventually(lambda: not running(node, "") and not running(leader, ""))
