"""Clients that keep a reader busy."""

import contextlib
import socket


class SlowReader:
    """Asks for something large and takes little of it."""

    def __init__(self, node, path):
        self.socket = socket.socket()
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        self.socket.connect(("127.0.0.1", node.port))
        self.socket.sendall(
            f"GET {path} HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n".encode())
        assert self.socket.recv(12) == b"HTTP/1.1 200"

    def rest(self):
        """All that comes, whether or not it ends as it should."""
        parts = []
        with contextlib.suppress(ConnectionResetError):
            while part := self.socket.recv(1 << 20):
                parts.append(part)
        return b"".join(parts)


READERS = "store.sqlite3.conn_pool_stats.ro.in_use"
