"""What goes through a follower to the leader, and ends in another way than with an answer."""

import signal
from urllib.parse import quote

import pytest

from figures import value
from members import INSERT
from node import eventually
from queues import in_background
from slow_readers import SlowReader

LARGE = ("INSERT INTO t(v) WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n "
         "WHERE i < 50) SELECT randomblob(1000000) FROM n")


# A follower that stops meanwhile.

def test_follower_stops_during_forwarded_backup(hasty_trio):
    hasty_trio.leader().client.must(LARGE)
    follower = hasty_trio.followers()[0]
    reader = SlowReader(follower, "/db/backup")
    assert follower.stop() == 0, follower.log()
    assert len(reader.rest()) < 50_000_000


def test_follower_stops_while_leader_is_unresponsive(hasty_trio):
    leader, follower = hasty_trio.leader(), hasty_trio.followers()[0]
    leader.signal(signal.SIGSTOP)
    try:
        waiting = [in_background(call)[0] for call in (
            lambda: follower.new_client().execute([[INSERT, 1]]),
            lambda: follower.new_client().query(["SELECT * FROM t"], level="strong"),
            lambda: follower.new_client().send("GET", "/db/backup"))]
        for kind in ("execute", "query", "backup"):
            eventually(lambda: value(follower, "rqlite_forwarded_requests_total", kind=kind) > 0)
        assert follower.stop() == 0, follower.log()
        for each in waiting:
            each.join()
    finally:
        leader.signal(signal.SIGCONT)


# Clients that go away.

@pytest.mark.quick
def test_leader_cancels_forwarded_read_when_client_disconnects(trio):
    leader, follower = trio.leader(), trio.followers()[0]
    in_use = lambda: leader.client.status("store.sqlite3.conn_pool_stats.ro.in_use")
    endless = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n) SELECT i FROM n"
    reader = SlowReader(follower, "/db/query?q=" + quote(endless))
    assert in_use() == 1
    reader.socket.close()
    eventually(lambda: in_use() == 0)


# A leader that refuses.

@pytest.mark.quick
def test_follower_returns_refusal_of_leader_unchanged(trio):
    leader, follower = trio.leader(), trio.followers()[0]
    said = [node.client.execute(["ATTACH 'other' AS other"]) for node in (leader, follower)]
    assert "disallowed attach" in said[0].text
    assert (said[1].status, said[1].text) == (said[0].status, said[0].text)


def test_backup_error_is_equal_on_all_nodes(trio):
    leader, follower = trio.leader(), trio.followers()[0]
    scratch = leader.data / "scratch"
    scratch.rename(leader.data / "elsewhere")
    said = [node.client.send("GET", "/db/backup?vacuum") for node in (leader, follower)]
    (leader.data / "elsewhere").rename(scratch)
    for reply in said:
        assert reply.status == 500 and "unable to open database" in reply.text


@pytest.mark.quick
def test_error_for_removing_last_voter_is_equal_on_all_nodes(make_member):
    first = make_member()
    first.start()
    copy = make_member("-raft-non-voter", first=first)
    copy.start()
    reply = copy.client.send("DELETE", "/remove", {"id": "1"})
    assert reply.status == 500 and "need at least one voter" in reply.text
