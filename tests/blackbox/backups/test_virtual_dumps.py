"""Dumps with virtual tables give the same searches, whoever writes or loads them."""

import subprocess
from contextlib import closing

import pytest

import sqlite_library  # noqa: F401  (before sqlite3)
import sqlite3

TEXTS = """INSERT INTO f(rowid, v) WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 900)
           SELECT 2 * i, 'w' || i || iif(i % 100, ' krill', ' blue whales') FROM n;"""
POSTS = "CREATE TABLE posts(id INTEGER PRIMARY KEY, v); INSERT INTO posts VALUES(2, 'whales'), (4, 'whales');"
SEARCH = "SELECT rowid FROM f WHERE f MATCH 'whales' ORDER BY rowid"
NEW_TEXT = "INSERT INTO f(rowid, v) VALUES(5001, 'more whales')"
# The statements that make the table, a search, and a later write that the search must find.
KINDS = {
    "fts5": ("CREATE VIRTUAL TABLE f USING fts5(v);" + TEXTS, SEARCH, NEW_TEXT),
    "fts4": ("CREATE VIRTUAL TABLE f USING fts4(v);" + TEXTS, SEARCH, NEW_TEXT),
    "contentless": ("CREATE VIRTUAL TABLE f USING fts5(v, content='', tokenize=porter);" + TEXTS,
                    SEARCH, NEW_TEXT),
    "contentless fts4": ('CREATE VIRTUAL TABLE f USING fts4(v, content="");' + TEXTS, SEARCH, NEW_TEXT),
    "some external rows": (POSTS + "CREATE VIRTUAL TABLE f USING fts5(v, content=posts, content_rowid=id);"
                           "INSERT INTO f(rowid, v) VALUES(4, 'whales');", SEARCH, NEW_TEXT),
    "own rank": ("CREATE VIRTUAL TABLE f USING fts5(u, v);"
                 "INSERT INTO f VALUES('whales', 'a'), ('a', 'whales');"
                 "INSERT INTO f(f, rank) VALUES('rank', 'bm25(1, 10)');",
                 "SELECT rowid FROM f('whales') ORDER BY rank", NEW_TEXT),
    "rtree": ("CREATE VIRTUAL TABLE f USING rtree(id, low, high); INSERT INTO f VALUES(7, 1, 2), (8, 6, 9);",
              "SELECT id FROM f WHERE low < 5 ORDER BY id", "INSERT INTO f VALUES(5001, 0, 1)"),
}


def file_of(script, path):
    with closing(sqlite3.connect(path)) as database:
        database.executescript(script)
    return path


def dump_of_sqlite3(path, _=None):
    return subprocess.run(["sqlite3", path, ".dump"], capture_output=True, check=True).stdout


def dump_of_rqlite(path, _=None):
    """It creates no shadow table, but empties and fills each."""
    lines = ["PRAGMA foreign_keys=OFF", "BEGIN TRANSACTION"]
    with closing(sqlite3.connect(path)) as source:
        tables = source.execute("SELECT name, sql FROM sqlite_schema WHERE type = 'table' ORDER BY 1")
        for name, sql in tables:
            lines.append(f'DELETE FROM "{name}"' if name.startswith("f_") else sql)
            for row in source.execute(f"SELECT * FROM {name}") if name != "f" else ():
                values = (source.execute("SELECT quote(?)", [each]).fetchone()[0] for each in row)
                lines.append(f'INSERT INTO "{name}" VALUES({",".join(values)})')
    return ";\n".join([*lines, "COMMIT;\n"]).encode()


def own_dump(path, client):
    assert client.send("POST", "/db/load", path.read_bytes()).status == 200
    dump = client.send("GET", "/db/backup?fmt=sql").body
    client.must("DROP TABLE f", "DROP TABLE IF EXISTS posts")
    return dump


def load(client, text, headers=None):
    return client.send("POST", "/db/load", text, headers).results[0].get("error", "")


@pytest.mark.parametrize("dump_of", [own_dump, dump_of_sqlite3, dump_of_rqlite])
@pytest.mark.parametrize("kind", KINDS)
def test_searches_are_the_same_after_a_load(emptied, tmp_path, kind, dump_of):
    script, search, later = KINDS[kind]
    client = emptied.client
    path = file_of(script, tmp_path / "db")
    with closing(sqlite3.connect(path)) as source:
        expected = [rowid for (rowid,) in source.execute(search)]
    dump = dump_of(path, client)
    assert load(client, dump) == ""
    assert client.column(search) == expected != []
    client.must(later)
    assert sorted(client.column(search)) == sorted([*expected, 5001])
    assert client.column("PRAGMA integrity_check") == ["ok"]
    shell = subprocess.run(["sqlite3", tmp_path / "copy"], input=dump, capture_output=True, check=True)
    found = subprocess.run(["sqlite3", tmp_path / "copy", search], capture_output=True, check=True).stdout
    assert (list(map(int, found.split())), shell.stderr) == (expected, b"")


@pytest.fixture
def contentless(tmp_path):
    return dump_of_rqlite(file_of(KINDS["contentless"][0], tmp_path / "db"))


def test_only_a_load_writes_to_shadow_tables_and_only_to_new_ones(client, contentless):
    assert "may not be modified" in client.execute_text(contentless).text
    assert load(client, contentless) == ""
    for statement in ('DELETE FROM "f_data";', 'DELETE FROM "f_config";'):
        assert "may not be modified" in client.execute([statement]).text
        assert "may not be modified" in load(client, statement)
    assert "already exists" in load(client, contentless.replace(b"TABLE f", b"TABLE IF NOT EXISTS f"))
    assert len(client.column(SEARCH)) == 9


def test_corrupt_index_is_not_loaded(client, contentless):
    error = load(client, contentless.replace(b"COMMIT;", b"DELETE FROM f_data WHERE id > 10; COMMIT;"))
    assert error.startswith("the full-text table f is corrupt")
    assert client.column("SELECT name FROM sqlite_schema") == []


def test_held_cluster_loads_only_indexes_that_rows_restore(start_node, contentless, tmp_path):
    client = start_node("-cluster-level-max", "8").client
    assert "only from cluster level 9 on" in load(client, contentless)
    assert load(client, dump_of_rqlite(file_of(KINDS["fts5"][0], tmp_path / "plain"))) == ""


def test_members_and_history_agree_after_a_restart(trio, contentless):
    assert load(trio[1].client, contentless) == ""
    trio.wait_until_equal()
    trio[2].restart()
    index = trio[0].client.execute([NEW_TEXT], "raft_index").json["raft_index"]
    trio.wait_until_equal()
    dumps = {node.client.send("GET", "/db/backup?fmt=sql&noleader").body for node in trio}
    assert dumps == {trio[0].client.send("GET", f"/db/backup?fmt=sql&at={index}").body}
