#!/usr/bin/env python3
"""Sends a device's readings to a cluster, and keeps each in a file until a node has accepted it.
As a program, it reads one JSON object from each line of its input, and ends when all are accepted."""

import argparse
import itertools
import json
import logging
import os
import random
import sys
import threading
import time
from collections.abc import Mapping
from pathlib import Path

try:
    from rqlitepp import Buffer, BufferFull, Client, Error
except ModuleNotFoundError:
    sys.exit("sender.py needs the package rqlitepp: run 'pip install clients/python' in a clone of rqlite++, "
             "or copy the folder clients/python/rqlitepp next to sender.py.")

BUFFER_BYTES = 256 << 20


class Sender:
    def __init__(self, nodes: list[str], token: Path, buffer: Path, buffer_bytes: int = BUFFER_BYTES) -> None:
        # The random order spreads the fleet over the nodes. The client reads the token for each request,
        # so that a new one needs no restart. Each attempt gets a third of the timeout.
        self.client = Client(random.sample(nodes, len(nodes)), token=lambda: token.read_text(), timeout=120)
        # Readings bring their own time, so their order does not matter, and the nodes commit them in bulk.
        self.buffer = Buffer(buffer, self.client, "my_readings", bytes_max=buffer_bytes, wait=False,
                             check_table=False)  # schema.sql drops repeats

    def add(self, *readings: Mapping[str, object]) -> None:
        """Gives each reading the id by which the trigger drops repeats. Raises BufferFull."""
        self.buffer.add(*readings)

    def flush(self) -> bool:
        """Sends the buffer, oldest first. Returns False if readings remain: call it again later."""
        try:
            self.buffer.flush()
        except (Error, OSError) as error:  # OSError: the token's file may be missing
            logging.warning("%s", error)
            return not self.has_unsent()
        return True

    def has_unsent(self) -> bool:
        return self.buffer.has_unsent()


def add_when_there_is_space(sender: Sender, reading: Mapping[str, object]) -> None:
    """Meanwhile the sender reads no input, so the program that feeds it decides what to drop."""
    for attempt in itertools.count():
        try:
            return sender.add(reading)
        except BufferFull as error:
            if attempt == 0:
                logging.warning("%s, so the input waits", error)
            time.sleep(1)


def buffer_input(sender: Sender) -> bool:
    """Returns False if it had to skip a line."""
    is_complete = True
    for line in filter(bytes.strip, sys.stdin.buffer):
        try:
            add_when_there_is_space(sender, json.loads(line))
        except (TypeError, ValueError) as error:
            logging.error("not a JSON object that fits into the buffer: %r: %s", line[:200], error)
            is_complete = False
    return is_complete


def keep_sending(sender: Sender) -> None:
    """Runs on its own thread, so that readings reach the file while a node does not respond."""
    try:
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
    parser.add_argument("--buffer-bytes", type=int, default=BUFFER_BYTES, metavar="BYTES",
                        help="the size of that file at which the input waits (default: 256 MiB)")
    parser.add_argument("nodes", nargs="+", metavar="URL", help="such as https://db1.example.com:4001")
    options = parser.parse_args()
    sender = Sender(options.nodes, options.token, options.buffer, options.buffer_bytes)
    threading.Thread(target=keep_sending, args=[sender], daemon=True).start()
    is_complete = buffer_input(sender)
    while sender.has_unsent():
        time.sleep(0.2)
    return 0 if is_complete else 1


if __name__ == "__main__":
    sys.exit(main())
