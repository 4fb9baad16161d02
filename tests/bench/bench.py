"""Measures a release build against what the machine can do and against PostgreSQL, in the same run.

Usage: bench.py RQLITED LIMITS [--seconds 5] [--rounds 3] [--nodes 1] [--only NAME,...]
With several nodes all of them share this machine, and the load goes to the one that leads.
Needs wrk, perf and PostgreSQL. Each figure and each ratio is the median of its rounds; rows are counted
in the database afterwards, so that what was acknowledged and not stored would show."""
import argparse
import collections
import contextlib
import glob
import json
import os
import re
import shutil
import signal
import socket
import statistics
import subprocess
import sys
import tempfile
import time
import urllib.parse
import urllib.request

import postgres

INSERT = """wrk.method = "POST"
wrk.headers["Content-Type"] = "application/json"
local n = 0
function request()
  n = n + 1
  return wrk.format(nil, "%s", nil, '[["INSERT INTO t(a,b) VALUES(?,?)",' .. n .. ',"value-' .. n .. '"]]')
end
"""
BULK = """wrk.method = "POST"
wrk.headers["Content-Type"] = "application/json"
local rows = {}
for i = 1, 1000 do rows[i] = '["INSERT INTO t(a,b) VALUES(?,?)",' .. i .. ',"value-' .. i .. '"]' end
wrk.body = "[" .. table.concat(rows, ",") .. "]"
wrk.path = "%s"
"""
ROWS = """wrk.method = "POST"
local rows = {}
for i = 1, 1000 do rows[i] = '{"a":' .. i .. ',"b":"value-' .. i .. '"}' end
wrk.body = table.concat(rows, "\\n")
wrk.path = "/db/rows/t"
"""
POINT = """local n = 0
function request()
  n = n + 1
  return wrk.format("GET", "/db/query?level=%s&q="
    .. "SELECT%%20*%%20FROM%%20p%%20WHERE%%20id%%3D" .. (n %% 1000 + 1))
end
"""

SCAN = 'wrk.path = "/db/query?level=none&q=SELECT%20*%20FROM%20scan"\n'

LONE_LIMIT = "1 / (no-op round trip + fdatasync)"

# name: (script, connections, rows in a request, the limit it is held against)
WORKLOADS = {
    "queued": (INSERT % "/db/execute?queue", 64, 1, "no-op POST"),
    "queued+wait": (INSERT % "/db/execute?queue&wait", 16, 1, None),
    "durable, 1 connection": (INSERT % "/db/execute", 1, 1, LONE_LIMIT),
    "durable, 64 connections": (INSERT % "/db/execute", 64, 1, None),
    "bulk of 1000": (BULK % "/db/execute", 4, 1000, "SQLite in process"),
    "bulk of 1000, transaction": (BULK % "/db/execute?transaction", 4, 1000, "SQLite in process"),
    "rows of 1000": (ROWS, 4, 1000, "SQLite in process"),
    "read none": (POINT % "none", 64, 0, "no-op GET"),
    "read weak": (POINT % "weak", 64, 0, "no-op GET"),
    "read linearizable": (POINT % "linearizable", 64, 0, "no-op GET"),
    "read strong": (POINT % "strong", 64, 0, "no-op GET"),
    "scan of 10000 rows": (SCAN, 4, 0, None),
}
# Their responses precede the writes, so their time includes draining the queue.
QUEUED = {"queued", "rows of 1000"}


def choose(text):
    """The workloads that `text` names, with commas between them. In a name, a blank follows a comma."""
    chosen = re.split(",(?! )", text)
    if not set(chosen) <= set(WORKLOADS):
        sys.exit(f"unknown workload in '{text}'; there are: {'; '.join(WORKLOADS)}")
    return chosen


def free_port():
    with socket.socket() as s:
        s.bind(("127.0.0.1", 0))
        return s.getsockname()[1]


def wrk(port, script, connections, seconds, threads=1, script_checks_status=False):
    with tempfile.NamedTemporaryFile("w", suffix=".lua") as f:
        f.write(script)
        f.flush()
        out = subprocess.run(
            ["wrk", f"-t{threads}", f"-c{connections}", f"-d{seconds}s", "--timeout", "60s", "--latency",
             "-s", f.name, f"http://127.0.0.1:{port}"], capture_output=True, text=True, check=True).stdout
    if "Non-2xx" in out and not script_checks_status:
        sys.exit(f"requests failed:\n{out}")
    return {
        "rate": float(re.search(r"Requests/sec:\s+([\d.]+)", out)[1]),
        "total": int(re.search(r"(\d+) requests in", out)[1]),
        **dict(re.findall(r"(50|99)%\s+([\d.]+\w+)", out)),
    }


