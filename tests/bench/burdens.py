"""What a cluster feels of a member or a client that is a burden.

Usage: burdens.py RQLITED [lag] [backup] [scrub] [--gb 1] [--seconds 300]

lag     a read-only replica on a link of 4 MB/s comes back with so much to catch up with
backup  a client reads a backup of twice that size at 100 kB/s, and a node joins
scrub   the members compare databases of that size

Prints how long single inserts take, 500 a second, without and with the burden."""
import argparse
import base64
import os
import random
import shutil
import socket
import statistics
import sys
import tempfile
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../support"))

from catch_up import FILL, FILL_BYTES  # noqa: E402
from members import Member  # noqa: E402
from node import eventually, free_ports  # noqa: E402
from fakes.slow_link import SlowLink  # noqa: E402

LINK_BYTES = 4_000_000
WRITES_PER_SECOND = 500
WRITERS = 4


class Writers:
    """Insert single rows for some seconds, and keep how long each took, from when it was due."""

    def __init__(self, node, seconds):
        self.times = []
        self._end = time.monotonic() + seconds
        self._threads = [threading.Thread(target=self._run, args=(node.new_client(), number))
                         for number in range(WRITERS)]
        for thread in self._threads:
            thread.start()

    def _run(self, client, number):
        due = time.monotonic() + number / WRITES_PER_SECOND
        while due < self._end:
            time.sleep(max(0, due - time.monotonic()))
            client.must(["INSERT INTO t(v) VALUES(?)", number])
            self.times.append(time.monotonic() - due)
            due += WRITERS / WRITES_PER_SECOND

    def finish(self):
        for thread in self._threads:
            thread.join()
        cuts = statistics.quantiles(self.times, n=1000)
        return (f"{len(self.times)} writes: median {cuts[499] * 1000:.1f} ms, p99 {cuts[989] * 1000:.1f} ms, "
                f"p99.9 {cuts[998] * 1000:.1f} ms, slowest {max(self.times) * 1000:.0f} ms")


class Cluster:
    """Three voters with a table to fill and one to write to."""

    def __init__(self, root, binary):
        self.root, self.binary, self.nodes = root, binary, []
        # What others fetch from the leader, a snapshot that is, comes over this link.
        port, = free_ports(1)
        self.link = SlowLink(port)
        self.add("-raft-adv-addr", self.link.address, port=port)
        for _ in range(2):
            self.add()
        self.leader.client.must("CREATE TABLE fill(v)", "CREATE TABLE t(v)")

    @property
    def leader(self):
        return self.nodes[0]

    def add(self, *flags, port=None, start=True):
        name = str(len(self.nodes) + 1)
        join = ("-join", self.link.address) if self.nodes else ()
        node = Member(os.path.join(self.root, name), "-node-id", name, *join, *flags)
        if port:
            node.settle_at(node.host, node.port, port)
        node.program = self.binary
        self.nodes.append(node)
        if start:
            node.start()
        return node

    def fill(self, gigabytes):
        for _ in range(round(gigabytes * 1e9 / FILL_BYTES)):
            self.leader.client.must(FILL)

    def fill_the_log(self, gigabytes):
        """With text that the log has whole, where fill() has each member make it from one statement."""
        text = base64.b64encode(random.randbytes(3_000_000)).decode()
        for number in range(round(gigabytes * 1e9 / len(text))):
            self.leader.client.must(["INSERT INTO fill VALUES(?)", f"{number} {text}"])

    def term(self):
        return self.leader.client.status("store.raft.term")

    def settle(self):
        """Waits until all that run have everything, and the disk has done what the filling left it."""
        index = self.leader.client.status("store.raft.applied_index")
        for node in self.nodes:
            if node.process.poll() is None:
                eventually(lambda: node.client.status("store.raft.applied_index") >= index, 600, 0.1)
        self.leader.client.send("POST", "/snapshot")
        os.sync()

    def data_bytes(self):
        total = 0
        for folder, _, names in os.walk(self.leader.data):
            for name in names:
                try:
                    total += os.stat(os.path.join(folder, name)).st_blocks * 512
                except FileNotFoundError:
                    pass
        return total


