"""The manual's configuration for a container without a disk, and what a stop leaves in the archive."""

import json
import re
import shutil
import signal
import sqlite3
import subprocess
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

import pytest

from archives import SELECT, archive, restored, tool
from fakes.slow_link import SlowLink
from members import INSERT, TABLE, bootstrap
from node import ROOT, eventually, launch
from recovery import forget_to_join, peers, put
from shared_library import compile_library
from storages import counts, directory, in_environment, wait_for

pytestmark = pytest.mark.slow

SECTION = (ROOT / "docs/operations/restore.md").read_text().split("## A container without a disk")[1]
FILE, COMMAND = re.findall(r"```\w*\n(.*?)```", SECTION, re.S)[:2]


@pytest.fixture
def documented(home):
    """The manual's flags, for its file with another storage. None leaves a key out."""
    def flags(place, **settings):
        keys = json.loads(FILE) | place | settings
        (home / "storage.json").write_text(json.dumps({k: v for k, v in keys.items() if v is not None}))
        return [word if word.startswith("-") else str(home / word) for word in COMMAND.split()[1:-1]]

    return flags


@pytest.fixture
def start(make_node):
    def start(flags):
        node = in_environment(make_node(*flags))
        node.start()
        return node

    return start


@pytest.mark.parametrize("kind", ["s3", "file"])
def test_every_start_has_the_writes_of_those_before(kind, start, documented, request, home):
    place = request.getfixturevalue("s3").place() if kind == "s3" else directory(home / "b")
    flags = documented(place)
    assert start(flags).stop() == 0
    for number in range(3):
        node = start(flags)
        node.client.must([INSERT, "plain"] if number else TABLE)
        assert len(node.client.rows(SELECT)) == 2 * number
        assert ("plain" if number else "CREATE TABLE") in node.client.send("GET", "/db/history").text
        assert node.client.queue([[INSERT, "queued"]]).status == 200
        assert node.stop() == 0
        assert "unknown key" not in node.log()
    assert len(restored(flags[1])) == 5
    tool("verify", flags[1])


def test_every_member_has_the_idempotency_keys_of_the_clusters_before(make_member, documented, home):
    def send(node, key):
        way = ("queue", "wait", "results") if "queued" in key else ()
        reply = node.client.keyed(key, [[INSERT, key]], "raft_index", *way)
        assert reply.results[0]["last_insert_id"] == keys.index(key) + 1
        return reply

    flags = documented(directory(home / "b"))
    keys = ["first", "first-queued", "second", "second-queued"]
    # The second cluster takes a backup, so the first keys are only in its base.
    for sent in keys[:2], keys[2:]:
        node = in_environment(make_member(*flags))
        node.start()
        archive(node, "CREATE TABLE IF NOT EXISTS t(id INTEGER PRIMARY KEY, v)",
                f"CREATE TABLE {sent[0]}_(a)")
        for key in sent:
            send(node, key)
        assert node.stop() == 0
    nodes = bootstrap([in_environment(make_member(*flags)) for _ in range(3)])
    for key in keys:
        assert send(nodes[0], key).headers["Idempotency-Replayed"] == "true"
    index = send(nodes[0], "first").json["raft_index"]
    assert nodes[1].client.query([SELECT], level="none", after=index).status == 200
    for node in nodes:
        node.kill()
    launch(nodes)
    for node in nodes:
        eventually(node.is_ready, within=60)
    eventually(lambda: "results" in nodes[0].client.keyed("first", [[INSERT, "first"]]).json)
    make_member.all.wait_until_equal()
    for node in nodes:
        assert node.rows() == len(keys)


def test_starts_do_not_fill_the_storage(start, documented, home):
    flags = documented(directory(home / "b"), keep=1)
    for statement in TABLE, [INSERT, "a"]:
        node = start(flags)
        archive(node, statement)
        eventually(lambda: len(list(home.glob("b/history/backup-*"))) == 1)
        assert node.stop() == 0
    assert len(list(home.glob("b/*_db.sqlite"))) == 1
    assert len(list(home.glob("b/history/*"))) == 4  # a folder, its pointer and link, and the handover
    assert restored(flags[1]) == [[1, "a"]]


