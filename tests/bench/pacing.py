"""What the queue's pacing gives to senders, readers and plain writes.

Usage: pacing.py RQLITED [fair] [visible] [slow] [disk] [--against RQLITED] [--seconds 8] [--nodes 1]
  fair     small senders beside four connections with 10,000 rows a request, with and without users
  visible  the age of the newest row, and plain writes, at parts of the full rate of ingest.py
  slow     plain writes beside queued statements of 4 ms, 50 ms and 0.7 s, at full speed
  disk     the rate of ingest.py with four times the database free. To mount a disk takes root
Without a name, all but `disk` run. --against takes an absolute path. Needs wrk."""
import argparse
import base64
import contextlib
import http.client
import json
import os
import statistics
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from bench import Cluster, Node, run, wrk
from half_full import leave_free, own_disk
from ingest import INDEXES, OURS, TABLE

ROWS = 1_000_000
STEADY_CONNECTIONS = 8
USERS = [{"username": "*", "perms": ["ready", "join"]},
         {"username": "owner", "password": "pw", "perms": ["all"]},
         *({"username": name, "password": "pw", "perms": ["limited"], "tables": {"t": ["insert"]}}
           for name in ("large", "small"))]


class Client:
    def __init__(self, node, user=None):
        self.connection = http.client.HTTPConnection("127.0.0.1", node.port, timeout=120)
        password = base64.b64encode(f"{user}:pw".encode()).decode()
        self.headers = {"Authorization": "Basic " + password} if user else {}

    def post(self, path, body):
        content = body if isinstance(body, str) else json.dumps(body)
        self.connection.request("POST", path, content, self.headers)
        response = self.connection.getresponse()
        text = response.read()
        assert response.status == 200 and b'"error"' not in text, text
        return json.loads(text)


@contextlib.contextmanager
def repeated(action, every):
    """Calls `action` on a thread. Yields the list of its results, or else of the seconds that it took."""
    figures, is_over = [], threading.Event()

    def repeat():
        due = time.time()
        while not is_over.wait(max(due - time.time(), 0)):
            began = time.time()
            figure = action()
            figures.append(figure if isinstance(figure, float) else time.time() - began)
            due = max(due + every, time.time() - 1)

    thread = threading.Thread(target=repeat)
    thread.start()
    try:
        yield figures
    finally:
        is_over.set()
        thread.join()


def posted(node, path, body, every, user=None):
    client = Client(node, user)
    return repeated(lambda: client.post(path, body), every)


def plain_writes(node, every):
    client = Client(node)

    def write():
        began = time.time()
        client.post("/db/execute", ["INSERT INTO side VALUES(1)"])
        took = time.time() - began
        time.sleep(every)
        return took

    return repeated(write, 0)


def quantile(figures, share):
    return sorted(figures)[int(share * (len(figures) - 1))]


@contextlib.contextmanager
def leader_of(binary, nodes, has_users=False):
    with tempfile.NamedTemporaryFile("w") as users:
        print(json.dumps(USERS), file=users, flush=True)
        with Cluster(binary, ["-auth", users.name] if has_users else []) as cluster:
            leader, *_ = [cluster.add() for _ in range(nodes)]
            Client(leader, "owner" if has_users else None).post("/db/execute", ["CREATE TABLE side(x)"])
            yield leader


def fill(node):
    for sql in (TABLE, f"WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT {ROWS}) "
                "INSERT INTO t SELECT lower(hex(randomblob(16))) AS id, i % 10000, i, "
                "printf('%150s', '') FROM n ORDER BY id", *INDEXES):
        node.execute([sql])
    node.snapshot()
    os.sync()


def full_rate(node, seconds):
    return run(node, OURS.replace("ROWS", "100"), 8, 100, seconds, drain=True)["rate"]


def fair(binary, args):
    buffer = json.dumps([{"a": number * 7919 % 10_000, "b": "x" * 50} for number in range(10_000)])
    for owner_name, large_name, small_name in (None, None, None), ("owner", "large", "small"):
        with leader_of(binary, args.nodes, bool(owner_name)) as node, contextlib.ExitStack() as senders:
            def start(connections, *request):
                return [senders.enter_context(posted(node, "/db/rows/t", *request))
                        for _ in range(connections)]

            owner = Client(node, owner_name)
            owner.post("/db/execute", ["CREATE TABLE t(a, b)", "CREATE INDEX by_a ON t(a)"])
            began = time.time()
            large = start(4, buffer, 0, large_name)
            time.sleep(1)
            small = start(5, {"a": 1}, 0.05, small_name)
            time.sleep(args.seconds)
            senders.close()
            owner.post("/db/execute?queue&wait", [])
            rate = 10_000 * sum(map(len, large)) / (time.time() - began)
            large_wait, small_wait = (statistics.median(sum(each, [])) * 1000 for each in (large, small))
            print(f"  {'with' if owner_name else 'without'} users: one row waits {small_wait:.1f} ms, "
                  f"and 10,000 rows {large_wait:.0f} ms; {rate:,.0f} rows/s", flush=True)


