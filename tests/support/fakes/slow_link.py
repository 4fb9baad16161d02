"""A slow way to a port: all connections over it share so many bytes a second, each way."""

import socket
import threading
import time

CHUNK = 16 << 10


class Pace:
    """Whoever has bytes to pass on waits for their turn."""

    def __init__(self):
        self.bytes_per_second = None  # as fast as it goes
        self.latency = 0.0  # seconds
        self._lock = threading.Lock()
        self._next = 0.0

    def keep(self, size):
        if self.latency:
            time.sleep(self.latency)
        if self.bytes_per_second is None:
            return
        with self._lock:
            now = time.monotonic()
            due = max(now, self._next)
            self._next = due + size / self.bytes_per_second
        time.sleep(due - now)


class SlowLink:
    """Listens on a port of its own, `address`, and leads to `port`."""

    def __init__(self, port):
        self._port = port
        self._paces = Pace(), Pace()
        self._listener = socket.create_server(("127.0.0.1", 0))
        self.address = f"127.0.0.1:{self._listener.getsockname()[1]}"
        threading.Thread(target=self._accept, daemon=True).start()

    def slow_down(self, bytes_per_second):
        for pace in self._paces:
            pace.bytes_per_second = bytes_per_second

    def delay(self, seconds):
        for pace in self._paces:
            pace.latency = seconds

    def close(self):
        self._listener.close()

    def _accept(self):
        while True:
            try:
                client, _ = self._listener.accept()
            except OSError:
                return
            try:
                server = socket.create_connection(("127.0.0.1", self._port))
            except OSError:
                client.close()
                continue
            for way, pace in zip(((client, server), (server, client)), self._paces):
                threading.Thread(target=self._pass_on, args=(*way, pace), daemon=True).start()

    @staticmethod
    def _pass_on(source, target, pace):
        # Little waits in between: that of a real network would be its delay.
        for each in (source, target):
            each.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        try:
            while chunk := source.recv(CHUNK):
                pace.keep(len(chunk))
                target.sendall(chunk)
        except OSError:
            pass
        for each in (source, target):
            try:
                each.shutdown(socket.SHUT_RDWR)
            except OSError:
                pass
