"""/db/query as CSV: a client gets all rows, or an error."""

import csv
import http.client
import io

import pytest

import past
from client import target
from guides import bash_in
from members import TABLE
from node import eventually
from pages import steps_of
from protocols.streams import running

ROWS = "SELECT value, 'sensor-' || (value % 7) AS device, value / 4.0 AS kwh FROM generate_series(1, {})"
FAILS_LATE = "SELECT abs(iif(value = 99999, -9223372036854775807 - 1, value)) FROM generate_series(1, 99999)"


def export(node, sql, *flags, **parameters):
    return node.client.get_query(sql, *flags, fmt="csv", **parameters)


def begin_export(node, sql, **parameters):
    connection = http.client.HTTPConnection(node.host, node.port, timeout=60)
    connection.request("GET", target("/db/query", q=sql, fmt="csv", **parameters))
    response = connection.getresponse()
    assert response.status == 200 and response.read(1000)
    return response


def read_to_end(response):
    while response.read(1 << 20):
        pass


def test_a_large_result_is_whole(shared):
    reply = export(shared, ROWS.format(50_000))
    assert reply.headers["Content-Type"] == "text/csv; charset=utf-8"
    assert list(csv.reader(io.StringIO(reply.text))) == [
        ["value", "device", "kwh"], *([str(i), f"sensor-{i % 7}", str(i / 4)] for i in range(1, 50_001))]


def test_a_result_without_rows_has_its_header(shared):
    assert export(shared, ROWS.format(0)).text == "value,device,kwh\n"


@pytest.mark.parametrize("accept, parameters, is_csv", [
    ("text/csv", {}, True), ("Text/CSV; charset=utf-8, */*", {}, True), ("*/*", {"fmt": "CSV"}, True),
    ("application/json, text/csv", {}, False), ("text/csv", {"fmt": "json"}, False)])
def test_the_parameter_or_else_the_header_chooses_the_format(shared, accept, parameters, is_csv):
    path = target("/db/query", **parameters)
    reply = shared.client.send("POST", path, [["SELECT ? AS a", 1]], {"Accept": accept})
    assert (reply.text == "a\n1\n") == is_csv, reply.text


def test_verbatim_leaves_a_formula_unchanged(shared):
    sql = "SELECT '=1+1' AS a, -1 AS b"
    assert export(shared, sql).text == "a,b\n'=1+1,-1\n"
    assert export(shared, sql, "verbatim").text == "a,b\n=1+1,-1\n"


@pytest.mark.parametrize("body, parameters, error", [
    (["SELECT * FROM missing"], {}, "no such table"), (["CREATE TABLE made(a)"], {}, "attempt to change"),
    (["SELECT 1", "SELECT 2"], {}, "one statement"), (["PRAGMA journal_mode=DELETE"], {}, "pragma"),
    ([past.ENDLESS], {"db_timeout": "20ms"}, "timeout"), (["SELECT 1"], {"fmt": "xlsx"}, "json or csv")])
def test_an_early_error_has_a_status_of_its_own(shared, body, parameters, error):
    reply = shared.client.query(body, **{"fmt": "csv", **parameters})
    assert reply.status == 400 and error in reply.text.lower(), reply.text


def test_a_late_error_aborts_the_response(shared):
    with pytest.raises((http.client.IncompleteRead, ConnectionError)):
        export(shared, FAILS_LATE)
    shared.await_log('a CSV export was aborted: "integer overflow"')


def test_a_stopped_export_is_aborted(shared):
    response = begin_export(shared, ROWS.format(10**12))
    [read] = eventually(lambda: running(shared, "SELECT value"))
    assert shared.client.send("POST", f"/activity?stop={read['id']}", b"").status == 200
    with pytest.raises((http.client.IncompleteRead, ConnectionError)):
        read_to_end(response)


def test_the_past_as_csv(node):
    past.await_recording(node)
    write = past.write(node, TABLE, "INSERT INTO t VALUES(1, 'a')")
    past.write(node, "DELETE FROM t")
    assert export(node, "SELECT * FROM t", at=write).text == "id,v\n1,a\n"
    assert export(node, "SELECT * FROM missing", at=write).status == 400


def test_a_follower_passes_on_rows_errors_and_the_death_of_the_leader(trio):
    leader, follower, _ = trio
    sql = ROWS.format(50_000)
    passed_on = follower.client.send("POST", "/db/query", [sql], {"Accept": "text/csv"})
    assert passed_on.text == export(leader, sql).text
    assert export(follower, "SELECT * FROM missing").status == 400
    with pytest.raises((http.client.IncompleteRead, ConnectionError)):
        export(follower, FAILS_LATE)
    response = begin_export(follower, ROWS.format(10**12))
    leader.kill()
    with pytest.raises((http.client.IncompleteRead, ConnectionError)):
        read_to_end(response)
    trio[2].kill()
    assert export(follower, "SELECT 1", timeout="200ms").status == 503
    assert export(follower, "SELECT 1", level="none", freshness="1ms").status == 503


def test_the_guide(node, home):
    node.client.must("CREATE TABLE people(id, name)",
                     "INSERT INTO people VALUES(1, 'Doe, Jane'), (2, NULL), (3, '=1+1')")
    steps = steps_of("docs/guides/export.md")
    assert len(steps) == 2
    with bash_in(home) as enter:
        enter(f"export RQLITE_HOST=http://{node.address}\n")
        for commands, expected in steps:
            assert enter(commands.replace("localhost:4001", node.address)) == expected
