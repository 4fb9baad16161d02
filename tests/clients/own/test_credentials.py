"""Passwords, tokens, limited users and TLS. The credentials reach only the nodes."""

import json
from base64 import b64encode

import pytest

from adapters import Raised
from certificates import Authority
from client import Reply
from faulty_proxy import loses_response, responds
from guards import basic
from members import FAST
from nodes import a_node, run

SECRET = "hunter2"
ONE = [{"one": 1}]


@pytest.fixture(scope="session")
def fleet_node(tmp_path_factory):
    """`token` is that of a limited user, who may use the table `granted`."""
    folder = tmp_path_factory.mktemp("fleet")
    (folder / "public.pem").write_text(run("token", "keygen", "-key", folder / "private.pem").stdout)
    (folder / "users.json").write_text(json.dumps([
        {"username": "owner", "password": "pw", "perms": ["all"]}, {"username": "*", "perms": ["ready"]},
        {"username": "device", "perms": ["limited"], "tables": {"granted": ["read", "insert", "delete"]}}]))
    with a_node(*FAST, "-auth", folder / "users.json", "-auth-jwt-key-file", folder / "public.pem") as node:
        create = ["CREATE TABLE granted(v CHECK (v > 0))"]
        assert node.client.send("POST", "/db/execute", create, basic("owner", "pw")).results == [{}]
        node.token = run("token", "issue", "-key", folder / "private.pem", "-user", "device").stdout
        yield node


def test_password_may_have_any_characters(connect, tls_node):
    db = connect(f"https://{tls_node.address}", user="eve", password="s3/@ü", ca_file=tls_node.authority)
    assert db.query("SELECT 1 AS one") == ONE
    with pytest.raises(Raised, match="RequestError") as raised:
        db.send("t", [{}])
    assert raised.value.status == 401


@pytest.mark.parametrize("has_other_authority", [False, True])
def test_certificate_of_an_unknown_authority_is_refused(connect, tls_node, tmp_path, has_other_authority):
    options = {"ca_file": str(Authority(tmp_path, "other").certificate)} if has_other_authority else {}
    # With this timeout, the test would not end if the client kept trying.
    db = connect(f"https://{tls_node.address}", user="mary", password="secret2", timeout=86400, **options)
    with pytest.raises(Raised, match="RequestError: .*certificate"):
        db.execute("SELECT 1")


def test_limited_user_learns_outcomes_in_spite_of_lost_responses(connect, proxy, fleet_node):
    db = connect(proxy(loses_response, to=fleet_node), fleet_node, token=fleet_node.token)
    failing, good = db.send("granted", [{"v": 1}, {"v": -1}]), db.send("granted", [{"v": 2}])
    good.wait()
    with pytest.raises(Raised, match="StatementError: CHECK"):
        failing.wait()
    assert db.query("SELECT v FROM granted") == [{"v": 1}, {"v": 2}]
    db.queue("DELETE FROM granted").wait()


def test_limited_user_gets_a_statements_error_at_once_because_it_leaves_no_letter(connect, fleet_node):
    with pytest.raises(Raised, match="StatementError: CHECK"):
        connect(fleet_node, token=fleet_node.token).queue("INSERT INTO granted VALUES (-1)")


@pytest.mark.parametrize("status", [301, 307])
def test_redirect_is_not_followed(connect, proxy, status):
    other = proxy()
    first = proxy(responds(status, headers={"Location": f"http://{other.address}/db/query"}))
    with pytest.raises(Raised, match=f"RequestError: .* status {status}"):
        connect(first, token=SECRET).query("SELECT 1")
    assert first.posts[0][0]["Authorization"] == f"Bearer {SECRET}" and other.posts == []


@pytest.mark.parametrize("scheme, options", [
    ("http://", {"token": SECRET}),
    ("http://", {"user": "me", "password": SECRET}),
    ("http://", {"token": f"{SECRET}\nmore"}),
    ("http://", {"token": SECRET, "user": "me"}),
    (f"http://me:{SECRET}@", {}),
    (f"me:{SECRET}@", {}),
])
def test_error_shows_no_credentials(connect, proxy, scheme, options):
    echo = proxy(lambda exchange: exchange.respond(Reply(400, {}, str(exchange.headers).encode())))
    with pytest.raises(Raised, match="RequestError|Invalid") as raised:
        connect(scheme + echo.address, **options).query("SELECT 1")
    for each in SECRET, b64encode(f"me:{SECRET}".encode()).decode():
        assert each not in raised.value.shown
