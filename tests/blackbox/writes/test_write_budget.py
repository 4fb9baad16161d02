"""A write that is endless, huge or fills the disk fails alike on all members, and the cluster goes on."""

import shutil
import sqlite3
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

import pytest

from conftest import start_trio
from disk import mount_small, unmount
from members import INSERT, TABLE
from node import eventually
from recovery import forget_to_join, peers, put

NUMBERS = "WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n)"
ENDLESS = f"INSERT INTO t(v) {NUMBERS} SELECT i FROM n WHERE i < 0"


def errors(reply):
    return [each.get("error", "").partition(":")[0] for each in reply.results]


def send_endless(node):
    """Returns the name of the request, once the node applies it."""
    def write():
        try:
            node.new_client().execute([ENDLESS])
        except OSError:
            pass

    threading.Thread(target=write, daemon=True).start()
    return name_of_endless(node)


def name_of_endless(node):
    def applying():
        try:
            found = node.client.send("GET", "/activity").json.get("applying", {})
        except OSError:
            return None
        return found.get("sql") == ENDLESS and found["long"] and found["request"]
    return eventually(applying)


def test_writes_over_write_timeout_fail_on_any_node_and_in_queue(make_member):
    trio = start_trio(make_member, "-write-timeout", "10ms")
    for node in trio[:2]:
        reply = node.client.execute([[INSERT, 1], [ENDLESS], [INSERT, 2]])
        assert reply.json["error"].startswith("execute timeout")
        assert "(-write-timeout)" in node.client.send("POST", "/db/execute?queue&wait", [ENDLESS]).text
        node.client.must("INSERT INTO t(v) VALUES(3)")
    trio.wait_until_equal()
    for node in trio:
        assert node.rows() == 2
    trio.leader().await_log(f"steps (-write-timeout): {ENDLESS}")
    trio[2].kill()
    trio[2].start()
    trio.wait_until_equal()
    assert trio[2].rows() == 2


def test_write_that_would_fill_the_disk_fails_and_queue_goes_on(start_node, small_disk):
    node = start_node(directory=small_disk / "node")
    node.client.must(TABLE)
    fill = f"INSERT INTO t(v) {NUMBERS} SELECT zeroblob(9000) FROM n"
    assert "disk is full" in node.client.execute([fill]).text
    assert "disk is full" in node.client.send("POST", "/db/execute?queue&wait", [fill]).text
    assert "error" not in node.client.send("POST", "/db/execute?queue&wait", [[INSERT, 1]]).text
    node.kill()
    node.start()
    assert node.client.rows("SELECT v FROM t") == [[1]]


@pytest.fixture
def crowded_node(start_node, home):
    """Starts a node that has run `statements`, with an empty WAL and so much free space."""
    disk = home / "disk"
    mount_small(disk, 200)

    def start(statements, free_mebibytes):
        node = start_node("-history", "0", "-vacuum-into-dir", home, directory=disk / "node")
        node.client.must(*statements)
        assert node.client.send("POST", "/snapshot").status in (200, 204)
        node.stop()
        node.start()
        (disk / "other").write_bytes(bytes(shutil.disk_usage(disk).free - (free_mebibytes << 20)))
        return node

    yield start
    unmount(disk)


def insert_kilobytes(count):
    return f"INSERT INTO t(v) {NUMBERS} SELECT zeroblob(1000) FROM n LIMIT {count}"


@pytest.mark.parametrize("path", ["/db/execute", "/db/execute?queue&wait"])
@pytest.mark.slow
def test_writes_that_fill_the_disk_only_together_do_not_stop_the_node(crowded_node, path):
    # With less than 16 MiB free at the end, the queue would wait for space.
    node = crowded_node([TABLE], 100)
    part = insert_kilobytes(20_000)
    with ThreadPoolExecutor(16) as pool:
        replies = list(pool.map(lambda _: node.new_client(60).send("POST", path, [part]).text, range(16)))
    refused = sum("disk is full: the request" in reply for reply in replies)
    assert 0 < refused < 16, replies
    node.client.must([INSERT, 1])
    node.kill()
    node.start()
    assert node.client.value("SELECT count(*) FROM t") == (16 - refused) * 20_000 + 1


