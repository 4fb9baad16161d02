"""The console's Queue page, beside senders with names."""

import json
from urllib.parse import quote

import pytest

from console import NEEDS_BROWSER
from guards import basic, user
from node import eventually

pytestmark = NEEDS_BROWSER

MARKUP = "<img src=x onerror=hacked=1>&to=1'\""
FAULTY = f"sensor {MARKUP}"
ROOT = basic("root", "pw")
KEPT = "=&'"  # in the parameters of a group


@pytest.fixture
def fleet(browser, make_member, home):
    """Two nodes, and the Queue page of the first."""
    users = [user("root", "all"), user("good", "execute"), user(FAULTY, "execute")]
    (home / "users.json").write_text(json.dumps(users))
    nodes = []
    for _ in range(2):
        node = make_member("-auth", str(home / "users.json"), "-join-as", "root",
                           first=nodes[0] if nodes else None)
        node.login = ROOT
        node.start()
        nodes.append(node)
    nodes[0].client.send("POST", "/db/execute", ["CREATE TABLE t(v CHECK(v <> 'bad'), w)"], ROOT)
    browser.send_headers(ROOT)
    browser.open(f"http://{nodes[0].address}/console/#queue")
    yield nodes
    assert not browser.run("return window.hacked")
    browser.open("about:blank")
    browser.send_headers({})


def send(node, name, table, row):
    assert node.client.send("POST", f"/db/rows/{table}?wait", row, basic(name, "pw")).status == 200


def letters(nodes):
    return sorted(json.loads(line)["user"] for node in nodes
                  for line in node.client.send("GET", "/db/queue/failed", None, ROOT).text.splitlines())


def groups(browser):
    return [text.split("\t")[:5] for text in browser.texts("#letter-summary tbody tr")]


def counts(browser):
    """Sorted, because a row keeps its place while only the counts change."""
    return sorted(int(each[4]) for each in groups(browser))


def click(browser, ending, button):
    """In the row of the group whose parameters end like this."""
    number = ["Show", "Resend…", "Discard…"].index(button) + 1
    browser.run("document.querySelector(arguments[0]).click()",
                f'[data-group$="{quote(ending, safe=KEPT)}"] button:nth-child({number})')


def test_faulty_sender_is_named_and_only_its_letters_are_discarded(browser, fleet):
    for node in fleet:
        send(node, FAULTY, "t", {"v": "bad", "w": MARKUP})
        send(node, "good", "t", {"v": 1})
    send(fleet[1], FAULTY, "late", {"v": 2})
    send(fleet[1], "good", "t", {"v": "bad"})
    eventually(lambda: counts(browser) == [1, 1, 2, 3])
    assert [FAULTY, "", "all errors", "3", "3"] in groups(browser)
    assert FAULTY in browser.text("[aria-label=Failing]")
    assert browser.texts("[aria-label='Rows for t'] tr")[:2] == ["v\tw", f"bad\t{MARKUP}"]
    click(browser, FAULTY[-2:], "Discard…")
    browser.wait_for(f"3 dead letters of “{FAULTY}” will be lost", "dialog[open]")
    send(fleet[1], FAULTY, "late", {"v": 3})
    browser.click("Discard them")
    browser.wait_for("3 dead letters discarded")
    assert letters(fleet) == ["good", FAULTY], "a letter that was not counted stays"


def test_group_is_shown_and_resent_without_those_of_other_errors(browser, fleet):
    for node in fleet:
        send(node, "good", "t", {"x": 1})
    send(fleet[0], FAULTY, "t", {"v": "bad"})
    fleet[0].client.send("POST", "/db/execute", ["ALTER TABLE t ADD COLUMN x"], ROOT)
    eventually(lambda: counts(browser) == [1, 2])
    click(browser, "named x", "Show")
    eventually(lambda: "CHECK" not in browser.text("#letters"))
    click(browser, "named x", "Resend…")
    browser.click("Resend them")
    browser.wait_for("2 requests stored, 0 failed again")
    assert letters(fleet) == [FAULTY]


