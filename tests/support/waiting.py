"""Shows that a request ends at its own timeout, without a limit on the time that it takes."""

import select
import time
from contextlib import contextmanager


@contextmanager
def overtaking(node, path):
    """Sends a GET that waits for the default timeout, and checks that it still waits after the block. A
    request in the block that also waited for the default would end after it."""
    with node.connect() as connection:
        connection.sendall(f"GET {path} HTTP/1.1\r\nHost: test\r\n\r\n".encode())
        yield
        poll = select.poll()
        poll.register(connection, select.POLLIN)
        assert not poll.poll(0), f"{path} ended first: {connection.recv(1000)}"


def overtaking_queued_write(node, number):
    """The same with a wait for a queued write that cannot be applied meanwhile."""
    return overtaking(node, f"/db/queue?wait&sequence_number={number}")


def never(condition, within=3.0):
    """It does not come to hold."""
    until = time.monotonic() + within
    while time.monotonic() < until:
        assert not condition()
        time.sleep(0.02)
