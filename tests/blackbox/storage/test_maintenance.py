"""-auto-vacuum-int and -auto-optimize-int: what a node does to its database by itself."""

import datetime
import time

import pytest

from disk import MEBI, Ballast
from maintenance_runs import await_runs, count
from node import eventually


def seconds_until(text):
    at = datetime.datetime.fromisoformat(text[:26] + "+00:00")
    return (at - datetime.datetime.now(datetime.timezone.utc)).total_seconds()


def write_times(node, **hours_ago):
    """What an earlier run would have noted."""
    now = time.time()
    (node.data / "maintenance").write_text("".join(
        f"{task} {round((now - hours * 3600) * 1000)} -\n" for task, hours in hours_ago.items()))


def fill(client, rows, size=1000):
    client.must("CREATE TABLE t(id INTEGER PRIMARY KEY, a, b)", "CREATE INDEX by_a ON t(a)",
                ["WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT ?) "
                 "INSERT INTO t(a, b) SELECT i % 10, randomblob(?) FROM n", rows, size])


def file_bytes(node):
    assert node.client.send("POST", "/snapshot").status in (200, 204)
    return (node.data / "db.sqlite").stat().st_size


def test_default_is_daily_optimize_without_vacuum(node):
    store = node.client.status("store")
    assert "auto_vacuum" not in store
    assert list(store["auto_optimize"]) == ["next_optimize_after"]
    assert 86_000 < seconds_until(store["auto_optimize"]["next_optimize_after"]) <= 86_400
    assert count(node.client, "runs", "optimize") == count(node.client, "runs", "vacuum") == 0
    assert count(node.client, "failures", "optimize") == 0


def test_maintenance_can_be_disabled(start_node):
    node = start_node("-auto-optimize-int", "0", "-raft-scrub-int", "0")
    assert not {"auto_vacuum", "auto_optimize", "auto_scrub"} & set(node.client.status("store"))
    assert not (node.data / "maintenance").exists()


def test_vacuum_shrinks_database_through_log(start_node):
    node = start_node("-auto-vacuum-int", "1s", "-auto-optimize-int", "0")
    client = node.client
    fill(client, 2000)
    client.must("DELETE FROM t WHERE id > 100")
    before = client.status("store.raft.applied_index")
    await_runs(node, "vacuum", count(client, "runs", "vacuum") + 1)
    assert file_bytes(node) < 400_000
    assert client.status("store.raft.applied_index") > before
    assert client.value("SELECT count(*) FROM t") == 100
    assert client.value("PRAGMA integrity_check") == "ok"
    status = client.status("store.auto_vacuum")
    assert sorted(status) == ["last_vacuum", "next_vacuum_after"]
    assert -60 < seconds_until(status["last_vacuum"]) < 0
    assert seconds_until(status["next_vacuum_after"]) < 1.1
    node.await_log("auto-vacuum took")
    counts = client.send("GET", "/debug/vars?key=store").json["store"]
    assert counts["num_auto_vacuums"] >= 1
    assert counts["num_auto_vacuums_failed"] == counts["num_auto_optimizes"] == 0
    assert {"auto_vacuum_duration", "auto_optimize_duration"} <= set(counts)


def test_vacuumed_database_survives_crash(start_node):
    node = start_node("-auto-vacuum-int", "1s", "-raft-snap", "1000000", "-raft-snap-wal-size", "0")
    fill(node.client, 500)
    for _ in range(3):
        node.client.must("DELETE FROM t WHERE id % 3 = 0", ["INSERT INTO t(a) VALUES(?)", 77])
        await_runs(node, "vacuum", count(node.client, "runs", "vacuum") + 1)
        rows = node.client.rows("SELECT id, a, length(b) FROM t ORDER BY id")
        node.kill()
        node.start()
        assert node.client.rows("SELECT id, a, length(b) FROM t ORDER BY id") == rows


def test_optimize_writes_log_entries_only_when_needed(start_node):
    node = start_node("-auto-optimize-int", "1s")
    client = node.client
    fill(client, 2000, size=10)
    client.must("CREATE TABLE u(a)", "CREATE INDEX u_by_a ON u(a)", "INSERT INTO u SELECT a FROM t")
    await_runs(node, "optimize")
    eventually(lambda: client.value("SELECT count(*) FROM sqlite_schema "
                                    "WHERE name = 'sqlite_stat1'") == 1)
    eventually(lambda: client.rows("SELECT tbl, idx FROM sqlite_stat1 ORDER BY tbl") ==
               [["t", "by_a"], ["u", "u_by_a"]])
    # A setting of its own request, not of later ones.
    assert client.execute(["CREATE TABLE copy AS SELECT * FROM pragma_analysis_limit"]).status == 200
    assert client.value("SELECT analysis_limit FROM copy") == 0
    client.must("DROP TABLE copy")
    applied = client.status("store.raft.applied_index")
    await_runs(node, "optimize", count(client, "runs", "optimize") + 2)
    assert client.status("store.raft.applied_index") == applied
    assert count(client, "failures", "optimize") == 0


def test_busy_readers_plan_with_the_last_analyze(client):
    plan = "EXPLAIN QUERY PLAN SELECT * FROM t WHERE a = 1 AND b = 1"
    numbers = "WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 500)"
    client.must("CREATE TABLE t(a, b)", "CREATE INDEX by_a ON t(a)", "CREATE INDEX by_b ON t(b)")
    for values, index in (("i, 1", "by_a"), ("1, i", "by_b"), ("i, 1", "by_a")):
        client.must("DELETE FROM t", f"INSERT INTO t {numbers} SELECT {values} FROM n", "ANALYZE")
        assert index in client.rows(plan)[0][3]


