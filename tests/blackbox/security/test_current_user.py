"""current_user(), and the view of examples/fleet through which a device reaches only its own rows."""

import sqlite3
from contextlib import closing

import pytest

from client import target
from devices import READ, SCHEMA, device
from guards import BCRYPT_OF_SECRET, basic, user
from past import await_recording
from protocols.coding_agent import Agent
from protocols.events import Events
from protocols.streams import Stream, Transaction

ROOT, ANN, BOB = (basic(name, "pw") for name in ("root", "ann", "bob"))


def post(node, sender, path, body):
    reply = node.client.send("POST", path, body, sender)
    assert reply.status == 200, reply.text
    return reply


def stored(node):
    reply = post(node, ROOT, "/db/query", ["SELECT device, time, celsius FROM readings"])
    return reply.results[0].get("values", [])


@pytest.fixture
def node(start_guarded):
    node = start_guarded(user("root", "all"), device("ann"), device("bob"))
    node.login = ROOT
    await_recording(node)
    assert "error" not in post(node, ROOT, "/db/execute", [SCHEMA]).text
    return node


def test_every_read_shows_only_own_rows(node):
    for sender, celsius in (ANN, 1), (BOB, 2):
        post(node, sender, "/db/rows/my_readings?wait", {"time": 7, "celsius": celsius})
    for sender, celsius in (ANN, 1), (BOB, 2), (ANN, 1):
        own = [[7, celsius]]
        for path in ("/db/query", "/db/query?level=strong", "/db/request", "/db/script", "/db/dry-run"):
            assert post(node, sender, path, [READ]).results[0]["values"] == own, path
        assert node.client.send("GET", target("/db/query", q=READ), None, sender).results[0]["values"] == own
        transaction = Transaction(node, headers=sender)
        assert transaction.rows(READ) == own
        transaction.roll_back()
        assert Stream(node, sender).rows(READ) == own
        assert Agent(node, sender).rows(READ) == own
    assert "values" not in post(node, ROOT, "/db/query", [READ]).results[0]


def test_device_finds_its_last_hour_by_the_index(node):
    plan = "EXPLAIN QUERY PLAN SELECT avg(celsius) FROM my_readings WHERE time > unixepoch() - 3600"
    [[*_, step]] = post(node, ANN, "/db/query", [plan]).results[0]["values"]
    assert step.endswith("(device=? AND time>?)")


def test_equal_live_queries_of_two_devices_differ(node):
    count = "SELECT total(celsius) FROM my_readings"
    with Events(node.address, count, headers=ANN) as ann, Events(node.address, count, headers=BOB) as bob:
        assert (ann.value(), bob.value()) == (0, 0)
        for sender, celsius in (ANN, 1), (BOB, 2):
            post(node, sender, "/db/rows/my_readings?wait", {"time": 7, "celsius": celsius})
        assert (ann.value(), bob.value()) == (1, 2)


def test_alternating_devices_share_a_batch_but_not_a_name(node):
    for time in range(50):
        post(node, (ANN, BOB)[time % 2], "/db/rows/my_readings", {"time": time, "celsius": time % 2})
    post(node, ROOT, "/db/execute?queue&wait", [])
    assert sorted(stored(node)) == sorted([("ann", "bob")[time % 2], time, time % 2] for time in range(50))


def test_device_cannot_pose_as_another(node):
    for sql in ("INSERT INTO readings(device, time, celsius) VALUES('bob', 1, 1)", "SELECT * FROM readings",
                "INSERT INTO my_readings(device, time, celsius) VALUES('bob', 1, 1)"):
        assert "error" in post(node, ANN, "/db/request", [sql]).results[0], sql
    assert stored(node) == []


def test_client_without_a_proven_name_has_no_rows(start_guarded):
    node = start_guarded(user("root", "all"), device("*"), user("eve", password=BCRYPT_OF_SECRET))
    post(node, ROOT, "/db/execute", [SCHEMA])
    for sender in {}, basic("eve", "wrong"):
        reply = post(node, sender, "/db/request", ["INSERT INTO my_readings(time) VALUES(1)", READ])
        assert "NOT NULL" in reply.results[0]["error"] and "values" not in reply.results[1]


def test_resent_letter_and_undo_keep_the_sender(node):
    post(node, ROOT, "/db/execute", ["CREATE TRIGGER closed BEFORE INSERT ON readings BEGIN "
                                     "SELECT RAISE(ABORT, 'closed'); END"])
    post(node, ANN, "/db/rows/my_readings?wait", {"time": 7, "celsius": 500})
    post(node, ROOT, "/db/execute", ["DROP TRIGGER closed"])
    assert post(node, ROOT, "/db/queue/failed?all", None).json["stored"] == 1
    mistake = post(node, ROOT, "/db/execute?raft_index", ["DELETE FROM readings"]).json["raft_index"]
    post(node, ROOT, f"/db/undo/{mistake}", None)
    assert stored(node) == [["ann", 7, 500]]


def test_backups_load_again_and_plain_sqlite_reads_their_tables(node, tmp_path):
    post(node, ANN, "/db/rows/my_readings?wait", {"time": 7, "celsius": 1})
    file, text = (node.client.send("GET", f"/db/backup{form}", None, ROOT).body for form in ("", "?fmt=sql"))
    (tmp_path / "copy.db").write_bytes(file)
    with closing(sqlite3.connect(tmp_path / "copy.db")) as copy:
        assert copy.execute("SELECT device FROM readings").fetchall() == [("ann",)]
    for backup in file, text:
        post(node, ROOT, "/db/execute", ["DROP VIEW my_readings", "DROP TABLE readings"])
        assert "error" not in post(node, ROOT, "/db/load", backup).text
        assert post(node, ANN, "/db/query", [READ]).results[0]["values"] == [[7, 1]]
