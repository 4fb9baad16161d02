"""CI checks what a change can affect."""

import subprocess

import pytest

from tree import ROOT


@pytest.mark.parametrize("files, expected", [
    ([], ""),
    (["README.md", "src/api/http/README.md", "tests/blackbox/api/test_http.py"], ""),
    (["src/tools/csv/reader.cc", "tests/unit/csv/reader_test.cc"], "csv"),
    (["src/rqlited/node.cc"], "rqlited server"),
    (["src/storage/raft/core/src/lib.rs"], "raft server simulation"),
    (["src/storage/sqlite/amalgamation/alter_column.c"], "patches server simulation sqlite"),
    (["src/api/hrana/endpoint.cc"], "clients hrana server"),
    (["src/services/transactions/host.h"], "clients server simulation transactions"),
    (["tests/blackbox/support/node.py"], "clients"),
    (["docs/guides/libsql-clients.md"], "clients"),
    (["src/history_tool/main.cc", "src/tools/removed/file.cc"], ""),  # no unit tests
    (["src/common/age/age.cc", "CMakeLists.txt"], "all"),
    (["tests/unit/fakes/seeds.cc"], "all"),
])
def test_change_selects_its_checks(files, expected):
    done = subprocess.run([ROOT / ".ci/affected", *files], capture_output=True, text=True, check=True)
    assert done.stdout.split() == expected.split()
