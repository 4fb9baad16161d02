"""HTTP as clients, proxies and strangers speak it."""

import json
import re
import select
import threading

import pytest

from node import eventually
from protocols.raw_http import MEBI, exchange, post, receive, statuses


@pytest.fixture
def node(emptied):
    return emptied


FIXED = {
    "Access-Control-Allow-Methods": "OPTIONS, GET, POST, DELETE",
    "Access-Control-Allow-Headers": "Content-Type, Idempotency-Key",
}


CLOSE = "Connection: close"


# Headers and routes.

@pytest.mark.parametrize("method, path, status", [
    ("GET", "/status", 200),
    ("GET", "/readyz", 200),
    ("POST", "/db/execute", 400),
    ("GET", "/db/execute", 405),
    ("GET", "/nowhere", 404),
    ("OPTIONS", "/nowhere", 200),
    ("GET", "/status?timeout=x", 400),
])
def test_every_routed_response_has_the_fixed_headers(client, method, path, status):
    reply = client.send(method, path)
    assert reply.status == status
    assert reply.headers["X-Rqlite-Version"] == "10"
    assert re.fullmatch(r"\w{3}, \d\d \w{3} \d{4} \d\d:\d\d:\d\d GMT", reply.headers["Date"])
    for name, value in FIXED.items():
        assert reply.headers[name] == value
    for absent in ("Access-Control-Allow-Credentials", "Access-Control-Allow-Origin",
                   "Www-Authenticate"):
        assert absent not in reply.headers


def head_of(received):
    """The status line and the names of the headers, as they came."""
    line, *fields = received.split(b"\r\n\r\n")[0].split(b"\r\n")
    return line, {field.split(b": ")[0] for field in fields}


def test_header_names_are_spelled_as_documented(node):
    assert head_of(exchange(node, post(b'["SELECT 1"]', CLOSE))) == (b"HTTP/1.1 200 OK", {
        b"X-Rqlite-Version", b"X-Rqlite-Served-By", b"Access-Control-Allow-Methods",
        b"Access-Control-Allow-Headers", b"Content-Type", b"Date", b"Connection",
        b"Content-Length"})


def test_header_names_with_auth_are_spelled_as_documented(start_node, home):
    (home / "auth.json").write_text('[{"username": "*", "perms": ["all"]}]')
    node = start_node("-auth", str(home / "auth.json"), "-http-allow-origin", "http://a")
    assert head_of(exchange(node, post(b"{}", CLOSE))) == (b"HTTP/1.1 400 Bad Request", {
        b"X-Rqlite-Version", b"Access-Control-Allow-Methods", b"Access-Control-Allow-Headers",
        b"Access-Control-Allow-Credentials", b"Access-Control-Allow-Origin",
        b"Access-Control-Expose-Headers", b"Www-Authenticate",
        b"Content-Type", b"X-Content-Type-Options", b"Date", b"Connection", b"Content-Length"})


def test_successful_response_names_serving_node(node):
    client = node.client
    assert client.execute(["SELECT 1"]).headers["X-Rqlite-Served-By"] == node.address
    assert client.query(["SELECT 1"]).headers["X-Rqlite-Served-By"] == node.address
    assert client.query(["SELECT 9e999"]).headers["X-Rqlite-Served-By"] == node.address
    for reply in (client.execute(["PRAGMA journal_mode=WAL"]), client.execute("[]"),
                  client.queue(["SELECT 1"]), client.send("GET", "/status")):
        assert "X-Rqlite-Served-By" not in reply.headers


def test_served_by_header_has_advertised_address(start_node):
    client = start_node("-http-adv-addr", "db.example.com:80").client
    assert client.execute(["SELECT 1"]).headers["X-Rqlite-Served-By"] == "db.example.com:80"


@pytest.mark.parametrize("method, path", [
    ("GET", "/db/execute"), ("PUT", "/db/execute"), ("DELETE", "/db/query"), ("HEAD", "/db/execute"),
    ("POST", "/status"), ("POST", "/readyz"), ("GET", "/snapshot"),
    ("BREW", "/db/execute"),
])
def test_a_wrong_method_is_405_without_a_body(client, method, path):
    reply = client.send(method, path)
    assert (reply.status, reply.body) == (405, b"")
    preset = "application/json; charset=utf-8" if path not in ("/readyz", "/snapshot") else None
    assert reply.headers["Content-Type"] == preset
    assert "Allow" not in reply.headers
    assert "X-Content-Type-Options" not in reply.headers


@pytest.mark.parametrize("path", ["/db/xxx", "/xxx", "/STATUS", "//status", "/snapshot/x", "/db",
                                  "/db/../status"])
def test_an_unknown_path_is_404_without_a_body(client, path):
    reply = client.send("GET", path)
    assert (reply.status, reply.body, reply.headers["Content-Length"]) == (404, b"", "0")
    assert "Content-Type" not in reply.headers


