"""The web console in a real browser, used as people use it."""

import json

import pytest

from console import NEEDS_BROWSER, copied, focused, is_in_view, many_tables
from guards import basic, user
from long_writes import counting
from members import TABLE
from node import eventually
from storages import directory, wait_until_stored

pytestmark = NEEDS_BROWSER

PAGES = ("Data", "Status", "Query", "Activity", "Queue", "Schema", "History", "Backup", "Restore")

# Would run as a script wherever it became markup.
MARKUP = "<img src=x onerror=\"hacked=1\"><script>hacked=1</script>'`${1}`&lt;"
HOSTILE = [f'{MARKUP}"; DROP TABLE innocent; --', "two\nlines\tand \\", "long " + "x" * 2000,
           "ünï © 表 \u202e"]

ITEM = """[...document.querySelectorAll('#objects details')]
    .find((each) => each.querySelector('bdi').textContent === arguments[0])"""


def quoted(name):
    return '"' + name.replace('"', '""') + '"'


def requests(browser):
    """How many the page has sent to the API."""
    return browser.run("return performance.getEntriesByType('resource')"
                       ".filter((each) => !each.name.includes('/console/')).length")


def soon(browser, condition):
    """Waits for what the page finds out by itself. It asks at once when somebody looks at it again."""
    look_again = "document.dispatchEvent(new Event('visibilitychange'))"
    eventually(lambda: browser.run(look_again) or condition(), every=0.1)


# All pages.

@pytest.mark.parametrize("tables", [0, 10_000])
def test_every_page_opens(page, tables):
    browser = page(many_tables(tables) if tables else "CREATE TABLE t(a); DROP TABLE t")
    for name in PAGES:
        browser.click(name)
        browser.wait_for(name, "nav a[aria-current]")
        assert browser.texts("main > section:not([hidden])") != [""]
    browser.click("Schema")
    browser.wait_for(f"Tables {tables:,}")
    if tables:
        browser.type("#filter", "t77")
        browser.wait_for("Show 11 more of 11")
        browser.click("Expand all")
        browser.wait_for("CREATE TABLE t7788(")
    else:
        browser.wait_for("There are no tables.")
    assert browser.run("return document.querySelectorAll('*').length") < 6000
    assert requests(browser) < 50
    assert browser.texts("[role=alert]:not([hidden])") == []


def test_names_and_values_are_escaped(page, shared):
    tables = "".join(f"CREATE TABLE {quoted(name)}({quoted(name)} DEFAULT 'x');"
                     f"INSERT INTO {quoted(name)} VALUES('{MARKUP.replace(chr(39), chr(39) * 2)}');"
                     for name in HOSTILE)
    browser = page(f"CREATE TABLE innocent(a); {tables}", "schema")
    browser.click("count rows")
    eventually(lambda: browser.texts("summary .count").count("1 row") == len(HOSTILE))
    assert sorted(browser.run("return [...document.querySelectorAll('summary bdi')]"
                              ".map((e) => e.textContent)")) == sorted([*HOSTILE, "innocent"])
    browser.click("Expand all")
    for name in HOSTILE:
        eventually(lambda: browser.run(f"return {ITEM}.querySelector('pre') !== null", name))
    browser.resize(390, 844)
    check_width(browser)
    for name in HOSTILE:
        browser.run(f"[...{ITEM}.querySelectorAll('button.danger')][0].click()", name)
        eventually(lambda: name in browser.run("return document.getElementById('question').textContent"))
        browser.click("Drop")
        eventually(lambda: browser.run(f"return !{ITEM}", name))
    assert shared.client.column("SELECT name FROM sqlite_master") == ["innocent"]
    browser.click("Query")
    browser.type("#sql", f"SELECT '{MARKUP.replace(chr(39), chr(39) * 2)}' AS {quoted(HOSTILE[0])}")
    browser.press("Control", "Enter")
    browser.wait_for(MARKUP, "#result td")
    assert browser.text("#result th") == HOSTILE[0]
    assert browser.run("return document.querySelectorAll('img, main script').length") == 0


def check_width(browser):
    width = browser.run("return document.documentElement.scrollWidth")
    assert width <= browser.run("return innerWidth") == 390


