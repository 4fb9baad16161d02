"""What clients see through a proxy. The node has its default settings, and knows the proxy's name."""

import contextlib
import http.client
import http.server
import json
import re
import signal
import socket
import subprocess
import threading
from types import SimpleNamespace
from urllib.parse import quote, urljoin

import pytest

from nodes import HOST, a_locked_node, a_node, eventually
from protocols.hrana_socket import HranaSocket  # nodes has put its folder on the path
from proxies import NAME, PAGE, haproxy, nginx, nginx_below_a_path, plain_nginx, retrying_haproxy

PROXIES = {"nginx": nginx, "plain nginx": plain_nginx, "haproxy": haproxy}
MEBI = 1 << 20
ROWS = 64
LARGE = {
    "a backup": "/db/backup",
    "a backup as SQL": "/db/backup?fmt=sql",
    "a query": "/db/query?level=none&q=" + quote("SELECT hex(data) FROM large"),
}


@pytest.fixture(scope="module")
def large_node():
    with a_node() as node:
        node.client.must("CREATE TABLE large(data BLOB)",
                         "WITH RECURSIVE c(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM c "
                         f"WHERE n < {ROWS}) INSERT INTO large SELECT randomblob({MEBI}) FROM c")
        yield node


@pytest.fixture(scope="module")
def node():
    with a_node("-http-allow-host", NAME) as node:
        node.client.must("CREATE TABLE t(n)")
        yield node


@pytest.fixture
def start(tmp_path):
    """Starts a proxy that is reached by its name, and gives it back when the node is up for it."""
    with contextlib.ExitStack() as running:
        def start(make, *arguments, **options):
            home = tmp_path / make.__name__
            home.mkdir()
            proxy = make(home, *arguments, **options)
            running.callback(proxy.stop)
            eventually(lambda: ask(proxy, "GET", f"{proxy.path}readyz")[0] == 200)
            return proxy
        yield start


def ask(proxy, method, path, body=None, headers=None, host=NAME):
    """The status, the headers and the body of what comes through the proxy."""
    connection = http.client.HTTPConnection(HOST, proxy.port, timeout=60)
    with contextlib.closing(connection):
        connection.request(method, path, body, {"Host": host} | (headers or {}))
        response = connection.getresponse()
        return response.status, response.headers, response.read()


class Download:
    """A response that has begun."""

    def __init__(self, proxy, path):
        self.connection = http.client.HTTPConnection(HOST, proxy.port, timeout=60)
        self.connection.request("GET", path, headers={"Host": NAME})
        self.response = self.connection.getresponse()
        assert self.response.status == 200, self.response.read()
        assert len(self.response.read(1000)) == 1000

    def is_complete(self):
        """Whether it looks so to the client."""
        with contextlib.closing(self.connection):
            try:
                self.response.read()
            except (http.client.IncompleteRead, ConnectionResetError):
                return False
            return True


def check_that_downloads_are_incomplete(start, node, number, names):
    """When the signal has ended the node."""
    downloads = {}
    for name in names:
        proxy = start(PROXIES[name], node, rate="4m")
        for what, path in LARGE.items():
            # A node makes one binary backup at a time.
            if what != "a backup" or name == names[0]:
                downloads[f"{what} through {name}"] = Download(proxy, path)
    node.signal(number)
    node.wait()
    complete = [name for name, download in downloads.items() if download.is_complete()]
    node.start()
    assert not complete


@pytest.mark.parametrize("name", PROXIES)
def test_a_response_whose_node_is_killed_is_incomplete(start, large_node, name):
    check_that_downloads_are_incomplete(start, large_node, signal.SIGKILL, [name])


def test_a_response_whose_node_is_stopped_is_incomplete(start, large_node):
    """All proxies at once, because the node gives its clients ten seconds."""
    check_that_downloads_are_incomplete(start, large_node, signal.SIGTERM, list(PROXIES))


@pytest.mark.parametrize("make", PROXIES.values(), ids=PROXIES)
def test_a_large_response_is_complete(start, large_node, make):
    proxy = start(make, large_node)
    status, _, body = ask(proxy, "GET", "/db/backup")
    assert status == 200 and body.startswith(b"SQLite format 3\0")
    assert len(body) > ROWS * MEBI
    status, _, body = ask(proxy, "GET", LARGE["a query"])
    assert len(json.loads(body)["results"][0]["values"]) == ROWS


@pytest.mark.parametrize("make", [nginx, haproxy])
def test_a_large_database_can_be_loaded(start, node, make):
    proxy = start(make, node)
    text = b"DROP TABLE IF EXISTS loaded; CREATE TABLE loaded(a);" + (
        b"INSERT INTO loaded VALUES('" + b"x" * 3 * MEBI + b"');")
    status, _, body = ask(proxy, "POST", "/db/load", text, {"Content-Type": "text/plain"})
    assert status == 200 and b'"error"' not in body
    assert node.client.value("SELECT length(a) FROM loaded") == 3 * MEBI


@pytest.mark.parametrize("make", [nginx, haproxy, nginx_below_a_path])
def test_console_works_and_pages_of_other_sites_are_refused(start, node, make):
    proxy = start(make, node)
    status, headers, _ = ask(proxy, "GET", proxy.path)
    assert status == 302
    console = urljoin(proxy.path, headers["Location"])
    assert console == proxy.path + "console/"
    assert b"rqlite console" in ask(proxy, "GET", console)[2]
    # As the console's script has it, in a browser that only says where the page is from.
    execute = urljoin(console, "../db/execute")
    body = json.dumps(["INSERT INTO t VALUES(1)"])
    before = node.client.value("SELECT count(*) FROM t")
    assert ask(proxy, "POST", execute, body, {"Origin": f"http://{NAME}"})[0] == 200
    assert ask(proxy, "POST", execute, body, {"Origin": "http://evil.example"})[0] == 403
    # A name of somebody else that leads here.
    evil = {"Origin": "http://evil.example"}
    assert ask(proxy, "POST", execute, body, evil, host="evil.example")[0] == 421
    assert node.client.value("SELECT count(*) FROM t") == before + 1


@pytest.mark.parametrize("make", [nginx, haproxy, nginx_below_a_path])
def test_websocket_reaches_the_node(start, node, make):
    proxy = start(make, node)
    connection = socket.create_connection((HOST, proxy.port), 60)
    client = HranaSocket(SimpleNamespace(address=NAME), proxy.path, connection)
    assert client.start().rows("SELECT 7") == [[7]]
    client.disconnect()


def test_health_checks_need_only_the_permission_ready(start):
    with a_locked_node() as node:
        assert ask(start(haproxy, node), "GET", "/status")[0] == 401
        command = re.search(r"^wget .*", PAGE, re.M)[0].replace("localhost:4001", node.address)
        subprocess.run([*command.split(), "--no-proxy"], check=True, timeout=60)


def test_haproxy_can_retry_a_write_that_got_no_response(start, node):
    dropped = []

    class Failing(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            self.send_response(200)
            self.end_headers()

        def do_POST(self):
            dropped.append(self.rfile.read(int(self.headers["Content-Length"])))

    with http.server.ThreadingHTTPServer((HOST, 0), Failing) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        proxy = start(retrying_haproxy, node, f"{HOST}:{server.server_port}")
        body = json.dumps([["INSERT INTO t VALUES(?)", "x" * 100_000]])
        statuses = []
        eventually(lambda: statuses.append(ask(proxy, "POST", "/db/execute", body)[0]) or dropped)
        server.shutdown()
    assert set(statuses) == {200}