def test_idle_starts_and_polls_store_nothing(start, documented, home):
    def stored():
        return {path for path in home.glob("b/**/*") if "handover" not in str(path)}

    flags = documented(directory(home / "b"), interval="100ms")
    node = start(flags)
    archive(node, TABLE, [INSERT, "a"])
    assert node.stop() == 0
    before = stored()
    for _ in range(2):
        node = start(flags)
        for _ in range(2):
            node.client.must("CREATE TABLE IF NOT EXISTS t(v)", "DELETE FROM t WHERE id > 1")
            wait_for(node, "num_provider_checks", "store", counts(node, "store")["num_provider_checks"] + 2)
            assert "DELETE" not in node.client.send("GET", "/db/history").text
            assert "DELETE" in node.client.send("GET", "/db/history?all").text
            assert node.stop() == 0
            node.start()
        assert node.stop() == 0
    assert stored() == before


@pytest.mark.parametrize("change", ["PRAGMA user_version = 7", "CREATE TABLE empty(a)", "VACUUM",
                                    "UPDATE sqlite_sequence SET seq = 9",
                                    "INSERT OR FAIL INTO t(id) VALUES(2), (1)"])
def test_change_without_a_row_count_is_stored(change, start, documented, home):
    flags = documented(directory(home / "b"))
    node = start(flags)
    node.client.must("CREATE TABLE t(id INTEGER PRIMARY KEY AUTOINCREMENT, v)", [INSERT, "a"])
    assert node.stop() == 0
    backups = len(list(home.glob("b/*_db.sqlite")))
    node = start(flags)
    node.client.execute(["DELETE FROM t WHERE 0", change])
    assert change in node.client.send("GET", "/db/history").text
    assert node.stop() == 0
    assert len(list(home.glob("b/*_db.sqlite"))) == backups + 1


def test_idle_cluster_stores_a_backup_if_that_of_its_origin_is_gone(start, documented, home):
    flags = documented(directory(home / "b"), interval="100ms")
    node = start(flags)
    rows = archive(node, TABLE, [INSERT, "a"])
    assert node.stop() == 0
    node = start(flags)
    for backup in home.glob("b/*_db.sqlite"):
        backup.unlink()
    wait_for(node, "num_uploads_ok")
    assert restored(flags[1]) == rows


@pytest.mark.parametrize("voters", [1, 3])
def test_deployment_with_the_least_keys_loses_no_write(voters, make_member, home):
    settings = home / "storage.json"
    settings.write_text(json.dumps(directory(home / "b") | {"interval": "1h", "continue_if_missing": True}))
    flags = ["-auto-restore", str(settings), "-auto-backup", str(settings)]

    def start():
        node = make_member(*flags)
        node.start()
        return node

    old = bootstrap([make_member(*flags) for _ in range(3)]) if voters > 1 else [start()]
    old[0].client.must(TABLE)

    def keep_writing(node):
        return sum(1 for _ in iter(lambda: node.client.queue([[INSERT, "a"]]).status, 503))

    with ThreadPoolExecutor(voters) as clients:
        acknowledged = clients.map(keep_writing, old)
        new = start()
        assert sum(acknowledged) == len(new.client.rows(SELECT)) > 0
    assert [node.stop() for node in old] == [0] * voters


def test_node_that_restores_from_another_storage_takes_no_part_in_handovers(start, documented, backups, home):
    restore = backups.restore(directory(home / "elsewhere"), continue_if_missing=True)
    archive(start([*restore, *documented(directory(home / "b"), handover=None)[2:]]), TABLE)
    assert not list(home.glob("*/history/handover-*"))


def test_copy_of_a_cluster_with_disks_takes_nothing_over(start, documented, home):
    flags = documented(directory(home / "b"), handover=None, continue_if_missing=None)
    production = start(flags[2:])
    archive(production, TABLE)
    start(flags)
    assert not list(home.glob("*/history/handover-*"))
    production.client.must([INSERT, "a"])


