"""The key "history" of -auto-backup, and -auto-restore with archived writes."""

import os
import shutil
import tarfile

import pytest

from age_keys import Key
from archives import ARCHIVED, SELECT, archive, refusal, restored, tool, wait_until_archived
from members import INSERT, TABLE
from node import ROOT, eventually
from shared_library import compile_library
from storages import Gcs, counts, directory, in_environment, wait_for

pytestmark = pytest.mark.slow

# Its value depends on the entry's seed and time, and on the session at the backup.
CHANCE = "INSERT INTO t(v) VALUES(random() || strftime('%f') || last_insert_rowid() || total_changes())"


@pytest.fixture
def start(make_node):
    def start(*flags):
        node = in_environment(make_node(*flags), TZ="EST5")  # names must not depend on the zone
        node.start()
        return node

    return start


@pytest.fixture(params=["s3", "gcs"])
def bucket(request, home):
    if request.param == "s3":
        return request.getfixturevalue("s3").place("a b/db.gz")
    server = Gcs(home)
    request.addfinalizer(server.stop)
    return server.place("a b/db.gz")


def test_new_cluster_replays_the_archive_up_to_its_time(start, backups, bucket):
    flags = backups.backup(bucket, **ARCHIVED)
    node = start(*flags)
    states = [archive(node, TABLE, CHANCE), archive(node, CHANCE), archive(node, CHANCE, "VACUUM")]
    node.kill()
    time = tool("list", flags[1]).stdout.splitlines()[2].split("\t")[1]
    for settings, rows in zip(({"time": "latest", "history": "off"}, {"time": time}), states):
        assert start(*backups.restore(bucket, **settings)).client.rows(SELECT) == rows
    successor = start(*flags, "-auto-restore", flags[1])
    assert successor.client.rows(SELECT) == states[2]
    assert archive(successor, CHANCE) == restored(flags[1])
    assert restored(flags[1], "-at", time) == states[1]
    cluster = tool("list", "-backups", flags[1]).stdout.split()[-1]
    assert restored(flags[1], "-cluster", cluster) == states[2]


def test_archive_with_results_of_like_on_blobs_is_sound_at_both_levels(start, backups, home):
    flags = backups.backup(directory(home / "b"), **ARCHIVED)
    node = start(*flags, "-cluster-level-max", "8")
    archive(node, TABLE, "CREATE INDEX kept ON t(v GLOB 'k*')",
            "INSERT INTO t(v) VALUES(CAST('keep' AS BLOB))")
    assert tool("verify", flags[1]).returncode == 0
    node.flags = flags
    node.restart()
    eventually(lambda: node.client.status("store.level") == 9)
    rows = archive(node, [INSERT, 1], "DELETE FROM t WHERE (v GLOB 'k*') = 1")
    assert len(rows) == 1 and restored(flags[1]) == rows
    assert tool("verify", flags[1]).returncode == 0


def test_stop_uploads_the_last_writes_and_a_gap_never_starts_empty(start, make_node, backups, s3):
    flags = backups.backup(s3.place(), **ARCHIVED | {"history": "1h"})
    node = start(*flags)
    archive(node, TABLE)
    node.client.queue([[INSERT, "last"]])
    node.restart()
    assert restored(flags[1]) == [[1, "last"]]
    node.kill()
    cluster = tool("list", "-backups", flags[1]).stdout.split()[-1]
    s3.put(f"history/{cluster}/log-{99:020}-98-1-{0:016}-{0:016}.writes", b"after lost objects")
    successor = make_node(*backups.restore(s3.place(), time="latest", continue_on_failure=True))
    code, log = in_environment(successor).fail_to_start()
    assert code == 1 and f"log-{98:020}-* is missing" in log


def test_load_gets_a_backup_at_once_and_keep_deletes_the_writes_before(start, backups, home):
    flags = backups.backup(directory(home / "b"), **ARCHIVED, keep=2)
    node = start(*flags)
    archive(node, TABLE, CHANCE)
    saved = node.client.send("GET", "/db/backup").body
    before = archive(node, [INSERT, "forgotten"])
    assert node.client.send("POST", "/db/load", saved).status == 200
    assert archive(node, CHANCE) == restored(flags[1])
    [load] = [line.split() for line in tool("list", flags[1]).stdout.splitlines() if "a load" in line]
    assert restored(flags[1], "-before", load[0]) == restored(flags[1], "-before", load[1]) == before
    assert "a load replaced" in tool("verify", flags[1]).stdout
    assert node.client.send("DELETE", "/db/history").status == 200
    assert "forgotten" in tool("list", flags[1]).stdout
    assert archive(node, CHANCE) == restored(flags[1])
    eventually(lambda: len(list(home.glob("b/history/*/base-*"))) == 2)
    assert "forgotten" not in tool("list", flags[1]).stdout


