"""examples/fleet and docs/guides/fleet.md. tests/faults/test_fleet_year.py has the long form of the year."""

import json
import os
import subprocess
import time
from contextlib import ExitStack
from pathlib import Path

import pytest

import sqlite_library  # noqa: F401  (before sqlite3)
import sqlite3
from devices import ALL_DEVICES, EXAMPLE, SCHEMA, blocks, migration
from fleet import Fleet
from fleet_events import EVENTS, FEW_LETTERS
from guards import basic
from node import RQLITED

ACCEPT_TEMP, ADD_HUMIDITY = migration("Or store its letters"), migration("New firmware sends a new column")


def test_stored_rows_equal_the_measured_ones_after_each_event(home):
    with ExitStack() as cleanup:
        fleet = Fleet(cleanup, home, os.environ.get("FAULT_SEED", "1"), FEW_LETTERS)
        send_as_the_guide_does(fleet)
        for event in EVENTS:
            print(f"day {fleet.today}: {event.__name__}")
            event(fleet)
            fleet.pass_days(9)
            fleet.check()


def send_as_the_guide_does(fleet):
    _, with_the_sender, with_curl = blocks("Add a device")
    fleet.device(17).expect([{"time": 1767225600, "celsius": 21.5}, {"time": 1767225660, "celsius": 21.6}])
    fleet.enter(f"cp {fleet.device(17).token} .\n" + with_the_sender + with_curl + with_curl)
    fleet.check()
    assert "sensor-17" in fleet.enter(blocks("Try it")[0])


def test_nobody_can_use_an_unchanged_copy_of_the_credentials_file(start_node):
    node = start_node("-auth", EXAMPLE / "users.json")
    for name in "owner", "node", "sensor-1", "sensor-*":
        assert node.client.send("POST", "/db/query", ["SELECT 1"], basic(name, "")).status == 401


def test_entry_for_a_leaked_token_repeats_the_rights_of_all_devices():
    entry = json.loads(blocks("A token leaks")[0])
    del entry["username"], entry["tokens_issued_after"]
    assert entry | {"usernames": "sensor-*"} == ALL_DEVICES


EARLIER_SCHEMA = """
CREATE TABLE readings(seq INTEGER PRIMARY KEY AUTOINCREMENT, at INTEGER NOT NULL DEFAULT (unixepoch()),
                      device TEXT NOT NULL, time INTEGER, id, celsius REAL);
CREATE INDEX readings_at ON readings(at);
CREATE INDEX readings_device ON readings(device, time, id, celsius);
"""


def test_upgrade_keeps_the_rows_of_an_earlier_table(node):
    past = int(time.time()) - 7200
    old = [(past, 1), (past + 1.5, "nan"), (0, 2), ("2026-01-01", 3), (past * 1000, 1e300)]
    insert = "INSERT INTO readings(device, time, celsius) VALUES('a', ?, ?)"
    node.client.must(EARLIER_SCHEMA, "CREATE VIEW my_readings AS SELECT time FROM readings",
                     "CREATE VIEW own_view AS SELECT time, celsius FROM readings",
                     *([insert, *row] for row in old))
    node.client.must("UPDATE readings SET id = 1")  # so two rows look like repeats in the new table
    node.client.must("UPDATE readings SET time = 'x' WHERE celsius = 2")
    settings = {"PATH": f"{Path(RQLITED).parent}:{os.environ['PATH']}",
                "RQLITE_HOST": f"http://{node.address}"}
    [replace_table] = blocks("Upgrade an earlier table")
    subprocess.run(["bash", "-ec", replace_table], cwd=EXAMPLE, check=True, env=os.environ | settings)
    node.client.must("INSERT INTO readings(device, celsius) VALUES('a', 4)")
    assert node.client.rows("SELECT seq, time, celsius, measured = at FROM readings ORDER BY seq") == [
        [1, past, 1, 0], [2, past + 1, None, 0], [3, None, 2, 1],
        [4, None, 3, 1], [5, past * 1000, None, 1], [6, None, 4, 1]]
    assert node.client.value("SELECT count(*) FROM own_view") == 6
    assert node.client.value("SELECT count(*) FROM old_readings") == 5
    node.client.must(*["INSERT INTO readings(device, id) VALUES('a', 7)"] * 2)
    assert node.client.value("SELECT count(*) FROM readings WHERE id = 7") == 1


