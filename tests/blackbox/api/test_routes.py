"""What all routes have in common: their methods, the types of their refusals, their headers."""

import re

import pytest

from guards import routes_of_the_program
from node import ROOT
from route_table import ROUTES, table_of_the_manual


@pytest.fixture
def node(shared):
    return shared


# Methods and types of refusals, route by route.


@pytest.mark.parametrize("path, allowed, preset, same, other", ROUTES, ids=[r[0] for r in ROUTES])
def test_routes_accept_documented_methods(client, path, allowed, preset, same, other):
    for method in ("GET", "HEAD", "POST", "PUT", "DELETE", "PATCH", "BREW"):
        for each in [path, *same]:
            if (method if method != "HEAD" else "GET") in allowed.split():
                continue
            reply = client.send(method, each)
            assert (reply.status, reply.body) == (405, b""), (method, each)
            assert reply.headers["Content-Type"] == preset
            assert reply.headers["Content-Length"] == (None if method == "HEAD" else "0")
            assert "Allow" not in reply.headers and "X-Content-Type-Options" not in reply.headers
    for each in other:
        reply = client.send(allowed.split()[0], each)
        assert (reply.status, reply.body, reply.headers["Content-Length"]) == (404, b"", "0"), each
        assert "Content-Type" not in reply.headers


@pytest.mark.parametrize("path, status", [("/debug/vars", 200), ("/debug/pprof", 404),
                                          ("/debug/pprof/heap", 404), ("/", 302), ("/console", 301)])
def test_some_routes_accept_any_method(client, path, status):
    for method in ("GET", "HEAD", "POST", "DELETE", "BREW"):
        # libSQL's first API needs a body.
        assert client.send(method, path).status == (400 if (method, path) == ("POST", "/") else status)


# Whom a response names as the one that served it.

SERVED = [
    ("POST", "/db/execute", ["SELECT 1"], 200, True),
    ("POST", "/db/execute?associative&timings&pretty", ["nonsense"], 200, True),
    ("POST", "/db/execute", [""], 200, True),
    ("POST", "/db/query", ["SELECT 1"], 200, True),
    ("GET", "/db/query", None, 200, True),
    ("GET", "/db/query?q=nonsense", None, 200, True),
    ("GET", "/db/query?q=SELECT%209e999", None, 200, True),
    ("POST", "/db/request", ["SELECT 1", "DROP TABLE IF EXISTS ghosts"], 200, True),
    ("POST", "/db/request?level=strong", ["SELECT 1"], 200, True),
    ("POST", "/db/load", "SELECT 1", 200, True),
    ("POST", "/db/load", "nonsense", 200, True),
    ("POST", "/leader", None, 200, True),
    ("DELETE", "/remove", {"id": "ghost"}, 200, True),
    # A refusal as a whole, though its status is 200.
    ("POST", "/db/execute", ["PRAGMA journal_mode=WAL"], 200, False),
    ("POST", "/db/query", ["PRAGMA journal_mode=WAL"], 200, False),
    ("POST", "/db/request", ["PRAGMA journal_mode=WAL"], 200, False),
    ("POST", "/db/load", "PRAGMA wal_checkpoint", 200, False),
    ("POST", "/db/execute?queue", ["SELECT 1"], 200, False),
    ("POST", "/db/execute?queue&wait", ["SELECT 1"], 200, False),
    ("POST", "/db/execute", "[]", 400, False),
    ("POST", "/db/load", "", 400, False),
    ("POST", "/db/query", "{", 400, False),
    ("GET", "/db/query?q", None, 400, False),
    ("GET", "/db/execute", None, 405, False),
    ("GET", "/nowhere", None, 404, False),
    ("OPTIONS", "/db/query", None, 200, False),
    ("POST", "/leader", {"id": "ghost"}, 404, False),
    ("DELETE", "/remove", "{}", 400, False),
    ("GET", "/db/backup", None, 200, False),
    ("GET", "/db/backup?fmt=sql", None, 200, False),
    ("GET", "/db/sql?q=SELECT%201", None, 200, False),
    ("POST", "/boot", "too little", 503, False),
    ("POST", "/snapshot", None, None, False),
    ("POST", "/reap", None, 200, False),
    ("GET", "/status", None, 200, False),
    ("GET", "/nodes", None, 200, False),
    ("GET", "/leader", None, 200, False),
    ("GET", "/readyz", None, 200, False),
    ("GET", "/licenses", None, 200, False),
    ("GET", "/debug/vars", None, 200, False),
    ("GET", "/console/", None, 200, False),
]


@pytest.mark.parametrize("method, path, body, status, named", SERVED)
def test_served_by_header_is_sent_only_on_success(node, method, path, body, status, named):
    reply = node.client.send(method, path, body, {"Content-Type": "application/json"})
    assert status is None or reply.status == status
    assert reply.headers["X-Rqlite-Served-By"] == (node.address if named else None)


# docs/reference/api.md.


def test_documentation_has_all_routes_and_permissions():
    described = set()
    for endpoints, permissions, _ in table_of_the_manual("Endpoints"):
        for method, path in re.findall(r"`(?:([A-Z]+) )?(/[^`?<]*)", endpoints):
            if permissions == "none":
                continue
            described.add((method, path, frozenset(re.findall(r"`([^`]+)`", permissions))))
    in_code = {(method, route.path, frozenset(route.needed))
               for route in routes_of_the_program() for method in route.methods or [""] if route.needed}
    assert described == in_code


def test_documentation_has_all_parameters():
    described = {name for row in table_of_the_manual("Parameters") for name in re.findall(r"`(\w+)`", row[0])}
    assert described == {name for route in routes_of_the_program() for name in route.parameters}


def test_handlers_read_only_parameters_that_a_route_takes():
    # The router drops any other, so that its handler would never see it.
    sources = "".join(path.read_text() for path in (ROOT / "src/api/http").rglob("*.cc"))
    read = set(re.findall(r'parameter(?:s\.(?:has|text|all|duration|number))?\("(\w+)"', sources))
    assert read and read <= {name for route in routes_of_the_program() for name in route.parameters}
