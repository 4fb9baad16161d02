"""Each row is stored once and in order, while nodes are killed and responses get lost."""

import itertools
import os
import random
from contextlib import ExitStack, closing

import pytest

from faulty_proxy import FaultyProxy, loses_response, passes
from members import FAST, TABLE, Member, Nodes

# A long wait for a full batch lets each kill find accepted writes that only this node has.
FLAGS = (*FAST, "-write-queue-timeout", "300ms")


@pytest.fixture(scope="session")
def cluster(tmp_path_factory):
    home = tmp_path_factory.mktemp("cluster")
    nodes = Nodes(Member(home / name, "-node-id", name, *FLAGS) for name in "123")
    with ExitStack() as cleanup:
        for node in nodes:
            cleanup.callback(node.kill)
            node.flags += () if node is nodes[0] else ("-join", nodes[0].raft_address)
            node.start()
        yield nodes


def test_each_row_is_stored_once_and_in_order(connect, cluster):
    seed = os.environ.get("FAULT_SEED", "1")
    print(f"FAULT_SEED={seed}")
    chance, numbers, receipts = random.Random(seed), itertools.count(), []
    with ExitStack() as cleanup:
        proxies = [cleanup.enter_context(closing(FaultyProxy(node))) for node in cluster]
        db = connect(*proxies)
        db.execute_batch(["DROP TABLE IF EXISTS t", TABLE])

        def write(count, loss):
            for proxy in proxies:
                proxy.otherwise = lambda each: (loses_response if chance.random() < loss else passes)(each)
            for _ in range(count):
                receipts.append(db.send("t", [{"v": next(numbers)} for _ in range(chance.randint(1, 5))]))
                receipts.append(db.queue("INSERT INTO t(v) VALUES (?)", [next(numbers)]))

        def node_in_use():
            return next(node for node, proxy in zip(cluster, proxies)
                        if proxy.posts and proxy.posts[-1][0]["Idempotency-Key"] == receipts[-1].key)

        for victim in cluster.leader, node_in_use, node_in_use:
            write(5, loss=0.05)
            write(3, loss=0)
            killed = victim()
            killed.kill()
            write(5, loss=0.05)
            db.execute("INSERT INTO t(v) VALUES (?)", [next(numbers)])
            killed.start()
        for receipt in reversed(receipts):
            receipt.wait()
        for node in cluster:
            node.client.queue([], "wait")  # a restarted node delivers its copies
        assert db.query("SELECT v FROM t ORDER BY id", level="linearizable") == [
            {"v": each} for each in range(next(numbers))]
        assert [node.client.queue_report()["dead_letters"] for node in cluster] == [0, 0, 0]
