"""HTTP requests as bytes on a socket."""

import re
import socket

MEBI = 1 << 20


def receive(connection):
    """All that comes until the server closes the connection, or falls silent for a while."""
    received = b""
    connection.settimeout(10)
    try:
        while part := connection.recv(65536):
            received += part
    except (ConnectionResetError, TimeoutError):
        pass
    return received


def exchange(node, request):
    """Sends these bytes, and no more, and returns all that comes back."""
    with node.connect() as connection:
        connection.sendall(request)
        connection.shutdown(socket.SHUT_WR)
        return receive(connection)


def statuses(received):
    return [int(status) for status in re.findall(rb"HTTP/1\.1 (\d+) ", received)]


def post(body, *headers, path="/db/execute"):
    lines = [f"POST {path} HTTP/1.1", "Host: a", f"Content-Length: {len(body)}", *headers]
    return "\r\n".join(lines).encode() + b"\r\n\r\n" + body
