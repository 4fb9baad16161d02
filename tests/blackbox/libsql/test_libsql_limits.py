"""A limited user has its limits on each path of libSQL's protocol."""

import json
import signal

import pytest

from guards import basic, user
from node import eventually
from protocols.hrana_socket import HranaSocket
from protocols.streams import Stream, atomic, batch, bearer, execute, statement

AGENT, ADMIN = bearer("agent:pw"), basic("admin", "pw")
OFF, ON = "PRAGMA foreign_keys=OFF", "PRAGMA foreign_keys=ON"
ONE, TWO, THREE = [f"INSERT INTO orders VALUES {rows}" for rows in ("(1)", "(1), (2)", "(1), (2), (3)")]
CLOSE = {"type": "close"}


def agent(*rights):
    return user("agent", "limited") | {"tables": {"orders": list(rights)}, "max_rows": 2}


def write_users(path, *users):
    path.write_text(json.dumps([user("admin", "all"), *users]))


def start(make_node, home, *flags):
    path = home / "auth.json"
    write_users(path, agent("read", "insert"))
    node = make_node("-auth", str(path), *flags)
    node.users, node.login = path, ADMIN
    node.start()
    Stream(node, ADMIN).must("CREATE TABLE orders(n)", "CREATE TABLE secrets(s PRIMARY KEY)",
                             "CREATE TABLE notes(s REFERENCES secrets ON DELETE CASCADE)",
                             "INSERT INTO secrets VALUES('hidden')", "INSERT INTO notes VALUES('hidden')")
    return node


@pytest.fixture
def guarded(make_node, home):
    return start(make_node, home, "-fk")


def orders(node):
    return Stream(node, ADMIN).rows("SELECT count(*) FROM orders")[0][0]


def sequence(*statements):
    return {"type": "sequence", "sql": ";".join(statements)}


def over_http(node, sql, url=""):
    """The response to `sql` in each form of request."""
    pipelines = [[execute(sql)], [batch(sql)], [atomic(sql)], [sequence(sql)], [sequence("SELECT 1", sql)],
                 [execute("BEGIN"), execute(sql), execute("COMMIT")],
                 [execute("SAVEPOINT a"), execute(sql), execute("RELEASE a")]]
    bodies = [*[("/v3/pipeline", {"requests": [*each, CLOSE]}) for each in pipelines],
              ("/v3/cursor", batch(sql)), ("/v3/cursor", batch("BEGIN", sql, "COMMIT")),
              ("/v1/execute", execute(sql)), ("/v1/batch", batch(sql)), ("/", {"statements": [sql]})]
    return [node.client.send("POST", url + path, body, AGENT).text for path, body in bodies]


def over_socket(node, sql, url=""):
    socket = HranaSocket(node, url + "/").start("agent:pw")
    responses = [socket.ask("execute", stream_id=0, stmt=statement(sql)),
                 socket.ask("batch", stream_id=0, batch=atomic(sql)["batch"]),
                 socket.ask("sequence", stream_id=0, sql=f"SELECT 1; {sql}")]
    socket.must("open_cursor", stream_id=0, cursor_id=1, batch=batch("BEGIN", sql, "COMMIT")["batch"])
    responses.append(socket.must("fetch_cursor", cursor_id=1, max_count=99))
    socket.disconnect()
    return [json.dumps(each) for each in responses]


def everywhere(node, sql, url=""):
    return over_http(node, sql, url) + over_socket(node, sql, url)


def test_each_path_allows_only_what_the_user_may(guarded):
    for sql in ("SELECT * FROM secrets", "DELETE FROM orders", "DROP TABLE notes", OFF):
        for text in everywhere(guarded, sql):
            assert "not authorized" in text and "hidden" not in text, (sql, text)
    for sql in ("SELECT * FROM orders", ON, ONE):
        responses = everywhere(guarded, sql)
        assert not [text for text in responses if "message" in text], sql
    assert orders(guarded) == len(responses)
    stream, describe = Stream(guarded, AGENT), {"type": "describe", "sql": "SELECT * FROM secrets"}
    assert stream.code(describe) == "SQLITE_AUTH"
    stream.must("BEGIN", ONE)
    assert stream.code(describe) == "SQLITE_AUTH"


def test_url_without_foreign_keys_works_only_if_it_changes_nothing(make_node, home):
    node = start(make_node, home)
    assert not [text for text in everywhere(node, ONE, "/no-fk") if "message" in text]
    stored = orders(node)
    assert node.client.send("POST", "/db/execute", [ON], ADMIN).status == 200
    for sql in (ONE, "SELECT 1"):
        for text in everywhere(node, sql, "/no-fk"):
            assert "not authorized" in text and "/no-fk/" in text, text
    assert orders(node) == stored


def test_foreign_keys_that_the_user_switches_on_hold_for_its_stream(make_node, home):
    # In a cluster that is founded at a later level, each stream begins with them.
    node = start(make_node, home, "-cluster-level-max", "8")
    Stream(node, ADMIN).must("DROP TABLE orders", "CREATE TABLE orders(n REFERENCES secrets)")
    for sql in (ON, "CREATE TABLE IF NOT EXISTS orders(n)"):
        assert not [text for text in everywhere(node, sql) if "message" in text], sql
    for request in execute(ON), sequence("SELECT 1", ON):
        stream = Stream(node, AGENT)
        stream.response(request)
        assert stream.rows("PRAGMA foreign_keys") == [[1]]
        assert "FOREIGN KEY" in stream.error(ONE)["message"]
        stream.must("BEGIN", "INSERT INTO orders VALUES(NULL)")
        assert "FOREIGN KEY" in stream.error(ONE)["message"]
        stream.must("COMMIT")
        Stream(node, AGENT).must(ONE)
        stream.must(OFF, ONE)
    assert orders(node) == 6


def test_only_an_empty_migration_may_switch_foreign_keys_off(guarded):
    stream = Stream(guarded, AGENT)
    assert stream.outcomes(batch(OFF, "BEGIN", "COMMIT", ON)) == ["ok"] * 4
    for rest in ["BEGIN", ONE, "COMMIT", ON], ["BEGIN", "COMMIT"]:
        assert stream.outcomes(batch(OFF, *rest))[0] == "SQLITE_AUTH"


def test_too_many_rows_undo_the_whole_request(guarded):
    for text in everywhere(guarded, THREE):
        assert "max_rows" in text, text
    stream = Stream(guarded, AGENT)
    assert stream.outcomes(atomic(TWO, ONE)) == ["SQLITE_ERROR", None, None, None, "ok"]
    assert "max_rows" in stream.error(sequence(ONE, "BEGIN", TWO, "COMMIT"))["message"]
    stream.must("BEGIN", TWO)
    assert "max_rows" in stream.error(ONE)["message"]
    assert stream.code("COMMIT") == "STREAM_EXPIRED"
    assert orders(guarded) == 0
    assert stream.outcomes(batch(TWO, THREE, TWO)) == ["ok", "SQLITE_ERROR", "ok"]
    assert orders(guarded) == 4


def test_open_socket_follows_the_credentials_file(guarded):
    socket, writer = HranaSocket(guarded).start("agent:pw"), HranaSocket(guarded).start("agent:pw")
    writer.rows("BEGIN")
    writer.rows(ONE)
    write_users(guarded.users, agent("insert"))
    guarded.signal(signal.SIGHUP)
    eventually(lambda: "SQLITE_AUTH" in str(
        socket.ask("execute", stream_id=0, stmt=statement("SELECT * FROM orders"))))
    assert writer.code("COMMIT") == "STREAM_EXPIRED"
    assert orders(guarded) == 0
