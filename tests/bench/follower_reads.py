"""Linearizable reads through one follower of three nodes: their rate, and the CPU time of each.

Usage: follower_reads.py RQLITED [--against RQLITED] [--connections 64] [--seconds 5] [--rounds 3]
With --against, which takes an absolute path, the two servers alternate. Each figure is the median of
its rounds."""
import argparse
import statistics

from bench import POINT, Cluster, create_tables, wrk


def measure(binary, connections, seconds):
    """Returns the reads per second, and the CPU microseconds per read of the leader and the follower."""
    with Cluster(binary) as cluster:
        leader, follower, _ = (cluster.add() for _ in range(3))
        create_tables(leader)
        script = POINT % "linearizable"
        wrk(follower.port, script, connections, 1)
        before = {node: node.processor_time() for node in (leader, follower)}
        result = wrk(follower.port, script, connections, seconds)
        return result["rate"], *((node.processor_time() - used) * 1e6 / result["total"]
                                 for node, used in before.items())


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("rqlited")
    parser.add_argument("--against")
    parser.add_argument("--connections", type=int, default=64)
    parser.add_argument("--seconds", type=int, default=5)
    parser.add_argument("--rounds", type=int, default=3)
    args = parser.parse_args()
    binaries = [args.rqlited, args.against] if args.against else [args.rqlited]
    rounds = [[measure(binary, args.connections, args.seconds) for binary in binaries]
              for _ in range(args.rounds)]
    for binary, results in zip(binaries, zip(*rounds)):
        rate, leader, follower = map(statistics.median, zip(*results))
        print(f"{rate:8.0f} reads/s  CPU per read: leader {leader:5.1f} µs, follower {follower:5.1f} µs  "
              f"{binary}")
    if args.against:
        ratios = ", ".join(f"{ours[1] / theirs[1]:.2f}" for ours, theirs in rounds)
        print(f"ratio of the leader's CPU time per read, in each round: {ratios}")


if __name__ == "__main__":
    main()
