"""Small writes with a trigger and an index, on a disk that the database fills in part.

Usage: half_full.py RQLITED [--fill 50] [--seconds 1] [--rounds 3] [--nodes 1]
The fill is database / (database + free space), in percent; several have commas between them. Each round
also measures the same nodes with a fill of 5 %. Each node has an ext4 file system in a file, and another
file there takes the space that must not be free. To mount them takes root."""
import argparse
import contextlib
import os
import pathlib
import statistics
import subprocess
import sys
import tempfile

from bench import INSERT, Node, run

DATABASE_MB = 500
DISK_BYTES = 16 << 30  # a sparse file
EMPTY_PERCENT = 5
SCHEMA = [
    "CREATE TABLE old(b BLOB)",
    "CREATE TABLE t(id INTEGER PRIMARY KEY, a INTEGER, b TEXT)",
    "CREATE INDEX by_a ON t(a)",
    "CREATE TABLE totals(bucket INTEGER, n INTEGER)",
    "CREATE INDEX by_bucket ON totals(bucket)",
    "WITH s(i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM s LIMIT 100) INSERT INTO totals SELECT i, 0 FROM s",
    "CREATE TRIGGER tally AFTER INSERT ON t BEGIN "
    "UPDATE totals SET n = n + 1 WHERE bucket = new.a % 100; END",
]
# name: (path, connections)
WORKLOADS = {
    "queued": ("/db/execute?queue", 64),
    "durable, 1 connection": ("/db/execute", 1),
    "durable, 64 connections": ("/db/execute", 64),
}


@contextlib.contextmanager
def own_disk():
    with tempfile.TemporaryDirectory(prefix="bench-", dir=".") as folder:
        image, disk = pathlib.Path(folder, "image"), pathlib.Path(folder, "disk")
        with open(image, "wb") as file:
            file.truncate(DISK_BYTES)
        disk.mkdir()
        subprocess.run(["mkfs.ext4", "-q", "-m", "0", "-T", "largefile", image], check=True)
        subprocess.run(["mount", "-o", "loop", image, disk], check=True)
        try:
            yield disk
        finally:
            subprocess.run(["umount", disk], check=True)


def leave_free(disk, free_bytes):
    with open(disk / "ballast", "wb") as ballast:
        os.fsync(ballast)  # ext4 frees the old blocks with its next commit
        state = os.statvfs(disk)
        os.posix_fallocate(ballast.fileno(), 0, state.f_bavail * state.f_frsize - free_bytes)
        os.fsync(ballast)


def create_database(node):
    for sql in SCHEMA + ["INSERT INTO old VALUES(zeroblob(10000000))"] * (DATABASE_MB // 10):
        response = node.execute([sql])
        if "error" in str(response):
            sys.exit(f"{sql}: {response}")


def rate_at(percent, node, disks, workload, seconds):
    # Otherwise the index would grow from one round to the next.
    node.execute(["DELETE FROM t"])
    size = node.value("SELECT page_count * page_size FROM pragma_page_count, pragma_page_size")
    for disk in disks:
        leave_free(disk, size * (100 - percent) // percent)
    path, connections = workload
    return run(node, INSERT % path, connections, 1, seconds, drain="queue" in path)["rate"]


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("rqlited")
    parser.add_argument("--fill", default="50")
    parser.add_argument("--seconds", type=int, default=1)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--nodes", type=int, default=1)
    args = parser.parse_args()
    fills = [EMPTY_PERCENT, *map(int, args.fill.split(","))]
    if not all(EMPTY_PERCENT <= each < 100 for each in fills):
        parser.error(f"a fill must be from {EMPTY_PERCENT} to 99")
    if os.geteuid() != 0:
        parser.error("it takes root to mount a file system")
    with contextlib.ExitStack() as at_end:
        disks = [at_end.enter_context(own_disk()) for _ in range(args.nodes)]
        nodes = []
        for disk in disks:
            nodes.append(Node(args.rqlited, disk / "node", nodes[0] if nodes else None))
            at_end.callback(nodes[-1].kill)
        create_database(nodes[0])
        for node in nodes:
            node.snapshot()
        os.sync()
        for name, workload in WORKLOADS.items():
            empty, *others = zip(*([rate_at(each, nodes[0], disks, workload, args.seconds) for each in fills]
                                   for _ in range(args.rounds)))
            for percent, rates in zip(fills[1:], others):
                ratio = statistics.median(rate / limit for rate, limit in zip(rates, empty))
                print(f"{name:24} {percent} % full {statistics.median(rates):8.0f}/s  {ratio:.2f} of the "
                      f"rate at {EMPTY_PERCENT} % ({statistics.median(empty):.0f}/s)", flush=True)


if __name__ == "__main__":
    main()
