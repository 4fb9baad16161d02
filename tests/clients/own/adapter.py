"""The Python client's side of adapters.py."""

import dataclasses
import json
import sys
import time
import traceback

import rqlitepp

handles = []


def pass_time(seconds):
    now = time.monotonic
    time.monotonic = lambda: now() + seconds


def untagged(value):
    if "$" not in value:
        return value
    return {"int": int, "float": float, "bytes": bytes.fromhex}[value["$"]](value["text"])


def tagged(value):
    if isinstance(value, bytes):
        return {"$": "bytes", "text": value.hex()}
    if isinstance(value, rqlitepp.Result):
        return dataclasses.asdict(value)
    handles.append(value)
    return {"$": "handle", "number": len(handles) - 1, "key": getattr(value, "key", None)}


def described(error):
    kind = "Invalid" if isinstance(error, TypeError | ValueError) else type(error).__name__
    shown = "".join(traceback.format_exception(error)) + repr(vars(error))
    return {"kind": kind, "message": str(error), "shown": shown, **vars(error)}


FUNCTIONS = {"Client": rqlitepp.Client, "pass_time": pass_time}

for line in sys.stdin:
    target, method, arguments, options = json.loads(line, object_hook=untagged)
    try:
        function = FUNCTIONS[method] if target is None else getattr(handles[target], method)
        reply = {"returned": function(*arguments, **options)}
    except Exception as error:
        reply = {"raised": described(error)}
    print(json.dumps(reply, default=tagged), flush=True)
