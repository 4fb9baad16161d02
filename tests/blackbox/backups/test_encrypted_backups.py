"""Encrypted backups, checked with the program age. With RQLITE_AT_SCALE=1, also one of 2 GB."""

import functools
import gzip
import hashlib
import json
import os
import subprocess
import time
from http.server import SimpleHTTPRequestHandler

import pytest

import sqlite_library  # noqa: F401  (before sqlite3)
import sqlite3
from age_keys import Key
from fakes.http_service import HttpService
from node import eventually, run
from storages import Gcs, counts, directory, in_environment, wait_for, wait_until_stored

pytestmark = pytest.mark.slow

CHUNK = 65536
SEALED_CHUNK = CHUNK + 16
FIRST_CHUNK = 168 + 16  # after a header with one recipient, and the salt
MARKER = "a secret that no storage may see"
TABLE = ("CREATE TABLE t(name, filler)", f"INSERT INTO t VALUES('{MARKER}', NULL)")
CHECKSUM_ONLY = "the checksum matches; a restore was not tried"


@pytest.fixture
def key(home):
    return Key(home / "key.txt")


@pytest.fixture
def other_key(home):
    return Key(home / "other.txt")


@pytest.fixture
def gcs(home):
    server = Gcs(home)
    yield server
    server.stop()


@pytest.fixture
def file_server(home):
    """Serves rq/db.sqlite for a restore. The server of S3 would keep it in memory."""
    server = HttpService(functools.partial(SimpleHTTPRequestHandler, directory=home))
    yield {"type": "s3", "sub": {"endpoint": f"http://{server.address}", "bucket": "rq", "path": "db.sqlite",
                                 "access_key_id": "key", "secret_access_key": "secret"}}
    server.close()


@pytest.fixture
def make(make_node):
    return lambda *flags: in_environment(make_node(*flags))


@pytest.fixture
def start(make):
    def start(*flags):
        node = make(*flags)
        node.start()
        return node

    return start


def database(size):
    """The file of a database with MARKER, of exactly this size."""
    made = sqlite3.connect(":memory:", isolation_level=None)
    made.execute("PRAGMA page_size=512")
    for statement in TABLE:
        made.execute(statement)
    while len(made.serialize()) < size:
        made.execute("INSERT INTO t VALUES(NULL, randomblob(20))")
    assert len(made.serialize()) == size
    return made.serialize()


def names(node):
    return node.client.column("SELECT name FROM t WHERE name NOT NULL")


def verification(node):
    return eventually(lambda: node.client.status("auto_backups.last_verification"), within=300)


def restart_with(node, *flags):
    node.flags = flags
    node.restart()


def test_age_opens_backups_of_sizes_around_a_chunk_with_each_key(start, backups, home, key, other_key):
    node = start(*backups.backup(directory(home / "place"), no_compress=True),
                 "-auto-backup-recipient", f"{key.public},{other_key.public}")
    for size in (CHUNK - 512, CHUNK, CHUNK + 512, 2 * CHUNK):
        content = database(size)
        assert node.client.send("POST", "/db/load", content).status == 200
        wait_until_stored(node)
        stored = (home / "place/db.sqlite").read_bytes()
        assert MARKER.encode() not in stored
        assert key.decrypt(stored)[100:] == other_key.decrypt(stored)[100:] == content[100:]
    about = json.loads((home / "place/METADATA.json").read_text())
    assert about["sha256"] == hashlib.sha256(stored).hexdigest()
    assert node.client.status("auto_backups.recipients") == f"{key.public},{other_key.public}"


@pytest.mark.parametrize("size", [CHUNK - 512, CHUNK, CHUNK + 512, 2 * CHUNK])
def test_restores_what_age_has_encrypted(start, backups, s3, key, other_key, size):
    s3.put("db.gz", other_key.encrypt(database(size), "-r", key.public))
    assert names(start(*backups.restore(s3.place()), *key.identity)) == [MARKER]


