"""History on one node: the list, reads of the past, jobs, erasure and the flags."""

import gzip
import json
import os
import shutil
import signal
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

import pytest

import sqlite_library  # noqa: F401  (before sqlite3)
import sqlite3
from archives import refusal, restored
from disk import MEBI, Ballast, mount_small, unmount
from guards import ask, basic, user
from members import INSERT, TABLE
from node import eventually
from past import (ENDLESS, await_recording, begin_job, copies, erase, get, is_cancelled, jobs, names, values,
                  write, writes)
from protocols.exposition import parse
from releases import BEFORE_HISTORY, unpack


@pytest.fixture
def node(emptied):
    """With an empty table t, and an empty history."""
    emptied.client.must(TABLE)
    erase(emptied)
    return emptied


@pytest.fixture
def start_recording(start_node):
    def start(*flags, **options):
        node = start_node(*flags, **options)
        await_recording(node)
        node.client.must(TABLE)
        return node

    return start


def write_in_its_own_millisecond(node, *statements):
    time.sleep(0.003)
    return write(node, *statements)


# The list.

def test_list_shows_statements_parameters_and_errors(node):
    first = write(node, [INSERT, "it's <b>"], "INSERT INTO t VALUES(2, 2), (3, 3)")
    node.client.execute(["INSERT INTO t VALUES(2, 'again')"])
    write(node, *[[INSERT, n] for n in range(50)])
    long, failed, plain = writes(node, "all")
    assert plain.pop("time") >= get(node, "/db/history").json["oldest"]
    assert plain == {"write": first, "user": "", "rows": 3, "tables": ["t"],
                     "statements": [INSERT, "INSERT INTO t VALUES(2, 2), (3, 3)"],
                     "parameters": [["'it''s <b>'"], []]}
    assert (failed["error"], failed["rows"], "parameters" in failed) == ("constraint failed", 0, False)
    assert (long["truncated"], long["rows"], len(long["statements"])) == (True, 50, 20)


def test_filters_and_pages_select_writes(node):
    one, other, many = (write_in_its_own_millisecond(node, sql) for sql in (
        "INSERT INTO t(v) VALUES(1)", "CREATE TABLE u(a)", "INSERT INTO t(v) VALUES(2), (3)"))
    then = writes(node)[1]["time"]
    assert names(node, table="T") == [many, one]
    assert names(node, min_rows=2) == [many]
    assert names(node, since=then) == [many, other]
    assert names(node, until=then) == [other, one]
    page = get(node, "/db/history", limit=2).json
    assert len(page["writes"]) == 2 and names(node, **{"from": page["next"]}) == [one]
    assert "next" not in get(node, "/db/history").json


def test_invalid_parameters_are_named(node):
    for name, value in [("limit", 0), ("limit", -1), ("min_rows", "x"), ("since", "noon"), ("until", ""),
                        ("from", "1.2.3")]:
        reply = get(node, "/db/history", **{name: value})
        assert reply.status == 400 and reply.text.startswith(name), reply.text
    last = write(node, [INSERT, 1])
    for state in [{"at": ""}, {"at": "noon"}, {"before": 1}, {"at": 10 ** 9}, {"at": 2 ** 64 - 1},
                  {"at": f"{last}.2"}, {"at": "2001-01-01"}, {"at": last, "before": last}]:
        for path in ("/db/query", "/db/backup"):
            assert get(node, path, q="SELECT 1", **state).status == 400, (path, state)


def test_each_queued_write_of_a_batch_has_its_own_state(start_recording):
    node = start_recording("-write-queue-batch-size", "3", "-write-queue-timeout", "1h")
    for n in range(6):
        node.client.queue([[INSERT, n]])
    node.client.queue([], "wait")
    queued = names(node, min_rows=1)[::-1]
    assert len(queued) == 6 and any("." in name for name in queued)
    for n, name in enumerate(queued):
        assert values(node, at=name) == list(range(n + 1))
        assert values(node, before=name) == list(range(n))


def test_list_names_only_users_whose_password_was_right(start_guarded):
    node = start_guarded(user("root", "all"), user("bob", "execute"), user("*", "execute"))
    node.login = basic("root", "pw")
    await_recording(node)
    for number, login in enumerate([basic("root", "pw"), basic("bob", "pw"), basic("bob", "wrong")]):
        ask(node, "POST", "/db/execute", login, [f"CREATE TABLE t{number}(a)"])
    assert [each["user"] for each in writes(node)] == ["", "bob", "root"]
    assert names(node, user="bob") == names(node)[1:2]


