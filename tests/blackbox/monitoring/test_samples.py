"""/metrics/samples and /metrics/metadata. A clean stop takes a sample, so no test waits for the interval."""

import pytest

from members import TABLE
from node import eventually


def samples(node, query=""):
    return node.client.send("GET", "/metrics/samples" + query)


def first_sample(node):
    return eventually(lambda: samples(node).json["values"])[0]


def test_sample_has_counters_raft_files_and_the_queue(start_node):
    node = start_node()
    node.client.must(TABLE)
    node.client.rows("SELECT 1")
    node.client.send("POST", "/db/rows/ghosts?wait", {"v": 1})
    node.restart()
    window = eventually(lambda: len((reply := samples(node)).json["values"]) >= 3 and reply)
    assert window.headers["Cache-Control"] == "no-store"
    assert window.json["collection_interval"] == "10s" and window.json["cdc_enabled"] is False
    [*_, before] = [each["values"] for each in window.json["values"] if each["values"]["http"]["queries"]]
    assert before["raft"]["role"] == "Leader" and before["store.files"]["dir_size"] > 0
    assert before["queue.metrics"]["rqlite_queue_failed_requests_total"] == 1
    assert before["runtime"]["process_resident_memory_bytes"] > 0
    assert window.json["values"][-1]["values"]["http"]["queries"] == 0, "counters begin again"


def test_each_value_is_described(trio):
    leader = trio.leader()
    about = leader.client.send("GET", "/metrics/metadata").json
    for section, values in first_sample(leader)["values"].items():
        for name in values:
            assert about[section][name]["type"] in ("counter", "gauge", "info")
            assert about[section][name]["description"]
    assert sum(name.startswith("rqlite_peer_lag_entries") for name in about["metrics"]) == 2


def test_parameters_select_samples_and_sections(shared):
    first = first_sample(shared)
    assert samples(shared, "?at=" + first["timestamp"]).json["values"] == [first]
    assert first not in samples(shared, "?since=" + first["timestamp"]).json["values"]
    assert list(samples(shared, "?key=raft,http").json["values"][0]["values"]) == ["http", "raft"]


@pytest.mark.parametrize("query, status, error", [
    ("at=2020-01-01T00:00:00Z", 404, "no retained sample at or before the requested time"),
    ("at=5m", 400, "at must be an RFC3339 timestamp"), ("since=", 400, "since must be an RFC3339 timestamp"),
    ("at=2020-01-01T00:00:00Z&since=2020-01-01T00:00:00Z", 400, "at and since are mutually exclusive")])
def test_wrong_time_is_named(shared, query, status, error):
    reply = samples(shared, "?" + query)
    assert (reply.status, reply.text.strip()) == (status, error)


def test_samples_are_on_disk_only_while_the_node_is_stopped(start_node):
    node = start_node()
    first = first_sample(node)
    node.stop()
    file = node.data / "metrics-samples"
    file.write_bytes(file.read_bytes()[:-100])
    node.start()
    assert first_sample(node) == first and not file.exists()


def test_queue_state_has_the_samples_of_every_node(trio):
    for node in trio:
        first_sample(node)
    own = trio[0].client.send("GET", "/db/queue?all&samples").json
    for state in (own, *own["other_nodes"].values()):
        assert list(state["samples"]["values"][0]["values"]) == ["queue.metrics"]
    assert "samples" not in trio[0].client.send("GET", "/db/queue?all").text
