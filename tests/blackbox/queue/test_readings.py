"""docs/guides/readings.md on one node. test_fleet.py checks its rollups through the events of a cluster."""

import csv
import json
import re
import shutil
import time
from contextlib import closing
from datetime import datetime
from zoneinfo import ZoneInfo

import pytest

from devices import EXAMPLE, READINGS_GUIDE, ROLLUPS, SCHEMA, blocks, device
from fakes.http_service import HttpService, QuietHandler
from guards import basic, user
from guides import bash_in
from node import eventually
from rollups import DAY, Ledger

# Its days begin in the middle of an hour of UTC, and the month of the bill has a day of 23 hours.
ZONE = ZoneInfo("Australia/Adelaide")
SHARED_FLAGS = ("-time-zone", ZONE.key)
NOW = int(datetime(2026, 11, 15, 0, 10, tzinfo=ZONE).timestamp())
# By their comments, and with a clock that stands at NOW.
REPORTS = {name: sql.replace("unixepoch()", str(NOW)).replace("'now'", f"{NOW}, 'unixepoch'")
           for name, sql in re.findall(r"^-- ([^\n]+)\n(.*?);$", READINGS_GUIDE, re.M | re.S)}
# Up to NOW: every 20 minutes for 50 days, and every 31 hours for 14 months. sensor-2 has a gap, sensor-3 has
# had no value for five hours, and sensor-4 has a wrong clock.
FILL = f"""
INSERT INTO readings(at, time, device, celsius, bad_clock)
SELECT {NOW} - age, iif(number = 4, 9e9, {NOW} - age), 'sensor-' || number,
       iif(number = 3 AND age < 18000, NULL, (age / 1200 * number) % 89 / 4.0), number = 4
FROM (SELECT value AS age FROM generate_series(0, 50 * {DAY}, 1200)
      UNION SELECT value FROM generate_series(0, 425 * {DAY}, 31 * 3600)),
     (SELECT value AS number FROM json_each('[2, 3, 4, 17]'))
WHERE NOT (number = 2 AND age BETWEEN 10000 AND 20000)"""


def section(heading):
    return blocks(heading, READINGS_GUIDE)


@pytest.fixture
def node(start_node):
    return start_node(*SHARED_FLAGS)


@pytest.fixture(scope="module")
def filled(shared):
    """The ledger of the shared node, whose raw rows are gone."""
    ledger = Ledger(ZONE)
    shared.client.must(SCHEMA, ROLLUPS, FILL)
    ledger.note_new_rows(shared.client.rows)
    shared.client.must(f"DELETE FROM readings WHERE at < {NOW - DAY}")
    return ledger


@pytest.fixture
def terminal(tmp_path):
    """Returns a function that enters commands for a node, in a directory with the example's rollups."""
    shutil.copy(EXAMPLE / "rollups.sql", tmp_path)
    with bash_in(tmp_path) as enter:
        yield lambda node, commands: enter(
            f"export RQLITE_HOST=http://{node.address} RQLITE_USER=any:body\n{commands}")


def october(ledger, zone, only=None):
    def key_of(second, name):
        day = f"{datetime.fromtimestamp(second, zone):%F}"
        return only in (None, name) and day.startswith("2026-10") and (name, day)

    return [row[:4] for row in ledger.grouped(key_of)]


def expected_reports(ledger):
    local, this_hour = ledger.local, NOW - NOW % 3600

    def averages(key_of, only=None):
        rows = ledger.grouped(lambda second, name: only in (None, name) and key_of(second, name))
        return [[key, total / n, low, high] for key, n, total, low, high in rows]

    def hour(second, _):
        return second >= this_hour - 23 * 3600 and (local(second - second % 3600),)

    def day(second, _):
        return local(second) >= "2026-10-17" and (local(second, "%F"),)

    def month(second, _):
        return local(second) >= "2025-12" and (local(second, "%Y-%m"),)

    return {
        "The latest value of each device": [[name, local(at), value] for name, at, value in ledger.latest()],
        "Devices without a value for an hour": [["sensor-3", local(NOW - 18000)]],
        "Devices with gaps": [["sensor-2", 2, local(this_hour - 4 * 3600)],
                              ["sensor-3", 4, local(this_hour - 4 * 3600)]],
        "One device, a day by hours": averages(hour, "sensor-17"),
        "One device, a month by days": averages(day, "sensor-17"),
        "One device, a year by months": averages(month, "sensor-17"),
        "All devices, a day by hours": averages(hour),
        "All devices, a month by days": averages(day),
        "All devices, a year by months": averages(month),
        "Each device, a month": averages(lambda second, name: day(second, name) and (name,)),
        "Devices with a wrong clock": [["sensor-4", 3]],
        "A month's bill": october(ledger, ZONE),
        "A month's bill in another zone": october(ledger, ZoneInfo("Asia/Tokyo"), "sensor-17")}


def test_each_report_equals_the_same_sum_over_all_rows_ever_stored(shared, filled):
    filled.check(shared.client.rows)
    expected = expected_reports(filled)
    assert expected.keys() == REPORTS.keys()
    for name, sql in REPORTS.items():
        assert shared.client.rows(sql) == expected[name] != [], name


def test_no_report_reads_a_whole_table_that_grows(shared, filled):
    for statistics in "SELECT 'none'", "ANALYZE":
        shared.client.must(statistics)
        for name, sql in REPORTS.items():
            plan = "\n".join(row[-1] for row in shared.client.rows(f"EXPLAIN QUERY PLAN {sql}"))
            assert not re.search(r"SCAN (readings|hours|days)", plan), (name, statistics, plan)