@pytest.mark.parametrize("own, of_all", [(["history"], []), ([], ["history"])])
def test_limited_user_cannot_be_given_history(make_node, home, own, of_all):
    path = home / "auth.json"
    path.write_text(json.dumps([user("bob", "limited", *own) | {"tables": {"t": ["read"]}},
                                user("*", *of_all)]))
    code, log = make_node("-auth", str(path)).fail_to_start()
    assert code == 1 and ("with history" if own else "* has history") in log


# Reads of the past.

def test_concurrent_queries_get_their_own_states(node):
    states = {}
    for n in range(8):
        name = write(node, "INSERT INTO t(v) VALUES(random())", "UPDATE t SET v = v / 2")
        states[name] = node.client.rows("SELECT * FROM t")
        if n == 4:
            node.client.send("POST", "/snapshot")
    write(node, "DROP TABLE t")

    def read(name):
        return node.new_client().query(["SELECT * FROM t"], at=name).results[0]["values"]

    order = [*states, *reversed(states), *sorted([*states] * 2)]
    with ThreadPoolExecutor(10) as pool:
        assert list(pool.map(read, order)) == [states[name] for name in order]


def test_time_selects_a_state(node):
    for n in range(3):
        write_in_its_own_millisecond(node, [INSERT, n])
    then = writes(node)[1]["time"]
    assert (values(node, before=then), values(node, at=then)) == ([0], [0, 1])


def test_past_query_has_the_response_that_the_present_had(node):
    name = write(node, "INSERT INTO t(v) VALUES(randomblob(200000)), (1.5), (NULL)")
    body = ["SELECT * FROM t", "SELECT nothing", "DELETE FROM t", ["SELECT ?", 1]]
    forms = [(), ("associative", "pretty"), ("blob_array", "qualify_columns", "transaction")]
    expected = [node.client.query(body, *flags).body for flags in forms]
    write(node, "DELETE FROM t")
    replies = [node.client.query(body, *flags, at=name) for flags in forms]
    assert [reply.body for reply in replies] == expected
    assert replies[0].headers["Transfer-Encoding"] == "chunked"
    assert (node.client.query([ENDLESS], at=name, db_timeout="20ms").body
            == node.client.query([ENDLESS], db_timeout="20ms").body)


def test_past_backup_has_all_formats(node, home):
    name = write(node, [INSERT, "kept"], "CREATE TABLE u(a)")
    dumps = {tables: get(node, "/db/backup", fmt="sql", tables=tables).body for tables in ("t,u", "u")}
    write(node, "DROP TABLE t", "DROP TABLE u")
    for tables, dump in dumps.items():
        assert get(node, "/db/backup", fmt="sql", tables=tables, at=name).body == dump
    for flag in ("fmt=binary", "fmt=delete", "vacuum", "compress"):
        body = get(node, "/db/backup", flag, at=name).body
        (home / flag).write_bytes(gzip.decompress(body) if flag == "compress" else body)
        with closing(sqlite3.connect(home / flag)) as database:
            assert database.execute("SELECT v FROM t").fetchall() == [("kept",)]
            assert database.execute("PRAGMA integrity_check").fetchall() == [("ok",)]
        assert flag != "fmt=delete" or body[18:20] == b"\1\1"
    assert get(node, "/db/backup", "vacuum", fmt="sql", at=name).status == 400


def test_state_before_a_load_can_be_loaded_again(node):
    empty = get(node, "/db/backup").body
    write(node, [INSERT, "lost"])
    assert node.client.send("POST", "/db/load", empty).status == 200
    load = writes(node)[0]
    assert load["load"] and values(node, at=load["write"]) == []
    node.client.send("POST", "/db/load", get(node, "/db/backup", before=load["write"]).body)
    assert values(node) == ["lost"]


def test_other_routes_that_return_data_refuse_a_past_state(node):
    name = write(node, [INSERT, 1])
    for path in ("/db/request", "/db/script", "/db/dry-run", "/db/transaction", "/db/transaction/x",
                 "/v2/pipeline", "/v3/cursor", "/", "/dump"):
        for state in (f"at={name}", f"before={name}", "at=x&before=2026-01-01T10:00Z"):
            method, body = ("GET", None) if path == "/dump" else ("POST", ["DELETE FROM t"])
            reply = node.new_client().send(method, f"{path}?{state}", body)
            assert reply.status == 400 and "only /db/query and /db/backup" in reply.text, path
    assert values(node) == [1]


def test_other_routes_ignore_what_is_no_read_of_the_past(node):
    for path, body in [("/db/execute?at=1&before=2026-01-01", [[INSERT, 1]]),
                       ("/db/request?at=home&before", [[INSERT, 2], "SELECT * FROM t"]),
                       ("/db/load?before=1", b"INSERT INTO t(v) VALUES(3);")]:
        assert node.client.send("POST", path, body).status == 200, path
    assert values(node) == [1, 2, 3]
    assert get(node, "/dump", at="home").body == get(node, "/dump").body


