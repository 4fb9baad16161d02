"""The shell's commands .history, .at and .undo."""

import json
import re
from contextlib import closing

import pytest

import sqlite_library  # noqa: F401  (before sqlite3)
import sqlite3
from fakes.history_proxy import HistoryProxy, write
from guards import user
from node import eventually
from shell import Terminal, run

ENDLESS = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT max(i) FROM n"


@pytest.fixture
def node(script):
    return script.node


@pytest.fixture
def proxy(node):
    with closing(HistoryProxy(node)) as made:
        yield made


def commands(server, *lines, options=()):
    """The exit status and the output."""
    done = run("-p", server.port, *options, *(f"--command={line}" for line in lines))
    return done.returncode, done.stdout.decode()


def names(node):
    return node.client.column("SELECT name FROM foo ORDER BY id")


def leave(terminal):
    terminal.type(".quit\r")
    terminal.wait_for("bye~")
    assert terminal.end() == 0


def test_every_read_shows_the_past(node, tmp_path):
    drop = write(node, "DROP TABLE foo")
    for read, expected in [("SELECT * FROM foo", "fiona"), (".tables", "| foo"), (".describe foo", "TEXT"),
                           (".schema", "CREATE TABLE foo"), (".at", f"before {drop}")]:
        assert expected in commands(node, ".forcewrites on", f".at before {drop}", read)[1]
        assert expected not in commands(node, f".at before {drop}", ".at now", read)[1]
        assert expected not in commands(node, f".at {drop}", read)[1]
    commands(node, f".at before {drop}", f".dump {tmp_path}/sql FOO", f".backup {tmp_path}/db")
    assert "fiona" in (tmp_path / "sql").read_text()
    assert sqlite3.connect(tmp_path / "db").execute("SELECT count(*) FROM foo").fetchall() == [(2,)]


def test_a_write_in_the_past_stops_the_script(node):
    last = write(node, "DELETE FROM foo WHERE id = 2")
    for line in ["DELETE FROM foo", "WITH a AS (SELECT 1) DELETE FROM foo RETURNING id", "BEGIN", "VACUUM",
                 "CREATE TEMP TABLE t(a)", "PRAGMA user_version = 3", ".import a.csv foo", ".restore a",
                 ".boot a", ".dry-run DELETE FROM foo", ".queue resend 1", f".undo {last} --confirm"]:
        status, output = commands(node, f".at before {last}", line, ".at now", "DELETE FROM foo")
        assert status == 1 and "the past is read-only" in output, (line, output)
    assert names(node) == ["fiona"]


def test_a_failed_at_stops_the_script(node):
    for target in ["999999", "yesterday", "2001-01-01 10:00", "before", "''", "1 --exact"]:
        status, output = commands(node, f".at {target}", "SELECT * FROM foo")
        assert status == 1 and output.startswith("ERR!") and "fiona" not in output, target


def test_list_follows_the_output_mode_and_its_times_name_states(node):
    last = write(node, ["UPDATE foo SET name = ?", "a&b"])
    [listed] = json.loads(commands(node, ".mode json", ".history --table FOO --limit 1")[1])
    time = listed.pop("time")
    assert listed == {"write": last, "user": "", "rows": 2, "tables": "foo", "error": "",
                      "statement": "UPDATE foo SET name = ? ['a&b']"}
    assert "a&b" in commands(node, f".at {time[:10]} {time[11:-1]}+00:00", "SELECT * FROM foo")[1]
    assert commands(node, ".history --since never", options=["-e"])[0] == 1


def test_undo_with_conflicts_fails_and_names_the_command_that_skips_them(node):
    mistake = write(node, "DELETE FROM foo")
    write(node, "INSERT INTO foo VALUES(2, 'later')")
    status, output = commands(node, f".undo {mistake} --table foo --confirm")
    assert (status, names(node)) == (1, ["later"]) and "foo id=2: " in output
    suggested = output.split("To undo the rest: ")[1].strip()
    assert suggested == f".undo {mistake} --table foo --confirm --skip 1"
    assert (commands(node, suggested)[0], names(node)) == (0, ["fiona", "later"])


def test_undo_can_leave_conflicting_rows_whole(node):
    write(node, "ALTER TABLE foo ADD stamp")
    mistake = write(node, "UPDATE foo SET name = 'x', stamp = 1")
    write(node, "UPDATE foo SET name = 'x', stamp = 2 WHERE id = 2")
    assert "--whole-rows" in commands(node, f".undo {mistake}")[1]
    commands(node, f".undo {mistake} --confirm --skip 1 --whole-rows")
    assert names(node) == ["fiona", "x"]


def test_undo_last_and_a_second_undo(node):
    mistake = write(node, "DELETE FROM foo")
    output = commands(node, "SELECT nme FROM foo", ".undo last")[1]
    assert "DELETE FROM foo" in output and f".undo {mistake} --confirm" in output
    assert (commands(node, ".undo last --confirm")[0], names(node)) == (0, ["fiona", None])
    assert re.fullmatch(r"Nothing was changed. Write \d+ has undone this before.\n",
                        commands(node, f".undo {mistake}")[1])
    status, output = commands(node, ".undo last", "DELETE FROM foo", ".undo last --confirm")
    assert (status, names(node)) == (1, []) and "the last one is now" in output


@pytest.mark.parametrize("lines, is_undone", [
    (["DELETE FROM foo;", "SELECT 1;", "DELETE FROM foo WHERE 0;"], True),
    (["BEGIN;", "DELETE FROM foo;", "COMMIT;"], True),
    ([".restore {}/fix.sql"], True),
    (["BEGIN;", "DELETE FROM foo WHERE 0;", "COMMIT;"], False),
    (["DELETE FROM foo WHERE 0;"], False)])
