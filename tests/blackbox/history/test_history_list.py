"""What the list of writes shows and hides, and whose writes the undo of a range takes back."""

import pytest

from guards import basic, user
from past import await_recording, get, names, write, writes


@pytest.fixture
def node(start_node):
    node = start_node("-fk")
    await_recording(node)
    write(node, "CREATE TABLE t(id INTEGER PRIMARY KEY, v)", "INSERT INTO t VALUES (1, 1), (2, 2)")
    return node


def test_a_failed_request_is_listed_only_if_it_may_have_changed_something(node):
    new, taken = "INSERT INTO t(v) VALUES (0)", "INSERT INTO t VALUES (1, 0)"
    for statements, flag, is_listed in [
            (["SELECT nme FROM t"], "", False), ([taken, taken], "", False),
            ([new, taken], "transaction", False), ([new, taken], "", True),
            (["PRAGMA user_version = 1", taken], "", True), (["CREATE TABLE u(a); SELEC"], "", True),
            (["INSERT OR FAIL INTO t VALUES (99, 0), (1, 0)"], "", True)]:
        reply = node.client.send("POST", f"/db/request?{flag}", statements)
        last = writes(node, "all")[0]
        assert (last["statements"], last["message"]) == (statements, reply.results[-1]["error"])
        assert (last["write"] in names(node)) == is_listed, statements
        assert is_listed or last["rows"] == 0


def test_a_failed_atomic_script_is_not_listed_despite_its_commit(node):
    statements = ["BEGIN", "INSERT INTO t(v) VALUES (0)", "COMMIT", "SELEC"]
    for flag, rows in ("atomic", 0), ("bail", 1):
        node.client.send("POST", f"/db/script?{flag}", statements)
        last = writes(node, "all")[0]
        assert (last["rows"], last["write"] in names(node)) == (rows, rows > 0)


def test_dropped_rows_count_once_and_an_undo_is_one_line(node):
    write(node, "CREATE TABLE c(k PRIMARY KEY REFERENCES t ON DELETE CASCADE, v) WITHOUT ROWID",
          "INSERT INTO c VALUES (1, 1)")
    for sql, rows in [("DROP TABLE c", 1), ("DROP TABLE t", 3), ("ALTER TABLE t DROP v", 2)]:
        name = write(node, sql)
        assert writes(node)[0]["rows"] == rows and names(node, min_rows=rows)[0] == name
        assert node.client.send("POST", f"/db/undo/{name}").status == 200
        assert writes(node)[0]["statements"] == [f"/* undo {name} */"]
        assert len(writes(node, "all")[0]["statements"]) > 1


def test_a_duration_means_so_long_ago(node):
    assert names(node, since="1d") and not names(node, until="1h")
    assert "does not reach back" in get(node, "/db/query", q="SELECT 1", at="1h").text


def test_a_replay_is_no_slow_run(node):
    name = write(node, "WITH RECURSIVE s(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM s LIMIT 200000) "
                       "INSERT INTO t(v) SELECT max(i) FROM s")
    assert get(node, "/db/query", q="SELECT 1", at=name).status == 200
    slowest = get(node, "/activity").json["slowest"]
    assert [each["runs"] for each in slowest if "RECURSIVE" in str(each)] == [1]


class Shared:
    """A database that ann and bob write."""

    def __init__(self, node):
        self.client = node.client

    def write(self, *steps):
        """Each step is a user, a colon and SQL. Returns the path that undoes them."""
        replies = [self.client.send("POST", "/db/execute?raft_index", [each[4:]], basic(each[:3], "pw"))
                   for each in steps]
        assert not any('"error"' in each.text for each in replies)
        return f"/db/undo/{replies[0].json['raft_index']}-{replies[-1].json['raft_index']}"


@pytest.fixture
def both(start_guarded):
    node = start_guarded(user("ann", "all"), user("bob", "all"), {"username": "*", "perms": ["all"]})
    await_recording(node)
    write(node, "CREATE TABLE t(id INTEGER PRIMARY KEY AUTOINCREMENT, v)", "CREATE TABLE c(t REFERENCES t)",
          "INSERT INTO t(v) VALUES ('a'), ('b'), ('c')")
    return Shared(node)


def test_undo_of_one_user_keeps_the_writes_of_others(both):
    client = both.client
    path = both.write("ann: INSERT INTO t(v) VALUES ('x')", "bob: INSERT INTO t(v) VALUES ('bob')",
                      "ann: DELETE FROM t WHERE id = 1", "bob: UPDATE t SET v = 'B' WHERE id = 2",
                      "ann: UPDATE t SET v = 0 WHERE id = 3", "ann: INSERT INTO t(v) VALUES ('y')")
    whole = client.send("GET", path).json
    assert whole["write_count"] == 6 and "ann, bob" in whole["warnings"][0]
    assert [(each["user"], each["writes"]) for each in whole["writes"][:2]] == [("ann", 2), ("bob", 1)]
    for wrong in ["user=eve", "user=", "user=ann&user=bob"]:
        assert client.send("POST", f"{path}?{wrong}").status == 400
    assert client.send("POST", path + "?user=ann").json["restored"] == 4
    assert client.column("SELECT v FROM t") == ["a", "B", "c", "bob"]
    assert client.value("SELECT seq FROM sqlite_sequence") == 6


def test_rows_that_others_have_changed_or_refer_to_are_conflicts(both):
    path = both.write("ann: INSERT INTO t(v) VALUES ('x'), ('y'), ('z')", "bob: INSERT INTO c VALUES (4)",
                      "bob: UPDATE t SET v = 'bob' WHERE id IN (1, 5)",
                      "ann: UPDATE t SET v = 'ann' WHERE id = 1")
    assert both.client.send("POST", path + "?user=ann").json["conflict_count"] == 3
    assert both.client.send("POST", path + "?user=ann&skip=3").status == 200
    assert both.client.column("SELECT v FROM t") == ["ann", "b", "c", "x", "bob"]


def test_users_are_told_apart_in_every_kind_of_table_or_nothing_changes(both):
    for definition, left in [("TABLE k(v)", [2]), ("TABLE k(v PRIMARY KEY)", [2]),
                             ("TABLE k(v PRIMARY KEY) WITHOUT ROWID", [1, 2]),
                             ("VIRTUAL TABLE k USING fts5(v)", [1, 2])]:
        both.write(f"ann: DROP TABLE IF EXISTS k; CREATE {definition}")
        path = both.write("ann: INSERT INTO k VALUES (1)", "bob: INSERT INTO k VALUES (2)")
        assert both.client.send("POST", path + "?user=ann&skip=9").status == 200
        assert both.client.column("SELECT v FROM k") == left, definition
    for other in ["VACUUM", "CREATE TABLE u(a)", "DELETE FROM t WHERE id = 1; INSERT INTO t VALUES (1, 0)"]:
        path = both.write("ann: DELETE FROM c", f"bob: {other}")
        assert "cannot select a user" in both.client.send("POST", path + "?user=ann").text, other
