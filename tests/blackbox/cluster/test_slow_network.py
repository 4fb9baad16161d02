"""Members with a slow network between them: what is large takes its time, and nothing else does."""

import re

import pytest

from fakes.slow_link import SlowLink
from members import INSERT, TABLE
from node import eventually, free_ports

MEBI = 1 << 20
TIMES = ("-raft-heartbeat-timeout", "1s", "-raft-election-timeout", "1s",
         "-raft-leader-lease-timeout", "500ms")


@pytest.fixture
def trio(make_member):
    """Three voters with an empty table t, each behind a link that may be slowed down."""
    links, first = [], None
    for _ in range(3):
        raft_port, = free_ports(1)
        link = SlowLink(raft_port)
        links.append(link)
        node = make_member(*TIMES, "-raft-adv-addr", link.address,
                           *(("-join", links[0].address) if first else ()))
        node.settle_at(node.host, node.port, raft_port)
        node.start()
        first = first or node
    first.client.must(TABLE)
    for link in links:
        link.slow_down(2 * MEBI)
    yield make_member.all
    for link in links:
        link.close()


@pytest.mark.parametrize("through", [0, 1])
def test_write_longer_than_election_timeout_keeps_leader(trio, through):
    term = trio[0].client.status("store.raft.term")
    reply = trio[through].client.execute([[INSERT, "x" * (6 * MEBI)]], timeout="60s")
    assert "error" not in reply.text, reply.text[:500]
    trio[0].client.must([INSERT, "small"])
    assert [node.client.status("store.raft.term") for node in trio] == [term] * 3
    for node in trio:
        eventually(lambda: node.rows() == 2)


def test_new_member_says_how_far_its_download_is(make_member, request):
    raft_port, = free_ports(1)
    link = SlowLink(raft_port)
    request.addfinalizer(link.close)
    leader = make_member(*TIMES, "-raft-adv-addr", link.address)
    leader.settle_at(leader.host, leader.port, raft_port)
    leader.start()
    leader.client.must(TABLE, f"INSERT INTO t(v) VALUES(randomblob({20 * MEBI}))")
    link.slow_down(2 * MEBI)
    joiner = make_member(*TIMES, "-join", link.address)
    joiner.launch()
    eventually(lambda: re.search(r"fetched \S+ \w+ of \S+ \w+ from", joiner.log()), within=60)
    reply = joiner.client.send("GET", "/readyz")
    assert reply.status == 503 and "is downloading the database from the leader" in reply.text
    link.slow_down(None)
    eventually(joiner.is_ready, within=60)