def test_old_copy_of_the_data_directory_stops_and_alerts(start, backups, home):
    flags = backups.backup(directory(home / "b"), **ARCHIVED)
    node = start(*flags)
    archive(node, TABLE)
    node.stop()
    shutil.copytree(node.data, home / "copy")
    node.start()
    rows = [archive(node, CHANCE) for _ in range(3)][-1]
    node.stop()
    node.data = home / "copy"
    node.flags = backups.backup(directory(home / "b"), **ARCHIVED | {"interval": "100ms"})
    node.start()
    for _ in range(9):
        node.client.must(CHANCE)
    wait_for(node, "num_uploads_fail")
    node.await_log("WARNING: cannot archive writes")
    assert "has forked" in node.client.status("auto_backups.history.error")
    assert "rqlite_backup_history_failing 1" in node.client.send("GET", "/metrics").text
    assert counts(node)["num_uploads_ok"] == 0 and restored(flags[1]) == rows


def test_marker_is_in_no_encrypted_object_and_the_leader_verifies(start, backups, home):
    key, marker = Key(home / "key"), "Zq8#marker~71"
    settings = ARCHIVED | {"no_compress": True, "verify": "restore"}
    flags = backups.backup(directory(home / "b"), **settings)
    node = start(*flags, *key.recipient)
    archive(node, TABLE, [INSERT, marker])
    rows = archive(node, [INSERT, marker])
    files = [path for path in home.glob("b/**/*") if path.is_file()]
    assert not any(marker.encode() in path.read_bytes() for path in files)
    objects = sorted(home.glob("b/history/*/*"))
    assert all(key.decrypt(path.read_bytes()) for path in objects)
    assert marker in tool("list", flags[1], "-identity", key.path).stdout
    assert restored(flags[1], "-identity", key.path) == rows
    assert "set -identity" in refusal(flags[1])
    assert "wrong key" in refusal(flags[1], "-identity", Key(home / "other").path)

    def verification(*more):
        node.flags = (*backups.backup(directory(home / "b"), **settings | {"interval": "100ms"}),
                      *key.recipient, *more)
        node.restart()
        return eventually(lambda: node.client.status("auto_backups.last_verification"))

    assert verification(*key.identity) == "a restore works"
    node.await_log("equals the replay before it")
    assert os.listdir(node.data / "scratch") == []
    newest = max(home.glob("b/history/*/base-*"))
    newest.write_bytes(b"other")
    assert newest.name in verification()


def test_new_extension_gets_a_backup_and_is_needed_for_the_replay(start, backups, home):
    library = compile_library(ROOT / "tests/unit/fakes/extension.c", home / "rot13.so")
    flags = backups.backup(directory(home / "b"), **ARCHIVED)
    node = start(*flags)
    archive(node, TABLE)
    node.flags = (*flags, "-extensions-path", library)
    node.restart()
    wait_for(node, "num_uploads_ok")
    rows = archive(node, [INSERT, "a"], "UPDATE t SET v = rot13(v)")
    assert "other extensions" in refusal(flags[1])
    assert restored(flags[1], "-extensions-path", library) == rows == [[1, "n"]]
    assert restored(flags[1], "-inexact") == [[1, "a"]]
    node.flags = (*backups.backup(directory(home / "b"), **ARCHIVED | {"interval": "100ms"}), *node.flags[2:])
    node.restart()
    wait_for(node, "num_uploads_ok")
    assert "table t differs from the replay" in tool("verify", flags[1], "-inexact", status=1).stderr


def test_archive_needs_history_which_an_old_cluster_keeps_too(make_node, backups, home):
    flags = backups.backup(directory(home / "b"), **ARCHIVED)
    code, log = make_node(*flags, "-history", "0").fail_to_start()
    assert code == 1 and "cannot be combined with -history 0" in log
    node = make_node(*flags, "-node-id", "1")
    with tarfile.open(ROOT / "tests/released/c5c3b8c/crashed.tar.xz") as released:
        released.extractall(node.data)
    node.start()
    eventually(lambda: node.client.status("store.level") == node.client.status("store.level_max"))
    node.client.must("CREATE TABLE archived(a)")
    wait_until_archived(node)
    tool("verify", flags[1])