@pytest.mark.parametrize("query", ["", "?queue&wait"])
@pytest.mark.slow
def test_rewrite_beside_an_insert_that_takes_the_rest_does_not_stop_the_node(crowded_node, query):
    node = crowded_node([TABLE, insert_kilobytes(14_000)], 72)
    writes = ["UPDATE t SET v = randomblob(1000) WHERE rowid <= 14000", insert_kilobytes(32_000)]
    with ThreadPoolExecutor(2) as pool:
        list(pool.map(lambda sql: node.new_client(60).send("POST", "/db/execute" + query, [sql]), writes))
    node.kill()
    node.start()
    node.client.must([INSERT, 1])


def test_request_that_rewrites_its_own_rows_leaves_space_for_the_checkpoint(crowded_node):
    node = crowded_node([TABLE, insert_kilobytes(14_000)], 115)
    node.client.must(insert_kilobytes(14_000), "UPDATE t SET v = randomblob(1000)")
    assert node.client.send("POST", "/snapshot").status in (200, 204)
    node.client.must([INSERT, 1])


@pytest.mark.parametrize("transaction", [False, True])
@pytest.mark.slow
def test_request_that_changes_its_own_half_empty_pages_does_not_fill_the_disk(crowded_node, transaction):
    node = crowded_node([TABLE], 76)
    insert = f"INSERT INTO t(v) {NUMBERS} SELECT randomblob(iif(i % 2, 4000, 100)) FROM n LIMIT 15000"
    path = "/db/execute?transaction" if transaction else "/db/execute"
    assert "keeps for a rollback" in node.client.send("POST", path, [insert, "UPDATE t SET v = v || ''"]).text
    node.kill()
    node.start()
    node.client.must([INSERT, 1])
    assert node.client.value("SELECT count(*) FROM t") == (1 if transaction else 15_001)


def test_journal_of_an_update_leaves_less_space_for_later_statements(crowded_node):
    node = crowded_node([TABLE, insert_kilobytes(14_000)], 125)
    endless = f"INSERT INTO t(v) {NUMBERS} SELECT zeroblob(iif(i % 2, 4000, 100)) FROM n"
    statements = ["UPDATE t SET v = randomblob(1000)", endless]
    assert "exceeds its limit" in node.client.send("POST", "/db/execute?transaction", statements).text
    node.client.must([INSERT, 1])


@pytest.mark.parametrize("table, rows, count", [
    ("w(k INTEGER PRIMARY KEY, v)", "i, randomblob(iif(i % 2, 4000, 100))", 14_000),
    ("w(k PRIMARY KEY, v) WITHOUT ROWID", "random(), randomblob(900)", 34_500),
], ids=["mixed sizes", "random keys"])
@pytest.mark.slow
def test_insert_whose_pages_fit_only_once_is_stored(crowded_node, table, rows, count):
    node = crowded_node([TABLE, f"CREATE TABLE {table}"], 76)
    node.client.must(f"INSERT INTO w {NUMBERS} SELECT {rows} FROM n LIMIT {count}")
    node.await_log("moving the WAL in pieces")
    with closing(sqlite3.connect(f"file:{node.data}/db.sqlite?mode=ro", uri=True)) as outside:
        assert outside.execute("SELECT count(v) FROM w").fetchone() == (count,)
    node.client.must([INSERT, 1])
    node.kill()
    node.start()
    node.client.must([INSERT, 2])
    assert node.client.value("SELECT count(v) FROM w") == count
    assert node.client.value("PRAGMA integrity_check") == "ok"


def test_write_that_empties_its_new_rows_does_not_fill_the_disk(crowded_node):
    clear = """CREATE TRIGGER c AFTER DELETE ON jobs BEGIN
                 INSERT INTO t VALUES(old.id, zeroblob(3000));
                 UPDATE t SET v = 0 WHERE id = old.id - 10;
               END"""
    jobs = f"CREATE TABLE jobs AS {NUMBERS} SELECT i AS id FROM n LIMIT 20000"
    node = crowded_node([TABLE, jobs, clear], 40)
    assert "disk is full" in node.client.execute(["DELETE FROM jobs"]).text
    node.client.must("DELETE FROM jobs WHERE id <= 2000")
    node.kill()
    node.start()
    assert node.client.value("SELECT count(*) FROM t") == 2000


