"""A way to a storage on which some uploads hang, and arrive late."""

import socket
import threading
import time
from contextlib import suppress


class StallingLink:
    """Listens on `address`, and leads to `port`. `delay()` returns the seconds for which an upload hangs."""

    def __init__(self, port, delay):
        self.stalls = 0
        self._port = port
        self._delay = delay
        self._listener = socket.create_server(("127.0.0.1", 0))
        self.address = f"127.0.0.1:{self._listener.getsockname()[1]}"
        threading.Thread(target=self._accept, daemon=True).start()

    def close(self):
        self._listener.close()

    def _accept(self):
        with suppress(OSError):
            while True:
                client, _ = self._listener.accept()
                threading.Thread(target=self._serve, args=(client,), daemon=True).start()

    def _serve(self, client):
        with suppress(OSError), client, socket.create_connection(("127.0.0.1", self._port)) as server:
            for each in client, server:
                each.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            responses = threading.Thread(target=self._pass_on, args=(server, client), daemon=True)
            responses.start()
            self._pass_on(client, server)
            responses.join(1)  # a server drops the request of a client that is gone
            server.shutdown(socket.SHUT_RDWR)

    def _pass_on(self, source, target):
        with suppress(OSError):
            while chunk := source.recv(1 << 16):
                if chunk.startswith(b"PUT /") and (seconds := self._delay()):
                    self.stalls += 1
                    time.sleep(seconds)
                target.sendall(chunk)