def test_without_the_key_a_node_with_data_does_not_depend_on_the_storage(start, documented, s3):
    node = start(documented(s3.place(), handover=None))
    archive(node, TABLE)
    assert node.stop() == 0
    s3.process.send_signal(signal.SIGSTOP)
    node.start()
    node.client.must([INSERT, "a"])
    s3.process.send_signal(signal.SIGCONT)
    assert node.stop() == 0
    assert len(start(documented(s3.place(), handover=None)).client.rows(SELECT)) == 1


def test_without_the_key_a_node_never_gives_up_its_data(start, documented, home):
    flags = documented(directory(home / "b"), handover=None)
    old = start(flags)
    archive(old, TABLE, [INSERT, "a"])
    new = start(flags)
    new.client.must("DELETE FROM t")
    assert new.stop() == 0
    eventually(lambda: "gives up its data only with" in old.log(), within=60)
    assert len(old.client.rows(SELECT)) == 1


def test_side_backup_of_a_stray_cluster_stops_a_deployment_before_the_takeover(
        start, make_node, documented, home):
    flags = documented(directory(home / "b"), stop_timeout="3s")
    old = start(flags)
    archive(old, TABLE)
    (home / "stray.json").write_text(json.dumps(json.loads((home / "storage.json").read_text())
                                                | {"handover": False}))
    stray = start(["-auto-backup", str(home / "stray.json")])
    stray.client.must("CREATE TABLE stray(a)")
    assert stray.stop() == 1 and "is in the side backup" in stray.log()
    code, log = make_node(*flags).fail_to_start()
    assert code == 1 and "two clusters have stored backups there" in log
    archive(old, [INSERT, "a"])


def test_old_container_says_why_it_refuses_writes_also_after_a_restart(start, documented, home):
    flags = documented(directory(home / "b"))
    old = start(flags)
    old.client.must(TABLE, [INSERT, "a"])
    assert start(flags).client.rows(SELECT) == [[1, "a"]]
    for _ in range(2):
        assert "rqlite_store_ready 0" in old.client.send("GET", "/metrics").text
        for reply in (old.client.execute([[INSERT, "b"]]), old.client.queue([[INSERT, "b"]]),
                      old.client.send("GET", "/readyz")):
            assert reply.status == 503 and "has taken over the backups" in reply.text
        assert old.stop() == 0
        old.launch()
        old.await_log("is now Leader")
        old.await_log("node HTTP API available")


def test_old_container_resumes_with_the_writes_of_a_successor_that_has_stopped(start, documented, home):
    flags = documented(directory(home / "b"))
    old = start(flags)
    old.client.must(TABLE, [INSERT, "a"])
    old.client.queue(["INSERT INTO later VALUES(1)"])
    new = start(flags)
    rows = archive(new, [INSERT, "b"], "CREATE TABLE later(v)")
    assert new.stop() == 0
    eventually(old.is_ready, within=60)
    assert old.client.rows(SELECT) == rows
    assert old.client.send("POST", "/db/queue/failed?all").status == 200
    assert old.client.rows("SELECT * FROM later") == [[1]]
    old.client.must([INSERT, "c"])
    assert old.stop() == 0
    assert {"db.sqlite", "history"} <= {each.name for each in (old.data / "removed-1").iterdir()}
    assert len(restored(flags[1])) == 3


def test_restarted_container_takes_no_writes_until_it_reaches_the_storage(start, documented, s3):
    node = start(documented(s3.place()))
    archive(node, TABLE)
    assert node.stop() == 0
    s3.process.send_signal(signal.SIGSTOP)
    node.launch()
    node.await_log("node HTTP API available")
    for reply in (node.client.execute([[INSERT, "a"]]), node.client.queue([[INSERT, "a"]])):
        assert reply.status == 503 and "until the storage of its backups" in reply.text
    assert node.client.rows(SELECT) == []
    s3.process.send_signal(signal.SIGCONT)
    eventually(node.is_ready, within=60)
    node.client.must([INSERT, "a"])


