"""Compares the members."""

NOTHING = {"differing": {}, "disputed": [], "damaged": {}, "left_out": []}


def scrub(node):
    reply = node.client.send("POST", "/scrub?wait")
    assert reply.status == 200, reply.text
    return reply.json
