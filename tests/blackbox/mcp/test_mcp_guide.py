"""The commands and the JSON of docs/guides/mcp.md do what the page shows."""

import json
import re

from client import Client
from guards import basic
from guides import WRITE, bash_in, words_of
from node import ROOT, free_ports
from pages import steps_of, with_ports

PAGE = "docs/guides/mcp.md"
# The page uses the default ports, and a terminal of its own for the node.
PROGRAMS = """
rqlited() {
  command rqlited -http-addr localhost:4001 -raft-addr localhost:4002 "$@" >node.log 2>&1 &
  curl -sf --retry 60 --retry-delay 1 --retry-all-errors -u root:secret1 -o /dev/null localhost:4001/readyz
}
rqlite() { command rqlite -p 4001 "$@"; }
"""


def test_guide_does_what_it_shows(home):
    ports = free_ports(2)
    page = with_ports((ROOT / PAGE).read_text(), ports)
    users, configuration, call = re.findall(r"^```json\n(.*?)^```", page, re.M | re.S)
    (home / "users.json").write_text(users)
    [server] = json.loads(configuration)["mcpServers"].values()
    host, port, path = re.fullmatch(r"http://(\w+):(\d+)(/.*)", server["url"]).groups()
    client = Client(host, int(port))

    def result_of(method, params):
        message = {"jsonrpc": "2.0", "id": 1, "method": method, "params": params}
        return client.send("POST", path, message, server["headers"]).json["result"]

    def orders():
        return client.send("POST", "/db/query", ["SELECT * FROM orders"], basic("root", "secret1")).results

    (start, _), (create, _), *recovery = steps_of(PAGE)
    with bash_in(home) as enter:
        enter(with_ports(PROGRAMS, ports) + start + create)
        before = orders()
        assert "tools" in result_of("initialize", {"protocolVersion": "2025-11-25"})["capabilities"]
        text = result_of("tools/call", json.loads(call))["content"][0]["text"]
        name, shown_name = (re.search(r"Stored as write (\d+)", each)[1] for each in (text, page))
        assert f"```text\n{text.replace(name, shown_name, 1)}\n```" in page, text
        assert orders() != before
        for commands, shown in recovery:
            output = enter(commands.replace(f".undo {shown_name}", f".undo {name}"))
            assert words_of(WRITE.sub("N", output)) == words_of(WRITE.sub("N", shown))
        assert orders() == before
