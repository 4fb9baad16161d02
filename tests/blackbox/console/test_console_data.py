"""The console's Data page in a real browser: with and without -fk, beside an application that writes."""

from contextlib import closing

import pytest

from application import TABLES, application_on
from console import NEEDS_BROWSER, database, many_tables
from data_page import DataPage, link
from fakes.history_proxy import HistoryProxy
from guards import basic, user
from node import Node, eventually
from past import await_recording

pytestmark = NEEDS_BROWSER

MARKUP = "<img src=x onerror=hacked=1>&lt;"
NUMBERS = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < {})"
STORE = f"""
    CREATE TABLE customers(id INTEGER PRIMARY KEY, name TEXT COLLATE NOCASE NOT NULL DEFAULT 'nobody', note);
    INSERT INTO customers VALUES(1, 'Ada', 1), (2, 'Bo_b', NULL), (3, 'Cy', printf('%.5000c', 'x'));
    CREATE TABLE orders(id INTEGER PRIMARY KEY,
        customer REFERENCES customers ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED, total REAL);
    {NUMBERS.format(120)} INSERT INTO orders SELECT i, 1 + i % 2, i FROM n;
    CREATE VIEW report AS SELECT id, printf('%.200c', 'x') || id AS long FROM orders"""


@pytest.fixture(scope="module", params=[False, True], ids=["default", "-fk"])
def has_keys(request):
    return request.param


@pytest.fixture
def with_keys(has_keys):
    if not has_keys:
        pytest.skip("is about enforced foreign keys")


@pytest.fixture(scope="module")
def shared(has_keys, tmp_path_factory):
    node = Node(tmp_path_factory.mktemp("data") / "shared", *["-fk"] * has_keys)
    node.start()
    yield node
    node.kill()


@pytest.fixture
def application(shared):
    with application_on(shared) as running:
        yield running


@pytest.fixture
def data(page, shared, application):
    def load(script=STORE, table="customers", **more):
        browser = page(f"{script}; {TABLES}", link(table, **more))
        await_recording(shared)
        return DataPage(browser)

    return load


def names(node):
    return node.client.column("SELECT name FROM customers ORDER BY id")


def numbers(first, last):
    return [str(each) for each in range(first, last + 1)]


# Browsing.

@pytest.mark.parametrize("script", [STORE, "CREATE TABLE t(a); DROP TABLE t"], ids=["tables", "empty"])
def test_data_is_the_first_page(page, script):
    page(script, "").wait_for("Data", "nav [aria-current]")


def test_schema_links_to_the_rows(page):
    browser = page(STORE, "schema")
    browser.click("orders")
    browser.click("Open in Data")
    browser.wait_for("50 of 120 rows")


def test_url_holds_page_sort_and_filters(data, browser):
    grid = data(table="orders")
    browser.wait_for("50 of 120 rows")
    for turn, first in (("Next", 51), ("Last", 71), ("Previous", 21), ("First", 1)):
        grid.click(turn)
        assert grid.column(1) == numbers(first, first + 49)
    grid.filter("total", "≤", "60")
    for _ in range(2):
        browser.run("document.querySelector('#data-grid th:last-child button').focus()")
        browser.press("Enter")
        grid.settle()
    grid.click("Next")
    browser.reload()
    assert DataPage(browser).column(1) == numbers(1, 10)[::-1]
    browser.run("history.back()")
    eventually(lambda: grid.column(1) == numbers(11, 60)[::-1])


def test_filters_take_their_text_literally(data):
    grid = data()
    for *condition, ids in (("name", "contains", "_", "2"), ("name", "starts with", "a", "1"),
                            ("name", "=", "' OR 1 --", ""), ("note", "is NULL", "", "2"),
                            ("note", "≠", "1", "23"), ("note", "=", "1", "1"), ("note", "=", "'1'", "")):
        grid.filter(*condition)
        assert grid.column(1) == list(ids), condition
        grid.click("×")


def test_search_and_filters_go_to_the_query_page_for_an_export(data, browser):
    grid = data(table="orders")
    grid.filter("total", ">", "9")
    browser.type("[aria-label='Search all columns']", "2")
    browser.press("Enter")
    browser.wait_for("50 of 71 rows")
    browser.click("Open in Query")
    browser.click("Run")
    browser.wait_for("71 rows", "#result")


