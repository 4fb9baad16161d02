"""What the console shows while a node is gone, afterwards, and to a user who lacks a permission."""

import datetime
import re
from contextlib import contextmanager

import pytest

from console import NEEDS_BROWSER, SHOP, database
from guards import basic, user
from node import eventually

pytestmark = NEEDS_BROWSER

# How far the highest point of a line is from the right end of its chart, as a part of the chart's width.
PEAK = """
const points = document.querySelector(arguments[0])?.getAttribute("d").match(/[\\d.]+ [\\d.]+/g)
  ?.map((each) => each.split(" ").map(Number)) ?? [];
const [x, y] = points.reduce((a, b) => (b[1] < a[1] ? b : a), [0, Infinity]);
if (!points.some((point) => point[1] > y)) return null;
const axis = document.querySelector(arguments[0]).parentNode.querySelector("line.grid");
return (axis.x2.baseVal.value - x) / (axis.x2.baseVal.value - axis.x1.baseVal.value);
"""


@contextmanager
def logged_in(browser, node, page):
    browser.send_headers(basic("ann", "pw"))
    try:
        browser.open(f"http://{node.address}/console/#{page}")
        yield
    finally:
        browser.open("about:blank")
        browser.send_headers({})


@pytest.mark.parametrize("page, value", [("status", "all reachable"), ("queue", "no dead letters")])
def test_page_marks_its_values_during_an_outage_and_resumes(browser, start_node, page, value):
    node = start_node()
    browser.open(f"http://{node.address}/console/#{page}")
    browser.wait_for(value, f"#{page}")
    node.kill()
    browser.wait_for("The values below are old", f"#{page}.stale")
    node.start()
    browser.wait_for(value, f"#{page}:not(.stale)")


def test_page_that_has_failed_to_load_resumes(browser, start_node):
    node = start_node()
    node.client.must("CREATE TABLE orders(a)")
    browser.open(f"http://{node.address}/console/#status")
    browser.wait_for("Leader", "#state")
    node.kill()
    browser.wait_for("No answer", "#state")
    browser.click("Schema")
    browser.wait_for("does not answer", "#schema-trouble")
    node.start()
    browser.wait_for("orders", "#objects")


def test_selected_members_are_marked_as_old(browser, trio):
    follower = trio.followers()[0]
    browser.open(f"http://{follower.address}/console/#status")
    browser.wait_for("3, all reachable", "#figures")
    browser.run("getSelection().selectAllChildren(document.querySelector('#nodes'))")
    trio.leader().kill()
    browser.wait_for("Leader", "#nodes.held")
    browser.run("getSelection().empty()")
    browser.wait_for("no: ", "#nodes:not(.held)")


def ten_minutes_earlier(time):
    return (datetime.datetime.fromisoformat(time[0]) - datetime.timedelta(minutes=10)).isoformat()


def test_burst_of_failures_is_in_the_charts_ten_minutes_and_a_restart_later(browser, start_node):
    node = start_node()
    node.client.must("CREATE TABLE t(a)")
    node.restart()  # for a quiet time between two samples
    eventually(lambda: len(node.client.send("GET", "/metrics/samples").json["values"]) >= 3)
    for _ in range(50):
        node.client.send("POST", "/db/rows/ghosts?wait", {"v": 1})
    node.stop()
    file = node.data / "metrics-samples"
    file.write_text(re.sub(r"(?m)^20\S+(?=Z\t)", ten_minutes_earlier, file.read_text()))
    node.start()
    for page, line in [("queue", "#queue-charts svg[role] path.style1"),
                       ("status", "#charts .chart:nth-child(2) svg[role] path.style1")]:
        browser.open(f"http://{node.address}/console/#{page}")
        assert eventually(lambda: browser.run(PEAK, line)) == pytest.approx(10 / 30, abs=0.05)
    browser.click("15 min")
    browser.reload()
    assert eventually(lambda: browser.run(PEAK, line)) == pytest.approx(10 / 15, abs=0.1)


def test_only_the_status_page_needs_the_permission_status(browser, start_guarded, home):
    node = start_guarded(user("ann", "ui", "load", "query"))
    (home / "shop.db").write_bytes(database(SHOP))
    with logged_in(browser, node, "status"):
        browser.wait_for("it needs the permission status", "#status")
        browser.click("Restore")
        browser.type("#file", str(home / "shop.db"))
        browser.wait_for("of all nodes, through /db/load", "#method")
        browser.run("document.querySelector('#load button').click()")
        browser.run("document.getElementById('agree').click()")
        browser.wait_for("Done.", "#progress")
        assert "permission" not in browser.text()
        node.kill()
        browser.wait_for("does not answer", "#trouble")


def test_schema_page_names_the_missing_permission_for_each_kind(browser, start_guarded):
    node = start_guarded(user("ann", "ui", "status"))
    with logged_in(browser, node, "schema"):
        for kind in ("Views", "Tables"):
            browser.click(kind)
            browser.wait_for("it needs the permission query", "#schema-trouble")
            assert "There are no" not in browser.text("#schema")
