"""scripts/setup, with stand-ins for the package tools."""

import os
import shutil
import subprocess
from pathlib import Path

from tree import ROOT

OFFERS = {"libboost1.74-dev": "1.74.0+ds1-23.1ubuntu3", "libboost1.83-dev": "1.83.0-2.1ubuntu3",
          "clang-19": "1:19.1.7-3", "clang-22": "1:22.1.8-1", "clang-23": "1:23.1.0-1",
          "ninja-build": "1.11.1-2", "ccache": "(none)"}
FAKE_CARGO = '[ "$1" != --version ] || echo cargo 99.0.0'
APT_CACHE = '[ "$1" = pkgnames ] && exec cut -d " " -f 1 offers\nshift\nfor name; do\n' \
            'awk -v n="$name" \'$1 == n { print n ":\\n  Candidate: " $2 }\' offers\ndone'


def write_tools(folder, tools):
    for name, body in tools.items():
        (folder / name).write_text(f'#!/bin/sh\ncd "{folder}"\n{body}\n')
        (folder / name).chmod(0o755)


def run_setup(path, profile="unit", **variables):
    return subprocess.run([ROOT / "scripts/setup", profile], capture_output=True, text=True,
                          env=os.environ | {"PATH": path} | variables)


def setup_with(folder, apt_get, profile="unit"):
    (folder / "offers").write_text("".join(f"{name} {version}\n" for name, version in OFFERS.items()))
    write_tools(folder, {"apt-get": apt_get, "apt-cache": APT_CACHE, "dpkg-query": "exit 1",
                         "sudo": 'exec "$@"', "sleep": "", "cargo": FAKE_CARGO})
    return run_setup(f"{folder}:{os.environ['PATH']}", profile)


def path_without(folder, *prefixes):
    """This machine's programs, except for those with such names, and a cargo that fetches nothing."""
    write_tools(folder, {"cargo": FAKE_CARGO})
    for program in [*(Path(shutil.which(name)) for name in ("cmake", "gcc", "g++")),
                    *Path("/usr/bin").iterdir()]:
        if not program.name.startswith(prefixes) and not os.path.lexists(folder / program.name):
            (folder / program.name).symlink_to(program)
    return str(folder)


def test_setup_waits_for_the_lock_of_apt(tmp_path):
    done = setup_with(tmp_path, 'echo "$1" >>calls; [ "$(grep -c "$1" calls)" -gt 2 ] && exit\n'
                                'echo "E: Could not get lock /var/lib/dpkg/lock-frontend" >&2; exit 100')
    assert (done.returncode, done.stderr) == (0, "")
    assert "waiting for another program" in done.stdout
    assert (tmp_path / "calls").read_text().split() == ["update"] * 3 + ["install"] * 3


def test_setup_does_not_wait_after_another_error(tmp_path):
    done = setup_with(tmp_path, 'echo "$1" >>calls; echo "E: Unable to locate package" >&2; exit 100')
    assert done.returncode == 1
    assert "Unable to locate package" in done.stderr
    assert (tmp_path / "calls").read_text().split() == ["update", "install"]


def test_setup_chooses_the_oldest_offer_that_is_new_enough(tmp_path):
    assert "installing ninja-build libboost1.83-dev clang-22\n" in setup_with(tmp_path, "", "quick").stdout


def test_setup_goes_on_without_apt_and_clang(tmp_path):
    done = run_setup(path_without(tmp_path, "apt", "dpkg", "clang"), "run")
    assert (done.returncode, done.stdout, done.stderr) == (0, "", "")


def test_setup_names_all_that_is_missing_at_once(tmp_path):
    done = run_setup(path_without(tmp_path, "apt", "dpkg", "patch"), "run", PKG_CONFIG_LIBDIR=str(tmp_path))
    assert done.returncode == 1
    for text in ("  patch\n", "the library libzstd 1.5,", "the library libedit 3.1,"):
        assert text in done.stderr
    assert "Boost" not in done.stderr


def test_setup_names_a_toolchain_that_is_too_old(tmp_path):
    write_tools(tmp_path, {"g++": "echo 12", "gcc": "echo 12"})
    path = path_without(tmp_path, "apt", "dpkg", "gcc-", "g++-")
    write_tools(tmp_path, {"cargo": "echo cargo 1.99.0"})
    done = run_setup(path)
    assert done.returncode == 1
    for text in ("  GCC 16, for C and C++\n", "  Rust 1.100, with cargo\n", "scripts/install-toolchain"):
        assert text in done.stderr
