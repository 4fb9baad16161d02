"""What the tests of the web console have in common."""

import functools
import shutil

import pytest

import sqlite_library  # noqa: F401  (before sqlite3)
import sqlite3
from browser import CHOSEN_BROWSER

NEEDS_BROWSER = pytest.mark.skipif(not all(map(shutil.which, CHOSEN_BROWSER.PROGRAMS)),
                                   reason=f"needs the programs {' and '.join(CHOSEN_BROWSER.PROGRAMS)}")

SHOP = """
    CREATE TABLE customers(id INTEGER PRIMARY KEY, name TEXT NOT NULL DEFAULT 'nobody', age INTEGER);
    INSERT INTO customers VALUES(1, 'Ada', NULL), (2, 'NULL', 9007199254740993), (3, 'a "b", c', 4);
    CREATE TABLE orders(id INTEGER PRIMARY KEY, customer);
    CREATE INDEX by_customer ON orders(customer);
    CREATE VIEW adults AS SELECT * FROM customers WHERE age > 17;
    CREATE VIEW broken AS SELECT * FROM gone;
    CREATE TRIGGER welcome AFTER INSERT ON customers
        BEGIN INSERT INTO orders(customer) VALUES(NEW.id); END;
"""


@functools.cache
def database(script):
    """The file of a database that the script makes."""
    made = sqlite3.connect(":memory:")
    made.executescript(f"BEGIN; {script}; COMMIT")
    return made.serialize()


@functools.cache
def many_tables(count):
    """The file of a database with empty tables. SQLite would take 10 s to make 10,000 of them, because
    with each it reads the list of all. Here they get into the list at once, and their pages follow."""
    made = sqlite3.connect(":memory:")
    made.execute("PRAGMA writable_schema = ON")
    made.execute("""INSERT INTO sqlite_master
        WITH RECURSIVE n(i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n WHERE i < ? - 1)
        SELECT 'table', 't' || i, 't' || i, 1000 + i, 'CREATE TABLE t' || i || '(id INTEGER PRIMARY KEY, a)'
        FROM n""", [count])
    [pages] = made.execute("PRAGMA page_count").fetchone()
    made.execute("UPDATE sqlite_master SET rootpage = rootpage - 1000 + ?", [pages + 1])
    made.commit()
    file = bytearray(made.serialize())
    size = len(file) // pages
    file += (b"\x0d\0\0\0\0" + size.to_bytes(2, "big")).ljust(size, b"\0") * count
    file[28:32] = (pages + count).to_bytes(4, "big")
    return bytes(file)


def copied(browser, button):
    """What a button copies."""
    browser.run("navigator.clipboard.writeText = async (text) => { window.copied = text; }")
    browser.click(button)
    browser.wait_for("Copied")
    return browser.run("return window.copied")


def is_in_view(browser, selector):
    return browser.run("const {top, bottom} = document.querySelector(arguments[0]).getBoundingClientRect();"
                       "return top >= 0 && top < bottom && bottom <= innerHeight", selector)


def focused(browser):
    """The text of the element with the focus, or "BODY"."""
    return browser.run("const e = document.activeElement; return e === document.body ? 'BODY' : e.innerText")
