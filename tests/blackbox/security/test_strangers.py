"""Clients need a certificate, and nodes do not: who may become a member, and get the database."""

import json

import pytest

from certificates import Authority
from guards import user
from node import HOST, eventually, free_ports

REFUSAL = "a new node must prove who it is"
ONCE = "-join-attempts", "1"


@pytest.fixture
def authority(home):
    return Authority(home, "authority")


@pytest.fixture
def make_guarded(make_member, authority):
    pair = authority.issue("node")

    def make(*flags, **options):
        node = make_member("-http-cert", pair.certificate, "-http-key", pair.key, "-http-verify-client",
                           "-http-ca-cert", authority.certificate, *flags, **options)
        node.tls = authority.client(pair)
        return node

    return make


def members(node):
    return {name: each["addr"] for name, each in node.client.send("GET", "/nodes?nonvoters").json.items()}


@pytest.mark.parametrize("flags", [(), ("-raft-non-voter",)])
def test_stranger_cannot_join(make_guarded, make_member, flags):
    first = make_guarded()
    first.start()
    assert REFUSAL in make_member(*ONCE, *flags, first=first).fail_to_start()[1]
    assert list(members(first)) == ["1"]


def test_node_joins_as_a_user_but_not_with_the_permissions_of_every_client(make_guarded, home):
    users = home / "users.json"
    users.write_text(json.dumps([user("*", "all"), user("node", "join")]))
    first = make_guarded("-auth", users)
    first.start()
    assert REFUSAL in make_guarded(*ONCE, "-auth", users, first=first).fail_to_start()[1]
    make_guarded("-auth", users, "-join-as", "node", first=first).start()
    assert list(members(first)) == ["1", "3"]


def test_node_joins_with_a_certificate(make_guarded, authority):
    pair = authority.issue("peer")
    flags = ("-node-cert", pair.certificate, "-node-key", pair.key, "-node-ca-cert", authority.certificate,
             "-node-verify-client")
    first = make_guarded(*flags)
    first.start()
    make_guarded(*flags, first=first).start()


@pytest.mark.quick
def test_listed_nodes_bootstrap_without_a_stranger_and_members_come_back(make_guarded, make_member):
    nodes = [make_guarded() for _ in range(3)]
    listed = "-bootstrap-expect", "3", "-join", ",".join(node.raft_address for node in nodes)
    for node in nodes:
        node.flags += listed
    first, second, third = nodes
    stranger = make_member("-bootstrap-expect", "3", "-join", f"{first.raft_address},{second.raft_address}")
    for node in first, second, stranger:
        node.launch()
    stranger.await_log("starting cluster bootstrap")
    third.start()
    stranger.kill()
    eventually(lambda: first.is_ready() and second.is_ready(), within=60)
    assert list(members(first)) == ["1", "2", "3"]
    first.client.must("CREATE TABLE t AS SELECT 1")

    second.restart()
    assert third.stop() == 0
    third.settle_at(HOST, *free_ports(2))
    third.start()
    eventually(lambda: members(first)["3"] == third.raft_address)
