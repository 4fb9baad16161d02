"""What was acknowledged survives: kill -9 again and again, damaged logs, full disks."""

import os
import re
import sqlite3
import time

import pytest

from disk import MEBI, Ballast
from node import eventually
from writers import (INSERT, TABLE, Keyed, Ledger, Writers, curious, forgotten, numbered, plain,
                     queued, transactions)

# Longer soaks: KILL_ROUNDS=1000 KILL_SECONDS=5 pytest tests/blackbox/storage/test_durability.py
ROUNDS = int(os.environ.get("KILL_ROUNDS", "8"))
SECONDS = float(os.environ.get("KILL_SECONDS", "2"))

# Snapshots all the time, so that the kill hits every step of them.
SNAPSHOTS = ("-raft-snap", "300", "-raft-snap-int", "50ms")
TWELVE = [plain] * 4 + [queued] * 6 + [forgotten] * 2


def those_who_ask(ledger):
    """Writers of which something can be asked after a restart."""
    return [numbered(ledger), numbered(ledger, "wait"), curious(ledger), transactions(ledger),
            transactions(ledger, "wait")]


def integrity(client):
    return client.column("PRAGMA integrity_check")


def dump(client, *tables):
    return {table: client.rows(f"SELECT rowid, * FROM {table}") for table in tables}


# kill -9

@pytest.mark.slow
@pytest.mark.heavy
def test_acknowledged_writes_survive_repeated_kills(start_node):
    node = start_node(*SNAPSHOTS)
    node.client.must(TABLE)
    ledger = Ledger()
    keyed = [Keyed(ledger), Keyed(ledger, "queue", "wait")]
    for number in range(ROUNDS):
        writers = Writers(node, ledger, f"round {number}", *TWELVE, *those_who_ask(ledger), *keyed)
        time.sleep(SECONDS)  # the length of the soak
        eventually(lambda: node.client.status("store.snapshots.taken") > 0)
        node.kill()
        writers.join()
        node.start()
        ledger.note_restart()
        assert integrity(node.client) == ["ok"]
        ledger.check(node.client)
        # A ready node may still be delivering its spool. A new request waits behind that.
        assert node.client.queue([], "wait").status == 200
        ledger.check_states(node.client)
        ledger.check_order(node.client)
    for each in keyed:
        each.finish(node.client)
    ledger.check(node.client)
    assert len(ledger.acknowledged) > 100 * ROUNDS
    assert node.stop() == 0
    with sqlite3.connect(node.data / "db.sqlite") as database:
        assert database.execute("PRAGMA integrity_check").fetchall() == [("ok",)]


@pytest.mark.slow
def test_kill_right_after_response_loses_no_write(start_node):
    node = start_node()
    node.client.must(TABLE)
    for n in range(10):
        write = plain if n % 2 == 0 else queued
        assert write(node.client, str(n))
        node.kill()
        node.start()
        assert node.client.column("SELECT key FROM written") == [str(i) for i in range(n + 1)]


@pytest.mark.slow
def test_kill_during_startup_loses_no_write(start_node):
    node = start_node("-raft-snap", "1000000", "-raft-snap-wal-size", "0")
    node.client.must(TABLE, *([INSERT, str(n)] for n in range(2000)))
    for n in range(2000):
        assert plain(node.client, f"more {n}")
    node.kill()
    for delay in (0.001, 0.005, 0.01, 0.02, 0.04, 0.08):
        node.launch()
        time.sleep(delay)  # it is the delay that is tried out
        node.kill()
    node.start()
    assert node.client.value("SELECT count(*) FROM written") == 4000


def test_restart_after_kill_does_not_copy_database(start_node):
    node = start_node(*SNAPSHOTS)
    node.client.must("CREATE TABLE big(id INTEGER PRIMARY KEY, data)")
    for _ in range(20):
        node.client.must("INSERT INTO big(data) WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL "
                         "SELECT i+1 FROM n WHERE i < 2000) SELECT randomblob(1000) FROM n")
    assert node.client.send("POST", "/snapshot").status in (200, 204)
    node.client.must("UPDATE big SET data = 0 WHERE id = 1")
    node.kill()
    node.start()
    assert node.bytes_written() < (node.data / "db.sqlite").stat().st_size / 2
    assert node.client.value("SELECT count(*) FROM big") == 40000


