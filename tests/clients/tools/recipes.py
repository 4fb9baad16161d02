"""The recipes of docs/guides/connect-your-tools.md, as they stand there."""

import re

from nodes import ROOT

from agent_recipes import TELEGRAF  # noqa: F401  (nodes has put its folder on the path)

PAGE = (ROOT / "docs/guides/connect-your-tools.md").read_text()
TESTED = PAGE.split("\n## Tested recipes\n")[1].split("\n## ")[0]


def blocks(heading):
    """The code below a heading of the tested recipes."""
    section = TESTED.split(f"\n### {heading}\n")[1].split("\n### ")[0]
    return re.findall(r"^```\w+\n(.*?)^```", section, re.M | re.S)


def replaced(text, replacements):
    """Fails if the text lacks one of them, so that no test uses the page's own ports."""
    for old, new in replacements.items():
        assert old in text
        text = text.replace(old, str(new))
    return text
