"""A node with 256 MiB serves each large request and result, or refuses it. It never aborts."""

import contextlib
import fcntl
import gzip
import json
import os
import sqlite3
import subprocess

import pytest

import shell
from figures import value
from node import eventually
from past import await_recording, write
from protocols.streams import batch, execute

MEBI = 1 << 20
# On both sides of the limits for a body, for a written value and for a result.
SIZES = [18 * MEBI, 31 * MEBI, 37 * MEBI, 63 * MEBI, 120 * MEBI]


def under(limit):
    return ["prlimit", f"--data={limit}"]


def in_control_group(file, content):
    """Shows the node a control group that has only this file."""
    mock = f"mount -t tmpfs none /sys/fs/cgroup && echo {content} > /sys/fs/cgroup/{file}"
    wrapper = ["unshare", "-rm", "sh", "-c", f'{mock} && exec "$0" "$@"']
    if subprocess.run([*wrapper, "true"], check=False, capture_output=True).returncode != 0:
        pytest.skip("a mock of a control group needs a namespace")
    return wrapper


@pytest.fixture
def node(make_node):
    node = make_node()
    node.wrapper = under(256 * MEBI)
    node.start()
    node.client.must("CREATE TABLE t(v)", "INSERT INTO t VALUES(1)")
    return node


def outcome(node, path, body, headers=None):
    """The status, or None if the node has closed the connection before it had the whole request."""
    with contextlib.closing(node.new_client()) as client, contextlib.suppress(ConnectionError):
        return client.send("POST", path, body, headers).status
    return None


def routes_for(sql):
    pipeline = {"requests": [execute(sql), {"type": "close"}]}
    call = {"jsonrpc": "2.0", "id": 1, "method": "tools/call",
            "params": {"name": "query", "arguments": {"sql": sql}}}
    yield from [(path, [sql]) for path in (
        "/db/query", "/db/query?associative&pretty", "/db/execute", "/db/execute?queue&wait", "/db/request",
        "/db/script", "/db/dry-run", "/db/transaction")]
    yield from [("/db/load", sql), ("/v2/pipeline", pipeline), ("/v3/cursor", batch(sql)),
                ("/v1/batch", batch("BEGIN", sql, "COMMIT")), ("/", {"statements": [sql]}), ("/mcp", call)]


def check_that_it_serves(node, what):
    assert node.process.poll() is None, (what, node.log()[-500:])
    with contextlib.closing(node.new_client()) as client:
        client.must("DELETE FROM t WHERE rowid > 1")
        assert client.value("SELECT count(*) FROM t") == 1


@pytest.mark.slow
@pytest.mark.heavy
@pytest.mark.parametrize("sql", [
    "SELECT zeroblob({size})",
    "SELECT group_concat(printf('%.*c', 1000, char(10))) FROM generate_series(1, {size} / 1000)",
    "SELECT zeroblob({size} / 3), zeroblob({size} / 3 + 1), zeroblob({size} / 3 + 2)",
    "SELECT zeroblob(10000) FROM generate_series(1, {size} / 10000)",
    "INSERT INTO t VALUES(zeroblob({size})) RETURNING v"], ids=["blob", "text", "row", "rows", "returned"])
def test_large_result_on_every_route(node, sql):
    await_recording(node)
    past = write(node, ["UPDATE t SET v = 2"])
    for size in SIZES:
        text = sql.format(size=size)
        for path, body in [*routes_for(text), (f"/db/query?at={past}", [text])]:
            assert outcome(node, path, body) is not None, (size, path, node.log()[-500:])
            check_that_it_serves(node, (size, path))


