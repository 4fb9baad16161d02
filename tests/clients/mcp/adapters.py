"""The official MCP clients behind one interface, each in a process of its own.

An adapter reads lines of JSON: a tool's `name` and `arguments`, or null to list the tools. It connects at
the first line. It answers each with `error`, the text of the client's exception, or else with `result` and
the `revision` of the protocol that the client has sent in its HTTP header.
"""

import json
import select
import subprocess
import sys

from node import ROOT

NODE = ["node", ROOT / "build/clients/mcp/adapter.mjs"]  # scripts/client-tests copies it beside its modules
PYTHON = [sys.executable, ROOT / "tests/clients/mcp/adapter.py"]
CLIENTS = {
    "js_sdk": ([*NODE, "sdk"], "2025-11-25"),
    "js_client_legacy": ([*NODE, "legacy"], "2025-11-25"),
    "js_client_modern": ([*NODE, "auto"], "2026-07-28"),
    "python_legacy": ([*PYTHON, "legacy"], "2025-11-25"),
    "python_modern": ([*PYTHON, "auto"], "2026-07-28"),
}


class ClientError(Exception):
    """The client raised an exception."""


class ToolError(Exception):
    """A result has `isError`."""


class Adapter:
    def __init__(self, name, address, login):
        self.name = name
        command, self._revision = CLIENTS[name]
        self._process = subprocess.Popen([*command, f"http://{address}/mcp", login], encoding="utf-8",
                                         stdin=subprocess.PIPE, stdout=subprocess.PIPE)

    def close(self):
        self._process.kill()
        self._process.communicate()

    def tools(self):
        return {tool["name"]: tool for tool in self._ask(None)["tools"]}

    def text(self, tool, **arguments):
        result = self._ask({"name": tool, "arguments": arguments})
        [block] = result["content"]
        if result["isError"]:
            raise ToolError(block["text"])
        return block["text"]

    def json(self, tool, **arguments):
        return json.loads(self.text(tool, **arguments))

    def rows(self, sql, *params):
        return self.json("query", sql=sql, params=params)["results"][0].get("values", [])

    def _ask(self, call):
        print(json.dumps(call), file=self._process.stdin, flush=True)
        assert select.select([self._process.stdout], [], [], 120)[0], f"{self.name} does not answer"
        line = self._process.stdout.readline()
        assert line, f"{self.name} has ended"
        answer = json.loads(line)
        if "error" in answer:
            raise ClientError(answer["error"])
        # A client silently falls back to the older generation if it cannot use the newer one.
        assert answer["revision"] == self._revision
        return answer["result"]
