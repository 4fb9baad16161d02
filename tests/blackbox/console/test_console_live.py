"""Live queries and charts on the console's Query page, in a real browser."""

import pytest

from console import NEEDS_BROWSER, copied
from guards import basic, user
from node import eventually

pytestmark = NEEDS_BROWSER

MARKUP = "<img src=x onerror=hacked=1>&lt;"
STATE = "#query .live [role=status]"
NUMBERS = "CREATE TABLE t(n); INSERT INTO t VALUES(1)"

# Notes the page's requests for streams. `canned` has responses for the next ones, which arrive byte by byte.
SPY = """
const [fetch, canned] = [window.fetch, arguments[0]];
window.streams = [];
window.fetch = async (url, options) => {
  if (!url.includes("/db/watch")) return fetch(url, options);
  streams.push(options.signal);
  if (!canned.length) return fetch(url, options);
  const [status, text] = canned.shift();
  return new Response(new ReadableStream({start(stream) {
    for (const byte of new TextEncoder().encode(text)) stream.enqueue(Uint8Array.of(byte));
    stream.close();
  }}), {status});
};
"""


def submit(browser, sql: str, button: str = "Run") -> None:
    browser.run("document.getElementById('sql').value = arguments[0]", sql)
    browser.click(button)


def wait_for_cells(browser, *cells: str) -> None:
    eventually(lambda: browser.texts("#result td") == list(cells))


def open_streams(browser) -> int:
    return browser.run("return streams.filter((signal) => !signal.aborted).length")


def hide_tab(browser, is_hidden: bool) -> None:
    browser.run("Object.defineProperty(document, 'hidden', {value: arguments[0], configurable: true});"
                "document.dispatchEvent(new Event('visibilitychange'))", is_hidden)


def legend(browser) -> list[str]:
    return browser.texts("#result .legend li")


# Live.

def test_live_result_keeps_its_values_exact_and_its_sorting(page, shared) -> None:
    browser = page(NUMBERS, "query")
    submit(browser, "SELECT n FROM t", "Live")
    browser.click("n")
    shared.client.must(f"INSERT INTO t VALUES(x'00ff'), ('{MARKUP}'), (9007199254740993), (NULL)")
    wait_for_cells(browser, "NULL", "1", "9007199254740993", MARKUP, "x'00ff' 2 bytes")
    assert browser.text(STATE) == "connected"
    assert browser.run("return document.activeElement.innerText") == "n"
    shared.client.must("DELETE FROM t WHERE n IS NOT 9007199254740993")
    wait_for_cells(browser, "9007199254740993")
    assert copied(browser, "Copy as CSV") == "n\r\n9007199254740993\r\n"


@pytest.mark.parametrize("sql", ["UPDATE t SET n = n + 1", "SELECT 1; UPDATE t SET n = n + 1",
                                 "WITH c AS (SELECT 1) UPDATE t SET n = n + 1 RETURNING n"])
def test_live_neither_runs_nor_repeats_a_write(page, shared, sql: str) -> None:
    browser = page(NUMBERS, "query")
    submit(browser, sql)
    browser.wait_for(" ms", "#took")
    for button in ("Live", "Run"):
        browser.click(button)
        browser.wait_for("Live follows only queries", "#query-trouble")
    browser.click("Live")
    assert shared.client.value("SELECT n FROM t") == 2


def test_live_goes_on_after_the_error_of_a_statement(page, shared) -> None:
    browser = page(NUMBERS, "query")
    submit(browser, "SELECT n FROM t; SELECT * FROM later", "Live")
    browser.wait_for("no such table: later", "#result")
    shared.client.must("CREATE TABLE later AS SELECT 7")
    wait_for_cells(browser, "1", "7")
    assert "no such table" not in browser.text("#result")


def test_result_that_grows_too_large_is_not_shown_as_current(page, shared) -> None:
    browser = page(NUMBERS, "query")
    submit(browser, "SELECT hex(zeroblob(n)) FROM t", "Live")
    wait_for_cells(browser, "00")
    shared.client.must("UPDATE t SET n = 200000")
    eventually(lambda: browser.text("#query-trouble") and not browser.text("#result"))
    shared.client.must("UPDATE t SET n = 2")
    browser.wait_for("0000", "#result")
    assert not browser.text("#query-trouble")


def test_page_has_one_stream_and_none_while_it_is_out_of_sight(page, shared) -> None:
    browser = page(NUMBERS, "query")
    browser.run(SPY, [])
    browser.click("Live")
    for factor in range(7, 0, -1):  # more than a browser has connections
        submit(browser, f"SELECT n * {factor} FROM t")
        wait_for_cells(browser, str(factor))
    ways = {"20": (lambda: browser.click("Backup"), lambda: browser.click("Query")),
            "30": (lambda: hide_tab(browser, True), lambda: hide_tab(browser, False)),
            "40": (lambda: browser.click("Live"), lambda: browser.click("Live"))}
    for value, (leave, come_back) in ways.items():
        leave()
        eventually(lambda: open_streams(browser) == 0)
        shared.client.must(f"UPDATE t SET n = {value}")
        come_back()
        wait_for_cells(browser, value)
        assert open_streams(browser) == 1
    browser.click("Show the plan")
    browser.wait_for("SCAN t", "#result")
    assert open_streams(browser) == 0


