"""The shell's .web."""

import subprocess

from node import eventually
from shell import RQLITE, environment


def web(node, tmp_path, browser):
    variables = environment(tmp_path) | {"RQLITE_HOST": f"http://{node.address}", "BROWSER": str(browser)}
    return subprocess.run([RQLITE, ".web"], env=variables, text=True, capture_output=True, timeout=60,
                          check=False)


def test_console_is_opened_in_the_browser(shared, tmp_path):
    browser, opened = tmp_path / "browser", tmp_path / "opened"
    browser.write_text(f'#!/bin/sh\necho "$1" > {opened}\n')
    browser.chmod(0o755)
    url = f"http://{shared.address}/console/\n"
    assert web(shared, tmp_path, browser).stdout == url
    eventually(lambda: opened.exists() and opened.read_text() == url)


def test_missing_browser_is_no_failure(shared, tmp_path):
    done = web(shared, tmp_path, tmp_path / "none")
    assert done.returncode == 0 and "/console/" in done.stdout and "no such file" in done.stderr