@pytest.mark.parametrize("kind", ["s3", "gcs"])
@pytest.mark.heavy
def test_backup_is_verified_restored_and_continued(start, backups, request, key, kind):
    place = request.getfixturevalue(kind).place()
    backup = (*backups.backup(place, verify="restore"), *key.recipient)
    node = start()
    node.client.must(*TABLE, "INSERT INTO t VALUES(NULL, randomblob(17000000))")  # S3 gets two parts
    restart_with(node, *backup)
    assert verification(node).startswith(CHECKSUM_ONLY)
    restart_with(node, *backup, *key.identity)
    assert verification(node) == "a restore works"
    assert counts(node)["num_uploads_ok"] == 0  # nothing has changed
    assert key.private not in node.log() + node.client.send("GET", "/status").text
    node.kill()

    # A cluster that has only the private key must not replace the backup by plain text.
    restored = start(*backups.restore(place), *backups.backup(place), *key.identity)
    assert names(restored) == [MARKER]
    eventually(lambda: "this node has no -auto-backup-recipient" in restored.log())
    os.remove(key.path)
    restart_with(restored, *restored.flags, *key.recipient)
    eventually(lambda: counts(restored)["num_uploads_ok"] == 1, within=120)


def test_encryption_is_switched_on_and_off_for_an_idle_database(start, backups, home, key, other_key):
    stored = home / "place/db.sqlite"
    rarely = backups.backup(directory(home / "place"), interval="24h")
    node = start(*rarely)
    node.client.must(*TABLE)
    wait_until_stored(node)
    for each in (key, other_key):
        restart_with(node, *rarely, *each.recipient)
        wait_for(node, "num_uploads_ok")
        assert MARKER.encode() in gzip.decompress(each.decrypt(stored.read_bytes()))

    restart_with(node, *backups.backup(directory(home / "place")))
    node.client.must("INSERT INTO t VALUES('later', NULL)")
    wait_for(node, "num_uploads_fail", count=2)
    assert "rqlite_backup_failing 1\n" in node.client.send("GET", "/metrics").text
    assert stored.read_bytes().startswith(b"age-encryption.org/v1\n")

    assert node.stop() == 1  # no backup has its last write
    node.flags = (*rarely, "-auto-backup-recipient", "none")
    node.start()
    wait_for(node, "num_uploads_ok")
    assert b"later" in gzip.decompress(stored.read_bytes())


def test_restore_fails_rather_than_take_an_older_backup_or_none(make, backups, s3, key, other_key):
    content = database(2 * CHUNK + 512)
    whole = key.encrypt(content)
    s3.put("20200101000000_db.gz", content)
    restore = backups.restore(s3.place(), time="latest", continue_on_failure=True)
    for newest, identity, error in [
        (whole, (), "set -auto-backup-identity"),
        (whole, other_key.identity, f"wrong key: the file is not encrypted to {other_key.public}"),
        (whole, ("-auto-backup-identity", key.path + ".missing"), "cannot use"),
        (whole[:FIRST_CHUNK + 2 * SEALED_CHUNK], key.identity, "the encrypted file is truncated"),
        (whole[:-1], key.identity, "the encrypted file is truncated or altered"),
        (whole[:999] + bytes([whole[999] ^ 1]) + whole[1000:], key.identity, "the encrypted file is altered"),
        (key.encrypt(content, "--armor"), key.identity, "ASCII-armored"),
    ]:
        s3.put("20210101000000_db.gz", newest)
        code, log = make(*restore, *identity).fail_to_start()
        assert code == 1 and error in log


def test_cluster_with_a_wrong_key_waits_for_the_right_one(make_member, backups, s3, key, other_key):
    s3.put("db.gz", key.encrypt(gzip.compress(database(1024))))
    node = in_environment(make_member("-bootstrap-expect", "1", *other_key.identity,
                                      *backups.restore(s3.place(), continue_on_failure=True)))
    node.flags += ("-join", node.raft_address)
    node.launch()
    eventually(lambda: f"not encrypted to {other_key.public}, trying again" in node.log())
    os.replace(key.path, other_key.path)
    eventually(node.is_ready, within=60)
    assert names(node) == [MARKER]


