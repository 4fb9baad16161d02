"""A client for Hrana over WebSocket, with just enough of RFC 6455 to send what libraries would not."""

import itertools
import json
import struct

from protocols.streams import decoded, statement

TEXT, BINARY, CLOSE, PING, PONG = 1, 2, 8, 9, 10
HANDSHAKE = {"Connection": "Upgrade", "Upgrade": "websocket", "Sec-WebSocket-Version": "13",
             "Sec-WebSocket-Key": "dGhlIHNhbXBsZSBub25jZQ==", "Sec-WebSocket-Protocol": "hrana2, hrana3"}


def frame_head(size, kind=TEXT, is_last=True):
    """With a mask of zeros, so the content stays as it is."""
    length = (bytes([0x80 | size]) if size < 126 else struct.pack("!BH", 0xFE, size) if size < 1 << 16
              else struct.pack("!BQ", 0xFF, size))
    return bytes([kind | is_last << 7]) + length + bytes(4)


class HranaSocket:
    def __init__(self, node, path="/", connection=None, headers=None):
        self.connection = connection or node.connect()
        self.input = self.connection.makefile("rb")
        self._ids = itertools.count()
        fields = "".join(f"{name}: {value}\r\n" for name, value in (HANDSHAKE | (headers or {})).items())
        self.connection.sendall(f"GET {path} HTTP/1.1\r\nHost: {node.address}\r\n{fields}\r\n".encode())
        self.head = b"".join(iter(self.input.readline, b"\r\n")).decode()
        assert self.head.startswith("HTTP/1.1 101"), self.head

    def disconnect(self):
        self.input.close()
        self.connection.close()

    def send_frame(self, content, kind=TEXT, is_last=True):
        self.connection.sendall(frame_head(len(content), kind, is_last) + content)

    def receive_frame(self):
        first, size = self.input.read(2)
        if size >= 126:
            size = int.from_bytes(self.input.read(2 if size == 126 else 8), "big")
        return first & 15, self.input.read(size)

    def receive(self):
        kind, content = self.receive_frame()
        assert kind == TEXT, content
        return json.loads(content)

    def close_code(self):
        kind, content = self.receive_frame()
        assert kind == CLOSE, content
        return int.from_bytes(content[:2], "big")

    def hello(self, token=None):
        self.send_frame(json.dumps({"type": "hello", "jwt": token}).encode())
        return self.receive()["type"]

    def start(self, token=None):
        """Says hello, and opens stream 0."""
        assert self.hello(token) == "hello_ok"
        self.must("open_stream", stream_id=0)
        return self

    def send(self, kind, **fields):
        self.send_frame(json.dumps({"type": "request", "request_id": next(self._ids),
                                    "request": {"type": kind, **fields}}).encode())

    def ask(self, kind, **fields):
        self.send(kind, **fields)
        return self.receive()

    def must(self, kind, **fields):
        message = self.ask(kind, **fields)
        assert message["type"] == "response_ok" and message["response"]["type"] == kind, message
        return message["response"]

    def rows(self, sql, *arguments, stream=0):
        result = self.must("execute", stream_id=stream, stmt=statement(sql, *arguments))["result"]
        return [[decoded(value) for value in row] for row in result["rows"]]

    def code(self, sql):
        return self.ask("execute", stream_id=0, stmt=statement(sql))["error"]["code"]
