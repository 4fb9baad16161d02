"""POST /db/optimize."""

import pytest


def test_any_node_analyzes_what_needs_it_on_all_members(trio):
    leader, follower, _ = trio
    leader.client.must("DROP TABLE t")  # an empty table gets no statistics, so it is always due
    leader.client.must("CREATE TABLE o(v)", "CREATE INDEX by_v ON o(v)", "INSERT INTO o VALUES(1), (2)")
    assert follower.client.send("POST", "/db/optimize?limit=0").json["tables_optimized"] >= 1
    assert leader.client.send("POST", "/db/optimize").text == '{"tables_optimized":0}\n'
    statistics = "SELECT stat FROM sqlite_stat1 WHERE idx = 'by_v'"
    assert follower.client.query([statistics], level="linearizable").results[0]["values"] == [["2 1"]]
    assert follower.client.send("POST", "/db/optimize?redirect").status == 301


@pytest.mark.parametrize("limit", ["x", "-1", "2147483648"])
def test_invalid_limit_is_refused(shared, limit):
    reply = shared.client.send("POST", f"/db/optimize?limit={limit}")
    assert reply.status == 400 and "limit" in reply.text
