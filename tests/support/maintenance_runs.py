"""Counts the runs of automatic maintenance."""

from node import eventually
from protocols.exposition import parse


def count(client, what, task):
    metrics = parse(client.send("GET", "/metrics").text)
    return metrics[f"rqlite_maintenance_{what}_total"].value(task=task)


def await_runs(node, task, runs=1):
    eventually(lambda: count(node.client, "runs", task) >= runs)