def test_row_links_to_its_children(data, browser):
    grid = data()
    grid.press(2, 0, "Enter")
    grid.click("orders (customer)")
    browser.wait_for("50 of 60 rows")
    assert set(grid.column(2)) == {"2"} and not browser.texts("dialog[open]")


def test_virtual_table_is_read_only(data, browser):
    grid = data("CREATE VIRTUAL TABLE t USING fts5(a); INSERT INTO t VALUES('word')", "t")
    grid.press(1, 1, "Delete")
    browser.wait_for("Read-only", "#data-trouble")
    assert "Add row" not in browser.text()


# Walks all pages with the page's own modules, through their URLs.
WALK = """return (async ([sort, down, backward]) => {
    const [{readTable}, {linkTo, placeOf}, {readPage}] = await Promise.all(
      ["catalog", "place", "rows"].map((name) => import(new URL(`static/data_${name}.js`, location))));
    const table = await readTable("t");
    const pages = [];
    for (let place = {filters: [], sort, down, backward}; place && pages.length < 99;) {
      const page = await readPage(table, placeOf(linkTo(place).split("?")[1]));
      pages.push(page.rows.map((row) => Number(row.values[0].text)));
      place = backward ? page.Previous : page.Next;
    }
    return (backward ? pages.reverse() : pages).flat();
  })(arguments)"""


@pytest.mark.parametrize("schema, key", [
    ("t(n, k, v)", "rowid"),
    ("t(n, k, v TEXT COLLATE NOCASE); CREATE INDEX i ON t(v)", "rowid"),
    ("t(n INTEGER PRIMARY KEY, k, v DATETIME COLLATE RTRIM)", "n"),
    ("t(n, k COLLATE NOCASE, v, PRIMARY KEY(k COLLATE BINARY, n DESC)) WITHOUT ROWID",
     "k COLLATE BINARY, n DESC")])
def test_pages_have_each_row_once_in_sqlites_order(data, browser, shared, schema, key):
    kinds = ["NULL", "i % 3", "i % 3 * 1.0", "9007199254740992 + i % 4", "i % 7 / 10.0", "9e999", "''",
             "char(65 + i % 2 * 32)", "'x''0' || (i % 3) || ''''", "'' || (i % 3)", "zeroblob(i % 3 * 100)",
             "printf('%.200c', 'é') || (i % 5)", "CAST(x'61ff' AS TEXT) || (i % 3)"]
    value = " ".join(f"WHEN {number} THEN {kind}" for number, kind in enumerate(kinds))
    data(f"""CREATE TABLE {schema}; {NUMBERS.format(55 * len(kinds))} INSERT INTO t
        SELECT i, substr('aAbB', 1 + i % 4, 1), CASE i % {len(kinds)} {value} END FROM n""", "t")
    expected = shared.client.column(f"SELECT n FROM t ORDER BY v, {key}")
    for backward in (False, True):
        assert browser.run(WALK, "v", False, backward) == expected
        assert browser.run(WALK, "v", True, backward) == expected[::-1]


def test_count_and_list_are_bounded(data, browser, shared):
    grid = data(f"CREATE TABLE t AS {NUMBERS.format(10002)} SELECT i FROM n", "t")
    browser.wait_for("50 of more than 10,000 rows")
    shared.client.send("POST", "/db/load", many_tables(300))
    browser.click("Refresh")
    browser.wait_for("Search to see 100 others.")
    browser.type("#data-tables input", "299")
    grid.click("t299")
    browser.wait_for("There are no rows yet.")


def test_foreign_key_leads_to_its_row(data, browser):
    grid = data("""CREATE TABLE p(a, b, name, PRIMARY KEY(b, a));
        INSERT INTO p VALUES(x'01', 9007199254740993, 'this'), (x'01', 9007199254740992, 'other');
        CREATE TABLE c(x, y, FOREIGN KEY(x, y) REFERENCES P);
        INSERT INTO c VALUES(9007199254740993, x'01'), (1, NULL)""", "c")
    assert len(browser.texts("#data-grid a")) == 2
    grid.press(1, 1, "Tab")
    browser.press("Enter")
    eventually(lambda: grid.column(3) == ["this"])


