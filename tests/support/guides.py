"""Runs the commands of a guide."""

import contextlib
import os
import re
import signal
import subprocess
from pathlib import Path

from node import RQLITED, eventually
from pages import END_OF_STEP
from shell import environment

TIME = r"\d{4}-\d\d-\d\d \d\d:\d\d:\d\d"
WRITE = re.compile(rf"(?:(?<=\.undo )|(?<=before[ _])|(?<=by write ))\d+|^\d+(?= +{TIME})", re.M)


@contextlib.contextmanager
def bash_in(home):
    """Gives a function that runs commands in one shell, and returns their output."""
    variables = environment(home, PATH=f"{Path(RQLITED).parent}:{os.environ['PATH']}")
    printed = home / "stdout"
    with open(printed, "a") as stdout:
        shell = subprocess.Popen(["bash", "-eu"], cwd=home, env=variables, stdin=subprocess.PIPE,
                                 stdout=stdout, bufsize=0, start_new_session=True)

    def enter(commands):
        printed.write_text("")
        shell.stdin.write(f"{commands}echo '{END_OF_STEP}'\n".encode())
        eventually(lambda: END_OF_STEP in printed.read_text() or shell.poll() is not None, within=120)
        assert shell.poll() is None, commands + printed.read_text()
        return printed.read_text().split(END_OF_STEP)[0]

    with shell:
        try:
            yield enter
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(shell.pid, signal.SIGKILL)


def words_of(output):
    return [line.split() for line in re.sub(TIME, "TIME", output).splitlines()]