def test_bill_is_written_as_csv(shared, filled, terminal, tmp_path):
    _, with_curl = section("A month's bill")
    (tmp_path / "bill.sql").write_text(f"-- A month's bill\n{REPORTS["A month's bill"]};\n")
    terminal(shared, with_curl)
    header, *rows = csv.reader((tmp_path / "bill.csv").read_text().splitlines())
    assert header == ["device", "day", "readings", "total"]
    assert [[*row[:2], *map(float, row[2:])] for row in rows] == october(filled, ZONE)


def test_half_hours_give_the_bill_in_a_zone_with_half_hours(node, filled):
    node.client.must(SCHEMA, ROLLUPS.replace("3600", "1800"), FILL)
    bill = REPORTS["A month's bill in another zone"].replace("3600", "1800").replace("Tokyo", "Kolkata")
    assert node.client.rows(bill) == october(filled, ZoneInfo("Asia/Kolkata"), "sensor-17")


def test_rollups_are_added_to_a_table_that_has_rows(node, terminal):
    same_second = f"INSERT INTO readings(device, time, celsius) VALUES('sensor-2', {NOW}, ?)"
    node.client.must(SCHEMA, FILL, [same_second, 100], [same_second, -100])
    terminal(node, *section("Add the rollups"))
    node.client.must("INSERT INTO readings(device, time, celsius) SELECT 'sensor-17', time, 1 FROM readings "
                     f"WHERE time BETWEEN {NOW - 9000} AND {NOW}")
    ledger = Ledger(ZONE)
    ledger.imported = {"sensor-2", "sensor-17"}
    ledger.note_new_rows(node.client.rows)
    ledger.check(node.client.rows)


def test_import_can_be_repeated_and_refuses_what_is_no_past_time(node, terminal, tmp_path):
    node.client.must(SCHEMA, ROLLUPS, "INSERT INTO readings(device, celsius) VALUES('sensor-17', 5)")
    sample, import_file, delete_old_rows = section("Import old readings")
    (tmp_path / "old.csv").write_text(sample + "sensor-17,1735689600,20.5\nsensor-17,1735689660,\n")
    terminal(node, import_file * 2)
    (tmp_path / "old.csv").write_text("device,time,celsius\na,1735689600000,1\na,2025-01-01,1\n")
    assert "2 rows failed" in terminal(node, f"{{ {import_file}}} 2>&1 || true\n")
    assert node.client.value("SELECT count(*) FROM readings") == 4
    terminal(node, delete_old_rows)
    assert node.client.column("SELECT celsius FROM readings") == [5]
    assert node.client.rows("SELECT day, n, total FROM days LIMIT 1") == [["2025-01-01", 2, 41]]
    assert node.client.column("SELECT celsius FROM latest") == [5]


def test_job_deletes_the_hours_of_earlier_years(start_node, tmp_path):
    [job] = map(json.loads, section("Disk space"))
    (tmp_path / "jobs.json").write_text(json.dumps([job | {"every": "1s"}]))
    client = start_node("-jobs", tmp_path / "jobs.json").client
    insert = f"INSERT INTO readings(device, time, celsius) VALUES('a', unixepoch() - ?1 * {DAY}, ?1)"
    client.must(SCHEMA, ROLLUPS, *([insert, days] for days in (0, 360, 370, 371)))
    eventually(lambda: client.column("SELECT total FROM hours ORDER BY 1") == [0, 360])
    assert client.value("SELECT count(*) FROM days") == 4


@pytest.mark.slow
def test_device_can_send_20000_readings_at_once_although_rollups_count_as_its_rows(start_guarded):
    rights = device("sensor-1")
    del rights["max_seconds"]  # the machine may be busy
    node, owner = start_guarded(user("root", "all"), rights), basic("root", "pw")
    node.client.send("POST", "/db/execute", [SCHEMA, ROLLUPS], owner)
    node.client.send("POST", "/db/rows/my_readings?wait", [{"celsius": 1}] * 20_000, basic("sensor-1", "pw"))
    [counted] = node.client.send("POST", "/db/query", ["SELECT sum(n) FROM days"], owner).results
    assert counted["values"] == [[20_000]]


class Webhook(HttpService):
    def __init__(self):
        self.events = events = []

        class Handler(QuietHandler):
            def do_POST(self):
                body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
                events.extend(event for entry in body["payload"] for event in entry["events"])
                self.send_response(204)
                self.end_headers()

        super().__init__(Handler)


def test_webhook_is_called_when_a_value_leaves_its_range_and_when_it_returns(start_node, terminal, tmp_path):
    create_alerts, settings = section("Call a webhook when a value leaves its range")
    past = int(time.time()) - 1000
    # The fifth is late. It would end the alert.
    values = [(0, 5), (1, 9), (3, 1), (4, None), (2, 5), (5, 10), (6, 8), (7, 2), (8, 1.5)]
    alerts = [(1, "outside", 1, 9), (2, "back", 6, 8), (3, "outside", 8, 1.5)]
    with closing(Webhook()) as webhook:
        (tmp_path / "cdc.json").write_text(settings.replace("https://hook.example.com",
                                                            f"http://{webhook.address}"))
        node = start_node("-cdc-config", tmp_path / "cdc.json")
        node.client.must(SCHEMA, ROLLUPS)
        terminal(node, create_alerts)
        node.client.send("POST", "/db/rows/readings?wait", [
            {"device": name, "time": past + second, "celsius": celsius}
            for name in ("sensor-without-a-range", "sensor-17") for second, celsius in values])
        eventually(lambda: len(webhook.events) >= 3)
    assert [each["after"] for each in webhook.events] == [
        {"id": number, "device": "sensor-17", "state": state, "measured": past + second, "celsius": celsius}
        for number, state, second, celsius in alerts]
