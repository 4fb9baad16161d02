"""Every link in our Markdown files leads to a file, and to a heading in it."""

import os
import re

import pytest

from tree import FILES, text

PAGES = [name for name in FILES if name.endswith(".md")]


def prose(page):
    """The page without its blocks of code."""
    return re.sub(r"^```.*?^```", "", text(page), flags=re.M | re.S)


def anchors(page):
    """What GitHub makes of the headings."""
    found = set()
    for heading in re.findall(r"^#+ (.*)$", prose(page), re.M):
        heading = re.sub(r"\[([^\]]*)\]\([^)]*\)", r"\1", heading).strip().lower()
        anchor = re.sub(r"[^\w\- ]", "", heading).replace(" ", "-")
        repeated = sum(re.fullmatch(rf"{re.escape(anchor)}(-\d+)?", each) is not None
                       for each in found)
        found.add(f"{anchor}-{repeated}" if repeated else anchor)
    return found


@pytest.mark.parametrize("page", PAGES)
def test_link_targets_exist(page):
    for link in re.findall(r"\]\(([^)\s]+)\)", prose(page)):
        if re.match(r"\w+:", link):
            continue  # another site
        path, _, anchor = link.partition("#")
        target = os.path.normpath(os.path.join(os.path.dirname(page), path)) if path else page
        is_folder = any(name.startswith(f"{target}/") for name in FILES)
        assert target in FILES or is_folder, f"{link} leads to no file"
        assert not anchor or anchor in anchors(target), f"{link} leads to no heading"
