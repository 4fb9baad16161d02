"""Routes and what each asks for, users, and how a node that knows them is asked."""

import base64
import re
from typing import NamedTuple

from node import ROOT

JSON = "application/json; charset=utf-8"
ALL = ["backup", "demote", "execute", "history", "join", "join-read-only", "leader-ops", "load", "optimize",
       "promote", "query", "ready", "remove", "snapshot", "status", "ui"]


class Route(NamedTuple):
    method: str
    path: str
    needed: list
    preset: str | None  # the type of its refusals
    refusal: bytes = b""  # the body of its 401


# libSQL's clients show the body, and JavaScript's reads it only with exactly this type.
LIBSQL_PATHS = ["/v1/execute", "/v1/batch", "/v2/pipeline", "/v3/pipeline", "/v3/cursor"]
LIBSQL_REFUSAL = (b'{"message":"the token must be user:password of a user who may query",'
                  b'"code":"UNAUTHORIZED","error":true}')
MCP_REFUSAL = (b'{"jsonrpc":"2.0","id":null,"error":{"code":-32600,"message":"unauthorized: send the header '
               b"'Authorization: Bearer user:password' for a user with the permission query or limited\"}}")

# For each method of a route at least one request, which somebody who may do it would be answered.
ROUTES = [
    Route("POST", "/db/execute", ["execute"], JSON),
    Route("POST", "/db/execute?queue", ["execute"], JSON),
    Route("POST", "/db/rows/t", ["execute"], JSON),
    Route("GET", "/db/query?q=SELECT%201", ["query"], JSON),
    Route("POST", "/db/query", ["query"], JSON),
    # These get status 400, because they have no statements. A stream would never end.
    *(Route(method, "/db/watch", ["query"], JSON) for method in ("GET", "POST")),
    Route("POST", "/db/request", ["query", "execute"], JSON),
    Route("POST", "/db/script", ["query", "execute"], JSON),
    Route("POST", "/db/dry-run", ["query", "execute"], JSON),
    Route("POST", "/db/cancel?key=k", ["execute"], JSON),
    Route("POST", "/db/transaction", ["query", "execute"], JSON),
    Route("POST", "/db/transaction/name/commit", ["query", "execute"], JSON),
    Route("DELETE", "/db/transaction/name", ["query", "execute"], JSON),
    *[Route("POST", path, ["query"], "application/json", LIBSQL_REFUSAL) for path in LIBSQL_PATHS],
    Route("POST", "/", ["query"], "application/json", LIBSQL_REFUSAL.replace(
        b"true", b'"the token must be user:password of a user who may query"')),
    Route("GET", "/dump", ["backup"], "application/json", LIBSQL_REFUSAL.replace(b"query", b"back up")),
    Route("POST", "/mcp", ["query"], "application/json", MCP_REFUSAL),
    Route("GET", "/db/backup", ["backup"], None),
    Route("GET", "/db/history", ["history"], None),
    Route("DELETE", "/db/history", ["history", "load"], None),
    Route("GET", "/db/history/jobs", ["history"], None),
    Route("DELETE", "/db/history/jobs/1", ["history"], None),
    Route("GET", "/db/query?at=1&q=SELECT%201", ["query", "history"], JSON),
    Route("POST", "/db/query?before=1", ["query", "history"], JSON),
    Route("GET", "/db/backup?at=1", ["backup", "history"], None),
    Route("GET", "/db/undo/1", ["history"], None),
    Route("POST", "/db/undo/1", ["history", "execute"], None),
    Route("GET", "/db/queue", ["execute"], JSON),
    *(Route(method, "/db/queue/failed", ["query", "execute"], None) for method in ("GET", "POST", "DELETE")),
    Route("GET", "/db/queue?sequence_number=1&wait", ["execute"], JSON),
    Route("POST", "/snapshot", ["snapshot"], None),
    Route("GET", "/status", ["status"], JSON),
    Route("GET", "/metrics", ["status"], None),
    Route("GET", "/metrics/samples", ["status"], JSON),
    Route("GET", "/metrics/metadata", ["status"], JSON),
    Route("GET", "/readyz", ["ready"], None),
    Route("GET", "/readyz?noleader", ["ready"], None),
    Route("POST", "/db/load", ["load"], None),
    Route("GET", "/db/sql?q=SELECT%201", ["query"], JSON),
    Route("POST", "/db/sql", ["query"], JSON),
    Route("POST", "/boot", ["load"], None),
    Route("POST", "/db/optimize", ["optimize"], None),
    Route("POST", "/reap", ["snapshot"], None),
    Route("GET", "/slow-query", ["leader-ops"], JSON),
    Route("POST", "/slow-query?threshold=0s", ["leader-ops"], JSON),
    Route("GET", "/activity", ["leader-ops"], JSON),
    Route("POST", "/activity?stop=1", ["leader-ops"], JSON),
    Route("POST", "/activity?stop=1.1", ["leader-ops"], JSON),
    Route("POST", "/scrub", ["leader-ops"], JSON),
    Route("DELETE", "/remove", ["remove"], None),
    Route("POST", "/promote", ["promote"], None),
    Route("POST", "/demote", ["demote"], None),
    Route("GET", "/nodes", ["status"], JSON),
    Route("GET", "/leader", ["leader-ops"], JSON),
    Route("POST", "/leader", ["leader-ops"], JSON),
    Route("GET", "/licenses", ["status"], "text/plain; charset=utf-8"),
    Route("GET", "/debug/vars", ["status"], JSON),
    Route("GET", "/debug/pprof/heap", ["status"], None),
    Route("GET", "/console/", ["ui"], None),
    Route("GET", "/console/nothing", ["ui"], None),
    Route("HEAD", "/console/static/console.js", ["ui"], None),
]

