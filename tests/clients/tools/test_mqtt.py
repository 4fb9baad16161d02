"""Mosquitto and Telegraf store every event once, with the configuration of their guide."""

import getpass
import json
import os
import shutil
import subprocess

import pytest

from nodes import HOST, ROOT, a_node, eventually, free_ports
from recipes import TELEGRAF, blocks, replaced

MQTT_INPUT, BROKER_SETTINGS, PUBLISH = blocks("MQTT")
ENVIRONMENT = os.environ | {"no_proxy": "*"}
# Debian puts the broker where only root's PATH leads.
MOSQUITTO = shutil.which("mosquitto", path=os.environ["PATH"] + ":/usr/sbin")
needs_mosquitto = pytest.mark.skipif(not (MOSQUITTO and shutil.which("mosquitto_pub")),
                                     reason="it needs Debian's mosquitto and mosquitto-clients")


@pytest.fixture
def node():
    with a_node() as node:
        node.client.must(TELEGRAF.schema)
        yield node


@pytest.fixture
def launch(tmp_path):
    """Starts a program, and returns it when it has printed `ready`. `log` is the file of its output."""
    processes = []

    def launch(*command, ready):
        log = tmp_path / f"log{len(processes)}"
        with open(log, "w") as output:
            process = subprocess.Popen(command, stdout=output, stderr=output, cwd=tmp_path, env=ENVIRONMENT)
        process.log = log
        processes.append(process)
        eventually(lambda: ready in log.read_text() or process.poll() is not None, within=60)
        assert process.poll() is None
        return process

    yield launch
    for process in processes:
        process.kill()
        process.wait()
        print(process.log.read_text()[-3000:])


@pytest.fixture
def start_telegraf(launch, node, tmp_path):
    def start(source, ready):
        output = replaced(TELEGRAF.output, {"localhost:4001": node.address})
        (tmp_path / "telegraf.conf").write_text('[agent]\nflush_interval = "1s"\n' + source + output)
        return launch(ROOT / "build/clients/mqtt/telegraf", "--config", "telegraf.conf", ready=ready)

    return start


class Bridge:
    """Mosquitto, and a Telegraf that has subscribed."""

    def __init__(self, launch, start_telegraf, folder):
        [self.port] = free_ports(1)
        (folder / "mosquitto.conf").write_text(
            f"listener {self.port} {HOST}\nallow_anonymous true\nuser {getpass.getuser()}\n"
            f"log_type information\nlog_type error\nlog_type notice\nlog_type subscribe\n{BROKER_SETTINGS}")
        broker = launch(MOSQUITTO, "-c", "mosquitto.conf", ready=" running")
        source = replaced(MQTT_INPUT, {"localhost:1883": f"{HOST}:{self.port}"})
        self.start_telegraf = lambda: start_telegraf(source, ready="Connected")
        self.telegraf = self.start_telegraf()
        eventually(lambda: "sensors/#" in broker.log.read_text())

    def publish(self, numbers):
        """Returns when the broker has acknowledged an event for each number."""
        lines = "".join(json.dumps({"number": each}) + "\n" for each in numbers)
        subprocess.run(f"mosquitto_pub -h {HOST} -p {self.port} -q 1 -t sensors/a -l".split(),
                       input=lines, text=True, check=True, timeout=60)

    def await_refusal(self):
        """Until Telegraf has failed to reach the node."""
        eventually(lambda: "connection refused" in self.telegraf.log.read_text(), within=60)


@pytest.fixture
def bridge(launch, start_telegraf, tmp_path):
    return Bridge(launch, start_telegraf, tmp_path)


def run(command):
    subprocess.run(["sh", "-ec", command], env=ENVIRONMENT, check=True, timeout=60)


def await_rows(node, query):
    return eventually(lambda: node.client.rows(query), within=60)


def stored_numbers(node, count):
    """All stored events, once there are `count` different ones."""
    await_rows(node, f"SELECT count(DISTINCT fields) AS n FROM metrics HAVING n >= {count}")
    assert node.client.queue_report()["dead_letters"] == 0
    return node.client.column("SELECT fields ->> 'number' FROM metrics ORDER BY 1")


@needs_mosquitto
def test_published_message_becomes_a_row(node, bridge):
    run(replaced(PUBLISH, {"localhost": HOST, "1883": bridge.port}))
    assert await_rows(node, "SELECT name, tags ->> 'topic', fields ->> 'celsius' FROM metrics") == [
        ["mqtt_consumer", "sensors/garage", 21.5]]


@needs_mosquitto
def test_events_wait_while_the_node_is_down(node, bridge):
    bridge.publish(range(1000))
    await_rows(node, "SELECT 1 FROM metrics")
    node.kill()
    bridge.publish(range(1000, 4000))
    bridge.await_refusal()
    node.start()
    assert stored_numbers(node, 4000) == list(range(4000))


@needs_mosquitto
def test_broker_keeps_what_a_killed_telegraf_has_not_delivered(node, bridge):
    node.kill()
    bridge.publish(range(1000))
    bridge.await_refusal()
    bridge.telegraf.kill()
    bridge.telegraf.wait()
    bridge.publish(range(1000, 3000))
    node.start()
    bridge.start_telegraf()
    assert stored_numbers(node, 3000) == list(range(3000))


def test_line_of_influxdb_becomes_a_row(node, start_telegraf):
    [port] = free_ports(1)
    source, write = (replaced(each, {"localhost:8086": f"{HOST}:{port}"})
                     for each in blocks("InfluxDB's line protocol"))
    start_telegraf(source, ready="Started HTTP listener")
    run(write)
    assert await_rows(node, "SELECT name, tags ->> 'host', fields ->> 'used_percent' FROM metrics") == [
        ["mem", "web", 41.5]]
