"""Devices that write their own rows, as the guide to limited users sets them up."""

import json
import re
from pathlib import Path

GUIDE = (Path(__file__).parents[3] / "docs/operations/limited-users.md").read_text()
RECIPE = GUIDE.split("## A device writes only its own rows")[1]
SCHEMA = re.search(r"```sql\n(.*?)```", RECIPE, re.S)[1]
READ = "SELECT time, celsius FROM my_readings ORDER BY time"


def device(name):
    """Its entry in the credentials file."""
    return json.loads(re.search(r"```json\n(.*?)```", RECIPE, re.S)[1]) | {"username": name, "password": "pw"}
