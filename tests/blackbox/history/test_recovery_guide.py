"""The commands of docs/guides/recover-from-a-mistake.md print what the page shows."""

import re
import shlex

import pytest

from guides import WRITE, bash_in, words_of
from node import ROOT, free_ports
from pages import with_ports

PROMPT = re.compile(r"^(?:127\.0\.0\.1:4001|before \d+)> (.*)\n", re.M)

# The shop of the page, with its first two mistakes. `db` enters each argument as a line in the shell.
SHOP = """
rqlited -fk -http-addr localhost:4001 -raft-addr localhost:4002 data >node.log 2>&1 &
node=$!
curl -sf --retry 60 --retry-delay 1 --retry-all-errors -o /dev/null localhost:4001/readyz
db() { rqlite -p 4001 -e "${@/#/--command=}"; }
db "BEGIN;
  CREATE TABLE customers (id INTEGER PRIMARY KEY, name TEXT, city TEXT, active INTEGER);
  CREATE TABLE orders (id INTEGER PRIMARY KEY, customer REFERENCES customers ON DELETE CASCADE);
  CREATE TABLE coupons (code TEXT PRIMARY KEY, percent INTEGER);
  WITH n(i) AS (SELECT 1 UNION SELECT i + 1 FROM n LIMIT 100)
    INSERT INTO customers SELECT i, 'Customer ' || i, 'Cork', i > 10 FROM n;
  INSERT INTO orders (customer) SELECT a.id FROM customers a, customers b WHERE b.id <= 10 ORDER BY 1;
  INSERT INTO coupons VALUES ('SPRING', 10), ('STAFF', 25);
  COMMIT" >/dev/null
db 'DELETE FROM customers WHERE active = 0' 'DROP TABLE coupons' >/dev/null
curl -s 'localhost:4001/db/execute?n=[1-3600]' \
  -d '["INSERT INTO orders (customer) VALUES (42)"]' >/dev/null
"""

# What has happened before a section begins.
MISTAKES = {
    "Handle conflicts": ["UPDATE customers SET city = 'Oslo'",
                         "UPDATE customers SET city = 'Rome' WHERE id = 7"],
    "Recover from a migration": ["ALTER TABLE customers DROP COLUMN city",
                                 "INSERT INTO customers (name) VALUES ('Ada')"],
    "Get back the state before a load": [".at before 4", ".backup old.sqlite", ".at now",
                                         ".restore old.sqlite"],
}

# A query to run after a section, and its output as CSV.
OUTCOMES = {
    "Undo a DROP TABLE": ("SELECT (SELECT count(*) FROM customers), (SELECT count(*) FROM orders), "
                          "(SELECT count(*) FROM coupons)", "100,4600,2"),
    "Handle conflicts": ("SELECT city, count(*) FROM customers GROUP BY city", "Cork,99\nRome,1"),
    "Recover from a migration": ("SELECT count(*), count(city) FROM customers", "101,100"),
    "Get back the state before a load": ("SELECT count(*) FROM orders", "4600"),
}


def db(*lines, quiet=False):
    return shlex.join(["db", *lines]) + (" >/dev/null\n" if quiet else "\n")


def steps_of_guide():
    """Pairs of commands for bash and their output: the page's examples, and what they presuppose."""
    page = (ROOT / "docs/guides/recover-from-a-mistake.md").read_text()
    sections = dict(section.split("\n", 1) for section in page.split("\n## "))
    assert MISTAKES.keys() | OUTCOMES.keys() <= sections.keys()
    yield SHOP, ""
    for heading, section in sections.items():
        if heading in MISTAKES:
            yield db(*MISTAKES[heading], quiet=True), ""
        for language, block in re.findall(r"^```(\w*)\n(.*?)^```", section, re.M | re.S):
            if language == "console":
                yield db(*PROMPT.findall(block)), PROMPT.sub("", block)
            elif language == "sql":
                yield db(*block.splitlines(), quiet=True), ""
            elif "XDELETE" in block:
                yield block.rstrip() + " | grep -c dead_letters\n", "1"
            else:
                yield block, ""
        if heading in OUTCOMES:
            query, rows = OUTCOMES[heading]
            yield db(".mode csv", ".headers off", query), rows
    yield db(".history"), "No write matches. History begins at 2026-12-26 10:39:02 UTC."
    yield "kill $node; wait $node\n", ""


@pytest.mark.slow
def test_guide_prints_what_it_shows(home):
    ports = free_ports(2)
    numbers = {}  # as a reader does, the test replaces the page's writes by those that it has seen

    def renumbered(text):
        return WRITE.sub(lambda write: numbers.get(write[0], "unseen"), text)

    with bash_in(home) as enter:
        for commands, shown in steps_of_guide():
            if "VACUUM" in commands:
                listed = enter(with_ports("curl -s localhost:4001/db/history?table=customers\n", ports))
                assert "Rome" in listed  # the city of the customer to erase
            output = enter(renumbered(with_ports(commands, ports)))
            numbers = dict(zip(WRITE.findall(shown), WRITE.findall(output))) | numbers
            assert words_of(output) == words_of(renumbered(shown)), commands + output
        assert numbers and "Rome" not in enter("wait; rqlite-history list data\n")
    assert not any(b"Rome" in file.read_bytes() for file in (home / "data/history").iterdir())
