"""The program rqlite as a person at a terminal sees it."""

import os
import pty
import subprocess

import pytest

from guards import user
from long_writes import applying
from node import eventually, free_ports
from shell import RQLITE, Terminal, environment, run

SLOW = ("WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 1e9) "
        "SELECT max(i) FROM n")


@pytest.fixture
def start(emptied, tmp_path):
    emptied.client.must("CREATE TABLE orders (id INTEGER, customer TEXT)",
                        "INSERT INTO orders VALUES(1, 'Ann')")

    def start_on(**variables):
        terminal = Terminal("-p", emptied.port, home=tmp_path, **variables)
        terminal.prompt = f"{emptied.address}> "
        terminal.wait_for(terminal.prompt)
        return terminal

    return start_on


@pytest.fixture
def terminal(start):
    terminal = start()
    yield terminal
    terminal.type("\003.quit\r")
    terminal.wait_for("bye~\n")
    assert terminal.end() == 0


def test_lines_without_semicolon_run_at_once(terminal):
    terminal.type("SELECT customer FROM orders\r")
    assert "| Ann      |" in terminal.wait_for(terminal.prompt)
    terminal.type("SELECT 1 AS a;\r")
    assert "| a |" in terminal.wait_for(terminal.prompt)


def test_unfinished_statement_continues_on_next_line(terminal):
    more = " " * (len(terminal.prompt) - 5) + "...> "
    terminal.type("SELECT customer,\r")
    terminal.wait_for(more)
    terminal.type("'é東' AS x\r")
    terminal.wait_for(more)
    terminal.type("FROM orders;\r")
    assert "| Ann      | é東 |" in terminal.wait_for(terminal.prompt)
    terminal.type("DELETE FROM orders\r")
    terminal.wait_for(more)
    terminal.type("\003")
    assert "^C" in terminal.wait_for(terminal.prompt)
    terminal.type("DELETE FROM orders\r\r")
    assert "1 row affected" in terminal.wait_for(terminal.prompt)


@pytest.mark.parametrize("kind", ["xterm", "dumb"])
def test_delete_waits_for_the_rest_of_its_condition(start, kind):
    terminal = start(TERM=kind)
    terminal.type("DELETE FROM orders WHERE id = 1\r")
    terminal.wait_for("...> " if kind == "xterm" else "id = 1\n")
    terminal.type("AND customer = 'Bob';\r")
    assert "0 rows affected" in terminal.wait_for(terminal.prompt)
    terminal.type(".quit\r")
    terminal.wait_for("bye~\n")
    assert terminal.end() == 0


def test_definition_says_ok_and_keeps_its_lines_in_the_frame(terminal):
    terminal.paste("CREATE TABLE t(\n  a\n);\n")
    terminal.wait_for("\nOK\n" + terminal.prompt)
    terminal.type(".schema t\r")
    terminal.wait_for("| CREATE TABLE t( |\n|   a             |\n| )               |\n")
    terminal.wait_for(terminal.prompt)


def test_help_fits_one_screen(terminal):
    terminal.type(".help\r")
    lines = terminal.wait_for(".help all\n" + terminal.prompt).splitlines()
    assert len(lines) <= 24 and max(map(len, lines)) <= 80


def test_pasted_lines_are_read_as_one_text(terminal):
    terminal.paste("DELETE FROM orders\n\tWHERE id = 2;\nSELECT count(*) AS left\nFROM orders;\n")
    terminal.wait_for("0 rows affected")
    assert "| 1    |" in terminal.wait_for("| 1    |")
    terminal.wait_for(terminal.prompt)
    text = "x" * 20_000
    terminal.paste(f"SELECT length('{text}') AS long;")
    terminal.type("\r")
    terminal.wait_for("| 20000 |")
    terminal.wait_for(terminal.prompt)


def test_tab_completes_names_and_commands(terminal):
    terminal.type("SELECT cust\tFROM ord\t")
    terminal.wait_for("SELECT customer FROM orders")
    terminal.type("\r")
    terminal.wait_for("| Ann      |")
    terminal.wait_for(terminal.prompt)
    terminal.type(".re\t\t")
    terminal.wait_for(".restore")
    terminal.type("\003")
    terminal.wait_for("^C")


def test_arrow_up_searches_history_by_prefix(terminal):
    for sql in ["SELECT 'one' AS a", "VALUES(2)", "SELECT 'three' AS a"]:
        terminal.type(sql + "\r")
        terminal.wait_for(terminal.prompt)
    terminal.type("SEL\033[A\033[A\r")
    terminal.wait_for("| one |")
    terminal.wait_for(terminal.prompt)
    terminal.type("\022VAL\r")
    terminal.wait_for("| 2       |")
    terminal.wait_for(terminal.prompt)


