"""Real agents, configured as in docs/guides/agents.md, store every row once: while nodes are killed,
responses get lost, clocks are wrong, and the disk fills.

TELEGRAF and SYSLOG_NG name their programs. README.md says where to get them."""

import json
import os
import signal
import socket
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from threading import Event

import pytest

from agent_recipes import SYSLOG_NG, TELEGRAF
from disk import MEBI, mount_small, unmount
from fakes.http_service import HttpService, QuietHandler
from members import Member, Nodes
from node import HOST, eventually, free_ports

ROWS_PER_PHASE = 1000


class Telegraf:
    recipe = TELEGRAF
    variable = "TELEGRAF"
    select = "SELECT fields ->> 'text' FROM metrics"
    arguments = ["--config", "agent.conf"]
    source = """
[agent]
  flush_interval = "100ms"
[[inputs.tail]]
  files = ["INPUT"]
  initial_read_offset = "beginning"
  data_format = "influx"
"""

    @staticmethod
    def line(text):
        escaped = text.replace('"', r'\"')
        return f'events,source=test text="{escaped}"\n'

    dated_source = source

    @staticmethod
    def dated_line(second):
        return f'events text="{second}" {second * 10**9}\n'


class SyslogNg:
    recipe = SYSLOG_NG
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

    dated_source = source.replace("no-parse", "syslog-protocol")

    @staticmethod
    def dated_line(second):
        return f"<14>1 {time.strftime('%Y-%m-%dT%H:%M:%SZ', time.gmtime(second))} web app - - - {second}\n"


@pytest.fixture(params=[Telegraf, SyslogNg], ids=lambda agent: agent.recipe.heading)
def agent(request):
    if not os.environ.get(request.param.variable):
        pytest.skip(f"{request.param.variable} does not name the program of {request.param.recipe.heading}")
    return request.param


@pytest.fixture
def start_agent(agent, home):
    """Starts the agent, in place of one that runs, and by default creates the guide's table. Returns the
    file that the agent follows."""
    processes = []

    def start(node, through=None, schema=agent.recipe.schema, source=agent.source):
        for process in processes:
            process.terminate()
            process.wait()
        if schema:
            node.client.must(schema)
        path = home / f"input{len(processes)}"
        path.touch()
        output = agent.recipe.output
        assert "localhost:4001" in output
        (home / "agent.conf").write_text(
            source.replace("INPUT", str(path)) + output.replace("localhost:4001", (through or node).address))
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


class Relay(HttpService):
    """Passes requests on to a node. The first ones meet `faults`: "lose" passes one on and loses its
    response, and a status answers in place of the node."""

    def __init__(self, node, *faults):
        self.faults, self.sizes = list(faults), []
        relay = self

        class Handler(QuietHandler):
            def read_body(self):
                if length := self.headers["Content-Length"]:
                    return self.rfile.read(int(length))
                body = b""
                while size := int(self.rfile.readline(), 16):
                    body += self.rfile.read(size + 2)[:size]
                self.rfile.readline()
                return body

            def do_POST(self):
                body = self.read_body()
                relay.sizes.append(len(body))
                status = fault = relay.faults.pop(0) if relay.faults else None
                if not isinstance(fault, int):
                    headers = {"Content-Encoding": self.headers.get("Content-Encoding", "identity")}
                    status = node.new_client().send("POST", self.path, body, headers).status
                if fault == "lose":
                    self.close_connection = True
                    return
                self.send_response(status)
                self.send_header("Content-Length", "0")
                self.end_headers()

        super().__init__(Handler)


@pytest.fixture
def make_relay(request):
    def make(*arguments):
        relay = Relay(*arguments)
        request.addfinalizer(relay.close)
        return relay

    return make


def append(path, text):
    with open(path, "a", encoding="utf-8") as file:
        file.write(text)


def texts_before_the_end(agent, node, path):
    """All rows up to a last line that this appends. An agent keeps the order, so none can follow."""
    append(path, agent.line("end"))
    eventually(lambda: node.client.column(agent.select + " ORDER BY seq DESC LIMIT 1") == ["end"], within=120)
    assert node.client.queue_report()["dead_letters"] == 0
    return node.client.column(agent.select + " ORDER BY seq")[:-1]


