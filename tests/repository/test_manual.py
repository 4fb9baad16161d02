"""The manual's index is complete, and the README has its figures on performance."""

import re

from tree import FILES, text


def test_index_lists_every_page():
    pages = {name.removeprefix("docs/") for name in FILES if re.fullmatch(r"docs/.*\.(md|yaml)", name)}
    listed = set(re.findall(r"\]\(([^)#\s]+)\)", text("docs/README.md")))
    assert not pages - listed - {"README.md"}, "add these pages to docs/README.md"


def test_headline_comes_from_the_table_for_one_node():
    table = text("docs/performance.md").split("\n## One node\n")[1].split("\n## ")[0]
    rates = dict(re.findall(r"^\| (\w+) single inserts, 64 connections \| ([\d,]+) \|", table, re.M))
    headline = f"{rates['queued']} queued or {rates['plain']} plain inserts per second from 64 clients"
    assert headline in text("README.md") and headline in text("docs/performance.md")