def test_random_and_time_values_are_equal_after_replay(start_node):
    node = start_node("-raft-snap", "1000000", "-raft-snap-wal-size", "0")
    client = node.client
    client.must("CREATE TABLE t(n, at DEFAULT CURRENT_TIMESTAMP, r DEFAULT (random()))",
                "CREATE TABLE audit(at, r, b)",
                "CREATE TRIGGER g AFTER INSERT ON t BEGIN INSERT INTO audit VALUES("
                "strftime('%Y-%m-%d %H:%M:%f', 'now'), random(), hex(randomblob(8))); END",
                "CREATE TABLE picked(n)")
    for n in range(100):
        client.must(["INSERT INTO t(n) VALUES(?)", n],
                    "INSERT INTO t(n) SELECT datetime('now')")
        client.queue(["INSERT INTO t(n, at) VALUES(random(), unixepoch())"])
    client.must("INSERT INTO picked SELECT n FROM t ORDER BY random() LIMIT 20")
    client.queue("[]", "wait")
    before = dump(client, "t", "audit", "picked")
    assert len({row[-1] for row in before["t"]}) == 300
    node.kill()
    node.start()
    assert dump(node.client, "t", "audit", "picked") == before


def test_change_counts_survive_restart(start_node):
    node = start_node()
    node.client.must("CREATE TABLE t(id INTEGER PRIMARY KEY)", "INSERT INTO t VALUES(41), (42)")
    for stop in (node.kill, node.stop):
        stop()
        node.start()
        assert node.client.must("UPDATE t SET id = id WHERE changes() = 2") == [
            {"last_insert_id": 42, "rows_affected": 2}]


def test_clean_stop_leaves_no_entry_to_replay(start_node):
    node = start_node()
    node.client.must(TABLE)
    for n in range(100):
        plain(node.client, str(n))
    assert node.stop() == 0
    with sqlite3.connect(node.data / "db.sqlite") as database:
        assert database.execute("SELECT count(*) FROM written").fetchall() == [(100,)]
    node.start()
    assert node.client.value("SELECT count(*) FROM written") == 100


# Damaged logs. Every offset is tried by the log's own tests; here it is the process that counts.

@pytest.fixture
def killed(start_node):
    """A node that died with ten rows in its log, and none in its database."""
    node = start_node("-raft-snap", "1000000")
    node.client.must(TABLE)
    for n in range(10):
        assert plain(node.client, str(n))
    node.kill()
    return node


def last_segment(node):
    """The newest segment that has records, and where they end."""
    for path in reversed(node.log_segments()):
        end = len(path.read_bytes().rstrip(b"\0"))
        if end > 4096:
            return path, end
    raise AssertionError("no segment has records")


def overwrite(path, offset, data):
    with open(path, "r+b") as file:
        file.seek(offset)
        file.write(data)


@pytest.mark.parametrize("cut", [1, 5, 40])
def test_incomplete_last_log_record_is_removed_and_reported(killed, cut):
    path, end = last_segment(killed)
    overwrite(path, end - cut, b"\0" * cut)
    killed.start()
    assert killed.client.column("SELECT key FROM written") == [str(n) for n in range(9)]
    killed.await_log("removed an incomplete write from before a crash")
    assert plain(killed.client, "again")
    killed.kill()
    killed.start()
    assert killed.client.column("SELECT key FROM written")[-1] == "again"


@pytest.mark.parametrize("cut", [0, 1, 40])
def test_truncated_log_file_keeps_intact_records(killed, cut):
    path, end = last_segment(killed)
    size = path.stat().st_size
    os.truncate(path, end - cut)
    killed.start()
    # Records are padded: what was cut off behind the last one is no loss.
    whole = 10 if cut == 0 else 9
    assert killed.client.column("SELECT key FROM written") == [str(n) for n in range(whole)]
    killed.await_log(f"removed an incomplete write from before a crash: {path}")
    assert path.stat().st_size == size
    assert plain(killed.client, "again")
    killed.kill()
    killed.start()
    assert killed.client.column("SELECT key FROM written")[-1] == "again"