@pytest.mark.parametrize("query", ["", "?transaction", "?queue&wait"])
@pytest.mark.slow
def test_table_is_rebuilt_if_its_copy_fits_once(crowded_node, query):
    node = crowded_node([TABLE, insert_kilobytes(30_000)], 54)
    assert node.client.send("GET", "/status").json["store"]["disk_space_short"]
    rebuild = ["CREATE TABLE n(v NOT NULL)", "INSERT INTO n SELECT v FROM t", "DROP TABLE t",
               "ALTER TABLE n RENAME TO t"]
    reply = node.new_client(60).send("POST", "/db/execute" + query, rebuild)
    assert reply.status == 200 and "error" not in reply.text, reply.text
    node.client.must([INSERT, 1])
    node.await_log("disk space is short")
    node.kill()
    node.start()
    assert node.client.value("SELECT count(*) FROM t") == 30_001


@pytest.mark.slow
def test_queued_rewrites_keep_their_order_while_space_is_short(crowded_node):
    node = crowded_node([TABLE, insert_kilobytes(20_000), "CREATE TABLE c AS SELECT 0 AS n FROM t",
                         "CREATE TABLE seen(n)"], 20)
    for _ in range(10):
        for sql in ["INSERT INTO seen SELECT min(n) FROM c", "UPDATE c SET n = n + 1"]:
            assert node.client.send("POST", "/db/execute?queue", [sql]).status == 200
    node.new_client(60).must([INSERT, 1])
    assert node.client.rows("SELECT n FROM seen") == [[n] for n in range(10)]


def test_transaction_commits_although_its_worst_case_does_not_fit(crowded_node):
    node = crowded_node([TABLE, insert_kilobytes(20_000), "CREATE TABLE c AS SELECT 0 AS n FROM t"], 20)
    name = node.client.send("POST", "/db/transaction", ["UPDATE c SET n = n + 1"]).json["transaction"]
    assert "error" not in node.client.send("POST", f"/db/transaction/{name}/commit", []).text
    assert node.client.value("SELECT sum(n) FROM c") == 20_000


def test_copy_before_a_large_write_is_made_once(crowded_node, home):
    node = crowded_node([TABLE, insert_kilobytes(10_000), "CREATE TABLE c AS SELECT 0 AS n FROM t"], 30)
    node.client.must(f"VACUUM INTO '{home}/copy.db'", "UPDATE c SET n = n + 1")
    with closing(sqlite3.connect(home / "copy.db")) as copy:
        assert copy.execute("SELECT count(*), sum(n) FROM c").fetchone() == (10_000, 0)


def test_db_timeout_ends_a_rewrite_while_space_is_short(crowded_node):
    node = crowded_node([TABLE, insert_kilobytes(12_000)], 30)
    slow_at_the_end = f"iif(rowid < 11000, v, ({NUMBERS} SELECT max(i) FROM n WHERE t.rowid))"
    reply = node.client.execute([f"UPDATE t SET v = {slow_at_the_end}"], db_timeout="1s")
    assert errors(reply) == ["execute timeout"]


@pytest.mark.slow
def test_rewrites_that_fit_only_one_at_a_time_are_all_stored(crowded_node):
    node = crowded_node([TABLE, insert_kilobytes(12_000)], 30)
    with ThreadPoolExecutor(12) as pool:
        for _ in pool.map(lambda _: node.new_client(60).must("UPDATE t SET v = randomblob(1000)"), range(36)):
            pass
    node.client.must([INSERT, 1])


@pytest.mark.parametrize("statements", [
    [f"UPDATE t SET v = 1 WHERE rowid = {2 * i}" for i in range(1, 8000)],
    ["INSERT INTO t(rowid) VALUES" + ", ".join(f"({2 * i + 1})" for i in range(8000))],
], ids=["by key", "values"])
def test_small_changes_to_more_pages_than_fit_are_refused(crowded_node, statements):
    fill = f"INSERT INTO t(rowid, v, b) {NUMBERS} SELECT 2 * i, 0, zeroblob(3000) FROM n LIMIT 8000"
    node = crowded_node(["CREATE TABLE t(v, b)", fill], 24)
    assert "disk is full" in node.client.execute(statements).text
    node.client.must("INSERT INTO t(v) VALUES(1)")


