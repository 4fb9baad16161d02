"""Backups that the leader makes by itself, and clusters that begin with one."""

import gzip
import json
import os
import re
import shutil
import signal
import ssl
import time
from contextlib import closing
from datetime import UTC, datetime, timedelta

import pytest

import sqlite_library  # noqa: F401  (before sqlite3)
import sqlite3
from certificates import Authority
from fakes.http_service import HttpService, QuietHandler
from members import Nodes, bootstrap
from node import eventually, free_ports
from recovery import peers, put, stop_all
from storages import KEYS, Gcs, counts, directory, in_environment, wait_for, wait_until_stored

TABLE = "CREATE TABLE foo(id INTEGER PRIMARY KEY, name TEXT)"


@pytest.fixture
def gcs(home):
    server = Gcs(home)
    yield server
    server.stop()


@pytest.fixture
def start(make_node):
    def start(*flags, **variables):
        node = in_environment(make_node(*flags), **variables)
        node.start()
        return node

    return start


def names_in(content):
    database = sqlite3.connect(":memory:")
    database.deserialize(content)
    database.execute("PRAGMA journal_mode=OFF")
    return [row[0] for row in database.execute("SELECT name FROM foo ORDER BY id")]


def plain(content):
    """A backup has the header of a database in WAL mode, which one in memory cannot have."""
    return content[:18] + b"\x01\x01" + content[20:]


# Directories.

@pytest.mark.quick
def test_backup_to_directory_follows_changes(start, backups, home):
    node = start(*backups.backup(directory(home / "place")))
    place = home / "place"
    eventually(lambda: node.client.status("auto_backups"))  # shortly after the node is ready
    assert node.client.status("auto_backups") == {
        "last_index": "0", "last_upload_duration": "0s", "last_upload_time": "0001-01-01T00:00:00Z",
        "upload_destination": f"dir:{place}, file:db.sqlite", "upload_interval": "50ms"}
    wait_for(node, "num_uploads_skipped", count=2)
    assert not (place / "db.sqlite").exists()  # nothing was ever written

    node.client.must(TABLE, "INSERT INTO foo(name) VALUES('fiona')")
    wait_until_stored(node)
    assert names_in(plain(gzip.decompress((place / "db.sqlite").read_bytes()))) == ["fiona"]
    assert (place / "db.sqlite").stat().st_mode & 0o777 == 0o600
    about = json.loads((place / "METADATA.json").read_text())
    assert about["id"] == node.client.status("auto_backups.last_index")
    assert about["name"] == str(place / "db.sqlite")
    node.await_log("stored the daily copy daily-1_db.sqlite")
    assert sorted(os.listdir(place)) == [
        ".daily-1_db.sqlite.json", ".db.sqlite.json", "METADATA.json", "daily-1_db.sqlite", "db.sqlite"]
    assert json.loads((place / "METADATA.json").read_text()) == about
    assert re.fullmatch(r"20\d\d-\d\d-\d\dT\d\d:\d\d:\d\dZ",
                        node.client.status("auto_backups.last_upload_time"))
    assert "rqlite_backups_total 1\n" in node.client.send("GET", "/metrics").text
    uploader = counts(node)
    assert uploader["num_uploads_ok"] == 1
    assert uploader["total_upload_bytes"] == (place / "db.sqlite").stat().st_size
    done = f"completed auto upload of {uploader['last_upload_bytes']} B to dir:{place}"
    eventually(lambda: done in node.log())


def test_backup_from_before_a_mistake_outlasts_the_next_one(start, backups, home):
    place = directory(home / "place")
    node = start(*backups.backup(place))
    node.client.must(f"{TABLE}; INSERT INTO foo(name) VALUES('fiona')")
    node.await_log("stored the daily copy")
    before = datetime.now(UTC).strftime("%Y-%m-%dT%H:%M:%S.%fZ")
    node.client.must("DROP TABLE foo")
    wait_until_stored(node)
    node.stop()

    restored = start(*backups.restore(place, time=before))
    assert restored.client.column("SELECT name FROM foo") == ["fiona"]