# The interval.

def test_restart_keeps_schedule(start_node):
    node = start_node("-auto-vacuum-int", "10h")
    first = node.client.status("store.auto_vacuum.next_vacuum_after")
    assert 35_900 < seconds_until(first) <= 36_000
    node.restart()
    assert abs(seconds_until(node.client.status("store.auto_vacuum.next_vacuum_after")) -
               seconds_until(first)) < 1
    node.stop()
    write_times(node, vacuum=4)
    node.start()
    wait = seconds_until(node.client.status("store.auto_vacuum.next_vacuum_after"))
    assert 21_500 < wait <= 21_600


def test_overdue_maintenance_runs_once_after_start(start_node):
    node = start_node("-auto-vacuum-int", "1h", "-auto-optimize-int", "1h")
    node.stop()
    write_times(node, vacuum=5, optimize=0.5)
    node.start()
    await_runs(node, "vacuum")
    assert 3500 < seconds_until(node.client.status("store.auto_vacuum.next_vacuum_after")) <= 3600
    node.restart()
    assert 3500 < seconds_until(node.client.status("store.auto_vacuum.next_vacuum_after")) <= 3600
    assert "last_vacuum" in node.client.status("store.auto_vacuum")
    assert count(node.client, "runs", "vacuum") == count(node.client, "runs", "optimize") == 0


def test_last_run_in_future_restarts_interval(start_node):
    node = start_node("-auto-vacuum-int", "1h")
    node.stop()
    write_times(node, vacuum=-1000)
    node.start()
    assert 3500 < seconds_until(node.client.status("store.auto_vacuum.next_vacuum_after")) <= 3600


def test_damaged_schedule_file_restarts_schedule(start_node):
    node = start_node("-auto-vacuum-int", "1h")
    node.stop()
    (node.data / "maintenance").write_bytes(b"\xff\x00 rubbish")
    node.start()
    node.await_log("restarting the maintenance schedule")
    assert 3500 < seconds_until(node.client.status("store.auto_vacuum.next_vacuum_after")) <= 3600


def test_disabled_task_is_removed_from_schedule_file(start_node):
    node = start_node("-auto-vacuum-int", "1h")
    assert "vacuum" in (node.data / "maintenance").read_text()
    node.stop()
    node.flags = ()
    node.start()
    assert "vacuum" not in (node.data / "maintenance").read_text()


@pytest.mark.parametrize("flag", ["-auto-vacuum-int", "-auto-optimize-int"])
def test_negative_interval_is_fatal(make_node, flag):
    node = make_node(flag, "-1s")
    code, log = node.fail_to_start()
    assert (code, log) == (1, f"fatal: {flag} must not be negative\n")


# Trouble.

def test_vacuum_is_not_started_without_disk_space(start_node, small_disk):
    node = start_node("-auto-vacuum-int", "1s", "-auto-optimize-int", "0",
                      directory=small_disk / "node")
    fill(node.client, 4000)
    Ballast(small_disk).fill(leave=6 * MEBI)
    eventually(lambda: count(node.client, "failures", "vacuum") > 0)
    node.await_log("auto-vacuum failed: it takes ")
    node.client.must("DELETE FROM t WHERE id = 1")
    assert node.client.send("GET", "/readyz").status == 200


def test_writes_and_reads_continue_during_maintenance(start_node):
    node = start_node("-auto-vacuum-int", "1ms", "-auto-optimize-int", "1ms")
    client = node.client
    fill(client, 300)
    for n in range(200):
        assert client.queue([["UPDATE t SET a = ? WHERE id = 1", n]], "wait").status == 200
        assert client.value("SELECT a FROM t WHERE id = 1") == n
    assert count(client, "failures", "vacuum") == count(client, "failures", "optimize") == 0
    assert count(client, "runs", "vacuum") > 10
    assert node.stop() == 0


@pytest.mark.parametrize("end", ["stop", "kill"])
def test_auto_vacuum_applies_to_a_later_vacuum(node, end):
    node.client.must("CREATE TABLE files(body)", "PRAGMA auto_vacuum=INCREMENTAL")
    getattr(node, end)()
    node.start()
    node.client.must("VACUUM")
    assert node.client.value("PRAGMA auto_vacuum") == 2


@pytest.mark.parametrize("path", ["/db/execute", "/db/execute?transaction", "/db/request", "/db/script"])
def test_incremental_vacuum_frees_the_pages_that_it_names(client, path):
    client.must("CREATE TABLE files(body)", "PRAGMA auto_vacuum=2", "VACUUM",
                "INSERT INTO files VALUES(zeroblob(500000)), (zeroblob(90000))",
                "DELETE FROM files WHERE rowid = 1")
    free = client.value("PRAGMA freelist_count")
    for argument, left in ("(50)", free - 50), ("", 0):
        assert "error" not in client.send("POST", path, ["PRAGMA incremental_vacuum" + argument]).text
        assert client.value("PRAGMA freelist_count") == left
    assert client.value("PRAGMA integrity_check") == "ok"


def test_last_auto_vacuum_of_any_route_counts(client):
    client.must("CREATE TABLE files(body)")
    for path, mode in ("/db/request", 2), ("/db/script", 0), ("/db/execute", 1), ("/db/request", 0):
        assert "error" not in client.send("POST", path, [f"PRAGMA auto_vacuum={mode}"]).text
        client.must("VACUUM")
        assert client.value("PRAGMA auto_vacuum") == mode
