"""The tests that docs/internals/hazards.md names exist."""

import re

import pytest

from tree import FILES, text

DOCUMENT = "docs/internals/hazards.md"
ROWS = re.findall(r"^\| (\d+) \|(.*)\|$", text(DOCUMENT), flags=re.M)
SECTIONS = re.findall(r"^## (\d+)\. ", text(DOCUMENT), flags=re.M)
NAMED = re.findall(r"`([^`\s]+)::([^`\s]+)`", text(DOCUMENT))


def test_each_hazard_names_tests():
    assert [number for number, _ in ROWS] == SECTIONS
    for number, row in ROWS:
        assert re.search(r"`[^`\s]+::[^`\s]+`", row.split(" | ")[-1]), f"row {number} names no test"


@pytest.mark.parametrize("file, name", NAMED)
def test_named_test_exists(file, name):
    path = f"tests/unit/{file}" if file.endswith(".cc") else f"tests/{file}"
    assert path in FILES, f"{DOCUMENT} names {path}, which is not there"
    if file.endswith(".py"):
        pattern = rf"^def {re.escape(name)}\("
    else:
        suite, claim = name.split(".")
        pattern = rf"^TEST(_F|_P)?\({suite},\s*{claim}\)"
    assert re.search(pattern, text(path), flags=re.M), f"{path} has no test {name}"