def test_garbage_after_last_log_record_is_ignored(killed):
    path, end = last_segment(killed)
    overwrite(path, end + 64, os.urandom(4096))
    killed.start()
    assert killed.client.value("SELECT count(*) FROM written") == 10


@pytest.mark.parametrize("back", [300, 600])
def test_damage_before_intact_log_records_is_fatal(killed, back):
    path, end = last_segment(killed)
    overwrite(path, end - back, b"\xde\xad\xbe\xef" * 10)
    before = path.read_bytes()
    for _ in range(2):
        code, log = killed.fail_to_start()
        assert code == 1
        message = re.search(r"failed to open store: (.*)", log)[1]
        assert path.name in message and "corrupt" in message
        assert "A member of a cluster joins again with an empty one" in message
        assert "A node that is alone begins with an empty one and loads a backup" in message
    assert path.read_bytes() == before


@pytest.mark.parametrize("missing", ["what has records", "all of it"])
def test_missing_log_is_fatal(killed, missing):
    gone = [last_segment(killed)[0]] if missing == "what has records" else killed.log_segments()
    for path in gone:
        path.unlink()
    code, log = killed.fail_to_start()
    assert code == 1
    assert "failed to open store: " in log


@pytest.mark.parametrize(
    "lost",
    [["raft"], ["raft/identity"], ["raft/snapshot"], ["raft/snapshot", "raft/log"]],
    ids=" and ".join,
)
def test_database_without_metadata_files_is_not_overwritten(start_node, lost):
    """It may be the only copy: somebody's backup, put there in the hope that it is loaded."""
    node = start_node()
    node.client.must(TABLE)
    assert node.stop() == 0
    for each in lost:
        (node.data / each).rename(node.home / each.replace("/", "-"))
    before = (node.data / "db.sqlite").read_bytes()
    code, log = node.fail_to_start()
    assert code == 1
    assert re.search(
        r"db.sqlite, but no \S+raft/(identity|snapshot), which says what it is, so the node does not"
        " start",
        log,
    )
    assert (node.data / "db.sqlite").read_bytes() == before
    for each in lost:
        if (node.data / each).exists():  # made anew, and empty
            (node.data / each).rmdir()
        (node.home / each.replace("/", "-")).rename(node.data / each)
    node.start()


def test_missing_database_is_fatal(start_node):
    node = start_node()
    node.client.must(TABLE)
    assert node.stop() == 0
    (node.data / "db.sqlite").unlink()
    code, log = node.fail_to_start()
    assert code == 1
    assert re.search(r"failed to open store: .*db.sqlite is missing", log)


@pytest.mark.parametrize("damage, said", [
    (lambda path: os.truncate(path, path.stat().st_size - 4096), "file is cut short"),
    (lambda path: os.truncate(path, 0), "file is empty"),
    (lambda path: overwrite(path, 0, b"x" * 4096), "file is not an SQLite database"),
])
def test_truncated_or_invalid_database_is_fatal(start_node, damage, said):
    node = start_node()
    node.client.must(TABLE)
    assert node.stop() == 0
    damage(node.data / "db.sqlite")
    code, log = node.fail_to_start()
    assert code == 1
    assert re.search(rf"failed to open store: .*db.sqlite: .*{said}.*Put the data dir", log)


def damage_newest_record(node, offset):
    """Flips a bit of the newer one of the two records of the snapshot; the file, and where in it that
    record is."""
    path = node.data / "raft" / "snapshot"
    content = path.read_bytes()
    sequences = [int.from_bytes(content[at + 8:at + 16], "little") for at in (0, 65536)]
    at = 65536 * sequences.index(max(sequences))
    overwrite(path, at + offset, bytes([content[at + offset] ^ 1]))
    return path, at


