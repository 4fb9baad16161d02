"""packaging/install.sh chooses the archive for the machine, and installs nothing that it cannot trust."""

import functools
import hashlib
import io
import os
import subprocess
import tarfile
import threading
from http.server import HTTPServer, SimpleHTTPRequestHandler
from pathlib import Path

import pytest

from node import ROOT

PROGRAMS = ["rqbench", "rqlite", "rqlite-history", "rqlited"]


class Machine:
    """Each program of an archive holds the archive's name."""

    def __init__(self, folder: Path) -> None:
        self.release, self.tools, self.home = folder / "release", folder / "tools", folder / "a home"
        for each in (self.release, self.tools, self.home):
            each.mkdir()
        self.publish("1.2.3")
        self.pretend("x86_64", "glibc 2.36")

    def publish(self, version: str) -> None:
        for platform in ("amd64", "amd64-debug", "amd64-static", "arm64", "arm64-static"):
            name = f"rqlite-v{version}-linux-{platform}"
            path = self.release / f"{name}.tar.gz"
            with tarfile.open(path, "w:gz") as archive:
                for program in PROGRAMS:
                    member = tarfile.TarInfo(f"{name}/{program}")
                    member.size = len(name)
                    archive.addfile(member, io.BytesIO(name.encode()))
            with (self.release / "SHA256SUMS").open("a") as sums:
                sums.write(f"{hashlib.sha256(path.read_bytes()).hexdigest()}  {path.name}\n")

    def pretend(self, processor: str, library: str, bits: int = 64) -> None:
        answer = f"echo {library}" if library else "false"
        for tool, text in {"uname": f'[ "$1" = -s ] && echo Linux || echo {processor}',
                           "getconf": f'[ "$1" = LONG_BIT ] && echo {bits} || {answer}'}.items():
            (self.tools / tool).write_text(f"#!/bin/sh\n{text}\n")
            (self.tools / tool).chmod(0o755)

    def install(self, *options: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run(["sh", ROOT / "packaging/install.sh", "--from", self.release, *options],
                              env={"HOME": str(self.home), "PATH": f"{self.tools}:/usr/bin:/bin"},
                              capture_output=True, text=True, timeout=30, check=False)

    def installed(self, folder: str = ".local/bin") -> str:
        assert sorted(os.listdir(self.home / folder)) == PROGRAMS
        assert os.access(self.home / folder / "rqlited", os.X_OK)
        [name] = {(self.home / folder / program).read_text() for program in PROGRAMS}
        return name


@pytest.fixture
def machine(tmp_path: Path) -> Machine:
    return Machine(tmp_path)


@pytest.mark.parametrize("processor, library, bits, platform", [
    ("x86_64", "glibc 2.28", 64, "amd64"), ("x86_64", "glibc 2.27", 64, "amd64-static"),
    ("aarch64", "glibc 2.40.9000", 64, "arm64"), ("aarch64", "", 64, "arm64-static"),
    ("aarch64", "glibc 2.36", 32, "arm64-static")])
def test_archive_fits_the_machine(machine: Machine, processor: str, library: str, bits: int,
                                  platform: str) -> None:
    machine.pretend(processor, library, bits)
    assert "not on your PATH" in machine.install().stdout
    assert machine.installed() == f"rqlite-v1.2.3-linux-{platform}"


def test_options_choose_place_version_and_kind(machine: Machine) -> None:
    machine.publish("1.2.4")
    assert "--version must choose one of these: 1.2.3 1.2.4" in machine.install().stderr
    handler = functools.partial(SimpleHTTPRequestHandler, directory=str(machine.release))
    with HTTPServer(("127.0.0.1", 0), handler) as server:
        threading.Thread(target=server.serve_forever, args=[0.01]).start()
        done = machine.install("--from", f"http://127.0.0.1:{server.server_port}/", "--version", "v1.2.4",
                               "--static", "--to", str(machine.home / "programs"))
        server.shutdown()
    assert done.returncode == 0, done.stderr
    assert machine.installed("programs") == "rqlite-v1.2.4-linux-amd64-static"


def test_changed_archive_replaces_nothing(machine: Machine) -> None:
    machine.install("--static")
    (machine.release / "rqlite-v1.2.3-linux-arm64.tar.gz").rename(
        machine.release / "rqlite-v1.2.3-linux-amd64.tar.gz")
    done = machine.install()
    assert done.returncode == 1 and "does not have the checksum" in done.stderr
    assert machine.installed() == "rqlite-v1.2.3-linux-amd64-static"


@pytest.mark.parametrize("processor, options, error", [
    ("armv7l", [], "this processor is armv7l"), ("x86_64", ["--fast"], "'--fast' is no option"),
    ("x86_64", ["--to"], "--to needs a value"), ("x86_64", ["--from", "/nonexistent"], "cannot get"),
    ("x86_64", ["--version", "1.2"], "lists no archive of version 1.2 for linux-amd64")])
def test_mistake_changes_nothing(machine: Machine, processor: str, options: list[str], error: str) -> None:
    machine.pretend(processor, "glibc 2.36")
    done = machine.install(*options)
    assert done.returncode == 1 and error in done.stderr
    assert not os.listdir(machine.home)