def test_restore_finds_both_clusters_that_began_with_an_empty_storage(start, documented, home):
    # Neither sees the other's objects, as if their first uploads had stalled.
    nodes = []
    for name in "a", "b":
        nodes.append(start(documented(directory(home / name), handover=False)))
        nodes[-1].client.must(TABLE, [INSERT, name])
        wait_for(nodes[-1], "num_uploads_ok")
    nodes[0].client.must([INSERT, "newest"])
    assert [node.stop() for node in nodes] == [0, 0]
    shutil.copytree(home / "b", home / "a", dirs_exist_ok=True)
    node = start(documented(directory(home / "a"), handover=False))
    assert node.client.rows(SELECT) == [[1, "a"], [2, "newest"]]
    assert "two clusters have written at the same time" in node.log()


def test_leader_that_has_not_reached_the_storage_steps_down(make_member, documented, s3):
    flags = documented(s3.place())
    nodes = bootstrap([in_environment(make_member(*flags)) for _ in range(3)])
    nodes[0].client.must(TABLE)
    s3.process.send_signal(signal.SIGSTOP)
    try:
        restarted, other, _ = sorted(nodes, key=lambda each: each.client.status("store.raft.state"))
        restarted.kill()
        restarted.launch()
        restarted.await_log("node HTTP API available")
        other.client.send("POST", "/leader?wait", {"id": restarted.client.status("store.node_id")})
        restarted.await_log("transfers its leadership")
        eventually(lambda: "rows_affected" in other.client.execute([[INSERT, "a"]]).text)
    finally:
        s3.process.send_signal(signal.SIGCONT)


def test_failed_container_that_returns_does_not_hide_later_writes_of_its_origin(start, documented, home):
    flags = documented(directory(home / "b"))
    old = start(flags)
    archive(old, TABLE)
    new = start(flags)
    assert new.stop() == 0
    eventually(old.is_ready, within=60)
    rows = archive(old, [INSERT, "a"])
    assert old.stop() == 0
    new.launch()
    new.await_log("restores its backup")
    eventually(new.is_ready)
    assert new.client.rows(SELECT) == rows


def test_container_that_returns_with_unarchived_writes_takes_nothing_back(start, documented, home):
    flags = documented(directory(home / "b"), interval="1s")
    old = start(flags)
    archive(old, TABLE)
    new = start(flags)
    assert new.stop() == 0
    new.flags = ()  # as if it had crashed before its first backup
    new.start()
    new.client.must([INSERT, "late"])
    new.kill()
    eventually(old.is_ready, within=60)
    archive(old, [INSERT, "a"])
    new.flags = flags
    new.launch()
    new.await_log("handed over too late")
    uploads = counts(old)["num_uploads_ok"]
    rows = archive(old, [INSERT, "b"])
    wait_for(old, "num_uploads_ok", count=uploads + 1)
    assert old.stop() == 0
    new.await_log("Replace this cluster")
    assert new.stop() == 1
    assert restored(flags[1]) == rows


def test_old_container_resumes_after_a_failed_rename(start, documented, home):
    old = start(documented(directory(home / "b")))
    archive(old, TABLE)
    assert start([*documented(directory(home / "b"), replaces="default"), "-database", "shop"]).stop() == 0
    documented(directory(home / "b"))
    eventually(old.is_ready, within=60)


def test_old_container_keeps_its_data_if_the_storage_has_lost_it(start, documented, home):
    flags = documented(directory(home / "b"))
    old = start(flags)
    rows = archive(old, TABLE, [INSERT, "a"])
    for path in [*home.glob("b/*_db.sqlite"), *home.glob("b/history/*")]:
        if "handover" not in path.name:
            shutil.rmtree(path) if path.is_dir() else path.unlink()
    assert start(flags).stop() == 0
    eventually(old.is_ready, within=60)
    assert old.client.rows(SELECT) == rows
    rows = archive(old, [INSERT, "b"])
    assert restored(flags[1]) == rows


def test_held_container_refuses_an_archive_of_a_higher_level(start, make_node, documented, home):
    flags = documented(directory(home / "b"))
    old = start(flags)
    archive(old, TABLE)
    for own in flags, flags[:2]:
        code, log = make_node(*own, "-cluster-level-max", "8").fail_to_start()
        assert code == 1 and "the archive needs cluster level 9" in log
    archive(old, [INSERT, "a"])