def test_charts_add_up_the_nodes(browser, fleet):
    def has_risen():
        for node in fleet:
            send(node, "good", "t", [{"v": 1}])
        rates = dict(text.split("\n") for text in browser.texts("#queue-charts li:not(.when)"))
        return rates.get("stored", "0") not in ("0", "") and rates["failed"] == "0"

    eventually(has_risen)
    eventually(lambda: len(browser.texts("[aria-label=Busiest] tbody tr")) == 2)
    fleet[1].kill()
    browser.wait_for("Node 2 does not respond")


def test_confirmation_counts_a_table_in_any_case(browser, fleet):
    for table in "ttT":
        fleet[0].client.send("POST", "/db/execute?queue", [f"INSERT INTO {table}(v) VALUES('bad')"], ROOT)
    eventually(lambda: counts(browser) == [1, 2, 3])
    click(browser, "table=T&error=CHECK constraint failed: v <> 'bad'", "Discard…")
    browser.wait_for("3 dead letters of “root” for “T”", "dialog[open]")
    browser.click("Cancel")


def test_letters_that_write_to_two_tables_count_once_and_can_be_discarded(browser, fleet):
    send(fleet[1], "good", "t", {"v": "bad"})
    fleet[0].client.send("POST", "/db/execute?queue&transaction", ["DELETE FROM t", "DELETE FROM late"], ROOT)
    eventually(lambda: len(groups(browser)) == 4)
    click(browser, "table=late&error=no such table: late", "Discard…")
    browser.wait_for("1 dead letter of “root” for “late” with the error “no such table: late” will be lost",
                     "dialog[open]")
    browser.click("Discard them")
    browser.wait_for("1 dead letter discarded")
    assert letters(fleet) == ["good"]


def test_letter_that_writes_to_two_tables_takes_no_other_group_with_it(browser, fleet):
    send(fleet[0], "root", "late", {"v": 1})
    fleet[0].client.send("POST", "/db/execute?queue&transaction", ["DELETE FROM t", "DELETE FROM late"], ROOT)
    eventually(lambda: len(groups(browser)) == 3)
    click(browser, "table=t&error=no such table: late", "Discard…")
    browser.wait_for("These letters also write to other tables")
    assert letters(fleet) == ["root", "root"]


def test_double_click_discards_once_and_reports_the_real_count(browser, fleet):
    for node in fleet:
        send(node, "good", "t", {"v": "bad"})
    eventually(lambda: counts(browser) == [2])
    browser.double_click("[data-group] button:nth-child(3)")
    browser.click("Discard them")
    eventually(lambda: counts(browser) == [])
    assert browser.text("#letter-outcome") == "2 dead letters discarded."


def test_discard_says_what_went_and_what_remains_on_a_node_that_is_down(browser, fleet):
    for node in (fleet[0], fleet[0], fleet[1]):
        send(node, "good", "t", {"v": "bad"})
    eventually(lambda: counts(browser) == [3])
    click(browser, "'bad'", "Discard…")
    browser.wait_for("3 dead letters", "dialog[open]")
    fleet[1].kill()
    browser.click("Discard them")
    browser.wait_for("2 dead letters discarded.\nUp to 1 letter of node 2 remain", "#letter-trouble")
    assert letters(fleet[:1]) == []


def test_error_of_many_devices_is_one_group(browser, start_guarded):
    names = [f"device-{n}" for n in range(30)]
    node = start_guarded(user("root", "all"), *(user(name, "execute") for name in names))
    node.client.send("POST", "/db/execute", ["CREATE TABLE t(v)"], ROOT)
    for name in names:
        send(node, name, "t", {"x": 1})
    node.client.send("POST", "/db/execute", ["ALTER TABLE t ADD COLUMN x"], ROOT)
    browser.send_headers(ROOT)
    try:
        browser.open(f"http://{node.address}/console/#queue")
        error = "table t has no column named x"
        eventually(lambda: groups(browser) == [["all users", "t", error, "30", "30"]])
        browser.click("Resend…")
        browser.click("Resend them")
        browser.wait_for("30 requests stored")
    finally:
        browser.open("about:blank")
        browser.send_headers({})
