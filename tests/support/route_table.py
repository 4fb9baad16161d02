"""The routes of the HTTP API."""

from guards import LIBSQL_PATHS
from node import ROOT

JSON = "application/json; charset=utf-8"
TEXT = "text/plain; charset=utf-8"
ROUTES = [
    # path, allowed methods, preset type, further paths that are the same route, and that are not
    ("/db/execute", "POST", JSON, ["/db/execute/"], ["/DB/execute"]),
    ("/db/query", "GET POST", JSON, ["/db/query/"], []),
    ("/db/watch", "GET POST", JSON, [], ["/db/watch/", "/db/watchX"]),
    ("/db/request", "POST", JSON, ["/db/request/"], []),
    ("/db/rows/", "POST", JSON, ["/db/rows/t"], ["/db/rows", "/db/rowsX"]),
    ("/db/script", "POST", JSON, [], []),
    ("/db/cancel", "POST", JSON, [], ["/db/cancelX"]),
    ("/db/dry-run", "POST", JSON, [], ["/db/dry-runX"]),
    ("/db/transaction", "POST", JSON, [], ["/db/transactionX", "/db/transaction/"]),
    ("/db/transaction/", "POST DELETE", JSON, ["/db/transaction/x", "/db/transaction/x/commit"],
     ["/db/transaction/x/", "/db/transaction/x/commitX", "/db/transaction//commit"]),
    *[(path, "POST", None, [], [path + "/", path + "X"]) for path in LIBSQL_PATHS],
    ("/mcp", "POST", None, [], ["/mcp/", "/mcpX", "/no-fk/mcp"]),
    ("/v2", "GET", None, [], ["/v2/", "/v1", "/v1/jobs"]),
    ("/v3", "GET", None, [], ["/v3-protobuf"]),
    ("/health", "GET", None, [], ["/healthX"]),
    ("/version", "GET", None, [], ["/version/"]),
    ("/dump", "GET", None, ["/no-fk/dump"], ["/dump/", "/no-fk/db/backup"]),
    ("/db/backup", "GET", None, ["/db/backup/"], []),
    ("/db/history", "GET DELETE", None, [], ["/db/history/", "/db/historyX"]),
    ("/db/history/jobs", "GET", None, [], ["/db/history/jobsX"]),
    ("/db/history/jobs/", "DELETE", None, ["/db/history/jobs/1"], []),
    ("/db/undo/", "GET POST", None, ["/db/undo/1"], ["/db/undoX"]),
    ("/db/load", "POST", None, ["/db/load/"], []),
    ("/db/sql", "GET POST", JSON, ["/db/sqlX"], []),
    ("/db/queue", "GET", JSON, [], ["/db/queueX", "/db/queue/"]),
    ("/db/queue/failed", "GET POST DELETE", None, [], ["/db/queue/failedX"]),
    ("/boot", "POST", None, [], ["/boot/", "/bootX"]),
    ("/snapshot", "POST", None, [], ["/snapshot/"]),
    ("/db/optimize", "POST", None, [], ["/db/optimize/", "/db/optimizeX"]),
    ("/reap", "POST", None, [], ["/reap/", "/reapX"]),
    ("/scrub", "POST", JSON, [], ["/scrub/", "/scrubX"]),
    ("/slow-query", "GET POST", JSON, [], ["/slow-query/"]),
    ("/activity", "GET POST", JSON, [], ["/activity/"]),
    ("/remove", "DELETE", None, ["/remove/"], []),
    ("/promote", "POST", None, [], ["/promote/"]),
    ("/demote", "POST", None, [], ["/demoteX"]),
    ("/status", "GET", JSON, ["/statusX", "/status/x"], []),
    ("/metrics", "GET", None, [], ["/metrics/"]),
    ("/metrics/samples", "GET", JSON, [], ["/metrics/samples/"]),
    ("/metrics/metadata", "GET", JSON, [], ["/metrics/metadata/"]),
    ("/nodes", "GET", JSON, ["/nodesX"], []),
    ("/leader", "GET POST", JSON, [], ["/leader/", "/leaderX"]),
    ("/readyz", "GET", None, ["/readyz/"], []),
    ("/licenses", "GET", TEXT, [], ["/licenses/"]),
    ("/console/", "GET", None, [], []),
]


def table_of_the_manual(heading):
    section = (ROOT / "docs/reference/api.md").read_text().split(f"\n## {heading}\n")[1].split("\n## ")[0]
    rows = [line.split(" | ") for line in section.splitlines() if line.startswith("| ")]
    return [[cell.strip("| ") for cell in row] for row in rows[1:]]