@pytest.mark.slow
def test_large_request_on_every_route(node):
    for size in SIZES:
        text = "x" * size
        row = json.dumps({"v": text}).encode()
        rows = b'{"v": "%s"}\n' % (b"x" * 1000) * (size // 1000)
        bound = json.dumps([["INSERT INTO t VALUES(?)", text]]).encode()
        for path, body, *headers in [
                *routes_for(f"INSERT INTO t VALUES('{text}')"), ("/db/rows/t?wait", row),
                ("/db/rows/t?wait", rows), ("/db/execute", bound), ("/remove", row), ("/db/watch", bound),
                ("/db/execute", gzip.compress(bound, 1), {"Content-Encoding": "gzip"})]:
            outcome(node, path, body, *headers)
            check_that_it_serves(node, (size, path))


def test_value_that_does_not_fit_is_refused_with_the_limit(node):
    reply = node.client.query([f"SELECT zeroblob({100 * MEBI})"])
    assert (reply.status, "allows 67 MB at most" in reply.text) == (413, True), reply.text
    assert len(node.client.value(f"SELECT hex(zeroblob({5 * MEBI}))")) == 10 * MEBI


def test_body_in_chunks_is_refused_before_it_is_whole(node):
    with node.connect() as connection:
        connection.sendall(b"POST /db/rows/t HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n")
        with contextlib.suppress(ConnectionError):
            for _ in range(45):
                connection.sendall(b"%x\r\n%s\r\n" % (MEBI, b" " * MEBI))
        assert connection.recv(12) == b"HTTP/1.1 413"
    check_that_it_serves(node, "chunks")


def test_stacks_of_threads_leave_the_memory_to_requests(node):
    with open(f"/proc/{node.process.pid}/status") as status:
        data_kib = int(status.read().split("VmData:")[1].split()[0])
    assert data_kib < 64 << 10


@pytest.mark.slow
def test_shell_restores_a_dump_that_the_node_cannot_hold(node, home):
    database = sqlite3.connect(":memory:")
    database.execute("CREATE TABLE big AS WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 45000) "
                     "SELECT i, hex(zeroblob(500)) AS v FROM n")
    (home / "dump.sql").write_text("\n".join(database.iterdump()))
    database.close()
    (home / "tmp").mkdir()

    def restore():
        return shell.run("-p", node.port, f".restore {home / 'dump.sql'}", TMPDIR=str(home / "tmp"))

    refused = restore()
    assert (refused.returncode, b"which is not empty" in refused.stdout + refused.stderr) == (1, True)
    node.client.must("DROP TABLE t", "PRAGMA auto_vacuum = 2", "VACUUM", "PRAGMA user_version = -3")
    assert restore().returncode == 0
    assert node.client.rows("SELECT count(*), min(length(v)) FROM big") == [[45000, 1000]]
    assert node.client.rows("SELECT * FROM pragma_auto_vacuum, pragma_user_version") == [[2, -3]]
    assert not list((home / "tmp").iterdir())


@pytest.mark.parametrize("file", ["memory.max", "memory.high"])
def test_node_plans_with_the_memory_of_its_control_group(make_node, file):
    node = make_node()
    node.wrapper = in_control_group(file, 128 * MEBI)
    node.start()
    assert "allows 34 MB at most" in node.client.query([f"SELECT zeroblob({40 * MEBI})"]).text


def test_node_plans_with_the_processors_of_its_control_group(make_node):
    node = make_node()
    node.wrapper = in_control_group("cpu.max", "50000 100000")
    node.start()
    assert node.client.status("runtime.GOMAXPROCS") == 1


def test_stalled_reader_of_the_log_holds_up_no_write(make_node, home):
    os.mkfifo(home / "pipe")
    with open(os.open(home / "pipe", os.O_RDONLY | os.O_NONBLOCK), "rb", buffering=0) as pipe:
        fcntl.fcntl(pipe, fcntl.F_SETPIPE_SZ, 4096)
        node = make_node("-slow-query", "1ns")
        node.wrapper = ["sh", "-c", f'exec "$0" "$@" 2> "{home / "pipe"}"']
        node.start()
        node.client.must("CREATE TABLE t(v)")
        insert = f"INSERT INTO t /* {'x' * 900} */ VALUES(1)"
        while value(node, "rqlite_log_lines_dropped_total") == 0:
            node.client.must(*[insert] * 500)
        log = bytearray()

        def has_note():
            while piece := pipe.read(1 << 16):
                log.extend(piece)
            return b"lines of this log are missing" in log

        eventually(has_note, every=0.001)
