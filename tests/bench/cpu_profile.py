"""Shows which part of the server uses the processor for a request.

Usage: cpu_profile.py RQLITED [--nodes N] [--seconds N] [--only NAME,...]

The server needs its symbols, which those of packages lack. Memory functions and other libraries count for the
room that calls them. With several nodes, the figures are sums, and the load goes to the leader."""
import argparse
import collections
import re
import signal
import subprocess
import sys
import tempfile
import time

import bench

# The first that matches any function of a stack counts. A room is that of the innermost function with one.
PARTS = [
    ("TCP", re.compile(r"(__libc_)?(__)?(send|sendmsg|recv|recvmsg|epoll_wait|epoll_ctl)$")),
    ("log file", re.compile(r"(fdatasync|pwritev64|sync_file_range)$")),
    ("SQLite", re.compile(r"sqlite3_")),
    ("thread switches", re.compile(r"pthread_cond_|__lll_lock_|__futex_|eventfd_write|__write$")),
]
ROOM = re.compile(r"rqlite::(\w+)::")


def part_of(functions):
    for name, pattern in PARTS:
        if any(pattern.match(each) for each in functions):
            return name
    rooms = (ROOM.search(each) for each in functions)
    return next((room[1] for room in rooms if room), "other")


def read_stacks(text):
    """Yields the thread and the functions, the innermost first, of each sample."""
    for sample in text.split("\n\n"):
        thread, *frames = sample.strip("\n").split("\n")
        functions = [each[1] for each in (frame.split(None, 1) for frame in frames) if len(each) == 2]
        if functions:
            yield thread.strip(), functions


def record(nodes, script, connections, seconds):
    """The thread and the part of the server of each sample, and the number of requests."""
    with tempfile.NamedTemporaryFile(dir=".") as samples:
        processes = ",".join(str(node.process.pid) for node in nodes)
        recorder = subprocess.Popen(["perf", "record", "-q", "-F", "1999", "--call-graph", "dwarf,8192",
                                     "-o", samples.name, "-p", processes])
        time.sleep(0.3)
        total = bench.wrk(nodes[0].port, script, connections, seconds)["total"]
        recorder.send_signal(signal.SIGINT)
        recorder.wait()
        text = subprocess.run(["perf", "script", "-i", samples.name, "--no-inline", "-F", "comm,ip,sym"],
                              stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True, check=True).stdout
    return [(re.sub(r"-\d+$", "", thread), part_of(each)) for thread, each in read_stacks(text)], total


def show(name, samples, total, microseconds):
    if not samples:
        sys.exit("perf recorded nothing; it takes root, or a kernel that lets others look")
    per_sample = microseconds / total / len(samples)
    by_thread = collections.Counter(thread for thread, _ in samples)
    by_part = collections.Counter(part for _, part in samples)
    cells = collections.Counter(samples)
    threads = [thread for thread, count in by_thread.most_common() if count * 50 > len(samples)]
    print(f"\n{name}: {microseconds / total:.1f} µs of processor time for each request")
    print(f"{'':16}{'all':>8}" + "".join(f"{thread:>14}" for thread in threads))
    for part, count in by_part.most_common():
        if count * 100 > len(samples):
            print(f"{part:16}{count * per_sample:8.1f}" +
                  "".join(f"{cells[thread, part] * per_sample:14.1f}" for thread in threads), flush=True)


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("rqlited")
    parser.add_argument("--nodes", type=int, default=1)
    parser.add_argument("--seconds", type=int, default=3)
    parser.add_argument("--only", default=",".join(bench.WORKLOADS))
    args = parser.parse_args()
    only = bench.choose(args.only)
    with bench.Cluster(args.rqlited) as cluster:
        nodes = [cluster.add() for _ in range(args.nodes)]
        bench.create_tables(nodes[0])
        for name in only:
            script, connections, _, _ = bench.WORKLOADS[name]
            before = sum(node.processor_time() for node in nodes)
            samples, total = record(nodes, script, connections, args.seconds)
            show(name, samples, total, (sum(node.processor_time() for node in nodes) - before) * 1e6)
            nodes[0].drain_queue()


if __name__ == "__main__":
    main()
