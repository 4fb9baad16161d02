"""A proxy in front of a node. Each POST meets the next of its faults, and then `otherwise`.

A fault is a function that gets the exchange, and decides what the node and the client see of it.
"""

import json
import socket
import threading
from contextlib import closing, suppress

from client import Reply
from fakes.http_service import HttpService, QuietHandler

FROM_NODE = {"X-Rqlite-Version": "1"}


def passes(exchange):
    exchange.respond(exchange.forward())


def loses_response(exchange):
    exchange.forward()


def loses_request(_):
    """The proxy closes the connection."""


def cuts_response(exchange):
    reply = exchange.forward()
    exchange.respond(reply, length=len(reply.body) + 1)
    exchange.close_connection = True


def is_silent(exchange):
    """The node gets the request, and the client gives up."""
    exchange.forward()
    exchange.rfile.read()


def responds(status, body="", headers={}, forwards=False):
    def fault(exchange):
        if forwards:
            exchange.forward()
        text = body if isinstance(body, str) else json.dumps(body)
        exchange.respond(Reply(status, headers, text.encode()))

    return fault


class FaultyProxy(HttpService):
    def __init__(self, node, *faults):
        self.faults, self.otherwise, self.is_down = list(faults), passes, False
        self.posts = []  # the headers and the body of each
        proxy = self

        class Exchange(QuietHandler):
            body = None

            def setup(self):
                super().setup()
                self.connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)

            def do_GET(self):
                self.body = None
                self.meet(passes)

            def do_POST(self):
                self.body = self.rfile.read(int(self.headers["Content-Length"]))
                proxy.posts.append((self.headers, self.body))
                self.meet(proxy.faults.pop(0) if proxy.faults else proxy.otherwise)

            def meet(self, fault):
                self.close_connection = True  # unless it responds
                with suppress(OSError):  # the node may be down, or the client gone
                    if not proxy.is_down:
                        fault(self)

            def forward(self):
                with closing(node.new_client()) as client:
                    return client.send(self.command, self.path, self.body, dict(self.headers))

            def respond(self, reply, length=None):
                self.send_response_only(reply.status)
                for name, value in {**reply.headers, "Content-Length": length or len(reply.body)}.items():
                    if name != "Transfer-Encoding":
                        self.send_header(name, value)
                self.end_headers()
                self.wfile.write(reply.body)
                self.close_connection = False

        super().__init__(Exchange)

    def close(self):
        """The server takes half a second to notice, which each of a hundred tests would wait."""
        threading.Thread(target=super().close, daemon=True).start()