def test_history_survives_restart_and_kill(start_recording):
    node = start_recording()
    written = [write(node, [INSERT, 0])]
    node.restart()
    written.append(write(node, [INSERT, 1]))
    node.client.send("POST", "/snapshot")
    written.append(write(node, [INSERT, 2]))
    node.kill()
    node.start()
    write(node, "DELETE FROM t")
    assert names(node, min_rows=1)[1:] == written[::-1]
    assert [values(node, at=name) for name in written] == [[0], [0, 1], [0, 1, 2]]


def test_copy_of_the_directory_keeps_history_unless_the_database_is_changed(start_recording, home):
    node = start_recording()
    write(node, [INSERT, 1], "CREATE TABLE u AS SELECT randomblob(3000000)")
    name = write(node, "DELETE FROM t")
    assert node.stop() == 0
    node.data.rename(home / "original")
    shutil.copytree(home / "original", node.data, copy_function=shutil.copyfile)
    os.utime(node.data / "db.sqlite", (time.time() + 1,) * 2)
    assert restored(node.data, "-before", name) == [[1, 1]]
    node.start()
    assert values(node, before=name) == [1]

    assert node.stop() == 0
    with closing(sqlite3.connect(node.data / "db.sqlite", isolation_level=None)) as database:
        database.execute("INSERT INTO t(v) VALUES(2)")
    os.utime(node.data / "raft" / "snapshot", (time.time() + 1,) * 2)
    assert "was modified" in refusal(node.data)
    node.start()
    assert names(node) == []


# Jobs.

def test_job_is_listed_and_can_be_cancelled(node):
    name = write(node, [INSERT, 1])
    connection, job = begin_job(node, "/db/query", q=ENDLESS, at=name)
    assert job["job"] == f"query at {name}"
    assert names(node) == [name] and values(node, at=name) == [1] and len(copies(node)) == 1
    assert node.client.send("DELETE", f"/db/history/jobs/{job['id']}").status == 200
    assert is_cancelled(connection)
    eventually(lambda: not jobs(node))
    assert node.client.send("DELETE", f"/db/history/jobs/{job['id']}").status == 404


def test_slow_client_does_not_block_other_states(node):
    name = write(node, "INSERT INTO t(v) VALUES(zeroblob(8000000))")
    connection, job = begin_job(node, "/db/backup", phase="sending the backup", at=name)
    with connection:
        assert job["done"] < job["total"]
        assert values(node, before=name) == [] and len(copies(node)) == 2
    eventually(lambda: not jobs(node) and len(copies(node)) == 1)


def test_stop_cancels_jobs(start_recording):
    node = start_recording()
    connection, _ = begin_job(node, "/db/query", q=ENDLESS, at=write(node, [INSERT, 1]))
    assert node.stop() == 0
    assert is_cancelled(connection) and not copies(node)


@pytest.mark.slow
def test_nearly_full_disk_deletes_the_past_state(start_recording, home):
    mount_small(home / "disk", 400)
    try:
        node = start_recording(directory=home / "disk" / "node")
        connection, _ = begin_job(node, "/db/query", q=ENDLESS, at=write(node, [INSERT, 1]))
        Ballast(home / "disk").fill(leave=50 * MEBI)
        assert is_cancelled(connection)
        eventually(lambda: not copies(node))
    finally:
        unmount(home / "disk")


def insert_of(mebibytes):
    return (f"WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT {mebibytes}) "
            f"INSERT INTO t(v) SELECT zeroblob({MEBI}) FROM n")


@pytest.fixture
def crowded(start_recording, home):
    """An empty database and 60 MiB of history, beside 280 MiB of free space."""
    mount_small(home / "disk", 450)
    try:
        node = start_recording(directory=home / "disk" / "node")
        empty = get(node, "/db/backup").body
        write(node, insert_of(60))
        node.client.send("POST", "/snapshot")
        assert node.client.send("POST", "/db/load", empty).status == 200
        node.restart()  # closes the old files
        Ballast(home / "disk").fill(leave=280 * MEBI)
        assert node.client.status("history.bytes") > 60 * MEBI
        yield node
    finally:
        unmount(home / "disk")


@pytest.mark.slow
def test_budget_of_a_write_includes_the_space_of_history(crowded):
    time.sleep(0.2)  # the node measures its disk ten times a second
    write(crowded, insert_of(138))  # counts twice, against 90% of the space


@pytest.mark.slow
def test_write_takes_the_space_of_history_on_a_full_disk(crowded, home):
    crowded.signal(signal.SIGSTOP)
    Ballast(home / "disk").fill(leave=0)
    with crowded.connect() as connection:
        body = json.dumps([insert_of(10)])
        connection.sendall(f"POST /db/execute HTTP/1.1\r\nHost: x\r\nContent-Length: {len(body)}\r\n\r\n"
                           f"{body}".encode())
        crowded.signal(signal.SIGCONT)
        assert connection.recv(4096).startswith(b"HTTP/1.1 200")
    assert crowded.client.rows("SELECT count(*) FROM t") == [[10]]


