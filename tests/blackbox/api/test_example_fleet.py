"""examples/fleet, as a new user runs it."""

import os
import re
import shutil
import signal
import socket
from pathlib import Path

import pytest

from devices import blocks
from examples import end, first_line, starter
from guides import bash_in
from node import HOST, RQLITED, eventually, free_ports

pytestmark = pytest.mark.slow
DEVICES = {f"sensor-{number}" for number in range(1, 31)}


@pytest.fixture
def start(home):
    with starter("fleet", home) as start_on:
        yield start_on


@pytest.fixture
def enter(tmp_path):
    """The other terminal."""
    with bash_in(tmp_path) as function:
        yield function


def line_to_enter(example):
    assert first_line(example).startswith("30 devices send to")
    return [example.stdout.readline() for _ in range(3)][-1]


def output_of(enter, commands):
    """On a busy machine, an election may fail a command."""
    return enter(f"{{\n{commands}}} || true\n")


def devices_with_rows(enter):
    return set(re.findall(r"sensor-\d+", output_of(enter, blocks("Try it")[0])))


def nodes_of(example):
    return set(Path(f"/proc/{example.pid}/task/{example.pid}/children").read_text().split())


def test_guides_query_shows_all_devices_and_a_killed_node_returns(start, enter, home):
    busy, *ports = free_ports(7)
    with socket.create_server((HOST, busy)):
        example = start([busy, *ports])
        enter(line_to_enter(example))
    assert enter("echo $RQLITE_HOST\n") == f"http://{HOST}:{ports[0]}\n"
    eventually(lambda: devices_with_rows(enter) == DEVICES, within=120, every=0.5)
    eventually(lambda: "sensor-30" in output_of(enter, "rqlite 'SELECT * FROM latest'\n"), within=120)
    assert "--token" in enter("./sender.py --help\n")
    killed = min(nodes_of(example))
    os.kill(int(killed), signal.SIGKILL)
    eventually(lambda: len(nodes_of(example) - {killed}) == 3, within=60)
    eventually(lambda: devices_with_rows(enter) == DEVICES, within=120, every=0.5)
    os.killpg(example.pid, signal.SIGINT)
    assert end(example, home) == (0, "")


def test_faulty_device_shows_in_the_queue_and_sigterm_stops_the_nodes(start, enter, home):
    example = start(free_ports(6), options=["--faulty"])
    enter(line_to_enter(example))
    eventually(lambda: devices_with_rows(enter) == DEVICES - {"sensor-13"}, within=120, every=0.5)
    eventually(lambda: "sensor-13" in output_of(enter, "rqlite .queue\n"), within=120, every=0.5)
    example.terminate()
    assert end(example, home) == (0, "")


@pytest.mark.parametrize("count, server, reason", [
    (5, RQLITED, "Fewer than six ports"), (6, "/nonexistent", "is not a program"),
    (6, shutil.which("false"), "has failed")], ids=["ports", "missing", "failing"])
def test_it_says_why_it_cannot_start(start, home, count, server, reason):
    status, output = end(start(free_ports(count), server), home)
    assert status == 1 and reason in output
