"""Web pages: a browser sends what any page asks for, and says which page it was."""

import http.client
import json

import pytest

from guards import basic, user
from protocols.hrana_socket import HranaSocket
from protocols.peer_port import ask as ask_peer_port
from protocols.streams import statement
from protocols.tokens import bearer

PAGE = "https://app.example"
BROWSERS = {
    "over HTTPS and to localhost": {"Sec-Fetch-Site": "cross-site", "Origin": PAGE},
    "in clear": {"Origin": PAGE},
    "a page that hides its origin": {"Origin": "null"},
    "a neighbour": {"Sec-Fetch-Site": "same-site", "Origin": "http://localhost:3000"},
}
# What a page may send without asking first.
INSERT = "INSERT INTO t VALUES(1)"


def count(client):
    return client.value("SELECT count(*) FROM t")


def write(client, headers):
    return client.send("POST", "/db/execute", INSERT, {"Content-Type": "text/plain"} | headers)


@pytest.mark.parametrize("headers", BROWSERS.values(), ids=BROWSERS)
def test_write_from_page_of_other_site_is_refused(start_node, headers):
    client = start_node().client
    client.must("CREATE TABLE t(n)")
    reply = write(client, headers)
    assert reply.status == 403
    assert "-http-allow-origin does not allow that" in reply.text
    assert client.send("POST", "/snapshot", "", headers).status == 403
    assert client.send("GET", "/db/query?q=SELECT%201", None, headers).status == 403
    assert count(client) == 0


def test_large_body_from_other_site_is_refused_before_it_arrives(start_node):
    node = start_node()
    connection = http.client.HTTPConnection(node.host, node.port, timeout=20)
    connection.putrequest("POST", "/db/load")
    connection.putheader("Content-Length", "1000000000")
    connection.putheader("Origin", PAGE)
    connection.endheaders()
    assert connection.getresponse().status == 403
    connection.close()


def test_write_from_allowed_or_own_origin_succeeds(start_node):
    node = start_node("-http-allow-origin", PAGE)
    client = node.client
    client.must("CREATE TABLE t(n)")
    assert write(client, BROWSERS["over HTTPS and to localhost"]).status == 200
    assert write(client, BROWSERS["in clear"]).status == 200
    assert write(client, {"Origin": f"http://{node.address}"}).status == 200
    assert write(client, {"Sec-Fetch-Site": "same-origin", "Origin": "https://proxy"}).status == 200
    assert write(client, {"Origin": "https://evil.example"}).status == 403
    assert count(client) == 4


def test_only_node_without_credentials_refuses_a_page_that_rebinds_its_name(node, start_guarded):
    def status(of, name, **more):
        return of.client.send("GET", "/db/backup", None, {"Host": f"{name}:{of.port + 1}", **more}).status

    browser = {"User-Agent": "Mozilla/5.0"}
    assert status(node, "pages.example", **browser) == 403
    assert status(node, "pages.example") == status(node, "localhost", **browser) == 200
    assert status(start_guarded(user("*", "backup")), "pages.example", **browser) == 200


def test_operator_lists_more_host_names(start_node, make_node):
    client = start_node("-http-allow-host", "db.example, db").client
    for name, status in ("db.example", 200), ("db:8080", 200), ("pages.example", 403):
        reply = client.send("POST", "/db/query", ["SELECT 1"], {"Host": name, "Origin": f"http://{name}"})
        assert reply.status == status
    assert "-http-allow-host" in reply.text
    assert "is not a host name" in make_node("-http-allow-host", "http://db").fail_to_start()[1]


def send_by_each_protocol(node, sql, headers, token=None):
    """Returns the responses. `token` is for the protocols that take a password as a token."""
    def post(path, body, more=None):
        return node.client.send("POST", path, body, headers | (more or {})).text

    login = bearer(token) if token else {}
    step = {"stmt": statement(sql)}
    tool = {"name": "write" if sql == INSERT else "query", "arguments": {"sql": sql}}
    socket = HranaSocket(node, headers=headers).start(token)
    texts = [str(socket.ask("execute", stream_id=0, **step)),
             post("/db/execute" if sql == INSERT else "/db/query", [sql]),
             post("/v2/pipeline", {"requests": [{"type": "execute", **step}]}, login),
             post("/v3/cursor", {"batch": {"steps": [step]}}, login),
             post("/mcp", {"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": tool}, login)]
    socket.disconnect()
    return texts


