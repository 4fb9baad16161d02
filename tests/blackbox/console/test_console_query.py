"""The console's page that runs SQL, in a real browser."""

import json

import pytest

from console import NEEDS_BROWSER, copied
from node import eventually

pytestmark = NEEDS_BROWSER

SCHEMA = "CREATE TABLE t(a INTEGER PRIMARY KEY, b BLOB)"


def run(browser, sql):
    """Runs the text, and waits until it has run."""
    browser.run("const editor = document.getElementById('sql'); editor.value = arguments[0];"
                "editor.focus(); document.getElementById('result').replaceChildren()", sql)
    browser.press("Control", "Enter")
    eventually(lambda: browser.run("return document.getElementById('stop').hidden &&"
                                   "  (document.getElementById('result').hasChildNodes() ||"
                                   "   !document.getElementById('query-trouble').hidden)"))


def test_query_shows_result(page):
    browser = page(tab="query")
    browser.type("#sql", "SELECT * FROM customers")
    browser.click("Run")
    browser.wait_for("3 rows")
    assert browser.texts("#result td") == ["1", "Ada", "NULL", "2", "NULL", "9007199254740993",
                                           "3", 'a "b", c', "4"]
    assert browser.texts("#result td.null") == ["NULL"]
    assert "ms" in browser.text("#took")
    assert copied(browser, "Copy as CSV") == (
        'id,name,age\r\n1,Ada,\r\n2,NULL,9007199254740993\r\n3,"a ""b"", c",4\r\n')
    assert json.loads(copied(browser, "Copy as JSON"))["values"][1] == [2, "NULL", 9007199254740993]


def test_history_and_read_level_survive_reload(page):
    browser = page(tab="query")
    browser.run("localStorage.setItem('history', arguments[0])",
                json.dumps([f"SELECT {n}" for n in range(20)]))
    browser.reload()
    browser.type("#sql", "SELECT 21")
    browser.click("Run")
    browser.wait_for("21", "#result td")
    assert not browser.run("return document.getElementById('freshness').checkVisibility()")
    browser.click("none")
    browser.type("#freshness", "1ns")
    browser.reload()
    assert browser.text("#recent li") == "SELECT 21"
    assert len(browser.texts("#recent li")) == 20
    assert browser.run("return document.getElementById('level').value") == "none"
    assert browser.run("return document.getElementById('freshness').checkVisibility()")
    browser.click("SELECT 5")
    browser.click("Run")
    browser.wait_for("5", "#result td")
    browser.click("Clear the list")
    browser.reload()
    assert browser.texts("#recent li") == []


def test_writes_errors_and_plans_are_shown(page):
    browser = page(tab="query")
    browser.type("#sql", "INSERT INTO customers(name) VALUES('Eve')")
    browser.press("Control", "Enter")
    browser.wait_for("1 row affected, last insert ID 4")
    browser.run("document.getElementById('sql').value = 'SELECT * FROM gone'")
    browser.click("Run")
    browser.wait_for("no such table: gone", "#query-trouble")
    assert browser.text("#result") == ""
    browser.run("window.fetch = async () => new Response('leader not found', {status: 503})")
    browser.click("Run")
    browser.wait_for("The cluster has no leader at the moment", "#query-trouble")
    browser.reload()
    browser.run("document.getElementById('sql').value = arguments[0]",
                "SELECT id FROM customers UNION SELECT id FROM orders WHERE customer = 1")
    browser.click("Show the plan")
    browser.wait_for("MERGE (UNION)", ".plan > li")
    browser.wait_for("SEARCH orders USING COVERING INDEX by_customer", ".plan > li > ul > li:last-child > ul")


# Several statements.

def test_each_statement_has_a_result(page, shared):
    browser = page(SCHEMA, "query")
    run(browser, """-- A comment; and the rest.
        INSERT INTO t VALUES(1, ';');
        CREATE TRIGGER r AFTER INSERT ON t BEGIN DELETE FROM t WHERE a = 5; SELECT 1; END;
        SELECT b FROM t; SELECT c; SELECT count(*) AS n FROM t""")
    assert browser.texts(".outcome h2")[2:] == ["SELECT b FROM t;", "SELECT c;",
                                                "SELECT count(*) AS n FROM t"]
    assert browser.texts(".outcome td") == [";"]
    assert "Not executed" in browser.texts(".outcome")[-1]
    assert browser.texts(".outcome .error") == ["no such column: c"]
    assert browser.text("#query-trouble") == "1 of 5 statements failed."
    assert shared.client.value("SELECT count(*) FROM sqlite_master WHERE type = 'trigger'") == 1


