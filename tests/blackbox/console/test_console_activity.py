"""The console's Activity page, beside requests that take long."""

import long_writes
from console import NEEDS_BROWSER, focused, is_in_view
from long_writes import counting
from members import TABLE
from node import eventually
from queues import in_background

pytestmark = NEEDS_BROWSER

STOP = "#running > li:first-child button:last-of-type"


def endless(mark):
    return f"{counting()} WHERE '{mark}' > ''"


def read(node, *statements):
    return long_writes.begin(node, list(statements), "/db/query")


def running(node):
    return [each["sql"] for each in node.client.send("GET", "/activity").json["running"]]


def stop_all(node):
    for each in node.client.send("GET", "/activity").json["running"]:
        node.client.send("POST", f"/activity?stop={each['stop']}")


def test_running_read_shows_plan_and_can_be_stopped(page, shared):
    browser = page(tab="activity")
    browser.wait_for("No request runs on this node.")
    endless = "WITH n AS (SELECT 1 UNION ALL SELECT 1 FROM n) SELECT count(*) FROM n, orders WHERE id = ?"
    shared.client.must("INSERT INTO orders VALUES(1, 1)")
    reader, replies = in_background(lambda: shared.new_client().query([[endless, 1]]))
    browser.wait_for(endless, "#running")
    browser.click("Show the plan")
    browser.wait_for("SEARCH orders USING INTEGER PRIMARY KEY", "#running .plan")
    browser.click("Stop")
    browser.wait_for("No request runs on this node.")
    reader.join()
    assert "was stopped" in replies[0].text
    browser.wait_for(endless, "#slowest")


def test_long_write_is_one_row_that_stops_it(page, shared):
    browser = page(TABLE, tab="activity")
    reply = long_writes.begin(shared, [long_writes.ENDLESS])
    browser.wait_for("127.0.0.1, all other writes wait for it", "#running")
    assert browser.run("return document.querySelectorAll('#running > li').length") == 1
    browser.click("Stop")
    assert long_writes.CANCELLED in reply.result().text
    browser.wait_for("Cancelled; nothing is stored.", "#running")
    assert focused(browser) == "Stop"
    browser.wait_for("the last one was stopped", "#slowest")


def test_double_click_stops_one_of_two_reads(page, shared):
    browser = page(tab="activity")
    first = read(shared, endless("first"))
    browser.wait_for("first", "#running")
    second = read(shared, endless("second"))
    browser.wait_for("second", "#running")
    browser.double_click(STOP)
    assert "was stopped" in first.result().text
    browser.wait_for("first", "#slowest")
    assert running(shared) == [endless("second")]
    assert "Stopped." in browser.text("#running > li:first-child"), "the next one has not moved up"
    stop_all(shared)
    second.result()


def test_request_from_before_a_restart_is_not_taken_for_a_new_one(browser, start_node):
    node = start_node()
    browser.open(f"http://{node.address}/console/#activity")
    read(node, endless("old"))
    browser.wait_for("old", "#running")
    [old] = node.client.send("GET", "/activity").json["running"]
    node.kill()
    browser.wait_for("The values below are old", "#activity")
    node.start()
    read(node, endless("new"))
    browser.wait_for("new", "#running")
    assert "are old" not in browser.text("#activity")
    assert node.client.send("POST", f"/activity?stop={old['stop']}").status == 404


def test_plan_of_a_text_runs_none_of_its_statements(page, shared):
    browser = page(tab="activity")
    text = f"SELECT 1; {endless('second')}"
    reply = read(shared, text)
    browser.wait_for("second", "#running")
    browser.click("Show the plan")
    browser.wait_for("RECURSIVE STEP", "#running")
    assert running(shared) == [text]
    stop_all(shared)
    reply.result()


def test_forwarded_read_shows_its_running_statement_on_the_leader_and_stops_on_the_follower(browser, trio):
    leader, follower = trio.leader(), trio.followers()[0]
    reply = read(follower, "SELECT 1", endless("second"))
    eventually(lambda: running(leader) == [endless("second")])
    browser.open(f"http://{follower.address}/console/#activity")
    browser.click("Stop")
    assert "the statement was stopped" in reply.result().text
    eventually(lambda: running(leader) == [])


def test_error_far_down_the_page_is_seen_and_stays(page, shared):
    browser = page("CREATE TABLE gone(a); INSERT INTO gone VALUES(1)", tab="activity")
    for n in range(12):
        shared.client.rows(counting(300_000 + n))
    shared.client.rows(f"SELECT ({counting(100_000)}) FROM gone")
    shared.client.must("DROP TABLE gone")
    browser.wait_for("FROM gone", "#slowest")
    browser.resize(1280, 400)
    browser.run("""
        const item = [...document.querySelectorAll("#slowest li")].find((e) => e.innerText.includes("gone"));
        item.scrollIntoView({block: "end"});
        item.querySelector("button").click();""")
    browser.wait_for("no such table: gone", "#activity-trouble")
    shared.client.rows(counting(2_000_000))
    browser.wait_for("2000000", "#slowest")
    assert browser.run("return scrollY") > 0 and is_in_view(browser, "#activity-trouble")
