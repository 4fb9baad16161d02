"""Lets a node do what nodes do most, so that its build can be optimised for that. Usage: train.py RQLITED"""
import signal
import sys

import bench


def main():
    with bench.Cluster(sys.argv[1]) as cluster:
        node = cluster.add()
        bench.create_tables(node)
        for script, connections, _, _ in bench.WORKLOADS.values():
            bench.wrk(node.port, script, connections, 2)
            node.drain_queue()
        # It writes its records when it ends.
        node.process.send_signal(signal.SIGTERM)
        if node.process.wait(timeout=120) != 0:
            sys.exit("the node did not end in order")


if __name__ == "__main__":
    main()
