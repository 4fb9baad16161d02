"""Scheduled SQL, with the recipe of docs/guides/jobs.md as it stands there.

JOBS_SECONDS=600 runs the tests of a database that stops growing for that long.
RQLITE_AT_SCALE=1 deletes a million rows."""

import json
import os
import re
import signal
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from disk import MEBI, Ballast, mount_small, unmount
from node import ROOT, eventually

GUIDE = (ROOT / "docs/guides/jobs.md").read_text()
[EXPIRE] = ({**json.loads(text)[0], "every": "1s"} for text in re.findall(r"```json\n(.*?)```", GUIDE, re.S))
# A second job, whose sums show a run that was lost or repeated. It continues from the last `seq`.
ROLLUP = {"name": "rollup", "every": "1s", "repeat": True, "sql": """
    INSERT INTO minutes SELECT CAST(at / 60 AS INTEGER) * 60, count(*), total(value), max(seq)
    FROM (SELECT * FROM readings WHERE seq > (SELECT coalesce(max(last_seq), 0) FROM minutes)
          ORDER BY seq LIMIT 5000)
    GROUP BY 1 ON CONFLICT DO UPDATE
    SET count = count + excluded.count, total = total + excluded.total, last_seq = excluded.last_seq"""}
AFTER_ROLLUP = "AND +seq <= (SELECT max(last_seq) FROM minutes)"
SCHEMA = [*"".join(re.findall(r"```sql\n(.*?)```", GUIDE, re.S)).splitlines(),
          "CREATE TABLE minutes(at INTEGER PRIMARY KEY, count, total, last_seq INTEGER)",
          "CREATE INDEX minutes_last_seq ON minutes(last_seq)"]
LIMIT = int(re.search(r"LIMIT (\d+)", EXPIRE["sql"])[1])
PAGES_OF_A_RUN = int(re.search(r"at or below ([\d,]+)", GUIDE)[1].replace(",", ""))
SECONDS = int(os.environ.get("JOBS_SECONDS", 20))
OLD_ROWS = "INSERT INTO readings(at, value) SELECT value, 1 FROM generate_series(1, {})"


@pytest.fixture
def jobs(home):
    """Writes the file, and returns the flag."""
    def write(*all_jobs, encoding="utf-8"):
        text = json.dumps(all_jobs, indent=1).replace("\n", "\r\n")
        (home / "jobs.json").write_bytes(text.encode(encoding))
        return "-jobs", str(home / "jobs.json")

    return write


def count(node):
    return node.client.value("SELECT count(*) FROM readings")


def metrics(node):
    return node.client.send("GET", "/metrics").text


def expiry_after_rollup(age="-30 days"):
    return {**EXPIRE, "sql": EXPIRE["sql"].replace("LIMIT", f"{AFTER_ROLLUP} LIMIT").replace("-30 days", age)}


def test_two_jobs_expire_and_sum_rows(start_node, jobs):
    node = start_node(*jobs(expiry_after_rollup(), ROLLUP, encoding="utf-8-sig"))
    node.client.must(*SCHEMA, OLD_ROWS.format(11_000),
                     "INSERT INTO readings VALUES(NULL, unixepoch() + 0.5, 5)")
    eventually(lambda: count(node) == 1)
    assert node.client.rows("SELECT sum(count), sum(total) FROM minutes") == [[11_001, 11_005]]
    eventually(lambda: 'rqlite_job_rows_total{name="expire"} 11000' in metrics(node))
    status = node.client.status("jobs.expire")
    assert status["last_success"] and not status["error"]


def test_rows_have_the_nodes_time_and_survive_a_new_column(start_node, jobs):
    node = start_node(*jobs(EXPIRE, ROLLUP))
    node.client.must(*SCHEMA)
    began = int(time.time())
    node.client.send("POST", "/db/rows/readings?wait", [{"value": 1}] * 6000)
    node.client.must("ALTER TABLE readings ADD COLUMN site", OLD_ROWS.format(1))
    node.client.send("POST", "/db/rows/readings?wait", [{"value": 1}, {"value": 1, "site": "north"}])
    eventually(lambda: node.client.value("SELECT total(count) FROM minutes WHERE at > 0") == 6002)
    eventually(lambda: count(node) == 6002)
    assert node.client.value("SELECT min(at) FROM readings") >= began