def test_keep_deletes_no_sound_backup_for_damaged_ones(start, backups, home):
    place = home / "place"
    node = start(*backups.backup(directory(place), timestamp=True, keep={"last": 1}, no_compress=True))
    node.client.must("CREATE TABLE old AS SELECT value FROM generate_series(1, 20000)", TABLE)
    wait_until_stored(node)
    node.stop()
    sound = max(place.glob("2*_db.sqlite"))
    content = sound.read_bytes()
    # A later backup of the same second would have the same name.
    eventually(lambda: time.strftime("%Y%m%d%H%M%S", time.gmtime()) > sound.name)
    file = node.data / "db.sqlite"
    before = file.stat()
    with file.open("r+b") as database:
        os.pwrite(database.fileno(), b"\xff" * 512, 10 * 4096)
    os.utime(file, ns=(before.st_atime_ns, before.st_mtime_ns))

    node.start()
    node.client.must("INSERT INTO foo(name) VALUES('fiona')")
    eventually(lambda: "the database is corrupt" in node.log())
    assert "rqlite_backup_unusable 1\n" in node.client.send("GET", "/metrics").text
    assert sound.read_bytes() == content


def test_restart_finds_stored_backup_and_other_cluster_does_not_replace_it(start, backups, home):
    place = directory(home / "place")
    node = start(*backups.backup(place, no_compress=True, vacuum=True))
    node.client.must(TABLE, "INSERT INTO foo(name) VALUES('first')")
    wait_until_stored(node)
    assert names_in((home / "place/db.sqlite").read_bytes()) == ["first"]
    for _ in range(3):
        node.restart()
        wait_for(node, "num_uploads_skipped_id", count=2)
        assert counts(node)["num_uploads_ok"] == 0

    # As a node with a wrong data directory does.
    node.kill()
    other = start(*backups.backup(place, no_compress=True, vacuum=True))
    other.client.must(TABLE, "INSERT INTO foo(name) VALUES('second')")
    wait_for(other, "num_uploads_fail", count=2)
    assert names_in((home / "place/db.sqlite").read_bytes()) == ["first"]
    assert "rqlite_backup_failing 1\n" in other.client.send("GET", "/metrics").text
    cluster = json.loads((home / "place/METADATA.json").read_text())["cluster"]
    hint = f'set "replaces": "{cluster}" in the file of -auto-backup'
    eventually(lambda: hint in other.log())

    other.kill()
    allowed = start(*backups.backup(place, no_compress=True, vacuum=True, replaces=cluster))
    allowed.client.must(TABLE, "INSERT INTO foo(name) VALUES('third')")
    wait_until_stored(allowed)
    assert names_in((home / "place/db.sqlite").read_bytes()) == ["third"]


@pytest.mark.parametrize("settings", [{}, {"timestamp": True}, {"timestamp": True, "history": "1s"}], ids=str)
@pytest.mark.parametrize("kind", ["directory", "s3"])
def test_cluster_that_loaded_a_backup_stores_beside_it(start, make_node, backups, home, request, kind,
                                                       settings):
    def named(name):
        if kind == "directory":
            return directory(home / "place", name)
        return request.getfixturevalue(kind).place(name)

    old = start(*backups.backup(named("db"), **settings))
    old.client.must(TABLE, "INSERT INTO foo(name) VALUES('old')")
    wait_until_stored(old)
    content = old.client.send("GET", "/db/backup").body
    assert old.stop() == 0
    new = start(*backups.backup(named("db"), **settings))
    assert new.client.send("POST", "/db/load", content).status == 200
    new.client.must("INSERT INTO foo(name) VALUES('new')")
    wait_for(new, "num_uploads_fail", count=counts(new)["num_uploads_fail"] + 4)
    advice = re.compile(r'"replaces": "(\S+)".* side backup (\S+)$', re.M)
    cluster, side = eventually(lambda: advice.search(new.log())).groups()
    assert "rqlite_backup_failing 1\n" in new.client.send("GET", "/metrics").text
    new.kill()

    careless = backups.restore(named("db"), continue_on_failure=True, continue_if_missing=True)
    code, log = in_environment(make_node(*careless)).fail_to_start()
    assert code == 1 and f"move or delete {side}" in log
    assert start(*backups.restore(named(side))).client.column("SELECT name FROM foo") == ["old", "new"]

    new.flags = backups.backup(named("db"), replaces=cluster, **settings)
    new.start()
    wait_until_stored(new)
    assert start(*careless).client.column("SELECT name FROM foo") == ["old", "new"]


