"""Other programs open db.sqlite: while the node runs, when it is stopped, and after a crash. Whenever they
close it, no write is lost or doubled."""

import os
import shutil

import pytest

from other_program import OtherProgram

COUNTED = "SELECT n, (SELECT count(*) FROM l) FROM c"
MUST_REOPEN = "unable to open database file"
NOBODY = 65534


def begin(node):
    node.client.must("CREATE TABLE c(n)", "INSERT INTO c VALUES(0)", "CREATE TABLE l(v)")
    assert node.client.send("POST", "/snapshot").status == 200


def count(node, times):
    """What is applied twice or not at all shows in the sum."""
    for _ in range(times):
        node.client.must("UPDATE c SET n = n + 1", "INSERT INTO l VALUES(1)")


def check(node, times):
    assert node.client.rows(COUNTED) == [[times, times]]
    assert node.client.rows("PRAGMA integrity_check") == [["ok"]]


def test_program_reads_latest_data_of_running_node(node):
    begin(node)
    program = OtherProgram(node)
    for times in range(1, 4):
        count(node, 1)
        assert program.run(COUNTED) == f"[({times}, {times})]"
        if times == 2:
            node.client.send("POST", "/snapshot")
    program.close()
    count(node, 1)
    check(node, 4)


def test_read_that_begins_after_a_snapshot_lets_the_wal_restart(node):
    def salt():
        with open(node.data / "db.sqlite-wal", "rb") as wal:
            return wal.read(24)[16:]

    begin(node)
    program = OtherProgram(node)
    program.run("BEGIN")
    assert program.run("SELECT n FROM c") == "[(0,)]"
    before = salt()
    count(node, 3)
    assert salt() != before
    assert program.run("SELECT n FROM c") == "[(0,)]"
    program.run("ROLLBACK")
    assert program.run(COUNTED) == "[(3, 3)]"
    node.kill()
    program.close()
    node.start()
    check(node, 3)


def test_program_opens_database_of_killed_node(node):
    begin(node)
    count(node, 30)
    node.kill()
    program = OtherProgram(node)
    program.run(COUNTED)
    program.close()
    node.start()
    check(node, 30)


def test_program_keeps_database_open_across_kill_of_node(node):
    begin(node)
    program = OtherProgram(node)
    count(node, 30)
    assert program.run(COUNTED) == "[(30, 30)]"
    node.kill()
    program.close()
    node.start()
    check(node, 30)


def test_program_reads_while_node_stops(node):
    begin(node)
    count(node, 10)
    program = OtherProgram(node)
    program.run("BEGIN")
    program.run(COUNTED)
    count(node, 10)
    assert node.stop() == 0
    assert "lacks the last writes" in node.log()
    program.run("COMMIT")
    program.close()
    node.start()
    check(node, 20)


def test_program_keeps_database_open_across_restart_of_node(node):
    begin(node)
    count(node, 10)
    program = OtherProgram(node)
    program.run(COUNTED)
    node.kill()
    node.start()
    count(node, 20)
    assert node.stop() == 0
    program.close()
    node.start()
    check(node, 30)


@pytest.mark.parametrize("end", ["stop", "kill"])
def test_open_program_reads_current_rows_after_restarts(node, end):
    begin(node)
    program = OtherProgram(node)
    for times in (2, 4):
        count(node, 1)
        getattr(node, end)()
        node.start()
        assert program.run(COUNTED) == f"[({times - 1}, {times - 1})]"
        count(node, 1)
        node.client.send("POST", "/snapshot")
    assert program.run(COUNTED) == "[(4, 4)]"
    program.close()
    check(node, 4)


@pytest.mark.slow
def test_read_across_a_restart_keeps_its_rows(node):
    begin(node)
    program = OtherProgram(node)
    program.run("BEGIN")
    assert program.run("SELECT n FROM c") == "[(0,)]"
    node.kill()
    node.start()
    node.await_log("must reopen it")
    count(node, 3)
    assert node.client.send("POST", "/snapshot").status == 200
    assert program.run(COUNTED) == "[(0, 0)]"
    program.run("COMMIT")
    assert program.run(COUNTED) == MUST_REOPEN
    program.close()
    assert (node.data / "db.sqlite-wal").exists()
    check(node, 3)


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can run a program as another user")
def test_group_of_the_data_directory_reads_only_the_database(node, home):
    def open_as_other_user():
        return OtherProgram(node, user=NOBODY, group=NOBODY, extra_groups=[])

    begin(node)
    home.chmod(0o755)
    os.chown(node.data, -1, NOBODY)
    node.data.chmod(0o750)
    node.restart()
    program = open_as_other_user()
    for times in (1, 2):
        count(node, 1)
        assert program.run(COUNTED) == f"[({times}, {times})]"
        node.restart()
    assert "readonly" in program.run("DELETE FROM c")
    program.close()
    assert node.client.send("POST", "/db/load", node.client.send("GET", "/db/backup").body).status == 200
    count(node, 1)
    assert node.stop() == 0
    program = open_as_other_user()
    assert program.run(COUNTED) == "[(3, 3)]"
    node.start()
    count(node, 1)
    assert program.run(COUNTED) == "[(4, 4)]"
    program.close()
    shared = {path.name for path in node.data.glob("*") if path.stat().st_mode & 0o077}
    assert shared == {"db.sqlite", "db.sqlite-wal", "db.sqlite-shm"}


def test_program_keeps_replaced_database_open(node):
    """SQLite deletes the write-ahead log by its name when the last program closes the database."""
    begin(node)
    count(node, 5)
    program = OtherProgram(node)
    assert program.run(COUNTED) == "[(5, 5)]"
    backup = node.client.send("GET", "/db/backup").body
    loaded = node.client.send("POST", "/db/load", backup, {"Content-Type": "application/octet-stream"})
    assert loaded.status == 200
    count(node, 5)
    assert program.run(COUNTED) == MUST_REOPEN
    program.close()
    assert (node.data / "db.sqlite-wal").exists()
    program = OtherProgram(node)
    assert program.run(COUNTED) == "[(10, 10)]"
    program.close()
    check(node, 10)


def test_killed_new_node_does_not_warn_of_another_program(node):
    node.client.must("CREATE TABLE t(a)")
    for _ in range(2):
        node.kill()
        node.start()
    assert "was written to after this node's last snapshot" not in node.log()


def test_changed_database_of_stopped_node_is_logged_at_its_start(node):
    begin(node)
    node.stop()
    node.start()
    assert "was written to after this node's last snapshot" not in node.log()
    node.stop()
    program = OtherProgram(node)
    program.run("UPDATE c SET n = 7")
    program.close()
    node.start()
    node.await_log("was written to after this node's last snapshot")


def test_directory_in_the_place_of_the_log_of_rqlite_keeps_only_that_out(node):
    node.stop()
    assert (node.data / "raft.db").is_dir()
    shutil.rmtree(node.data / "raft")
    for path in node.data.glob("db.sqlite*"):
        path.unlink()
    node.start()
