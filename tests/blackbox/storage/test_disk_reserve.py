"""Rows fill a disk only up to its reserve, and the operator can then delete them."""

import resource
import shutil

import pytest

from disk import MEBI, Ballast, mount_small, unmount
from node import eventually
from protocols.exposition import parse

TABLE = ["CREATE TABLE logs(id INTEGER PRIMARY KEY, tag, line)", "CREATE INDEX by_tag ON logs(tag)"]
INSERT = "INSERT INTO logs(tag, line) VALUES(random(), ?)"
DELETE = "DELETE FROM logs WHERE id IN (SELECT id FROM logs ORDER BY id LIMIT 500)"
NO_ROWS = "disk is full: no rows can be added. Enlarge the disk, or send a DELETE or DROP"
REQUEST_ROWS = 100


class Sender:
    def __init__(self, node):
        self._client = node.new_client()
        self.accepted = 0

    def fill(self):
        """Queues rows until the node refuses them because of its disk."""
        for _ in range(10_000):
            lines = [[INSERT, f"{self.accepted + n:01000}"] for n in range(REQUEST_ROWS)]
            reply = self._client.queue(lines, timeout="1s")
            if reply.status == 200:
                self.accepted += REQUEST_ROWS
            elif NO_ROWS in reply.text:
                return
            else:
                assert reply.status == 503, reply.text
        raise AssertionError("the disk is never full")

    def check(self, first):
        """All accepted rows from `first` on are stored, once and in order."""
        eventually(lambda: self._client.queue("[]", "wait").status == 200)
        assert self._client.queue_report()["dead_letters"] == 0
        stored = self._client.column("SELECT CAST(line AS INTEGER) FROM logs ORDER BY id")
        assert stored == list(range(first, self.accepted))


