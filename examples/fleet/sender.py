#!/usr/bin/env python3
"""Sends a device's readings to a cluster, and keeps each in a file until a node has accepted it.
As a program, it reads one JSON object from each line of its input, and ends when all are accepted."""

import argparse
import json
import logging
import random
import secrets
import signal
import sqlite3
import sys
import time
from collections.abc import Mapping
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import closing
from functools import partial
from http.client import HTTPConnection, HTTPException, HTTPSConnection
from pathlib import Path
from urllib.parse import urlsplit

ROWS_PER_REQUEST = 1000


class Sender:
    def __init__(self, nodes: list[str], token: Path, buffer: Path) -> None:
        self.nodes = random.sample(nodes, len(nodes))  # spreads the fleet over the nodes
        self.token = token
        self.buffer = sqlite3.connect(buffer)
        # Several runs may share the file. If positions were reused, one could delete another's new reading.
        self.buffer.execute(
            "CREATE TABLE IF NOT EXISTS unsent(position INTEGER PRIMARY KEY AUTOINCREMENT, reading TEXT)")

    def add(self, *readings: Mapping[str, object]) -> None:
        """Gives each reading its id. The id is random, because a counter may restart like a clock."""
        rows = [[json.dumps({"id": secrets.randbits(53), **each})] for each in readings]
        with self.buffer:
            self.buffer.executemany("INSERT INTO unsent(reading) VALUES (?)", rows)

    def flush(self) -> bool:
        """Sends the buffer, oldest first. Returns False if readings remain: call it again later."""
        oldest = "SELECT position, reading FROM unsent ORDER BY position LIMIT ?"
        while rows := self.buffer.execute(oldest, [ROWS_PER_REQUEST]).fetchall():
            if not self.send("\n".join(reading for _, reading in rows)):
                return False
            with self.buffer:
                self.buffer.execute("DELETE FROM unsent WHERE position <= ?", [rows[-1][0]])
        return True

    def send(self, body: str) -> bool:
        """Tries each node once. A failed attempt may have been stored, but the trigger drops repeats."""
        for _ in range(len(self.nodes)):
            try:
                self.post(self.nodes[0], body)
                return True
            except (OSError, HTTPException) as error:
                logging.warning("%s: %s", self.nodes[0], error)
                self.nodes.append(self.nodes.pop(0))
        return False

    def post(self, node: str, body: str) -> None:
        url = urlsplit(node)
        connect = HTTPSConnection if url.scheme == "https" else HTTPConnection
        # Read for each request, so that a new token needs no restart.
        headers = {"Authorization": f"Bearer {self.token.read_text().strip()}"}
        with closing(connect(url.netloc, timeout=40)) as connection:
            connection.request("POST", f"{url.path.rstrip('/')}/db/rows/my_readings", body, headers)
            response = connection.getresponse()
            text = response.read(1000).decode(errors="replace").strip()
        # A network's sign-in page has status 200 too, but only a node numbers what it has accepted.
        if response.status != 200 or not response.getheader("X-Rqlite-Sequence-Number"):
            raise HTTPException(f"not accepted: status {response.status} {text}")


def buffer_input(sender: Sender) -> bool:
    """Returns False if it had to skip a line."""
    is_complete = True
    for line in filter(bytes.strip, sys.stdin.buffer):
        try:
            sender.add(json.loads(line))
        except (TypeError, ValueError):
            logging.error("not a JSON object: %r", line)
            is_complete = False
    return is_complete


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--token", type=Path, required=True, help="the file with the device's token")
    parser.add_argument("--buffer", type=Path, required=True, help="the file for unsent readings")
    parser.add_argument("nodes", nargs="+", metavar="URL", help="such as https://db1.example.com:4001")
    options = parser.parse_args()
    signal.signal(signal.SIGINT, signal.SIG_DFL)  # Ctrl-C ends both threads
    new_sender = partial(Sender, options.nodes, options.token, options.buffer)
    sender = new_sender()
    # On another thread, so that readings reach the file while a node does not respond.
    reading = ThreadPoolExecutor().submit(lambda: buffer_input(new_sender()))
    while True:
        is_last = reading.done()
        if not sender.flush():
            time.sleep(random.uniform(1, 5))  # after an outage, the devices must not all return at once
        elif is_last:
            return 0 if reading.result() else 1
        wait([reading], timeout=1)


if __name__ == "__main__":
    sys.exit(main())
