"""Who may do what: the credentials file, as clients and operators meet it."""

import base64
import json
import re
import select
import signal
from contextlib import ExitStack

import pytest

from guards import ALL, BCRYPT_OF_SECRET, ROUTES, ask, basic, user
from node import eventually
from protocols.raw_http import exchange, receive, statuses

SLOW_BCRYPT = "$2b$12$CCCCCCCCCCCCCCCCCCCCC.4K7lyz.nKATbsiu/RcZjqWyDNnj87qG"  # nobody's
SLOW_BCRYPT_OF_SECRET = "$2b$12$CCCCCCCCCCCCCCCCCCCCC.a1EUcOw0CgFYsXsu36AAoUgQuzw6ore"


@pytest.fixture
def guarded(start_guarded):
    """A node where each permission has a user of its own, named after it."""
    pairs = {"+".join(route.needed) for route in ROUTES if len(route.needed) > 1}
    return start_guarded(*[user(perm, perm) for perm in ALL], user("root", "all"),
                         *[user(pair, *pair.split("+")) for pair in pairs],
                         user("nobody"), user("both", "query", "execute"))


# Who may do what.

def test_each_route_asks_for_its_own_permission_and_no_other(guarded):
    for method, path, needed, preset, refusal in ROUTES:
        for name in [*ALL, "nobody"]:
            reply = ask(guarded, method, path, basic(name, "pw"))
            assert (reply.status != 401) == (needed == [name]), (path, name, reply.status)
            if reply.status == 401:
                assert reply.body == refusal
                assert reply.headers["Content-Length"] == (None if method == "HEAD" else str(len(refusal)))
                assert reply.headers["Content-Type"] == preset
        assert ask(guarded, method, path).status == 401
        assert ask(guarded, method, path, basic("root", "pw")).status != 401
        if len(needed) > 1:
            assert ask(guarded, method, path, basic("+".join(needed), "pw")).status != 401


def test_request_without_permission_changes_nothing(guarded):
    root = basic("root", "pw")
    reply = ask(guarded, "POST", "/db/execute", root, ["CREATE TABLE t(n)"])
    assert reply.text == '{"results":[{}]}'
    for path in ("/db/execute", "/db/execute?queue", "/db/execute?queue&wait", "/db/request"):
        for body in (["INSERT INTO t VALUES(1)"], ["DROP TABLE t"], "[", ""):
            for who in ({}, basic("nobody", "pw"), basic("query", "pw"), basic("root", "wrong")):
                reply = ask(guarded, "POST", path, who, body)
                assert (reply.status, reply.body) == (401, b"")
    assert ask(guarded, "GET", "/db/queue", root).json["accepted"] == 0
    assert ask(guarded, "POST", "/db/query", root, ["SELECT count(*) FROM t"]).results[0][
        "values"] == [[0]]
    before = ask(guarded, "GET", "/status?key=store.snapshots.taken", root).json
    assert ask(guarded, "POST", "/snapshot", basic("status", "pw")).status == 401
    assert ask(guarded, "GET", "/status?key=store.snapshots.taken", root).json == before


def test_permission_is_checked_after_parameters_and_before_method(guarded):
    assert ask(guarded, "GET", "/db/execute").status == 401
    assert ask(guarded, "GET", "/db/execute", basic("execute", "pw")).status == 405
    assert ask(guarded, "GET", "/db/execute?timeout=x").status == 400
    assert ask(guarded, "GET", "/nowhere").status == 404
    assert ask(guarded, "OPTIONS", "/db/execute?timeout=x").status == 200


def test_redirects_to_console_need_no_login(guarded):
    assert ask(guarded, "GET", "/").status == 302
    assert ask(guarded, "GET", "/console").status == 301


def test_authorization_checks_are_counted(guarded):
    def counts():
        reply = ask(guarded, "GET", "/debug/vars?key=http", basic("status", "pw"))
        return reply.json["http"]

    before = counts()
    assert ask(guarded, "POST", "/db/request", basic("both", "pw"), "[").status == 400
    assert ask(guarded, "POST", "/db/request", basic("query", "pw"), "[").status == 401
    assert ask(guarded, "GET", "/db/execute").status == 401
    assert ask(guarded, "GET", "/").status == 302
    after = counts()
    grew = {name: after[name] - before[name] for name in after if after[name] != before[name]}
    assert grew == {"auth_ok": 2, "auth_fail": 2, "requests": 2, "executions": 1}


