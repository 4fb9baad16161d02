"""What tests of archived writes and of rqlite-history share."""

import os
import subprocess
import tempfile
from contextlib import closing
from pathlib import Path

import sqlite_library  # noqa: F401  (before sqlite3)
import sqlite3
from node import RQLITED, eventually
from storages import ENVIRONMENT

TOOL = Path(RQLITED).with_name("rqlite-history")
ARCHIVED = {"interval": "1h", "timestamp": True, "history": "100ms"}
SELECT = "SELECT * FROM t ORDER BY id"


def tool(*arguments, status=0):
    done = subprocess.run([TOOL, *map(str, arguments)], capture_output=True, text=True, timeout=300,
                          env=os.environ | ENVIRONMENT, check=False)
    assert done.returncode == status, done
    return done


def restored(source, *flags):
    """The rows of the table t."""
    with tempfile.TemporaryDirectory() as folder:
        tool("restore", source, f"{folder}/db", *flags)
        assert os.listdir(folder) == ["db"]
        with closing(sqlite3.connect(f"{folder}/db")) as database:
            return [list(row) for row in database.execute(SELECT)]


def refusal(source, *flags):
    """The error of a restore, which must leave nothing."""
    with tempfile.TemporaryDirectory() as folder:
        done = tool("restore", source, f"{folder}/db", *flags, status=1)
        assert os.listdir(folder) == []
        return done.stderr


def wait_until_archived(node):
    index = node.client.status("store.db_applied_index")
    eventually(lambda: (node.client.status("auto_backups.history.last_index") or 0) >= index,
               within=60, every=0.05)


def archive(node, *statements):
    """Executes them as one write, and returns the rows of t once it can be restored."""
    node.client.must(*statements)
    wait_until_archived(node)
    return node.client.rows(SELECT)
