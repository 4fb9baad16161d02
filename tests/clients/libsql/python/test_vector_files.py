"""A database file in which the embedded libSQL has made vector indexes."""

import urllib.request

import libsql

from nodes import a_node


def test_file_loads_with_all_rows(tmp_path):
    local = libsql.connect(str(tmp_path / "turso.db"))
    local.executescript("""PRAGMA journal_mode=WAL;
        CREATE TABLE notes(id INTEGER PRIMARY KEY, v F32_BLOB(2));
        CREATE INDEX near ON notes(libsql_vector_idx(v, 'metric=l2'));
        INSERT INTO notes VALUES(1, vector('[1, 1]')), (2, vector('[9, 9]')), (3, NULL);
        CREATE TABLE small(v F8_BLOB(2)); CREATE INDEX small_near ON small(libsql_vector_idx(v));
        INSERT INTO small VALUES(vector8('[1, 2]'));""")
    local.execute("PRAGMA wal_checkpoint(TRUNCATE)").fetchall()
    with a_node() as node:
        urllib.request.urlopen(f"http://{node.address}/db/load", (tmp_path / "turso.db").read_bytes()).close()
        db = libsql.connect(f"http://{node.address}")
        for query, expected in (
                ("SELECT count(*) FROM notes", 3), ("SELECT count(*) FROM small", 1),
                ("SELECT id FROM vector_top_k('near', '[8, 8]', 1)", 2), ("PRAGMA integrity_check", "ok"),
                ("SELECT count(*) FROM sqlite_schema WHERE name GLOB '*_*'", 0)):
            assert db.execute(query).fetchall() == [(expected,)], query
