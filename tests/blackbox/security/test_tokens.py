"""Credentials that expire: JSON Web Tokens, and a second password."""

import base64
import json
import os
import subprocess
import time

import pytest

from guards import ROUTES, ask, basic, user
from node import RQLITED, eventually
from protocols.hrana_socket import HranaSocket
from protocols.streams import Transaction, statement
from protocols.tokens import USERS, Key, bearer, command, encoded

READ, WRITE = ["SELECT count(*) FROM t"], ["INSERT INTO t VALUES(1)"]


@pytest.fixture
def key(home):
    return Key(home / "private.pem")


@pytest.fixture
def flags(home, key):
    (home / "keys").write_text(key.public)
    (home / "users.json").write_text(json.dumps(USERS))
    return "-auth-jwt-key-file", str(home / "keys"), "-auth", str(home / "users.json")


def start(node):
    node.login = basic("root", "pw")
    node.start()
    assert ask(node, "POST", "/db/execute", node.login, ["CREATE TABLE IF NOT EXISTS t(a)"]).status == 200
    return node


@pytest.fixture
def guarded(make_node, flags):
    return start(make_node(*flags))


def test_token_has_the_permissions_of_its_claims_on_each_route(guarded, key):
    reading = {"query", "backup", "status", "ready", "ui"}
    for issue, granted in [((), set()), (("-user", "app"), {"query", "execute"}),
                           (("-user", "app", "-read-only"), {"query"}),
                           (("-user", "root", "-read-only"), reading),
                           (("-user", "root"), {each for route in ROUTES for each in route.needed}),
                           (("-user", "unknown"), set())]:
        token = bearer(key.issue(*issue))
        for method, path, needed, *_ in ROUTES:
            is_allowed = ask(guarded, method, path, token).status != 401
            assert is_allowed == (set(needed) <= granted), (issue, path)


def test_invalid_token_gets_401_with_the_reason(guarded, key, home):
    valid = key.sign({"sub": "app", "a": "ro", "exp": time.time() + 600})
    assert ask(guarded, "POST", "/db/query", bearer(valid), READ).status == 200
    header, _, signature = valid.split(".")
    for token, why in [(key.sign({"exp": 1}), "has expired"),
                       (key.sign({"nbf": time.time() + 600}), "not valid yet"),
                       (f"{header}.{encoded({'a': 'rw'})}.{signature}", "signature"),
                       (Key(home / "other.pem").issue(), "signature"),
                       (f"{encoded({'alg': 'none'})}.{encoded({})}.", "EdDSA"),
                       (key.sign({}, "HS256"), "EdDSA"),
                       (key.sign({"p": {"ro": {"ns": ["other"]}}}), "not supported"),
                       ("a.b.c", "malformed")]:
        reply = ask(guarded, "POST", "/db/query", bearer(token), READ)
        assert reply.status == 401 and why in reply.text
        assert ask(guarded, "POST", "/v2/pipeline", bearer(token), {"requests": []}).status == 401
        socket = HranaSocket(guarded)
        assert socket.hello(token) == "hello_error"
        socket.disconnect()
    eventually(lambda: "the token has expired" in guarded.log())
    assert signature not in guarded.log()


def test_read_only_token_and_limits_hold_for_libsql(guarded, key):
    for issue, may_insert, may_drop in [(("-user", "app", "-read-only"), False, False),
                                        (("-user", "agent", "-read-only"), False, False),
                                        (("-user", "agent"), True, False),
                                        (("-user", "app"), True, True)]:
        socket = HranaSocket(guarded).start(key.issue(*issue))
        for sql, may in (READ[0], True), (WRITE[0], may_insert), ("DROP TABLE t", may_drop):
            assert (socket.ask("execute", stream_id=0, stmt=statement(sql))["type"] == "response_ok") == may
        socket.disconnect()


