#!/usr/bin/env python3
"""Sends a device's readings to a cluster, and keeps each in a file until a node has accepted it.
As a program, it reads one JSON object from each line of its input, and ends when all are accepted."""

import argparse
import json
import logging
import os
import random
import secrets
import sqlite3
import sys
import threading
import time
from collections.abc import Mapping
from contextlib import closing
from http.client import HTTPConnection, HTTPException, HTTPSConnection
from pathlib import Path
from urllib.parse import urlsplit

ROWS_PER_REQUEST = 1000


class Sender:
    def __init__(self, nodes: list[str], token: Path, buffer: Path) -> None:
        self.nodes = random.sample(nodes, len(nodes))  # spreads the fleet over the nodes
        self.token = token
        self.buffer = sqlite3.connect(buffer, timeout=86400)  # a burst of readings keeps it locked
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

    def has_unsent(self) -> bool:
        return bool(self.buffer.execute("SELECT 1 FROM unsent LIMIT 1").fetchall())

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


def keep_sending(nodes: list[str], token: Path, buffer: Path) -> None:
    """Runs on its own thread, so that readings reach the file while a node does not respond."""
    try:
        sender = Sender(nodes, token, buffer)
        while True:
            # After an outage, the devices must not all return at once.
            time.sleep(0.2 if sender.flush() else random.uniform(1, 5))
    except Exception:
        logging.exception("cannot send any more")
        os._exit(1)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--token", type=Path, required=True, help="the file with the device's token")
    parser.add_argument("--buffer", type=Path, required=True, help="the file for unsent readings")
    parser.add_argument("nodes", nargs="+", metavar="URL", help="such as https://db1.example.com:4001")
    options = parser.parse_args()
    settings = options.nodes, options.token, options.buffer
    sender = Sender(*settings)
    threading.Thread(target=keep_sending, args=settings, daemon=True).start()
    is_complete = buffer_input(sender)
    while sender.has_unsent():
        time.sleep(0.2)
    return 0 if is_complete else 1


if __name__ == "__main__":
    sys.exit(main())
