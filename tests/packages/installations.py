"""The files in dist/, and how each kind gets onto a system."""

import os
import shutil
import tempfile
from pathlib import Path

from members import Member
from node import ROOT
from systems import ARCHITECTURES, USER, System, Word, run

DIST = ROOT / "dist"
PATTERNS = {"deb": "rqlite_*_{architecture}.deb", "rpm": "rqlite-*.{processor}.rpm",
            "archive": "rqlite-v*-linux-{architecture}.tar.gz",
            "static": "rqlite-v*-linux-{architecture}-static.tar.gz",
            "image": "rqlite-v*-linux-{architecture}-image.tar", "index": "rqlite-v*-linux-image.tar"}


def built(kind: str, architecture: str = "amd64") -> Path:
    pattern = PATTERNS[kind].format(architecture=architecture, processor=ARCHITECTURES[architecture])
    files = list(DIST.glob(pattern))
    assert files, f"there is no {pattern} in dist/: build it, or leave its tests out with -k"
    assert len(files) == 1, f"dist/ has several versions: {files}"
    return files[0]


class Installation:
    def __init__(self, system: System, folder: str, is_static: bool = False) -> None:
        self.system, self.folder, self.is_static = system, folder, is_static

    def command(self, program: str, *arguments: Word) -> list[str]:
        return [*self.system.entry(), *self.system.emulator, f"{self.folder}/{program}", *map(str, arguments)]

    def new_home(self) -> Path:
        home = Path(tempfile.mkdtemp(dir=self.system.root / "srv"))
        os.chown(home, USER, USER)
        return home

    def new_node(self, *flags: Word) -> Member:
        node = Member(self.new_home(), *map(str, flags))
        *node.wrapper, node.program = self.command("rqlited")
        return node


def install_deb(system: System) -> Installation:
    """Also upgrades it, removes it, and installs it again."""
    package = shutil.copy(built("deb", system.architecture), system.root / "srv")
    shutil.copy(ROOT / "packaging/test-installed", system.root / "srv")
    system.run("/srv/test-installed", package, *system.emulator, user=0)
    return Installation(system, "/usr/bin")


def install_rpm(system: System) -> Installation:
    """No system here has its own packages from RPM, so test_files.py checks what this one depends on."""
    package = shutil.copy(built("rpm", system.architecture), system.root / "srv")
    options = ["--nodeps", "--ignorearch"]
    if not (system.root / "usr/bin/apt-get").exists():
        run("rpm", "--root", system.root, "--install", *options, "--noscripts", package)
        return Installation(system, "/usr/bin")

    def as_root(*command: Word) -> str:
        return system.run(*command, user=0)

    as_root("apt-get", "install", "-qq", "--no-install-recommends", "rpm")
    as_root("rpm", "--install", *options, package)
    assert as_root("stat", "-c", "%U:%G %a", "/var/lib/rqlite") == "rqlite:rqlite 750\n"
    data, settings = system.root / "var/lib/rqlite/data", system.root / "etc/rqlite/rqlited.conf"
    data.mkdir()
    settings.write_text("fk = true\n")
    as_root("rpm", "--upgrade", "--replacepkgs", *options, package)
    assert settings.read_text() == "fk = true\n"
    as_root("rpm", "--erase", "rqlite")
    assert data.exists() and not (system.root / "usr/bin/rqlited").exists()
    as_root("rpm", "--install", *options, package)
    return Installation(system, "/usr/bin")


def install_archive(system: System, kind: str, *options: str) -> Installation:
    """The script sees both archives, and must choose that of `kind`."""
    wanted = built(kind, system.architecture)
    for file in (*DIST.glob(f"*-{system.architecture}.tar.gz"), *DIST.glob("*-static.tar.gz"),
                 DIST / "SHA256SUMS", DIST / "install.sh"):
        shutil.copy(file, system.root / "srv")
    # BusyBox would take its own `uname` before one on the PATH.
    emulation = 'uname() { /emulation/uname "$@"; }; ' if system.emulator else ""
    said = system.run("/bin/sh", "-c", f"{emulation}. /srv/install.sh", "sh", "--from", "/srv", *options)
    assert f" of {wanted.name.removesuffix('.tar.gz')} in /srv/.local/bin." in said
    return Installation(system, "/srv/.local/bin", is_static=kind == "static")


def install_image(folder: Path, architecture: str) -> Installation:
    """Takes the image from the index, as a machine with that processor does."""
    source = next(DIST.glob(PATTERNS["index"]), None) or built("image", architecture)
    run("skopeo", "--insecure-policy", "--override-arch", architecture, "copy", f"oci-archive:{source}",
        f"oci:{folder}/layout:latest")
    run("umoci", "unpack", "--image", f"{folder}/layout:latest", folder / "image")
    return Installation(System(folder / "image/rootfs", architecture), "/usr/bin")