def test_every_response_has_www_authenticate(guarded):
    for method, path, who, status in [("GET", "/status", {}, 401),
                                      ("GET", "/status", basic("root", "pw"), 200),
                                      ("GET", "/nowhere", {}, 404), ("OPTIONS", "/x", {}, 200),
                                      ("GET", "/status?q", {}, 400)]:
        reply = ask(guarded, method, path, who)
        assert reply.status == status
        assert reply.headers["Www-Authenticate"] == (
            'Basic realm="rqlite", charset="UTF-8"')
        assert reply.headers["Access-Control-Allow-Credentials"] == "true"
        assert reply.headers["Access-Control-Allow-Headers"] == (
            "Content-Type, Authorization, Idempotency-Key")


def test_basic_is_offered_only_where_a_password_can_help(guarded):
    console = {"X-Rqlite-Console": "1"}
    token = {"Authorization": "Bearer eyJhbGciOiJFZERTQSJ9.e30.c2lnbmF0dXJl"}
    for who, status, schemes in [({}, 401, ["Basic"]), (basic("query", "wrong"), 401, ["Basic"]),
                                 (basic("query", "wrong") | console, 401, ["Basic"]),
                                 (token, 401, ["Bearer"]), (basic("query", "pw"), 401, []),
                                 (basic("query", "pw") | console, 403, ["Basic"])]:
        for method, path, body in ("GET", "/status", None), ("POST", "/db/load", "x" * 100_000):
            reply = ask(guarded, method, path, who, body)
            offered = [each.split()[0] for each in reply.headers.get_all("Www-Authenticate", [])]
            assert (reply.status, offered) == (status, schemes), who


# Logins.

def test_malformed_authorization_header_is_no_login(guarded):
    good = basic("status", "pw")["Authorization"]
    for value in ["", "Basic", "Basic ", good.split()[1], good.replace("Basic", "Bearer"),
                  good + "x", "Basic " + base64.b64encode(b"status").decode(),
                  "Basic " + base64.b64encode(b":pw").decode()]:
        assert ask(guarded, "GET", "/status", {"Authorization": value}).status == 401, value
    for scheme in ("Basic", "basic", "BASIC"):
        assert ask(guarded, "GET", "/status", basic("status", "pw", scheme)).status == 200
    twice = (f"GET /status HTTP/1.1\r\nHost: a\r\nAuthorization: {good}\r\nAuthorization: {good}\r\n"
             "Connection: close\r\n\r\n")
    assert statuses(exchange(guarded, twice.encode())) == [401]


def test_name_and_password_must_match_exactly(guarded):
    for password in ("", "p", "pww", "PW", "pw "):
        assert ask(guarded, "GET", "/status", basic("root", password)).status == 401
    for name in ("Root", "", "*", "root "):
        assert ask(guarded, "GET", "/status", basic(name, "pw")).status == 401


def test_permissions_of_user_star_apply_to_any_login(start_guarded):
    node = start_guarded({"username": "*", "perms": ["query"]}, user("bob", "execute"))
    for who in ({}, basic("bob", "wrong"), basic("x", "y"), {"Authorization": "nonsense"}):
        assert ask(node, "GET", "/db/query?q=SELECT%201", who).status == 200
        assert ask(node, "POST", "/db/execute", who, ["SELECT 1"]).status == 401
    assert ask(node, "POST", "/db/request", basic("bob", "pw"), ["SELECT 1"]).status == 200


def test_user_without_password_or_permissions_is_refused(start_guarded):
    node = start_guarded(user("bob", "all"), {"username": "eve", "password": "pw"},
                         {"username": "mallory", "perms": ["all"]})
    assert ask(node, "GET", "/status", basic("bob", "pw")).status == 200
    assert ask(node, "GET", "/status", basic("eve", "pw")).status == 401
    for password in ("", "pw"):
        assert ask(node, "GET", "/status", basic("mallory", password)).status == 401


# Hashes.

def test_bcrypt_password_is_accepted(start_guarded):
    node = start_guarded(user("bob", "execute", "query", password=BCRYPT_OF_SECRET))
    right, wrong = basic("bob", "secret"), basic("bob", "Secret")
    assert ask(node, "POST", "/db/execute", right, ["CREATE TABLE t(n)"]).text == '{"results":[{}]}'
    assert ask(node, "POST", "/db/execute", wrong, ["DROP TABLE t"]).status == 401
    assert ask(node, "POST", "/db/execute", basic("bob", BCRYPT_OF_SECRET)).status == 401
    # What the headers say outlives the hash, and so does what the handler leaves with the reply.
    node.client.close()
    reply = ask(node, "POST", "/db/execute?queue&wait&timeout=20s",
                {**right, "Idempotency-Key": "k"}, ["INSERT INTO t VALUES(1)"])
    assert reply.status == 200
    reply = ask(node, "POST", "/db/execute?queue&wait", {**right, "Idempotency-Key": "k"},
                ["INSERT INTO t VALUES(1)"])
    assert reply.headers["Idempotency-Replayed"] == "true"
    assert ask(node, "POST", "/db/query", right, ["SELECT count(*) FROM t"]).results[0][
        "values"] == [[1]]


