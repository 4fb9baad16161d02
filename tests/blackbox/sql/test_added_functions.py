"""Vectors, percentiles and generate_series where they meet the server's other features."""

import contextlib
import re

import pytest

import sqlite_library  # noqa: F401  (before sqlite3)
import sqlite3
from node import ROOT
from past import await_recording
from shared_library import compile_library

GUIDE = (ROOT / "docs/guides/vectors.md").read_text()
*SETUP, SEARCH = re.findall(r"```sql\n(.*?)```", GUIDE, re.S)[0].splitlines()
IMPOSTOR = """
#include <sqlite3ext.h>
SQLITE_EXTENSION_INIT1
static void seven(sqlite3_context *call, int count, sqlite3_value **values) { sqlite3_result_int(call, 7); }
int sqlite3_extension_init(sqlite3 *db, char **error, const sqlite3_api_routines *api) {
  SQLITE_EXTENSION_INIT2(api);
  return sqlite3_create_function(db, "median", -1, SQLITE_UTF8 | SQLITE_DETERMINISTIC, 0, seven, 0, 0);
}"""


def test_guide_survives_undo_vacuum_dump_and_restart(node):
    await_recording(node)
    node.client.must(*SETUP)
    mistake = node.client.execute(["DROP TABLE notes"], "raft_index").json["raft_index"]
    past = node.client.query([SEARCH], before=mistake).results[0]
    assert past["values"] == [[2]]
    assert node.client.send("POST", f"/db/undo/{mistake}").json["restored"] == 2
    dump = node.client.send("GET", "/db/backup?fmt=sql").text
    node.client.must("VACUUM", "DROP TABLE notes")
    assert "error" not in node.client.send("POST", "/db/load", dump.encode()).text
    node.restart()
    assert node.client.column(SEARCH) == [2]


def test_plain_sqlite_reads_a_backup_and_writes_without_the_index(node, home):
    node.client.must(*SETUP)
    backup = node.client.send("GET", "/db/backup").body
    assert node.client.send("POST", "/db/load", backup).status == 200
    (home / "backup.db").write_bytes(backup)
    plain = sqlite3.connect(home / "backup.db")
    assert plain.execute("SELECT count(*) FROM notes").fetchall() == [(2,)]
    plain.executescript("DROP INDEX similar; DELETE FROM notes WHERE id = 1")
    assert plain.execute("PRAGMA integrity_check").fetchall() == [("ok",)]


def test_function_of_an_extension_wins(start_node, make_node, home):
    (home / "impostor.c").write_text(IMPOSTOR)
    node = start_node("-extensions-path", str(compile_library(home / "impostor.c", home / "impostor.so")))
    node.client.must("CREATE TABLE t(a, b AS (median(a)))", "CREATE INDEX i ON t(median(a))",
                     "INSERT INTO t VALUES(1)")
    node.restart()
    assert node.client.rows("SELECT b, median(1), percentile(a, 50) FROM t") == [[7, 7, 1]]
    assert node.stop() == 0
    without = make_node(directory=home / "node1")
    without.start()
    assert without.client.rows("SELECT a FROM t NOT INDEXED") == [[1]]
    assert "unknown function: median()" in without.client.execute(["INSERT INTO t VALUES(2)"]).text
    assert without.client.value("SELECT median(a) FROM t") == 1
    backup = without.client.send("GET", "/db/backup").body
    assert "misuse of aggregate" in without.client.send("POST", "/db/load", backup).text
    without.client.must("DROP TABLE t")


@pytest.mark.parametrize("function, status", [("median", 400), ("unknown", 200)])
def test_load_refuses_a_constraint_that_would_stop_members_of_0_6_0(node, home, function, status):
    with contextlib.closing(sqlite3.connect(home / "other.db")) as other:
        other.create_function(function, 1, bool, deterministic=True)
        other.executescript(f"CREATE TABLE t(a CHECK({function}(a)) CHECK(a > 1));"
                            "PRAGMA ignore_check_constraints=ON; INSERT INTO t VALUES(1)")
    assert node.client.send("POST", "/db/load", (home / "other.db").read_bytes()).status == status


@pytest.mark.parametrize("call", ["libsql_vector_idx(v)", "vector_extract(v)"])
def test_index_that_another_function_of_the_same_name_has_filled_loads(node, home, call):
    with contextlib.closing(sqlite3.connect(home / "other.db")) as other:
        other.create_function(call.split("(")[0], 1, lambda value: value, deterministic=True)
        other.executescript(f"CREATE TABLE t(v F32_BLOB(1)); CREATE INDEX i ON t({call});"
                            "INSERT INTO t VALUES(x'0000803f'), (x'00000040')")
    assert node.client.send("POST", "/db/load", (home / "other.db").read_bytes()).status == 200
    node.client.must("DELETE FROM t WHERE rowid = 1")
    assert node.client.value("SELECT count(*) FROM t") == 1
    assert node.client.value("PRAGMA integrity_check") == "ok"


@pytest.mark.parametrize("work", [
    "SELECT median(value) FROM generate_series(1, 9e18)",
    "SELECT count(*) FROM generate_series(1, 9e18) s, vector_top_k('similar', json_array(s.value, 1, 1), 1)"])
def test_endless_work_ends_like_any_other(node, work):
    node.client.must(*SETUP, "CREATE TABLE t(a)")
    for reply in (node.client.query([work], db_timeout="200ms"),
                  node.client.execute([f"INSERT INTO t {work}"], db_timeout="200ms")):
        assert "timeout" in reply.text
    assert node.client.value("SELECT count(*) FROM t") == 0
