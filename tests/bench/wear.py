"""The bytes that reach the disk under a light, steady load of queued rows: what wears out flash storage.

Usage: wear.py RQLITED [--table devices|by-time|log] [--rows 100] [--seconds 600] [--page-size N]
               [--flags=FLAGS]
The table has a million rows at first. The node gets an ext4 file system on a loop device, whose counter
includes the journal. To mount it takes root. Other load on the machine does not change the result."""
import argparse
import os
import random
import sqlite3
import subprocess
import time
import urllib.request

from bench import Node
from half_full import own_disk

READING = "'sensor-' || (abs(random()) % 1000), {time}, 21.5"
# name: (schema, the values of a row)
TABLES = {
    "devices": (["CREATE TABLE t(device TEXT, time INTEGER, celsius REAL, PRIMARY KEY(device, time))"],
                READING),
    "by-time": (["CREATE TABLE t(device TEXT, time INTEGER, celsius REAL, PRIMARY KEY(time, device))"],
                READING),
    "log": (["CREATE TABLE t(at INTEGER, level TEXT, message TEXT)", "CREATE INDEX t_at ON t(at)"],
            f"{{time}}, 'info', '{'x' * 80}'"),
}
WRITE_BACK_EVERY = 30  # seconds, as Linux does by default


def written_bytes(disk):
    subprocess.run(["sync", "-f", disk], check=True)
    device = os.stat(disk).st_dev
    with open(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat") as file:
        return int(file.read().split()[6]) * 512


def load_empty_database(node, page_size):
    database = sqlite3.connect(":memory:")
    database.executescript(f"PRAGMA page_size = {page_size}; CREATE TABLE unused(x)")
    urllib.request.urlopen(urllib.request.Request(
        f"http://127.0.0.1:{node.port}/db/load", database.serialize(),
        {"Content-Type": "application/octet-stream"})).read()


def prepare(node, schema, values):
    fill = ("WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 1000000) "
            "INSERT INTO t SELECT {} FROM n")
    for sql in *schema, fill.format(values.format(time="i")):
        response = node.execute([sql])
        assert "error" not in str(response), response
    # The spool and the log allocate their files only once.
    for _ in range(200):
        node.execute([["DELETE FROM t WHERE 0 AND ?", "x" * 500_000]], "?queue&wait")
    node.snapshot()
    time.sleep(15)


def measure(node, disk, insert, args):
    count = int(args.rows * args.seconds)
    before = written_bytes(disk)
    began = written_back = time.monotonic()
    for number in range(count):
        time.sleep(max(0, began + (number + random.random()) / args.rows - time.monotonic()))
        node.execute([[insert, time.time_ns() // 1000]], "?queue")
        if time.monotonic() >= written_back + WRITE_BACK_EVERY:
            written_back = time.monotonic()
            written_bytes(disk)
    time.sleep(max(0, began + args.seconds - time.monotonic()))
    if count:
        node.drain_queue()
        node.snapshot()
    written = written_bytes(disk) - before
    assert node.count() == 1_000_000 + count
    return written / (time.monotonic() - began)


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("rqlited")
    parser.add_argument("--table", choices=TABLES, default="devices")
    parser.add_argument("--rows", type=float, default=100, help="in a second")
    parser.add_argument("--seconds", type=int, default=600)
    parser.add_argument("--page-size", type=int, default=4096)
    parser.add_argument("--flags", default="")
    args = parser.parse_args()
    schema, values = TABLES[args.table]
    with own_disk() as disk:
        node = Node(args.rqlited, str(disk / "node"), flags=args.flags.split())
        try:
            load_empty_database(node, args.page_size)
            prepare(node, schema, values)
            rate = measure(node, disk, f"INSERT INTO t VALUES({values.format(time='?')})", args)
        finally:
            node.kill()
    print(f"{args.table}, {args.rows:g} rows a second, pages of {args.page_size} bytes {args.flags}".strip() +
          f": {rate * 86400 / 1e9:.1f} GB a day")


if __name__ == "__main__":
    main()
