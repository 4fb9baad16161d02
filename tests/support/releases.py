"""What released versions stored."""

import subprocess

from node import ROOT

RELEASED = sorted(path for path in (ROOT / "tests/released").iterdir() if path.is_dir())
BEFORE_HISTORY = [path for path in RELEASED if not (path / "spooled.tar.xz").exists()]


def unpack(archive, directory):
    directory.mkdir(parents=True)
    subprocess.run(["tar", "-C", directory, "-xJf", archive], check=True)
