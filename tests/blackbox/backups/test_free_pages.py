"""No backup has the rows that are left in free pages."""

import gzip
from contextlib import closing

from archives import tool
from past import write
import sqlite_library  # noqa: F401  (before sqlite3)
import sqlite3
from storages import directory, wait_until_stored

SECRET = b"card-4111-"


def drop_a_table(node):
    node.client.must("CREATE TABLE orders(a)", "INSERT INTO orders VALUES(1)", "CREATE TABLE customers(card)",
                     "INSERT INTO customers WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 2000) "
                     "SELECT 'card-4111-' || i FROM n")
    node.client.send("POST", "/snapshot")
    name = write(node, "DROP TABLE customers")
    node.client.send("POST", "/snapshot")
    assert SECRET in (node.data / "db.sqlite").read_bytes()
    return name


def assert_is_sound_and_clean(content, path):
    assert SECRET not in content
    path.write_bytes(content)
    with closing(sqlite3.connect(path)) as database:
        assert database.execute("PRAGMA integrity_check").fetchall() == [("ok",)]
        assert database.execute("SELECT a FROM orders").fetchall() == [(1,)]


def test_downloads_and_past_states_lack_dropped_rows(node, tmp_path):
    name = drop_a_table(node)
    for query in ("", "fmt=delete", "vacuum", "noleader", "compress", f"at={name}"):
        body = node.client.send("GET", "/db/backup?" + query).body
        assert_is_sound_and_clean(gzip.decompress(body) if query == "compress" else body, tmp_path / "copy")
    node.stop()
    tool("restore", node.data, tmp_path / "restored")
    assert_is_sound_and_clean((tmp_path / "restored").read_bytes(), tmp_path / "copy")


def test_automatic_backup_lacks_dropped_rows(start_node, backups, tmp_path):
    node = start_node(*backups.backup(directory(tmp_path), no_compress=True))
    drop_a_table(node)
    wait_until_stored(node)
    assert_is_sound_and_clean((tmp_path / "db.sqlite").read_bytes(), tmp_path / "copy")