@pytest.mark.parametrize("kind", ["directory", "s3", "gcs"])
def test_restarts_do_not_postpone_a_backup(start, backups, home, request, kind):
    def newest():
        return node.client.status("auto_backups.newest_backup_time")

    place = directory(home / "place") if kind == "directory" else request.getfixturevalue(kind).place()
    node = start(*backups.backup(place, interval="24h", backup_at_stop=False))
    node.client.must(TABLE)
    wait_until_stored(node)
    stored = datetime.fromisoformat(newest())
    node.client.must("INSERT INTO foo(name) VALUES('not due yet')")
    node.restart()
    assert abs(datetime.fromisoformat(eventually(newest)) - stored) < timedelta(seconds=10)
    assert counts(node)["num_uploads_ok"] == 0
    assert "rqlite_backup_overdue_seconds 0\n" in node.client.send("GET", "/metrics").text


def test_overdue_backup_is_reported_and_starts_at_once(start, backups, home):
    def overdue():
        metrics = node.client.send("GET", "/metrics").text
        found = re.search(r"^rqlite_backup_overdue_seconds (\S+)", metrics, re.M)
        return float(found[1]) if found else 0

    node = start(*backups.backup(directory(home / "place"), interval="24h", backup_at_stop=False))
    node.client.must(TABLE)
    wait_until_stored(node)
    node.client.must("INSERT INTO foo(name) VALUES('fiona')")
    assert node.stop() == 0
    about = json.loads((home / "place/METADATA.json").read_text())
    about["timestamp"] -= 26 * 3600 * 1000
    (home / "place/METADATA.json").write_text(json.dumps(about))
    obstacle = home / "place/.db.sqlite.json.new"  # the upload cannot describe its backup
    obstacle.mkdir()
    node.start()
    assert 7200 <= eventually(overdue) < 7500
    assert node.stop() == 0  # first, or this process may still finish the upload
    obstacle.rmdir()
    node.start()
    wait_until_stored(node)
    assert overdue() == 0


def test_old_data_directory_never_replaces_the_backup(start, backups, home):
    def insert(count):
        for _ in range(count):
            node.client.must("INSERT INTO foo(name) VALUES('fiona')")

    node = start(*backups.backup(directory(home / "place")))
    node.client.must(TABLE)
    assert node.stop() == 0
    shutil.copytree(node.data, home / "old")
    node.start()
    insert(20)
    wait_until_stored(node)
    assert node.stop() == 0
    good = (home / "place/db.sqlite").read_bytes()
    shutil.rmtree(node.data)
    (home / "old").rename(node.data)
    for _ in range(2):
        node.start()
        insert(30)
        wait_for(node, "num_uploads_fail", count=counts(node)["num_uploads_fail"] + 2)
        assert node.stop() == 1
    assert (home / "place/db.sqlite").read_bytes() == good


def test_keep_deletes_only_backups_of_its_own_cluster(start, backups, home):
    def run(rows, **settings):
        node = start(*backups.backup(directory(home / "place"), timestamp=True, keep=1, **settings))
        node.client.must(TABLE)
        while node.log().count("deleted the old backup") < rows:
            node.client.must("INSERT INTO foo(name) VALUES('more')")
            wait_until_stored(node)
        assert node.stop() == 0
        return set(home.glob("place/2*_db.sqlite"))

    [first] = run(1)
    content = first.read_bytes()
    eventually(lambda: time.strftime("%Y%m%d%H%M%S", time.gmtime()) > first.name[:14])
    both = run(2, replaces=json.loads((home / "place/METADATA.json").read_text())["cluster"])
    assert len(both) == 2 and first.read_bytes() == content


def test_restored_cluster_replaces_the_backup_that_it_began_with(start, s3, backups):
    flags = backups.backup(s3.place())
    old = start(*flags)
    old.client.must(TABLE, "INSERT INTO foo(name) VALUES('precious')")
    wait_until_stored(old)
    old.kill()
    new = start(*flags, *backups.restore(s3.place()))
    wait_until_stored(new)
    new.restart()
    new.client.must("INSERT INTO foo(name) VALUES('more')")
    wait_until_stored(new)
    # The old cluster is alive after all.
    old.start()
    old.client.must("INSERT INTO foo(name) VALUES('late')")
    side = eventually(lambda: re.search(r"is in the side backup (\S+)$", old.log(), re.M))[1]
    assert names_in(plain(gzip.decompress(s3.get("db.gz")))) == ["precious", "more"]
    assert names_in(plain(gzip.decompress(s3.get(side)))) == ["precious", "late"]


