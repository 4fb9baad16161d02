"""What tests of long writes share."""

from concurrent.futures import Future, ThreadPoolExecutor

from client import Reply
from node import Node, eventually

CANCELLED = "the write was cancelled: nothing is stored"
SLOW = 120  # seconds, in which a server with a sanitizer applies a large entry


def counting(limit: int = -1) -> str:
    """A SELECT that returns `limit` after counting to it. A million takes a fifth of a second."""
    return f"WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT {limit}) SELECT max(i) FROM n"


ENDLESS = f"INSERT INTO t(v) {counting()}"
LONG = f"INSERT INTO t(v) {counting(3_000_000)}"


def begin(node: Node, statements: list, path: str = "/db/execute",
          headers: dict | None = None) -> Future[Reply]:
    pool = ThreadPoolExecutor(1)
    reply = pool.submit(node.new_client().send, "POST", path, statements, headers)
    pool.shutdown(wait=False)
    return reply


def applying(node: Node) -> dict:
    return node.client.send("GET", "/activity", headers=node.login).json.get("applying", {})


def await_open(node: Node) -> str:
    """Returns the name of the next long write."""
    return eventually(lambda: (write := applying(node)).get("long") and write["request"],
                      within=SLOW, every=0.01)


def cancel(node: Node) -> None:
    """Cancels the next long write."""
    def try_once() -> bool:
        reply = node.client.send("POST", f"/activity?stop={await_open(node)}", headers=node.login)
        return reply.status == 200

    eventually(try_once, within=SLOW)
