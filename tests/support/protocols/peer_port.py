"""Requests to the inter-node port."""

import http.client


def ask(node, method, path, body=None, headers=None, tls=None):
    """The status and the body of what the port answers."""
    kind = http.client.HTTPSConnection if tls else http.client.HTTPConnection
    peer = kind(node.host, node.raft_port, timeout=20, **({"context": tls} if tls else {}))
    try:
        peer.request(method, path, body, headers or {})
        reply = peer.getresponse()
        return reply.status, reply.read()
    finally:
        peer.close()
