"""What keeps a light load from wearing out the disk, and the recipes of the page on flash storage."""

import re
import subprocess
from pathlib import Path

from node import eventually

PAGE = (Path(__file__).resolve().parents[3] / "docs/operations/flash-storage.md").read_text()
START, SMALL_PAGES = re.findall(r"```sh\n(.*?)```", PAGE, re.S)


def test_recipes_give_small_pages_and_keep_a_row_that_waits_in_the_queue(start_node, home):
    node = start_node(*START.split()[1:-1])
    node.client.must("CREATE TABLE t(n)")
    assert node.client.queue(["INSERT INTO t VALUES(1)"]).status == 200
    script = SMALL_PAGES.replace("localhost:4001", node.address)
    subprocess.run(["bash", "-ec", script], cwd=home, check=True, capture_output=True)
    node.restart()
    assert node.client.value("PRAGMA page_size") == 1024
    assert node.client.column("SELECT n FROM t") == [1]


def test_spool_is_synced_only_after_its_interval(start_node):
    often, rarely = nodes = [start_node("-write-queue-timeout", "1h", "-write-queue-sync-interval", interval)
                             for interval in ("10ms", "1h")]
    for node in nodes:
        node.client.must("CREATE TABLE t(n)")
    for count in range(1, 21):
        for node in rarely, often:
            assert node.client.queue(["INSERT INTO t VALUES(1)"]).status == 200
        eventually(lambda: metric(often, "rqlite_queue_spool_syncs_total") >= count)
    assert metric(rarely, "rqlite_queue_spool_syncs_total") == 0


def test_wal_grows_beyond_its_old_limit_unless_the_flag_is_set(start_node):
    usual, limited = nodes = start_node(), start_node("-raft-snap-wal-size", str(4 << 20))
    for node in nodes:
        node.client.must("CREATE TABLE t AS SELECT zeroblob(3000000) AS a, 0 AS n")
        for _ in range(8):
            node.client.must("UPDATE t SET a = randomblob(3000000)")
    eventually(lambda: metric(limited, "rqlite_snapshots_total") > 0)
    assert metric(usual, "rqlite_snapshots_total") == 0
    usual.kill()
    usual.start()
    assert usual.client.value("SELECT length(a) FROM t") == 3000000


def metric(node, name):
    return float(re.search(rf"^{name} (.+)", node.client.send("GET", "/metrics").text, re.M)[1])
