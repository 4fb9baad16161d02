"""The calls of an application."""

import os
import time
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any, Self
from urllib.parse import quote

from .errors import RequestError
from .nodes import Declined, Lost, Nodes
from .values import (Level, Parameters, Result, Row, Statement, decode_result, encode_rows, encode_statements,
                     error_in)
from .writer import Receipt, Writer

AS_STORED = "verbatim&blob_array"


class Client:
    """Sends each write with an idempotency key, and repeats it on any node, so that the cluster runs it once.

    The cluster runs the writes of one client in the order of their calls. Threads may share a client.
    A call raises RequestError if it had no effect, StatementError if a statement has failed, and
    OutcomeUnknown if its write may be stored.
    """

    def __init__(self, urls: str | Sequence[str], *, token: str | Callable[[], str] | None = None,
                 user: str | None = None, password: str = "", ca_file: str | os.PathLike[str] | None = None,
                 timeout: float = 30) -> None:
        """If `token` is a function, the client calls it for each request. `ca_file` replaces the system's
        authorities. `timeout` is how many seconds a call keeps trying."""
        urls = [urls] if isinstance(urls, str) else urls
        self._nodes = Nodes(urls, token, user, password, ca_file, timeout)
        self._writer = Writer(self._nodes)

    def send(self, table: str, rows: Iterable[Mapping[str, object]], *, transaction: bool = False,
             key: str | None = None) -> Receipt:
        """Queues an INSERT for each row. Without `transaction`, a failing row does not stop the others."""
        path = rows_path(table) + ("transaction&" if transaction else "")
        return self._writer.queue(path, encode_rows(rows), key, has_dead_letter=True)

    def queue(self, sql: str, parameters: Parameters = (), *, key: str | None = None) -> Receipt:
        body = encode_statements([(sql, parameters)])
        return self._writer.queue("/db/execute?queue&", body, key, has_dead_letter=False)

    def queue_batch(self, statements: Iterable[Statement], *, key: str | None = None) -> Receipt:
        """Queues the statements as one transaction."""
        body = encode_statements(statements)
        return self._writer.queue("/db/execute?queue&transaction&", body, key, has_dead_letter=False)

    def execute(self, sql: str, parameters: Parameters = (), *, key: str | None = None) -> Result:
        """Returns when the write is stored."""
        body = encode_statements([(sql, parameters)])
        return results_in(self._writer.execute(f"/db/execute?{AS_STORED}", body, key))[-1]

    def execute_batch(self, statements: Iterable[Statement], *, key: str | None = None) -> list[Result]:
        """Runs the statements as one transaction, and returns when that is stored."""
        body = encode_statements(statements)
        return results_in(self._writer.execute(f"/db/execute?transaction&{AS_STORED}", body, key))

    def query(self, sql: str, parameters: Parameters = (), *, level: Level = "weak") -> list[Row]:
        """Does not wait for queued writes: call wait() on the last receipt first."""
        body = encode_statements([(sql, parameters)])
        deadline = time.monotonic() + self._nodes.timeout

        def attempt(url: str) -> dict[str, Any]:
            # A slow query looks like a silent node, and would be as slow on the next one.
            seconds = max(self._nodes.attempt_seconds, deadline - time.monotonic())
            path = f"/db/query?{AS_STORED}&level={quote(level)}&timeout={seconds:.3f}s"
            reply = self._nodes.request(url, path, body, seconds=seconds).body
            if "error" in reply:
                raise Declined(f"{url}: {reply['error']}", 200)
            if "results" not in reply:
                raise Lost(f"{url}: status 200, but not from a node")
            return reply

        reply = self._nodes.retry(attempt, deadline)
        rows = results_in(reply)[-1].rows
        if rows and len(rows[0]) < len(reply["results"][-1]["columns"]):
            raise RequestError("two columns have the same name: rename one with AS")
        return rows

    def close(self) -> None:
        """Closes the connections. The nodes still run the writes that they have accepted."""
        self._nodes.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


def rows_path(table: str) -> str:
    return f"/db/rows/{quote(table, safe='')}?"


def results_in(body: Mapping[str, Any]) -> list[Result]:
    if error := error_in(body):
        raise error
    # A statement that is only a comment has no result.
    return [decode_result(each) for each in body["results"] or [{}]]