def test_view_is_paged_and_says_why_it_is_read_only(data, browser):
    grid = data(table="report")
    grid.filter("id", ">", "10")
    grid.click("Next")
    assert grid.column(1) == numbers(61, 110)
    assert "Add row" not in browser.text()
    grid.press(2, 1, "Delete")
    browser.wait_for("a view has no key", "#data-trouble")
    grid.press(2, 2, "Enter")
    eventually(lambda: browser.run("return document.activeElement.value") == "x" * 200 + "62")
    assert "Stage" not in browser.text("#data-form")


def test_bad_links_are_explained(data, browser):
    data(STORE + "; CREATE VIEW broken AS SELECT * FROM gone")
    for target, error in ((link(MARKUP), MARKUP), (link("broken"), "no such table"),
                          (link("orders", sort='x" --'), "no such column"),
                          (link("orders", where="id", op="; DROP", value="null."), "invalid filter"),
                          (link("orders", where="id", op="=", value="integer.1 OR 1"), "not an integer"),
                          (link("report", offset="1;"), "invalid offset")):
        browser.run("location.hash = arguments[0]", target)
        browser.wait_for(error, "#data-trouble")


def test_large_value_is_fetched_when_opened_and_json_is_formatted(data, browser):
    grid = data("""CREATE TABLE t(j, b); INSERT INTO t
        VALUES('{"n":9007199254740993,"a":[1.0,{}],"s":"' || printf('%.50000c', ' ') || '"}',
               zeroblob(1e6))""", "t")
    largest = """return Math.max(...performance.getEntriesByType("resource")
        .filter((each) => each.name.includes("/db/query")).map((each) => each.decodedBodySize))"""
    assert grid.column(2) == ["x'0000000000000000…' 1 MB"]
    assert browser.run(largest) < 10_000
    grid.press(1, 1, "Enter")
    browser.wait_for('{\n  "n": 9007199254740993,\n  "a": [\n    1.0,\n    {}\n  ],', "#data-form pre")
    assert browser.run(largest) < 200_000
    grid.click("Stage")
    assert "staged" not in browser.text()


def test_grid_fits_a_phone(data, browser):
    data(table="orders")
    browser.resize(375, 700)
    assert browser.run("return document.documentElement.scrollWidth") <= 375


# Editing.

@pytest.mark.parametrize("table, definition", [
    ("plain", "(k, {v})"),
    ("composite", "(k, {v}, c DEFAULT x'00', PRIMARY KEY(c DESC, k)) WITHOUT ROWID"),
    ("generated", "(k PRIMARY KEY, {v}, a AS (k || 1), b AS (upper({v})) STORED)"),
    ("hidden rowid", "(k, {v}, ROWID DEFAULT 1, p PRIMARY KEY)"),
    ("x'00'", "(k ANY, {v} ANY) STRICT"),
    ("""a "b" 'c'; ?&#""" + MARKUP, "(k, {v})")])
def test_filter_edit_add_delete_and_undo(data, browser, shared, table, definition):
    column = 'v"?' + MARKUP
    t, v = ('"' + name.replace('"', '""') + '"' for name in (table, column))
    grid = data(f"""CREATE TABLE {t} {definition.format(v=v)};
        INSERT INTO {t}(k, {v}) VALUES('a', 'hidden'), ('b', '{MARKUP}'), ('c', '<b>')""", table)
    content = f"SELECT k, {v} FROM {t} ORDER BY k"
    before = shared.client.rows(content)
    grid.filter(column, "contains", "<")
    assert grid.column(2) == [MARKUP, "<b>"]
    grid.edit(1, 1, "b2")
    grid.edit(1, 2, "');" + MARKUP)
    grid.delete(2)
    grid.click("Add row")
    grid.fill("k", "d")
    grid.click("Stage")
    assert shared.client.rows(content) == before
    grid.save()
    assert shared.client.rows(content) == [["a", "hidden"], ["b2", "');" + MARKUP], ["d", None]]
    grid.undo()
    assert shared.client.rows(content) == before
    assert grid.column(2) == [MARKUP, "<b>"]


