"""Reads /metrics through a client."""

from protocols.exposition import parse


def metrics(client):
    reply = client.send("GET", "/metrics")
    assert reply.status == 200
    return parse(reply.text)


def value(client, name, **labels):
    return metrics(client)[name].value(**labels)