@pytest.mark.parametrize("path", ["/db/query/", "/db%2Fquery", "/%64b/query"])
def test_paths_match_decoded_and_with_a_last_slash(client, path):
    assert client.send("GET", path + "?q=SELECT%201").status == 200


def test_options_needs_no_valid_parameters(client):
    reply = client.send("OPTIONS", "/db/execute?timeout=nonsense")
    assert (reply.status, reply.body, reply.headers["Content-Length"]) == (200, b"", "0")


def test_options_asterisk_returns_200(node):
    assert statuses(exchange(node, b"OPTIONS * HTTP/1.1\r\nHost: a\r\n\r\n")) == [200]


# Connections.

def test_a_connection_serves_many_requests(node):
    with node.connect() as connection:
        answers = connection.makefile("rb")
        for _ in range(50):
            connection.sendall(b"GET /readyz HTTP/1.1\r\nHost: a\r\n\r\n")
            assert answers.readline() == b"HTTP/1.1 200 OK\r\n"
            length = 0
            while (line := answers.readline()) != b"\r\n":
                if line.lower().startswith(b"content-length:"):
                    length = int(line.split(b":")[1])
            assert answers.read(length).endswith(b"[+]db ok")


def test_pipelined_requests_are_answered_in_order(node):
    node.client.must("CREATE TABLE t(n INTEGER PRIMARY KEY)")
    body = b'["INSERT INTO t DEFAULT VALUES RETURNING n"]'
    received = exchange(node, post(body) * 40 + post(body, CLOSE))
    assert statuses(received) == [200] * 41
    assert re.findall(rb"\[\[(\d+)\]\]", received) == [str(n).encode() for n in range(1, 42)]


def test_a_half_closed_client_is_answered(node):
    assert statuses(exchange(node, post(b'["SELECT 1"]'))) == [200]


def test_connection_close_and_http_1_0_close_connection(node):
    for request in (b"GET /readyz HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n",
                    b"GET /readyz HTTP/1.0\r\n\r\n"):
        with node.connect() as connection:
            connection.sendall(request)
            received = receive(connection)
        assert statuses(received) == [200]
        assert received.endswith(b"[+]db ok")


def test_http_1_0_supports_keep_alive(node):
    request = b"GET /readyz HTTP/1.0\r\nConnection: keep-alive\r\n\r\n"
    received = exchange(node, request * 3)
    assert statuses(received) == [200, 200, 200]
    assert b"Connection: keep-alive\r\n" in received


def test_absolute_request_target_is_accepted(node):
    received = exchange(node, b"GET http://db.example.com:4001/readyz HTTP/1.1\r\nHost: a\r\n"
                              b"Connection: close\r\n\r\n")
    assert statuses(received) == [200]


def test_chunked_body_is_accepted(node):
    body = b'["CREATE TABLE t(n)"]'
    chunks = b"".join(b"1;ext=1\r\n%c\r\n" % byte for byte in body) + b"0\r\nTrailer: x\r\n\r\n"
    received = exchange(node, b"POST /db/execute HTTP/1.1\r\nHost: a\r\n"
                              b"Transfer-Encoding: chunked\r\n\r\n" + chunks)
    assert statuses(received) == [200]
    assert received.endswith(b'{"results":[{}]}')


def test_request_sent_byte_by_byte_is_answered(node):
    with node.connect() as connection:
        for byte in post(b'["SELECT 1"]', CLOSE):
            connection.sendall(bytes([byte]))
        assert statuses(receive(connection)) == [200]


def test_expect_100_continue_is_answered(node):
    with node.connect() as connection:
        connection.sendall(post(b'["SELECT 1"]', "Expect: 100-continue", CLOSE)[:-12])
        assert connection.recv(1000) == b"HTTP/1.1 100 Continue\r\n\r\n"
        connection.sendall(b'["SELECT 1"]')
        assert receive(connection).startswith(b"HTTP/1.1 200 OK\r\n")


def test_unknown_expectation_returns_417(node):
    received = exchange(node, post(b'["SELECT 1"]', "Expect: the-spanish-inquisition"))
    assert statuses(received) == [417]
    assert b"Connection: close\r\n" in received


@pytest.mark.parametrize("path", ["/status", "/readyz", "/db/query?q=SELECT%201", "/db/backup"])
def test_head_returns_headers_without_body(node, path):
    received = exchange(
        node, f"HEAD {path} HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n".encode())
    assert statuses(received) == [200]
    assert received.endswith(b"\r\n\r\n")


def test_empty_line_before_request_is_ignored(node):
    """Small devices send one behind each body."""
    received = exchange(node, b"\r\n" + post(b'["SELECT 1"]') + b"\r\n\n" +
                        post(b'["SELECT 1"]', "Connection: close"))
    assert statuses(received) == [200, 200]


