"""From an empty database to a chart, and time series on the console's Data page."""

import json
import os
import subprocess
import time
from pathlib import Path

import pytest

from agent_recipes import TELEGRAF
from console import NEEDS_BROWSER, copied
from data_page import DataPage, link
from fakes.history_proxy import write
from guards import basic, user
from node import eventually

pytestmark = NEEDS_BROWSER

NASTY = "<img src=x onerror=hacked=1>'\"$(touch hacked)`touch hacked`{a,b}[1-2] /?#%!\\"


def quoted(name):
    return '"' + name.replace('"', '""') + '"'


def legend(browser):
    return browser.texts("#data-grid .legend li:not(.when)")


def enter(line, home):
    subprocess.run(["bash", "-c", line], cwd=home, env={**os.environ, "no_proxy": "*"}, check=True,
                   capture_output=True)


def telegraf_table():
    """Two hosts report their memory and their CPU for 100 minutes. `used_percent` ends at 49.9 and 69.9."""
    rows = [(name, 1767225600_000 + 60_000 * minute, "ms", json.dumps({"host": host}), json.dumps(fields))
            for minute in range(100) for host, base in [("web-1", 40), ("web-2", 60)]
            for name, fields in [("mem", {"used": 5, "used_percent": base + minute / 10 + 1e-9}),
                                 ("cpu", {f"usage_{i}": 1.5 for i in range(10)})]]
    return (f"{TELEGRAF.schema} INSERT INTO metrics(name, timestamp, unit, tags, fields) VALUES "
            + ", ".join(map(str, rows)))


def test_empty_database_leads_to_a_live_chart(page, home):
    browser = page("CREATE TABLE t(a); DROP TABLE t", tab="")
    browser.click("Create the sample table")
    browser.wait_for("There are no rows yet")
    line = copied(browser, "Copy")
    enter(line, home)
    eventually(lambda: legend(browser) == ["a\n21.5"])
    enter(line.replace("21.5", "19.123456").replace('"a"', '"b"'), home)
    eventually(lambda: legend(browser) == ["a\n21.5", "b\n19.12"])


def test_mistake_in_the_command_points_to_its_dead_letter(page, home):
    browser = page("CREATE TABLE t(a); DROP TABLE t", tab="")
    browser.click("Create the sample table")
    enter(copied(browser, "Copy").replace("celsius", "celcius"), home)
    browser.wait_for("1 queued row could not be stored: table readings has no column named celcius", "#data")
    browser.click("See the dead letters")
    browser.click("Discard")
    browser.click("Discard it")
    browser.wait_for("is discarded")


def test_delete_from_the_sample_table_can_be_undone_after_more_rows(page, shared):
    browser = page("CREATE TABLE t(a); DROP TABLE t", tab="")
    browser.click("Create the sample table")
    browser.wait_for("There are no rows yet")
    rows = "INSERT INTO readings(celsius) VALUES(1), (2), (3)"
    shared.client.must(rows)
    mistake = write(shared, "DELETE FROM readings")
    shared.client.must(rows)
    assert shared.client.send("POST", f"/db/undo/{mistake}").json["restored"] == 3


def test_command_for_the_fleets_table_stores_a_plausible_row(page, shared, home):
    schema = (Path(__file__).parents[3] / "examples/fleet/schema.sql").read_text().split("-- Devices have")[0]
    browser = page(f"{schema} INSERT INTO readings(device, time) VALUES('a', 1767225600)",
                   tab=f"{link('readings')}&send")
    enter(copied(browser, "Copy"), home)
    sent = "SELECT device, time, id, celsius FROM readings WHERE seq > 1"
    rows = eventually(lambda: shared.client.rows(sent))
    assert rows == [["device-1", pytest.approx(time.time(), abs=600), 1, 21.5]]


def test_names_stay_text_in_the_command(page, shared, home):
    browser = page(f"CREATE TABLE {quoted(NASTY)}(id INTEGER PRIMARY KEY, {quoted(NASTY)} TEXT, n AS (1))",
                   tab="data")
    browser.click("Send rows")
    enter(copied(browser, "Copy"), home)
    eventually(lambda: shared.client.rows(f"SELECT * FROM {quoted(NASTY)}") == [[1, "1", 1]])
    assert not (home / "hacked").exists()


def test_command_fits_json_blobs_and_defaults(page, shared, home):
    browser = page("""CREATE TABLE t(doc TEXT CHECK(json_valid(doc)), image BLOB, v REAL DEFAULT 0.5,
                        state TEXT DEFAULT 'it''s new', n INT DEFAULT (2 + 3),
                        gone_at INT DEFAULT NULL) STRICT;
                      CREATE VIEW view_a AS SELECT * FROM t; CREATE VIEW view_b AS SELECT v FROM t;
                      CREATE TRIGGER b INSTEAD OF INSERT ON View_B
                        BEGIN INSERT INTO t(v) VALUES(new.v); END""", tab="data")
    browser.click("Send rows")
    enter(copied(browser, "Copy"), home)
    eventually(lambda: shared.client.rows("SELECT * FROM t") == [["1", None, 0.5, "it's new", 5, None]])
    for view, takes_rows in ("view_a", False), ("view_b", True):
        DataPage(browser).show(view)
        assert ("Send rows" in browser.text("#data-tools")) == takes_rows


