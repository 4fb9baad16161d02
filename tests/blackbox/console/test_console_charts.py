"""Charts of readings on the console's Data page: odd rows, time ranges, zones, and links."""

import datetime
import time
import zoneinfo

import pytest

from browser import Chromium
from console import NEEDS_BROWSER, copied
from data_page import DataPage, link
from node import eventually

pytestmark = NEEDS_BROWSER

READINGS = "CREATE TABLE r(seq INTEGER PRIMARY KEY, at, device TEXT, celsius, hpa)"
FORMS = {"seconds": "{}", "milliseconds": "({}) * 1000", "text": "datetime({}, 'unixepoch')"}

# The rows of the last response with buckets.
SPY = """
const send = window.fetch;
window.fetch = async (url, options) => {
  const response = await send(url, options);
  if (options.body?.includes("avg(")) window.buckets = (await response.clone().json()).results[0].values;
  return response;
};
"""


def legend(browser):
    return browser.texts(".result-chart .legend li:not(.when)")


def toggle(browser, column):
    browser.run("document.querySelector(`section:not([hidden]) [data-focus='draw ${arguments[0]}']`).click()",
                column)


def chart_of(page, rows):
    return page(f"{READINGS}; INSERT INTO r(at, device, celsius, hpa) VALUES {rows}", f"{link('r')}&chart")


def two_devices(form="{}", days=40):
    """A reading of each every 10 minutes, up to a minute ago. Its temperature is the hour of the day."""
    return f"""{READINGS}; WITH n(i) AS (SELECT {days * 144} UNION ALL SELECT i - 1 FROM n WHERE i > 0),
        t(at) AS (SELECT {int(time.time()) - 60} - 600 * i FROM n)
        INSERT INTO r(at, device, celsius, hpa)
        SELECT {form.format('at')}, column1, at / 3600 % 24, column2
        FROM t, (VALUES('a', 990), ('b', 1010))"""


def test_link_and_reload_give_the_same_chart_in_another_profile(page, home):
    browser = page(two_devices(), f"{link('r')}&chart")
    grid = DataPage(browser)
    for name in ("hpa", "celsius"):
        toggle(browser, name)
        grid.settle()
    grid.click("Last day")
    grid.choose("Time zone", "Asia/Tokyo")
    browser.wait_for("Asia/Tokyo", ".legend")
    assert legend(browser) == ["a\n990", "b\n1010"]
    data_link = browser.run("return location.href")
    browser.click("Query")
    browser.type("#sql", "SELECT * FROM r ORDER BY at DESC LIMIT 9")
    browser.click("Run")
    browser.click("Chart")
    for name in ("hpa", "celsius"):
        toggle(browser, name)
    query_link = copied(browser, "Copy a link")
    other = Chromium(home)
    try:
        for url, place in [(data_link, "#data"), (query_link, "#query")]:
            other.open(url)
            other.reload()
            eventually(lambda: other.texts(f"{place} .legend li:not(.when)") == ["a\n990", "b\n1010"])
        other.open(data_link)
        other.wait_for("Asia/Tokyo", "#data .legend")
    finally:
        other.stop()


def test_link_to_a_chart_cannot_write(page, shared):
    browser = page(tab="query?sql=DELETE%20FROM%20customers&chart")
    browser.wait_for("A link runs only queries.", "#query-trouble")
    assert shared.client.value("SELECT count(*) FROM customers") == 3


@pytest.mark.parametrize("odd, note", [
    ("(5, 'a', 9, 0)", "time is far from the others"),
    ("(946684800, 'a', 9, 0)", "time is far from the others"),
    ("(1767225700, 'a', 'nan', 0)", "value is no number")])
def test_odd_row_is_skipped_with_a_note(page, odd, note):
    browser = chart_of(page, f"(1767225600, 'a', 20, 0), (1767225660, 'a', 21, 0), {odd}")
    browser.wait_for(f"The chart skips 1 row whose {note}.", "#data-grid")
    assert browser.texts(".legend li") == ["a\n21", "2026-01-01 00:01:00 UTC"]


def test_legend_has_the_last_of_the_rows_of_one_second(page):
    browser = chart_of(page, ", ".join(f"(1767225600, 'a', {value}, 0)" for value in (1, 2, 3)))
    eventually(lambda: legend(browser) == ["a\n3"])


def test_filter_of_a_text_column_means_equal(page):
    browser = chart_of(page, ", ".join(f"(1767225600, 'sensor-{n}', {n}, 0)" for n in range(1, 20)))
    DataPage(browser).choose("Column", "device")
    browser.type("#data-filters input", "sensor-1")
    browser.click("Filter")
    eventually(lambda: legend(browser) == ["sensor-1\n1"])


