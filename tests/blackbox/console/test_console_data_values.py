"""How the Data page turns what the user types into the times and booleans that a column holds."""

import pytest

from console import NEEDS_BROWSER
from data_page import DataPage, link

pytestmark = NEEDS_BROWSER


@pytest.fixture
def data(page):
    return lambda script, table: DataPage(page(script, link(table)))


def test_year_is_not_compared_with_dates_as_a_number(data, browser):
    grid = data("CREATE TABLE t(at DATETIME); INSERT INTO t VALUES('2023-05-06'), ('2025-05-06')", "t")
    grid.filter("at", "≥", "2025")
    browser.wait_for("Enter a date such as", "#data-trouble")
    grid.filter("at", "starts with", "2025")
    assert grid.column(1) == ["2025-05-06"]


def test_filter_is_converted_into_what_the_column_holds_or_refused(data):
    old, new = "2019-05-01 10:00", "2026-05-01 10:00"
    kinds = {"seconds INTEGER": "unixepoch(d)", "createdAt DATETIME": "unixepoch(d) * 1000",
             "nanos": "unixepoch(d) * 1000000000", "day REAL": "julianday(d)", "plain DATETIME": "d",
             "iso TEXT": "replace(d, ' ', 'T')", "mixed_at": "iif(n = 1, d, unixepoch(d))",
             "published BOOLEAN": "n - 1", "amount TEXT": "n * 9"}
    grid = data(f"""CREATE TABLE t(n INTEGER PRIMARY KEY, {", ".join(kinds)}); INSERT INTO t
        WITH v(n, d) AS (VALUES(1, '{old}'), (2, '{new}'))
        SELECT n, {", ".join(kinds.values())} FROM v""", "t")
    assert grid.column(3) == [f"1556704800000 {old}:00", f"1777629600000 {new}:00"]
    for *condition, ids in (
            *((name, "<", "2019-05-01 11:00", "1")
              for name in "seconds createdAt nanos day plain iso".split()),
            ("createdAt", "≥", "2020-01-01", "2"), ("published", "=", "true", "2"), ("n", "<", "'a'", ""),
            ("amount", "<", "'2'", "2")):
        grid.filter(*condition)
        assert (grid.trouble(), grid.column(1)) == ("", list(ids)), condition
        grid.click("×")
    for *condition, why in (
            ("createdAt", ">", "2020", "Enter a date"), ("createdAt", "<", "01/02/2020", "Enter a date"),
            ("createdAt", "<", "2020-02-30", "Enter a date"), ("plain", ">", "1/2/2020", "Enter a date"),
            ("createdAt", "starts with", "2026", "as numbers"), ("mixed_at", "<", "2020-01-01", "mixes"),
            ("n", "<", "2020-01-01", "no times"), ("published", "≠", "yes", "holds numbers"),
            ("amount", ">", "10", "sorts by its characters"), ("amount", "contains", "", "Enter a value"),
            ("amount", "≠", "NULL", "is NULL")):
        grid.filter(*condition)
        assert why in grid.trouble(), condition


def test_filter_follows_the_spelling_of_the_column(data):
    grid = data("""CREATE TABLE t(n INTEGER PRIMARY KEY, django, iso, day, createdAt, rails, price TEXT, csv,
            amount_due INTEGER);
        INSERT INTO t VALUES
        (1, '2026-05-01 12:00:00', '2026-05-01T12:00:00.000+00:00', '2026-05-01', 1777636800000, 't', '9.50',
            5, 2460000),
        (2, '2026-05-02 12:00:00', '2026-05-02T12:00:00.000+00:00', '2026-05-02', 1777723200000, 'f', '100',
            'N/A', 1500)""", "t")
    assert grid.column(9) == ["2460000", "1500"]
    for *condition, ids in (
            ("django", "=", "2026-05-01 12:00", "1"), ("django", "≥", "2026-05-02T12:00:00Z", "2"),
            ("iso", "=", "2026-05-01 14:00+02:00", "1"), ("iso", ">", "2026-05-01 12:00", "2"),
            ("day", "≥", "2026-05-02 00:00", "2"), ("day", "≥", "2026-05-01 00:10", "2"),
            ("day", "=", "2026-05-01", "1"), ("rails", "≠", "true", "2"), ("amount_due", ">", "5000", "1")):
        grid.filter(*condition)
        assert (grid.trouble(), grid.column(1)) == ("", list(ids)), condition
        grid.click("×")
    for *condition, why in (
            ("createdAt", ">", "1777723200", "Enter a date"), ("createdAt", "≠", "2026-05-01", "a day has"),
            ("createdAt", ">", "202605", "Enter a date"), ("django", "=", "2026-05-01", "a day has many"),
            ("django", "≠", "05/01/2026", "Enter a date"), ("price", ">", "$10", "sorts by its characters"),
            ("csv", "≠", "2,000", "holds numbers")):
        grid.filter(*condition)
        assert why in grid.trouble(), condition


def test_filter_refuses_what_it_cannot_convert(data):
    grid = data("""CREATE TABLE t(go, local, ok BOOLEAN);
        INSERT INTO t VALUES('2026-05-01 12:00:00 +0000 UTC', '2026-01-01 12:00:00+01:00', 'Y')""", "t")
    for condition in (("go", "<", "5/2/2026"), ("ok", "≠", "true"), ("local", "≠", "2026-07-01 12:00")):
        grid.filter(*condition)
        assert "single quotes" in grid.trouble(), condition