def test_request_keeps_its_headers_while_password_is_hashed(start_guarded):
    node = start_guarded(user("bob", "execute", password=BCRYPT_OF_SECRET))
    reply = ask(node, "POST", "/db/execute", {**basic("bob", "secret"), "Idempotency-Key": "a b"},
                ["SELECT 1"])
    assert (reply.status, reply.text) == (
        400, "the Idempotency-Key must be 1 to 255 visible ASCII characters\n")


@pytest.mark.slow
def test_live_query_that_waits_for_its_body_is_refused_by_an_event(start_guarded):
    node = start_guarded(user("slow", "query", password=SLOW_BCRYPT))
    head = b"POST /db/watch HTTP/1.1\r\nHost: a\r\nContent-Length: 9\r\nAuthorization: %s\r\n\r\n"
    peers = [node.connect() for _ in range(120)]
    try:
        for n, peer in enumerate(peers):
            peer.sendall(head % basic("eve", str(n))["Authorization"].encode())
        refusal = b""
        while b"too many passwords" not in refusal:
            with select.select(peers, [], [], 60)[0][0] as answered:
                peers.remove(answered)
                refusal = answered.recv(4096)
        assert refusal.startswith(b"HTTP/1.1 200 ") and b"event: unavailable" in refusal
    finally:
        for peer in peers:
            peer.close()


@pytest.mark.slow
def test_slow_password_checks_delay_no_other_user(start_guarded):
    node = start_guarded(user("bob", "query"), user("slow", "query", password=SLOW_BCRYPT),
                         user("mary", "query", password=BCRYPT_OF_SECRET))
    head = b"GET /db/query?q=SELECT%%201 HTTP/1.1\r\nHost: a\r\nAuthorization: %s\r\n\r\n"
    peers = []
    try:
        for n in range(120):
            peer = node.connect()
            peers.append(peer)
            peer.sendall(head % basic("eve", str(n))["Authorization"].encode())
        # Far less than it takes to hash them all, and none of them was let in meanwhile.
        for _ in range(10):
            assert ask(node, "GET", "/db/query?q=SELECT%201", basic("bob", "pw")).status == 200
        # Nor do they hold up the first login of somebody whose password is a hash.
        assert ask(node, "GET", "/db/query?q=SELECT%201", basic("mary", "secret")).status == 200
        assert len(select.select(peers, [], [], 0)[0]) < len(peers), "all guesses were hashed first"
        late = peers[-1]
        assert late.recv(4096).startswith(b"HTTP/1.1 429 ")
    finally:
        for peer in peers:
            peer.close()
    assert node.stop() == 0


def test_pool_of_connections_logs_in_at_once(start_guarded):
    node = start_guarded(user("mary", "query", password=SLOW_BCRYPT_OF_SECRET))
    request = b"GET /db/query?q=SELECT%%201 HTTP/1.1\r\nHost: x\r\nAuthorization: %s\r\n\r\n" % (
        basic("mary", "secret")["Authorization"].encode())
    with ExitStack() as stack:
        pool = [stack.enter_context(node.connect()) for _ in range(300)]
        for connection in pool:
            connection.sendall(request)
        assert {connection.recv(4096)[:12] for connection in pool} == {b"HTTP/1.1 200"}


def test_log_names_refused_users(start_guarded):
    node = start_guarded(user("bob", "query"))
    assert ask(node, "GET", "/db/query?q=SELECT%201", basic("bob", "wrong")).status == 401
    eventually(lambda: re.search(r'^\[http\] .* refused a request of user "bob" from 127.0.0.1: '
                                 "wrong password, or no permission$", node.log(), re.M))


# Bodies that nobody has to receive.

def test_missing_permission_is_refused_before_body_arrives(guarded):
    who = basic("query", "pw")["Authorization"]
    for expect in ("", "Expect: 100-continue\r\n"):
        with guarded.connect() as connection:
            connection.sendall(f"POST /db/execute HTTP/1.1\r\nHost: a\r\nAuthorization: {who}\r\n"
                               f"{expect}Content-Length: 200000000\r\n\r\n".encode())
            received = receive(connection)
        assert statuses(received) == [401]
        assert b"Connection: close\r\n" in received and b"X-Rqlite-Version" in received


@pytest.mark.parametrize("line, status", [("POST /db/query?timeout=x", 400), ("PUT /db/query", 405),
                                          ("POST /nowhere", 404), ("OPTIONS /db/query", 200)])
