"""Sends the writes of one client, so that the cluster runs each once, and all in their order.

A node runs its queue in order, but a killed node keeps what it has accepted until it starts again. So the
writer remembers the accepted writes until it knows that they have run. Before another node gets a new write,
the writer asks that node which of them have not run, and sends those again with their idempotency keys.
It never repeats a write only to learn its outcome, because the cluster may have forgotten the key.

A limited user may not ask for outcomes, so the writer sends that user's writes with `wait`.
"""

import re
import secrets
import threading
import time
from collections import deque
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, TypeVar

from .errors import OutcomeUnknown, RequestError, StatementError
from .nodes import Lost, Nodes, Response, Transient, node_timeout
from .values import error_in

T = TypeVar("T")

PENDING_WRITES_MAX = 10_000
PENDING_BYTES_MAX = 16 << 20
# For an older write, the state `unknown` may mean that the cluster has forgotten it.
PENDING_SECONDS_MAX = 600


@dataclass(eq=False)
class Write:
    path: str  # ends where more parameters can follow
    body: bytes  # emptied when the writer will not send it again
    key: str
    may_be_stored: bool = False
    accepted_at: float = 0
    node: str = ""
    number: str = ""
    has_run: bool = False
    error: StatementError | None = None


class Receipt:
    """A node has accepted this queued write."""

    def __init__(self, writer: "Writer", write: Write) -> None:
        self.key = write.key
        self._writer, self._write = writer, write

    def wait(self, timeout: float | None = None) -> None:
        """Returns when the write is stored. Raises StatementError if it has failed, and OutcomeUnknown if no
        node has told its outcome within `timeout` seconds. Then you may call wait() again."""
        self._writer.wait(self._write, timeout)