# What is no request.

MALFORMED = [
    b"\x00\x01\x02\r\n\r\n",
    b"GET\r\n\r\n",
    b"GET /\r\n\r\n",
    b"GET / HTTP/x\r\nHost: a\r\n\r\n",
    b"GET / FTP/1.1\r\nHost: a\r\n\r\n",
    b"G@T / HTTP/1.1\r\nHost: a\r\n\r\n",
    b"GET /%zz HTTP/1.1\r\nHost: a\r\n\r\n",
    b"GET / HTTP/1.1\r\nHost a\r\n\r\n",
    b"GET / HTTP/1.1\r\n: a\r\n\r\n",
    b"GET / HTTP/1.1\r\nHo st: a\r\n\r\n",
    b"GET / HTTP/1.1\r\nHost: a\x00b\r\n\r\n",
    b"GET /readyz HTTP/1.1\r\n\r\n",
    b"GET /readyz HTTP/1.1\r\nHost: a\r\nHost: b\r\n\r\n",
    b"POST /db/execute HTTP/1.1\r\nHost: a\r\nContent-Length: x\r\n\r\n[]",
    b"POST /db/execute HTTP/1.1\r\nHost: a\r\nContent-Length: -1\r\n\r\n[]",
    b"POST /db/execute HTTP/1.1\r\nHost: a\r\nContent-Length: 99999999999999999999\r\n\r\n[]",
    b"POST /db/execute HTTP/1.1\r\nHost: a\r\nContent-Length: 2\r\nContent-Length: 3\r\n\r\n[]",
    b"POST /db/execute HTTP/1.1\r\nHost: a\r\nContent-Length: 2\r\n"
    b"Transfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
    b"POST /db/execute HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n"
    b"Content-Length: 2\r\n\r\n0\r\n\r\n",
    b"POST /db/execute HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n"
    b"Transfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
    b"POST /db/execute HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\nzz\r\n[]\r\n0\r\n\r\n",
    b"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03" + bytes(range(100)),
    b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n",
]


@pytest.mark.parametrize("request_bytes", MALFORMED, ids=range(len(MALFORMED)))
def test_malformed_request_is_refused_and_closes_connection(node, request_bytes):
    received = exchange(node, request_bytes)
    assert len(statuses(received)) == 1 and received.startswith(b"HTTP/1.1 ")
    assert statuses(received)[0] // 100 == 4 or statuses(received) == [505]
    assert b"Connection: close\r\n" in received
    assert node.client.send("GET", "/readyz").status == 200


REFUSAL = {b"Content-Type", b"Connection", b"Content-Length"}


def test_bad_request_response_has_documented_format(node):
    received = exchange(node, b"GET /%zz HTTP/1.1\r\nHost: a\r\n\r\n")
    assert received.startswith(b"HTTP/1.1 400 Bad Request\r\n")
    assert b"Content-Type: text/plain; charset=utf-8\r\n" in received
    assert received.endswith(b"\r\n\r\n400 Bad Request")
    assert head_of(received)[1] == REFUSAL


def test_missing_host_response_has_documented_format(node):
    received = exchange(node, b"GET /readyz HTTP/1.1\r\n\r\n")
    assert received.startswith(b"HTTP/1.1 400 Bad Request: missing required Host header\r\n")
    assert head_of(received)[1] == REFUSAL
    assert received.endswith(b"\r\n\r\n400 Bad Request: missing required Host header")


@pytest.mark.parametrize("encoding", [b"gzip", b"gzip, chunked", b"chunked, gzip", b""])
def test_unknown_transfer_encoding_returns_501(node, encoding):
    received = exchange(node, b"POST /db/execute HTTP/1.1\r\nHost: a\r\n"
                              b"Transfer-Encoding: " + encoding + b"\r\n\r\n0\r\n\r\n")
    assert statuses(received) == [501]
    assert received.startswith(b"HTTP/1.1 501 Not Implemented\r\n")
    assert received.endswith(b"\r\n\r\nUnsupported transfer encoding")
    assert head_of(received)[1] == REFUSAL


def test_http_2_without_tls_returns_505(node):
    received = exchange(node, b"GET /readyz HTTP/2.0\r\nHost: a\r\n\r\n")
    reason = b"505 HTTP Version Not Supported: unsupported protocol version"
    assert received.startswith(b"HTTP/1.1 " + reason + b"\r\n")
    assert received.endswith(b"\r\n\r\n" + reason)
    assert head_of(received)[1] == REFUSAL


