"""Automatic backups against a real S3 server on this machine: with keys that lack permissions, with
outages, and with a second cluster on the same path, no good backup is replaced or deleted."""

import gzip
import sqlite3
import time
from contextlib import closing
from itertools import product

import pytest

from node import Node, eventually
from seaweedfs import KEYS, WEED, SeaweedFs
from storages import Backups, counts, in_environment, wait_until_stored

pytestmark = pytest.mark.skipif(not WEED, reason="WEED does not name the program of SeaweedFS")

KEEP = {"timestamp": True, "keep": 2}
MULTIPART_BYTES = 17 << 20


@pytest.fixture
def weed(home):
    server = SeaweedFs(home)
    try:
        server.start()
        yield server
    finally:
        server.kill()


@pytest.fixture
def start(home):
    """Starts a cluster of one node with automatic backups, or with a restore."""
    nodes, files = [], Backups(home)

    def start(place, flag="auto-backup", **settings):
        flags = files.write(flag, place, interval="1s", **settings)
        nodes.append(in_environment(Node(home / f"node{len(nodes)}", *flags)))
        nodes[-1].start()
        return nodes[-1]

    yield start
    for node in nodes:
        node.kill()
        print(node.whole_log()[-1500:])


def write(node, value):
    node.client.must("CREATE TABLE IF NOT EXISTS t(v)", f"INSERT INTO t VALUES({value})")


def store(node, *values):
    for value in values:
        write(node, value)
        wait_until_stored(node)


def values_in(content, home):
    (home / "copy").write_bytes(gzip.decompress(content))
    with closing(sqlite3.connect(home / "copy")) as database:
        assert database.execute("PRAGMA integrity_check").fetchall() == [("ok",)]
        return [value for value, in database.execute("SELECT v FROM t")]


def attempts(node):
    counted = counts(node)
    return counted["num_uploads_ok"] + counted["num_uploads_fail"]


def keep_writing(nodes, more_attempts):
    """Until each node has tried to store that many more backups."""
    wanted = [attempts(node) + more_attempts for node in nodes]

    def has_tried():
        for node in nodes:
            write(node, "'second'")
        return all(attempts(node) >= count for node, count in zip(nodes, wanted))

    eventually(has_tried, within=120, every=0.5)


def test_second_cluster_replaces_and_deletes_nothing(weed, start, home):
    cases = [(f"{slash}case{number}/db", key, settings, size) for number, (key, settings, (slash, size))
             in enumerate(product(KEYS, ({}, KEEP), (("", 1), ("/", 1), ("", MULTIPART_BYTES))))]
    firsts = [start(weed.place(path), **settings) for path, _, settings, _ in cases]
    for value in (1, 2):
        for node in firsts:
            write(node, value)
        for node in firsts:
            wait_until_stored(node)
        time.sleep(1)  # the next backup has another time stamp
    for node in firsts:
        assert node.stop() == 0
    good = {path: weed.backups(path) for path, *_ in cases}
    assert all(values_in(backups[max(backups)], home) == [1, 2] for backups in good.values())

    weed.kill()
    seconds = [start(weed.place(path, key), no_compress=True, **settings) for path, key, settings, _ in cases]
    for node, (*_, size) in zip(seconds, cases):
        write(node, f"zeroblob({size})")
    keep_writing(seconds, 1)
    weed.start()
    keep_writing(seconds, 4)
    for node in seconds:
        node.kill()

    for path, key, settings, _ in cases:
        now = weed.backups(path)
        assert good[path].items() <= now.items(), (path, key, settings)
        # Only a key that cannot see the other backups may store more than a side backup.
        regular = {name for name in now if "/cluster-" not in name}
        assert regular == good[path].keys() or (settings and key != "admin"), (path, key, settings)


@pytest.mark.parametrize("path", ["own/db", "/own/db"])
def test_backups_continue_after_an_outage_and_can_be_restored(weed, start, home, path):
    node = start(weed.place(path), verify="restore", **KEEP)
    store(node, 1, 2, 3)
    eventually(lambda: node.client.status("auto_backups.last_verification") == "a restore works")
    weed.kill()
    write(node, 4)
    eventually(lambda: counts(node)["num_uploads_fail"], within=60)
    weed.start()
    wait_until_stored(node)
    eventually(lambda: len(weed.names(path)) == 2, every=0.1)
    assert node.stop() == 0
    backups = weed.backups(path)
    assert values_in(backups[max(backups)], home) == [1, 2, 3, 4]
    assert values_in(backups[min(backups)], home)[:3] == [1, 2, 3]

    restored = start(weed.place(path), "auto-restore", **KEEP)
    [result] = restored.client.send("GET", "/db/query?q=SELECT+sum(v)+FROM+t").json["results"]
    assert result["values"] == [[10]]