def test_recovered_cluster_continues_its_backups(make_member, backups, home):
    survivor = make_member(*backups.backup(directory(home / "place")))
    survivor.start()
    lost = make_member(first=survivor)
    lost.start()
    survivor.client.must(TABLE)
    wait_until_stored(survivor)
    stop_all([survivor, lost])
    put(survivor, peers(survivor))
    survivor.start()
    survivor.await_log("node recovered successfully")
    survivor.client.must("INSERT INTO foo(name) VALUES('recovered')")
    wait_until_stored(survivor)


def test_deleted_backup_of_an_idle_database_is_made_again(start, backups, home):
    node = start(*backups.backup(directory(home / "place")))
    node.client.must(TABLE)
    wait_until_stored(node)
    (home / "place/db.sqlite").unlink()
    eventually((home / "place/db.sqlite").exists)
    eventually(lambda: counts(node)["num_uploads_ok"] == 2)


def test_verification_reports_whether_restore_works(start, backups, home):
    node = start(*backups.backup(directory(home / "place"), verify="restore", no_compress=True))
    node.client.must(TABLE, "INSERT INTO foo(name) VALUES(zeroblob(400000))")
    eventually(lambda: "a restore works" in node.log())
    assert node.client.status("auto_backups.last_verification") == "a restore works"
    assert "rqlite_backup_unusable 0\n" in node.client.send("GET", "/metrics").text
    wait_until_stored(node)
    node.kill()
    # In the middle, where no fingerprint sees it.
    content = (home / "place/db.sqlite").read_bytes()
    (home / "place/db.sqlite").write_bytes(content[:100000] + bytes(100000) + content[200000:])
    node.start()
    eventually(lambda: node.client.status("auto_backups.last_verification"))
    assert "invalid SQLite data" in node.client.status("auto_backups.last_verification")
    assert "rqlite_backup_unusable 1\n" in node.client.send("GET", "/metrics").text


def test_missing_directory_stops_only_the_backups(start, backups, home):
    node = start(*backups.backup(directory(home / "disk/backups")))
    node.client.must(TABLE)
    wait_for(node, "num_uploads_fail")
    eventually(lambda: f"the directory {home}/disk is missing: is its disk mounted?" in node.log())
    assert not (home / "disk").exists()
    (home / "disk").mkdir()
    wait_until_stored(node)


def test_missing_credentials_are_fatal(make_node, gcs, backups, home):
    place = gcs.place()
    place["sub"]["credentials_path"] = str(home / "none.json")
    code, log = in_environment(make_node(*backups.backup(place))).fail_to_start()
    assert code == 1 and f"credentials_path: open {home}/none.json: no such file" in log


# S3.

def test_restart_finds_last_timestamped_backup(start, s3, backups):
    node = start(*backups.backup(s3.place("dir/db.gz"), timestamp=True, keep=2, interval="200ms"))
    node.client.must(TABLE)
    wait_until_stored(node)
    for _ in range(3):
        node.restart()
        wait_for(node, "num_uploads_skipped_id", count=1)
        assert counts(node)["num_uploads_ok"] == 0


def test_s3_keeps_latest_backups_and_each_can_be_restored(make_member, s3, backups):
    place = s3.place("dir/db.gz")
    first = in_environment(make_member(*backups.backup(place, timestamp=True, keep=2,
                                                       interval="1s")))
    first.start()
    first.client.must(TABLE)
    # Two backups of the same second have the same name, so the third may not be enough.
    deleted = re.compile(r"deleted the old backup dir/\d{14}_db.gz")
    names = []
    while not deleted.search(first.log()):
        assert len(names) < 10
        names.append(str(len(names)))
        first.client.must(f"INSERT INTO foo(name) VALUES('{names[-1]}')")
        wait_until_stored(first)
    first.kill()

    # Three new nodes, each of which has the flag.
    flags = backups.restore(place, timestamp=True)
    nodes = bootstrap([in_environment(make_member(*flags)) for _ in range(3)], within=30)
    assert nodes[0].client.column("SELECT name FROM foo") == names

    def sum_of(name):
        return sum(counts(node, "store")[name] for node in nodes)

    # Nodes may be ready before they have ended their search for others.
    eventually(lambda: sum_of("num_auto_restores_skipped") == 2)
    assert sum_of("num_auto_restores") == 1
    eventually(lambda: not any((node.data / "restore").exists() for node in nodes))