def test_container_that_has_missed_the_handover_says_where_its_writes_are(start, documented, home):
    flags = documented(directory(home / "b"), history="1h")
    old = start(flags)
    archive(old, TABLE)
    old.client.must([INSERT, "a"])
    old.signal(signal.SIGSTOP)
    assert start(flags).client.rows(SELECT) == []
    old.signal(signal.SIGCONT)
    assert old.stop() == 1
    cluster = re.search(r"rqlite-history restore -cluster (\S+)", old.log())[1]
    assert restored(flags[1], "-cluster", cluster) == [[1, "a"]]


def test_stop_with_dead_letters_fails_and_names_their_folder(start, documented, home):
    node = start(documented(directory(home / "b")))
    node.client.queue([[INSERT, "a"]])
    assert node.stop() == 1
    assert f"the 1 dead letters of this node, so keep {node.data}/queue" in node.log()


def test_deployment_can_add_an_extension_and_with_inexact_change_it(start, make_node, documented, home):
    library = compile_library(ROOT / "tests/unit/fakes/extension.c", home / "rot13.so")
    flags = documented(directory(home / "b"))
    old = start(flags)
    archive(old, TABLE)
    assert "no such function" in old.client.execute(["INSERT INTO t(v) VALUES(1); SELECT rot13('a')"]).text
    new = start([*flags, "-extensions-path", library])
    archive(new, "UPDATE t SET v = 'a'")
    rows = archive(new, "UPDATE t SET v = rot13(v)")
    library.write_bytes(library.read_bytes() + b"another build")
    code, log = make_node(*flags, "-extensions-path", library).fail_to_start()
    assert code == 1 and "'inexact'" in log
    flags = documented(directory(home / "b"), inexact=True)
    assert start([*flags, "-extensions-path", library]).client.rows(SELECT) == rows == [[1, "n"]]


@pytest.mark.parametrize("kind", ["s3", "file"])
def test_staging_never_continues_the_backups_that_it_has_restored(kind, start, documented, request, home):
    place = request.getfixturevalue("s3").place() if kind == "s3" else directory(home / "b")
    flags = documented(place, handover=False, keep=1)
    production = start(flags)
    archive(production, TABLE, [INSERT, "a"])
    staging = start([*flags, "-database", "staging"])
    staging.client.must("DELETE FROM t")
    staging.await_log('the backups there are of the database "default"')
    rows = archive(production, [INSERT, "b"])
    assert restored(flags[1]) == rows


def test_restore_warns_of_archived_writes_that_a_recovery_has_left_out(make_member, documented, home):
    flags = documented(directory(home / "b"), handover=False)[2:]
    leader = make_member(*flags)
    leader.start()
    archive(leader, TABLE)
    survivor = make_member(*flags, "-raft-non-voter", first=leader)
    survivor.start()
    assert survivor.stop() == 0
    archive(leader, [INSERT, "late"])
    leader.kill()
    forget_to_join(survivor)
    survivor.flags = tuple(each for each in survivor.flags if each != "-raft-non-voter")
    put(survivor, peers(survivor))
    survivor.start()
    archive(survivor, [INSERT, "recovered"])
    assert "this restore lacks writes" in tool("restore", flags[1], home / "db").stderr


def test_jobs_move_to_the_new_container_with_all_their_rows(start, documented, home):
    job = {"name": "fill", "every": "1s", "repeat": True, "sql": "INSERT INTO t(v) VALUES(random())"}
    (home / "jobs.json").write_text(json.dumps([job]))
    flags = [*documented(directory(home / "b")), "-jobs", str(home / "jobs.json")]
    old = start(flags)
    old.client.must(TABLE)
    eventually(lambda: old.client.status("jobs.fill.rows"))
    new = start(flags)
    eventually(lambda: new.client.status("jobs.fill.rows"))
    eventually(lambda: "takes no more writes" in old.client.status("jobs.fill.error"))
    [of_old] = old.client.query([SELECT], level="none").results
    assert of_old["values"] == new.client.rows(SELECT)[:len(of_old["values"])]
    assert old.stop() == new.stop() == 0