@pytest.mark.slow
def test_read_that_would_fill_the_disk_fails_and_leaves_history(crowded):
    name = write(crowded, [INSERT, 1])
    reply = crowded.client.query(["WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 5000) "
                                  "SELECT count(*) FROM (SELECT DISTINCT randomblob(100000) FROM n)"])
    assert "disk is full" in reply.text
    assert values(crowded, before=name) == []
    assert crowded.client.status("history.discards") == 0


@pytest.mark.slow
def test_idle_node_records_again_once_its_disk_has_space(crowded, home):
    crowded.client.send("POST", "/snapshot")
    ballast = Ballast(home / "disk")
    ballast.fill(leave=0)
    eventually(lambda: not crowded.client.status("history.recording"))
    ballast.drop()
    await_recording(crowded)
    assert values(crowded, before=write(crowded, [INSERT, 1])) == []


def test_erasure_ends_a_job_whose_client_does_not_read(node):
    name = write(node, insert_of(30))
    connection, _ = begin_job(node, "/db/backup", phase="sending the backup", at=name)
    with connection:
        erase(node)
        assert not copies(node)
        eventually(lambda: not jobs(node))


@pytest.mark.slow
def test_time_includes_a_write_that_is_still_being_applied(node):
    slow = ("INSERT INTO t(v) WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 3000000) "
            "SELECT count(*) FROM n")
    before = node.client.status("store.raft.last_log_index")
    with ThreadPoolExecutor(1) as pool:
        pool.submit(node.new_client().must, slow)
        # The first attempt is deferred, and the open entry has the time of the write.
        eventually(lambda: node.client.status("store.raft.last_log_index") > before + 1, every=0.002)
        assert len(values(node, at="2100-01-01")) == 1


@pytest.mark.slow
def test_expired_state_is_deleted(start_recording):
    node = start_recording("-history", "2s")
    name = write(node, [INSERT, 1])
    assert values(node, before=name) == [] and copies(node)
    eventually(lambda: not copies(node), every=0.1)
    assert get(node, "/db/backup", before=name).status == 400


# Erasure and the flags.

def test_erasure_deletes_writes_and_the_past_state(node):
    name = write(node, [INSERT, 1])
    assert values(node, before=name) == [] and copies(node)
    for parameter in ("table=t", f"before={name}", "noleader"):
        assert node.client.send("DELETE", f"/db/history?{parameter}").status == 400
    assert names(node) == [name]
    assert erase(node) == node.client.status("history.erased_index")
    assert not copies(node) and names(node) == []
    assert get(node, "/db/backup", before=name).status == 400
    assert values(node, before=write(node, "DELETE FROM t")) == [1]


def test_status_and_metrics_show_the_flags(start_recording):
    node = start_recording("-history", "1d12h", "-history-size", "2000000")
    oldest = get(node, "/db/history").json["oldest"]
    status = node.client.status("history")
    assert (status["retention"], status["budget_bytes"], status["oldest"]) == ("36h0m0s", 2000000, oldest)
    metrics = {name.removeprefix("rqlite_history_"): family.samples[0].value
               for name, family in parse(get(node, "/metrics").text).items() if "history" in name}
    assert abs(metrics.pop("oldest_timestamp_seconds") - time.time()) < 600 and metrics.pop("bytes") > 0
    assert metrics == {"recording": 1, "budget_bytes": 2000000, "discards_total": 0, "shrinks_total": 0}


def assert_history_is_off(node):
    node.client.must("CREATE TABLE IF NOT EXISTS more(a)")
    node.client.send("POST", "/snapshot")
    reply = get(node, "/db/history")
    assert reply.status == 400 and "-history" in reply.text
    assert not list(node.data.glob("history/*"))


def test_history_0_deletes_the_history(start_recording):
    node = start_recording()
    assert list(node.data.glob("history/*"))
    node.flags = ("-history", "0")
    node.restart()
    assert_history_is_off(node)
    assert node.client.send("DELETE", "/db/history").json["recording"] is False


@pytest.mark.parametrize("release", BEFORE_HISTORY, ids=lambda path: path.name)
@pytest.mark.slow
def test_node_of_a_release_without_history_gets_the_same_default(release, make_node):
    node = make_node("-node-id", "n1", "-fk")
    unpack(release / "crashed.tar.xz", node.data)
    node.start()
    await_recording(node)
    write(node, TABLE, [INSERT, 1])
    mistake = write(node, "DELETE FROM t")
    node.restart()
    assert values(node, before=mistake) == [1]