def test_pages_fit_on_phone_screen(page):
    browser = page()
    browser.resize(390, 844)
    browser.wait_for("Leader", "#state")
    for name in PAGES:
        browser.click(name)
        check_width(browser)
    browser.click("Query")
    browser.type("#sql", "SELECT " + ", ".join(f"'column {n}' AS {'x' * n}" for n in range(1, 40)))
    browser.click("Run")
    browser.wait_for("1 row")
    check_width(browser)


def test_link_to_open_page_leaves_header_in_view(page):
    browser = page()
    browser.resize(390, 844)
    browser.wait_for("Leader", "#state")
    browser.click("Status")
    assert browser.run("return scrollY") == 0


def tab_to(browser, text, *modifiers):
    """Presses Tab until the focus is on what has this text or label."""
    for _ in range(40):
        browser.press(*modifiers, "Tab")
        focused = browser.run("const e = document.activeElement; return (e.labels?.[0] ?? e).innerText")
        if focused.split()[:len(text.split())] == text.split():
            return
    raise AssertionError(f"Tab does not lead to {text}")


@pytest.mark.parametrize("size", [(1280, 720), (390, 844)])
def test_keyboard_alone_runs_query_and_drops_table(page, shared, size):
    browser = page()
    browser.resize(*size)
    tab_to(browser, "Query", "Shift")
    browser.press("Enter")
    browser.wait_for("Query", "nav a[aria-current]")
    tab_to(browser, "SQL statements")
    for key in "select 42":
        browser.press(key)
    tab_to(browser, "Run")
    browser.press("Enter")
    browser.wait_for("42", "#result td")
    tab_to(browser, "Schema", "Shift")
    browser.press("Enter")
    browser.wait_for("orders", "#objects")
    tab_to(browser, "orders")
    browser.press("Enter")
    browser.wait_for("CREATE TABLE orders")
    tab_to(browser, "Drop this table")
    browser.press("Enter")
    browser.wait_for("you can undo this", "#question")
    tab_to(browser, "Drop")
    browser.press("Enter")
    eventually(lambda: shared.client.value("SELECT count(*) FROM sqlite_master WHERE name = 'orders'") == 0)


def test_colors_follow_system_preference_until_user_chooses(page):
    browser = page()
    scheme = "return getComputedStyle(document.body).backgroundColor"
    browser.prefer("light")
    light = browser.run(scheme)
    browser.prefer("dark")
    dark = browser.run(scheme)
    assert light != dark
    browser.click("◐")
    assert browser.run(scheme) == light
    browser.reload()
    assert browser.run(scheme) == light
    browser.prefer("light")


def test_url_with_credentials_works(page, shared):
    browser = page()
    browser.open(f"http://ann:pw@{shared.address}/console/#query")
    browser.wait_for("Leader", "#state")
    assert browser.text("nav a[aria-current]") == "Query"


# Status.

def test_status_page_of_each_member_shows_age_of_last_backup(browser, make_member, backups, home):
    flags = backups.backup(directory(home / "place"), interval="24h")
    leader = make_member(*flags)
    leader.start()
    browser.open(f"http://{leader.address}/console/#status")
    browser.wait_for("none known", "#figures")
    leader.client.must(TABLE)
    wait_until_stored(leader)
    soon(browser, lambda: " s ago" in browser.text("#figures"))

    about = json.loads((home / "place/METADATA.json").read_text())
    about["timestamp"] -= 3 * 3600 * 1000
    (home / "place/METADATA.json").write_text(json.dumps(about))
    follower = make_member(*flags, first=leader)
    follower.start()
    browser.open(f"http://{follower.address}/console/#status")
    soon(browser, lambda: "3 h 0 min ago" in browser.text("#figures"))


