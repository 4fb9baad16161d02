"""Keeps rows in a file until the cluster has them."""

import json
import logging
import os
import secrets
from collections.abc import Mapping
from typing import Self

from .buffer_file import BufferFile
from .client import Client, rows_path
from .errors import Error, RequestError
from .nodes import Lost, Response, Stalled, node_timeout
from .repeats import check_repeats
from .values import error_in

BATCH_ROWS_MAX = 1000
# With its headers, such a request is below the 256 KiB from which a node counts it as large.
BATCH_BYTES_MAX = 250_000

log = logging.getLogger("rqlitepp")


class Buffer:
    """Gives each row a random `id`, and sends the row until a node confirms it. The table must drop a row
    whose `id` it has already, which the buffer checks with its first rows.

    An idempotency key cannot do that here. An outage may outlast the cluster's memory of keys, and a key
    stands for one whole batch, which could not shrink after an attempt that may have been stored.

    Threads may share a buffer, and processes may share its file.
    """

    def __init__(self, path: str | os.PathLike[str], client: Client, table: str, *,
                 bytes_max: int = 256 << 20, wait: bool = True, check_table: bool = True) -> None:
        """The file grows to `bytes_max`. Without `wait`, the buffer deletes rows once a node has accepted
        them. Then a killed node stores its rows late, and a power cut of that node can lose them.
        Without `check_table`, the caller vouches for the table."""
        self._file = BufferFile(path, table, bytes_max)
        self._bytes_max = bytes_max
        self._nodes = client._nodes
        self._table = table
        self._trusts_table = not check_table
        self._path = rows_path(table) + node_timeout(self._nodes.attempt_seconds) + ("&wait" if wait else "")

    def add(self, *rows: Mapping[str, object]) -> None:
        """Returns when all rows are on the disk. Raises BufferFull, and adds none, if they do not fit."""
        texts = [json.dumps(with_id(each)) for each in rows]
        if sum(map(len, texts)) > self._bytes_max // 2:
            raise ValueError("these rows take more than half of the buffer's bound")
        self._file.append(texts)

    def flush(self) -> None:
        """Sends all rows, oldest first. If each node has failed once, it raises Error: call it again later.

        A row that fails on the cluster becomes a dead letter there, and leaves the buffer. With `wait`,
        flush() raises its StatementError after it has sent the other rows."""
        after = failures = 0
        first_error: Error | None = None
        try:
            while rows := self._file.oldest(after, BATCH_ROWS_MAX, self._batch_bytes()):
                url, body = self._nodes.current, "\n".join(text for _, text in rows).encode()
                try:
                    if not self._trusts_table:
                        texts = [text for _, text in rows]
                        self._trusts_table = check_repeats(self._nodes, url, self._table, texts)
                    response = self._post(url, body)
                except RequestError as error:
                    log.warning("%s", error)
                    if len(rows) > 1 and (error.status == 413 or isinstance(error, Stalled)):
                        self._file.batch_bytes = len(body) // 2
                    if error.status != 413:
                        self._nodes.leave(url)
                        failures += 1
                        if failures == len(self._nodes.urls):
                            raise Error(f"rows stay in the buffer: {error}") from None
                    elif len(rows) == 1:
                        after = rows[0][0]  # so that this row does not hold up the later ones
                        first_error = first_error or Error(f"a row is too large, and stays: {error}")
                    continue
                self._file.delete(rows[0][0], rows[-1][0])
                self._let_batches_grow()
                failures, first_error = 0, first_error or error_in(response.body)
        finally:
            self._nodes.close()  # a node takes fewer connections than a large fleet has devices
        if first_error:
            raise first_error

    def has_unsent(self) -> bool:
        return self._file.has_rows()

    def close(self) -> None:
        self._file.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _post(self, url: str, body: bytes) -> Response:
        response = self._nodes.request(url, self._path, body)
        # A network's sign-in page has status 200 too, but only a node numbers what it has accepted.
        if not response.headers["X-Rqlite-Sequence-Number"]:
            raise Lost(f"{url}: status 200, but {response.body.get('error', 'not from a node')}")
        return response

    def _batch_bytes(self) -> int:
        return self._file.batch_bytes or BATCH_BYTES_MAX

    def _let_batches_grow(self) -> None:
        """Slowly, so that at a lasting limit only one batch in twelve fails."""
        if (size := self._batch_bytes()) < BATCH_BYTES_MAX:
            self._file.batch_bytes = min(size + size // 16 + 1, BATCH_BYTES_MAX)


def with_id(row: Mapping[str, object]) -> dict[str, object]:
    """The id is random, because a counter may restart like a clock. It fits into a JavaScript number."""
    copy = {**row}
    if copy.get("id") is None:
        copy["id"] = secrets.randbits(53)
    return copy