def test_burst_of_equal_events_survives_lost_responses(agent, start_agent, start_node, make_relay):
    node = start_node()
    relay = make_relay(node, "lose", None, "lose", 503, 504, 504, 504, 504, None, "lose")
    path = start_agent(node, through=relay)
    append(path, agent.line("pulse") * 10_000)
    assert texts_before_the_end(agent, node, path) == ["pulse"] * 10_000
    assert not relay.faults


def test_burst_of_equal_events_survives_a_kill(agent, start_agent, start_node):
    node = start_node()
    path = start_agent(node)
    append(path, agent.line("pulse") * 20_000)
    eventually(lambda: node.client.value(f"SELECT count(*) FROM {agent.recipe.table}"), within=60, every=0.01)
    node.kill()
    append(path, agent.line("pulse") * 20_000)
    time.sleep(1)  # the agent's connections are refused
    node.start()
    assert texts_before_the_end(agent, node, path) == ["pulse"] * 40_000


def test_rows_of_a_wrong_clock_get_the_nodes_time(agent, start_agent, start_node):
    node, now = start_node(), int(time.time())
    seconds = [1, now // 10**6 - 10, now - 86400, now + 3650 * 86400]
    append(start_agent(node, source=agent.dated_source), "".join(map(agent.dated_line, seconds)))
    query = f"SELECT sent, at BETWEEN {now} AND unixepoch() + 1 FROM {agent.recipe.table} ORDER BY seq"
    eventually(lambda: len(node.client.rows(query)) == len(seconds), within=60)
    assert node.client.rows(query) == [[second, second != now - 86400] for second in seconds]


@pytest.mark.parametrize("agent", [SyslogNg], indirect=True, ids=["syslog-ng"])
def test_messages_without_a_year_can_get_the_agents_time(agent, start_agent, start_node):
    node, now, [port] = start_node(), int(time.time()), free_ports(1)
    start_agent(node, source=f"""@version: 3.38
source s_src {{ network(ip("{HOST}") port({port}) use-dns(no) keep-timestamp(no)); }};""")

    def has_sent():
        with socket.socket() as connection:
            return (connection.connect_ex((HOST, port)) == 0
                    and connection.send(b"<14>Jan  1 00:00:05 device app: booted\n"))

    eventually(has_sent, within=60)
    assert eventually(lambda: node.client.column("SELECT at FROM logs"), within=60)[0] >= now


@pytest.mark.parametrize("agent", [SyslogNg], indirect=True, ids=["syslog-ng"])
def test_long_messages_go_in_small_batches(agent, start_agent, start_node, make_relay):
    node = start_node()
    relay = make_relay(node)
    path = start_agent(node, through=relay)
    append(path, agent.line("x" * 20_000) * 500)
    assert len(texts_before_the_end(agent, node, path)) == 500
    assert max(relay.sizes) < 2 * MEBI


def test_agent_waits_until_the_job_frees_the_disk(agent, start_agent, home, request):
    """A trigger counts the rows, because the job deletes them."""
    jobs, table, count = home / "jobs.json", agent.recipe.table, 80_000
    jobs.write_text("[]")
    mount_small(home / "disk")
    request.addfinalizer(lambda: unmount(home / "disk"))
    node = Member(home / "disk/node", "-jobs", str(jobs))
    request.addfinalizer(node.kill)
    node.start()
    path = start_agent(node)
    node.client.must("CREATE TABLE stored(count)", "INSERT INTO stored VALUES(0)", f"""
        CREATE TRIGGER counts AFTER INSERT ON {table} BEGIN UPDATE stored SET count = count + 1; END""")
    append(path, agent.line("x" * 1000) * count)
    eventually(lambda: "disk is full" in node.log(), within=120)
    sql = agent.recipe.job["sql"].replace("-30 days", "-1 seconds")
    jobs.write_text(json.dumps([{**agent.recipe.job, "every": "1s", "sql": sql}]))
    node.signal(signal.SIGHUP)

    def has_all_rows():
        report = node.client.queue_report()
        if report["dead_letters"] and not report["depth"]:  # a large batch that did not fit
            assert all("disk is full" in each["error"] for each in report["dead_letter_summary"])
            node.client.send("POST", "/db/queue/failed?all")
        return node.client.value("SELECT count FROM stored") >= count

    eventually(has_all_rows, within=300)
    assert node.client.value("SELECT count FROM stored") == count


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