def delete(node, rows):
    for _ in range(rows // 500):
        assert node.client.must(DELETE)[0]["rows_affected"] == 500


@pytest.fixture
def filled(start_node, small_disk):
    node = start_node(directory=small_disk / "node")
    node.client.must(*TABLE)
    node.sender = Sender(node)
    node.sender.fill()
    return node


def test_queue_resumes_after_each_delete_and_reuses_the_pages(filled):
    sizes = set()
    for _ in range(3):
        before = filled.client.value("SELECT max(id) FROM logs")
        delete(filled, 5000)
        filled.sender.fill()
        assert filled.client.value("SELECT max(id) FROM logs") > before + 1000
        sizes.add(filled.client.value("PRAGMA page_count") * 4096)
    assert max(sizes) - min(sizes) < 8 * MEBI
    delete(filled, 15_000)
    filled.sender.check(30_000)


def test_node_says_that_its_disk_is_full_and_what_to_do(filled):
    client = filled.client
    for path in ("/db/execute", "/db/request"):
        for sql in ("INSERT INTO logs(line) VALUES(1)", "UPDATE logs SET line = NULL WHERE id = 1"):
            assert NO_ROWS in client.send("POST", path, [sql]).json["error"]
    assert client.status("store.disk_full") is True
    assert NO_ROWS in client.status("store.disk_full_advice")
    assert parse(client.send("GET", "/metrics").text)["rqlite_store_disk_full"].value() == 1
    filled.await_log(NO_ROWS)
    assert client.send("GET", "/readyz").status == 200
    delete(filled, 15_000)
    filled.sender.check(15_000)
    assert client.status("store.disk_full") is False


def test_restarts_leave_the_reserve_alone(filled, small_disk):
    for _ in range(2):
        filled.kill()
        filled.start()
        assert filled.client.queue([[INSERT, "late"]], timeout="1s").status == 503
    assert shutil.disk_usage(small_disk).free > 10 * MEBI
    delete(filled, 15_000)
    filled.sender.check(15_000)


@pytest.mark.parametrize("path", ["/db/execute", "/db/request", "/db/script"])
def test_drop_works_after_a_crash_on_a_full_disk(filled, path):
    filled.kill()
    filled.start()
    replace = ["DROP INDEX by_tag", "DELETE FROM logs WHERE id <= 5000"]
    assert "error" not in filled.client.send("POST", path, replace).text
    delete(filled, 10_000)
    filled.sender.check(15_000)


def test_reserve_is_only_for_writes_that_add_no_data(start_node, small_disk):
    node = start_node(directory=small_disk / "node")
    node.client.must(*TABLE, [INSERT, "one"], [INSERT, "two"])
    Ballast(small_disk).fill(8 * MEBI)
    eventually(lambda: NO_ROWS in node.log())
    for sql in ([INSERT, "x"], "CREATE TABLE more(a)", "UPDATE logs SET line = zeroblob(1000)"):
        assert NO_ROWS in node.client.execute([sql]).json["error"]
    node.client.must("UPDATE logs SET line = upper(line)", "DELETE FROM logs WHERE id = 1")
    assert node.client.column("SELECT line FROM logs") == ["TWO"]


def test_vacuum_on_a_full_disk_makes_space_for_rows(start_node, small_disk):
    node = start_node(directory=small_disk / "node")
    node.client.must(*TABLE, "INSERT INTO logs(line) SELECT zeroblob(3900) FROM generate_series(1, 3000)")
    assert node.client.send("POST", "/snapshot").status in (200, 204)
    Ballast(small_disk).fill(12 * MEBI)
    node.client.must("WITH old AS (SELECT id FROM logs) DELETE FROM logs WHERE id IN old")
    node.client.must("VACUUM")
    eventually(lambda: "error" not in node.client.execute([[INSERT, "again"]]).text)


def test_delete_with_change_capture_empties_a_full_disk_in_parts(start_node, small_disk):
    node = start_node(directory=small_disk / "node")
    node.client.must(*TABLE)
    for _ in range(12):
        node.client.must("INSERT INTO logs(line) SELECT printf('%.1900c', 'x') FROM generate_series(1, 1000)")
    node.stop()
    node.flags += ("-cdc-config", "stdout")
    # Otherwise the delivered changes would go to a file on the same disk.
    (node.home / "stdout").unlink()
    (node.home / "stdout").symlink_to("/dev/null")
    node.start()
    Ballast(small_disk).fill(12 * MEBI)
    assert "disk is full" in node.client.execute(["DELETE FROM logs WHERE id <= 4000"]).text
    # Together, their changes exceed the free space.
    for _ in range(24):
        eventually(lambda: "error" not in node.client.execute([DELETE]).text)
    node.kill()
    node.start()
    assert node.client.value("SELECT count(*) FROM logs") == 0


def test_writes_resume_when_the_limit_on_file_sizes_is_lifted(make_node):
    node = make_node()
    node.wrapper = ["prlimit", "--fsize=30000000:unlimited"]
    node.start()
    node.client.must(*TABLE)
    large = "INSERT INTO logs(line) VALUES(randomblob(4000000))"
    eventually(lambda: "disk is full" in node.client.execute([large]).text)
    resource.prlimit(node.process.pid, resource.RLIMIT_FSIZE, (resource.RLIM_INFINITY,) * 2)
    eventually(lambda: "error" not in node.client.execute([large]).text)


def test_large_wal_does_not_take_the_reserve(start_node, home, request):
    mount_small(home / "disk", 200)
    request.addfinalizer(lambda: unmount(home / "disk"))
    node = start_node(directory=home / "disk" / "node")
    node.client.must(*TABLE, "WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 30000) "
                     "INSERT INTO logs(line) SELECT zeroblob(1000) FROM n", "DELETE FROM logs")
    sender = Sender(node)
    for _ in range(2):
        sender.fill()
        assert shutil.disk_usage(home / "disk").free > 4 << 20
        delete(node, 15_000)
    sender.check(30_000)


@pytest.mark.parametrize("sizes", [(80, 80, 80), (300, 80, 80), (80, 100, 300)])
@pytest.mark.heavy
def test_cluster_stops_while_a_majority_can_still_delete(make_member, home, request, sizes):
    nodes = make_member.all
    for number, size in enumerate(sizes):
        disk = home / f"disk{number}"
        mount_small(disk, size)
        request.addfinalizer(lambda disk=disk: unmount(disk))
        make_member(directory=disk / "node", first=nodes[0] if nodes else None).start()
    nodes[0].client.must(*TABLE)
    sender = Sender(nodes[2])
    for _ in range(2):
        sender.fill()
        delete(nodes[2], 5000)
    delete(nodes[2], 20_000)
    sender.check(30_000)


def test_large_writes_that_are_refused_leave_the_reserve_of_followers_alone(make_member, small_disk):
    leader = make_member()
    leader.start()
    follower = make_member(directory=small_disk / "node", first=leader)
    follower.start()
    leader.client.must(*TABLE, [INSERT, "old"])
    Ballast(small_disk).fill(10 * MEBI)
    eventually(lambda: leader.client.status("store.disk_full"))
    for _ in range(3):
        assert NO_ROWS in leader.client.execute([[INSERT, "x" * 8 * MEBI]]).text
    assert shutil.disk_usage(small_disk).free > 8 * MEBI
    assert leader.client.must(DELETE)[0]["rows_affected"] == 1


def test_large_request_that_adds_no_rows_runs_on_a_full_disk(start_node, small_disk):
    node = start_node(directory=small_disk / "node")
    node.client.must(*TABLE, [INSERT, "old"])
    Ballast(small_disk).fill(10 * MEBI)
    eventually(lambda: NO_ROWS in node.client.execute([[INSERT, "small"]]).text)
    # The entry that cancels the refused write may follow its response. A strong read comes after that.
    node.client.query(["SELECT 1"], level="strong")
    log_index = node.client.status("store.raft.last_log_index")
    assert NO_ROWS in node.client.execute([[INSERT, "x" * MEBI]]).text
    assert node.client.status("store.raft.last_log_index") == log_index
    node.client.must(["UPDATE logs SET line = substr(?, 1, 3)", "n" * MEBI])
    assert node.client.column("SELECT DISTINCT line FROM logs") == ["nnn"]
