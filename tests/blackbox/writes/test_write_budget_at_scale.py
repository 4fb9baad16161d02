"""Budgets at full size. These take minutes and 20 GB of disk, so they run only with RQLITE_AT_SCALE=1."""

import os
import re

import pytest

from disk import mount_small, unmount
from members import INSERT, TABLE

pytestmark = pytest.mark.skipif(not os.environ.get("RQLITE_AT_SCALE"), reason="RQLITE_AT_SCALE is not set")

NUMBERS = "WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n)"
WRITES = {
    "endless": f"INSERT INTO t(v) {NUMBERS} SELECT i FROM n WHERE i < 0",
    "huge value": "INSERT INTO t(v) VALUES(randomblob(900000000))",
    "growing value": f"INSERT INTO t(v) {NUMBERS} SELECT group_concat(printf('%90000d', i)) FROM n",
    "JSONB": f"INSERT INTO t(v) {NUMBERS} SELECT jsonb_group_array(printf('%2000d', i)) FROM n",
    "rows": f"INSERT INTO t(v) {NUMBERS} SELECT zeroblob(9000) FROM n",
    "sorter": f"INSERT INTO t(v) {NUMBERS} SELECT zeroblob(9000) FROM n ORDER BY -i",
}
# Which limit comes first depends on the machine.
NAMES_A_LIMIT = re.compile(r'"error":"[^"]*(limit of \d|limit is \d|-request-memory)')
WAYS = {
    "plain": lambda client, sql: client.execute([sql]),
    "atomic": lambda client, sql: client.execute([sql], "transaction"),
    "queued": lambda client, sql: client.queue([sql], "wait", timeout="5m"),
    "loaded": lambda client, sql: client.send("POST", "/db/load", sql + ";", {"Content-Type": "text/plain"}),
    "transaction": lambda client, sql: client.send("POST", "/db/transaction", [sql]),
}


@pytest.fixture
def small_trio(make_member, home):
    """Three members with 1 GiB of memory and 300 MiB of disk each."""
    disks = [home / f"disk{number}" for number in range(3)]
    for disk in disks:
        mount_small(disk, 300)
        member = make_member("-write-timeout", "1s", directory=disk / "node",
                             first=make_member.all[0] if make_member.all else None)
        member.wrapper = ["prlimit", f"--data={1 << 30}"]
        member.start()
    make_member.all[0].client.must(TABLE)
    yield make_member.all
    for member, disk in zip(make_member.all, disks):
        member.kill()
        unmount(disk)


@pytest.mark.parametrize("way", WAYS)
def test_write_beyond_a_limit_names_it_and_the_cluster_goes_on(small_trio, way):
    for number, (name, sql) in enumerate(WRITES.items()):
        client = small_trio[number % 2].new_client(300)
        text = WAYS[way](client, sql).text
        print(name, text)
        assert NAMES_A_LIMIT.search(text), name
        client.must([INSERT, number])
    for member in small_trio:
        member.kill()
    for member in small_trio:
        member.launch()
    small_trio.leader(within=120).new_client(300).must([INSERT, -1])
    small_trio.wait_until_equal()
    assert [member.rows() for member in small_trio] == [len(WRITES) + 1] * 3


def test_results_without_memory_for_their_text_end_no_node(make_node):
    node = make_node()
    node.wrapper = ["prlimit", f"--data={1 << 30}"]
    node.start()
    node.client.must(TABLE, "CREATE TABLE wide(customer_identifier, created_at_timestamp, is_deleted_flag)",
                     f"INSERT INTO wide {NUMBERS} SELECT 1, NULL, 0 FROM n LIMIT 1950")
    assert "error" in node.client.request([[INSERT, 1], "SELECT * FROM wide a, wide b"], "associative").json
    assert node.client.value("SELECT count(*) FROM t") == 1


@pytest.mark.parametrize("rows, value, write", [
    (5_000_000, "zeroblob(1000)", "UPDATE t SET v = randomblob(1000)"),
    (50_000_000, "random()", "CREATE INDEX by_v ON t(v)"),
], ids=["update of 5 GB", "index on 50 million rows"])
def test_large_write_succeeds_with_default_flags(node, rows, value, write):
    client = node.new_client(3600)
    client.must(TABLE)
    for _ in range(10):
        client.must(f"INSERT INTO t(v) {NUMBERS} SELECT {value} FROM n LIMIT {rows // 10}")
    client.must(write)
    assert client.value("SELECT count(*) FROM t") == rows