# The triggers, as the example has them and after each migration of the guide.

class Table:
    def __init__(self, change):
        self.user = "sensor-1"
        self.database = sqlite3.connect(":memory:")
        self.database.create_function("current_user", 0, lambda: self.user)
        self.database.executescript(SCHEMA + change)
        self.columns = [name for name, in self.database.execute(
            "SELECT name FROM pragma_table_info('my_readings')")]

    def insert(self, reading):
        self.database.execute(f"INSERT INTO my_readings({', '.join(reading)}) "
                              f"VALUES({', '.join('?' * len(reading))})", list(reading.values()))

    def count(self):
        return self.database.execute("SELECT count(*) FROM readings").fetchone()[0]

    def steps_of(self, reading):
        steps = []
        self.database.set_progress_handler(lambda: steps.append(None), 1)
        self.insert(reading)
        self.database.set_progress_handler(None, 1)
        return len(steps)


@pytest.fixture(params=["", ACCEPT_TEMP, ADD_HUMIDITY], ids=["example", "temp", "humidity"])
def table(request):
    made = Table(request.param)
    yield made
    made.database.close()


def test_trigger_drops_a_repeat_only_if_it_has_an_id(table):
    with_id = [{"time": second, "id": name, "celsius": 1} for second in (None, 0, 1) for name in (0, "0")]
    without_id = [{"time": second, "celsius": 1} for second in (None, 0)]
    for table.user in "sensor-1", "sensor-2":
        for each in 2 * (with_id + without_id):
            table.insert(each)
    assert table.count() == 2 * (len(with_id) + 2 * len(without_id))


def test_time_loses_its_fraction(table):
    table.insert({"time": 1767225600.9, "celsius": 1})
    assert table.database.execute("SELECT time FROM readings").fetchall() == [(1767225600,)]


def test_misspelt_reading_is_a_repeat_of_itself_and_of_the_corrected_one():
    table = Table(ACCEPT_TEMP)
    for each in {"id": 1, "temp": 1}, {"id": 1, "temp": 1}, {"id": 1, "celsius": 1}, {"id": 2, "temp": 2}:
        table.insert(each)
    assert table.database.execute("SELECT celsius FROM readings ORDER BY 1").fetchall() == [(1,), (2,)]


def test_check_for_repeats_does_not_slow_down_if_only_one_column_changes(table):
    for column in table.columns:
        table.user = column
        table.insert({column: 0})
        first = table.steps_of({column: 1})
        for value in range(2, 500):
            table.insert({column: value})
        assert table.steps_of({column: 500}) < 2 * first, column


@pytest.mark.parametrize("reading", [{"celsius": "nan"}, {"celsius": "1e999"}, {"celsius": -1e300},
                                     {"time": "2026-01-01T00:00:00Z"}], ids=str)
def test_table_refuses_a_value_that_would_spoil_reports(table, reading):
    with pytest.raises(sqlite3.IntegrityError):
        table.insert(reading)


def test_measured_is_the_time_of_arrival_unless_the_devices_time_is_credible(table):
    now, day = int(time.time()), 86400
    for second in now - 29 * day, None, now + 3000, now + 4000, now * 1000, now - 31 * day, 0:
        table.insert({"time": second})
    credible, *others = table.database.execute("SELECT measured, at, bad_clock FROM readings ORDER BY seq")
    assert (credible[0], credible[2]) == (now - 29 * day, 0)
    assert [(measured - at, flag) for measured, at, flag in others] == [(0, None), (0, 0), *[(0, 1)] * 4]
