"""Clusters that begin with a backup: none takes requests before it has its data."""

import pytest

import sqlite_library  # noqa: F401  (before sqlite3)
import sqlite3
from members import bootstrap
from node import eventually, launch
from storages import counts, in_environment, wait_until_stored

AWAITS = "the cluster awaits the backup that it begins with"


def database(name, mebibytes=0):
    """The file of a database with this row."""
    made = sqlite3.connect(":memory:")
    made.execute("CREATE TABLE precious(name, filler)")
    made.execute("INSERT INTO precious VALUES(?, NULL)", [name])
    made.executemany("INSERT INTO precious VALUES('', randomblob(1048576))", [()] * mebibytes)
    made.commit()
    return made.serialize()


def names(node):
    return node.client.column("SELECT name FROM precious WHERE name > ''")


@pytest.fixture
def lone(make_member, s3, backups):
    """Launches a founder whose backup is not in the storage."""
    def start(**settings):
        node = in_environment(make_member("-bootstrap-expect", "1",
                                          *backups.restore(s3.place(), **settings)))
        node.flags += ("-join", node.raft_address)
        node.launch()
        return node

    return start


def readiness(node):
    try:
        return node.client.send("GET", "/readyz").text
    except OSError:
        return ""


@pytest.mark.quick
def test_cluster_refuses_requests_until_backup_is_restored(lone, s3):
    node = lone()
    eventually(lambda: AWAITS in readiness(node) and "the server answered 404" in readiness(node))
    assert AWAITS in node.client.execute(["CREATE TABLE precious(name, filler)"]).json["error"]
    assert AWAITS in node.client.query(["SELECT 1"], level="none").json["error"]
    assert node.client.send("GET", "/db/backup").status == 503
    assert node.client.send("GET", "/db/backup?fmt=sql&noleader").status == 503

    node.kill()
    node.launch()
    eventually(lambda: AWAITS in readiness(node))
    queued = node.client.queue(["INSERT INTO precious(name) VALUES('later')"])
    assert queued.status == 200
    s3.put("db.gz", database("from the backup"))
    eventually(node.is_ready)
    eventually(lambda: names(node) == ["from the backup", "later"])


@pytest.mark.quick
def test_client_may_load_a_database_instead_of_the_backup(lone):
    node = lone()
    eventually(lambda: AWAITS in readiness(node))
    assert AWAITS in node.client.send("POST", "/db/load", "CREATE TABLE foo(id)").text
    assert node.client.send("POST", "/db/load", database("loaded")).status == 200
    eventually(node.is_ready)
    assert names(node) == ["loaded"]


def test_cluster_begins_empty_after_failed_download_if_configured(lone):
    node = lone(continue_on_failure=True)
    eventually(lambda: AWAITS in readiness(node))
    eventually(node.is_ready)
    eventually(lambda: "the cluster begins with an empty database" in node.log())
    node.client.must("CREATE TABLE precious(name)")


@pytest.mark.heavy
def test_members_that_join_during_a_restore_get_the_backup(make_member, s3, backups):
    s3.put("db.gz", database("from the backup", mebibytes=30))
    place = s3.place()
    first = in_environment(make_member(*backups.restore(place), *backups.backup(place)))
    nodes = [first, *(make_member(first=first) for _ in range(2))]
    launch(nodes)
    for node in nodes:
        eventually(node.is_ready, within=60)
        eventually(lambda: names(node) == ["from the backup"])
    # The automatic backup that follows the first write still has everything.
    first.client.must("CREATE TABLE another(name)")
    wait_until_stored(first)
    other = in_environment(make_member(*backups.restore(place)))
    other.start()
    assert names(other) == ["from the backup"]


@pytest.mark.quick
def test_removed_member_joins_again_without_the_backup(make_member, s3, backups):
    s3.put("db.gz", database("from the backup"))
    flags = backups.restore(s3.place())
    bootstrap([in_environment(make_member(*flags)) for _ in range(3)], within=30)
    s3.stop()
    removed = make_member.all.followers()[0]
    name = removed.flags[removed.flags.index("-node-id") + 1]
    leader = make_member.all.leader()
    assert leader.client.send("DELETE", "/remove", {"id": name}).status == 200
    assert removed.stop() == 0
    removed.start()
    assert names(removed) == ["from the backup"]
    assert counts(removed, "downloader")["num_downloads_fail"] == 0


@pytest.mark.fast_elections
def test_leader_without_the_backup_hands_over_to_a_member_that_has_it(make_member, s3, backups):
    sound = database("from the backup")
    s3.put("db.gz", sound[:4096] + bytes(len(sound) - 4096))  # only the header is sound
    first = in_environment(make_member(*backups.restore(s3.place())))
    others = [make_member(first=first) for _ in range(2)]
    launch([first, *others])
    eventually(lambda: "failed to auto-restore" in readiness(first), within=30)
    for node in others:
        eventually(lambda: "successfully joined cluster" in node.log(), within=30)
    first.kill()
    eventually(lambda: any("hands over to a member" in readiness(node) for node in others))
    s3.put("db.gz", sound)
    first.launch()
    for node in (first, *others):
        eventually(node.is_ready, within=30)
        eventually(lambda: names(node) == ["from the backup"])
    assert any("leads, because it has the backup" in node.log() for node in others)