@pytest.mark.parametrize("sql, warning", [
    ('DELETE FROM t WHERE "deletedAt" IS NOT NULL', "no such column: deletedAt"),
    (['DELETE FROM "t" WHERE "deleted_at" < 0', "DELETE FROM later", "PRAGMA optimize"], "")])
def test_mistake_is_reported_before_the_job_is_due(start_node, jobs, sql, warning):
    node = start_node(*jobs())
    node.client.must("CREATE TABLE t(deleted_at)")
    job = {"name": "purge", "every": "24h", "offset": f"{int(time.time() + 3600) % 86400}s", "sql": sql}
    jobs(job)
    node.stop()
    node.start()
    shown = node.client.status("jobs.purge.warning")
    assert warning in shown and bool(shown) == bool(warning) == ('job "purge"' in node.log())


def test_job_with_a_misspelt_name_in_quotes_does_not_run(start_node, jobs):
    node = start_node(*jobs({"name": "purge", "every": "1s",
                             "sql": 'DELETE FROM t WHERE "deletedAt" NOTNULL'}))
    node.client.must("CREATE TABLE t AS SELECT NULL AS deleted_at")
    eventually(lambda: "no such column: deletedAt" in node.client.status("jobs.purge.error"))
    assert node.client.value("SELECT count(*) FROM t") == 1


def test_job_that_never_rests_is_reported(start_node, jobs):
    node = start_node(*jobs({"name": "endless", "every": "1s", "repeat": True, "sql": "UPDATE t SET a = 1"}))
    node.client.must("CREATE TABLE t AS SELECT 1 AS a")
    node.await_log('job "endless": it still changes rows')
    assert 'rqlite_job_behind{name="endless"} 1' in metrics(node)


@pytest.mark.parametrize("end", ["stop", "kill"])
def test_missed_run_is_made_up_once(start_node, jobs, end):
    node = start_node(*jobs())
    node.client.must("CREATE TABLE t(a)")
    getattr(node, end)()
    due = int(time.time()) + 1
    jobs({"name": "nightly", "every": "24h", "offset": f"{due % 86400}s", "sql": "INSERT INTO t VALUES(1)"},
         {"name": "later", "every": "1s", "sql": "SELECT 1"})
    eventually(lambda: time.time() > due)
    for _ in range(2):
        node.start()
        eventually(lambda: node.client.status("jobs.later.last_success"))
        assert node.client.value("SELECT count(*) FROM t") == 1
        getattr(node, end)()