def test_copied_settings_take_nothing_from_another_database(start, make_node, documented, home):
    flags = documented(directory(home / "b"))
    production = start([*flags, "-database", "shop"])
    rows = archive(production, TABLE, [INSERT, "a"])
    code, log = make_node(*flags, "-database", "staging").fail_to_start()
    assert code == 1 and 'the storage is that of "shop"' in log
    assert start(flags[:2]).client.rows(SELECT) == rows  # only -auto-restore
    archive(production, [INSERT, "b"])


def test_container_that_cannot_restore_takes_nothing_over(start, make_node, documented, home):
    subprocess.run(["age-keygen", "-o", home / "key"], check=True, capture_output=True)
    recipient = subprocess.check_output(["age-keygen", "-y", home / "key"], text=True).strip()
    flags = [*documented(directory(home / "b")), "-auto-backup-recipient", recipient]
    old = start(flags)
    archive(old, TABLE)
    [owner] = home.glob("b/history/*/owner")
    before = owner.read_text()
    code, log = make_node(*flags).fail_to_start()
    assert code == 1 and "-auto-backup-identity" in log
    assert owner.read_text() == before


def test_without_a_handover_the_writes_of_both_containers_stay(start, documented, home):
    flags = documented(directory(home / "b"), handover=False, keep=1)
    old = start(flags)
    archive(old, TABLE)
    new = start(flags)
    cluster = next(home.glob("b/history/*/base-*")).parent.name
    archive(old, [INSERT, "old"])
    archive(new, [INSERT, "new"])
    assert old.stop() == new.stop() == 0
    for _ in range(2):
        node = start(flags)
        assert node.client.column("SELECT v FROM t")[0] == "new"
        assert f"rqlite-history restore -cluster {cluster}" in node.log()
        node.client.must([INSERT, "later"])
        assert node.stop() == 0
    assert len(list(home.glob("b/*_db.sqlite"))) == 2
    assert restored(flags[1], "-cluster", cluster) == [[1, "old"]]


def test_without_a_handover_the_container_that_stays_keeps_its_archive(start, documented, home):
    flags = documented(directory(home / "b"), handover=False)
    first = start(flags)
    first.client.must(TABLE)
    assert first.stop() == 0
    staying, passing = start(flags), start(flags)
    for _ in range(2):
        for node in passing, staying:
            rows = archive(node, [INSERT, node.address])
    assert passing.stop() == staying.stop() == 0
    last = start(flags)
    assert last.client.rows(SELECT) == rows
    assert "two clusters have written" in last.log()


@pytest.mark.parametrize("handover", [False, True])
def test_old_data_directory_stores_no_backup(handover, start, documented, home):
    flags = documented(directory(home / "b"), handover=handover, keep=1)
    nodes = []
    for statement in TABLE, [INSERT, "a"], [INSERT, "b"]:
        nodes.append(start(flags))
        nodes[-1].client.must(statement)
        assert nodes[-1].stop() == 0
    backups = list(home.glob("b/*_db.sqlite"))
    nodes[1].launch()
    nodes[1].await_log("is of another cluster")
    nodes[1].kill()
    assert list(home.glob("b/*_db.sqlite")) == backups


def test_load_is_acknowledged_once_it_has_a_backup(start, documented, home):
    with closing(sqlite3.connect(home / "loaded")) as database:
        database.executescript(f"{TABLE}; INSERT INTO t(v) VALUES('loaded')")
    flags = documented(directory(home / "b"))
    node = start(flags)
    archive(node, TABLE, [INSERT, "before"])
    assert node.client.send("POST", "/db/load", (home / "loaded").read_bytes()).status == 200
    node.kill()
    assert restored(flags[1]) == [[1, "loaded"]]
    max(home.glob("b/*_db.sqlite")).unlink()  # as if the crash had come earlier
    node = start(documented(directory(home / "b"), handover=False))
    assert node.client.rows(SELECT) == [[1, "before"]]
    assert "a load replaced the database" in node.log()


def test_crash_during_the_first_backup_leaves_a_first_start(start, documented, home):
    flags = documented(directory(home / "b"))
    node = start(flags)
    archive(node, TABLE)
    node.kill()
    for backup in home.glob("b/*_db.sqlite"):
        backup.unlink()
    node = start(flags)
    node.client.must(TABLE, [INSERT, "a"])
    assert node.stop() == 0
    assert restored(flags[1]) == [[1, "a"]]


