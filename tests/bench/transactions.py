"""Measures transactions over several requests.

Usage: transactions.py RQLITED [--seconds 5] [--nodes 1]

transfers  16 clients send BEGIN, five statements and COMMIT, each as a request, and think for 5 ms in
           three pauses. A refused transaction is not tried again
new ids    the same, but the server chooses the id of the inserted row
latency    of one client that does not think
a sleeper  plain inserts, without and with a transaction that has written and waits for its client

With several nodes all of them share this machine, and the load goes to the one that leads."""
import argparse
import collections
import contextlib
import itertools
import json
import random
import socket
import statistics
import sys
import time
from concurrent.futures import ThreadPoolExecutor

from bench import Cluster

CLIENTS = 16
THINKING = 0.005
OPENING_BALANCE = 1000
WRITERS = 4
WRITES_PER_SECOND = 500
SLEEPER_ROUNDS = 4
SLEEP_MAX = 8  # seconds; the server ends a transaction that is idle for 10
# The default would take no snapshot in a round of the sleeper.
SNAPSHOT_FLAGS = ("-raft-snap", "500", "-raft-snap-int", "500ms")

BALANCE = "SELECT balance FROM accounts WHERE id=?"
SET = "UPDATE accounts SET balance=? WHERE id=?"
NOTE = "INSERT INTO history(id, payer, payee) VALUES(?, ?, ?)"
NOTE_WITHOUT_ID = "INSERT INTO history(payer, payee) VALUES(?, ?)"


class Connection:
    """Just enough HTTP: http.client would take more of the processors than the server does."""

    def __init__(self, node):
        self._socket = socket.create_connection(("127.0.0.1", node.port))
        self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self._socket.close()

    def send(self, path, *statements, method="POST"):
        """The body of the response; None after a conflict. Any other failure ends the program."""
        body = json.dumps(statements) if statements else ""
        self._socket.sendall(f"{method} {path} HTTP/1.1\r\nHost: bench\r\nContent-Type: application/json\r\n"
                             f"Content-Length: {len(body)}\r\n\r\n{body}".encode())
        received = self._receive()
        while b"\r\n\r\n" not in received:
            received += self._receive()
        head, _, body = received.partition(b"\r\n\r\n")
        length = int(head.partition(b"Content-Length:")[2].partition(b"\r")[0])
        while len(body) < length:
            body += self._receive()
        if head.startswith(b"HTTP/1.1 409"):
            return None
        if not head.startswith(b"HTTP/1.1 200") or b'"error"' in body:
            sys.exit(f"{path} failed: {head.splitlines()[0].decode()} {body.decode()}")
        return body

    def _receive(self):
        return self._socket.recv(65536) or sys.exit("the server has closed the connection")

    def begin(self):
        """The path of the new transaction."""
        return "/db/transaction/" + json.loads(self.send("/db/transaction"))["transaction"]

    def value(self, path, statement):
        return json.loads(self.send(path, statement))["results"][0]["values"][0][0]

    def snapshots(self):
        return json.loads(self.send("/status?key=store.snapshots.taken", method="GET"))


@contextlib.contextmanager
def bank(args, accounts, flags=()):
    """The leader of a new cluster: turns and gaps between ids would last into the next measurement."""
    with Cluster(args.rqlited, flags) as cluster:
        for _ in range(args.nodes):
            cluster.add()
        node = cluster.nodes[0]
        node.execute(["CREATE TABLE accounts(id INTEGER PRIMARY KEY, balance INTEGER)",
                      "CREATE TABLE history(id INTEGER PRIMARY KEY, payer INTEGER, payee INTEGER)",
                      f"WITH RECURSIVE n(i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n LIMIT {accounts}) "
                      f"INSERT INTO accounts SELECT i, {OPENING_BALANCE} FROM n"])
        yield node


def transfer(connection, accounts, ids):
    """Whether it was committed. Without `ids`, the server chooses one."""
    payer, payee = random.sample(range(accounts), 2)
    path = connection.begin()
    has = connection.value(path, [BALANCE, payer])
    time.sleep(THINKING)
    gets = connection.value(path, [BALANCE, payee])
    time.sleep(THINKING)
    connection.send(path, [NOTE, next(ids), payer, payee] if ids else [NOTE_WITHOUT_ID, payer, payee])
    connection.send(path, [SET, has - 1, payer])
    time.sleep(THINKING)
    connection.send(path, [SET, gets + 1, payee])
    return connection.send(path + "/commit") is not None


def transfer_until(end, node, accounts, ids):
    """How many were committed (True) and refused (False)."""
    outcomes = collections.Counter()
    with Connection(node) as connection:
        while time.monotonic() < end:
            outcomes[transfer(connection, accounts, ids)] += 1
    return outcomes


