"""The official MCP clients, in both generations of the protocol, against three nodes."""

import contextlib
import json
import re
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from adapters import CLIENTS, Adapter, ClientError, ToolError
from guards import basic, user
from members import CALM, Member, Nodes
from node import HOST, eventually
from proxies import nginx

USERS = [
    user("root", "all"),
    user("agent", "limited") | {"tables": {"events": ["read", "insert", "delete"]}, "max_rows": 2},
    user("*", "ready", "status"),
]
LIMITED_TOOLS = ["schema", "query", "dry_run", "write"]
TEXT = "it's \"ü\" 🙂\n\\"

each_client = pytest.mark.parametrize("name", CLIENTS)


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    users = tmp_path_factory.mktemp("auth") / "users.json"
    users.write_text(json.dumps(USERS))
    nodes = Nodes()
    with contextlib.ExitStack() as running:
        for _ in range(3):
            join = ("-join", nodes[0].raft_address, "-join-as", "root") if nodes else ()
            nodes.append(Member(tmp_path_factory.mktemp("node"), "-auth", users, *CALM, *join))
            running.callback(nodes[-1].kill)
            nodes[-1].start()
        eventually(lambda: all(node.client.status("history")["recording"] for node in nodes), within=60)
        yield nodes


@pytest.fixture
def connect():
    with contextlib.ExitStack() as running:
        yield lambda *arguments: running.enter_context(contextlib.closing(Adapter(*arguments)))


@pytest.fixture
def proxy_address(cluster, tmp_path):
    proxy = nginx(tmp_path, cluster, name=HOST)
    yield f"{HOST}:{proxy.port}"
    proxy.stop()


def as_root(node, path, sql):
    [result] = node.new_client().send("POST", path, [sql], basic("root", "pw")).results
    assert "error" not in result, result
    return result.get("values")


def write_name(text):
    match = re.match(r"Stored as write ([\d.]+)", text)
    assert match, text
    return match[1]


@each_client
def test_client_lists_and_calls_all_tools_through_a_follower(cluster, connect, name):
    client = connect(name, cluster.followers()[0].address, "root:pw")
    tools = client.tools()
    assert list(tools) == [*LIMITED_TOOLS, "history", "preview_undo", "undo"]
    assert [each for each in tools if tools[each]["annotations"]["destructiveHint"]] == ["write", "undo"]

    create, select = f"CREATE TABLE {name}(id INTEGER PRIMARY KEY, v)", f"SELECT v FROM {name} ORDER BY id"
    client.text("write", sql=create)
    assert create in client.text("schema", table=name)
    client.text("write", sql=f"INSERT INTO {name}(v) VALUES (?), (?), (?)", params=[TEXT, 1.5, None])
    rows = [[TEXT], [1.5], [None]]
    assert client.rows(f"SELECT id FROM {name} WHERE v = ?", TEXT) == [[1]]

    delete = f"DELETE FROM {name} WHERE id < 3"
    assert client.json("dry_run", sql=delete)["changes"] == {name: {"delete": 2}}
    with pytest.raises(ToolError, match="query only reads"):
        client.text("query", sql=delete)
    assert client.rows(select) == rows

    write = write_name(client.text("write", sql=delete))
    cluster.wait_until_equal()
    [listed] = client.json("history", table=name, limit=1)["writes"]
    assert (listed["write"], listed["user"], listed["statements"]) == (write, "root", [delete])
    [table] = client.json("preview_undo", write=write)["tables"]
    assert (table["table"], table["restore"], table["conflicts"]) == (name, 2, 0)
    assert client.rows(select) == [[None]]
    assert write_name(client.text("undo", write=write)) != write
    assert client.rows(select) == rows


@each_client
def test_client_reports_a_refused_request_and_continues(cluster, connect, name):
    address = cluster.followers()[0].address
    refused, client = connect(name, address, "root:wrong"), connect(name, address, "root:pw")
    with pytest.raises(ClientError, match="unauthorized|requires authorization"):
        refused.tools()
    with pytest.raises(ClientError, match="unknown tool"):
        client.text("nothing")
    with pytest.raises(ClientError, match="at most 1 MiB"):
        client.rows("SELECT ?", "x" * (1 << 20))
    assert client.rows("SELECT 1") == [[1]]


def schema_calls(node):
    metrics = node.client.send("GET", "/metrics").text
    return int(re.search(r'rqlite_mcp_calls_total\{tool="schema"\} (\d+)', metrics)[1])


def store_event(client, number):
    """Repeats a keyed write until it succeeds, and returns its name."""
    def attempt():
        try:
            return write_name(client.text("write", sql="INSERT INTO events VALUES (?, ?)",
                                          params=[client.name, number], key=f"{client.name}-{number}"))
        except ToolError as error:
            assert "Repeat the call" in str(error)
        except ClientError as error:  # nginx answers 502 for a request that the killed node had
            print(client.name, number, error)
    return eventually(attempt, within=90)


def store_events_while_killing(leader, clients):
    """Returns the names of each client's writes: at least ten before the kill, and ten after it."""
    names = {client: [] for client in clients}
    killed = threading.Event()

    def keep_writing(client):
        after_kill = 0
        while after_kill < 10:
            after_kill += killed.is_set()
            names[client].append(store_event(client, len(names[client])))

    with ThreadPoolExecutor(len(clients)) as pool:
        writers = pool.map(keep_writing, clients)
        try:
            eventually(lambda: min(map(len, names.values())) >= 10, within=90)
            leader.kill()
        finally:
            killed.set()
            list(writers)
    return names


def test_keyed_writes_of_a_limited_user_are_stored_once_through_nginx_while_the_leader_is_killed(
        cluster, connect, proxy_address):
    # No unique key, which would hide a duplicate.
    as_root(cluster[0], "/db/execute", "CREATE TABLE events(client, number)")
    clients = [connect(name, proxy_address, "agent:pw") for name in CLIENTS]
    for client in clients:
        assert list(client.tools()) == LIMITED_TOOLS
    before = {node: schema_calls(node) for node in cluster}
    for client in clients:
        for _ in cluster:
            assert "events: read, insert, delete" in client.text("schema")
    assert all(schema_calls(node) > before[node] for node in cluster), "nginx uses all nodes"

    leader = cluster.leader()
    names = store_events_while_killing(leader, clients)

    for client, writes in names.items():
        assert store_event(client, 0) == writes[0], "the new leader knows the keys of the old one"
        assert client.rows("SELECT count(*) FROM events WHERE client = ?", client.name) == [[len(writes)]]
        with pytest.raises(ToolError, match="max_rows"):
            client.text("write", sql="DELETE FROM events")
        with pytest.raises(ToolError, match="needs the permissions history"):
            client.text("undo", write=writes[0])

    leader.start()
    cluster.wait_until_equal()
    events = sorted([client.name, number] for client in clients for number in range(len(names[client])))
    for node in cluster:
        assert as_root(node, "/db/query?level=none", "SELECT * FROM events ORDER BY 1, 2") == events