@pytest.mark.parametrize("form", FORMS.values(), ids=FORMS)
def test_month_has_the_averages_of_local_hours(page, shared, form):
    browser = page(two_devices(form), f"{link('r', zone='Asia/Kolkata')}&chart")
    grid = DataPage(browser)
    grid.filter("device", "=", "b")
    browser.run(SPY)
    grid.click("Last month")
    browser.wait_for("Each point is the average of all its rows in an hour.", "#data-grid")
    buckets = browser.run("return buckets")
    hours = {}
    for at, celsius in shared.client.rows("SELECT at, celsius FROM r WHERE device = 'b'"):
        seconds = (datetime.datetime.fromisoformat(at + "Z").timestamp() if isinstance(at, str)
                   else at / 1000 if at > 1e11 else at)
        local = datetime.datetime.fromtimestamp(seconds, zoneinfo.ZoneInfo("Asia/Kolkata"))
        hours.setdefault(local.replace(minute=0, second=0).timestamp(), []).append(celsius)
    start = buckets[0][0] - 30 * 86400
    assert {row[1]: row[3] for row in buckets} == pytest.approx(
        {hour: sum(values) / len(values) for hour, values in hours.items() if hour + 3600 > start})
    assert browser.text(".legend .when").endswith(":00:00 Asia/Kolkata")


def test_range_names_the_lines_that_it_leaves_out(page):
    rows = [f"(unixepoch() - 100, 'd{n}', {n if n > 6 else 'NULL'}, NULL)" for n in range(20)]
    browser = chart_of(page, ", ".join(rows))
    first = [f"d{n}\n{n}" for n in range(7, 13)]
    eventually(lambda: legend(browser) == first)
    DataPage(browser).click("Last hour")
    browser.wait_for("only the first 6 lines", "#data-grid")
    assert legend(browser) == first


@pytest.mark.parametrize("columns, values", [
    ("celsius, hpa", "20, iif(i = 0, 990, NULL)"),
    ("fields", "iif(i = 0, json_object('hpa', 990), json_object('celsius', 20))")])
def test_link_draws_its_column_although_the_newest_rows_lack_it(page, columns, values):
    browser = page(f"""CREATE TABLE r(at, {columns}); INSERT INTO r
        WITH n(i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n LIMIT 2100)
        SELECT unixepoch() - 3000 + i, {values} FROM n""",
                   link("r", axis="at", draw="hpa", range="day") + "&chart")
    eventually(lambda: legend(browser) == ["hpa\n990"])
    browser.open(browser.run("return location.href").replace("hpa", "gone"))
    browser.wait_for("These rows have no “gone” for this chart.", "#data-grid")
    assert legend(browser) == []


def test_one_station_is_not_split_by_its_other_readings(page):
    browser = page("""CREATE TABLE r(at, gas_meter, wind); INSERT INTO r
        WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 80)
        SELECT 1767225600 + i, i, 'N' || (i % 8) FROM n""", f"{link('r')}&chart")
    eventually(lambda: legend(browser) == ["gas_meter\n80"])


@pytest.mark.parametrize("columns", ["date(at, 'unixepoch') AS date, at",
                                     "datetime(at, 'unixepoch') AS time"])
def test_chart_of_a_view_has_its_newest_rows(page, columns):
    browser = page(f"""CREATE VIEW v AS WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 2100)
        SELECT {columns}, i FROM (SELECT 1767225600 + i AS at, i FROM n)""",
                   link("v", axis=columns.split()[-1], draw="i") + "&chart")
    eventually(lambda: legend(browser) == ["i\n2100"])


def test_legend_gives_the_time_of_a_line_that_has_ended(page):
    browser = chart_of(page, "(1767225600, 'a', 1, 0), (1767225600, 'b', 2, 0), (1767312000, 'a', 3, 0)")
    eventually(lambda: legend(browser) == ["a\n3", "b\n2 at 2026-01-01 00:00:00"])


def test_days_of_a_rollup_take_an_age_and_no_zone(page, shared):
    browser = page("""CREATE TABLE days(day TEXT PRIMARY KEY, total) WITHOUT ROWID;
        INSERT INTO days VALUES(date('now', '-9 days'), 1), (date('now', '-2 days'), 2)""",
                   link("days", zone="America/New_York", range="month") + "&chart")
    DataPage(browser).filter("day", "≥", "7d")
    day = shared.client.value("SELECT max(day) FROM days")
    assert browser.texts(".legend li") == ["total\n2", f"{day} 00:00:00 UTC"]
    assert "in a day" in browser.text("#data-grid") and "Time zone" not in browser.text("#data-grid")


@pytest.mark.parametrize("form", FORMS.values(), ids=FORMS)
def test_age_selects_the_newest_rows(page, form):
    browser = page(two_devices(form, days=1), link("r"))
    grid = DataPage(browser)
    grid.filter("at", "=", "15m")
    assert browser.texts(".chip bdi") == ["at ≥ 15m ago"] and len(grid.column(1)) == 4


def test_age_moves_with_the_clock(page):
    browser = page(f"{READINGS}; INSERT INTO r(at) VALUES(unixepoch() - 295), (unixepoch())",
                   link("r", where="at", op="≥", value="time.5m"))
    eventually(lambda: DataPage(browser).column(1) == ["2"])


@pytest.mark.parametrize("form", FORMS.values(), ids=FORMS)
def test_time_filter_of_an_empty_table_matches_its_first_rows(page, shared, form):
    browser = page(READINGS, f"{link('r')}&live")
    grid = DataPage(browser)
    grid.filter("at", "≥", "2026-01-01 12:00")
    assert browser.texts(".chip bdi") == ["at ≥ 2026-01-01 12:00 UTC"]
    shared.client.must(f"INSERT INTO r(at) VALUES({form.format(1767225600)}), ({form.format(1767312000)})")
    eventually(lambda: grid.column(1) == ["2"])
