"""The manual's index is complete, and the README's figures are those of its chart."""

import re

from tree import FILES, text


def test_index_lists_every_page():
    pages = {name.removeprefix("docs/") for name in FILES if re.fullmatch(r"docs/.*\.(md|yaml)", name)}
    listed = set(re.findall(r"\]\(([^)#\s]+)\)", text("docs/README.md")))
    assert not pages - listed - {"README.md"}, "add these pages to docs/README.md"


def test_headline_comes_from_the_data_of_the_chart():
    rows = [line.split("\t") for line in text("docs/queued-writes.tsv").splitlines()[1:]]
    rates = {kind: round(int(rate), -3) for kind, clients, rate, *_ in rows if clients == "64"}
    headline = f"{rates['queued']:,} queued or {rates['plain']:,} plain inserts per second from 64 clients"
    assert headline in re.sub(r"\[([^\]]*)\]\([^)]*\)", r"\1", text("README.md"))
