"""A strong read costs an entry in every member's log, which only a writer may cause."""

import json

import pytest

from guards import basic, user
from protocols.hrana_socket import HranaSocket
from protocols.streams import statement

READ = "SELECT n FROM t"
STEP = {"stmt": statement(READ)}
VIEWER = user("viewer", "limited") | {"tables": {"t": ["read"]}}
READS = [("/db/query?level=strong", [READ]), ("/db/query?level=STRONG&transaction", [READ]),
         ("/level-strong/v2/pipeline", {"requests": [{"type": "execute", **STEP}]}),
         ("/level-strong/v3/cursor", {"batch": {"steps": [STEP]}})]
READS_OF_LIMITED_USERS = [("/db/request?level=strong&transaction", [READ]),
                          ("/db/script?level=strong", [READ]), ("/db/transaction?level=strong", [READ])]


@pytest.mark.quick
def test_only_a_writer_appends_to_the_log(make_member, home):
    users = home / "users.json"
    users.write_text(json.dumps([user("root", "all"), user("reader", "query"), VIEWER, user("*", "ready")]))
    leader = make_member("-auth", users)
    leader.start()
    follower = make_member("-auth", users, "-join-as", "root", first=leader)
    follower.start()
    root = basic("root", "pw")
    leader.client.send("POST", "/db/execute", ["CREATE TABLE t AS SELECT 4711 AS n"], root)

    def last_index():
        return leader.client.send("GET", "/status?key=store.raft.last_log_index", None, root).json

    def entries_of(name, reads):
        before = last_index()
        for node in leader, follower:
            for path, body in reads:
                assert "4711" in node.client.send("POST", path, body, basic(name, "pw")).text, (name, path)
            socket = HranaSocket(node, "/level-strong").start(f"{name}:pw")
            assert socket.rows(READ) == [[4711]]
            socket.disconnect()
        return last_index() - before

    assert entries_of("root", READS) >= 2 * (len(READS) + 1)
    assert entries_of("reader", READS) == 0
    assert entries_of("viewer", READS + READS_OF_LIMITED_USERS) == 0
