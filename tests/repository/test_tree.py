"""What no file of the tree may hold, and what every script must."""

import os
import re

import pytest

from tree import FILES, ROOT, lines

SCRIPTS = [name for name in FILES if re.match(r"(scripts|\.ci)/[^/.]+$", name)]


def found(pattern, names):
    hits = []
    for name in names:
        try:
            hits += [f"{name}:{number}: {line.strip()[:100]}" for number, line in lines(name)
                     if re.search(pattern, line)]
        except UnicodeDecodeError:
            continue  # not a text
    return hits


def test_files_contain_no_local_paths():
    hits = found(r"""(^|[\s"'`=(:,])/(?:home|root|work|Users)(?:/|\b)""", FILES)
    assert not hits, "\n".join(hits)


def test_files_contain_no_open_tasks():
    # In two pieces, or this line would be a hit.
    hits = found("|".join([r"\bTO" r"DO\b", r"\bFIX" r"ME\b", r"\bXX" r"X\b"]), FILES)
    assert not hits, "\n".join(hits)


def test_no_test_file_imports_another():
    hits = found(r"^\s*(from|import) test_", [name for name in FILES if name.endswith(".py")])
    assert not hits, "\n".join(hits)


def test_thread_sanitizer_leaves_out_only_tests_without_threads():
    cmake = (ROOT / "cmake/modules.cmake").read_text()
    modules = set(re.search(r"set\(RQLITE_TESTS_WITH_FEW_THREADS ([\w\s]+)\)", cmake)[1].split())
    starts = re.search(r'set\(RQLITE_STARTS_THREADS "(.+)"\)', cmake)[1]
    # The simulation uses those classes without their threads, or a seed would not repeat its history.
    folders = tuple(f"tests/unit/{module}/" for module in modules - {"simulation"})
    fixtures = [name for name in FILES if name.startswith(folders) and not name.endswith("_test.cc")]
    hits = found(starts, fixtures)
    assert fixtures and not hits, "\n".join(hits)


def test_build_files_contain_no_hosts():
    build = [name for name in FILES
             if re.match(r"(scripts|\.ci|cmake)/|(.*/)?(CMake\w+\.\w+|Cargo\.toml)$", name)]
    hits = found(r"https?://(?!localhost|127\.|\$)", build)
    assert not hits, "\n".join(hits)


@pytest.mark.parametrize("name", SCRIPTS)
def test_script_is_executable_and_documents_usage(name):
    assert os.access(ROOT / name, os.X_OK)
    first = [line for _, line in lines(name)][:20]
    assert first[0] == "#!/usr/bin/env bash"
    assert first[1].startswith(f"# Usage: {name}")
    assert "set -euo pipefail" in first