@pytest.mark.slow
def test_database_stops_growing_under_senders_at_full_speed(start_node, jobs):
    age = max(SECONDS // 10, 3)
    sql = EXPIRE["sql"].replace("30 days", f"{age} seconds")
    sql = sql.replace(f"LIMIT {LIMIT}", f"LIMIT {PAGES_OF_A_RUN // 2}")  # as advised for such senders
    node = start_node(*jobs({**EXPIRE, "sql": sql}))
    node.client.must(*SCHEMA)
    end = time.time() + SECONDS

    def send(client):
        while (now := int(time.time())) < end:
            rows = '{"at": %d, "value": 1}\n' % now * 1000
            assert client.send("POST", "/db/rows/readings", rows).status == 200
            sent_at.append(now)

    sent_at, lags, pages = [], [], []
    with ThreadPoolExecutor(2) as pool:
        senders = [pool.submit(send, node.new_client()) for _ in range(2)]
        time.sleep(2 * age)
        pages_per_row = node.client.value("""SELECT 1.0 * (page_count - freelist_count) /
            (SELECT count(*) FROM readings) FROM pragma_page_count, pragma_freelist_count""")
        while time.time() < end:
            lags.append(node.client.value("SELECT unixepoch() - min(at) FROM readings") - age)
            pages.append(node.client.value("PRAGMA page_count"))
            assert node.client.queue_report()["depth"] < 1000
            time.sleep(1)
        for sender in senders:
            sender.result()
    print("rows:", node.client.value("SELECT max(seq) FROM readings"), "pages:", pages[::10], "lags:", lags)
    # Until the first rows expire, the job slows no sender down. So it needs longer than `age` for those.
    allowed_lag = max(5, age)
    assert max(lags) < allowed_lag
    assert max(lags[len(lags) // 2:]) < max(5, age / 4)
    # The senders' rate varies with the machine's load, so the bound is what they sent in their best stretch.
    most_rows = 1000 * max(sum(first <= at <= first + age + allowed_lag for at in sent_at)
                           for first in set(sent_at))
    assert pages[-1] < most_rows * pages_per_row


def test_invalid_file_stops_the_start_and_changes_nothing_later(make_node, jobs):
    node = make_node(*jobs({**EXPIRE, "every": "daily"}))
    node.fail_to_start()
    assert 'job "expire": key "every": must be a duration' in node.whole_log()
    jobs(EXPIRE, encoding="utf-16")
    node.start()
    jobs({**ROLLUP, "repeats": True})
    node.signal(signal.SIGHUP)
    node.await_log('job "rollup": unknown key "repeats"')
    assert list(node.client.status("jobs")) == ["expire"]


def test_failed_run_stores_nothing_and_is_logged_once(start_node, jobs):
    endless = "INSERT INTO t SELECT count(*) FROM generate_series(1, 9e18)"
    pair = ["INSERT INTO t VALUES(1)", "DELETE FROM u"]
    node = start_node(*jobs({"name": "pair", "every": "1s", "sql": pair},
                            {"name": "slow", "every": "1s", "timeout": "50ms", "sql": endless}))
    node.client.must("CREATE TABLE t(a)")
    eventually(lambda: re.search(r'failures_total{name="pair"} [3-9]', metrics(node)))
    assert node.client.status("jobs.pair.error") == "no such table: u"
    assert "timeout" in node.client.status("jobs.slow.error")
    assert node.client.value("SELECT count(*) FROM t") == 0
    assert node.whole_log().count("job run failed (see /status): pair: no such table: u") == 1
    node.client.must("CREATE TABLE u(a)")
    eventually(lambda: node.client.value("SELECT count(*) FROM t"))
    node.stop()


def test_repetition_ends_with_a_statement_that_changes_no_rows(start_node, jobs):
    node = start_node(*jobs({"name": "a", "every": "1s", "repeat": True, "sql": "PRAGMA user_version = 7"}))
    node.client.must("CREATE TABLE t(a)", "INSERT INTO t VALUES(1)")
    seen = node.client.status("jobs.a.last_success")
    eventually(lambda: node.client.status("jobs.a.last_success") != seen)
    assert (node.client.value("PRAGMA user_version"), node.client.status("jobs.a.rows")) == (7, 0)


def test_console_shows_jobs(start_node, jobs, browser):
    node = start_node(*jobs(EXPIRE))
    browser.open(f"http://{node.address}/console/#status")
    browser.wait_for("no such table: readings", "#jobs")


def test_ingest_resumes_on_a_full_disk(start_node, small_disk, jobs):
    node = start_node(*jobs(), directory=small_disk / "node")
    node.client.must(*SCHEMA)
    rows = [["INSERT INTO readings(at, value) VALUES(1, ?)", "x" * 1000]] * 100
    accepted = 0
    while "disk is full: no rows" not in (reply := node.client.queue(rows, timeout="1s")).text:
        accepted += len(rows) * (reply.status == 200)
    jobs(EXPIRE)
    node.signal(signal.SIGHUP)
    eventually(lambda: node.client.value("SELECT seq FROM sqlite_sequence") == accepted, within=60)
    eventually(lambda: node.client.queue(rows, "wait").status == 200)


@pytest.fixture
def large_disk(home):
    mount_small(home / "disk", 600)
    yield home / "disk"
    unmount(home / "disk")


@pytest.mark.slow
@pytest.mark.parametrize("random_indexes", [3, PAGES_OF_A_RUN // LIMIT - 2])
def test_job_frees_a_full_disk_despite_indexes_on_random_keys(start_node, large_disk, jobs, random_indexes):
    """The second case has the most indexes that the guide allows. Each has more pages than a run has rows."""
    node = start_node(*jobs(), directory=large_disk / "node")
    keys = [f"key{number}" for number in range(random_indexes)]
    node.client.must(
        *SCHEMA, *(f"ALTER TABLE readings ADD COLUMN {key}" for key in keys),
        f"""INSERT INTO readings(at, {", ".join(keys)})
            SELECT iif(value <= 5000, 1, unixepoch()){", randomblob(160)" * len(keys)}
            FROM generate_series(1, 70000)""",
        *(f"CREATE INDEX readings_{key} ON readings({key})" for key in keys))
    node.restart()  # which empties the WAL
    Ballast(large_disk).fill(leave=24 * MEBI)

    def insert(rows):
        sql = f"INSERT INTO readings(at, value) SELECT 2, zeroblob(3900) FROM generate_series(1, {rows})"
        return node.client.execute([sql]).text

    assert any("no rows can be added" in insert(100) for _ in range(5000))
    jobs(EXPIRE)
    node.signal(signal.SIGHUP)
    # Not by a query, which can hold up the checkpoint that makes space for the next run.
    eventually(lambda: (node.client.status("jobs.expire.rows") or 0) >= 5000, within=120)
    eventually(lambda: count(node) == 65000)
    assert not node.client.status("jobs.expire.error")
    eventually(lambda: "error" not in insert(1))


@pytest.mark.slow
@pytest.mark.skipif(not os.environ.get("RQLITE_AT_SCALE"), reason="RQLITE_AT_SCALE is not set")
def test_client_writes_while_a_million_rows_expire(start_node, jobs):
    node = start_node(*jobs())
    node.client.must(*SCHEMA, "CREATE TABLE t(a)", OLD_ROWS.format(1_000_000))
    jobs(EXPIRE)
    node.signal(signal.SIGHUP)
    eventually(lambda: node.client.status("jobs.expire.rows"))
    waits = []
    while node.client.value("SELECT max(seq) FROM readings"):
        began = time.monotonic()
        node.client.must("INSERT INTO t VALUES(1)")
        waits.append(time.monotonic() - began)
    waits.sort()
    p99 = waits[len(waits) * 99 // 100]
    print(f"{len(waits)} writes: p99 {p99 * 1e3:.0f} ms, most {waits[-1] * 1e3:.0f} ms")
    assert node.client.value("SELECT count(*) FROM t") == len(waits)


@pytest.fixture
def three_disks(home):
    disks = [home / f"disk{n}" for n in range(3)]
    for each in disks:
        mount_small(each, 120)
    yield disks
    for each in disks:
        unmount(each)


def test_database_stops_growing_across_leader_changes(three_disks, make_member, jobs):
    seconds = SECONDS
    age = seconds // 10
    flags = jobs(expiry_after_rollup(f"-{age} seconds"), ROLLUP)
    first = None
    for disk in three_disks:
        sender = make_member(*flags, first=first, directory=disk / "node")
        sender.start()
        first = first or sender
    first.client.must(*SCHEMA, "ALTER TABLE readings ADD COLUMN line")
    changes = [first.restart, lambda: make_member.all.leader().client.send("POST", "/leader?wait=true")]
    accepted, sizes, began = 0, [], time.monotonic()
    while (passed := time.monotonic() - began) < seconds:
        if changes and passed > seconds * (3 - len(changes)) / 4:
            changes.pop(0)()
        rows = [["INSERT INTO readings VALUES(NULL, unixepoch(), ?, ?)", accepted + n, "x" * 1000]
                for n in range(30)]
        reply = sender.client.queue(rows, "noleader")
        assert reply.status == 200, reply.text
        accepted += len(rows)
        [pages] = sender.client.query(["PRAGMA page_count"], level="none").results
        sizes.append(pages["values"][0][0] * 4096)
        time.sleep(0.1)
    expected = [[accepted, accepted * (accepted - 1) // 2]]
    eventually(lambda: sender.client.rows("SELECT sum(count), sum(total) FROM minutes") == expected)
    print(f"{accepted} rows; MiB by tenths: {[size // MEBI for size in sizes[::len(sizes) // 10]]}")
    # It holds the rows of `age`, and those that an election has kept back.
    assert sizes[-1] < (age + 12) * 300 * 1400
    assert sizes[-1] <= sizes[len(sizes) * 8 // 10] * 1.1