def test_edits_keep_the_storage_class(data, shared):
    cases = [  # declared type, old value, as shown, input, new value
        ("", "9007199254740993", "9007199254740993", "-9223372036854775807", "-9223372036854775807"),
        ("", "1.0", "1.0", "2", "2.0"), ("", "'1'", "1", "007", "'007'"), ("", "NULL", "NULL", "5", "5"),
        ("", "''", "empty", " X'00' ", "' X''00'' '"), ("TEXT", "'x''ff'''", "x'ff'", "NULL", "'NULL'"),
        ("DATETIME", "'2020-01-02 03:04'", "2020-01-02 03:04", "2021-01-02", "'2021-01-02 00:00'"),
        ("DATETIME", "1700000000", "1700000000 2023-11-14 22:13:20", "1", "1"),
        ("BOOLEAN", "2", "2", "3", "3"),
        ("DECIMAL", "10", "10", "9.5", "9.5"), ("", "-9e999", "-9e999", "1e20", "1e20"),
        ("REAL", "0.1 + 0.2", "0.30000000000000004", "0", "0.0")]
    columns = ", ".join(f"c{i} {case[0]}" for i, case in enumerate(cases))
    grid = data(f"CREATE TABLE t({columns}); INSERT INTO t VALUES({', '.join(c[1] for c in cases)})", "t")
    for i, (_, _, shown, text, _) in enumerate(cases):
        assert grid.column(i + 1) == [shown]
        grid.edit(1, i + 1, text)
    grid.save()
    for i, (*_, new) in enumerate(cases):
        [[stored, wanted]] = shared.client.rows(f"SELECT quote(c{i}), quote({new}) FROM t")
        assert stored == wanted


def test_form_sets_types_and_leaves_other_values_alone(data, browser, shared):
    grid = data("""CREATE TABLE t(a, b, c, d, e, n INT, p, q, r, s);
        INSERT INTO t VALUES(1, NULL, NULL, x'00', char(97, 13, 10), 1, CAST(x'ff00' AS TEXT),
                             char(65279, 0, 13, 97, 10), x'', 'a' || printf('%.99c', '€'))""", "t")
    others = "SELECT typeof(p), hex(p), hex(q), quote(r), s FROM t"
    before = shared.client.rows(others)
    grid.press(1, 0, "Enter")
    for name, kind in (("a", "NULL"), ("b", "TEXT"), ("c", "BLOB"), ("n", "TEXT")):
        grid.choose(f"Type of {name}", kind)
    grid.fill("d", "CA fe")
    browser.type("#data-form [aria-label=e]", "b")
    grid.click("Stage")
    browser.wait_for("n: This column would store this text as a number.")
    grid.choose("Type of n", "INTEGER")
    grid.click("Stage")
    grid.save()
    assert shared.client.rows("SELECT quote(a), quote(b), quote(c), quote(d), e FROM t") == [
        ["NULL", "''", "X''", "X'CAFE'", "a\r\nb"]]
    assert shared.client.rows(others) == before


def test_erased_field_of_a_new_row_keeps_its_default(data, browser, shared):
    grid = data()
    grid.click("Add row")
    grid.fill("name", "x")
    browser.press("Backspace")
    grid.click("Stage")
    grid.save()
    assert names(shared)[3] == "nobody"


def test_row_in_use_is_opened_edited_and_deleted(data, browser, shared, application):
    grid = data(table="web_pages")
    application.await_write()
    grid.press(1, 3, "Enter")
    eventually(lambda: browser.run("return document.activeElement.value") == "x" * 500)
    grid.fill("title", "Hello")
    grid.click("Stage")
    grid.save()
    assert shared.client.rows("SELECT title, views = (SELECT count(*) FROM visits) FROM web_pages")[0] == [
        "Hello", 1]
    writes = shared.client.send("GET", "/db/history?limit=999").json["writes"]
    [edit] = next(each["statements"] for each in writes if "title" in str(each["statements"]))
    assert edit.startswith("UPDATE")
    application.await_write()
    grid.delete(2)
    browser.click("Review and save")
    browser.click("Delete it anyway")
    browser.click("Save")
    browser.wait_for("Saved 1 change")
    assert shared.client.column("SELECT title FROM web_pages") == ["Hello"]


