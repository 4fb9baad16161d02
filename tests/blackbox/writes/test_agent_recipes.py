"""The tables and jobs of docs/guides/agents.md, with rows as the agents send them.
tests/faults/test_agents.py runs the real agents."""

import json
import os
import re
import signal
import sqlite3
import time
from contextlib import closing

import pytest

from agent_recipes import SYSLOG_NG, TELEGRAF, section
from disk import MEBI
from figures import value
from node import eventually

DAY = 86400


def metric(second, number=0, text="pulse"):
    """Events of the same second differ only in `number`."""
    return {"name": "meter", "tags": {"topic": "a"}, "fields": {"text": text},
            "timestamp": second * 10**9 + number, "unit": "ns"}


def line(second, number=0, text="pulse"):
    return {"id": f"a@{number:016x}", "host": "web", "program": "meter", "level": "info", "message": text,
            "time": time.strftime("%Y-%m-%dT%H:%M:%S+00:00", time.gmtime(second))}


class Table:
    """The table of a recipe, at a node that has no job yet."""

    def __init__(self, recipe, node, jobs_file):
        self.recipe, self.node, self._jobs_file = recipe, node, jobs_file
        self.name = recipe.table
        self.row = metric if recipe is TELEGRAF else line

    def post(self, rows, parameters="wait"):
        return self.node.client.send("POST", f"/db/rows/{self.name}?{parameters}", rows)

    def store(self, rows):
        reply = self.post(rows)
        assert reply.status == 200 and "error" not in reply.text, reply.text

    def column(self, expression):
        return self.node.client.column(f"SELECT {expression} FROM {self.name} ORDER BY seq")

    def count(self):
        return self.node.client.value(f"SELECT count(*) FROM {self.name}")

    def start_job(self, days_later=0):
        sql = self.recipe.job["sql"].replace("'now'", f"'now', '+{days_later} days'")
        self._jobs_file.write_text(json.dumps([{**self.recipe.job, "every": "1s", "sql": sql}]))
        self.node.signal(signal.SIGHUP)


@pytest.fixture(params=[TELEGRAF, SYSLOG_NG], ids=lambda recipe: recipe.heading)
def recipe(request):
    return request.param


@pytest.fixture
def make_table(start_node, home):
    def make(recipe, *flags, schema=None, **options):
        path = home / "jobs.json"
        path.write_text("[]")
        node = start_node("-jobs", str(path), *flags, **options)
        node.client.must(schema or recipe.schema)
        return Table(recipe, node, path)

    return make


@pytest.fixture
def table(make_table, recipe):
    return make_table(recipe)


@pytest.fixture
def now():
    return int(time.time())


def test_burst_of_equal_events_is_stored_once(table, now):
    burst = [table.row(now, number) for number in range(1000)]
    for batch in burst[:600], burst[:600], burst, burst[-1:] * 2:
        table.store(batch)
    assert table.column("at") == [now] * 1000
    assert table.node.client.queue_report()["dead_letters"] == 0


def steps_to_insert(schema, name, rows):
    """In hundreds of SQLite's steps, which do not depend on the machine's load."""
    steps = []
    with closing(sqlite3.connect(":memory:")) as database:
        database.executescript(schema)
        database.set_progress_handler(lambda: steps.append(1), 100)
        database.executemany(
            f"INSERT INTO {name}({', '.join(rows[0])}) VALUES({', '.join('?' * len(rows[0]))})",
            [[json.dumps(each) if isinstance(each, dict) else each for each in row.values()] for row in rows])
        assert database.total_changes == len(rows)
    return len(steps)


@pytest.mark.parametrize("recipe, schema, row", [
    (TELEGRAF, TELEGRAF.schema, metric), (SYSLOG_NG, SYSLOG_NG.schema, line),
    (TELEGRAF, TELEGRAF.schema, lambda second, number: {**metric(second), "tags": {"cpu": number}}),
    (TELEGRAF, TELEGRAF.schema.replace("(timestamp, name, tags)", "(timestamp, name, tags, fields)"),
     lambda second, number: metric(second, text=number))],
    ids=["metrics", "lines", "many series", "one timestamp"])
def test_work_grows_linearly_with_a_burst(recipe, schema, row, now):
    small, large = (steps_to_insert(schema, recipe.table, [row(now, number) for number in range(count)])
                    for count in (500, 2000))
    assert large < 4.2 * small