@pytest.mark.parametrize("offset", [5, 20])
def test_damaged_snapshot_record_is_reported(start_node, offset):
    """The older one knows less than what is there."""
    node = start_node()
    node.kill()
    path, at = damage_newest_record(node, offset)
    code, log = node.fail_to_start()
    assert code == 1
    assert f"failed to open store: {path} is corrupt at byte {at}: " in log


def test_damaged_snapshot_record_is_rebuilt_from_wal(start_node):
    """While the WAL from which the snapshot came is still there."""
    node = start_node()
    node.client.must(TABLE, [INSERT, "a"])
    assert node.stop() == 0
    damage_newest_record(node, 20)
    node.start()
    assert node.client.column("SELECT key FROM written") == ["a"]


# A full disk.

ROW = "x" * 100_000


def write_until_refused(client, ledger, name, write=plain):
    """The reply that refused."""
    for n in range(2000):
        key = f"{name}/{n}/{ROW}"
        ledger.attempt(key)
        reply = (client.execute([[INSERT, key]]) if write is plain else
                 client.queue([[INSERT, key]], "wait", timeout="2s"))
        if reply.status != 200 or "error" in reply.text:
            return reply
        ledger.acknowledge(key)
    raise AssertionError("the disk is never full")


def test_full_disk_refuses_writes_and_serves_reads_until_space_is_free(start_node, small_disk):
    node = start_node(directory=small_disk / "node")
    client = node.client
    client.must(TABLE)
    # The log gets segments of full size, so that the database lacks space first.
    client.must(["DELETE FROM written WHERE key = ?", "x" * (9 * MEBI)])
    eventually(lambda: len(node.log_segments()) == 3)
    ballast = Ballast(small_disk)
    ledger = Ledger()
    for number in range(2):
        ballast.fill(leave=6 * MEBI)
        refused = write_until_refused(client, ledger, f"full {number}")
        assert refused.status == 200
        assert "disk is full" in refused.json["error"]
        assert "disk is full" in client.execute([[INSERT, f"small {number}"]]).json["error"]
        for level in ("none", "weak"):
            reply = client.query(["SELECT count(*) FROM written"], level=level)
            assert reply.results[0]["values"][0][0] >= len(ledger.acknowledged)
        assert client.send("GET", "/status").status == 200
        assert client.send("POST", "/snapshot").status in (200, 204)
        ballast.drop()
        ledger.attempt(f"after {number}")
        eventually(lambda n=number: plain(client, f"after {n}"))
        ledger.acknowledge(f"after {number}")
        ledger.check(client)
    assert integrity(client) == ["ok"]
    node.kill()
    node.start()
    ledger.check(node.client)
    assert integrity(node.client) == ["ok"]


def test_queued_writes_wait_for_disk_space(start_node, small_disk):
    node = start_node(directory=small_disk / "node")
    client = node.client
    client.must(TABLE)
    ballast = Ballast(small_disk)
    ballast.fill(leave=6 * MEBI)
    ledger = Ledger()
    refused = write_until_refused(client, ledger, "full", queued)
    assert "queue wait timeout" in refused.text or "disk is full" in refused.text
    number = client.queue([[INSERT, "patient"]]).number
    ledger.attempt("patient")
    ballast.drop()
    eventually(lambda: client.status("http.queue._default")["applied"] >= number)
    ledger.acknowledge("patient")
    ledger.check(client)


@pytest.mark.parametrize("leave", [0, 6 * MEBI])
@pytest.mark.parametrize("stop", ["kill", "stop"])
def test_stop_or_kill_on_full_disk_loses_no_write(start_node, small_disk, leave, stop):
    node = start_node("-write-queue-drain-timeout", "1s", directory=small_disk / "node")
    node.client.must(TABLE)
    ballast = Ballast(small_disk)
    ballast.fill(leave)
    ledger = Ledger()
    write_until_refused(node.client, ledger, "full")
    getattr(node, stop)()
    ballast.drop()
    node.start()
    ledger.check(node.client)
    assert integrity(node.client) == ["ok"]
    assert plain(node.client, "after")