@pytest.mark.parametrize("fields, size, expected", [
    (1, 60_000, 200), (1, MEBI // 2, 431), (1, 2 * MEBI, 431), (15, 60_000, 200), (40, 60_000, 431),
])
def test_oversized_headers_return_431(node, fields, size, expected):
    field = b"X-Long: " + b"x" * size + b"\r\n"
    received = exchange(node, b"GET /readyz HTTP/1.1\r\nHost: a\r\n" + field * fields
                        + b"Connection: close\r\n\r\n")
    assert statuses(received) == [expected]
    if expected == 431:
        reason = b"431 Request Header Fields Too Large"
        assert received.startswith(b"HTTP/1.1 " + reason + b"\r\n")
        assert received.endswith(b"\r\n\r\n" + reason)
        assert head_of(received)[1] == REFUSAL
    assert node.client.send("GET", "/readyz").status == 200


@pytest.mark.parametrize("line", [b"X" * 100_000 + b": a", b"Host: a\r\nX: a" + b"\r\n b" * 50_000],
                         ids=["name", "folded"])
def test_malformed_long_header_is_refused(node, line):
    received = exchange(node, b"GET /readyz HTTP/1.1\r\n" + line + b"\r\n\r\n")
    assert statuses(received)[0] // 100 == 4
    assert node.client.send("GET", "/readyz").status == 200


def test_long_request_target_is_accepted(node):
    sql = "SELECT%20'" + "x" * 200_000 + "'"
    assert len(node.client.send("GET", "/db/query?q=" + sql).results[0]["values"][0][0]) == 200_000


def test_disconnect_within_body_changes_nothing(node):
    for _ in range(20):
        with node.connect() as connection:
            connection.sendall(post(b'["CREATE TABLE t(n)"]')[:-3])
    assert node.client.column("SELECT count(*) FROM sqlite_master") == [0]


# Large bodies.

@pytest.mark.slow
def test_a_body_of_twenty_megabytes_is_stored(client):
    text = "0123456789abcdef" * (20 * MEBI // 16)
    client.must("CREATE TABLE t(v)", ["INSERT INTO t VALUES(?)", text])
    assert client.rows("SELECT length(v), substr(v, -16) FROM t") == [[len(text), text[-16:]]]
    assert client.value("SELECT v FROM t") == text


@pytest.mark.slow
def test_twenty_megabytes_of_rows_are_stored(client):
    client.must("CREATE TABLE t(n, v)")
    row = "x" * 1050
    body = json.dumps([["INSERT INTO t VALUES(?, ?)", n, row] for n in range(20000)])
    assert len(body) > 20 * MEBI
    assert len(client.execute(body, "transaction").results) == 20000
    assert client.rows("SELECT count(*), sum(n), sum(length(v)) FROM t") == [
        [20000, 20000 * 19999 // 2, 20000 * 1050]]


@pytest.mark.parametrize("flags", [(), ("queue",), ("queue", "wait")])
@pytest.mark.parametrize("body", [
    '["' + "x" * 20 * MEBI,
    '[["INSERT INTO t VALUES(?)", ' + "1," * 10 * MEBI + "]]",
    "[" * 20 * MEBI,
    "{" * 20 * MEBI,
    '["a",' * 4 * MEBI,
    "\x00" * 20 * MEBI,
], ids=["string", "parameters", "brackets", "braces", "statements", "zeros"])
@pytest.mark.slow
def test_a_malformed_body_of_twenty_megabytes_is_refused(client, flags, body):
    assert client.execute(body, *flags).status == 400
    assert client.send("GET", "/readyz").status == 200


# Strangers in great number.

def test_incomplete_requests_delay_nobody_and_use_little_memory(node):
    client = node.client
    client.must("CREATE TABLE t(n)")
    before = node.resident_bytes()
    peers = []
    try:
        for n in range(500):
            peer = node.connect()
            peers.append(peer)
            if n % 2 == 0:
                peer.sendall(b"POST /db/execute HTTP/1.1\r\nHost: a\r\nContent-Len")
            else:
                peer.sendall(b"POST /db/execute HTTP/1.1\r\nHost: a\r\n"
                             b"Content-Length: 200000000\r\n\r\n[\"" + b"x" * 10000)
        for n in range(20):
            client.must(["INSERT INTO t VALUES(?)", n])
        # The node has not given up on any of them, so the writes did not wait for that.
        ended = select.poll()
        for peer in peers:
            ended.register(peer, select.POLLIN)
        assert ended.poll(0) == []
        assert node.resident_bytes() - before < 100 * MEBI
    finally:
        for peer in peers:
            peer.close()
    assert client.value("SELECT count(*) FROM t") == 20


@pytest.mark.slow
def test_memory_is_released_after_large_bodies(node):
    client = node.client
    body = "[" + "1," * 10 * MEBI + "1]"

    def send():
        mine = node.new_client()
        for _ in range(3):
            assert mine.execute(body).status == 400

    threads = [threading.Thread(target=send) for _ in range(4)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    eventually(lambda: node.resident_bytes() < 400 * MEBI)
    assert client.send("GET", "/readyz").status == 200
