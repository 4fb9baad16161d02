"""A client of /mcp, in the protocol's revision 2026-07-28."""

import json
import re

REVISION = "2026-07-28"
META = {"io.modelcontextprotocol/protocolVersion": REVISION, "io.modelcontextprotocol/clientCapabilities": {}}
RESULT_BYTES_MAX = 10_000


class Agent:
    """Has its own connection. Not thread-safe."""

    def __init__(self, node, headers=None):
        self.client = node.new_client(timeout=120)
        self.headers = headers or {}

    def send(self, method, **params):
        headers = {"Content-Type": "application/json", "MCP-Protocol-Version": REVISION, "Mcp-Method": method}
        if "name" in params:
            headers["Mcp-Name"] = params["name"]
        message = {"jsonrpc": "2.0", "id": 1, "method": method, "params": params | {"_meta": META}}
        return self.client.send("POST", "/mcp", message, headers | self.headers)

    def tools(self):
        return [tool["name"] for tool in self.send("tools/list").json["result"]["tools"]]

    def call(self, tool, **arguments):
        """Returns whether the call succeeded, and its text."""
        reply = self.send("tools/call", name=tool, arguments=arguments)
        assert (reply.status, reply.headers["Content-Type"]) == (200, "application/json"), reply.text
        [block] = reply.json["result"]["content"]
        assert len(block["text"].encode()) <= RESULT_BYTES_MAX
        return not reply.json["result"]["isError"], block["text"]

    def must(self, tool, **arguments):
        is_ok, text = self.call(tool, **arguments)
        assert is_ok, text[:1000]
        return text

    def error(self, tool, **arguments):
        is_ok, text = self.call(tool, **arguments)
        assert not is_ok, (arguments, text[:1000])
        return text

    def json(self, tool, **arguments):
        return json.loads(self.must(tool, **arguments).splitlines()[-1])

    def rows(self, sql):
        return self.json("query", sql=sql)["results"][0].get("values", [])

    def write(self, sql, **arguments):
        """Returns the name of the write."""
        return re.match(r"Stored as write (\d+)", self.must("write", sql=sql, **arguments))[1]
