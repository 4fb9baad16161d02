"""pandas, Polars and DuckDB read Telegraf's table on a follower, with the code of their guide."""

import base64
import contextlib
import json
import re
from pathlib import Path

import duckdb
import duckdb_extension_sqlite_scanner
import pytest

from nodes import ROOT, a_locked_follower, a_node
from recipes import TELEGRAF, blocks, replaced

TOKEN = "mary:secret2"
LOGIN = {"Authorization": "Basic " + base64.b64encode(TOKEN.encode()).decode()}
START = 1_700_000_000
# More rows than one chunk of to_sql. Polars would guess a type from the first 100, which are whole.
MEMORY = [(START + second, f"web{second % 3}", 20 if second < 200 else 20.5) for second in range(2500)]


def send(node, path, body):
    reply = node.client.send("POST", path, body, LOGIN)
    assert reply.status == 200 and '"error"' not in reply.text, reply.text
    return reply


def rows(node, sql, level="weak"):
    [result] = send(node, f"/db/query?level={level}", [sql]).results
    return [tuple(row) for row in result.get("values", [])]


def store(node, name, readings):
    """Returns when the node's own file has them."""
    send(node, "/db/rows/metrics?wait", json.dumps([
        {"name": name, "timestamp": at * 10**9, "unit": "ns", "tags": {"host": host},
         "fields": {"used_percent": used}} for at, host, used in readings]))
    rows(node, "SELECT count(*) FROM metrics", level="linearizable")


@pytest.fixture(scope="module")
def cluster():
    with a_locked_follower() as node:
        yield node


@pytest.fixture
def follower(cluster):
    send(cluster, "/db/execute", ["DROP TABLE IF EXISTS metrics", TELEGRAF.schema])
    store(cluster, "disk", [(START, "web0", 99)])
    store(cluster, "mem", MEMORY)
    return cluster


def frame_of(heading, node):
    [code] = blocks(heading)
    names = {}
    exec(replaced(code, {"localhost:4001": node.address, "user:password": TOKEN}), names)
    return names["frame"]


def test_pandas_reads_a_frame_and_writes_it_as_a_table(follower):
    frame = frame_of("pandas", follower)
    assert list(frame.columns) == ["at", "host", "used"]
    assert sorted(frame.itertuples(index=False, name=None)) == MEMORY
    assert sorted(rows(follower, "SELECT at, host, used FROM memory")) == MEMORY


def test_pandas_reads_the_url_of_an_export():
    [code] = re.findall(r"^```python\n(.*?)^```", (ROOT / "docs/guides/export.md").read_text(), re.M | re.S)
    people = [(1, '=Zoë, "the first"'), (2, "two\nlines")]
    with a_node() as node:
        node.client.must("CREATE TABLE people(id, name)",
                         *(["INSERT INTO people VALUES(?, ?)", *each] for each in people))
        names = {}
        exec(replaced(code, {"localhost:4001": node.address}), names)
    assert list(names["people"].itertuples(index=False, name=None)) == people


def test_polars_keeps_fractions_that_follow_whole_numbers(follower):
    frame = frame_of("Polars", follower)
    assert frame.columns == ["at", "host", "used"]
    assert sorted(frame.rows()) == MEMORY


@pytest.fixture
def duck(tmp_path):
    """DuckDB with its extension for SQLite. It downloads nothing."""
    [extension] = Path(duckdb_extension_sqlite_scanner.__file__).parent.rglob("*.duckdb_extension")
    settings = {"extension_directory": str(tmp_path / "extensions"), "autoinstall_known_extensions": False}
    with duckdb.connect(config=settings) as connection:
        connection.install_extension(str(extension))
        yield connection


def test_duckdb_reads_the_current_rows_of_a_running_follower(follower, duck):
    [code] = blocks("DuckDB")
    with contextlib.chdir(follower.home):
        assert sorted(duck.execute(code).fetchall()) == MEMORY
        later = [(START + len(MEMORY), "web0", 30.25)]
        store(follower, "mem", later)
        assert sorted(duck.execute(duck.extract_statements(code)[-1]).fetchall()) == MEMORY + later
        assert duck.execute("SELECT count(*) FROM node.metrics WHERE name = 'mem'").fetchone() == (2501,)


def test_duckdb_reads_a_downloaded_backup(follower, duck, tmp_path):
    [code] = blocks("DuckDB")
    backup = tmp_path / "backup.sqlite"
    backup.write_bytes(follower.client.send("GET", "/db/backup", headers=LOGIN).body)
    assert sorted(duck.execute(replaced(code, {"data/db.sqlite": backup})).fetchall()) == MEMORY
