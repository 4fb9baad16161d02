"""The recipes of docs/guides/agents.md, as they stand there."""

import json
import re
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


TELEGRAF, SYSLOG_NG = Recipe("Telegraf"), Recipe("syslog-ng")