def test_command_has_no_credential(browser, start_guarded):
    node = start_guarded(user("ann", "all", password="secret"))
    login = basic("ann", "secret")
    node.client.send("POST", "/db/execute", ["CREATE TABLE t(v REAL)"], login)
    browser.send_headers(login)
    try:
        browser.open(f"http://ann:secret@{node.address}/console/#data")
        browser.click("Send rows")
        assert copied(browser, "Copy") == f"""curl 'http://{node.address}/db/rows/t' -d '{{"v":21.5}}'"""
    finally:
        browser.open("about:blank")
        browser.send_headers({})


def test_newest_first_is_remembered_for_the_table(page):
    browser = page(f"{telegraf_table()}; CREATE TABLE other(a); INSERT INTO other VALUES(1), (2)",
                   tab=link("metrics"))
    grid = DataPage(browser)
    assert grid.column(1)[0] == "1"
    grid.click("Newest first")
    eventually(lambda: grid.column(1)[:1] == ["400"])
    grid.show("other")
    assert grid.column(1) == ["1", "2"]
    browser.click("metrics")
    eventually(lambda: grid.column(1)[:1] == ["400"])
    grid.click("Newest first")
    eventually(lambda: grid.column(1)[:1] == ["1"])


def test_members_of_json_are_columns_that_filter(page):
    members = [{NASTY: 1, "id": 7}, {NASTY: 2, "a.b": "x"}]
    values = ", ".join("('" + json.dumps(each).replace("'", "''") + "')" for each in members)
    browser = page(f"CREATE TABLE t(id INTEGER PRIMARY KEY, j); INSERT INTO t(j) VALUES{values}, ('no JSON')",
                   tab="data")
    grid = DataPage(browser)
    grid.click("JSON as columns")
    browser.wait_for("Read-only while JSON")
    for name in (NASTY, "j.id", "a.b"):
        assert name in browser.text("#data-grid thead")
    assert grid.column(1) == ["1", "2", "3"]
    grid.filter(NASTY, "=", "2")
    assert grid.column(1) == ["2"]
    grid.click("JSON as columns")
    eventually(lambda: grid.column(1) == ["1", "2", "3"])


def test_telegraf_field_is_charted_by_host(page):
    browser = page(telegraf_table(), tab="data")
    grid = DataPage(browser)
    grid.click("Chart")
    eventually(lambda: legend(browser))
    assert "seq" not in browser.run("return document.querySelector('[aria-label=Value]').value")
    grid.choose("Value", "used_percent")
    eventually(lambda: legend(browser) == ["web-1\n49.9", "web-2\n69.9"])
    grid.filter("name", "=", "mem")
    eventually(lambda: "200 rows" in browser.text("#data-count"))
    assert legend(browser) == ["web-1\n49.9", "web-2\n69.9"], "a filter keeps the choice"


def test_live_chart_of_an_empty_table_finds_the_fields_and_splits_many_hosts(page, shared):
    browser = page(TELEGRAF.schema, tab=f"{link('metrics')}&chart&live")
    browser.wait_for("There are no rows yet")
    rows = [("mem", 1767225600_000 + 1000 * second, json.dumps({"host": f"h{host}"}),
             json.dumps({"used": host})) for second in range(3) for host in range(1, 13)]
    values = ", ".join(map(str, rows))
    shared.client.must(f"INSERT INTO metrics(name, timestamp, tags, fields) VALUES {values}")
    eventually(lambda: legend(browser) == [f"h{host}\n{host}" for host in range(1, 7)])
    assert "6 of 12 lines" in browser.text("#data-grid")


def test_filter_on_a_member_survives_a_filter_whose_rows_lack_it(page):
    browser = page(telegraf_table(), tab=f"{link('metrics')}&json")
    grid = DataPage(browser)
    grid.filter("used_percent", ">", "60")
    grid.filter("name", "=", "cpu")
    browser.wait_for("No row matches")


def test_suggested_split_follows_the_filter(page):
    browser = page(telegraf_table(), tab=f"{link('metrics')}&chart")
    grid = DataPage(browser)
    eventually(lambda: legend(browser))
    grid.filter("host", "=", "web-1")
    eventually(lambda: "200 rows" in browser.text("#data-count"))
    grid.choose("Value", "used")
    eventually(lambda: legend(browser) == ["web-1\n5"])
    grid.click("×")
    eventually(lambda: legend(browser) == ["web-1\n5", "web-2\n5"])
