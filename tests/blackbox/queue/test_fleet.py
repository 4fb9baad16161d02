"""examples/fleet and docs/guides/fleet.md. tests/faults/test_fleet_year.py has the long form of the year."""

import json
import os
import subprocess
import sys
from contextlib import ExitStack, closing

import pytest

import sqlite_library  # noqa: F401  (before sqlite3)
import sqlite3
from devices import ALL_DEVICES, EXAMPLE, SCHEMA, blocks, migration, sender
from fakes.http_service import HttpService, QuietHandler
from fleet import Fleet
from fleet_events import EVENTS, FEW_LETTERS
from guards import basic
from node import free_ports

MIGRATIONS = [migration("New firmware sends a new column"), migration("Or store its letters")]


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


# The trigger, as the example has it and after each migration of the guide.

class Table:
    def __init__(self, migrations):
        self.user = "sensor-1"
        self.database = sqlite3.connect(":memory:")
        self.database.create_function("current_user", 0, lambda: self.user)
        self.database.executescript("".join([SCHEMA, *MIGRATIONS[:migrations]]))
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


@pytest.fixture(params=range(len(MIGRATIONS) + 1))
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
    table = Table(len(MIGRATIONS))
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


# The sender.

NUMBERED = {"X-Rqlite-Sequence-Number": 1}


class Receiver(HttpService):
    """Gives these responses, and then accepts everything."""

    def __init__(self, *responses):
        self.requests = requests = []
        responses = list(responses)

        class Handler(QuietHandler):
            def do_POST(self):
                body = self.rfile.read(int(self.headers["Content-Length"]))
                requests.append((self.path, [json.loads(line) for line in body.splitlines()]))
                status, headers = responses.pop(0) if responses else (200, NUMBERED)
                self.send_response(status)
                for name, value in {**headers, "Content-Length": 0}.items():
                    self.send_header(name, value)
                self.end_headers()

        super().__init__(Handler)


@pytest.fixture
def files(tmp_path):
    (tmp_path / "token").write_text("token\n")
    return tmp_path / "token", tmp_path / "buffer"


def test_sender_keeps_a_reading_and_its_id_until_a_node_accepts_it(files):
    refusals = [(200, {}), (302, {"Location": "/"}), (400, {}), (408, NUMBERED), (503, {})]
    with closing(Receiver(*refusals)) as receiver:
        program = sender.Sender([f"http://{receiver.address}/prefix/"], *files)
        program.add({"celsius": 1})
        assert [program.flush() for _ in range(7)] == [False] * 5 + [True] * 2
    [first, *others] = receiver.requests
    assert first[0] == "/prefix/db/rows/my_readings" and others == [first] * 5


def test_sender_passes_a_node_that_is_down_and_splits_a_large_buffer(files):
    lines = "".join(f'{{"time": {second}}}\n\n' for second in range(2))
    with closing(Receiver()) as receiver:
        down = f"http://127.0.0.1:{free_ports(1)[0]}"
        before_the_restart = sender.Sender([down], *files)
        before_the_restart.add(*({"time": second} for second in range(-2500, 0)))
        assert not before_the_restart.flush()
        subprocess.run([sys.executable, EXAMPLE / "sender.py", "--token", files[0], "--buffer", files[1],
                        down, f"http://{receiver.address}"], input=lines, text=True, check=True, timeout=60)
    assert [len(rows) for _, rows in receiver.requests] == [1000, 1000, 501, 1]
    assert [row["time"] for _, rows in receiver.requests for row in rows] == list(range(-2500, 2))