def test_status_page_shows_node_and_activity(page, shared):
    browser = page()
    browser.wait_for("Leader", "#nodes")
    shown = browser.text("#figures")
    for figure in (shared.raft_address, shared.address, "Uptime", "MB", "not configured"):
        assert figure in shown
    assert browser.text("#nodes a") == f"http://{shared.address}"
    browser.click("Raft")
    browser.wait_for("commit_index")
    browser.click("Raw JSON")
    assert json.loads(copied(browser, "Copy"))["store"]["raft"]["state"] == "Leader"

    def is_drawn():
        shared.client.rows("SELECT 1")
        return browser.run("return [...document.querySelectorAll('.chart')].some((e) => "
                           "e.innerText.startsWith('Reads') && e.querySelector('path.line[d^=M]'))")
    soon(browser, is_drawn)
    label = browser.run("return document.querySelector('.chart svg').getAttribute('aria-label')")
    assert label.startswith("Reads, requests per second: reads ")


def test_status_page_has_members_first_then_size_and_dead_letters(browser, start_node):
    node = start_node()
    node.client.must("CREATE TABLE t AS SELECT zeroblob(1000000)")
    browser.open(f"http://{node.address}/console/#status")
    browser.wait_for("Leader", "#nodes tbody")
    assert browser.text("#status").startswith("Members")
    assert browser.text("#figures").startswith("Database size\n1.01 MB\nDead letters\nnone on this node")
    node.client.queue(["INSERT INTO ghosts VALUES(1)"])
    soon(browser, lambda: "1 on this node" in browser.text("#figures"))
    browser.click("1 on this node")
    browser.wait_for("no such table: ghosts", "#letters")


def test_queue_page_resends_and_discards_dead_letters(page, shared):
    browser = page(tab="queue")
    browser.wait_for("no dead letters")
    assert "Backlog" in browser.text("#queue-state")
    values = [2 ** 63 - 1, '<img src=x onerror="hacked=1">,"statements":']
    numbers = [shared.client.queue([["INSERT INTO ghosts VALUES(?)", each]]).number for each in values]
    shared.client.must("CREATE TABLE ghosts(v)")
    browser.wait_for("2 dead letters")
    for text in (*numbers, values[0], "<img src=x", "no such table: ghosts"):
        assert str(text) in browser.text("#letters")
    assert "ghosts\tno such table: ghosts\t2" in browser.text("#letter-summary")
    browser.click("Resend")
    browser.wait_for(f"Request {numbers[0]} is stored")
    browser.wait_for("1 dead letter on")
    browser.click("Discard")
    browser.click("Discard it")
    browser.wait_for("no dead letters")
    assert shared.client.column("SELECT v FROM ghosts") == values[:1]
    shared.client.queue(["INSERT INTO late VALUES(1)"])
    shared.client.must("CREATE TABLE late(v)")
    browser.click("Resend all…")
    browser.click("Resend them")
    browser.wait_for("1 request stored")
    assert shared.client.column("SELECT v FROM late") == [1]


def test_status_page_shows_lag_and_lost_majority(browser, make_member):
    first = make_member()
    first.start()
    second = make_member(first=first)
    second.start()
    first.client.must(TABLE)
    browser.open(f"http://{second.address}/console/#status")
    soon(browser, lambda: "Only the leader knows" in browser.text("#charts"))
    browser.click("the console of 1")
    browser.wait_for("Leader", "#state")
    soon(browser, lambda: browser.texts("#charts .chart:last-child li:not(.when)") == ["2\n0"])
    browser.click("ID")
    assert [text[0] for text in browser.texts("#nodes tbody tr")] == ["2", "1"]
    second.kill()
    soon(browser, lambda: "knows no leader" in browser.text("#trouble"))
    first.kill()
    soon(browser, lambda: "does not answer" in browser.text("#trouble"))
    assert browser.text("#state") == "No answer"
    first.launch()
    second.launch()
    soon(browser, lambda: not browser.text("#trouble") and browser.text("#state") in ("Leader", "Follower"))


def test_state_is_no_answer_as_soon_as_any_request_fails(browser, start_node):
    """The page asks for the metrics more often than for the status, so they fail first."""
    node = start_node()
    browser.open(f"http://{node.address}/console/#status")
    browser.wait_for("Leader", "#state")
    browser.wait_for("1, all reachable", "#figures")
    node.kill()
    browser.wait_for("does not answer", "#trouble")
    assert browser.text("#state") == "No answer"


