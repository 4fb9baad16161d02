"""HTTP servers that a test needs beside the nodes: storages, receivers of changes."""

import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from node import HOST


class QuietHandler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def log_message(self, *_):
        pass


class HttpService:
    """Serves on `port`, or on a free one, until close()."""

    def __init__(self, handler, host=HOST, tls=None, port=0):
        self._server = ThreadingHTTPServer((host, port), handler)
        self._server.daemon_threads = True
        if tls is not None:
            self._server.socket = tls.wrap_socket(self._server.socket, server_side=True)
        self.port = self._server.server_port
        self.address = f"{host}:{self.port}"
        threading.Thread(target=self._server.serve_forever, daemon=True).start()

    def close(self):
        self._server.shutdown()
        self._server.server_close()
