"""The files of examples/fleet, and the text of their guides."""

import importlib.util
import json
import re
import sys

from node import ROOT

EXAMPLE = ROOT / "examples/fleet"
GUIDE = (ROOT / "docs/guides/fleet.md").read_text()
READINGS_GUIDE = (ROOT / "docs/guides/readings.md").read_text()
SCHEMA = (EXAMPLE / "schema.sql").read_text()
ROLLUPS = (EXAMPLE / "rollups.sql").read_text()
[ALL_DEVICES] = [each for each in json.loads((EXAMPLE / "users.json").read_text()) if "usernames" in each]
READ = "SELECT time, celsius FROM my_readings ORDER BY time"

sys.path.append(str(ROOT / "clients/python"))  # as a program finds it through the link in EXAMPLE
_spec = importlib.util.spec_from_file_location("sender", EXAMPLE / "sender.py")
sender = importlib.util.module_from_spec(_spec)
_spec.loader.exec_module(sender)


def device(name):
    """Its own entry in a credentials file, with a password and the rights of the example's devices."""
    rights = {key: value for key, value in ALL_DEVICES.items() if key != "usernames"}
    return rights | {"username": name, "password": "pw"}


def blocks(heading, guide=GUIDE):
    """The blocks of code between this heading of the guide and the next one."""
    section = re.split(r"^#+ ", re.split(rf"^#+ {re.escape(heading)}\n", guide, flags=re.M)[1], flags=re.M)[0]
    return re.findall(r"^```\w+\n(.*?)^```", section, re.M | re.S)


def migration(heading):
    """The SQL with which that section changes the schema."""
    return re.search(r"<<'SQL'\n(.*?)^SQL$", blocks(heading)[0], re.M | re.S)[1]