def test_undo_last_never_takes_another_clients_write_for_its_own(node, tmp_path, lines, is_undone):
    write(node, "CREATE TABLE readings(v)")
    (tmp_path / "fix.sql").write_text("DELETE FROM foo;")
    terminal = Terminal("-p", node.port, home=tmp_path)
    for line in lines:
        terminal.wait_for("> ")
        terminal.type(line.format(tmp_path) + "\r")
    terminal.type("SELECT 'do' || 'ne';\r")
    terminal.wait_for("done")
    write(node, "INSERT INTO readings VALUES(21)")
    # Its commit has the index of that insert.
    terminal.type("BEGIN;\rSELECT 1;\rCOMMIT;\r.undo last --confirm\r")
    terminal.wait_for("Undone by write" if is_undone else "history has no change by this shell")
    leave(terminal)
    assert (names(node), node.client.column("SELECT v FROM readings")) == (["fiona", None], [21])


def test_a_relative_time_stays_fixed(node):
    assert re.match(r"at \d{4}-", commands(node, ".at 0s", ".at")[1])


def test_preview_of_a_range_shows_its_statements(node):
    first, last = (write(node, f"DELETE FROM foo WHERE id = {each}") for each in (1, 2))
    assert re.search("- +2 +2 +DELETE FROM foo", commands(node, f".undo {first}-{last}")[1])


def test_undo_script_can_be_saved_and_run(node, tmp_path):
    mistake = write(node, "DELETE FROM foo")
    assert commands(node, f".once {tmp_path}/undo.sql", f".undo {mistake} --sql") == (0, "")
    assert names(node) == []
    status, output = commands(node, f".read {tmp_path}/undo.sql", options=["--bail"])
    assert (status, names(node)) == (0, ["fiona", None]), output


def test_undo_without_a_response_is_not_repeated(node, proxy):
    mistake = write(node, "DELETE FROM foo")
    proxy.faults["POST /db/undo"] = "drop"
    status, output = commands(proxy, f".undo {mistake} --confirm", options=["-a", node.address])
    assert status == 1 and "check .history before you repeat it" in output
    assert proxy.requests.count(f"POST /db/undo/{mistake}") == 1 and names(node) == []


def test_missing_permission_is_named(start_guarded):
    node = start_guarded(user("reader", "query"), user("auditor", "history"))
    assert "permission history" in commands(node, ".history", options=["-u", "reader:pw"])[1]
    assert "history and execute" in commands(node, ".undo 1 --confirm", options=["-u", "auditor:pw"])[1]


def test_terminal_gets_escapes_and_the_next_page(node, tmp_path):
    last = write(node, "UPDATE foo SET name = '\x1b[2J\x07'")
    terminal = Terminal("-p", node.port, home=tmp_path)
    terminal.wait_for(f"{node.address}> ")
    terminal.type(".history --limit 1\r")
    shown = terminal.wait_for(f"\n{node.address}> ")
    assert r"'\x1b[2J\x07'" in shown
    terminal.type(re.search("For older writes: (.*)", shown)[1] + "\r")
    assert "INSERT INTO foo" in terminal.wait_for(f"\n{node.address}> ")
    terminal.type(f".at {last}\r")
    terminal.wait_for(f"at {last}> ")
    terminal.type("SELECT name FROM foo\r")
    assert r"\x1b[2J\x07" in terminal.wait_for(f"\nat {last}> ")
    leave(terminal)


def test_short_list_with_long_lines_opens_no_pager(node, tmp_path):
    write(node, f"UPDATE foo SET name = '{'x' * 90}'")
    terminal = Terminal("-p", node.port, home=tmp_path, PAGER="sed s/^/paged:/")
    terminal.resize(24, 80)
    terminal.wait_for(f"{node.address}> ")
    terminal.type(".history --limit 1\r")
    shown = terminal.wait_for("For older writes")
    assert "UPDATE foo" in shown and "paged:" not in shown
    leave(terminal)


@pytest.mark.slow
def test_long_job_shows_progress_outlasts_the_timeout_and_ends_with_ctrl_c(node, tmp_path):
    last = write(node, "DELETE FROM foo")
    terminal = Terminal("-p", node.port, "-t", "1s", home=tmp_path)
    terminal.wait_for(f"{node.address}> ")
    terminal.type(f".at before {last}\r")
    terminal.wait_for(f"before {last}> ")
    terminal.type(ENDLESS + "\r")
    for _ in range(3):  # at least half a second apart
        terminal.wait_for(f"query before {last}: ")
    terminal.type("\003")
    assert "interrupted" in terminal.wait_for(f"before {last}> ")
    eventually(lambda: node.client.send("GET", "/db/history/jobs").json == {"jobs": []})
    leave(terminal)


def test_interrupted_undo_says_that_its_outcome_is_unknown(proxy, tmp_path):
    proxy.faults["POST /db/undo"] = "hang"
    terminal = Terminal("-p", proxy.port, home=tmp_path)
    terminal.wait_for(f"{proxy.address}> ")
    terminal.type(".undo 7 --confirm\r")
    terminal.wait_for("undo 7: replaying writes [#####               ]  25 %")
    terminal.type("\003")
    assert "check .history" in terminal.wait_for(f"{proxy.address}> ")
    assert proxy.disconnected.wait(10)
    leave(terminal)
