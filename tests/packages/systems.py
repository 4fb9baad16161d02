"""Bare systems in folders, and how to run a program of either processor in one."""

import os
import shutil
import subprocess
from pathlib import Path
from typing import Any

from node import ROOT

ARCHITECTURES = {"amd64": "x86_64", "arm64": "aarch64"}
CODENAMES = {"debian11": "bullseye", "debian12": "bookworm", "debian13": "trixie"}
EMULATOR = "/emulation/qemu"
# /emulation has scripts that stand in for programs of arm64.
PATH = "/emulation:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
KEPT = ROOT / "build/systems"
USER = 1000

Word = str | int | Path


def run(*command: Word, **options: Any) -> str:
    """What the command prints. It must succeed."""
    done = subprocess.run(list(map(str, command)), stdin=subprocess.DEVNULL, capture_output=True, text=True,
                          timeout=900, check=False, **options)
    assert done.returncode == 0, f"{command}:\n{done.stdout}{done.stderr}"
    return done.stdout


class System:
    """A path of this machine that leads into the system is also valid inside of it."""

    def __init__(self, root: Path, architecture: str) -> None:
        self.root, self.architecture = root, architecture
        self.emulator = [EMULATOR] if architecture == "arm64" else []
        for name in ("proc", "dev", "etc", "emulation", "srv", "tmp"):
            (root / name).mkdir(exist_ok=True)
        for name in ("srv", "tmp"):
            (root / name).chmod(0o1777)
        itself = root / root.relative_to("/")
        itself.parent.mkdir(parents=True, exist_ok=True)
        itself.symlink_to("/")
        (root / "etc/hosts").write_text("127.0.0.1 localhost\n")
        if self.emulator:
            shutil.copy("/usr/bin/qemu-aarch64-static", root / EMULATOR[1:])
        run("mount", "--bind", root, root)
        run("mount", "-t", "proc", "proc", root / "proc")
        run("mount", "--rbind", "/dev", root / "dev")

    def entry(self, *variables: str, user: int = USER) -> list[str]:
        """What stands before a command that is to run inside."""
        return ["/usr/bin/env", "-i", f"PATH={PATH}", "HOME=/srv", "TERM=xterm", *variables,
                "/usr/sbin/chroot", f"--userspec={user}:{user}", str(self.root)]

    def run(self, *command: Word, user: int = USER) -> str:
        return run(*self.entry("DEBIAN_FRONTEND=noninteractive", user=user), *command)

    def emulate(self, name: str, command: str, shell: str = "/bin/sh") -> None:
        """Adds a script `name` to the system, which runs the command under emulation."""
        script = self.root / "emulation" / name
        script.write_text(f'#!{shell}\nexec {EMULATOR} {command} "$@"\n')
        script.chmod(0o755)


def busybox(architecture: str) -> Path:
    folder = KEPT / f"busybox-{architecture}"
    if not Path(f"{folder}.packages").exists():
        run(ROOT / "packaging/debian-files", architecture, folder, "busybox-static")
    return folder / "bin/busybox"


def make_debian(codename: str, root: Path, architecture: str) -> System:
    kept = KEPT / codename
    if not kept.exists():
        KEPT.mkdir(parents=True, exist_ok=True)
        unfinished = kept.with_suffix(".new")
        run("rm", "-rf", "--one-file-system", unfinished)
        run(ROOT / "packaging/debian-system", codename, unfinished)
        unfinished.rename(kept)
    run("cp", "-a", f"{kept}/.", root)
    system = System(root, architecture)
    for name in ("hosts", "resolv.conf"):
        shutil.copy(f"/etc/{name}", root / "etc")
    system.run("dpkg", "--add-architecture", architecture, user=0)
    system.run("apt-get", "update", "-qq", user=0)
    system.run("apt-get", "install", "-qq", "--no-install-recommends", f"libc6:{architecture}", user=0)
    return system


def make_small(root: Path, architecture: str, has_glibc: bool) -> System:
    (root / "bin").mkdir()
    if has_glibc:
        glibc = ROOT / "build/toolchain" / architecture / "glibc"
        run("cp", "-a", "--parents", "lib", "lib64", "usr/lib", "usr/lib64/gconv", "usr/lib64/locale/C.utf8",
            "usr/bin/getconf", root, cwd=glibc)
    shutil.copy(busybox("amd64"), root / "bin")
    system = System(root, architecture)
    system.run("/bin/busybox", "--install", "-s", "/bin", user=0)
    if has_glibc and system.emulator:
        system.emulate("getconf", "/usr/bin/getconf")
    return system


def make_system(name: str, root: Path, architecture: str) -> System:
    os.chmod(root, 0o755)
    if name in CODENAMES:
        system = make_debian(CODENAMES[name], root, architecture)
    else:
        system = make_small(root, architecture, has_glibc=name == "glibc2.28")
    if system.emulator:
        shutil.copy(busybox(architecture), root / "emulation/busybox")
        system.emulate("uname", "/emulation/busybox uname")
    return system