def test_transaction_is_atomic(page, shared):
    browser = page(SCHEMA, "query")
    run(browser, "BEGIN; INSERT INTO t VALUES(1, 2); INSERT INTO gone VALUES(3); COMMIT")
    assert browser.text("#query-trouble") == "1 of 2 statements failed."
    run(browser, "BEGIN; INSERT INTO t VALUES(2, 2); INSERT INTO t VALUES(3, 3); END; SELECT a FROM t")
    assert browser.texts(".outcome td") == ["2", "3"]
    run(browser, "BEGIN; DELETE FROM t; SELECT count(*) FROM t; ROLLBACK")
    assert browser.texts(".outcome td") == ["0"]
    run(browser, "SELECT 1; BEGIN; INSERT INTO gone VALUES(3); COMMIT; DELETE FROM t")
    assert browser.texts(".outcome p:last-child")[-1] == "Not executed, or rolled back."
    browser.click("all or nothing")
    run(browser, "INSERT INTO t VALUES(4, 4); INSERT INTO t VALUES(4, 4)")
    assert shared.client.column("SELECT a FROM t") == [2, 3]


def test_pasted_dump_is_executed(page, shared):
    browser = page(SCHEMA, "query")
    shared.client.must("PRAGMA foreign_keys=1")
    run(browser, """PRAGMA foreign_keys=OFF; BEGIN TRANSACTION;
        CREATE TABLE child(of REFERENCES parent); INSERT INTO child VALUES(1);
        CREATE TABLE parent(id PRIMARY KEY); INSERT INTO parent VALUES(2); COMMIT;""")
    assert shared.client.rows("SELECT * FROM child, parent") == [[1, 2]]
    assert shared.client.value("PRAGMA foreign_keys") == 1
    shared.client.must("PRAGMA foreign_keys=0")


# The editor.

def test_only_selected_text_is_executed(page):
    browser = page(tab="query")
    browser.type("#sql", "SELECT 1; SELECT 2")
    browser.run("document.getElementById('sql').setSelectionRange(10, 18)")
    browser.wait_for("Run the selection", "#ask")
    browser.press("Control", "Enter")
    browser.wait_for("1 row", "#result")
    assert browser.texts("#result td") == ["2"]


def test_statement_can_be_stopped_and_editor_text_survives_reload(page, shared):
    browser = page(tab="query")
    in_use = lambda: shared.client.status("store.sqlite3.conn_pool_stats.ro.in_use")
    endless = "WITH n AS (SELECT 1 UNION ALL SELECT 1 FROM n) SELECT count(*) FROM n"
    browser.type("#sql", endless)
    browser.press("Escape")  # the completions
    browser.click("Run")
    eventually(lambda: in_use() == 1)
    browser.click("Stop")
    browser.wait_for("the statement was stopped", "#query-trouble")
    eventually(lambda: in_use() == 0)
    browser.reload()
    assert browser.run("return document.getElementById('sql').value") == endless


def test_stop_cancels_a_write(page, shared):
    browser = page(tab="query")
    browser.type("#sql", "CREATE TABLE endless AS "
                 "WITH n AS (SELECT 1 UNION ALL SELECT 1 FROM n) SELECT count(*) FROM n")
    browser.press("Escape")  # the completions
    browser.click("Run")
    eventually(lambda: shared.client.send("GET", "/activity").json.get("applying", {}).get("long"))
    browser.click("Stop")
    browser.wait_for("the write was cancelled: nothing is stored", "#query-trouble")


def test_link_fills_editor_without_executing(page, shared):
    browser = page(tab="query")
    browser.type("#sql", "DROP TABLE orders -- 100% & more")
    link = copied(browser, "Copy a link")
    browser.run("sessionStorage.clear()")
    browser.open(f"http://{shared.address}/licenses")
    browser.open(link)
    assert browser.run("return document.getElementById('sql').value") == "DROP TABLE orders -- 100% & more"
    assert browser.text("nav a[aria-current]") == "Query"
    assert shared.client.value("SELECT count(*) FROM orders") == 0
    eventually(lambda: browser.run("return document.activeElement.id") == "sql")


def test_names_are_completed(page):
    browser = page(tab="query")
    browser.type("#sql", "SELECT * FROM cus")
    browser.wait_for("customers", "#completions")
    browser.press("Tab")
    browser.type("#sql", " WHERE na")
    browser.wait_for("name", "#completions")
    browser.press("ArrowDown")
    browser.press("Enter")
    browser.type("#sql", " = 'Ada' ord")
    browser.wait_for("order by", "#completions")
    browser.press("Escape")
    assert browser.texts("#completions li") == []
    assert browser.run("return document.getElementById('sql').value") == (
        "SELECT * FROM customers WHERE name = 'Ada' ord")


# Results.

def test_csv_starts_no_formula(page):
    browser = page(SCHEMA, "query")
    run(browser, "VALUES('=1+1'), ('@SUM(A1)'), (' -1+1'), (-5), ('a=b')")
    assert copied(browser, "Copy as CSV").splitlines()[1:] == ["'=1+1", "'@SUM(A1)", "' -1+1", "-5", "a=b"]