@pytest.mark.parametrize("is_during_review", [False, True])
def test_new_row_with_the_id_of_an_edited_one_is_shown(data, browser, shared, is_during_review):
    grid = data("CREATE TABLE t(id INTEGER PRIMARY KEY, who, state); INSERT INTO t VALUES(1, 'bob', 0)", "t")
    grid.edit(1, 3, "9")
    if is_during_review:
        grid.review()
    shared.client.must("DELETE FROM t", "INSERT INTO t(who, state) VALUES('carol', 0)")
    browser.click("Save" if is_during_review else "Review and save")
    browser.wait_for("Update it anyway" if is_during_review else "Is it still the row", "#data-review")
    browser.wait_for("carol", "#data-review")
    assert shared.client.column("SELECT state FROM t") == [0]


def test_row_without_a_primary_key_is_compared_as_a_whole(data, browser, shared):
    grid = data("CREATE TABLE t(name, state); INSERT INTO t VALUES('a', 0), ('b', 0), ('c', 0)", "t")
    grid.edit(2, 2, "1")
    shared.client.must("DELETE FROM t WHERE name = 'a'", "UPDATE t SET rowid = rowid - 1")  # as VACUUM may
    browser.click("Review and save")
    browser.wait_for("Conflict")


def test_review_names_the_children_of_a_deleted_row(data, browser, has_keys):
    grid = data()
    grid.delete(1)
    grid.review()
    assert ("make 60 more changes" if has_keys else "no cascade runs. Rows of orders") in browser.text()


def test_review_shows_an_edit_at_the_end_of_a_long_text(data, browser):
    grid = data()
    grid.press(3, 3, "Enter")
    eventually(lambda: browser.run("return document.activeElement.value") == "x" * 5000)
    browser.press("Control", "End")
    browser.write("END")
    grid.click("Stage")
    grid.review()
    assert browser.text("#data-review dd").endswith("xEND")


def test_double_click_on_a_foreign_key_edits_it(data, browser, shared):
    grid = data(table="orders")
    browser.double_click("#data-grid td:has(a) .value")
    assert browser.run("return location.hash") == "#" + link("orders")
    browser.write("3")
    browser.press("Enter")
    grid.save()
    assert shared.client.value("SELECT customer FROM orders WHERE id = 1") == 3


@pytest.mark.usefixtures("with_keys")
def test_keyboard_alone_edits_and_saves(data, browser, shared):
    grid = data()
    grid.edit(1, 1, "one")
    browser.wait_for("This is not an integer")
    for key in ("Escape", "ArrowRight", "Enter", "E", "Tab", "ArrowDown", " ", "Delete"):
        browser.press(key)
    browser.wait_for("2 staged changes")
    browser.press("Control", "s")
    browser.wait_for("make 60 more changes")
    assert browser.texts("#data-review td") == ["customers", "0", "1", "1", "orders", "0", "0", "60"]
    assert names(shared) == ["Ada", "Bo_b", "Cy"]
    browser.press("Tab")
    browser.press("Enter")
    browser.wait_for("Saved 2 changes")
    assert names(shared) == ["E", "Cy"]
    grid.undo()
    assert shared.client.value("SELECT count(*) FROM orders") == 120


def test_current_cell_stays_after_a_save(data, browser):
    data().edit(2, 2, "Bob")
    browser.press("Control", "s")
    browser.click("Save")
    browser.wait_for("Saved")
    DataPage(browser).settle()
    assert browser.text("#data-grid td[tabindex='0']") == "Bob"


def test_leaving_a_cell_with_the_mouse_keeps_its_input(data, browser, shared):
    grid = data()
    for row, column, text in ((1, 2, "Eve"), (1, 3, "5"), (2, 2, "Bob")):
        browser.double_click(f"#data-grid tr:nth-child({row}) td:nth-child({column + 1})")
        browser.write(text)
    grid.save()
    assert shared.client.rows("SELECT name, note FROM customers WHERE id < 3") == [["Eve", 5], ["Bob", None]]


def test_text_of_a_utf16_database_is_edited(data, shared):
    grid = data("PRAGMA encoding = 'UTF-16be';" + STORE)
    assert grid.column(2) == ["Ada", "Bo_b", "Cy"]
    grid.edit(3, 2, "Zoë")
    grid.save()
    assert names(shared)[2] == "Zoë"


