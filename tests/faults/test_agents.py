"""Real agents, configured as in docs/guides/agents.md, write to a follower while a node is killed.
Every row is stored once.

TELEGRAF and SYSLOG_NG name their programs. README.md says where to get them."""

import os
import re
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from threading import Event

import pytest

from disk import mount_small, unmount
from members import Member, Nodes
from node import ROOT, eventually

GUIDE = (ROOT / "docs/guides/agents.md").read_text()
ROWS_PER_PHASE = 1000


class Telegraf:
    heading = "Telegraf"
    variable = "TELEGRAF"
    select = "SELECT fields ->> 'text' FROM metrics"
    arguments = ["--config", "agent.conf"]
    source = """
[agent]
  flush_interval = "100ms"
  metric_buffer_limit = 100000
[[inputs.tail]]
  files = ["INPUT"]
  initial_read_offset = "beginning"
  data_format = "influx"
"""

    @staticmethod
    def line(text):
        escaped = text.replace('"', r'\"')
        return f'events,source=test text="{escaped}"\n'


class SyslogNg:
    heading = "syslog-ng"
    variable = "SYSLOG_NG"
    select = "SELECT message FROM logs"
    arguments = ["--foreground", "--stderr", "--no-caps", "--cfgfile=HOME/agent.conf",
                 "--persist-file=HOME/persist", "--pidfile=HOME/pid", "--control=HOME/control"]
    source = """@version: 3.38
options { use-dns(no); dns-cache(no); };
source s_src { file("INPUT" flags(no-parse) follow-freq(0.1)); };
"""

    @staticmethod
    def line(text):
        return text + "\n"


@pytest.fixture(params=[Telegraf, SyslogNg], ids=lambda agent: agent.heading)
def agent(request):
    if not os.environ.get(request.param.variable):
        pytest.skip(f"{request.param.variable} does not name the program of {request.param.heading}")
    return request.param


@pytest.fixture
def start_agent(agent, home):
    """Creates the guide's table, and starts the agent. Returns the file that it follows."""
    processes = []

    def start(node):
        section = GUIDE.split(f"\n## {agent.heading}\n")[1].split("\n## ")[0]
        table, output, _ = re.findall(r"```\w+\n(.*?)```", section, re.S)
        assert "localhost:4001" in output
        node.client.must(table)
        path = home / "input"
        path.touch()
        (home / "agent.conf").write_text(
            agent.source.replace("INPUT", str(path)) + output.replace("localhost:4001", node.address))
        arguments = [each.replace("HOME", str(home)) for each in agent.arguments]
        processes.append(subprocess.Popen([os.environ[agent.variable], *arguments], cwd=home,
                                          env={**os.environ, "no_proxy": "*"}))
        return path

    yield start
    for process in processes:
        process.kill()
        process.wait()


def append_lines(agent, path, stop):
    """Until `stop` is set. Returns their texts."""
    texts = []
    with open(path, "a", encoding="utf-8", buffering=1) as file:
        while not stop.wait(0.001):
            texts.append(f'event {len(texts)} in "Zürich"')
            file.write(agent.line(texts[-1]))
    return texts


@pytest.mark.parametrize("victim", ["leader", "own_node"])
def test_no_row_is_missing_after_a_kill(agent, start_agent, make_cluster, victim):
    cluster = make_cluster(3)
    cluster.start()
    leader = cluster.wait_until_whole()
    own_node, witness = (member for member in cluster if member is not leader)
    path = start_agent(own_node)

    def stored():
        [result] = witness.client.query([agent.select], level="none").results
        return [text for text, in result.get("values", [])]

    def wait_for_rows(count):
        eventually(lambda: len(stored()) >= count, within=60, every=0.2)

    stop = Event()
    with ThreadPoolExecutor(1) as pool:
        written = pool.submit(append_lines, agent, path, stop)
        try:
            wait_for_rows(ROWS_PER_PHASE)
            # The agent's node must have accepted rows that no other node has.
            leader.pause()
            accepted = own_node.client.queue_report()["accepted"]
            eventually(lambda: own_node.client.queue_report()["accepted"] > accepted, within=60)
            if victim == "leader":
                leader.kill()
            else:
                own_node.kill()
                leader.resume()
                time.sleep(1)  # the agent's connections are refused
                own_node.start()
            wait_for_rows(len(stored()) + ROWS_PER_PHASE)
        finally:
            stop.set()
    wait_for_rows(len(written.result()))
    assert sorted(stored()) == sorted(written.result())


@pytest.mark.parametrize("count", [1, 3])
def test_lines_fill_the_disk_again_after_each_delete(agent, start_agent, home, request, count):
    if agent is not SyslogNg:
        pytest.skip("only syslog-ng stops reading while the node refuses rows")
    nodes = Nodes()
    for number in range(count):
        disk = home / f"disk{number}"
        mount_small(disk, 250)
        request.addfinalizer(lambda disk=disk: unmount(disk))
        nodes.append(Member(disk / "node", "-node-id", str(number),
                            *(("-join", nodes[0].raft_address) if number else ())))
        request.addfinalizer(nodes[-1].kill)
        nodes[-1].start()
    client = nodes[-1].client
    with open(start_agent(nodes[-1]), "a") as file:
        file.writelines(f"{number:0400}\n" for number in range(800_000))

    def last_line():
        return client.value("SELECT ifnull(max(rowid), 0) FROM logs")

    def is_full():
        before = last_line()
        time.sleep(1.5)
        return nodes.leader().client.status("store.disk_full") and last_line() == before

    deleted = 0
    for _ in range(5):
        eventually(is_full, within=900)
        last = last_line()
        for _ in range((last - deleted) // 10 // 1000):
            reply = client.execute([f"DELETE FROM logs WHERE rowid <= {deleted + 1000} RETURNING message"])
            assert "error" not in reply.text, reply.text
            assert sorted(int(line) for line, in reply.results[0]["values"]) == list(
                range(deleted, deleted + 1000))
            deleted += 1000
        eventually(lambda: last_line() > last, within=60)
    eventually(is_full, within=900)
    assert client.value("SELECT count(*) FROM logs WHERE CAST(message AS INTEGER) != rowid - 1") == 0
    assert client.queue_report()["dead_letters"] == 0
    nodes.wait_until_equal()
