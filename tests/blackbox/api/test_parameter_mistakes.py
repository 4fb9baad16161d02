"""A request with a mistake in its URL or its length changes nothing, on a leader and through a follower."""

import pytest

from node import eventually

TWICE = ["INSERT INTO t VALUES(2)"] * 2


@pytest.fixture(params=["leader", "follower"])
def node(request, make_member):
    leader = make_member()
    leader.start()
    leader.client.must("CREATE TABLE t(a UNIQUE)", "INSERT INTO t VALUES(1)")
    if request.param == "leader":
        return leader
    follower = make_member(first=leader)
    follower.start()
    return follower


@pytest.fixture
def client(node):
    return node.client


def rows(client):
    client.queue([], "wait")
    return client.column("SELECT a FROM t")


def test_mistake_is_refused_with_the_way_out(client):
    for target, advice in [
            ("/db/execute?trasaction", "'transaction'"), ("/db/execute?queue&wiat", "'wait'"),
            ("/db/execute?transaction=false", "leave it out"), ("/db/execute?queue&wait=0", "leave it out"),
            ("/db/execute?dry_run", "/db/dry-run"), ("/db/execute?queue&dryRun=true", "/db/dry-run"),
            ("/db/request?dry-run", "/db/dry-run"), ("/db/script?dry_run", "/db/dry-run"),
            ("/db/load?dry_run", "/db/dry-run"), ("/db/transaction?dry_run", "/db/dry-run"),
            ("/db/request?read_only", "/db/query"), ("/db/execute?bail", "/db/script"),
            ("/db/script?transaction", "atomic"), ("/db/request?level=strng", "strong"),
            ("/db/execute/dry-run", '"/dry-run"'), ("/db/execute&queue", "'?'")]:
        reply = client.send("POST", target, ["DELETE FROM t"])
        assert (reply.status, advice in reply.text) == (400, True), (target, reply.text)
    assert rows(client) == [1]


def test_backup_never_has_more_tables_than_were_named(client):
    for query, advice in [("tables=t", "fmt=sql"), ("fmt=sql&table=t", "'tables'"),
                          ("fmt=sql&tables=", "names"),
                          ("fmt=dump&tables=t", "sql"), ("noleader&tables=t", "fmt=sql"),
                          ("fmt=sql&tables=t,ordrs", "no such table or view: ordrs")]:
        reply = client.send("GET", "/db/backup?" + query)
        assert (reply.status, advice in reply.text) == (400, True), (query, reply.text)


def test_atomic_is_a_transaction_and_false_is_off(client):
    for target in ("/db/execute?atomic", "/db/request?atomic=true", "/db/execute?queue&wait&atomic"):
        assert "UNIQUE" in client.send("POST", target, TWICE).text
    assert "UNIQUE" in client.send("POST", "/db/rows/t?wait&atomic", [{"a": 2}] * 2).text
    assert rows(client) == [1]
    reply = client.send("POST", "/db/execute?queue=False&atomic=false&pretty=0", TWICE)
    assert "UNIQUE" in reply.text and "sequence_number" not in reply.text and "\n" not in reply.text
    assert rows(client) == [1, 2]


def test_parameters_of_libraries_webhooks_and_browsers_pass(client):
    target = "/db/execute/?timings&level=weak&freshness=1s"
    assert client.send("POST", target, ["INSERT INTO t VALUES(2)"]).status == 200
    webhook = "event=up&level=info&key=k&user=u&from=a&transaction_id=1&redirect=https%3A%2F%2Fa&at=1"
    assert client.send("POST", "/db/rows/t?" + webhook, {"a": 3}).status == 200
    for target in ("/db/query?q=SELECT%201&_=123", "/status?_=123", "/db/queue/failed?_=123"):
        assert client.send("GET", target).status == 200
    assert rows(client) == [1, 2, 3]


def test_resend_with_an_unknown_filter_executes_nothing(client):
    client.queue(["INSERT INTO ghosts VALUES(1)"])
    eventually(lambda: client.queue_report()["dead_letters"] == 1)
    client.must("CREATE TABLE ghosts(a)")
    for query in ("tables=t", "usr=a", "count", "dry_run", "device=7"):
        assert client.send("POST", "/db/queue/failed?all&" + query).status == 400
    assert client.column("SELECT a FROM ghosts") == []


def test_body_that_follows_a_head_without_a_length_is_not_confirmed(node, client):
    name = client.send("POST", "/db/transaction", ["DELETE FROM t"]).json["transaction"]
    for target in ("/db/execute?queue&wait", "/db/load", "/db/transaction", f"/db/transaction/{name}",
                   f"/db/transaction/{name}/commit"):
        with node.connect() as connection:
            connection.sendall(f"POST {target} HTTP/1.1\r\nHost: localhost\r\n\r\n".encode())
            assert connection.recv(4096).startswith(b"HTTP/1.1 411 "), target
    with node.connect() as connection:
        head = f"POST /db/transaction/{name}/rollback HTTP/1.1\r\nHost: localhost\r\n\r\n"
        connection.sendall(head.encode())
        assert connection.recv(4096).startswith(b"HTTP/1.1 200 ")
    assert rows(client) == [1]