@pytest.mark.heavy
def test_s3_upload_of_large_database_is_multipart(start, s3, backups):
    node = start(*backups.backup(s3.place("large"), no_compress=True, verify="restore"))
    node.client.must("CREATE TABLE foo(name)", "INSERT INTO foo VALUES(zeroblob(20000000))")
    wait_until_stored(node)
    eventually(lambda: "a restore works" in node.log())
    other = start(*backups.restore(s3.place("large")))
    assert other.client.value("SELECT length(name) FROM foo") == 20000000
    eventually(lambda: "node auto-restored successfully from" in other.log())
    other.restart()
    eventually(lambda: "auto-restore requested, but data already exists in" in other.log())


@pytest.mark.parametrize("place, error", [
    ("damaged/db", "the server answered 400: BadDigest"),
    ("broken/db", ""),
])
def test_failed_s3_upload_logs_reason(start, s3, backups, place, error):
    node = start(*backups.backup(s3.place(place)))
    node.client.must(TABLE)
    wait_for(node, "num_uploads_fail")
    eventually(lambda: f"failed to upload to http://{s3.address}/rq/{place}: {error}" in node.log())
    assert counts(node)["num_uploads_ok"] == 0
    assert "rqlite_backup_failing 1\n" in node.client.send("GET", "/metrics").text


@pytest.mark.parametrize("variable, trusts", [
    ("AWS_CA_BUNDLE", True), ("SSL_CERT_FILE", True), ("ANOTHER_VARIABLE", False)])
def test_storage_may_have_certificate_of_private_authority(start, backups, home, variable, trusts):
    class Handler(QuietHandler):
        def do_HEAD(self):
            self.send_error(418)

        do_GET = do_HEAD

    authority = Authority(home, "company")
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(*authority.issue("s3"))
    with closing(HttpService(Handler, tls=tls)) as storage:
        place = {"type": "s3", "sub": {"endpoint": f"https://{storage.address}", "bucket": "rq", "path": "db",
                                       "access_key_id": "key", "secret_access_key": "secret"}}
        restore = backups.restore(place, continue_on_failure=True, timeout="2s")
        node = start(*backups.backup(place), *restore, **{variable: authority.certificate})
        assert ("the server answered 418" in node.log()) == trusts, "the restore"
        if trusts:
            node.client.must(TABLE)
            eventually(lambda: re.search("failed to upload .* the server answered 418", node.log()))


@pytest.mark.fast_elections
def test_leader_suspended_during_upload_does_not_replace_newer_backup(make_member, s3, backups):
    flags = backups.backup(s3.place("held/db"))
    first = in_environment(make_member(*flags))
    first.start()
    for _ in range(2):
        in_environment(make_member(*flags, first=first)).start()
    make_member.all.leader().client.must(TABLE)
    eventually(lambda: "held" in s3.log())
    asleep = make_member.all.leader()
    asleep.signal(signal.SIGSTOP)
    leader = Nodes(node for node in make_member.all if node is not asleep).leader()
    leader.client.must("INSERT INTO foo(name) VALUES('newer')")
    wait_until_stored(leader)
    asleep.signal(signal.SIGCONT)
    eventually(lambda: "another node has stored a backup there meanwhile" in asleep.log())
    restored = in_environment(make_member(*backups.restore(s3.place("held/db"))))
    restored.start()
    assert restored.client.column("SELECT name FROM foo") == ["newer"]


def test_backup_and_restore_retry_when_storage_is_busy(start, s3, backups):
    node = start(*backups.backup(s3.place("busy/db")))
    node.client.must(TABLE, "INSERT INTO foo(name) VALUES('fiona')")
    wait_until_stored(node)
    assert counts(node)["num_uploads_fail"] == 0
    other = start(*backups.restore(s3.place("busy/db"), continue_on_failure=True))
    assert other.client.column("SELECT name FROM foo") == ["fiona"]


@pytest.mark.quick
@pytest.mark.parametrize("settings, status", [({"backup_at_stop": False}, 0), ({"stop_timeout": "200ms"}, 1)])
def test_stop_does_not_wait_for_stalled_upload(start, s3, backups, settings, status):
    node = start(*backups.backup(s3.place("stalled/db"), **settings))
    node.client.must(TABLE)
    eventually(lambda: "stalled" in s3.log())
    assert node.stop() == status  # the upload would wait for two minutes
    node.await_log("upload service shutting down")


