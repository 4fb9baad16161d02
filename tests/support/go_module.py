"""Programs for tests that are written in Go, built when they are first needed."""

import fcntl
import functools
import os
import re
import shutil
import subprocess
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]
# The Go that is installed, not one that it would fetch; and no C.
ENVIRONMENT = os.environ | {"GOTOOLCHAIN": "local", "GOFLAGS": "-buildvcs=false",
                            "CGO_ENABLED": "0"}


def version_in(text):
    """That of a go.mod, or of what `go version` prints."""
    return tuple(map(int, re.search(r"\bgo ?(\d+)\.(\d+)", text).groups()))


def has_go(least):
    return shutil.which("go") and version_in(
        subprocess.check_output(["go", "version"], env=ENVIRONMENT, text=True)) >= least


class GoModule:
    def __init__(self, sources, name):
        self.sources = Path(sources)
        self.place = ROOT / "build" / name  # of the programs

    @functools.cache
    def program(self, name):
        """Its path. Go knows whether there is anything to build."""
        # The quick tier does not require Go. For the slow one, scripts/setup insists on it.
        if not has_go(least := version_in((self.sources / "go.mod").read_text())):
            pytest.skip("needs Go {}.{}".format(*least))
        self.place.mkdir(parents=True, exist_ok=True)
        with open(self.place / "lock", "w") as lock:
            # Another worker may have started the program when this one gets here.
            fcntl.flock(lock, fcntl.LOCK_EX)
            self.go("build", "-o", str(self.place / name), f"./{name}")
        return str(self.place / name)

    def go(self, *words):
        """Runs Go on the module; what it prints."""
        done = subprocess.run(["go", *words], cwd=self.sources, env=ENVIRONMENT, capture_output=True,
                              text=True, check=False)
        assert done.returncode == 0, f"go {' '.join(words)}:\n{done.stdout}{done.stderr}"
        return done.stdout