@pytest.mark.parametrize("size", [(1280, 720), (390, 844)])
def test_unreachable_node_is_shown_without_scrolling(browser, trio, size):
    first, _, third = trio
    browser.resize(*size)
    browser.open(f"http://{first.address}/console/#status")
    browser.wait_for("3, all reachable", "#figures")
    third.kill()
    soon(browser, lambda: "1 of 3 nodes cannot be reached from here: 3" in browser.text("#trouble"))
    assert "2 of 3 reachable" in browser.text("#figures")
    for place in ("#trouble", "#figures strong"):
        bottom = browser.run("return document.querySelector(arguments[0]).getBoundingClientRect().bottom",
                             place)
        assert 0 < bottom < size[1]


def test_a_missing_permission_is_named(browser, start_guarded):
    node = start_guarded(user("ann", "ui", "query"))
    browser.send_headers(basic("ann", "pw"))
    try:
        browser.open(f"http://{node.address}/console/#status")
        browser.wait_for("it needs the permission status", "#status")
        browser.click("Backup")
        browser.click("Save a backup")
        browser.wait_for("it needs the permission backup", "#backup-trouble")
        browser.click("Query")
        browser.type("#sql", "SELECT 1")
        browser.click("Run")
        browser.wait_for("1 row", "#result")
        browser.type("#sql", "; DROP TABLE t")
        browser.click("Run")
        browser.wait_for("it needs the permission query and execute", "#query-trouble")
        browser.run("document.getElementById('sql').value = 'SELECT 1'")
        browser.click("Show the plan")
        browser.wait_for("SCAN CONSTANT ROW", "#result")
    finally:
        browser.send_headers({})
        browser.errors()  # the browser takes note of each refusal


# Schema.

def test_drop_dialog_names_the_tables_that_cascade(page, shared):
    browser = page(tab="schema")
    shared.client.execute(["CREATE TABLE notes(id PRIMARY KEY REFERENCES Customers ON DELETE CASCADE)",
                           "CREATE TABLE marks(note REFERENCES notes ON DELETE SET NULL)"])
    browser.click("customers")
    browser.click("Drop this table")
    browser.wait_for("rows in “marks”, “notes”", "#question")
    browser.click("Cancel")


def test_schema_page_shows_tables_and_columns(page, shared):
    browser = page(tab="schema")
    browser.click("customers")
    browser.wait_for("CREATE TABLE customers")
    columns = browser.texts("#objects details[open] tbody tr")
    assert columns[1].split("\t") == ["name", "TEXT", "yes", "'nobody'", ""]
    assert browser.texts(".relatives li") == ["trigger welcome"]
    assert copied(browser, "Copy the SQL").startswith("CREATE TABLE customers(id")
    browser.click("Indexes")
    browser.click("by_customer")
    browser.click("Drop this index")
    browser.click("Cancel")
    assert shared.client.column("SELECT name FROM sqlite_master WHERE type = 'index'") == ["by_customer"]
    browser.click("Drop this index")
    browser.click("Drop")
    browser.wait_for("There are no indexes.")
    browser.click("Triggers")
    browser.click("welcome")
    browser.wait_for("On customers")
    browser.click("Views")
    browser.click("count rows")
    browser.click("Expand all")
    browser.wait_for("no such table: main.gone")  # and the other view has its columns nevertheless
    browser.wait_for("CREATE VIEW adults")
    eventually(lambda: browser.texts("summary .count") == ["1 row", "cannot be read"])


def test_schema_page_lists_all_that_belongs_to_a_table_or_view(page):
    browser = page("""CREATE TABLE Orders(a UNIQUE, b, c, UNIQUE(c, b)); CREATE VIEW v AS SELECT 1;
        CREATE TRIGGER noted AFTER INSERT ON orders BEGIN SELECT 1; END;
        CREATE TRIGGER instead_of INSTEAD OF INSERT ON v BEGIN SELECT 1; END""", "schema")
    browser.wait_for("Orders", "#objects")
    browser.run("document.querySelector('#objects summary').focus()")
    browser.press("Enter")
    eventually(lambda: browser.texts(".relatives li") == ["unique (a)", "unique (c, b)", "trigger noted"])
    assert focused(browser) == "Orders"
    browser.click("Views")
    browser.reload()
    browser.click("v")
    eventually(lambda: browser.texts(".relatives li") == ["trigger instead_of"])


