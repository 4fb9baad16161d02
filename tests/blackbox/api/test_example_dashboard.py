"""examples/dashboard, as a new user runs it."""

import json
import os
import select
import shutil
import signal
import socket
import subprocess
import time
import urllib.error
import urllib.request
from contextlib import closing, suppress
from http.client import HTTPException

import pytest

from client import Client
from node import HOST, ROOT, RQLITED, eventually, free_ports

pytestmark = pytest.mark.slow


@pytest.fixture
def start(home):
    """Starts the script in a process group of its own, as a terminal does."""
    started = []

    def start_on(ports, server=RQLITED):
        started.append(subprocess.Popen(
            [ROOT / "examples/dashboard/run", "--server", server, "--ports", *map(str, ports)],
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, start_new_session=True,
            env={**os.environ, "TMPDIR": str(home)}))
        return started[-1]

    yield start_on
    for example in started:
        with suppress(ProcessLookupError):
            os.killpg(example.pid, signal.SIGKILL)
        example.wait()


def first_line(example):
    assert select.select([example.stdout], [], [], 120)[0]
    return example.stdout.readline()


def end(example, home):
    """Its status and the rest of its output. It must leave no file and no process."""
    output, _ = example.communicate(timeout=60)
    assert not list(home.iterdir())
    with pytest.raises(ProcessLookupError):
        os.killpg(example.pid, 0)
    return example.returncode, output


def wait_until_chart_moves(browser):
    def shown():
        return browser.run("return document.querySelector('polyline')?.getAttribute('points')")

    for _ in range(3):
        before = shown()
        eventually(lambda: shown() != before, within=60)


@pytest.mark.heavy
def test_chart_goes_on_when_the_leader_is_killed(start, browser, home):
    busy, *ports = free_ports(8)
    with socket.create_server((HOST, busy)):
        example = start([busy, *ports])
        url = f"http://{HOST}:{ports[0]}/"
        assert url in first_line(example)
    browser.open(url)
    wait_until_chart_moves(browser)

    # On a busy machine, the leader may change at any time.
    def has_killed_the_serving_node():
        browser.reload()
        serving = eventually(lambda: browser.text(".serving b"), within=60)
        eventually(lambda: browser.run("""const button = document.getElementById("kill");
                                          button.click();
                                          return document.querySelector("text.kill") !== null"""), within=60)
        wait_until_chart_moves(browser)
        return browser.text(".serving b") not in ("", serving)

    eventually(has_killed_the_serving_node, within=180)
    eventually(lambda: sorted(browser.texts("#nodes span")) == ["follower", "follower", "leader"], within=60)
    assert len(browser.texts("#rooms span")) == 4
    assert [error for error in browser.errors() if "Failed to load resource" not in error] == []
    browser.open("about:blank")
    os.killpg(example.pid, signal.SIGINT)
    assert end(example, home) == (0, "")


def test_each_reading_is_counted_once_across_a_kill(start):
    ports = free_ports(7)
    url = first_line(start(ports)).split()[1]

    def post(path, body):
        """Through any node that answers."""
        for port in ports[1:4]:
            with suppress(OSError, HTTPException), closing(Client(HOST, port)) as client:
                if (reply := client.send("POST", path, body)).status == 200 and "error" not in reply.text:
                    return reply.results

    def is_true(sql):
        results = post("/db/query", [sql])
        return results and results[0]["values"][0][0]

    def has_killed_the_leader():
        with suppress(urllib.error.HTTPError):
            return urllib.request.urlopen(
                urllib.request.Request(url + "kill-leader", b"", {"Origin": url.rstrip("/")}))

    eventually(lambda: is_true("SELECT count(*) > 200 FROM readings"), within=60)
    eventually(has_killed_the_leader, within=60)
    after = int(time.time()) + 2
    eventually(lambda: is_true(f"""SELECT count(*) = 200 * ({after} - min(time) + 1) FROM readings
                                   WHERE time <= {after}"""), within=120)

    # A reading that arrives expired is counted, although the job deletes it at once.
    [expire] = json.loads((ROOT / "examples/dashboard/jobs.json").read_text())
    late = "INSERT OR IGNORE INTO readings(time, sensor, celsius) VALUES(60, 0, 20)"
    eventually(lambda: post("/db/execute?transaction", [late, expire["sql"]]), within=60)
    eventually(lambda: is_true("SELECT min(time) > 60 FROM readings"), within=60)
    assert eventually(lambda: post("/db/query", ["SELECT count FROM minutes WHERE time = 60"]))[0]["values"]
    assert eventually(lambda: post("/db/query", [
        "SELECT (SELECT total(count) FROM minutes WHERE time > 60) - count(*) FROM readings"
    ]))[0]["values"] == [[0]]


def test_other_pages_cannot_kill_and_sigterm_stops_the_nodes(start, home):
    example = start(free_ports(7))
    url = first_line(example).split()[1]
    with pytest.raises(urllib.error.HTTPError, match="403"):
        urllib.request.urlopen(urllib.request.Request(url + "kill-leader", b"", {"Origin": "null"}))
    example.terminate()
    assert end(example, home) == (0, "")


@pytest.mark.parametrize("count, server, reason", [
    (6, RQLITED, "Fewer than seven ports"), (7, "/nonexistent", "is not a program"),
    (7, shutil.which("false"), "has failed")], ids=["ports", "missing", "failing"])
def test_it_says_why_it_cannot_start(start, home, count, server, reason):
    status, output = end(start(free_ports(count), server), home)
    assert status == 1 and reason in output
