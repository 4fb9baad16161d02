"""Metrics that a node sends to an OpenTelemetry collector."""

import json
import subprocess

import pytest

from certificates import Authority
from go_module import ROOT, GoModule
from node import HOST, eventually, free_ports, is_free
from settings_check import check
from storages import in_environment

MODULE = GoModule(ROOT / "tests/unit/otlp/go", "otlp")


class Collector:
    """The receiver of a real one, which prints what arrives."""

    def __init__(self, home, *flags, port=None):
        self.port = port or free_ports(1)[0]
        self.endpoint = f"{HOST}:{self.port}"
        self._printed = home / f"exports-{self.port}"
        with open(self._printed, "wb") as to:
            self._process = subprocess.Popen(
                [MODULE.program("collector"), *map(str, flags), self.endpoint], stdout=to)
        eventually(lambda: not is_free(self.port))

    def exports(self):
        """Each as the attributes of its sender and its metrics by name."""
        whole_lines = self._printed.read_text().split("\n")[:-1]
        return [self._read(*json.loads(line)["resourceMetrics"]) for line in whole_lines]

    @staticmethod
    def _read(sent):
        [scope] = sent["scopeMetrics"]
        attributes = {each["key"]: each["value"]["stringValue"]
                      for each in sent["resource"]["attributes"]}
        return attributes, {metric["name"]: metric for metric in scope["metrics"]}

    def stop(self):
        self._process.kill()
        self._process.wait()


@pytest.fixture
def start_collector(home):
    started = []

    def start(*flags, **options):
        started.append(Collector(home, *flags, **options))
        return started[-1]

    yield start
    for collector in started:
        collector.stop()


def value(metric):
    [point] = metric.get("sum", metric.get("gauge"))["dataPoints"]
    return int(point["asInt"])


@pytest.mark.heavy
def test_a_collector_receives_all_counters(start_collector, start_node):
    collector = start_collector()
    node = start_node("-otlp-endpoint", collector.endpoint, "-otlp-insecure",
                      "-otlp-metrics-interval", "50ms", "-node-id", "one")
    node.client.must("CREATE TABLE t(n)")

    def counted():
        sender, metrics = (collector.exports() or [({}, {})])[-1]
        executions = metrics.get("rqlite.http.executions")
        return executions and value(executions) == 1 and (sender, metrics)

    sender, metrics = eventually(counted)
    eventually(lambda: len(collector.exports()) >= 5)
    assert "cannot send metrics" not in node.log()
    version = node.client.status("build.version")
    assert sender == {"service.name": "rqlite", "service.version": version,
                      "service.instance.id": "one"}
    parts = node.client.send("GET", "/debug/vars").json
    gauges = ("rqlite.raft.", "rqlite.store.files.", "rqlite.queue.state.")
    assert {name for name in metrics if not name.startswith(gauges)} == {
        f"rqlite.{part}.{key}" for part, counters in parts.items()
        if part not in ("cmdline", "memstats") for key in counters}
    executions = metrics["rqlite.http.executions"]["sum"]
    assert executions["isMonotonic"] and executions["aggregationTemporality"] == 2
    [point] = executions["dataPoints"]
    assert 0 < int(point["startTimeUnixNano"]) < int(point["timeUnixNano"])
    opening = metrics["rqlite.db.open_duration_ms"]
    assert opening["unit"] == "ms" and value(opening) > 0 and "gauge" in opening
    assert node.client.status("otlp_metrics").items() >= {
        "endpoint": collector.endpoint, "insecure": True, "interval": "50ms", "no_verify": False,
        "running": True, "export_errors": 0}.items()


@pytest.mark.quick
def test_stop_sends_last_counters_over_tls(start_collector, start_node, home):
    authority = Authority(home, "authority")
    server, client = authority.issue("server"), authority.issue("client")
    collector = start_collector("-cert", server.certificate, "-key", server.key,
                                "-client-ca", authority.certificate)
    node = start_node("-otlp-endpoint", collector.endpoint, "-otlp-ca-cert",
                      str(authority.certificate), "-otlp-cert", str(client.certificate),
                      "-otlp-key", str(client.key), "-otlp-interval", "1h")
    node.client.must("CREATE TABLE t(n)")
    assert node.stop() == 0
    [(_, metrics)] = collector.exports()
    assert value(metrics["rqlite.http.executions"]) == 1


def test_invalid_collector_certificate_is_refused_unless_configured(start_collector, start_node, home):
    server = Authority(home, "authority").issue("server")
    collector = start_collector("-cert", server.certificate, "-key", server.key)
    flags = "-otlp-endpoint", collector.endpoint, "-otlp-metrics-interval", "50ms"
    strict = start_node(*flags)
    eventually(lambda: f"cannot send metrics to {collector.endpoint}: SSL certificate" in strict.log())
    assert not collector.exports()
    lax = start_node(*flags, "-otlp-no-verify")
    eventually(lambda: len(collector.exports()) >= 3)
    assert "cannot send metrics" not in lax.log()


@pytest.mark.quick
def test_log_has_first_failure_and_recovery(start_collector, start_node):
    [port] = free_ports(1)
    node = start_node("-otlp-endpoint", f"{HOST}:{port}", "-otlp-insecure",
                      "-otlp-metrics-interval", "20ms")
    eventually(lambda: "Connection refused" in node.log())
    collector = start_collector(port=port)
    eventually(lambda: f"{collector.endpoint} receives metrics again" in node.log())
    assert node.log().count("cannot send metrics") == 1


def test_log_has_reason_for_refusal_by_collector(start_collector, start_node):
    collector = start_collector("-refuse", "no free space")
    node = start_node("-otlp-endpoint", collector.endpoint, "-otlp-insecure",
                      "-otlp-metrics-interval", "50ms")
    eventually(lambda: "it responded with gRPC status 14: no free space" in node.log())


@pytest.mark.heavy
def test_standard_variables_and_gauges_reach_the_collector(start_collector, make_node):
    collector = start_collector()
    node = make_node("-otlp-endpoint", collector.endpoint, "-otlp-insecure", "-otlp-metrics-interval", "50ms",
                     "-database", "shop")
    in_environment(node, OTEL_RESOURCE_ATTRIBUTES="k8s.io/zone = a%20b, service.name=other",
                   OTEL_EXPORTER_OTLP_HEADERS="x-key=secret").start()
    eventually(lambda: node.client.status("otlp_metrics.exports") >= 2)
    sender, metrics = collector.exports()[-1]
    assert sender["k8s.io/zone"] == "a b"
    assert (sender["service.name"], sender["service.namespace"]) == ("rqlite", "shop")
    for name in "raft.commit_index", "store.files.database_size", "queue.state.depth":
        assert "gauge" in metrics[f"rqlite.{name}"]
    collector.stop()
    eventually(lambda: node.client.status("otlp_metrics.export_errors"))
    assert {"last_success", "last_error", "last_error_time"} <= set(node.client.status("otlp_metrics"))


def test_malformed_variable_is_named_but_not_quoted():
    [error] = check("-otlp-endpoint", "collector:4317", OTEL_EXPORTER_OTLP_HEADERS="secret")
    assert "OTEL_EXPORTER_OTLP_HEADERS" in error and "secret" not in error