def test_unusable_storage_is_not_taken_for_an_empty_one(make_node, documented, s3, home):
    def exit_status(place):
        return in_environment(make_node(*documented(place, timeout="1s"))).fail_to_start()[0]

    assert exit_status(directory(home / "unmounted/b")) == 1
    assert exit_status(s3.place(bucket="missing")) == 1
    assert exit_status(s3.place(secret_access_key="wrong")) == 1
    s3.stop()
    assert exit_status(s3.place()) == 1


@pytest.mark.parametrize("has_backup", [False, True])
def test_stop_reports_writes_that_it_cannot_archive(has_backup, start, documented, s3):
    node = start(documented(s3.place(), stop_timeout="200ms"))
    if has_backup:
        archive(node, TABLE)
    s3.stop()
    node.client.must("CREATE TABLE late(a)")
    assert node.stop() == 1
    assert "the last writes are not archived" in node.log()


@pytest.mark.parametrize("order", ["leader", "together", "followers fail", "leader fails"])
def test_cluster_records_at_once_and_stops_in_any_order(order, make_member, documented, home):
    flags = documented(directory(home / "b"), history="1h")
    nodes = bootstrap([make_member(*flags) for _ in range(3)])
    leader = make_member.all.leader()
    leader.client.must(TABLE)
    assert "CREATE TABLE" in leader.client.send("GET", "/db/history").text
    if "fail" in order:
        eventually(lambda: any(node.client.status("auto_backups.history.last_index") for node in nodes),
                   within=60)
    index = leader.client.execute([[INSERT, "last"]], "raft_index").json["raft_index"]
    for node in nodes:
        eventually(lambda: node.client.status("store.raft.last_log_index") >= index)
    followers = [node for node in nodes if node is not leader]
    killed, stopped = {"leader": ([], [leader]), "together": ([], nodes),
                       "followers fail": (followers, [leader]), "leader fails": ([leader], followers)}[order]
    for node in killed:
        node.kill()
    for node in stopped:
        node.signal(signal.SIGTERM)
    assert {node.wait() for node in stopped} == {0}
    assert restored(flags[1]) == [[1, "last"]]


@pytest.mark.parametrize("late", [0, 1])
def test_two_members_stop_together_and_the_third_later(late, make_member, documented, home):
    flags = documented(directory(home / "b"))
    nodes = bootstrap([make_member(*flags) for _ in range(3)])
    leader = make_member.all.leader()
    rows = archive(leader, TABLE, [INSERT, "a"])
    followers = [node for node in nodes if node is not leader]
    last = followers.pop(late)
    eventually(lambda: last.client.query([SELECT], level="none").json["results"][0].get("values") == rows)
    for node in leader, *followers:
        node.signal(signal.SIGTERM)
    assert [node.wait() for node in (leader, *followers)] == [0, 0]
    assert last.stop() == 0
    assert restored(flags[1]) == rows


def test_member_that_stops_last_needs_no_leader(make_member, documented, home, request):
    flags = documented(directory(home / "b"), stop_timeout="3s")
    nodes = [make_member(*flags) for _ in range(3)]
    links = [SlowLink(node.raft_port) for node in nodes]
    for node, link in zip(nodes, links):
        request.addfinalizer(link.close)
        node.flags += ("-raft-adv-addr", link.address)
    bootstrap(nodes)
    first, *others = sorted(nodes, key=lambda node: node.client.status("store.raft.state") != "Leader")
    rows = archive(first, TABLE, [INSERT, "a"])
    index = first.client.status("store.raft.last_log_index")
    for node in others:
        eventually(lambda: node.client.status("store.raft.applied_index") == index)

    # The next leader fails after it has sent its first entry, and before it can commit it.
    for link in links:
        link.delay(0.2)
    first.kill()
    eventually(lambda: all(node.client.status("store.raft.last_log_index") > index for node in others),
               within=60)
    successor, last = sorted(others, key=lambda node: node.client.status("store.raft.state") != "Leader")
    successor.kill()
    eventually(lambda: not last.leader_address(), within=60)

    assert last.stop() == 0
    assert restored(flags[1]) == rows