def test_error_at_the_end_of_a_long_schema_is_seen(page, shared):
    browser = page(many_tables(60), "schema")
    browser.click("t59")
    browser.click("Drop this table")
    shared.client.must("DROP TABLE t59")
    browser.click("Drop")
    browser.wait_for("no such table", "#schema-trouble")
    assert browser.run("return scrollY") > 0 and is_in_view(browser, "#schema-trouble")


def test_counting_ends_with_a_refresh_and_with_the_page(page, shared):
    def scans():
        return [each["id"] for each in shared.client.send("GET", "/activity").json["running"]]

    browser = page(f"CREATE VIEW slow AS {counting()}", "schema?kind=view")
    browser.click("count rows")
    [first] = eventually(scans)
    browser.click("Refresh")
    eventually(lambda: len(now := scans()) == 1 and now != [first])
    browser.click("Backup")
    eventually(lambda: scans() == [])


# Backup and restore.

def test_backup_page_saves_and_restores(page, browser, shared):
    page(tab="backup")
    browser.click("compress with gzip")
    browser.click("Save a backup")
    saved = browser.downloads / "backup.sqlite3.gz"
    # The browser creates an empty file first.
    eventually(lambda: saved.exists() and saved.stat().st_size > 0)
    browser.click("SQL text")
    browser.type("#tables", "orders")
    browser.click("compress with gzip")
    browser.click("Save a backup")
    text = browser.downloads / "backup.sql"
    eventually(lambda: text.exists() and text.stat().st_size > 0)
    assert "CREATE TABLE orders" in text.read_text() and "customers" not in text.read_text()
    shared.client.must("DROP TABLE orders", "DROP TABLE customers")
    browser.click("Restore")
    restore(browser, text, "SQL text")
    assert shared.client.column("SELECT name FROM sqlite_master WHERE type = 'table'") == ["orders"]
    restore(browser, saved, "through /boot")
    assert shared.client.value("SELECT count(*) FROM customers") == 3
    text.write_text("CREATE TABLE")
    restore(browser, text, "SQL text", "#restore-trouble", "incomplete input")


def test_backup_of_a_misspelt_table_is_an_error(page):
    browser = page(tab="backup")
    browser.click("SQL text")
    browser.type("#tables", "ordrs")
    browser.click("Save a backup")
    browser.wait_for("no such table or view: ordrs", "#backup-trouble")
    browser.errors()  # the browser takes note of each refusal


def test_file_that_is_no_whole_backup_is_refused_with_the_cause(page, shared, home):
    browser = page(tab="restore")
    dump = shared.client.send("GET", "/db/backup?fmt=sql").body
    page("CREATE TABLE t(a); DROP TABLE t", "restore")
    for name, content, cause in [("empty.db", b"", "is empty"), ("zeros.db", bytes(4096), "is neither"),
                                 ("cat.png", b"\x89PNG\r\n\x1a\n\0\0", "is neither")]:
        (home / name).write_bytes(content)
        browser.type("#file", str(home / name))
        browser.wait_for(f"{name} {cause}", "#restore-trouble")
    for name, content, cause in [("line.sql", dump.splitlines()[0], "there is nothing to load"),
                                 ("half.sql", dump[:len(dump) // 2], "half.sql is cut off")]:
        (home / name).write_bytes(content)
        restore(browser, home / name, name, "#restore-trouble", cause)
    assert shared.client.rows("SELECT * FROM sqlite_schema") == []
    for body in (b"", bytes(4096), dump.splitlines()[0]):
        assert shared.client.send("POST", "/db/load", body).status == 400
    browser.errors()


def restore(browser, path, method, place="#progress", outcome="Done."):
    browser.type("#file", str(path))
    browser.wait_for(method, "#method")
    browser.run("document.querySelector('#load button').click()")
    browser.run("document.getElementById('agree').click()")
    browser.wait_for(outcome, place)