def test_live_reconnects_until_it_is_refused(page) -> None:
    browser = page(NUMBERS, "query")
    event = 'data: {"results":[{"columns":["n"],"values":[["表"]]}]}\n\n'
    browser.run(SPY, [[502, "<html>"], [200, 'event: unavailable\ndata: {"error":"full"}\n\n'],
                      [200, f'retry: 1000\n\n:\n{event}data: {{"resu'], [404, ""]])
    submit(browser, "SELECT n FROM t", "Live")
    browser.wait_for("has no live queries", "#query-trouble")
    assert browser.texts("#result td") == ["表"]
    assert browser.texts("#query .live :checked") == [] and open_streams(browser) == 0


def test_reader_follows_a_query_through_a_restart(browser, start_guarded) -> None:
    node = start_guarded(user("ann", "ui", "query", "status"), user("bob", "execute"))
    browser.send_headers(basic("ann", "pw"))
    try:
        browser.open(f"http://{node.address}/console/#query")
        submit(browser, "SELECT count(*) FROM sqlite_schema", "Live")
        wait_for_cells(browser, "0")
        node.kill()
        browser.wait_for("reconnecting: the node does not answer", STATE)
        node.start()
        node.client.send("POST", "/db/execute", '["CREATE TABLE t(n)"]', basic("bob", "pw"))
        wait_for_cells(browser, "1")
    finally:
        browser.open("about:blank")
        browser.send_headers({})


# Charts.

def test_chart_goes_live_with_the_chosen_columns(page, shared) -> None:
    browser = page(f"""CREATE TABLE r(id INTEGER PRIMARY KEY, at, room, heat, noise);
        INSERT INTO r VALUES(1, '2026-01-02', 'hall', 20, 5), (2, '2026-01-01', '{MARKUP}', -3, 6)""",
                   "query")
    submit(browser, "SELECT * FROM r")
    browser.click("Chart")
    assert legend(browser) == [f"{MARKUP}\n-3 at 2026-01-01 00:00:00", "hall\n20", "2026-01-02 00:00:00 UTC"]
    browser.run("for (const box of [...document.querySelectorAll('#result input')].slice(1)) box.click()")
    browser.click("Live")
    shared.client.must("INSERT INTO r VALUES(3, '2026-01-03', 'hall', 21, 7)")
    eventually(lambda: legend(browser)[:2] == [f"{MARKUP}\n6 at 2026-01-01 00:00:00", "hall\n7"])
    browser.reload()
    browser.wait_for("connected", STATE)
    browser.run("document.querySelector('#result .time-plot svg')"
                ".dispatchEvent(new PointerEvent('pointermove'))")
    assert legend(browser)[-1] == "2026-01-01 00:00:00 UTC"
    browser.click("Table")
    assert len(browser.texts("#result tbody tr")) == 3


def test_chart_reads_times_and_scales_any_number(page) -> None:
    browser = page(tab="query")
    for time, value in [("'2026-01-01 00:00'", "0"), ("'2026-01-01T02:00:00.000+02:00'", "-1e-9"),
                        (1767225600, "1e+308"), (1767225600_000, "0.5"),
                        (1767225600_000_000_000, "9223372036854775807")]:
        submit(browser, f"SELECT {time} AS ts, {value} AS v UNION ALL SELECT NULL, NULL")
        browser.click("Chart")
        assert legend(browser) == [f"v\n{value}", "2026-01-01 00:00:00 UTC"]


def test_labels_get_bars_that_fit_on_a_phone(page) -> None:
    browser = page(tab="query")
    browser.resize(390, 844)
    submit(browser, f"""SELECT '{MARKUP}', 30 AS "{MARKUP}" UNION ALL VALUES(NULL, -10), ('c', NULL)""")
    browser.click("Chart")
    assert browser.texts("#result :is(dt, dd)") == [MARKUP, "30", "NULL", "-10", "c", "NULL"]
    assert browser.run("return [...document.querySelectorAll('#result rect')].map((bar) =>"
                       "  ['x', 'width'].map((name) => parseFloat(bar.getAttribute(name))))"
                       ) == [[25, 75], [0, 25], [25, 0]]
    assert browser.run("return document.documentElement.scrollWidth") <= 390


def test_chart_needs_numbers_and_says_what_it_leaves_out(page) -> None:
    browser = page(tab="query")
    submit(browser, "SELECT 'a', '1', x'01'")
    browser.wait_for("1 row", "#result")
    assert "Chart" not in browser.text("#result")
    submit(browser, "WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 150) SELECT 'a', i FROM n")
    browser.click("Chart")
    browser.wait_for("The chart shows the first 100 of 150 rows.")
