"""A client of /db/watch."""

import http.client
import json
import math
import time
from urllib.parse import quote


class Unavailable(Exception):
    """The event `unavailable`, with its reason."""


class Events:
    """One stream. It uses GET for `queries`, and POST if there is a `body`."""

    def __init__(self, address, *queries, flags=(), body=None, headers=None, timeout=60):
        self._connection = http.client.HTTPConnection(address, timeout=timeout)
        path = "/db/watch?" + "&".join([*flags, *(f"q={quote(each)}" for each in queries)])
        self._connection.request("GET" if body is None else "POST", path,
                                 None if body is None else json.dumps(body), headers or {})
        self.response = self._connection.getresponse()
        assert self.response.status == 200, (self.response.status, self.response.read())

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def close(self):
        self.response.close()
        self._connection.close()

    def next(self, within=math.inf):
        """The JSON of the next event, or None at the end of the stream. Raises Unavailable."""
        fields = {}
        deadline = time.monotonic() + within  # signs of life keep the socket from timing out
        while line := self.response.readline().decode():
            assert time.monotonic() < deadline, f"no event within {within} s"
            name, _, value = line.rstrip("\n").partition(": ")
            fields[name] = value
            if line == "\n" and fields.get("event") == "alive":
                fields = {}
            elif line == "\n" and "data" in fields:
                if fields.get("event") == "unavailable":
                    raise Unavailable(json.loads(fields["data"])["error"])
                return json.loads(fields["data"])
        return None

    def value(self):
        """The first value in the next event."""
        return self.next()["results"][0]["values"][0][0]
