"""What the clients do when requests and responses get lost, or a proxy fails."""

import pytest

from adapters import Raised
from faulty_proxy import (FROM_NODE, cuts_response, is_silent, loses_request, loses_response, passes,
                          responds)

UNKNOWN = {"results": [], "error": "leadership lost while committing log"}
# After these, the write may be stored.
IN_DOUBT = {
    "lost response": loses_response,
    "lost request": loses_request,
    "half a response": cuts_response,
    "502 of a proxy": responds(502, forwards=True),
    "503 of a proxy": responds(503, forwards=True),
    "408": responds(408, headers=FROM_NODE, forwards=True),
    "sign-in page": responds(200, "<html>"),
    "other service": responds(200, {"ok": True}),
    "lost leadership": responds(200, UNKNOWN, {"X-Rqlite-Outcome": "unknown"}, forwards=True),
    "error without an outcome": responds(200, UNKNOWN, forwards=True),
}
NO_EFFECT = {"no leader": responds(503, "leader not found", FROM_NODE), "busy": responds(429)}
TRANSIENT = IN_DOUBT | NO_EFFECT
FINAL = {
    "400": responds(400), "401": responds(401), "413": responds(413),
    "not stored": responds(200, {"results": [], "error": "disk full"}, {"X-Rqlite-Outcome": "not-stored"}),
}
WRITES = {
    "send": lambda db, table, **key: db.send(table, [{"v": 1}], **key).wait(),
    "execute": lambda db, table, **key: db.execute(f"INSERT INTO {table}(v) VALUES (1)", **key),
}
each_write = pytest.mark.parametrize("write", WRITES.values(), ids=WRITES)


def each_of(faults):
    return pytest.mark.parametrize("fault", faults.values(), ids=faults)


@each_write
@each_of(TRANSIENT)
def test_write_goes_to_the_next_node_and_is_stored_once(connect, proxy, node, table, stored, write, fault):
    first = proxy(fault)
    write(connect(first, node), table)
    assert len(first.posts) == 1 and stored() == [1]


@each_of(TRANSIENT)
def test_query_goes_to_the_next_node(connect, proxy, node, fault):
    assert connect(proxy(fault), node).query("SELECT 1 AS one") == [{"one": 1}]


def test_write_leaves_a_silent_node(connect, proxy, node, table, stored):
    connect(proxy(is_silent), node, timeout=2).send(table, [{"v": 1}])
    assert stored() == [1]


@each_write
@each_of(FINAL)
def test_refusal_is_not_repeated(connect, proxy, table, stored, write, fault):
    with pytest.raises(Raised, match="RequestError"):
        write(connect(proxy(fault)), table)
    assert stored() == []


@each_write
@each_of(IN_DOUBT)
def test_refusal_after_doubt_is_an_unknown_outcome_with_the_key(connect, proxy, table, stored, write, fault):
    db = connect(proxy(fault), proxy(responds(401)))
    with pytest.raises(Raised, match="OutcomeUnknown: .* status 401") as raised:
        write(db, table)
    write(db, table, key=raised.value.key)
    assert stored() == [1]


@pytest.mark.parametrize("fault, error", [(loses_request, "OutcomeUnknown"),
                                          (NO_EFFECT["no leader"], "RequestError")])
def test_retries_end_at_the_timeout(connect, proxy, table, fault, error):
    broken = proxy()
    broken.otherwise = fault
    with pytest.raises(Raised, match=error):
        connect(broken, timeout=1.5).execute(f"DELETE FROM {table}")
    assert len(broken.posts) > 1 and len({headers["Idempotency-Key"] for headers, _ in broken.posts}) == 1


def test_repeated_write_has_the_first_error_and_a_resend_stores_it_once(connect, proxy, node, table):
    late = f"{table}_late"
    with pytest.raises(Raised, match="StatementError: no such table"):
        connect(proxy(loses_response), node).send(late, [{"v": 1}]).wait()
    node.client.must(f"CREATE TABLE {late}(v)")
    node.client.send("POST", f"/db/queue/failed?all&table={late}", "")
    assert node.client.column(f"SELECT v FROM {late}") == [1]


def test_wait_can_be_repeated_after_an_unknown_outcome(connect, proxy, table):
    only = proxy()
    receipt = connect(only).send(table, [{"v": 1}])
    only.is_down = True
    with pytest.raises(Raised, match="OutcomeUnknown") as raised:
        receipt.wait(timeout=0.05)
    only.is_down = False
    receipt.wait()
    assert raised.value.key == receipt.key and len(only.posts) == 1


# The order. This fault stands for a node that accepts a write, and dies before it has delivered it.

accepts_only = responds(200, {"results": []}, {"X-Rqlite-Sequence-Number": "2300000000000001000"})


@pytest.mark.parametrize("last, expected", [
    (lambda db, table, receipt: db.send(table, [{"v": 4}]), [1, 2, 3, 4]),
    (lambda db, table, receipt: db.execute(f"UPDATE {table} SET v = -v"), [-1, -2, -3]),
    (lambda db, table, receipt: receipt.wait(), [1, 2, 3]),
], ids=["send", "execute", "wait"])
def test_next_node_first_gets_the_writes_that_have_not_run(connect, proxy, table, stored, last, expected):
    first, second = proxy(passes, accepts_only, accepts_only), proxy()
    db = connect(first, second)
    receipts = [db.send(table, [{"v": each}]) for each in (1, 2, 3)]
    assert stored() == [1]
    first.is_down = True
    last(db, table, receipts[1])
    assert stored() == expected
    keys = [headers["Idempotency-Key"] for headers, _ in second.posts]
    assert keys[:2] == [each.key for each in receipts[1:]]


def test_wait_repeats_a_write_that_its_node_has_lost(connect, proxy, table, stored):
    connect(proxy(accepts_only)).send(table, [{"v": 1}]).wait()
    assert stored() == [1]


def test_old_write_is_not_repeated_because_its_key_may_be_forgotten(adapter, connect, proxy, table, stored):
    receipt = connect(proxy(accepts_only)).send(table, [{"v": 1}])
    adapter.pass_time(601)
    with pytest.raises(Raised, match="OutcomeUnknown"):
        receipt.wait(timeout=0.2)
    assert stored() == []


def test_write_waits_while_the_client_holds_too_much_that_has_not_run(connect, proxy, node, table):
    db = connect(proxy(accepts_only))
    db.queue(f"INSERT INTO {table}(v) VALUES (length(?))", ["a" * (16 << 20)])
    db.send(table, [{"v": 1}]).wait()
    assert node.client.column(f"SELECT v FROM {table} ORDER BY seq") == [16 << 20, 1]