def forget_peak(node):
    with open(f"/proc/{node.process.pid}/clear_refs", "w") as file:
        file.write("5")


def lag(cluster, gigabytes, seconds):
    port, = free_ports(1)
    link = SlowLink(port)
    replica = cluster.add("-raft-non-voter", "-raft-adv-addr", link.address, port=port)
    for each in (link, cluster.link):
        each.slow_down(LINK_BYTES)
    replica.stop()
    cluster.fill_the_log(gigabytes)
    cluster.settle()
    print("without it:", Writers(cluster.leader, min(seconds, 60)).finish())
    replica.launch()
    eventually(replica.is_ready)
    forget_peak(cluster.leader)
    term = cluster.term()
    print("while it lags:", Writers(cluster.leader, seconds).finish())
    print(f"leader: {cluster.leader.peak_mebibytes()} MiB at its peak, "
          f"{cluster.term() - term} changes of term")
    behind = (cluster.leader.client.status("store.raft.applied_index")
              - replica.client.status("store.raft.applied_index"))
    print(f"the replica still lacks {behind} entries")


def read_slowly(node, stop):
    """A backup at 100 kB/s."""
    with socket.create_connection((node.host, node.port)) as connection:
        connection.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 64 << 10)
        connection.sendall(b"GET /db/backup HTTP/1.1\r\nHost: x\r\n\r\n")
        while not stop.is_set():
            assert connection.recv(10_000), "the backup broke off"
            time.sleep(0.1)


def backup(cluster, gigabytes, seconds):
    cluster.fill(2 * gigabytes)
    cluster.settle()
    before = cluster.data_bytes()
    stop = threading.Event()
    reader = threading.Thread(target=read_slowly, args=(cluster.leader, stop))
    reader.start()
    time.sleep(1)
    taken = cluster.leader.client.status("store.snapshots.taken")
    writers = Writers(cluster.leader, min(seconds, 60))
    cluster.fill(0.2)
    began = time.monotonic()
    joining = cluster.add(start=False)
    joining.launch()
    eventually(joining.is_ready, 600, 0.1)
    print(f"the node was ready after {time.monotonic() - began:.0f} s")
    print("meanwhile:", writers.finish())
    print(f"snapshots taken: {cluster.leader.client.status('store.snapshots.taken') - taken}; "
          f"data directory: {before / 1e9:.2f} GB before, {cluster.data_bytes() / 1e9:.2f} GB now")
    assert reader.is_alive()
    stop.set()
    reader.join()


def scrub(cluster, gigabytes, seconds):
    cluster.leader.client.must("CREATE TABLE indexed(a, b)", "CREATE INDEX by_b ON indexed(b)",
                               "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE "
                               "i < 1000000) INSERT INTO indexed SELECT i, hex(randomblob(20)) FROM n")
    cluster.fill(gigabytes)
    cluster.settle()
    print("before:", Writers(cluster.leader, min(seconds, 30)).finish())
    writers = Writers(cluster.leader, min(seconds, 60))
    began = time.monotonic()
    reply = cluster.leader.new_client(600).send("POST", "/scrub?wait")
    print(f"scrub: {time.monotonic() - began:.0f} s, {reply.text}")
    print("meanwhile:", writers.finish())


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("rqlited")
    parser.add_argument("burdens", nargs="*", choices=["lag", "backup", "scrub"],
                        default=["lag", "backup", "scrub"])
    parser.add_argument("--gb", type=float, default=1)
    parser.add_argument("--seconds", type=int, default=300)
    args = parser.parse_args()
    for name in args.burdens:
        root = tempfile.mkdtemp(prefix="bench-", dir=".")
        cluster = None
        print(f"== {name}")
        try:
            cluster = Cluster(root, os.path.abspath(args.rqlited))
            globals()[name](cluster, args.gb, args.seconds)
        finally:
            for node in cluster.nodes if cluster else []:
                node.kill()
            shutil.rmtree(root, ignore_errors=True)


if __name__ == "__main__":
    main()