class Writer:
    """Thread-safe: writes take turns."""

    def __init__(self, nodes: Nodes) -> None:
        self._nodes = nodes
        self._lock = threading.Lock()
        # Guarded by the lock.
        self._pending: deque[Write] = deque()  # accepted, and not known to have run; oldest first
        self._pending_bytes = 0
        self._holder: str | None = None  # the URL of the node whose queue has all pending writes
        self._may_look_up: bool | None = None
        self._last_success = 0.0

    def execute(self, path: str, body: bytes, key: str | None) -> dict[str, Any]:
        """Returns the body of the response, which may have a statement's error."""
        write = Write(path, body, checked_key(key))

        def attempt(url: str, _: float) -> dict[str, Any]:
            self._catch_up(url)
            return self._post(url, write).body

        return self._in_turn(write, attempt)

    def queue(self, path: str, body: bytes, key: str | None, has_dead_letter: bool) -> Receipt:
        """`has_dead_letter`: whether the node keeps the write even if it fails with `wait`."""
        write = Write(path, body, checked_key(key))

        def attempt(url: str, deadline: float) -> None:
            may_look_up = self._may_look_up
            if may_look_up is None:
                may_look_up = self._ask_for_permission(url)
            self._catch_up(url)
            self._make_space(url, deadline)
            self._enqueue(url, write, waits=not may_look_up)
            # Not earlier, because an invalid token also gets status 401.
            self._may_look_up = may_look_up
            if may_look_up:
                write.accepted_at = time.monotonic()
                self._pending.append(write)
                self._pending_bytes += len(body)
            else:
                write.body = b""
                if write.error and not has_dead_letter:
                    raise write.error  # or a caller who never waits would lose the write unnoticed

        self._in_turn(write, attempt)
        return Receipt(self, write)

    def wait(self, write: Write, timeout: float | None) -> None:
        deadline = time.monotonic() + max(0.01, self._nodes.timeout if timeout is None else timeout)

        def attempt(url: str) -> None:
            if write.body and self._holder != url:
                with self._lock:
                    self._catch_up(url)
            state = self._look_up(url, write, until=deadline)
            with self._lock:
                self._note(url, write, state)

        try:
            if not write.has_run:
                self._nodes.retry(attempt, deadline)
        except RequestError as error:
            raise unknown(write, error) from None
        if write.error:
            raise write.error

    def _in_turn(self, write: Write, attempt: Callable[[str, float], T]) -> T:
        called_at = time.monotonic()
        with self._lock:
            # The wait for earlier writes counts only while they fail, so that an outage builds no backlog.
            deadline = max(called_at, self._last_success) + self._nodes.timeout
            try:
                result = self._nodes.retry(lambda url: attempt(url, deadline), deadline)
            except RequestError as error:
                if write.may_be_stored:
                    raise unknown(write, error) from None
                raise
            self._last_success = time.monotonic()
            return result

    def _post(self, url: str, write: Write, parameters: str = "") -> Response:
        """Returns only a response that accepts the write, or has its outcome."""
        try:
            response = self._nodes.request(url, write.path + parameters, write.body, write.key)
            check_write(url, response)
        except Lost:
            write.may_be_stored = True
            raise
        return response

    def _enqueue(self, url: str, write: Write, waits: bool) -> None:
        timeout = node_timeout(self._nodes.attempt_seconds)
        response = self._post(url, write, timeout + ("&wait" if waits else ""))
        write.node = response.headers.get("X-Rqlite-Node", "")
        write.number = response.headers.get("X-Rqlite-Sequence-Number", "")
        # While its dead letters are full, a node reports an error also without `wait`.
        if (error := error_in(response.body)) or waits:
            write.error, write.has_run = error, True

    def _ask_for_permission(self, url: str) -> bool:
        try:
            self._nodes.request(url, "/db/queue?sequence_number=0")
        except RequestError as error:
            if error.status not in (401, 403):
                raise
            return False
        return True

    def _look_up(self, url: str, write: Write, until: float | None = None) -> str:
        """Returns the write's state. Without a time to wait `until`, the node answers alone, because the
        accepting node may be silent."""
        path = f"/db/queue?sequence_number={write.number}"
        if until is not None:
            seconds = min(self._nodes.attempt_seconds, until - time.monotonic())
            path += f"&wait&{node_timeout(seconds)}" + (f"&node={write.node}" if write.node else "")
        body = self._nodes.request(url, path).body
        if "state" not in body:
            raise Lost(f"{url}: status 200, but not from a node")
        if body["state"] in ("applied", "failed"):
            write.error, write.has_run = error_in(body), True
        return str(body["state"])

    def _note(self, url: str, write: Write, state: str) -> None:
        """Takes the result of a wait. Raises unless the write has run."""
        if write.has_run:
            return self._forget_through(write)
        if state == "unknown" and write.body:
            self._holder = None  # a power cut has lost the write, or its node is down behind a proxy
        raise Transient(f"{url}: the write's state is {state}")

    def _catch_up(self, url: str) -> None:
        """Afterwards, each pending write has run, or is in the queue of this node."""
        while self._pending and time.monotonic() - self._pending[0].accepted_at > PENDING_SECONDS_MAX:
            self._forget_through(self._pending[0])
        if self._holder == url:
            return
        self._holder = None
        for write in reversed(list(self._pending)):
            self._look_up(url, write)
            if write.has_run:
                self._forget_through(write)
                break
        for write in self._pending:
            self._enqueue(url, write, waits=False)
        self._holder = url

    def _make_space(self, url: str, deadline: float) -> None:
        while len(self._pending) >= PENDING_WRITES_MAX or self._pending_bytes >= PENDING_BYTES_MAX:
            # The older half has usually run, so that this costs one request and no wait.
            write = self._pending[len(self._pending) // 2]
            self._note(url, write, self._look_up(url, write, until=deadline))

    def _forget_through(self, write: Write) -> None:
        while write.body:
            oldest = self._pending.popleft()
            self._pending_bytes -= len(oldest.body)
            oldest.body = b""


def check_write(url: str, response: Response) -> None:
    """Raises unless the response accepts the write, or has its outcome."""
    # A network's sign-in page has status 200 too.
    if "results" not in response.body and "X-Rqlite-Sequence-Number" not in response.headers:
        raise Lost(f"{url}: status 200, but not from a node")
    if "error" not in response.body:
        return
    message, outcome = f"{url}: {response.body['error']}", response.headers["X-Rqlite-Outcome"]
    if "Idempotency-Replayed" in response.headers and outcome != "unknown":
        return
    raise (RequestError if outcome == "not-stored" else Lost)(message, response.status)


def checked_key(key: str | None) -> str:
    if key is None:
        return secrets.token_urlsafe(16)
    if not re.fullmatch(r"[!-~]{1,255}", key):
        raise ValueError("an idempotency key has 1 to 255 visible ASCII characters")
    return key


def unknown(write: Write, cause: RequestError) -> OutcomeUnknown:
    message = f"the outcome is unknown, so repeat the write only with the key {write.key}: {cause}"
    return OutcomeUnknown(message, write.key)
