"""Many small bodies that wait at the same time. test_large_work.py has the large ones."""

import gzip
import http.client
import json
import resource
import select
from contextlib import ExitStack, suppress

import pytest

from node import eventually
from pause import paused
from protocols.hrana_socket import HranaSocket
from protocols.streams import statement
from queues import INSERT, LOG

# Small bodies get a quarter of it, which is enough for 20 lines and not for 40.
LITTLE_MEMORY = ("-request-memory", "4400000")
LINE = "x" * 50_000
STATEMENTS = json.dumps([[INSERT, LINE]]).encode()
PIPELINE = {"requests": [{"type": "execute", "stmt": statement(INSERT, LINE)}, {"type": "close"}]}
TRY_AGAIN_LATER = 1013


def post(path, body, fields=""):
    return f"POST {path} HTTP/1.1\r\nHost: h\r\n{fields}Content-Length: {len(body)}\r\n\r\n".encode() + body


REQUESTS = {
    "execute": post("/db/execute", STATEMENTS),
    "request": post("/db/request", STATEMENTS),
    "queued": post("/db/execute?queue&wait", STATEMENTS),
    "rows": post("/db/rows/log?wait", json.dumps({"line": LINE}).encode()),
    "libsql": post("/v2/pipeline", json.dumps(PIPELINE).encode()),
    "compressed": post("/db/execute", gzip.compress(STATEMENTS), "Content-Encoding: gzip\r\n"),
}


def send_on_new_connections(cleanup, node, requests):
    connections = []
    for each in requests:
        connections.append(cleanup.enter_context(node.connect()))
        connections[-1].sendall(each)
    return connections


def await_responses(connections, count):
    eventually(lambda: len(select.select(connections, [], [], 0)[0]) >= count)


def status_on(connection):
    with http.client.HTTPResponse(connection) as response:
        response.begin()
        text = response.read().decode()
    if response.status == 503:
        assert response.headers["Retry-After"] == "1" and "-request-memory" in text
    return response.status


@pytest.mark.parametrize("route", REQUESTS)
def test_bodies_beyond_the_limit_are_refused_and_not_stored(start_pausable, route):
    node = start_pausable(*LITTLE_MEMORY)
    with ExitStack() as cleanup:
        with paused(node):
            connections = send_on_new_connections(cleanup, node, [REQUESTS[route]] * 40)
            await_responses(connections, 10)
        statuses = [status_on(each) for each in connections]
        assert set(statuses) == {200, 503}
        assert node.client.value("SELECT count(*) FROM log WHERE line = ?", LINE) == statuses.count(200)


def test_tiny_and_large_requests_pass_small_ones_that_have_used_up_their_memory(start_queue):
    node = start_queue(*LITTLE_MEMORY)
    with ExitStack() as cleanup:
        unfinished = send_on_new_connections(cleanup, node, [REQUESTS["execute"][:-1]] * 40)
        await_responses(unfinished, 10)
        node.client.must([INSERT, "x" * 3000])
        node.client.must([INSERT, "x" * 2_000_000])


def test_messages_beyond_the_limit_close_their_websocket(start_pausable):
    node = start_pausable(*LITTLE_MEMORY)
    with ExitStack() as cleanup:
        sockets = [HranaSocket(node).start() for _ in range(40)]
        for each in sockets:
            cleanup.callback(each.disconnect)
        with paused(node):
            for each in sockets:
                each.send("execute", stream_id=0, stmt=statement(INSERT, LINE))
            await_responses([each.connection for each in sockets], 10)
            answered = [each for each in sockets if select.select([each.connection], [], [], 0)[0]]
            assert {each.close_code() for each in answered} == {TRY_AGAIN_LATER}


def is_served(node):
    with suppress(ConnectionError):
        return node.new_client().send("GET", "/readyz").status == 200


@pytest.mark.slow
@pytest.mark.parametrize("rows", [1, 300, 1000])
def test_small_node_survives_a_fleet_that_sends_its_buffers_at_once(make_node, rows):
    devices = 4000
    _, files_max = resource.getrlimit(resource.RLIMIT_NOFILE)
    if files_max < 3 * devices:
        pytest.skip("the limit on open files is too low")
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
    node = make_node()
    node.wrapper = ["prlimit", f"--data={256 << 20}"]
    node.start()
    node.client.must(LOG)
    request = post("/db/rows/log", (json.dumps({"line": "x" * 48}) + "\n").encode() * rows)
    accepted = 0
    with ExitStack() as cleanup:
        connections = [cleanup.enter_context(node.connect()) for _ in range(devices)]
        # The node may close a connection at any time, because it has memory only for some hundred.
        for part in request[:-1], request[-1:]:
            for each in connections:
                with suppress(ConnectionError):
                    each.sendall(part)
        for each in connections:
            with suppress(ConnectionError):
                accepted += status_on(each) == 200
    eventually(lambda: is_served(node))
    assert node.new_client().queue([], "wait").status == 200
    assert node.new_client().value("SELECT count(*) FROM log") >= rows * accepted > 0