def test_filter_compares_times_whatever_their_form(data):
    grid = data("""CREATE TABLE t(n INTEGER PRIMARY KEY, at TEXT); INSERT INTO t(at) VALUES
        ('2026-05-01T08:00:00.000Z'), (''), (NULL), ('2026-05-01 23:00:00'), ('2026-05-02 01:00+14:00'),
        ('2026-05-01 12:00 UTC'), ('unknown'), ('2026-05-01 12:00:00.250 UTC')""", "t")
    for operator, ids in ("<", "15"), ("≥", "468"), ("=", "6"), ("≠", "1234578"):
        grid.filter("at", operator, "2026-05-01 12:00")
        assert (grid.trouble(), grid.column(1)) == ("", list(ids)), operator
        grid.click("×")


def test_filter_takes_the_last_day_other_zones_and_local_days(data):
    grid = data("""CREATE TABLE t(n INTEGER PRIMARY KEY, at TEXT); INSERT INTO t(at) VALUES
        ('2026-05-02 01:00:00+02:00'), ('9999-12-31'), ('2026-05-03 10:00:00+00'),
        ('2026-05-04 10:00:00 +0000 UTC'), ('2026-05-01 23:00:00-02:00')""", "t")
    for operator, day, ids in ("<", "9999-12-31", "1345"), ("≥", "2026-05-02", "1234"):
        grid.filter("at", operator, day)
        assert (grid.trouble(), grid.column(1)) == ("", list(ids)), operator
        grid.click("×")


def test_date_follows_its_cell_the_newest_rows_or_a_neighbor_of_zeros(data, shared):
    grid = data("""
        CREATE TABLE t(created_at INTEGER, expires_at INTEGER, seen_at INTEGER, deleted_at INTEGER);
        WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 30000) INSERT INTO t
        SELECT 1777636800, iif(i > 25000, 1777636800000, NULL), iif(i = 1, 1777636800000, 1777636800), 0
        FROM n""", "t")
    for column in 2, 3, 4:
        grid.edit(1, column, "2026-06-01 12:00")
    grid.save()
    assert shared.client.rows("SELECT * FROM t LIMIT 1") == [
        [1777636800, 1780315200000, 1780315200000, 1780315200]]


def test_ids_and_durations_get_no_date(data):
    grid = data("""CREATE TABLE t(created_by, response_time_ns, time_ns);
        INSERT INTO t VALUES(712345678, 850000000, 1777636800000000000)""", "t")
    assert [grid.column(each)[0] for each in (1, 2, 3)] == [
        "712345678", "850000000", "1777636800000000000 2026-05-01 12:00:00"]


def test_date_among_numbers_is_never_stored_as_text(data, browser, shared):
    grid = data("""CREATE TABLE t(born DATETIME, old DATETIME);
        INSERT INTO t VALUES(162864000000, 162864000000), (636249600000, NULL), (NULL, NULL)""", "t")
    assert grid.column(1)[0] == "162864000000 1975-03-01 00:00:00"
    grid.edit(3, 2, "1985-06-01")
    browser.wait_for("holds numbers", ".cell-editor")
    browser.press("Escape")
    grid.edit(3, 1, "1985-06-01")
    grid.save()
    assert shared.client.column("SELECT +born FROM t WHERE rowid = 3") == [486432000000]


def test_search_finds_times_as_they_are_shown(data):
    grid = data("CREATE TABLE t(seenAt); INSERT INTO t VALUES(1777636800000), (1777723200000)", "t")
    grid.show("t", search="2026-05-02")
    assert grid.column(1) == ["1777723200000 2026-05-02 12:00:00"]


def test_boolean_column_stores_no_text(data, browser, shared):
    grid = data("CREATE TABLE t(ok BOOLEAN)", "t")
    grid.click("Add row")
    grid.fill("ok", "yes")
    grid.click("Stage")
    browser.wait_for("ok: This is not an integer", "#data-form")
    grid.fill("ok", "true")
    grid.click("Stage")
    grid.save()
    assert shared.client.column("SELECT quote(ok) FROM t") == ["1"]


def test_date_is_stored_in_the_unit_of_its_column(data, shared):
    grid = data("CREATE TABLE t(seenAt DATETIME); INSERT INTO t VALUES(1700000000000), (NULL)", "t")
    grid.edit(1, 1, "2020-01-01")
    grid.edit(2, 1, "2020-01-01 01:00:01+01:00")
    grid.save()
    assert shared.client.column("SELECT +seenAt FROM t") == [1577836800000, 1577836801000]


def test_edit_follows_the_spelling_of_its_column_or_of_its_neighbors(data, browser, shared):
    grid = data("""CREATE TABLE t(createdAt DATETIME, deletedAt DATETIME, sent_at TEXT, ok boolean);
        INSERT INTO t VALUES(1700000000000, NULL, '2026-05-01T12:00:00.000+00:00', 'f'),
            (1700000000000, NULL, NULL, NULL)""", "t")
    grid.edit(1, 1, "20260601")
    browser.wait_for("holds milliseconds", ".cell-editor")
    browser.press("Escape")
    for row in (1, 2):
        for column, text in ((2, "2020-01-01"), (3, "2026-05-01 18:00"), (4, "true")):
            grid.edit(row, column, text)
    grid.save()
    assert shared.client.rows("SELECT +createdAt, +deletedAt, sent_at, +ok FROM t") == [
        [1700000000000, 1577836800000, "2026-05-01T18:00:00.000+00:00", "t"]] * 2
