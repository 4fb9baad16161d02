"""The commands of docs/getting-started.md and README.md print what the pages show."""

import contextlib
import os
import re
import signal
import subprocess
from pathlib import Path

from members import CALM
from node import ROOT, RQLITED, free_ports
from pages import END_OF_STEP, steps_of, with_ports

# The page has no timeouts. With these, a busy machine does not elect another leader.
ENVIRONMENT = {"RQLITED" + flag.upper().replace("-", "_"): value
               for flag, value in zip(CALM[::2], CALM[1::2])}


def outputs_of(steps, ports, home):
    """Runs the steps in one shell, with `ports` in place of 4001 and the following."""
    script = "".join(f"{commands}echo '{END_OF_STEP}'\n" for commands, _ in steps)
    script = with_ports(script, ports)
    environment = os.environ | ENVIRONMENT | {"HOME": str(home), "TMPDIR": str(home)}
    with open(home / "stdout", "w") as stdout:
        shell = subprocess.Popen(["bash", "-euc", script], cwd=home, env=environment, stdout=stdout,
                                 stdin=subprocess.DEVNULL, start_new_session=True)
    try:
        status = shell.wait(300)
    finally:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(shell.pid, signal.SIGKILL)  # the nodes that a failed step has left
        for log in sorted(home.glob("*/node*.log")):
            print(log.name, log.read_text())
    outputs = [each.strip() for each in (home / "stdout").read_text().split(END_OF_STEP)]
    assert status == 0, f"{steps[len(outputs) - 1][0]}\n{outputs[-1]}"
    return outputs[:-1]


def without_varying_numbers(output):
    return re.sub(r'("sequence_number":|"write":")\d+', r"\1N", output.strip())


def test_tutorial_prints_what_it_shows(home):
    (build, _), *steps = steps_of("docs/getting-started.md")
    # The programs under test take the place of a new build.
    assert "scripts/build release" in build
    (home / "build/release").mkdir(parents=True)
    (home / "build/release/bin").symlink_to(Path(RQLITED).parent)
    printed = [without_varying_numbers(output) for output in outputs_of(steps, free_ports(6), home)]
    assert printed == [without_varying_numbers(output) for _, output in steps]


def test_readme_example_prints_what_it_shows(node, home):
    steps = re.findall(r"^\$ (curl .*\n)(.*)$", (ROOT / "README.md").read_text(), re.M)
    printed = [without_varying_numbers(output) for output in outputs_of(steps, [node.port], home)]
    assert steps and printed == [without_varying_numbers(output) for _, output in steps]
