"""The console's History page in a real browser."""

from contextlib import closing

from browser import Chromium
from console import NEEDS_BROWSER
from fakes.history_proxy import HistoryProxy, write
from guards import user
from node import eventually

pytestmark = NEEDS_BROWSER

MARKUP = "<img src=x onerror=hacked=1>&lt;"
UNDO_BUTTON = "#undo-result button.danger"


def wait_for_writes(browser, writes):
    eventually(lambda: browser.texts("#writes td:first-child")[:len(writes)] == writes)


def customers(node):
    return node.client.column("SELECT name FROM customers ORDER BY id")


def test_list_has_filters_and_pages(page, shared):
    browser = page()
    large = write(shared, "UPDATE customers SET age = 1")
    small = [write(shared, ["INSERT INTO orders VALUES(?, 1)", n]) for n in range(12)][::-1]
    browser.click("History")
    wait_for_writes(browser, small[:10])
    assert browser.text("#writes code") == "INSERT INTO orders VALUES(?, 1) [11]"
    browser.type("#write-filter [name=table]", "customers")  # counts only after Search
    browser.click("Older")
    wait_for_writes(browser, [*small[10:], large])
    assert "A file replaced the database." in browser.text("#writes")
    browser.click("Newer")
    wait_for_writes(browser, small[:10])
    browser.click("Search")
    wait_for_writes(browser, [large])
    browser.type("#write-filter [name=until]", "2001-01-01 10:00")
    browser.click("Search")
    browser.wait_for("No write matches.")


def test_query_page_leads_to_the_undo_of_its_write(page, shared):
    browser = page(tab="query")
    browser.type("#sql", "DELETE FROM customers")
    browser.click("Run")
    browser.wait_for("Undo write", "#result")
    write(shared, "INSERT INTO orders VALUES(99, NULL)")
    browser.run("document.querySelector('#result button.more').click()")
    browser.wait_for("customers", "#undo-result")


def test_restore_page_refuses_a_csv_file(page, tmp_path):
    (tmp_path / "Sales.CSV").write_text("a,b\n1,2\n")
    browser = page(tab="restore")
    browser.type("#file", str(tmp_path / "Sales.CSV"))
    browser.wait_for(".import FILE TABLE", "#restore-trouble")


def test_query_shows_the_past_and_cannot_write(page, shared):
    browser = page()
    mistake = write(shared, "DELETE FROM customers WHERE id > 1")
    browser.click("History")
    browser.click("Query before")
    browser.press("Control", "Enter")
    browser.wait_for("9007199254740993", "#past-result")
    browser.click("at")
    browser.click("Run")
    browser.wait_for(f"The database at {mistake}")
    assert browser.texts("#past-result td") == ["1", "Ada", "NULL"]
    browser.type("#past-query textarea", "; DELETE FROM customers")
    browser.click("Run")
    browser.wait_for("The past is read-only.")
    assert customers(shared) == ["Ada"]


def test_statements_and_values_stay_text(page, shared):
    browser = page(f"""CREATE TABLE "{MARKUP}"("{MARKUP}" PRIMARY KEY, n);
                       INSERT INTO "{MARKUP}" VALUES('{MARKUP}', 9007199254740993)""")
    mistake = write(shared, [f'UPDATE "{MARKUP}" SET n = ?', MARKUP])
    write(shared, f'UPDATE "{MARKUP}" SET n = NULL')
    browser.click("History")
    browser.wait_for(f"""UPDATE "{MARKUP}" SET n = ? ['{MARKUP}']""", "#writes")
    browser.click("Query before")
    browser.click("Run")
    browser.wait_for(MARKUP, "#past-result td")
    browser.type("#undo [name=write]", mistake)
    browser.click("Preview")
    browser.wait_for("The conflicts leave nothing to undo.")
    assert browser.texts("[aria-label=Conflicts] td")[3:] == [
        f"{MARKUP}='{MARKUP}'\nn={n}" for n in (9007199254740993, f"'{MARKUP}'", "NULL")]
    assert browser.texts("img") == []
    browser.resize(390, 844)
    assert browser.run("return document.documentElement.scrollWidth") <= 390


def test_phone_shows_a_write_and_its_buttons_without_scrolling_sideways(page, shared):
    browser = page()
    browser.resize(390, 844)
    mistake = write(shared, f"DELETE FROM customers WHERE name != '{'x' * 100}'")
    browser.click("History")
    wait_for_writes(browser, [mistake])
    assert browser.run("return [...document.querySelectorAll('#history :is(td, code, button, input)')]"
                       ".every((each) => each.getBoundingClientRect().right <= 390)")
    browser.click("Undo…")
    browser.click(f"Undo write {mistake}")
    browser.click("Undo")
    browser.wait_for("3 rows changed")