def insert_until(end, node, writer):
    """One writer's share of the plain inserts: how long each took, from when it was due."""
    times = []
    with Connection(node) as connection:
        due = time.monotonic() + writer / WRITES_PER_SECOND
        while max(due, time.monotonic()) < end:
            time.sleep(max(0, due - time.monotonic()))
            connection.send("/db/execute", [NOTE_WITHOUT_ID, None, None])
            times.append(time.monotonic() - due)
            due += WRITERS / WRITES_PER_SECOND
    return times


def start_writers(pool, end, node):
    return [pool.submit(insert_until, end, node, writer) for writer in range(WRITERS)]


def times_of(writers):
    return [each for writer in writers for each in writer.result()]


def percentiles(times):
    cuts = statistics.quantiles(times, n=100, method="inclusive")
    return f"p50 {cuts[49] * 1000:7.3f} ms  p99 {cuts[98] * 1000:7.3f} ms"


def check_books(node, accounts, committed):
    with Connection(node) as connection:
        total = connection.value("/db/query", "SELECT sum(balance) FROM accounts")
        stored = connection.value("/db/query", "SELECT count(payer) FROM history")
    if (total, stored) != (accounts * OPENING_BALANCE, committed):
        sys.exit(f"the sum of {accounts} accounts is {total}, and {stored} of {committed} commits are stored")


def throughput(args, name, accounts, chooses_ids=True, beside_inserts=False):
    ids = itertools.count(1) if chooses_ids else None
    with bank(args, accounts) as node, ThreadPoolExecutor(CLIENTS + WRITERS) as pool:
        began, own_time = time.monotonic(), time.process_time()
        end = began + args.seconds
        writers = start_writers(pool, end, node) if beside_inserts else []
        clients = [pool.submit(transfer_until, end, node, accounts, ids) for _ in range(CLIENTS)]
        outcomes = sum((client.result() for client in clients), collections.Counter())
        inserts = len(times_of(writers))
        took, own_time = time.monotonic() - began, time.process_time() - own_time
        check_books(node, accounts, outcomes[True])
    print(f"{name:32} {outcomes[True] / took:6.0f} commits/s  {outcomes[False] / outcomes.total():6.1%} "
          f"refused  clients use {own_time / took:.2f} cores"
          + (f"  {inserts / took:.0f} plain inserts/s" if writers else ""), flush=True)


def latency(args):
    times = collections.defaultdict(list)

    def timed(name, request, *arguments):
        began = time.perf_counter()
        response = request(*arguments)
        times[name].append(time.perf_counter() - began)
        return response

    with bank(args, 10_000) as node, Connection(node) as connection:
        end = time.monotonic() + args.seconds
        while time.monotonic() < end:
            account = random.randrange(10_000)
            path = timed("BEGIN", connection.begin)
            has = timed("SELECT", connection.value, path, [BALANCE, account])
            timed("UPDATE", connection.send, path, [SET, has + 1, account])
            timed("COMMIT", connection.send, path + "/commit")
            timed("a plain UPDATE", connection.send, "/db/execute", [SET, has, account])
    for name, each in times.items():
        print(f"{'latency of ' + name:32} {percentiles(each)}", flush=True)


def sleeper(args):
    """The rounds alternate, so that what else the machine does meets both alike."""
    times, snapshots = collections.defaultdict(list), collections.Counter()
    with (bank(args, 10_000, SNAPSHOT_FLAGS) as node, Connection(node) as connection,
          ThreadPoolExecutor(WRITERS) as pool):
        for sleeps in [False, True] * SLEEPER_ROUNDS:
            if sleeps:
                path = connection.begin()
                connection.send(path, [SET, 0, 0])
            before = connection.snapshots()
            end = time.monotonic() + min(args.seconds / 2, SLEEP_MAX)
            times[sleeps] += times_of(start_writers(pool, end, node))
            snapshots[sleeps] += connection.snapshots() - before
            if sleeps:
                connection.send(path + "/commit")  # fails unless it was open all the time
    for sleeps, each in times.items():
        name = f"plain inserts, {'a' if sleeps else 'no'} sleeper"
        print(f"{name:32} {percentiles(each)}  {len(each)} inserts, {snapshots[sleeps]} snapshots")


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("rqlited")
    parser.add_argument("--seconds", type=int, default=5)
    parser.add_argument("--nodes", type=int, default=1)
    args = parser.parse_args()
    for accounts in (10_000, 1000, 100, 10):
        throughput(args, f"transfers, {accounts} accounts", accounts)
    throughput(args, "new ids, 10000 accounts", 10_000, chooses_ids=False)
    throughput(args, "new ids beside plain inserts", 10_000, chooses_ids=False, beside_inserts=True)
    latency(args)
    sleeper(args)


if __name__ == "__main__":
    main()
