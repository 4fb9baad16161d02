"""Vectors, percentiles and generate_series where they meet the server's other features."""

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
    node.client.must("CREATE TABLE t(a, b AS (median(a)))", "INSERT INTO t VALUES(1)")
    node.restart()
    assert node.client.rows("SELECT b, median(1), percentile(a, 50) FROM t") == [[7, 7, 1]]
    assert node.stop() == 0
    without = make_node(directory=home / "node1")
    without.fail_to_start()
    assert "needs the extension" in without.whole_log()


@pytest.mark.parametrize("work", [
    "SELECT median(value) FROM generate_series(1, 9e18)",
    "SELECT count(*) FROM generate_series(1, 9e18) s, vector_top_k('similar', json_array(s.value, 1, 1), 1)"])
def test_endless_work_ends_like_any_other(node, work):
    node.client.must(*SETUP, "CREATE TABLE t(a)")
    for reply in (node.client.query([work], db_timeout="200ms"),
                  node.client.execute([f"INSERT INTO t {work}"], db_timeout="200ms")):
        assert "timeout" in reply.text
    assert node.client.value("SELECT count(*) FROM t") == 0