def test_expiry_ends_access_and_a_renewed_token_continues(make_node, flags, key):
    node = start(make_node(*flags, "-transaction-idle", "1m"))
    token = key.issue("-user", "app", "-expires-in", "3s")
    transaction = Transaction(node, *WRITE, headers=bearer(token))
    socket = HranaSocket(node).start(token)
    begin = {"requests": [{"type": "execute", "stmt": statement(sql)} for sql in ("BEGIN", READ[0])]}
    baton = ask(node, "POST", "/v2/pipeline", bearer(token), begin).json["baton"]
    eventually(lambda: ask(node, "POST", "/db/query", bearer(token), READ).status == 401, every=0.1)
    assert transaction.run(*READ).status == 401
    assert socket.code(READ[0]) == "UNAUTHORIZED"
    assert transaction.run(*READ, headers=bearer(key.issue("-user", "root"))).status == 404

    renewed = key.issue("-user", "app")
    end = {"baton": baton, "requests": [{"type": "execute", "stmt": statement("COMMIT")}]}
    assert ask(node, "POST", "/v2/pipeline", bearer(renewed), end).results[0]["type"] == "ok"
    assert transaction.commit(headers=bearer(renewed)).status == 200
    assert socket.hello(renewed) == "hello_ok" and socket.rows(READ[0]) == [[1]]
    socket.disconnect()


def test_keys_alone_protect_a_node_and_are_reloaded(make_node, flags, key, home):
    node = make_node(*flags[:2])
    node.launch()

    def status(headers):
        try:
            return ask(node, "POST", "/db/query", headers, ["SELECT 1"]).status
        except OSError:
            return None

    old, other = bearer(key.issue()), Key(home / "other.pem")
    eventually(lambda: status(old) == 200)
    assert {status(each) for each in ({}, basic("root", "pw"), bearer(key.issue("-user", "root")))} == {401}
    raw = base64.b64decode(other.public.splitlines()[1])[-32:]
    (home / "keys").write_bytes(f"\ufeff# libSQL's form\r\n{encoded(raw)}\r\n".encode())
    eventually(lambda: status(old) == 401)
    assert status(bearer(other.issue())) == 200


@pytest.mark.quick
def test_token_works_through_a_follower(make_member, flags, key):
    leader = start(make_member(*flags))
    follower = start(make_member(*flags, "-join-as", "root", first=leader))
    token = bearer(key.issue("-user", "agent"))
    assert "not authorized" in ask(follower, "POST", "/db/execute", token, ["DROP TABLE t"]).text
    assert ask(follower, "POST", "/db/execute", token, WRITE).results[0]["rows_affected"] == 1
    assert "CREATE TABLE t" in ask(follower, "GET", "/dump", bearer(key.issue("-user", "root"))).text


def test_shell_takes_a_token(guarded, key):
    done = subprocess.run([RQLITED.removesuffix("d"), "-H", guarded.host, "-p", str(guarded.port), "-e",
                           "--command", "SELECT 6 * 7"], capture_output=True, text=True, timeout=20,
                          env=os.environ | {"RQLITE_TOKEN": key.issue("-user", "app") + "\n"})
    assert done.returncode == 0 and "42" in done.stdout


def test_command_keeps_the_key_private_and_refuses_mistakes(key, home):
    assert key.path.stat().st_mode & 0o777 == 0o600
    private = key.path.read_text()
    (home / "public.pem").write_text(key.public)
    for arguments, why in [(("keygen", "-key", key.path), "exists"), (("issue",), "-key is missing"),
                           (("issue", "-key", home / "public.pem"), "private key"),
                           (("issue", "-key", key.path, "-user", ""), "-user"),
                           (("issue", "-key", key.path, "-expires-in", "0s"), "-expires-in"),
                           (("issue", "-key", key.path, "app"), "unexpected argument"),
                           (("revoke",), "keygen or issue")]:
        done = command(*arguments)
        assert done.returncode != 0 and done.stdout == "" and why in done.stderr
    assert key.path.read_text() == private


def test_lifetime_may_have_days(key):
    began = time.time()
    payload = key.issue("-expires-in", "30d12h").split(".")[1]
    issued = json.loads(base64.urlsafe_b64decode(payload + "=="))["exp"] - 30.5 * 86400
    assert began <= issued <= time.time() + 1


def test_both_passwords_of_a_user_are_valid(start_guarded):
    node = start_guarded(user("bob", "query", password="old") | {"second_password": "new"})
    for password, status in ("old", 200), ("new", 200), ("other", 401):
        assert ask(node, "POST", "/db/query", basic("bob", password), ["SELECT 1"]).status == status
