"""CI checks what a change can affect."""

import re
import subprocess
from fnmatch import fnmatchcase

import pytest

from tree import FILES, MODULES, ROOT, lines

TEST_FILES = [name.removeprefix("tests/") for name in FILES
              if re.fullmatch(r"tests/(blackbox/\w+|faults)/test_\w+\.py", name)]
ROWS = [line.split() for _, line in lines(".ci/slow-tests.txt") if line and not line.startswith("#")]


def slow_tests_of(*files):
    return subprocess.run([ROOT / ".ci/slow-tests", *files], capture_output=True, text=True,
                          check=True).stdout.split()


@pytest.mark.parametrize("files, expected", [
    ([], ""),
    (["CONTRIBUTING.md", "src/api/http/README.md", "tests/blackbox/api/test_http.py"], ""),
    (["clients/typescript/src/writer.ts", "tests/clients/own/conftest.py"], "own-clients"),
    (["README.md", "docs/guides/clients.md"], "own-clients"),
    (["src/storage/dedup/request_keys.cc"], "dedup own-clients server simulation"),
    (["src/tools/csv/reader.cc", "tests/unit/csv/reader_test.cc"], "csv"),
    (["src/rqlited/node.cc"], "rqlited server"),
    (["src/storage/raft/core/src/lib.rs"], "raft server simulation"),
    (["src/storage/sqlite/amalgamation/alter_column.c"], "patches server simulation sqlite"),
    (["src/api/hrana/endpoint.cc"], "clients hrana server"),
    (["src/services/transactions/host.h"], "clients server simulation transactions"),
    (["tests/support/node.py"], "clients"),
    (["docs/guides/libsql-clients.md"], "clients"),
    (["docs/guides/connect-your-tools.md"], "clients"),
    (["src/history_tool/main.cc", "src/tools/removed/file.cc"], ""),  # no unit tests
    (["src/common/age/age.cc", "CMakeLists.txt"], "all"),
    (["tests/unit/fakes/seeds.cc"], "all"),
])
def test_change_selects_its_checks(files, expected):
    done = subprocess.run([ROOT / ".ci/affected", *files], capture_output=True, text=True, check=True)
    assert done.stdout.split() == expected.split()


@pytest.mark.parametrize("files, expected", [
    ([], ""),
    (["README.md", "src/services/cdc/README.md", "tests/unit/cdc/change_queue_test.cc"], ""),
    (["src/services/cdc/change_queue.cc"], "blackbox/writes/test_changes.py faults/test_changes.py"),
    (["src/history_tool/main.cc", "src/api/otlp/removed.h"],
     "blackbox/history/test_history_tool.py blackbox/monitoring/test_otlp.py"),
])
def test_change_selects_the_slow_tests_of_its_modules(files, expected):
    assert slow_tests_of(*files) == expected.split()


def test_part_of_a_module_selects_its_slow_tests_only_when_it_changes():
    pages = "blackbox/console/test_console_pages.py"
    assert pages in slow_tests_of("src/api/http/console/index.html")
    assert pages not in slow_tests_of("src/api/http/api.cc")


def test_each_file_of_slow_tests_belongs_to_a_module():
    orphans = set(TEST_FILES) - set(slow_tests_of(*(name for name in FILES if name.startswith("src/"))))
    assert not orphans, "add them to .ci/slow-tests.txt"


def test_each_module_has_black_box_tests():
    owners = {module for pattern, *modules in ROWS if pattern.startswith("blackbox/") for module in modules}
    assert not set(MODULES) - owners, "add them to .ci/slow-tests.txt"


def test_table_of_slow_tests_names_only_what_exists():
    used = {next((row[0] for row in ROWS if fnmatchcase(name, row[0])), None) for name in TEST_FILES}
    assert [row[0] for row in ROWS if row[0] not in used] == []
    for name in {name for row in ROWS for name in row[1:]}:
        module, _, part = name.partition("/")
        assert (ROOT / MODULES[module] / part).is_dir(), name