class Node:
    def __init__(self, binary, directory, join=None, within=30, flags=()):
        """A voter of the cluster that the node `join` is of, or of one of its own."""
        self.port = free_port()
        self.raft_address = f"127.0.0.1:{free_port()}"
        self._command = [binary, "-http-addr", f"127.0.0.1:{self.port}", "-raft-addr", self.raft_address,
                         *(["-join", join.raft_address] if join else []), *flags, directory]
        self.start(within)

    def start(self, within=30):
        self.process = subprocess.Popen(self._command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        deadline = time.time() + within
        while time.time() < deadline:
            try:
                urllib.request.urlopen(f"http://127.0.0.1:{self.port}/readyz", timeout=2).read()
                return
            except OSError:
                time.sleep(0.05)
        sys.exit("the node did not become ready")

    def execute(self, statements, query=""):
        request = urllib.request.Request(f"http://127.0.0.1:{self.port}/db/execute{query}",
                                         json.dumps(statements).encode(),
                                         {"Content-Type": "application/json"})
        return json.load(urllib.request.urlopen(request, timeout=600))

    def drain_queue(self):
        self.execute([], "?queue&wait&timeout=60s")

    def snapshot(self):
        urllib.request.urlopen(f"http://127.0.0.1:{self.port}/snapshot", b"", timeout=600).read()

    def count(self):
        return self.value("SELECT COUNT(*) FROM t")

    def value(self, sql):
        url = f"http://127.0.0.1:{self.port}/db/query?level=strong&q={urllib.parse.quote(sql)}"
        return json.load(urllib.request.urlopen(url, timeout=120))["results"][0]["values"][0][0]

    def memory_mb(self, field="VmRSS"):
        with open(f"/proc/{self.process.pid}/status") as f:
            return int(re.search(field + r":\s+(\d+)", f.read())[1]) // 1024

    def wake_ups(self):
        """How often its threads have waited for something."""
        total = 0
        for path in glob.glob(f"/proc/{self.process.pid}/task/*/status"):
            with open(path) as f:
                total += int(re.search(r"^voluntary_ctxt_switches:\s+(\d+)", f.read(), re.M)[1])
        return total

    def processor_time(self):
        """The seconds that it has run on all processors."""
        with open(f"/proc/{self.process.pid}/stat") as f:
            user, system = f.read().rsplit(")", 1)[1].split()[11:13]
        return (int(user) + int(system)) / os.sysconf("SC_CLK_TCK")

    def kill(self):
        self.process.send_signal(signal.SIGKILL)
        self.process.wait()


class Cluster:
    """Nodes with their data in a folder here. At the end of a `with`, they are killed, and it is deleted."""

    def __init__(self, binary, flags=()):
        self._binary = binary
        self._flags = flags
        self.folder = tempfile.mkdtemp(prefix="bench-", dir=".")
        self.nodes = []  # the first founded the cluster, and leads it

    def add(self, within=30):
        directory = os.path.join(self.folder, f"node{len(self.nodes)}")
        node = Node(self._binary, directory, self.nodes[0] if self.nodes else None, within, self._flags)
        self.nodes.append(node)
        return node

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for node in self.nodes:
            node.kill()
        shutil.rmtree(self.folder, ignore_errors=True)


def create_tables(node):
    node.execute(["CREATE TABLE t(id INTEGER PRIMARY KEY, a INTEGER, b TEXT)",
                  "CREATE TABLE p(id INTEGER PRIMARY KEY, name TEXT, v REAL)",
                  "CREATE TABLE scan(id INTEGER PRIMARY KEY, name TEXT, v REAL)"])
    for table, rows in [("p", 1000), ("scan", 10000)]:
        node.execute([[f"INSERT INTO {table}(name, v) VALUES(?, ?)", f"name-{i}", i / 7]
                      for i in range(rows)], "?transaction")


class Limits:
    """What the machine can do. Its speed drifts, so a limit is measured beside each round of a workload."""

    def __init__(self, program, folder, seconds):
        self._program = program
        self._folder = folder
        self._seconds = seconds
        self._port = free_port()
        self._server = subprocess.Popen([program, "http", str(self._port)])

    def stop(self):
        self._server.kill()

    def rate(self, limit):
        return {
            "no-op POST": lambda: self._no_op(INSERT % "/", 64),
            "no-op GET": lambda: self._no_op(POINT % "none", 64),
            "SQLite in process": lambda: self._in_process("sqlite"),
            LONE_LIMIT: lambda: 1 / (1 / self._no_op(INSERT % "/", 1) + 1 / self._in_process("fdatasync")),
        }[limit]()

    def _no_op(self, script, connections):
        return wrk(self._port, script, connections, self._seconds)["rate"]

    def _in_process(self, what):
        with tempfile.TemporaryDirectory(dir=self._folder) as folder:
            return float(subprocess.run([self._program, what, os.path.join(folder, what), str(self._seconds)],
                                        capture_output=True, text=True, check=True).stdout)


def per_request(node, script, connections, seconds):
    """The system calls and wake-ups of the server for each request."""
    wake_ups = node.wake_ups()
    with tempfile.NamedTemporaryFile("r") as counts:
        counter = subprocess.Popen(["perf", "stat", "-x,", "-e", "raw_syscalls:sys_enter", "-o", counts.name,
                                    "-p", str(node.process.pid)], stderr=subprocess.PIPE, text=True)
        time.sleep(0.2)
        total = wrk(node.port, script, connections, seconds)["total"]
        wake_ups = node.wake_ups() - wake_ups
        counter.send_signal(signal.SIGINT)
        why = counter.communicate()[1].strip()
        calls = re.search(r"^(\d+),", counts.read(), re.M)
    # It takes root, or a kernel that lets others count.
    text = f"{int(calls[1]) / total:6.1f} calls" if calls else f"   ? calls ({why or 'perf counted nothing'})"
    return f"{text}, {wake_ups / total:5.2f} wake-ups"


def run(node, script, connections, rows, seconds, drain):
    before = node.count()
    start = time.time()
    result = wrk(node.port, script, connections, seconds)
    if not rows:
        return result
    if drain:
        node.drain_queue()
    took = time.time() - start
    stored = node.count() - before
    if stored < result["total"] * rows:
        sys.exit(f"{result['total'] * rows - stored} acknowledged rows are missing")
    result["rate"] = stored / took if drain else result["rate"] * rows
    return result


def median_ratio(rounds, rates):
    return statistics.median(each["rate"] / rate for each, rate in zip(rounds, rates))


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("rqlited")
    parser.add_argument("limits")
    parser.add_argument("--seconds", type=int, default=5)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--nodes", type=int, default=1)
    parser.add_argument("--only", default=",".join(WORKLOADS))
    args = parser.parse_args()
    only = choose(args.only)
    with contextlib.ExitStack() as at_end:
        cluster = at_end.enter_context(Cluster(args.rqlited))
        limits = Limits(args.limits, cluster.folder, min(args.seconds, 3))
        at_end.callback(limits.stop)
        for _ in range(args.nodes):
            cluster.add()
        node = cluster.nodes[0]
        create_tables(node)
        idle = node.memory_mb()
        peer = None
        if args.nodes == 1:
            peer = postgres.Postgres(free_port())
            at_end.callback(peer.stop)
        rounds = collections.defaultdict(list)
        others = {name: collections.defaultdict(list) for name in only}
        # Each round has all workloads, so that the machine's drift does not favor one of them.
        for name in only * args.rounds:
            script, connections, rows, limit = WORKLOADS[name]
            rounds[name].append(run(node, script, connections, rows, args.seconds, name in QUEUED))
            if limit:
                others[name][limit].append(limits.rate(limit))
            if peer and name in postgres.WORKLOADS:
                others[name]["PostgreSQL"].append(peer.rate(name, connections, args.seconds))
        for name in only:
            script, connections, *_ = WORKLOADS[name]
            middle = sorted(rounds[name], key=lambda each: each["rate"])[args.rounds // 2]
            ratios = [f"{median_ratio(rounds[name], rates):.2f} of {other} ({statistics.median(rates):.0f}/s)"
                      for other, rates in others[name].items()]
            print(f"{name:28} {middle['rate']:10.0f}/s  p50 {middle['50']:>8}  p99 {middle['99']:>8}  "
                  f"{per_request(node, script, connections, 1)}  {', '.join(ratios)}", flush=True)
            node.drain_queue()
        print(f"memory: {idle} MB idle, {node.memory_mb()} MB after the load")


if __name__ == "__main__":
    main()
