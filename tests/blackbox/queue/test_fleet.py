"""examples/fleet and docs/guides/fleet.md. tests/faults/test_fleet_year.py has the long form of the year."""

import json
import os
import socket
import subprocess
import sys
from contextlib import ExitStack, closing
from pathlib import Path

import pytest

import sqlite_library  # noqa: F401  (before sqlite3)
import sqlite3
from devices import ALL_DEVICES, EXAMPLE, SCHEMA, blocks, migration, sender
from fakes.http_service import HttpService, QuietHandler
from fleet import Fleet
from fleet_events import EVENTS, FEW_LETTERS
from guards import basic
from node import RQLITED, eventually, free_ports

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
    assert [len(rows) for _, rows in receiver.requests][:2] == [1000, 1000]
    assert [row["time"] for _, rows in receiver.requests for row in rows] == list(range(-2500, 2))


def unsent(buffer):
    with closing(sender.Sender([], None, buffer).buffer) as database:
        return [json.loads(text)["time"] for text, in database.execute("SELECT reading FROM unsent")]


def test_late_response_deletes_no_reading_of_a_later_run(files):
    with closing(Receiver()) as receiver:
        slow, other = (sender.Sender([f"http://{receiver.address}"], *files) for _ in range(2))
        slow.add({"time": 1})

        def others_run_meanwhile(_):
            assert other.flush()
            other.add({"time": 2})
            slow.send = lambda _: False
            return True

        slow.send = others_run_meanwhile
        assert not slow.flush()
    assert unsent(files[1]) == [2]


def test_sender_buffers_its_input_while_a_node_is_silent_and_skips_bad_lines(files):
    with socket.create_server(("127.0.0.1", 0)) as silent, subprocess.Popen(
            [sys.executable, EXAMPLE / "sender.py", "--token", files[0], "--buffer", files[1],
             f"http://127.0.0.1:{silent.getsockname()[1]}"], stdin=subprocess.PIPE, bufsize=0) as program:
        try:
            program.stdin.write(b'{"time": 1}\n')
            silent.settimeout(30)
            with silent.accept()[0]:
                program.stdin.write(b'{"time": nan}\n7\n\xff\n{"time": 2}\n')
                eventually(lambda: unsent(files[1]) == [1, 2])
        finally:
            program.kill()


def test_sender_ends_if_it_cannot_write_its_buffer_during_an_outage(files):
    command = [sys.executable, EXAMPLE / "sender.py", "--token", files[0], "--buffer", files[1],
               f"http://127.0.0.1:{free_ports(1)[0]}"]
    done = subprocess.run(["prlimit", "--fsize=32768", *command], input=json.dumps({"text": "a" * 50_000}),
                          text=True, capture_output=True, timeout=60)
    assert done.returncode == 1 and "sqlite3.OperationalError" in done.stderr
