"""libSQL's ALTER TABLE … ALTER COLUMN … TO …, on each route. The unit tests of sqlite/ have its rules."""

import json
import subprocess

import pytest

from protocols.streams import Stream, Transaction
from scrubs import NOTHING, scrub
from shell import Script

USERS = ("CREATE TABLE users(id INTEGER PRIMARY KEY, age TEXT)", "CREATE INDEX by_age ON users(age)",
         "INSERT INTO users VALUES(1, '10'), (2, '9')", "ALTER TABLE users ADD role TEXT DEFAULT 'user'")
MIGRATION = ["""ALTER TABLE `users` ALTER COLUMN "role" TO "role" text NOT NULL DEFAULT 'guest'""",
             'ALTER TABLE `users` ALTER COLUMN "age" TO "age" integer',
             "INSERT INTO users(age) VALUES('11')"]
TEXT = "".join(each + ";\n" for each in MIGRATION)
BY_AGE = "SELECT age, role FROM users ORDER BY age"
MIGRATED = [[9, "user"], [10, "user"], [11, "guest"]]

ROUTES = {
    "execute": lambda node: node.client.must(*MIGRATION),
    "request": lambda node: node.client.request(MIGRATION, "transaction"),
    "queue": lambda node: node.client.queue(MIGRATION, "wait"),
    "script": lambda node: node.client.send("POST", "/db/script", json.dumps(MIGRATION),
                                            {"Content-Type": "application/json"}),
    "load": lambda node: node.client.send("POST", "/db/load", TEXT, {"Content-Type": "text/plain"}),
    "libsql": lambda node: Stream(node).must("BEGIN", *MIGRATION, "COMMIT"),
}


@pytest.fixture
def node(emptied):
    emptied.client.must(*USERS)
    return emptied


@pytest.mark.parametrize("route", ROUTES)
def test_route_runs_it(node, route):
    ROUTES[route](node)
    assert node.client.rows(BY_AGE) == MIGRATED


def test_shell_runs_it_across_lines(node, tmp_path):
    Script(node, tmp_path).run(TEXT.replace(" TO ", "\nTO\n"))
    assert node.client.rows(BY_AGE) == MIGRATED


def test_describe_knows_it_as_a_write(node):
    assert not Stream(node).result({"type": "describe", "sql": MIGRATION[0]})["is_readonly"]


def test_transaction_is_alike_on_all_members_and_in_a_backup(trio, tmp_path):
    follower = trio.followers()[0]
    follower.client.must(*USERS)
    transaction = Transaction(follower, *MIGRATION)
    refused, = transaction.run("ALTER TABLE users ALTER age TO age text CHECK(age <> 9)").results
    assert refused["error"] == "CHECK constraint failed: age <> 9"
    assert transaction.commit().status == 200
    trio.wait_until_equal()
    for member in trio:
        assert member.client.query([BY_AGE], level="none").results[0]["values"] == MIGRATED
    assert scrub(trio.leader()).items() >= NOTHING.items()

    (tmp_path / "backup").write_bytes(follower.client.send("GET", "/db/backup").body)
    # The system's program: Python's module has the server's SQLite in these tests.
    ordinary = subprocess.run(["sqlite3", tmp_path / "backup", "PRAGMA integrity_check", BY_AGE],
                              capture_output=True, text=True, check=True)
    assert ordinary.stdout.split() == ["ok", "9|user", "10|user", "11|guest"]
