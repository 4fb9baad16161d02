"""A file system that is small enough to be filled."""

import os
import subprocess

import pytest

MEBI = 1 << 20
PAGE = 4096


def mount_small(directory, mebibytes=80):
    """Mounts that much there; skips the test where that is not allowed."""
    directory.mkdir()
    mounted = subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={mebibytes}m", "tmpfs", str(directory)],
                             capture_output=True, text=True, check=False)
    if mounted.returncode != 0:
        pytest.skip(f"a small file system needs the right to mount: {mounted.stderr.strip()}")


def unmount(directory):
    subprocess.run(["umount", "--lazy", str(directory)], check=True)


class HangingDisk:
    """A disk of its own, mounted there, on which nothing is written while it hangs."""

    def __init__(self, directory, image, mebibytes=200, has_journal=True):
        self._directory = directory
        with open(image, "wb") as file:
            file.truncate(mebibytes * MEBI)
        directory.mkdir()
        features = "has_journal" if has_journal else "^has_journal"
        for command in (["mkfs.ext4", "-q", "-O", features, image],
                        ["mount", "-o", "loop", image, directory]):
            done = subprocess.run(command, capture_output=True, text=True, check=False)
            if done.returncode != 0:
                pytest.skip(f"a disk in a file needs the right to mount: {done.stderr.strip()}")

        self._hangs = False

    def hang(self):
        subprocess.run(["fsfreeze", "--freeze", self._directory], check=True)
        self._hangs = True

    def go_on(self):
        if self._hangs:
            subprocess.run(["fsfreeze", "--unfreeze", self._directory], check=True)
        self._hangs = False


def allocate(file, offset, size):
    """Whether there was room for it."""
    try:
        os.posix_fallocate(file.fileno(), offset, size)
    except OSError:
        return False
    return True


class Ballast:
    """A file that takes up room."""

    def __init__(self, disk):
        self._disk = disk
        self._path = disk / "ballast"

    def fill(self, leave):
        """Takes all room but `leave` bytes, piece by piece: the node may take some in the meantime."""
        taken, piece = 0, MEBI
        with open(self._path, "wb") as file:
            while piece >= PAGE:
                if self._free() - leave >= piece and allocate(file, taken, piece):
                    taken += piece
                else:
                    piece //= 2

    def _free(self):
        state = os.statvfs(self._disk)
        return state.f_bavail * state.f_frsize

    def drop(self):
        self._path.unlink()