def visible(binary, args):
    seconds = 2 * args.seconds + 2
    with leader_of(binary, args.nodes) as node:
        fill(node)
        full = full_rate(node, seconds)
    for share in 0.1, 0.25, 0.5:
        # The column `at` gets the time at which the node has accepted the row.
        script = OURS.replace("ROWS", "100").replace("?,?,?,?", "?,?,unixepoch(\\'subsec\\') + 0 * ?,?")
        script += f"function delay() return {round(STEADY_CONNECTIONS * 100 * 1000 / (share * full))} end"
        with leader_of(binary, args.nodes) as node, ThreadPoolExecutor() as pool:
            fill(node)
            reader = Client(node)

            def age():
                [result] = reader.post("/db/query", ["SELECT max(at) FROM t"])["results"]
                return time.time() - result["values"][0][0]

            load = pool.submit(run, node, script, STEADY_CONNECTIONS, 100, seconds, drain=True)
            time.sleep(2)
            with repeated(age, 0.05) as ages:
                time.sleep(args.seconds)
            with plain_writes(node, 0.1) as waits:
                time.sleep(args.seconds)
            print(f"  {load.result()['rate']:,.0f} of {full:,.0f} rows/s: the newest row is "
                  f"{statistics.median(ages):.2f} s old; plain writes: "
                  f"median {statistics.median(waits):.3f} s, p99 {quantile(waits, 0.99):.2f} s", flush=True)


def slow(binary, args):
    def counting(count):
        return f"INSERT INTO side WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT {count}) " \
               "SELECT sum(i) FROM n"

    for seconds in 0.004, 0.05, 0.7:
        with leader_of(binary, args.nodes) as node:
            took = node.execute([counting(200_000)], "?timings")["results"][0]["time"]
            sql = counting(int(200_000 * seconds / took))
            # Until some have run, the queue cannot know their cost.
            for _ in range(min(20, int(2 / seconds))):
                node.execute([sql], "?queue&wait")
            script = f"wrk.method = 'POST'; wrk.path = '/db/execute?queue'; wrk.body = '{json.dumps([sql])}'"
            with plain_writes(node, 0.3) as waits:
                accepted = wrk(node.port, script, 16, args.seconds)["total"]
            print(f"  statements of {seconds} s: {accepted / args.seconds:.1f} a second are accepted; "
                  f"a plain write waits {max(waits):.2f} s at most", flush=True)


def disk(binary, args):
    with contextlib.ExitStack() as cleanup:
        disks, nodes = [cleanup.enter_context(own_disk()) for _ in range(args.nodes)], []
        for each in disks:
            nodes.append(Node(binary, str(each / "node"), nodes[0] if nodes else None))
            cleanup.callback(nodes[-1].kill)
        fill(nodes[0])
        rates = {4: [], 15: []}
        for times in 15, 4, 4, 15:
            for node, each in zip(nodes, disks):
                node.snapshot()
                database, wal = (os.path.getsize(each / "node" / name)
                                 for name in ("db.sqlite", "db.sqlite-wal"))
                leave_free(each, times * database - wal)
            rates[times].append(full_rate(nodes[0], args.seconds))
        short, ample = (statistics.mean(each) for each in rates.values())
        print(f"  {short:,.0f} rows/s with 4 times the database free, {short / ample:.2f} of the rate "
              "with 15 times", flush=True)


def main():
    parts = {each.__name__: each for each in (fair, visible, slow, disk)}
    parser = argparse.ArgumentParser()
    parser.add_argument("rqlited")
    parser.add_argument("parts", nargs="*", default=["fair", "visible", "slow"])
    parser.add_argument("--against")
    parser.add_argument("--seconds", type=int, default=8)
    parser.add_argument("--nodes", type=int, default=1)
    args = parser.parse_args()
    if not set(args.parts) <= set(parts):
        parser.error(f"the parts are {', '.join(parts)}")
    for name in args.parts:
        for binary in filter(None, [args.rqlited, args.against]):
            print(f"{name}: {binary}", flush=True)
            parts[name](binary, args)


if __name__ == "__main__":
    main()
