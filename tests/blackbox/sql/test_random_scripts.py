"""A script leaves the same tables as in SQLite. RQLITE_SEEDS and RQLITE_FIRST_SEED choose the scripts."""

import os

import pytest

from console import NEEDS_BROWSER
from random_scripts import START, RandomScript, content
from shell import run

COUNT = int(os.environ.get("RQLITE_SEEDS", 60))
FIRST = int(os.environ.get("RQLITE_FIRST_SEED", 1))


@pytest.fixture
def node(start_node):
    return start_node("-fk")


def compare(node, run_script, **form):
    print(f"RQLITE_FIRST_SEED={FIRST}")
    for seed in range(FIRST, FIRST + COUNT):
        script = RandomScript(seed, **form)
        node.client.must(*START, "PRAGMA user_version = 0")
        said = run_script(script.text)
        stored = content(node.client.rows)
        assert stored == script.expected, f"RQLITE_FIRST_SEED={seed}\n{script.text}\n{said}"
        assert node.client.value("PRAGMA foreign_keys") == 1


@pytest.mark.slow
def test_piped_scripts(node):
    # After a SELECT, a command makes the shell go on in a transaction of the server's.
    compare(node, lambda text: run("-p", node.port, text=text).stdout.decode(),
            has_lines_without_semicolons=True, commands=[".headers on"] * 2)


@pytest.mark.slow
def test_scripts_in_files(node, tmp_path):
    def read(text):
        (tmp_path / "script.sql").write_bytes(text.encode())
        return run("-p", node.port, "--command", f".read {tmp_path / 'script.sql'}").stdout.decode()

    compare(node, read, has_lines_without_semicolons=True)


@NEEDS_BROWSER
def test_scripts_in_the_console(node, browser):
    browser.open(f"http://{node.address}/console/#query")
    send = """return import("./static/script.js")
                .then((module) => module.runScript(arguments[0], {options: ""}))
                .then(JSON.stringify, String)"""
    compare(node, lambda text: browser.run(send, text), has_lines_without_semicolons=False, bails=True)