def test_ctrl_c_cancels_a_long_write(terminal, emptied):
    terminal.type(f"INSERT INTO orders(id) VALUES(2); INSERT INTO orders(id) {SLOW};\r")
    eventually(lambda: "max(i)" in applying(emptied).get("sql", ""))
    terminal.type("\003")
    terminal.wait_for("ERR! the write was cancelled: nothing is stored\n")
    terminal.wait_for(terminal.prompt)
    assert emptied.client.value("SELECT max(id) FROM orders") <= 2


def test_ctrl_c_interrupts_request_and_keeps_shell(terminal):
    terminal.type(SLOW + "\r")
    terminal.wait_for("max(i) FROM n\n")
    # The shell needs a moment until Ctrl-C is no key any more.
    eventually(lambda: terminal.type("\003") or terminal.shows("the statement was stopped\n"), every=0.2)
    terminal.wait_for(terminal.prompt)
    terminal.type("SELECT 5 AS five\r")
    terminal.wait_for("| 5    |")
    terminal.wait_for(terminal.prompt)


def test_control_characters_in_results_are_escaped(terminal):
    terminal.type("SELECT char(27) || ']0;x' AS c\r")
    terminal.wait_for(r"| \x1b]0;x |")
    terminal.wait_for(terminal.prompt)


def test_ctrl_d_ends_shell(start):
    terminal = start()
    terminal.type("\004")
    terminal.wait_for("bye~\n")
    assert terminal.end() == 0


@pytest.mark.parametrize("kind, shows_prompt", [("xterm", False), ("dumb", True)])
def test_piped_script_with_terminal_output_has_no_prompt(emptied, tmp_path, kind, shows_prompt):
    ours, theirs = pty.openpty()
    done = subprocess.run([RQLITE, "-p", str(emptied.port)], input=b".ready\n", stdout=theirs, timeout=10,
                          check=True, env=environment(tmp_path, TERM=kind))
    assert done.returncode == 0
    prompt = f"{emptied.address}> " if shows_prompt else ""
    assert os.read(ours, 1000).decode().endswith(f"\r\n{prompt}ready\r\n{prompt}bye~\r\n")


def test_redirected_output_has_a_prompt_but_no_editor(emptied, tmp_path):
    ours, theirs = pty.openpty()
    os.write(ours, b".ready\n\004")
    done = subprocess.run([RQLITE, "-p", str(emptied.port)], stdin=theirs, capture_output=True, timeout=10,
                          check=True, env=environment(tmp_path))
    prompt = f"{emptied.address}> "
    assert done.stdout.decode().endswith(f"\n{prompt}ready\n{prompt}bye~\n")


def test_dumb_terminal_has_no_line_editor(start):
    terminal = start(TERM="dumb")
    terminal.type("SELECT 1 AS a\n")
    terminal.wait_for("| 1 |")
    terminal.type("\004")
    terminal.wait_for("bye~\n")
    assert terminal.end() == 0


# Long results, passwords and settings.

def test_long_result_is_shown_in_pager(start, tmp_path):
    terminal = start(PAGER=f"tee {tmp_path}/pages | tail -n 1", LINES="10")
    terminal.resize(lines=10, columns=40)
    terminal.type("SELECT 1 AS a\r")
    terminal.wait_for("| 1 |")
    terminal.wait_for(terminal.prompt)
    assert not (tmp_path / "pages").exists()
    terminal.type("SELECT value FROM json_each('[1,2,3,4,5,6,7]')\r")
    terminal.wait_for(terminal.prompt)
    assert (tmp_path / "pages").read_text().count("\n") == 17
    terminal.type(".pager off\rSELECT printf('%.50c', 'A') AS a\r")
    terminal.wait_for("AAAA")
    terminal.wait_for(terminal.prompt)


def test_ctrl_c_stops_long_result(terminal):
    terminal.type("WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 1e5) SELECT i FROM n\r")
    terminal.wait_for("| 100 ")
    terminal.type("\003")
    terminal.wait_for("ERR! interrupted\n")
    terminal.wait_for(terminal.prompt)


def test_settings_file_applies_only_to_interactive_sessions(emptied, tmp_path, start):
    (tmp_path / ".rqliterc").write_text(".mode box\n")
    terminal = start()
    terminal.type("SELECT 1 AS a\r")
    terminal.wait_for("│ 1 │")
    terminal.wait_for(terminal.prompt)
    done = run("-p", emptied.port, "--command", ".mode", home=tmp_path)
    assert done.stdout == b"column\n"


def test_missing_password_is_prompted(start_guarded, home):
    node = start_guarded(user("fiona", "all"))
    dead, = free_ports(1)
    terminal = Terminal("-p", dead, "-a", node.address, "-u", "fiona", home=home)
    terminal.wait_for("Password of fiona: ")
    terminal.type("pw\r")
    assert "pw" not in terminal.wait_for(f"{node.address}> ")
    terminal.type(".ready\r")
    terminal.wait_for("\nready\n")