def test_staged_changes_survive_paging_other_pages_and_a_reload(data, browser, shared):
    grid = data(table="orders")
    grid.edit(1, 3, "7")
    grid.click("Next")
    grid.click("customers")
    grid.edit(1, 2, "Eve")
    browser.click("Query")
    assert not browser.run("return dispatchEvent(new Event('beforeunload', {cancelable: true}))")
    browser.reload()
    grid.click("Data")
    assert grid.column(2)[0] == "Eve"
    grid.save()
    assert (names(shared)[0], shared.client.value("SELECT total FROM orders WHERE id = 1")) == ("Eve", 7)


@pytest.mark.usefixtures("with_keys")
def test_save_stops_if_a_cascade_has_grown_since_its_dry_run(data, browser, shared):
    grid = data()
    grid.delete(1)
    grid.review()
    shared.client.must("CREATE TABLE notes(customer REFERENCES customers ON DELETE CASCADE)",
                       "INSERT INTO notes VALUES(1)")
    browser.click("Save")
    browser.wait_for("These numbers have changed")
    assert "Ada" in names(shared)
    browser.click("Save")
    browser.wait_for("Saved 1 change")
    assert "Ada" not in names(shared)


def test_update_follows_the_new_parent_that_it_refers_to(data, shared):
    grid = data("CREATE TABLE p(id INTEGER PRIMARY KEY); CREATE TABLE c(n INTEGER, p INTEGER REFERENCES P);"
                "INSERT INTO p VALUES(1); INSERT INTO c VALUES(0, 1)", "c")
    grid.edit(1, 1, "5")
    grid.show("p")
    grid.click("Add row")
    grid.click("Stage")
    grid.show("c")
    grid.edit(1, 2, "2")
    grid.save()
    assert shared.client.rows("SELECT * FROM c") == [[5, 2]]


def test_update_stays_before_the_delete_of_its_old_parent(data, shared):
    grid = data(table="orders")
    grid.edit(1, 2, "3")
    grid.show("customers")
    grid.delete(2)
    grid.click("Add row")
    grid.click("Stage")
    grid.show("orders")
    grid.edit(1, 3, "8")
    grid.save()
    assert shared.client.rows("SELECT customer, total FROM orders WHERE id = 1") == [[3, 8]]


def test_own_cascade_is_no_conflict(data, shared):
    grid = data()
    grid.delete(2)
    grid.show("orders")
    grid.delete(1)
    grid.save()
    assert names(shared) == ["Ada", "Cy"]


@pytest.mark.usefixtures("with_keys")
def test_new_row_is_not_taken_for_one_that_a_cascade_deletes(data, browser):
    grid = data()
    grid.delete(1)
    grid.show("orders")
    grid.click("Add row")
    grid.click("Stage")
    grid.filter("id", "=", "120")
    grid.delete(2)
    browser.click("Review and save")
    browser.wait_for("keeps this from taking effect", "#data-review .insert")


def test_change_that_a_trigger_ignores_is_reported(data, browser):
    grid = data(STORE + "; CREATE TRIGGER no BEFORE UPDATE ON customers BEGIN SELECT RAISE(IGNORE); END")
    grid.edit(1, 2, "Eve")
    browser.click("Review and save")
    browser.wait_for("keeps this from taking effect")


@pytest.mark.usefixtures("with_keys")
def test_failed_commit_leaves_the_changes_editable(data, browser, shared):
    grid = data(table="orders")
    grid.edit(1, 2, "3")
    with grid.saving():
        shared.client.must("DELETE FROM customers WHERE id = 3")
    browser.wait_for("FOREIGN KEY constraint failed\nNothing was stored.")


# Other clients, failures and rights.

@pytest.mark.parametrize("deletes, row, other", [
    (False, 1, "UPDATE customers SET name = 'ADA'"), (False, 1, "DELETE FROM customers"),
    (True, 1, "UPDATE customers SET note = 1.0"),
    (True, 3, "UPDATE customers SET note = substr(note, 2) || 'y'")])
def test_change_after_the_last_dry_run_is_a_conflict(data, browser, shared, deletes, row, other):
    grid = data()
    grid.edit(2, 2, "Bob")
    if deletes:
        grid.delete(row)
    else:
        grid.edit(row, 2, "Eve")
    with grid.saving():
        shared.client.must(f"{other} WHERE id = {row}")
        before = names(shared)
    browser.wait_for("Nothing was stored.")
    assert "Conflict" in browser.text("#data-review li:last-child")
    assert names(shared) == before
    browser.run("document.querySelector('#data-review li:last-child button').click()")
    browser.click("Save")
    browser.wait_for("Saved 1 change")
    assert names(shared) == [name.replace("_", "") for name in before]