def test_request_with_many_commits_does_not_fill_the_disk(start_node, small_disk):
    node = start_node(directory=small_disk / "node")
    node.client.must(TABLE)
    dump = "".join(f"INSERT INTO t(v) VALUES({i});\n" for i in range(30000))
    assert "error" not in node.client.send("POST", "/db/load", dump, {"Content-Type": "text/plain"}).text
    node.client.must(*["VACUUM", "UPDATE t SET v = v + 1 WHERE v % 50 = 0"] * 100)
    node.kill()
    node.start()
    assert node.client.value("SELECT count(*) FROM t") == 30000


def test_value_that_would_exhaust_the_memory_fails(make_node):
    node = make_node()
    node.wrapper = ["prlimit", f"--data={2 << 30}"]
    node.start()
    node.client.must(TABLE)
    huge = "INSERT INTO t(v) VALUES(length(hex(zeroblob(450000000))))"
    assert "the memory sets a limit" in node.client.execute([huge]).text
    assert "the memory sets a limit" in node.client.send("POST", "/db/transaction", [huge]).text
    node.client.must([INSERT, 1])


def test_node_names_long_write_and_stops_during_it(make_member):
    node = make_member("-write-timeout", "0")
    node.start()
    node.client.must(TABLE)
    name = send_endless(node)
    eventually(lambda: f"other writes wait for request {name}, which has run for" in node.log())
    assert node.rows("none") == 0
    assert node.stop() == 0
    node.await_log(f"interrupting request {name} to shut down: {ENDLESS}")


def test_endless_dump_of_the_shell_fails_and_does_not_delay_a_stop(make_member):
    def load(node):
        dump = f"PRAGMA writable_schema=ON; {TABLE}; {ENDLESS};"
        return node.new_client().send("POST", "/db/load", dump)

    limited, unlimited = make_member("-write-timeout", "100ms"), make_member("-write-timeout", "0")
    limited.start()
    assert errors(load(limited)) == ["execute timeout"]
    unlimited.start()
    with ThreadPoolExecutor() as pool:
        pool.submit(load, unlimited)
        eventually(lambda: list((unlimited.data / "scratch").glob("*")))
        assert unlimited.stop() == 0


def test_node_is_not_ready_while_a_write_outlasts_its_write_timeout(make_member):
    leader = make_member("-write-timeout", "0")
    leader.start()
    follower = make_member("-write-timeout", "1s", first=leader)
    follower.start()
    leader.client.must(TABLE)
    name = send_endless(leader)
    eventually(lambda: f"request {name} has run for" in follower.client.send("GET", "/readyz").text)
    assert not follower.is_ready()


def test_recovery_leaves_out_request_that_no_member_can_apply(make_member):
    trio = start_trio(make_member, "-write-timeout", "0")
    trio.leader().client.must([INSERT, "before"])
    name = send_endless(trio.leader())
    for node in trio:
        assert name_of_endless(node) == name
    for node in trio:
        node.kill()
    survivor = trio[0]
    skip = survivor.data / "raft" / "skip"
    skip.write_text(name + "\n")
    code, log = survivor.fail_to_start()
    assert code == 1 and "only a recovery can leave out a request" in log
    put(survivor, peers(survivor))
    survivor.start()
    assert f"skipping request {name}" in survivor.log() and not skip.exists()
    survivor.client.must([INSERT, "after"])
    shutil.rmtree(trio[1].data)
    forget_to_join(trio[1])
    trio[1].flags += ("-join", survivor.raft_address)
    trio[1].start()
    eventually(lambda: trio[1].rows() == 2)


@pytest.mark.parametrize("text, reason", [("4711", "does not name a request"),
                                          ("4711.1", "the log ends with entry"),
                                          ("1.1", "this node has applied it")])
def test_wrong_name_of_a_request_to_leave_out_changes_nothing(make_member, text, reason):
    node = make_member()
    node.start()
    node.client.must(TABLE, [INSERT, 1])
    node.kill()
    put(node, peers(node))
    (node.data / "raft" / "skip").write_text(text)
    code, log = node.fail_to_start()
    assert code == 1 and reason in log
    (node.data / "raft" / "skip").unlink()
    node.start()
    assert node.rows("strong") == 1
