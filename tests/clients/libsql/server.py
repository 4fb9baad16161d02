"""Where the node is that with_servers.py started, and rqlite's own API as a witness of what it stores."""

import base64
import json
import os
import urllib.request

URL, TOKEN, IDLE = os.environ["LIBSQL_URL"], os.environ["LIBSQL_TOKEN"], int(os.environ["LIBSQL_IDLE"])
JWT = os.environ["LIBSQL_JWT"]
ADDRESS = URL.removeprefix("http://")


def ask(url, body=None):
    login = {"Authorization": "Basic " + base64.b64encode(TOKEN.encode()).decode()} if TOKEN else {}
    request = urllib.request.Request(url, body and json.dumps(body).encode(),
                                     {"Content-Type": "application/json", **login})
    with urllib.request.urlopen(request, timeout=30) as response:
        return json.load(response)


def rows(*statements):
    """Runs the statements, which have to succeed; the rows of the last one."""
    results = ask(f"{URL}/db/request", statements)["results"]
    assert not any("error" in result for result in results), results
    return [tuple(row) for row in results[-1].get("values", [])]


def conflicts():
    """How many transactions have ended in a conflict."""
    nodes = ask(f"{URL}/nodes").values()
    return sum(ask(f"{node['api_addr']}/status")["transactions"]["ended"]["conflict"] for node in nodes)
