"""One node with every service on serves each route, and stops while clients are connected.
CI also runs this file with the address sanitizer."""

from contextlib import closing

from all_services import AllServices
from archives import SELECT, restored
from guards import routes_of_the_program
from members import INSERT, TABLE
from past import await_recording, write
from protocols.coding_agent import Agent
from protocols.events import Events
from protocols.hrana_socket import HranaSocket
from protocols.streams import Transaction, batch, execute

COUNT = "SELECT count(*) FROM t"
QUERY = "q=SELECT%20*%20FROM%20t"
ROW = [[INSERT, 1]]


def requests_for(node):
    """Method, target and body of requests that succeed, and the status of those that find nothing."""
    name = write(node, *ROW)
    pipeline = {"requests": [execute(COUNT), {"type": "close"}]}
    node.client.queue(["INSERT INTO ghosts VALUES(1)"])
    yield from [("POST", path, ROW) for path in (
        "/db/execute", "/db/execute?queue&wait", "/db/request", "/db/script", "/db/dry-run")]
    yield from [("GET", path) for path in (
        f"/db/query?{QUERY}", f"/db/query?{QUERY}&at={name}", f"/db/sql?{QUERY}", f"/db/undo/{name}",
        "/db/backup", "/db/backup?fmt=sql", f"/db/backup?at={name}", "/db/history", "/db/history/jobs",
        "/db/queue", "/db/queue/failed", "/status", "/metrics", "/metrics/samples",
        "/metrics/metadata", "/nodes", "/leader", "/slow-query",
        "/activity", "/readyz", "/licenses", "/debug/vars", "/v2", "/v3", "/health", "/version", "/dump",
        "/console/")]
    yield from [("POST", path) for path in (
        f"/db/undo/{name}", "/db/queue/failed?all", "/snapshot", "/reap", "/leader", "/scrub?wait",
        "/slow-query?threshold=1s", "/db/optimize")]
    yield "POST", "/db/query?level=linearizable", [COUNT]
    yield "POST", f"/db/query?at={name}", [COUNT]
    yield "POST", "/db/sql", [COUNT]
    # Without `wait`, this row could take the id of the transaction's row, which is a conflict.
    yield "POST", "/db/rows/t?wait", {"v": 2}
    yield "POST", f"/db/transaction/{Transaction(node, *ROW).name}/commit"
    yield "DELETE", f"/db/transaction/{Transaction(node, *ROW).name}"
    yield "POST", "/db/transaction", ROW
    yield "POST", "/v1/execute", {"stmt": {"sql": COUNT}}
    yield "POST", "/v1/batch", batch(COUNT)
    yield "POST", "/v2/pipeline", pipeline
    yield "POST", "/v3/pipeline", pipeline
    yield "POST", "/v3/cursor", batch(COUNT)
    yield "POST", "/", {"statements": [COUNT]}
    yield "DELETE", "/db/queue/failed?to=9000000000000000000"
    yield "DELETE", "/remove", {"id": "ghost"}
    yield "POST", "/promote", {"id": "ghost"}, 404
    yield "POST", "/demote", {"id": "ghost"}, 404
    yield "POST", "/db/cancel?key=k", None, 404
    yield "POST", "/activity?stop=1", None, 404
    yield "DELETE", "/db/history/jobs/999", None, 404
    yield "GET", "/debug/pprof", None, 404
    yield "GET", "/", None, 302
    yield "GET", "/console", None, 301
    backup = node.client.send("GET", "/db/backup").body
    yield "POST", "/db/load", backup
    yield "POST", "/boot", backup
    yield "DELETE", "/db/history"


def test_node_serves_every_route_and_stops(home):
    with closing(AllServices(home)) as services:
        node = services.node
        node.start()
        await_recording(node)
        node.client.must(TABLE)
        assert "[[0]]" in Agent(node).must("query", sql=COUNT)
        socket = HranaSocket(node)
        with Events(node.address, COUNT) as events, Events(node.address, body=[COUNT]) as posted:
            assert events.value() == posted.value() == 0
            visited = [("POST", "/mcp"), ("GET", "/db/watch"), ("POST", "/db/watch")]
            for method, target, *rest in requests_for(node):
                reply = node.client.send(method, target, *rest[:1])
                assert reply.status in (rest[1:] or (200, 202, 204)), (method, target, reply.text)
                visited.append((method, target))
            await_recording(node)
            node.client.must(*ROW)
            rows = node.client.rows(SELECT)
            assert node.stop() == 0
        socket.disconnect()
        assert restored(services.archive) == rows
    missed = [(method, route.path) for route in routes_of_the_program() if route.path
              for method in route.methods or ["GET"]
              if not any(each == method and route.serves(each, target) for each, target in visited)]
    assert not missed
