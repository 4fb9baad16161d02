"""The commands of docs/operations/backups.md and restore.md do what the pages say."""

import re
import subprocess

import pytest

from node import ROOT

PAGES = "".join((ROOT / "docs/operations" / page).read_text() for page in ("backups.md", "restore.md"))
# tools/test_shell_restore_table.py runs the third.
NIGHTLY, EVERYTHING, _ = re.findall(r"```sh\n(.*?)```", PAGES, re.S)


@pytest.fixture
def run(node, home):
    def run_text(text, *arguments):
        text = text.replace("localhost:4001", node.address)
        return subprocess.run(["sh", "-c", text, "sh", *map(str, arguments)], cwd=home,
                              capture_output=True, text=True, check=False)
    return run_text


@pytest.fixture
def saved(node, run, home):
    """A backup, of a database that has changed since."""
    node.client.must("CREATE TABLE orders(a)", "CREATE INDEX by_a ON orders(a)",
                     "CREATE TABLE customers(a)", "INSERT INTO orders VALUES('it''s old')")
    done = run(NIGHTLY, home / "backups")
    assert done.returncode == 0, done.stderr
    backup, = (home / "backups").iterdir()
    backup.rename(home / "backup.sqlite")
    node.client.must("UPDATE orders SET a = 'new'", "INSERT INTO customers VALUES('new')")
    return node.client


def test_documented_recipe_restores_all_tables(saved, run):
    done = run(EVERYTHING)
    assert (done.returncode, "error" in done.stdout) == (0, False), done
    assert saved.column("SELECT a FROM orders") == ["it's old"]
    assert saved.column("SELECT a FROM customers") == []


def test_nightly_script_deletes_old_backups_and_leaves_no_partial_file(node, run, home):
    folder = home / "backups"
    folder.mkdir()
    for day in range(10, 26):
        (folder / f"2020-01-{day}T031500.sqlite").touch()
    assert run(NIGHTLY, folder).returncode == 0
    left = sorted(path.name for path in folder.iterdir())
    assert len(left) == 14
    assert left[0] == "2020-01-13T031500.sqlite"
    node.kill()
    failed = run(NIGHTLY, folder)
    assert failed.returncode != 0 and failed.stderr
    assert sorted(path.name for path in folder.iterdir()) == left