def test_undo_needs_a_preview_with_the_same_options(page, shared):
    browser = page()
    mistake = write(shared, "DELETE FROM customers", "INSERT INTO orders VALUES(1, 1)")
    browser.click("History")
    assert browser.texts(UNDO_BUTTON) == []
    for field, text in [("write", "0"), ("copy", "orders"), ("inexact", " "), ("table", "customers")]:
        browser.click("Undo…")
        browser.wait_for(mistake, UNDO_BUTTON)
        browser.type(f"#undo [name={field}]", text)
        assert browser.texts(UNDO_BUTTON) == []
    browser.click("Preview")
    browser.click(f"Undo write {mistake}")
    browser.click("Cancel")
    assert customers(shared) == []
    browser.click(f"Undo write {mistake}")
    browser.click("Undo")
    browser.wait_for("3 rows changed, 0 conflicts skipped.")
    assert browser.texts(UNDO_BUTTON) == []
    assert len(customers(shared)) == 3 and shared.client.rows("SELECT * FROM orders") == [[1, 1]]


def test_undo_skips_no_more_conflicts_than_the_user_accepted(page, shared):
    browser = page()
    mistake = write(shared, "DELETE FROM customers")
    browser.click("History")
    browser.click("Undo…")
    browser.click(f"Undo write {mistake}")
    write(shared, "INSERT INTO customers VALUES(2, 'later', 0)")
    browser.click("Undo")
    browser.wait_for("Preview the undo again.", "#undo-trouble")
    assert customers(shared) == ["later"] and all("409" in each for each in browser.errors())
    browser.click("Preview")
    browser.wait_for(mistake, UNDO_BUTTON + ":disabled")
    browser.click("skip 1 conflict")
    browser.click(f"Undo write {mistake}")
    browser.click("Undo")
    browser.wait_for("2 rows changed, 1 conflict skipped.")
    assert customers(shared)[:2] == ["Ada", "later"]


def test_long_undo_shows_progress_and_can_be_cancelled(browser, emptied):
    mistake = write(emptied, "CREATE TABLE t(a)")
    with closing(HistoryProxy(emptied)) as proxy:
        proxy.faults["POST /db/undo"] = "hang"
        browser.open(f"http://{proxy.address}/console/#history")
        browser.click("Undo…")
        browser.click(f"Undo write {mistake}")
        browser.click("Undo")
        browser.wait_for("replaying writes, 3 s", ".job")
        assert browser.run("return document.querySelector('progress').value") == 0.25
        browser.click("Cancel")
        browser.wait_for("Check the list of writes before you repeat it.")
        assert proxy.disconnected.wait(10) and browser.texts(UNDO_BUTTON) == []


def test_node_without_history_gets_no_query_of_the_past(browser, shared):
    with closing(HistoryProxy(shared)) as proxy:
        proxy.faults["GET /db/history"] = "unknown"
        browser.open(f"http://{proxy.address}/console/#history")
        browser.type("#past-query textarea", "SELECT 1")
        browser.type("#past-query [name=when]", "1")
        browser.click("Run")
        browser.wait_for("does not support history", "#past-trouble")
        assert not any("before=" in each for each in proxy.requests)


def test_missing_permission_keeps_the_password(home, start_guarded):
    node = start_guarded(user("ann", "ui", "query"))
    browser = Chromium(home, keeps_passwords=True)
    try:
        # The browser then has the password as if its user had entered it.
        browser.open(f"http://ann:pw@{node.address}/console/")
        browser.open("about:blank")
        browser.open(f"http://{node.address}/console/#history")
        browser.wait_for("it needs the permission history")
        browser.click("Data")
        browser.wait_for("There are no tables to show")
    finally:
        browser.stop()


def test_copy_is_not_called_an_undo(page, shared):
    browser = page()
    mistake = write(shared, "DELETE FROM customers")
    browser.click("History")
    browser.type("#undo [name=write]", mistake)
    browser.type("#undo [name=copy]", "customers")
    browser.click("Preview")
    browser.click("Make the copy")
    browser.run("document.getElementById('agree').click()")
    browser.wait_for(f"3 rows into customers_before_{mistake}. Nothing is undone.", "#undo-result")
    assert browser.text("#undo-result").startswith("Copied") and customers(shared) == []