def test_rows_of_a_wrong_clock_are_stored_and_expire_like_others(table, now):
    # Half an hour after a restart at 0, nanoseconds look like the milliseconds of recent years.
    seconds = [0, 1, (now - 100 * DAY) // 10**6, 946_684_800, now + DAY, now + 3650 * DAY]
    rows = [table.row(second) for second in seconds]
    table.store(rows)
    table.store(rows + [table.row(now - 31 * DAY)])
    table.start_job()
    eventually(lambda: table.count() == len(seconds))
    assert table.column("sent") == seconds
    assert all(now <= at <= time.time() for at in table.column("at"))
    table.start_job(days_later=31)
    eventually(lambda: table.count() == 0)


def test_repetition_is_dropped_although_the_nodes_time_has_changed(table, now):
    table.store([table.row(0)])
    table.node.client.must(f"UPDATE {table.name} SET received = received - {DAY}")
    table.store([table.row(0)])
    assert table.count() == 1


def test_nodes_time_can_replace_every_clock(make_table, recipe, now):
    [definition] = re.findall(r"define `at` as `(.*?)`", section("A sender's clock may be wrong"))
    table = make_table(recipe, schema=re.sub(r"AS \(iif\(sent.*\)", definition, recipe.schema))
    table.store([table.row(now - 100 * DAY)] * 2)
    assert table.column(f"at >= {now}") == [1]


def test_rows_with_a_new_key_are_stored_after_the_column_is_added(table, now):
    early = {**table.row(now, 1), "site": "north"}
    for _ in range(2):
        assert table.post([table.row(now, 0), early], "").status == 200
    table.store([])
    assert table.count() == 1
    table.node.client.must(f"ALTER TABLE {table.name} ADD COLUMN site")
    table.store([table.row(now, 2), {**table.row(now, 3), "site": "south"}])
    assert table.node.client.send("POST", "/db/queue/failed?all").json["failed"] == 0
    assert table.column("site") == [None, None, "south", "north"]


def test_query_returns_a_time_series(make_table, now):
    table, minute = make_table(TELEGRAF), now // 60 * 60 - 120
    table.store([{**metric(second), "name": "mem", "tags": {"host": "web"}, "fields": {"used_percent": used}}
                 for second, used in [(now - DAY, 1), (minute, 10), (minute + 59, 20), (minute + 60, 40)]])
    [query] = TELEGRAF.queries
    assert table.node.client.rows(query) == [[minute, "web", 15], [minute + 60, "web", 40]]
    assert "SCAN" not in str(table.node.client.rows("EXPLAIN QUERY PLAN " + query))


def test_table_with_its_job_stops_growing(table, now):
    client, pages = table.node.client, []
    assert "SCAN" not in str(client.rows("EXPLAIN QUERY PLAN " + table.recipe.job["sql"]))
    table.start_job()
    table.store([table.row(now)])
    for round in range(3):
        table.store([table.row(now - 31 * DAY, round * 3000 + number) for number in range(3000)])
        eventually(lambda: table.count() == 1)
        pages.append(client.value("PRAGMA page_count"))
    assert pages[2] <= pages[0] * 1.1
    assert not client.status(f"jobs.{table.recipe.job['name']}.warning")


@pytest.mark.slow
def test_job_frees_a_full_disk(make_table, recipe, small_disk, now):
    table = make_table(recipe, directory=small_disk / "node")
    batches = []
    while True:
        batches.append([table.row(now - 31 * DAY, len(batches) * 100 + n, "x" * 1000) for n in range(100)])
        if "disk is full: no rows" in table.post(batches[-1], "timeout=1s").text:
            break
    table.start_job()
    fresh = [table.row(now, number) for number in range(100)]
    eventually(lambda: table.post(fresh).status == 200, within=60)
    eventually(lambda: table.column("at") == [now] * 100, within=60)
    assert table.node.client.queue_report()["dead_letters"] == 0


def test_advice_for_other_agents_drops_only_repetitions(client):
    [constraint] = re.findall(r"declare that column `(.*?)`", section("Other agents"))
    client.must(f"CREATE TABLE events(id {constraint}, message)")
    for _ in range(2):
        client.send("POST", "/db/rows/events", [{"id": number, "message": "pulse"} for number in range(100)])
    client.queue([], "wait")
    assert client.column("SELECT id FROM events ORDER BY id") == list(range(100))
    assert client.queue_report()["dead_letters"] == 0


HISTORY_OFF, HISTORY_SHORT = re.findall(r"^\| `(-history .*?)`", section("History under steady ingest"), re.M)


@pytest.mark.slow
@pytest.mark.parametrize("flags, shrinks", [
    ("-history-size 1", True), (HISTORY_OFF, False), (HISTORY_SHORT, False)], ids=["default", "off", "short"])
def test_history_shrinks_only_without_the_guides_settings(make_table, now, flags, shrinks):
    """An hour becomes a second. The sender adds 180 MB to history, and at most 12 MB in a second."""
    flags = re.sub(r"size \d+", f"size {120 * MEBI}", flags).replace("1h", "1s")
    table = make_table(SYSLOG_NG, *flags.split())
    table.start_job()
    for batch in range(150):
        table.store([line(now - 31 * DAY, batch * 200 + number, os.urandom(5000).hex())
                     for number in range(200)])
        time.sleep(0.1)
    if shrinks:
        table.node.await_log("history shrinks")
    else:
        assert "history shrinks" not in table.node.log()
        assert value(table.node, "rqlite_history_bytes") < 120 * MEBI