def test_wrong_flags_stop_the_start_and_show_no_private_key(backups, home, key, other_key):
    backup = backups.backup(directory(home / "place"), verify="restore")
    for flags, error in [
        (key.recipient, "-auto-backup-recipient requires -auto-backup"),
        (key.identity, "-auto-backup-identity requires -auto-backup or -auto-restore"),
        ((*backup, "-auto-backup-recipient", ""), "must not be empty"),
        ((*backup, "-auto-backup-recipient", key.public[:-1]), "key 1: it is mistyped"),
        ((*backup, "-auto-backup-recipient", key.private), "key 1: it is a private key"),
        ((*backup, "-auto-backup-identity", key.private), "not the private key itself"),
        ((*backup, *key.recipient, *other_key.recipient), "once, with commas between the keys"),
        ((*backup, *key.recipient, *other_key.identity), "wrong key: no private key in"),
    ]:
        done = run(*flags, home / "data")
        assert done.returncode == 1 and error in done.stderr
        assert key.private not in done.stderr + done.stdout


def test_load_boot_and_the_shell_say_how_to_decrypt(script, emptied, key, home):
    content = database(1024)
    for file in (key.encrypt(content), key.encrypt(content, "--armor"), key.encrypt(bytes(5 << 20))):
        for path in ("/db/load", "/boot"):
            reply = emptied.client.send("POST", path, file)
            assert reply.status == 400 and "age -d -i" in reply.text
        (home / "backup").write_bytes(file)
        for command in (".restore", ".boot"):
            done = script.run(f"{command} {home / 'backup'}\n")
            assert b"age -d -i" in done.stdout + done.stderr


@pytest.mark.skipif(not os.environ.get("RQLITE_AT_SCALE"), reason="RQLITE_AT_SCALE is not set")
def test_backup_of_2_gb_takes_little_memory(make, start, backups, home, file_server, key, other_key):
    """Takes minutes, and 12 GB of disk."""
    rows = 2000
    node = start()
    node.client.must(*TABLE)
    for _ in range(rows // 10):
        node.client.must("INSERT INTO t VALUES" + ", ".join(["(NULL, zeroblob(1000000))"] * 10))
    restart_with(node, *backups.backup(directory(home / "rq"), interval="1s", no_compress=True),
                 *key.recipient)
    before, began = node.peak_mebibytes(), time.monotonic()
    eventually(lambda: counts(node)["num_uploads_ok"], within=900, every=0.5)
    stored = home / "rq/db.sqlite"
    print(f"backup: {stored.stat().st_size} bytes, {time.monotonic() - began:.0f} s, "
          f"peak memory {before} MiB before, {node.peak_mebibytes()} MiB after")
    assert stored.stat().st_size > 2e9 and node.peak_mebibytes() < before + 50
    node.kill()

    subprocess.run(["age", "-d", "-i", key.path, "-o", home / "opened", stored], check=True)
    opened = sqlite3.connect(home / "opened")
    assert opened.execute("SELECT sum(length(filler)) FROM t").fetchone() == (rows * 1000000,)
    opened.close()
    os.remove(home / "opened")

    restore = backups.restore(file_server, timeout="15m")
    code, log = make(*restore, *other_key.identity).fail_to_start()
    assert code == 1 and "wrong key" in log
    restored = make(*restore, *key.identity)
    restored.launch()
    eventually(restored.is_ready, within=900, every=0.5)
    print(f"restore: peak memory {restored.peak_mebibytes()} MiB")
    assert restored.client.value("SELECT sum(length(filler)) FROM t") == rows * 1000000
    assert restored.peak_mebibytes() < 500
    restored.kill()

    os.truncate(stored, FIRST_CHUNK + 30000 * SEALED_CHUNK)
    cut = make(*restore, *key.identity)
    cut.launch()
    assert cut.wait(within=900) == 1 and "the encrypted file is truncated" in cut.log()
