"""docs/reference/flags.md has the flags of the program."""

import subprocess
from pathlib import Path

from node import RQLITED

ROOT = Path(__file__).resolve().parents[3]


def test_flags_page_is_up_to_date():
    page = subprocess.run([ROOT / "scripts/document-flags", RQLITED], capture_output=True, text=True,
                          check=True)
    path = "docs/reference/flags.md"
    assert page.stdout == (ROOT / path).read_text(), f"run scripts/document-flags > {path}"
