"""The metrics and counters of a member."""

from protocols.exposition import parse


def counts(node, name):
    return node.client.send("GET", f"/debug/vars?key={name}").json[name]


def metrics(node):
    reply = node.client.send("GET", "/metrics")
    assert reply.status == 200
    return parse(reply.text)


def value(of, name, **labels):
    return metrics(of)[name].value(**labels)