def test_all_members_reject_a_conflict(browser, trio):
    trio[0].client.send("POST", "/db/load", database(STORE))
    browser.open(f"http://{trio[1].address}/console/#data")
    grid = DataPage(browser)
    grid.edit(1, 2, "Eve")
    with grid.saving():
        trio[0].client.must("UPDATE customers SET name = 'Al' WHERE id = 1")
    browser.wait_for("Nothing was stored.")
    browser.click("Discard")
    eventually(lambda: grid.column(2)[0] == "Al")
    grid.edit(2, 2, "Bob")
    grid.save()
    for node in trio:
        eventually(lambda: node.client.get_query("SELECT name FROM customers", level="none")
                   .results[0].get("values") == [["Al"], ["Bob"], ["Cy"]])
    grid.undo()


def test_live_keeps_edits_and_their_conflicts(data, browser, shared):
    grid = data()
    grid.click("Live")
    browser.wait_for("connected", "#data .live")
    grid.press(1, 2, "Enter")
    browser.write("Ev")
    shared.client.must("UPDATE customers SET name = 'theirs'", "INSERT INTO customers(id) VALUES(0)")
    browser.wait_for("4 rows", "#data-count")
    browser.write("e")
    browser.press("Enter")
    assert grid.column(2) == ["nobody", "Eve", "theirs", "theirs"]
    grid.edit(2, 3, "5")
    browser.click("Review and save")
    browser.wait_for("Ada → theirs", "#data-review")


def test_undo_keeps_a_later_change(data, browser, shared):
    grid = data()
    grid.edit(1, 2, "Eve")
    grid.save()
    shared.client.must("UPDATE customers SET name = 'later' WHERE id = 1")
    browser.click("Undo")
    browser.click("Show in History")
    browser.wait_for("1 conflict", "#undo-result")
    assert names(shared)[0] == "later"
    assert all("409" in error for error in browser.errors())


def test_save_without_a_response_is_stored_once(data, browser, shared):
    data()
    with closing(HistoryProxy(shared)) as proxy:
        browser.open(f"http://{proxy.address}/console/#data")
        grid = DataPage(browser)
        grid.click("Add row")
        grid.click("Stage")
        grid.review()
        proxy.faults = {"POST /db/request": "lose"}
        browser.click("Save")
        browser.wait_for("It is unknown whether")
        proxy.faults = {}
        browser.reload()
        DataPage(browser).press(2, 1, "Delete")
        browser.wait_for("The outcome of the last save is unknown.")
        browser.click("Review and save")
        browser.click("Save again")
        browser.wait_for("Saved 1 change")
        assert names(shared).count("nobody") == 1
        grid.undo()
        assert "nobody" not in names(shared)
        browser.open("about:blank")
    browser.errors()  # of the lost response


def test_limited_user_gets_what_the_rights_allow(browser, start_guarded):
    rights = {"customers": ["read", "update"], "report": ["read"], "inbox": ["insert"]}
    node = start_guarded(user("root", "all"), {**user("ann", "ui", "status", "limited"), "tables": rights})
    root = basic("root", "pw")
    node.client.send("POST", "/db/load", database(STORE + "; CREATE TABLE inbox(a)"), root)
    browser.send_headers(basic("ann", "pw"))
    try:
        browser.open(f"http://{node.address}/console/")
        grid = DataPage(browser)
        assert browser.texts("#data-tables bdi") == ["customers", "inbox", "report"]
        assert "may not delete" in browser.text() and "Add row" not in browser.text()
        grid.edit(1, 2, "Eve")
        grid.show("inbox")
        grid.click("Add row")
        grid.click("Stage")
        grid.save()
        assert "Undo" not in browser.text()
        grid.show("report")
        assert grid.column(1) == numbers(1, 50)
        grid.show("customers")
        assert grid.column(2)[0] == "Eve"
        grid.edit(1, 2, "Fay")
        grid.review()
        node.client.send("POST", "/db/execute", b'["UPDATE customers SET name = 2"]', root)
        browser.click("Save")
        browser.wait_for("Conflict")
        browser.click("Discard")
    finally:
        browser.send_headers({})
