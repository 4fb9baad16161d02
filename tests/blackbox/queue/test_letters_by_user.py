"""Dead letters of many users: a faulty sender harms only itself, and its owner can find it."""

import json

import pytest

from guards import basic, user
from node import eventually
from shell import Script

ROOT, ANN, BOB = (basic(name, "pw") for name in ("root", "ann", "bob"))
USERS = [user("root", "all"), user("ann", "execute", "query"), user("bob", "execute", "query")]
EVERY = f"to={2 ** 64 - 1}"


def start(node):
    node.login = ROOT
    node.start()
    return node


@pytest.fixture
def auth(home):
    (home / "users.json").write_text(json.dumps(USERS))
    return "-auth", str(home / "users.json")


@pytest.fixture
def node(make_node, auth):
    """Ann has a letter for each of the missing tables a and b, and Bob one for a."""
    node = start(make_node(*auth))
    fail(node, (ANN, "a"), (BOB, "a"), (ANN, "b"))
    return node


def fail(node, *letters):
    for sender, table in letters:
        assert node.client.send("POST", f"/db/rows/{table}?wait", {"v": 1}, sender).status == 200


def failed(node, method, query, sender=ROOT):
    return node.client.send(method, f"/db/queue/failed?{query}", None, sender)


def listed(node, query="", sender=ROOT):
    return [json.loads(line) for line in failed(node, "GET", query, sender).body.splitlines()]


def left(node, query=""):
    return [(each["user"], each["error"][-1]) for each in listed(node, query)]


def test_summary_and_log_name_the_users(node):
    summary = node.client.send("GET", "/db/queue", None, ROOT).json["dead_letter_summary"]
    assert [(each["user"], each["table"], each["rows"]) for each in summary] == [
        ("ann", "a", 1), ("bob", "a", 1), ("ann", "b", 1)]
    node.await_log('1 queued statement of user "ann" failed (see /db/queue): no such table: b')


def test_senders_are_counted_with_their_failures(node):
    assert node.client.send("POST", "/db/execute?queue&wait", ["CREATE TABLE c(v)"], BOB).status == 200
    senders = node.client.send("GET", "/db/queue", None, ROOT).json["senders"]
    assert [(each["user"], each["requests"], each["failed_requests"]) for each in senders["failing"]] == [
        ("ann", 2, 2), ("bob", 2, 1)]


def test_error_selects_letters(node):
    assert left(node, "error=no%20such%20table:%20a") == [("ann", "a"), ("bob", "a")]
    assert failed(node, "DELETE", f"{EVERY}&error=no%20such%20table").json == {"removed": 0}


def test_count_says_how_many_letters_a_delete_would_discard(node):
    node.client.send("POST", "/db/execute?queue&transaction", ["DELETE FROM a", "DELETE FROM b"], ANN)
    eventually(lambda: failed(node, "GET", "count&table=A").json == {"selected": 3, "removable": 2})
    assert failed(node, "DELETE", f"{EVERY}&table=A").json == {"removed": 2}


def test_user_and_table_select_for_listing_resending_and_discarding(node):
    assert left(node, "user=ann&limit=2") == [("ann", "a"), ("ann", "b")]
    assert left(node, "table=A") == [("ann", "a"), ("bob", "a")]
    node.client.send("POST", "/db/execute", ["CREATE TABLE a(v)"], ROOT)
    assert failed(node, "POST", "all&user=bob").json == {"stored": 1, "failed": 0, "skipped": 0}
    assert failed(node, "DELETE", f"{EVERY}&user=ann&table=b").json == {"removed": 1}
    assert left(node) == [("ann", "a")]


@pytest.mark.parametrize("selection", ["usr=ann", "user=", "table=", "user=ann&user=bob"])
def test_unclear_selection_discards_nothing(node, selection):
    assert failed(node, "DELETE", f"{EVERY}&{selection}").status == 400
    assert len(left(node)) == 3


def test_letter_is_inexact_for_all_but_its_sender(node):
    assert [each.get("inexact", False) for each in listed(node, sender=ANN)] == [False, True, False]


def test_shell_shows_and_selects_users(node, home):
    def shell(line):
        return Script(node, home).run(line + "\n", "-u", "root:pw").stdout.decode()

    assert "1 row of a from bob: no such table: a" in shell(".queue")
    letters = shell(".queue failed --user bob")
    assert "from bob" in letters and "from ann" not in letters
    assert "1 discarded" in shell(f".queue discard --table a --to {2 ** 64 - 1} --user ann")
    assert left(node) == [("bob", "a"), ("ann", "b")]


def test_full_letters_stop_only_the_user_who_has_filled_them(make_node, auth):
    node = start(make_node(*auth, "-write-queue-failed-bytes", "100000"))
    node.client.send("POST", "/db/execute", ["CREATE TABLE t(v CHECK(v > 0))"], ROOT)
    eventually(lambda: node.client.send("POST", "/db/rows/t?wait", {"w": "x" * 10_000}, ANN).status == 503)
    assert node.client.send("POST", "/db/rows/t?wait", [{"v": 0}, {"v": 1}], BOB).status == 200
    assert node.client.send("POST", "/db/query", ["SELECT v FROM t"], ROOT).results[0]["values"] == [[1]]
    assert len(listed(node, "user=bob")) == 1


@pytest.mark.quick
def test_selection_reaches_other_nodes(make_member, auth):
    first = start(make_member(*auth))
    second = start(make_member(*auth, "-join-as", "root", first=first))
    fail(second, (ANN, "a"), (BOB, "a"))
    assert failed(first, "POST", "all&user=bob").json == {"stored": 0, "failed": 1, "skipped": 0}
    discard = failed(first, "DELETE", f"{EVERY}&node=2&user=ann")
    assert discard.json == {"removed": 1} and left(second) == [("bob", "a")]
