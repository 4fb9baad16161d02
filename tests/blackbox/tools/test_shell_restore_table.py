"""The shell's .restore-table, and the manual's recipe with it."""

import gzip
import re
import subprocess
from pathlib import Path

import pytest

from node import ROOT
from shell import RQLITE, environment

SCHEMA = ("CREATE TABLE orders(id INTEGER PRIMARY KEY, item)", "CREATE UNIQUE INDEX by_item ON orders(item)",
          "CREATE TABLE lines(id REFERENCES orders ON DELETE CASCADE)",
          "CREATE TRIGGER adds AFTER INSERT ON orders BEGIN INSERT INTO lines VALUES(new.id); END",
          "CREATE VIEW all_orders AS SELECT * FROM orders",
          "CREATE VIRTUAL TABLE search USING fts5(a, content='')",
          "CREATE VIRTUAL TABLE broken USING fts5(a, content=gone)",
          "INSERT INTO search(rowid, a) VALUES(7, 'whale')",
          "INSERT INTO broken(rowid, a) VALUES(7, 'whale')")


@pytest.fixture
def shop(start_node, tmp_path):
    """Its backup has order 1, and the node also order 2."""
    node = start_node("-fk")
    node.client.must(*SCHEMA, "INSERT INTO orders VALUES(1, CAST(x'61ff' AS TEXT))")
    (tmp_path / "backup.sqlite").write_bytes(node.client.send("GET", "/db/backup").body)
    node.client.must("INSERT INTO orders VALUES(2, 'b')", "CREATE TABLE later(a)")

    def run(command):
        variables = environment(tmp_path) | {"RQLITE_HOST": f"http://{node.address}",
                                             "PATH": f"{Path(RQLITE).parent}:/usr/bin:/bin"}
        return subprocess.run(["sh", "-c", command], cwd=tmp_path, env=variables, capture_output=True,
                              text=True, timeout=60, check=False)

    return node.client, run


def test_recipe_replaces_only_that_table(shop, tmp_path):
    client, run = shop
    manual = (ROOT / "docs/operations/restore.md").read_text()
    schema = client.rows("SELECT name, sql FROM sqlite_schema ORDER BY 1")
    done = run(re.findall(r"## Restoring one table.*?```sh\n(.*?)```", manual, re.DOTALL)[0])
    assert done.returncode == 0, done
    assert client.rows("SELECT id, hex(item) FROM orders") == [[1, "61FF"]]
    assert client.column("SELECT id FROM lines") == [1, 2]
    assert client.rows("SELECT name, sql FROM sqlite_schema ORDER BY 1") == schema
    assert "FOREIGN KEY" in client.execute(["INSERT INTO lines VALUES(9)"]).text
    assert not list(tmp_path.glob("backup.sqlite-*"))


@pytest.mark.parametrize(("mishap", "next_id"), [("DELETE FROM counted", 4), ("DROP TABLE counted", 3)])
def test_autoincrement_gives_no_id_twice(shop, tmp_path, mishap, next_id):
    client, run = shop
    add = "INSERT INTO counted DEFAULT VALUES"
    client.must("CREATE TABLE counted(id INTEGER PRIMARY KEY AUTOINCREMENT)", add, add,
                "DELETE FROM counted WHERE id = 2")
    (tmp_path / "backup.sqlite").write_bytes(client.send("GET", "/db/backup").body)
    client.must(add, mishap)
    assert run("rqlite '.restore-table backup.sqlite counted'").returncode == 0
    client.must(add)
    assert client.column("SELECT id FROM counted") == [1, next_id]
    assert client.column("SELECT name FROM sqlite_sequence") == ["counted"]


def test_contentless_index_is_restored(shop):
    client, run = shop
    client.must("INSERT INTO search(search) VALUES('delete-all')")
    assert run("rqlite '.restore-table backup.sqlite SEARCH'").returncode == 0
    assert client.column("SELECT rowid FROM search('whale')") == [7]


def test_mistakes_change_nothing_and_fail(shop, tmp_path):
    client, run = shop
    backup = (tmp_path / "backup.sqlite").read_bytes()
    (tmp_path / "packed").write_bytes(gzip.compress(backup))
    (tmp_path / "half").write_bytes(backup[:len(backup) // 2])
    (tmp_path / "empty").touch()
    before = client.send("GET", "/db/backup?fmt=sql").body
    for arguments, error in (("bakup.sqlite orders", "no such file"), ("packed orders", "unpack it first"),
                             ("half orders", "malformed"), ("empty orders", "not a SQLite file"),
                             ("backup.sqlite later", "has no table later"), ("backup.sqlite", "usage"),
                             ("backup.sqlite all_orders", "has no table"),
                             ("backup.sqlite orders lines", "usage"),
                             ("backup.sqlite search_data", "has no table"),
                             ("backup.sqlite broken", "cannot read")):
        done = run(f"echo '.restore-table {arguments}' | rqlite")
        assert done.returncode == 1 and error in done.stdout + done.stderr, done
    assert client.send("GET", "/db/backup?fmt=sql").body == before


def test_error_of_the_server_fails(shop):
    client, run = shop
    client.must("DROP INDEX by_item", "CREATE INDEX by_item ON later(a)")
    done = run("rqlite '.restore-table backup.sqlite orders'")
    assert done.returncode == 1 and "by_item already exists" in done.stdout + done.stderr
    assert client.column("SELECT id FROM orders") == [1, 2]