# What everybody may ask: where the console is, and the probes of libSQL's clients.
OPEN_PATHS = ["/", "", "/console", "/v2", "/v3", "/health", "/version"]


class ProgramRoute(NamedTuple):
    path: str
    is_prefix: bool
    methods: list  # empty: all
    needed: list
    parameters: frozenset

    def serves(self, method, target):
        path = target.split("?")[0]
        method = "GET" if method == "HEAD" else method
        is_for_the_past = "history" in self.needed and self.path in ("/db/query", "/db/backup")
        if is_for_the_past and not re.search(r"[?&](at|before)=", target):
            return False
        return ((not self.methods or method in self.methods)
                and (path.startswith(self.path) if self.is_prefix else path == self.path))


def routes_of_the_program():
    """As src/api/http/routes.cc has them."""
    source = (ROOT / "src/api/http/routes.cc").read_text()
    table = source.split("std::to_array<Route>({", 1)[1].split("\n  });", 1)[0].replace("kMcpPath", '"/mcp"')
    lists = dict(re.findall(r'std::string_view (k\w+) =\s*"([^"]*)";', source))
    spelled = {name.replace("-", ""): name for name in ALL}
    routes = []
    for row in re.split(r"^ {6}\{", table, flags=re.M)[1:]:
        path, prefix, methods, needed = re.match(
            r'"([^"]*)",\s*(true|false),\s*(?:"([^"]*)"|\{\}),\s*(?:or_limited\()?\{([^}]*)\}',
            row).groups("")
        taken = re.findall(r"\w+", "".join(re.findall(r"takes\(\{([^}]*)\}", row)))
        parameters = frozenset(name for each in taken for name in lists.get(each, each).split())
        routes.append(ProgramRoute(path, prefix == "true", methods.split(),
                                   [spelled[each.strip()[1:].lower()] for each in needed.split(",") if each],
                                   parameters))
    handlers = re.findall(r"\b(?:local|routed|delegated)\(", table)
    assert len(routes) == len(handlers), "the table has another form"
    return routes


def basic(user_name, password, scheme="Basic"):
    pair = base64.b64encode(f"{user_name}:{password}".encode()).decode()
    return {"Authorization": f"{scheme} {pair}"}


def user(name, *perms, password="pw"):
    return {"username": name, "password": password, "perms": list(perms)}


def ask(node, method, path, headers=None, body=None):
    return node.client.send(method, path, body, headers)


BCRYPT_OF_SECRET = "$2b$04$CCCCCCCCCCCCCCCCCCCCC.4K7lyz.nKATbsiu/RcZjqWyDNnj87qG"
