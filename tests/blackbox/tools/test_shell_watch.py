"""The shell's command .watch."""

import select
import signal
import subprocess

import pytest

from guards import user
from node import eventually
from shell import RQLITE, Terminal, environment, run


@pytest.fixture
def start_shell(tmp_path):
    """Starts shells that write bare values into a pipe."""
    started = []

    def start(node, *commands, others=()):
        lines = [".mode quote", ".headers off", *commands]
        options = [word for each in lines for word in ("--command", each)]
        if others:
            options += ["-a", ",".join(each.address for each in others)]
        started.append(subprocess.Popen([RQLITE, "-p", str(node.port), *options], stdout=subprocess.PIPE,
                                        bufsize=0, env=environment(tmp_path)))
        return started[-1]

    yield start
    for shell in started:
        shell.kill()
        shell.wait()


def next_line(shell):
    assert select.select([shell.stdout], [], [], 90)[0]
    return shell.stdout.readline().decode().rstrip()


def test_pipe_gets_each_result_at_once_until_it_closes(script, start_shell):
    shell = start_shell(script.node, ".watch SELECT count(*) FROM foo; SELECT 1.0, x'01'")
    assert [next_line(shell), next_line(shell)] == ["2", "1.0,X'01'"]
    script.node.client.must("DROP TABLE foo")
    assert next_line(shell) == "Error: no such table: foo"
    script.node.client.must("CREATE TABLE foo (a)")
    assert next_line(shell) == "0"
    shell.stdout.close()
    script.node.client.must("INSERT INTO foo VALUES(1)")
    assert shell.wait(30) == 1  # for the error in between


def test_file_gets_each_result_at_once(script, start_shell, tmp_path):
    file = tmp_path / "counts"
    start_shell(script.node, f".once {file}", ".watch SELECT count(*) FROM foo")
    eventually(lambda: file.exists() and file.read_text() == "2\n")


def test_terminal_has_no_pager_and_ctrl_c_returns_to_the_prompt(script, tmp_path):
    terminal = Terminal("-p", script.node.port, home=tmp_path)
    terminal.resize(4, 80)
    terminal.wait_for(script.prompt)
    terminal.type(".pager tr a-z A-Z\r")
    terminal.wait_for("\n" + script.prompt)
    terminal.type(".watch SELECT name FROM foo\r")
    assert "Ctrl-C stops" in terminal.wait_for("fiona")
    script.node.client.must("UPDATE foo SET name = 'declan'")
    terminal.wait_for("declan")
    terminal.type("\003")
    assert "ERR!" not in terminal.wait_for(script.prompt)
    terminal.type("SELECT name FROM foo\r")
    terminal.wait_for("DECLAN")
    terminal.wait_for(script.prompt)
    terminal.type(".quit\r")
    assert terminal.end() == 0


def test_mistakes_end_the_command(script):
    assert script(".watch SELECT * FROM nothing_here") == "ERR! no such table: nothing_here\n"
    assert script(".watch DELETE FROM foo") == "ERR! attempt to change database via query operation\n"
    assert "cannot see the open transaction" in script("BEGIN;", ".watch SELECT 1", "ROLLBACK;")


def test_missing_permission_is_named(start_guarded):
    node = start_guarded(user("bob", "execute"))
    done = run("-p", node.port, "-u", "bob:pw", ".watch SELECT 1")
    assert done.returncode == 1 and b"the permission query" in done.stdout


def test_it_waits_for_its_only_host(node, start_shell):
    shell = start_shell(node, ".watch SELECT count(*) FROM sqlite_schema WHERE name = 'new'")
    assert next_line(shell) == "0"
    node.restart()
    node.client.must("CREATE TABLE new (a)")
    assert next_line(shell) == "1"


@pytest.mark.fast_elections
@pytest.mark.parametrize("fault", [signal.SIGKILL, signal.SIGSTOP], ids=["killed", "frozen"])
def test_it_goes_on_through_a_failover(trio, start_shell, fault):
    shell = start_shell(trio[0], ".watch SELECT count(*) FROM sqlite_schema WHERE name = 'new'",
                        others=trio[1:])
    assert next_line(shell) == "0"
    trio[0].signal(fault)
    create = b'["CREATE TABLE IF NOT EXISTS new (a)"]'
    eventually(lambda: (reply := trio[1].client.send("POST", "/db/execute", create)).status == 200
               and "error" not in reply.text, within=60)
    assert next_line(shell) == "1"