def test_under_star_a_page_without_credentials_only_reads(make_member):
    leader = make_member("-http-allow-origin", "*")
    leader.start()
    follower = make_member("-http-allow-origin", "*", first=leader)
    follower.start()
    leader.client.must("CREATE TABLE t(n)")
    page = {"Origin": PAGE, "Content-Type": "application/json"} | basic("made", "up")
    for node in leader, follower:
        assert all("4711" in text for text in send_by_each_protocol(node, "SELECT 4700 + 11", page))
        send_by_each_protocol(node, INSERT, page)
        for path in ("/db/execute?queue&wait", "/db/request", "/db/script", "/db/transaction", "/db/rows/t",
                     "/db/load", "/snapshot", "/leader"):
            assert node.client.send("POST", path, [INSERT], page).status == 403, path
        assert node.client.send("DELETE", "/db/history", None, page).status == 403
    assert count(leader.client) == 0
    own = send_by_each_protocol(follower, INSERT, {"Origin": f"http://{follower.address}"})
    assert count(leader.client) == len(own)


def test_under_star_a_page_writes_only_with_credentials_of_its_own(make_node, home):
    users = home / "users.json"
    users.write_text(json.dumps([user("app", "query", "execute"), user("*", "ready", "query", "execute")]))
    node = make_node("-http-allow-origin", "*", "-auth", users)
    node.start()
    node.client.must("CREATE TABLE t(n)")
    as_json = {"Origin": PAGE, "Content-Type": "application/json"}
    send_by_each_protocol(node, INSERT, as_json | basic("app", "wrong"), "app:wrong")
    # The browser adds a saved password to this request.
    send_by_each_protocol(node, INSERT, {"Origin": PAGE, "Content-Type": "text/plain"} | basic("app", "pw"))
    assert count(node.client) == 0
    sent = send_by_each_protocol(node, INSERT, as_json | basic("app", "pw"), "app:pw")
    assert count(node.client) == len(sent)


def test_response_names_the_one_of_several_origins_that_asks(start_node):
    other = "http://localhost:3000"
    node = start_node("-http-allow-origin", f"{PAGE}, {other}")
    node.client.must("CREATE TABLE t(n)")
    # All on one connection, which must not remember an origin.
    for origin, status, allowed in [(PAGE, 200, [PAGE]), ("https://evil.example", 403, None),
                                    (other, 200, [other]), (None, 200, None)]:
        headers = {"Origin": origin} if origin else {}
        reply = write(node.client, headers)
        assert reply.status == status
        for each in (reply, node.client.send("OPTIONS", "/db/execute", None, headers)):
            assert each.headers.get_all("Access-Control-Allow-Origin") == allowed
            assert each.headers["Vary"] == "Origin"
    upgrade = {"Connection": "Upgrade", "Upgrade": "websocket", "Sec-WebSocket-Version": "13",
               "Sec-WebSocket-Key": "AAAAAAAAAAAAAAAAAAAAAA==", "Sec-WebSocket-Protocol": "hrana2"}
    for origin, status in [(PAGE, 101), (other, 101), ("https://evil.example", 403)]:
        connection = http.client.HTTPConnection(node.host, node.port, timeout=20)
        connection.request("GET", "/", headers=upgrade | {"Origin": origin})
        assert connection.getresponse().status == status
        connection.close()


def test_single_origin_is_named_in_every_response(start_node):
    reply = start_node("-http-allow-origin", PAGE).client.send("GET", "/status")
    assert reply.headers["Access-Control-Allow-Origin"] == PAGE and "Vary" not in reply.headers


@pytest.mark.quick
def test_follower_checks_origin_before_forwarding(trio):
    client = trio.followers()[0].client
    assert write(client, BROWSERS["in clear"]).status == 403
    own = {"Origin": f"http://{trio.followers()[0].address}"}
    assert client.send("POST", "/db/execute", ["SELECT 1"], own).results == [{}]


@pytest.mark.parametrize("path", ["/peer/2/join", "/peer/2/founding", "/peer/2/identity"])
@pytest.mark.parametrize("headers", BROWSERS.values(), ids=BROWSERS)
def test_inter_node_port_refuses_web_pages(shared, path, headers):
    method = "GET" if path.endswith("identity") else "POST"
    assert ask_peer_port(shared, method, path, b"x", headers) == (
        403, b"this port is for nodes, not for web pages\n")
    assert ask_peer_port(shared, method, path, b"x")[0] != 403
