"""A client that writes alone gets a thread that stores and applies its writes, too."""

import concurrent.futures
import contextlib
import http.client
import itertools
import pathlib
import sqlite3

import pytest

from disk import HangingDisk, unmount
from members import INSERT, TABLE
from node import eventually


def write_alone(node, numbers):
    """Inserts numbers until that thread writes to files."""
    status, = [task / "io" for task in pathlib.Path(f"/proc/{node.process.pid}/task").iterdir()
               if task_name(task) == "http-solo"]

    def has_written():
        node.client.must([INSERT, next(numbers)])
        return written(status) > 4096  # about 20 entries of the log; the end of the WAL is in memory

    # That takes a series of quick syncs, for which a busy machine needs many attempts.
    eventually(has_written, within=90, every=0)


def open_two_readers(node):
    """A frozen disk opens no file, and the node may be using one connection itself at that moment."""
    slow = "WITH i(n) AS (VALUES (1) UNION ALL SELECT n + 1 FROM i LIMIT 300000) SELECT count(*) FROM i"

    def has_two():
        with concurrent.futures.ThreadPoolExecutor() as pool:
            list(pool.map(lambda client: client.value(slow), [node.new_client(), node.new_client()]))
        return node.client.status("store.sqlite3.conn_pool_stats.ro.open_connections") >= 2

    eventually(has_two, within=60)


def task_name(task):
    with contextlib.suppress(OSError):
        return (task / "comm").read_text().strip()


def written(status):
    return int(dict(line.split(": ") for line in status.read_text().splitlines())["wchar"])


def stored(node):
    return [int(v) for v in node.new_client().column("SELECT v FROM t ORDER BY id")]


def test_acknowledged_writes_are_there_once_after_a_kill(start_node):
    node = start_node("-raft-snap", "50", "-raft-snap-int", "20ms")
    node.client.must(TABLE)
    numbers = itertools.count()
    write_alone(node, numbers)
    until_killed = contextlib.suppress(OSError, http.client.HTTPException)
    with concurrent.futures.ThreadPoolExecutor() as pool, until_killed:
        for last in numbers:
            if last % 500 == 499:
                pool.submit(node.process.kill)
            node.client.must([INSERT, last])
    node.kill()
    node.start()
    assert stored(node) in (list(range(last)), list(range(last + 1)))


def test_others_see_each_write_at_once(node):
    node.client.must(TABLE)
    numbers = itertools.count()
    write_alone(node, numbers)
    other = node.new_client()
    with contextlib.closing(sqlite3.connect(f"file:{node.data}/db.sqlite?mode=ro", uri=True)) as program:
        for number in itertools.islice(numbers, 300):
            node.client.must([INSERT, number])
            assert other.value("SELECT count(*) FROM t") == number + 1
            assert program.execute("SELECT count(*) FROM t").fetchall() == [(number + 1,)]
            if number % 50 == 0:
                assert other.send("POST", "/snapshot").status == 200


@contextlib.contextmanager
def lone_write_that_hangs(make_member, directory, hanging_disk):
    """Gives another client of the node, and the number of rows before that write."""
    node = make_member("-raft-apply-timeout", "1s", directory=directory / "node")
    node.start()
    node.client.must(TABLE)
    open_two_readers(node)
    numbers = itertools.count()
    write_alone(node, numbers)
    last = next(numbers)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        hanging_disk.hang()
        try:
            lone = pool.submit(node.client.must, [INSERT, last])
            eventually(node.log_write_hangs)
            yield node.new_client(timeout=10), last
            assert not lone.done()
        finally:
            hanging_disk.go_on()
        lone.result()
    assert stored(node) == list(range(last + 1))


@pytest.fixture
def cached_disk(home, hanging_disk):
    """A disk in a file on `hanging_disk`. It takes writes into its cache, so only syncs hang."""
    directory = home / "disk" / "cached"
    # Reads would wait for a journal.
    HangingDisk(directory, directory.with_suffix(".img"), mebibytes=150, has_journal=False)
    yield directory
    unmount(directory)


def test_others_are_served_while_its_disk_hangs(make_member, home, hanging_disk):
    with lone_write_that_hangs(make_member, home / "disk", hanging_disk) as (other, _):
        assert other.send("GET", "/readyz").status == 200
        assert other.execute([[INSERT, -1]]).json["error"] == "timed out enqueuing operation"


def test_others_see_no_write_before_it_is_durable(make_member, cached_disk, hanging_disk):
    with lone_write_that_hangs(make_member, cached_disk, hanging_disk) as (other, rows):
        assert other.value("SELECT count(*) FROM t") == rows
        assert other.execute([[INSERT, -1]]).json["error"] == "timed out enqueuing operation"


def test_rounds_go_on_while_its_write_takes_long(make_member, pause_library, home):
    node = make_member("-extensions-path", str(pause_library))
    node.start()
    node.client.must(TABLE)
    write_alone(node, itertools.count())
    other = node.new_client(timeout=10)
    hold = home / "hold"
    hold.touch()
    # It takes few steps, so it is not deferred, which would take it off that thread.
    slow = ["INSERT INTO t(v) VALUES(wait_while_exists(?))", str(hold)]

    def applying():
        write = other.send("GET", "/activity").json.get("applying", {})
        return write if write.get("sql") == slow[0] else None

    with concurrent.futures.ThreadPoolExecutor() as pool:
        try:
            lone = pool.submit(node.client.must, slow)
            index = int(eventually(applying)["request"].split(".")[0])
            behind = pool.submit(node.new_client().must, [INSERT, -1])
            eventually(lambda: int(other.status("store.raft.commit_index")) > index)
            assert not lone.done() and not applying().get("long")
        finally:
            hold.unlink()
        lone.result()
        behind.result()
    assert other.column("SELECT v FROM t ORDER BY id")[-2:] == [None, -1]


def test_members_join_and_the_leader_changes_meanwhile(make_member):
    node = make_member()
    node.start()
    node.client.must(TABLE)
    numbers = itertools.count()
    write_alone(node, numbers)

    def change_the_cluster():
        others = [make_member(first=node) for _ in range(2)]
        for other in others:
            other.start()
        eventually(lambda: node.new_client().send("POST", "/leader?wait").status == 200)
        return others

    with concurrent.futures.ThreadPoolExecutor() as pool:
        changed = pool.submit(change_the_cluster)
        while not changed.done():
            node.client.must([INSERT, next(numbers)])
    count = next(numbers)
    for member in [node, *changed.result()]:
        assert stored(member) == list(range(count))
