"""What a node makes of its host: other programs at its files, and a system that it can hardly write to."""

import os
import sqlite3
import subprocess

import pytest

from node import eventually


def test_other_programs_can_read_the_database_but_not_write_it(client, node):
    client.must("CREATE TABLE t(a)", "INSERT INTO t VALUES(1)")
    outside = sqlite3.connect(node.data / "db.sqlite", timeout=0, isolation_level=None)
    assert outside.execute("SELECT a FROM t").fetchall() == [(1,)]
    for sql in ("INSERT INTO t VALUES(2)", "CREATE TABLE u(a)", "PRAGMA wal_checkpoint"):
        try:
            assert outside.execute(sql).fetchall() == [(1, -1, -1)], sql  # busy
        except sqlite3.OperationalError as error:
            assert "locked" in str(error)
    # One that keeps an old view sees it to its end.
    outside.execute("BEGIN")
    assert outside.execute("SELECT count(*) FROM t").fetchall() == [(1,)]
    for i in range(200):
        client.must(f"INSERT INTO t VALUES({i})")
    client.send("POST", "/snapshot")
    client.must("INSERT INTO t VALUES(-1)")
    assert outside.execute("SELECT count(*) FROM t").fetchall() == [(1,)]
    outside.execute("COMMIT")
    assert outside.execute("SELECT count(*) FROM t").fetchall() == [(202,)]
    outside.close()
    assert client.rows("SELECT count(*) FROM t") == [[202]]


# Everything is read-only but the data directory, as in a container of that kind.
READ_ONLY = """
set -e
mount --make-rprivate /
mkdir -p "$1" && mount --bind "$1" /mnt
mount -o remount,bind,ro /
for place in $(awk '{print $2}' /proc/mounts | grep -vE '^/(proc|sys|dev|mnt)(/|$)|^/$'); do
  mount -o remount,bind,ro "$place" 2>/dev/null || true
done
cd /
shift
exec "$@"
"""


@pytest.mark.slow
@pytest.mark.heavy
def test_statements_with_temporary_files_work_on_read_only_root(make_node, home):
    if os.geteuid() != 0 or subprocess.run(["unshare", "-m", "true"], check=False).returncode != 0:
        pytest.skip("only root may make a system read-only")
    node = make_node()
    node.data = "/mnt/data"
    node.wrapper = ["unshare", "-m", "sh", "-c", READ_ONLY, "sh", str(home / "volume")]

    def start():
        """Applies the statements of the last run again, which takes as long as it did then."""
        node.launch()
        eventually(node.is_ready, within=120)

    for _ in range(2):  # it was the next start that failed, too
        start()
        node.client.must(
            "DROP TABLE IF EXISTS t", "CREATE TABLE t(id INTEGER PRIMARY KEY, v, w)",
            "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 200000) "
            "INSERT INTO t SELECT i, i * 7919 % 200003, hex(zeroblob(60)) FROM n",
            "CREATE INDEX tw ON t(w, v)", "UPDATE t SET w = id", "VACUUM")
        node.kill()
    start()
    assert node.client.rows("SELECT count(*) FROM t WHERE w = id") == [[200000]]
    eventually(lambda: node.client.send("GET", "/readyz").status == 200)
