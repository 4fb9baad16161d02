"""Runs each client as a child process, so that one test serves both languages.

A call is a line of JSON with Python's names and units. JSON lacks some values, so these are objects with the
key `$`: large integers, bytes, numbers that are not finite, and handles of clients and receipts.
"""

import json
import math
import subprocess
from pathlib import Path
from typing import NamedTuple


class Project(NamedTuple):
    """A folder outside the checkout, in which a client is installed."""
    folder: Path
    program: str
    adapter: str


class Raised(Exception):
    """`kind` is the error's class, or Invalid for the language's own errors about types and values."""

    def __init__(self, fields):
        super().__init__(f"{fields['kind']}: {fields['message']}")
        self.__dict__.update(fields)


class Handle:
    def __init__(self, adapter, number, key):
        self.adapter, self.number, self.key = adapter, number, key

    def __getattr__(self, method):
        return lambda *arguments, **options: self.adapter.call(self.number, method, *arguments, **options)


class Adapter:
    def __init__(self, project):
        self._process = subprocess.Popen([project.program, project.adapter], cwd=project.folder, text=True,
                                         stdin=subprocess.PIPE, stdout=subprocess.PIPE)

    def call(self, target, method, *arguments, **options):
        print(json.dumps([target, method, tagged(arguments), options]), file=self._process.stdin, flush=True)
        reply = json.loads(self._process.stdout.readline(), object_hook=self._untagged)
        if "raised" in reply:
            raise Raised(reply["raised"])
        return reply.get("returned")

    def pass_time(self, seconds):
        self.call(None, "pass_time", seconds)

    def close(self):
        self._process.communicate(timeout=30)

    def _untagged(self, value):
        match value:
            case {"$": "handle"}:
                return Handle(self, value["number"], value.get("key"))
            case {"$": kind, "text": text}:
                return {"int": int, "float": float, "bytes": bytes.fromhex}[kind](text)
        return value


def tagged(value):
    match value:
        case int() if abs(value) >= 2**53:
            return {"$": "int", "text": str(value)}
        case float() if not math.isfinite(value):
            return {"$": "float", "text": json.dumps(value)}
        case bytes():
            return {"$": "bytes", "text": value.hex()}
        case list() | tuple():
            return [tagged(each) for each in value]
        case dict():
            return {name: tagged(each) for name, each in value.items()}
    return value
