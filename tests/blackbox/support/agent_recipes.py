"""The recipes of docs/guides/agents.md, as they stand there."""

import json
import os
import re
import subprocess
import textwrap

from node import ROOT

GUIDE = (ROOT / "docs/guides/agents.md").read_text()


def section(heading):
    return GUIDE.split(f"# {heading}\n")[1].split("\n## ")[0]


def blocks(heading):
    return [textwrap.dedent(each) for each in re.findall(r"```\w+\n(.*?)```", section(heading), re.S)]


class Recipe:
    def __init__(self, heading):
        self.heading = heading
        self.schema, self.output, jobs, *self.queries = blocks(heading)
        [self.table] = re.findall(r"/db/rows/(\w+)", self.output)
        [self.job] = json.loads(jobs)

    def migrate(self, node, home, schema=None):
        """Runs the guide's command, and returns the response."""
        heading = "Migrate the recipes of 0.7.0"
        [command] = blocks(heading)
        if self.heading == "syslog-ng":
            for new, old in re.findall(r"`([^`]+)` for `([^`]+)`", section(heading)):
                command = command.replace(old, new)
        (home / f"{self.table}.sql").write_text(self.schema if schema is None else schema)
        return subprocess.run(["sh", "-ec", command.replace("localhost:4001", node.address)], cwd=home,
                              env={**os.environ, "no_proxy": "*"}, check=True, text=True,
                              capture_output=True).stdout


TELEGRAF, SYSLOG_NG = Recipe("Telegraf"), Recipe("syslog-ng")

# What users have copied from release 0.7.0.
OLD_SCHEMAS = {
    "metrics": """
CREATE TABLE metrics(
  seq INTEGER PRIMARY KEY AUTOINCREMENT, at INTEGER NOT NULL AS (timestamp / 1000),
  name TEXT, timestamp INTEGER, tags TEXT, fields TEXT
);
CREATE INDEX metrics_at ON metrics(at, name, tags);
CREATE TRIGGER metrics_once BEFORE INSERT ON metrics BEGIN
  SELECT RAISE(IGNORE) FROM metrics WHERE at = NEW.timestamp / 1000 AND name = NEW.name
    AND tags = NEW.tags AND timestamp = NEW.timestamp AND fields = NEW.fields;
END;""",
    "logs": """
CREATE TABLE logs(
  seq INTEGER PRIMARY KEY AUTOINCREMENT, at INTEGER NOT NULL AS (unixepoch(time)),
  id TEXT, time TEXT, host TEXT, program TEXT, level TEXT, message TEXT,
  UNIQUE(at, host, id) ON CONFLICT IGNORE
)"""}
OLD_TELEGRAF_OUTPUT = """
[[outputs.http]]
  url = "http://localhost:4001/db/rows/metrics"
  data_format = "json"
  json_timestamp_units = "1ms"
  json_transformation = "metrics"
  content_encoding = "gzip"
  non_retryable_statuscodes = [400, 413]
"""
