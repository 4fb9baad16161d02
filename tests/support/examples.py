"""Runs the script of an example."""

import os
import select
import signal
import subprocess
from contextlib import contextmanager, suppress

import pytest

from node import ROOT, RQLITED


@contextmanager
def starter(name, home):
    """Gives a function that starts the script in a process group of its own, as a terminal does."""
    started = []

    def start_on(ports, server=RQLITED, options=()):
        started.append(subprocess.Popen(
            [ROOT / "examples" / name / "run", "--server", server, *options, "--ports", *map(str, ports)],
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, start_new_session=True,
            env={**os.environ, "TMPDIR": str(home)}))
        return started[-1]

    try:
        yield start_on
    finally:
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