def test_response_independent_of_body_comes_before_body(node, line, status):
    with node.connect() as connection:
        connection.sendall(f"{line} HTTP/1.1\r\nHost: a\r\nExpect: 100-continue\r\n"
                           "Content-Length: 10\r\n\r\n".encode())
        assert statuses(receive(connection)) == [status]


# The file.

FATAL = [
    ("", "EOF"),
    ("null", "EOF"),
    ("12", "EOF"),
    ('{"a": 1}', "not a list of users"),
    ("[1]", "entry 1: is not an object"),
    ('[{"password": "x"}]', "entry 1: has no username"),
    ('[{"username": "bob", "password": "$6$salt$hash"}]',
     "entry 1: the password of bob is a hash, but not of bcrypt: use a bcrypt hash or clear text"),
]


@pytest.mark.parametrize("text, why", FATAL)
def test_invalid_credentials_file_is_fatal(make_node, home, text, why):
    path = home / "auth.json"
    path.write_text(text)
    code, log = make_node("-auth", str(path)).fail_to_start()
    assert code == 1
    assert re.search(rf"^\[rqlited\] \S+ \S+ failed to get credential store: {path}: {why}$", log, re.M)


def test_missing_credentials_file_is_fatal(make_node, home):
    code, log = make_node("-auth", str(home / "none")).fail_to_start()
    assert code == 1
    assert f"failed to get credential store: open {home}/none: no such file or directory" in log


def test_changed_credentials_file_is_reloaded(make_node, home):
    # As Kubernetes provides it: the file is a link through a folder that is itself a link, which
    # takes another one's place.
    for name, password in (("one", "pw"), ("two", "new")):
        (home / name).mkdir()
        (home / name / "users.json").write_text(
            json.dumps([user("bob", "all", password=password)]))
    (home / "data-now").symlink_to("one")
    (home / "users.json").symlink_to("data-now/users.json")
    node = make_node("-auth", home / "users.json")
    node.login = basic("bob", "pw")
    node.start()
    path = "/db/query?q=SELECT%201"
    assert ask(node, "GET", path, basic("bob", "pw")).status == 200
    (home / "data-next").symlink_to("two")
    (home / "data-next").rename(home / "data-now")
    eventually(lambda: ask(node, "GET", path, basic("bob", "new")).status == 200)
    assert ask(node, "GET", path, basic("bob", "pw")).status == 401

    (home / "two" / "users.json").write_text('[\n  {"username": "bob",}\n]')
    problem = ("failed to reload credential store, keeping the current one: "
               f"{home}/users.json: invalid JSON: line 2, column 22: nothing follows the comma")
    eventually(lambda: problem in node.log())
    assert ask(node, "GET", path, basic("bob", "new")).status == 200


def test_sighup_reloads_credentials_file(start_guarded):
    node = start_guarded(user("bob", "query"))
    path = "/db/query?q=SELECT%201"
    assert ask(node, "GET", path, basic("bob", "pw")).status == 200
    node.users.write_text(json.dumps([user("bob", "query", password="new")]))
    node.signal(signal.SIGHUP)
    eventually(lambda: ask(node, "GET", path, basic("bob", "new")).status == 200)
    assert ask(node, "GET", path, basic("bob", "pw")).status == 401

    node.users.write_text("broken")
    node.signal(signal.SIGHUP)
    eventually(lambda: "failed to reload credential store, keeping the current one: " in node.log())
    assert ask(node, "GET", path, basic("bob", "new")).status == 200
    node.users.unlink()
    node.signal(signal.SIGHUP)
    eventually(lambda: "no such file or directory" in node.log())
    assert ask(node, "GET", path, basic("bob", "new")).status == 200
    assert node.stop() == 0


def test_sighup_without_credentials_file_ends_process(start_node):
    before = signal.signal(signal.SIGHUP, signal.SIG_DFL)  # a node under nohup goes on
    try:
        node = start_node()
    finally:
        signal.signal(signal.SIGHUP, before)
    node.signal(signal.SIGHUP)
    assert node.wait() == -signal.SIGHUP


# Origins.

def test_every_response_has_allowed_origin_header(start_node):
    client = start_node("-http-allow-origin", "https://app.example.com").client
    for method, path in [("GET", "/status"), ("GET", "/nowhere"), ("OPTIONS", "/db/execute")]:
        reply = client.send(method, path)
        assert reply.headers["Access-Control-Allow-Origin"] == "https://app.example.com"
        exposed = reply.headers["Access-Control-Expose-Headers"].split(", ")
        assert {"X-Rqlite-Served-By", "X-Rqlite-Sequence-Number"} <= set(exposed)
    assert client.status("http.allow_origin") == "https://app.example.com"


def test_status_shows_whether_auth_is_enabled(guarded):
    reply = ask(guarded, "GET", "/status?key=http.auth", basic("root", "pw"))
    assert reply.json == "enabled"
