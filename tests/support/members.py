"""Nodes of one cluster, and what is asked of them."""

import socket

from node import Node, eventually, launch

TABLE = "CREATE TABLE t(id INTEGER PRIMARY KEY, v)"
INSERT = "INSERT INTO t(v) VALUES(?)"
FAST = ("-raft-heartbeat-timeout", "300ms", "-raft-election-timeout", "300ms",
        "-raft-leader-lease-timeout", "200ms")
# The default of make_member, because FAST starts elections when the machine is busy.
CALM = ("-raft-heartbeat-timeout", "5s", "-raft-election-timeout", "5s",
        "-raft-leader-lease-timeout", "5s")
# Followers keep a leader that a test has frozen.
STEADY = ("-raft-heartbeat-timeout", "60s", "-raft-election-timeout", "60s",
          "-raft-leader-lease-timeout", "60s")


class Nodes(list):
    def leader(self, within=20):
        """The node that leads, and that all others that live call so."""
        def agreed():
            said = {node.leader_address() for node in self.living()}
            if len(said) != 1 or not (address := said.pop()):
                return None
            return next((node for node in self.living() if node.raft_address == address), None)
        return eventually(agreed, within)

    def living(self):
        return [node for node in self if node.process is not None and node.process.poll() is None]

    def followers(self):
        leader = self.leader()
        return [node for node in self.living() if node is not leader]

    def wait_until_equal(self):
        """All have applied what the leader has."""
        index = self.leader().client.status("store.raft.applied_index")
        for node in self.living():
            eventually(lambda: node.client.status("store.raft.applied_index") >= index)


class Member(Node):
    def leader_address(self):
        try:
            return self.client.status("store.leader.addr") or ""  # {} while it opens
        except OSError:
            return ""

    def answers_on_the_raft_port(self):
        try:
            socket.create_connection((self.host, self.raft_port), timeout=1).close()
            return True
        except OSError:
            return False

    def rows(self, level="none"):
        return self.client.query(["SELECT count(*) FROM t"], level=level).results[0]["values"][0][0]


def bootstrap(nodes, within=60):
    """Launches `nodes` together as a new cluster, and returns them when all are ready."""
    addresses = ",".join(node.raft_address for node in nodes)
    for node in nodes:
        node.flags += ("-bootstrap-expect", str(len(nodes)), "-join", addresses)
    launch(nodes)
    for node in nodes:
        eventually(lambda: node.is_ready() and node.has_booted(), within)
    return nodes


def ids(nodes):
    return sorted(nodes)