def test_blob_null_and_empty_text_are_distinguishable(page):
    browser = page(SCHEMA, "query")
    run(browser, "INSERT INTO t VALUES(1, x'0102'), (2, NULL), (3, ''), (4, zeroblob(2000))")
    run(browser, "SELECT b FROM t")
    cells = browser.texts("#result td")
    assert cells[:3] == ["x'0102' 2 bytes", "NULL", ""]
    assert copied(browser, "Copy as CSV").splitlines()[:4] == ["b", "x'0102'", "", '""']
    assert json.loads(copied(browser, "Copy as JSON"))["values"][0] == ["AQI="]
    browser.click("Show all 2,000 bytes")
    assert browser.text("#value pre") == f"x'{'00' * 2000}'"
    browser.press("Escape")


def test_click_on_column_heading_sorts(page):
    browser = page(SCHEMA, "query")
    run(browser, "INSERT INTO t VALUES(1, 10), (2, 9), (3, x'00'), (4, 'a'), (5, NULL),"
                 "(6, 9007199254740993)")
    run(browser, "SELECT * FROM t")
    browser.click("b")
    assert browser.texts("#result tr td:first-child") == ["5", "2", "1", "6", "4", "3"]
    browser.press("Enter")
    assert browser.texts("#result tr td:first-child") == ["3", "4", "6", "1", "2", "5"]


def test_saved_result_has_all_rows(page):
    browser = page(SCHEMA, "query")
    run(browser, "WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 30000) SELECT i FROM n")
    assert len(browser.texts("#result tbody tr")) == 2000
    browser.click("Save as CSV")
    browser.click("Save as JSON")
    assert browser.downloaded("result.csv").decode("utf-8-sig").split() == ["i", *map(str, range(1, 30001))]
    assert json.loads(browser.downloaded("result.json"))["values"][-1] == [30000]


def test_script_with_a_syntax_error_or_a_terminator_line_is_refused(page, shared):
    browser = page(SCHEMA, "query")
    run(browser, "INSERT INTO t VALUES(1, 2)")
    for start in ["SELECT 1;\nGO ", "# dry run", ".bail on", "CREATE TABLE t(a)\nGO",
                  "ALTER TABLE t ADD c\nGO"]:
        run(browser, start + "\nBEGIN;\nDELETE FROM t;\nROLLBACK;")
        assert browser.text("#query-trouble").startswith("Nothing was run"), start
    run(browser, "ALTER TABLE t ADD c TEXT\nGO")
    assert "line with only GO or / in statement 1" in browser.text("#query-trouble")
    assert shared.client.rows("SELECT * FROM t") == [[1, 2]]


def test_single_query_may_have_a_division_on_its_own_line(page):
    browser = page(SCHEMA, "query")
    run(browser, "SELECT (SELECT 6)\n/\n(SELECT 2)")
    assert browser.texts("#result td") == ["3"]


def test_preview_shows_changes_and_stores_nothing(page, shared):
    table = "<img src=x onerror=window.hacked=1>"
    browser = page(f'{SCHEMA}; CREATE TABLE "{table}"(a); INSERT INTO t VALUES(1, 1), (2, 2)', tab="query")
    browser.type("#sql", f'INSERT INTO "{table}" VALUES(1); DROP TABLE t; SELECT * FROM t')
    browser.click("Preview")
    browser.wait_for("1 of 3 statements would fail")
    assert browser.texts("#changes td") == [table, "1", "0", "0", "t", "0", "0", "2"]
    assert "The schema would change" in browser.text("#changes")
    assert shared.client.value("SELECT count(*) FROM t") == 2


def test_preview_tries_no_other_route_if_its_own_fails(page, shared):
    browser = page(tab="query")
    browser.run("const real = fetch; window.fetch = (url, options) =>"
                "  url.includes('dry-run') ? new Response('lost', {status: 404}) : real(url, options)")
    browser.type("#sql", "DELETE FROM customers")
    browser.click("Preview")
    browser.wait_for("lost")
    assert shared.client.value("SELECT count(*) FROM customers") == 3


@pytest.mark.parametrize("button", ["Run", "Live"])
def test_open_in_query_leaves_no_result_of_an_earlier_statement(page, button):
    browser = page(tab="query")
    browser.type("#sql", "SELECT 'earlier'")
    browser.click(button)
    browser.wait_for("1 row", "#result")
    browser.click("Data")
    browser.click("Open in Query")
    browser.wait_for("Query", "nav a[aria-current]")
    assert browser.text("#result") == "" and browser.texts("#query .live :checked") == []
    browser.click("Run")
    browser.click("Save as CSV")
    assert browser.downloaded("result.csv").decode().startswith("\ufeffid,name,age\r\n1,Ada,")


def test_result_names_its_statement_once_the_editor_has_another(page):
    browser = page(tab="query")
    run(browser, "SELECT 12")
    assert browser.texts("#result-source:not([hidden])") == []
    browser.write("3")
    browser.wait_for("This is the result of SELECT 12", "#query")


def test_reload_keeps_what_was_typed_after_a_chart(page):
    browser = page(tab="query")
    browser.type("#sql", "SELECT name, age FROM customers")
    browser.click("Run")
    browser.click("Chart")
    browser.type("#sql", " LIMIT 1")
    browser.reload()
    assert browser.run("return document.getElementById('sql').value").endswith("LIMIT 1")
