"""rqbench as scripts and people at a terminal see it."""

import json
import re
import signal
import socket
import subprocess
from pathlib import Path

import pytest

from node import HOST, RQLITED

RQBENCH = Path(RQLITED).with_name("rqbench")
INSERT = "INSERT INTO foo(name) VALUES('fiona')"


@pytest.fixture
def target(emptied):
    """The node of the file, with only an empty table foo."""
    emptied.client.must("CREATE TABLE foo(id INTEGER PRIMARY KEY, name TEXT)")
    return emptied


def run(address, *arguments):
    return subprocess.run([RQBENCH, "-a", address, *arguments], capture_output=True, text=True, timeout=30,
                          check=False)


def masked(output):
    """With T for times and R for rates, whose values differ from run to run."""
    output = re.sub(r"\b[\d.]+(ns|µs|ms|s)$", "T", output, flags=re.M)
    return re.sub(r"\b\d+\.\d\d$", "R", output, flags=re.M)


def rows(node):
    return node.client.value("SELECT COUNT(*) FROM foo")


def test_output_has_lines_expected_by_scripts(target):
    done = run(target.address, "-n", "20", "-b", "3", "-m", "10", INSERT, "-n", "ignored")
    assert (done.returncode, done.stderr) == (0, "")
    assert masked(done.stdout) == (f"Test target: http://{target.address}/db/execute\n"
                                   "10 requests completed in T\n"
                                   "20 requests completed in T\n"
                                   "Total duration: T\n"
                                   "Requests/sec: R\n"
                                   "Statements/sec: R\n")
    assert rows(target) == 60


def test_queued_writes_are_stored_at_end(target):
    done = run(target.address, "-q", "-x", "-p", "/db/execute?noleader", INSERT)
    assert (done.returncode, done.stderr) == (0, "")
    assert masked(done.stdout) == ("using queued write tester\n"
                                   f"Test target: http://{target.address}/db/execute?noleader\n"
                                   "Queued tester wait request took T\n"
                                   "Total duration: T\n"
                                   "Requests/sec: R\n"
                                   "Statements/sec: R\n")
    assert rows(target) == 100


def test_parallel_connections_share_requests_and_report_latencies(target):
    done = run(target.address, "-n", "200", "-c", "8", "-threads", "2", INSERT)
    assert done.returncode == 0
    assert masked(done.stdout) == (f"Test target: http://{target.address}/db/execute\n"
                                   "Total duration: T\n"
                                   "Requests/sec: R\n"
                                   "Statements/sec: R\n"
                                   "Latency p50: T\n"
                                   "Latency p90: T\n"
                                   "Latency p99: T\n"
                                   "Latency p99.9: T\n"
                                   "Latency max: T\n")
    assert rows(target) == 200


def test_a_duration_replaces_the_number_of_requests(target):
    done = run(target.address, "-d", "200ms", "-json", INSERT)
    report = json.loads(done.stdout)
    assert report["requests"] == rows(target) > 0
    assert report["duration_s"] < 5
    assert list(report["latency_ms"]) == ["p50", "p90", "p99", "p99.9", "max"]


@pytest.mark.parametrize("flags", [["-x"], ["-x", "-p", "/db/execute?timings"]])
def test_transaction_is_atomic(target, flags):
    done = run(target.address, *flags, "-b", "2", "-n", "1", "INSERT INTO foo(id) VALUES(1)")
    assert done.returncode == 1
    assert done.stdout.endswith("failed to run test: received error: UNIQUE constraint failed: foo.id\n")
    assert rows(target) == 0


def test_reads_can_be_measured(target):
    assert run(target.address, "-p", "/db/query?level=none", "SELECT * FROM foo").returncode == 0


def test_the_oneshot_runs_before_the_requests(target):
    done = run(target.address, "-o", "CREATE TABLE bar(a)", "-n", "2", "INSERT INTO bar VALUES(1)")
    assert done.returncode == 0
    assert target.client.value("SELECT COUNT(*) FROM bar") == 2
    done = run(target.address, "-o", "nonsense", INSERT)
    assert (done.returncode, done.stderr) == (1, "")
    assert done.stdout == 'failed to execute oneshot: received error: near "nonsense": syntax error\n'
    assert rows(target) == 0


@pytest.mark.parametrize("flags, statement, failure", [
    ([], "INSERT INTO ghosts VALUES(1)", "received error: no such table: ghosts"),
    ([], "", "expected at least 1 result, got 0"),
    (["-p", "/nowhere"], INSERT, "received 404 Not Found"),
    (["-p", "/db/execute?timeout=x", "-q"], INSERT, "received 400 Bad Request"),
])
def test_failure_ends_run_and_is_last_line(target, flags, statement, failure):
    done = run(target.address, *flags, statement)
    assert (done.returncode, done.stderr) == (1, "")
    assert done.stdout.splitlines()[-1] == f"failed to run test: {failure}"
    done = run(target.address, "-json", *flags, statement)
    assert done.returncode == 1
    assert json.loads(done.stdout) == {"error": f"failed to run test: {failure}"}


def test_unreachable_node_is_reported_with_its_url():
    with socket.socket() as taken:  # and nobody listens there
        taken.bind((HOST, 0))
        address = f"{HOST}:{taken.getsockname()[1]}"
        done = run(address, "-q", INSERT)
    assert done.returncode == 1
    assert done.stdout == ("using queued write tester\n"
                           f"Test target: http://{address}/db/execute\n"
                           f'failed to run test: Post "http://{address}/db/execute?queue": '
                           f"dial tcp {address}: connect: connection refused\n")


def test_interruption_prints_partial_results(target):
    with subprocess.Popen([RQBENCH, "-a", target.address, "-d", "1h", "-m", "1", INSERT],
                          stdout=subprocess.PIPE, text=True) as process:
        lines = [process.stdout.readline() for _ in range(3)]
        process.send_signal(signal.SIGINT)
        lines += process.stdout.readlines()
        assert process.wait(timeout=30) == 0
    progress = [line for line in lines if "completed in" in line]
    assert len(progress) >= 2
    assert masked("".join(lines[len(progress) + 1:])).startswith("Total duration: T\nRequests/sec: R\n")


def test_unknown_transport_is_reported_and_ignored(target):
    done = run(target.address, "-t", "quic", "-n", "1", INSERT)
    assert (done.returncode, done.stderr) == (0, "not a valid transport: quic\n")
    assert rows(target) == 1


def test_missing_statement_shows_usage(shared):
    done = run(shared.address)
    assert (done.returncode, done.stdout) == (1, "")
    assert re.fullmatch(r"\n[^\n]+\n\nUsage: rqbench \[arguments\] <SQL statement>\n"
                        r"(  -\w( \w+\n    )?\t[^\n]+\n|  -\w{2,}( \w+)?\n    \t[^\n]+\n)+", done.stderr)
    assert run(shared.address, "-h").returncode == 0
    assert run(shared.address, "-n", "x", INSERT).returncode == 2
    assert run(shared.address, "-c", "0", INSERT).stderr == "fatal: -c must be greater than 0\n"