@pytest.mark.quick
def test_expired_credentials_are_replaced_at_the_next_check(start, s3, backups, home):
    shared = home / "credentials"
    text = "[default]\naws_access_key_id = key\naws_secret_access_key = secret\n"
    shared.write_text(text + "aws_session_token = expired\n")
    node = start(*backups.backup(s3.place(access_key_id="", secret_access_key="")),
                 AWS_SHARED_CREDENTIALS_FILE=shared)
    node.client.must(TABLE)
    wait_for(node, "num_uploads_fail")
    eventually(lambda: "ExpiredToken: The provided token has expired." in node.log())
    shared.write_text(text)
    wait_until_stored(node)


def test_upload_to_unreachable_storage_fails(start, backups):
    [port] = free_ports(1)
    nowhere = {"type": "s3", "sub": {"endpoint": f"http://127.0.0.1:{port}", "bucket": "b",
                                     "path": "p"}}
    node = start(*backups.backup(nowhere), **KEYS)
    node.client.must(TABLE)
    wait_for(node, "num_uploads_fail")
    eventually(lambda: "Connection refused" in node.log())


# Google Cloud Storage.

@pytest.mark.heavy
def test_gcs_backup_is_stored_expired_and_restored(start, gcs, backups):
    node = start(*backups.backup(gcs.place("dir/db"), timestamp=True, keep=1, interval="1s"))
    node.client.must(TABLE)
    wait_until_stored(node)
    node.client.must("INSERT INTO foo(name) VALUES('fiona')")
    wait_until_stored(node)
    other = start(*backups.restore(gcs.place("dir/db"), time="latest"))
    assert other.client.column("SELECT name FROM foo") == ["fiona"]
    # The first two have the same name if they were stored within one second.
    node.client.must("INSERT INTO foo(name) VALUES('third')")
    eventually(lambda: "deleted the old backup dir/20" in node.log())


# What ends a start.

@pytest.mark.quick
def test_invalid_backup_configuration_is_fatal(make_node, backups, home):
    def last_line(*flags):
        node = in_environment(make_node(*flags))
        code, log = node.fail_to_start()
        assert code == 1
        assert not (node.data / "db.sqlite").exists(), "it exits before it bootstraps a cluster"
        return log.splitlines()[-1].partition(" ")[2].partition(" ")[2].partition(" ")[2]

    assert last_line("-auto-backup", "/nonexistent") == (
        "failed to start auto-backups: failed to read auto-backup file: "
        "open /nonexistent: no such file or directory")
    for place, why in (({"type": "ftp", "sub": {}}, "unsupported storage type: type must be s3, gcs or file"),
                       (directory(home / "$NO_SUCH"), "the environment variable NO_SUCH is not set")):
        flags = backups.backup(place)
        assert last_line(*flags) == (
            f"failed to start auto-backups: failed to parse auto-backup file: {flags[1]}: {why}")
    (home / "empty").write_text("\n")
    assert last_line("-auto-backup", home / "empty") == (
        f"failed to start auto-backups: failed to parse auto-backup file: {home}/empty is empty")
    assert last_line("-auto-restore", "/nonexistent") == (
        "failed to download auto-restore file: failed to read auto-restore file: "
        "open /nonexistent: no such file or directory")


@pytest.mark.quick
def test_failed_restore_download_is_fatal_unless_configured_otherwise(make_node, start, s3, backups):
    node = in_environment(make_node(*backups.restore(s3.place("none"))))
    code, log = node.fail_to_start()
    assert code == 1
    assert ("failed to download auto-restore file: failed to download auto-restore file: failed to "
            f"download from http://{s3.address}/rq/none: the server answered 404") in log
    node = start(*backups.restore(s3.place("none"), continue_on_failure=True))
    node.await_log(", continuing with node startup anyway")
    assert counts(node, "downloader")["num_downloads_fail"] == 1


@pytest.mark.quick
def test_restore_of_file_that_is_no_database_is_fatal(make_node, s3, backups):
    s3.put("text", b"CREATE TABLE foo(id)")
    node = in_environment(make_node(*backups.restore(s3.place("text"))))
    code, log = node.fail_to_start()
    assert code == 1
    assert log.endswith("failed to preload auto-restore data: file "
                        f"{node.data}/restore/backup.sqlite is not a valid SQLite file\n")
