"""Sends HTTP requests to the nodes of a cluster, and repeats them on the next node."""

import json
import os
import random
import re
import ssl
import time
from base64 import b64encode
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from http.client import HTTPConnection, HTTPException, HTTPMessage, HTTPSConnection
from typing import Any, TypeVar
from urllib.parse import urlsplit

from .errors import RequestError

T = TypeVar("T")

# A router may forget an idle connection, and a request on it would then wait for its whole timeout.
IDLE_SECONDS_MAX = 5
PAUSE_SECONDS_MAX = 1.0
ERROR_CHARACTERS_MAX = 500


class Transient(RequestError):
    """An attempt has failed, and another one may succeed."""


class Lost(Transient):
    """The request may have reached a node, but its outcome has not come back."""


class Stalled(Lost):
    """The request has timed out or was cut off, perhaps because of its size."""


class Declined(Transient):
    """A later attempt on this node would fail again, but another node may succeed."""


@dataclass(frozen=True)
class Response:
    status: int
    headers: HTTPMessage
    body: dict[str, Any]  # empty unless it is a JSON object


class Nodes:
    """Thread-safe. It follows no redirect and uses no proxy, so credentials go only to `urls`."""

    def __init__(self, urls: Sequence[str], token: str | Callable[[], str] | None, user: str | None,
                 password: str, ca_file: str | os.PathLike[str] | None, timeout: float) -> None:
        if not urls:
            raise ValueError("the client needs the URL of a node")
        if not 0 < timeout <= 86400:
            raise ValueError("the timeout must be more than 0 seconds, and at most a day")
        if token is not None and (user is not None or password):
            raise ValueError("pass either a token, or a user and a password")
        self.urls = [checked_url(each) for each in urls]
        self.timeout = timeout
        # A silent node leaves time for two others. The last attempt gets as much, because a shorter
        # one would time out, and make the outcome unknown without need.
        self.attempt_seconds = timeout / 3
        self._current = 0
        self._token = token
        self._basic = None if user is None else b64encode(f"{user}:{password}".encode()).decode()
        has_tls = any(urlsplit(each).scheme == "https" for each in self.urls)
        self._tls = ssl.create_default_context(cafile=ca_file) if has_tls else None
        self._process = os.getpid()  # that has opened the idle connections
        self._idle: dict[str, list[tuple[HTTPConnection, float]]] = {each: [] for each in self.urls}

    @property
    def current(self) -> str:
        """The client stays with one node, because only one node's queue keeps an order."""
        return self.urls[self._current]

    def leave(self, url: str) -> None:
        if self.current == url:  # or another thread has left it already
            self._current = (self._current + 1) % len(self.urls)

    def retry(self, attempt: Callable[[str], T], deadline: float) -> T:
        """Calls `attempt` with one node after another, while it raises Transient."""
        last = RequestError("earlier writes have used up the timeout")
        declined, pause, failures = set(), 0.05, 0
        while time.monotonic() < deadline:
            url = self.current
            try:
                return attempt(url)
            except Transient as failure:
                last = failure
            self.leave(url)
            if isinstance(last, Declined):
                declined.add(url)
                if declined >= set(self.urls):
                    break
            failures += 1
            if failures % len(self.urls) == 0:
                # Random, so that the clients of a failed node do not all return at once.
                time.sleep(max(0, min(random.uniform(pause / 2, pause), deadline - time.monotonic())))
                pause = min(2 * pause, PAUSE_SECONDS_MAX)
        raise RequestError(str(last), last.status)

    def request(self, url: str, path: str, body: bytes | None = None, key: str | None = None,
                seconds: float = 0) -> Response:
        """One attempt. It raises unless the status is 200. `seconds` allows a longer silence than usual."""
        seconds = max(seconds, self.attempt_seconds)
        headers = {"Content-Type": "application/json"}
        scheme, secret = self._credentials()
        if secret:
            headers["Authorization"] = f"{scheme} {secret}"
        if key:
            headers["Idempotency-Key"] = key
        status, received, content = self._exchange(url, path, seconds, body, headers)
        if status == 200:
            return Response(status, received, json_object(content))
        text = content.decode(errors="replace").strip()
        if secret:  # a proxy's error page may repeat the request's headers
            text = text.replace(secret, "...")
        message = f"{url}: status {status} {text[:ERROR_CHARACTERS_MAX]}".strip()
        raise error_class(status, is_from_node="X-Rqlite-Version" in received)(message, status)

    def close(self) -> None:
        for idle in self._idle.values():
            with suppress(IndexError):
                while True:
                    idle.pop()[0].close()

    def _credentials(self) -> tuple[str, str | None]:
        if self._token is None:
            return "Basic", self._basic
        token = (self._token() if callable(self._token) else self._token).strip()
        # The error of http.client would show the token.
        if not re.fullmatch(r"[!-~]+", token):
            raise RequestError("the token is empty, or has characters other than visible ASCII")
        return "Bearer", token

    def _exchange(self, url: str, path: str, seconds: float, body: bytes | None,
                  headers: dict[str, str]) -> tuple[int, HTTPMessage, bytes]:
        connection = self._connection(url, seconds)
        method = "GET" if body is None else "POST"
        is_cut_off = False
        try:
            try:
                connection.request(method, urlsplit(url).path + path, body, headers)
            except (ConnectionError, ssl.SSLEOFError):
                is_cut_off = True  # a proxy may have sent status 413 without reading the body
            response = connection.getresponse()
            content = response.read()
        except (OSError, HTTPException) as error:
            connection.close()
            kind = Stalled if is_cut_off or isinstance(error, TimeoutError) else Lost
            # An HTTPException may quote what the other side has sent.
            reason = error if isinstance(error, OSError) else type(error).__name__
            raise kind(f"{url}: no response: {reason}") from None
        if is_cut_off or response.will_close:
            connection.close()
        else:
            self._idle[url].append((connection, time.monotonic()))
        return response.status, response.headers, content

    def _connection(self, url: str, seconds: float) -> HTTPConnection:
        if self._process != os.getpid():
            self.close()  # after a fork, two processes would read each other's responses
            self._process = os.getpid()
        with suppress(IndexError):  # pop() is atomic, so no two threads get the same connection
            while True:
                connection, since = self._idle[url].pop()
                if time.monotonic() - since < IDLE_SECONDS_MAX:
                    connection.sock.settimeout(seconds)
                    return connection
                connection.close()
        parts = urlsplit(url)
        to_connect = self.attempt_seconds
        connection = (HTTPSConnection(parts.netloc, timeout=to_connect, context=self._tls)
                      if parts.scheme == "https" else HTTPConnection(parts.netloc, timeout=to_connect))
        try:
            connection.connect()
        except OSError as error:
            connection.close()
            kind = Declined if isinstance(error, ssl.SSLCertVerificationError) else Transient
            raise kind(f"{url}: {error}") from None
        connection.sock.settimeout(seconds)
        return connection


def checked_url(url: str) -> str:
    """The errors leave out the URL, which may have a password."""
    if re.search(r"[@?#\s]", url):
        raise ValueError("a node's URL cannot have credentials or parameters")
    parts = urlsplit(url)
    if parts.scheme not in ("http", "https") or not parts.hostname or parts.port == 0:
        raise ValueError("a node's URL has the form https://host:4001")
    return url.rstrip("/")


def error_class(status: int, is_from_node: bool) -> type[RequestError]:
    if status == 429 or status == 503 and is_from_node:
        return Transient
    if status in (408, 504) and not is_from_node:
        return Stalled
    # A proxy may fail after a node has taken the request. 202 and 408 mean that the request still waits.
    if status < 300 or status == 408 or status >= 500 and status != 501:
        return Lost
    return RequestError


def json_object(content: bytes) -> dict[str, Any]:
    try:
        parsed = json.loads(content.decode(errors="replace"))
    except ValueError:
        return {}
    return parsed if isinstance(parsed, dict) else {}


def node_timeout(seconds: float) -> str:
    """The parameter with which a node responds before the client gives up the attempt."""
    return f"timeout={max(1, int(seconds * 750))}ms"
