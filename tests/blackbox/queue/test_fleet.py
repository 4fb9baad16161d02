"""examples/fleet and docs/guides/fleet.md. tests/faults/test_fleet_year.py has the long form of the year."""

import json
import os
import subprocess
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


def test_migration_stores_what_the_key_of_the_earlier_recipe_has_refused(start_node, home):
    device = {"username": "sensor-1", "password": "p", "perms": ["limited"], "tables": ALL_DEVICES["tables"]}
    others = [{"username": "o", "password": "p", "perms": ["all"]}, {"username": "*", "perms": ["ready"]}]
    (home / "users.json").write_text(json.dumps([device, *others]))
    node, owner = start_node("-auth", home / "users.json"), basic("o", "p")
    node.client.send("POST", "/db/execute", [
        "CREATE TABLE readings(device TEXT, time INTEGER, celsius REAL, PRIMARY KEY(device, time))",
        "CREATE VIEW own_view AS SELECT device, celsius FROM readings",
        "CREATE VIEW my_readings AS SELECT time, celsius FROM readings WHERE device = current_user()",
        "CREATE TRIGGER add_reading INSTEAD OF INSERT ON my_readings BEGIN "
        "INSERT INTO readings VALUES (current_user(), new.time, new.celsius); END"], owner)
    for celsius in 1, 1, 2:
        reading = {"time": 0, "celsius": celsius}
        node.client.send("POST", "/db/rows/my_readings?wait", reading, basic("sensor-1", "p"))
    settings = {"PATH": f"{Path(RQLITED).parent}:{os.environ['PATH']}", "RQLITE_USER": "o:p",
                "RQLITE_HOST": f"http://{node.host}:{node.port}"}
    subprocess.run(["bash", "-ec", *blocks("Migrate the recipe of 0.7.0")], cwd=EXAMPLE, check=True,
                   env=os.environ | settings)
    reply = node.client.send("POST", "/db/query", ["SELECT * FROM own_view ORDER BY celsius"], owner)
    assert reply.json["results"][0]["values"] == [["sensor-1", 1], ["sensor-1", 2]]


# The trigger, as the example has it and after each migration of the guide.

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


def test_trigger_drops_only_exact_repeats(table):
    readings = [{"time": None}] + [{column: value} for column in table.columns if column != "temp"
                                   for value in (0, 1.5, "12", "n/a")]
    for table.user in "sensor-1", "sensor-2":
        for each in 2 * readings:
            table.insert(each)
    assert table.count() == 2 * len(readings)


def test_misspelt_reading_is_a_repeat_of_itself_and_of_the_corrected_one():
    table = Table(ACCEPT_TEMP)
    for each in {"temp": 1}, {"temp": 1}, {"celsius": 1}, {"temp": 2}:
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
