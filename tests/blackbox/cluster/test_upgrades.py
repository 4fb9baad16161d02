"""From one release to the next: what released versions stored, and members of two releases beside each
other."""

import fcntl
import hashlib
import json
from contextlib import closing
from urllib.request import urlopen

import pytest

from archives import restored, tool
from fakes.http_service import HttpService, QuietHandler
from maintenance_runs import await_runs
from members import TABLE, Member, Nodes
from node import ROOT, RQLITED, eventually
from past import writes
from queues import dead_letters, lines
from releases import BEFORE_HISTORY, RELEASED, unpack
from writers import TABLE as WRITTEN
from writers import Ledger, Writers, numbered, plain, queued

NEXT = RQLITED + "_next"  # supports one cluster level more
SERVED_LEVEL, LEVEL, NEXT_LEVEL = 8, 9, 10
OLD_RELEASE = ROOT / "tests/released/dcae21c"  # 0.4.0


# Data directories of released versions.

@pytest.mark.parametrize("release", RELEASED, ids=lambda path: path.name)
def test_new_release_opens_data_of_killed_node(release, make_node):
    expected = json.loads((release / "expected.json").read_text())
    # The stored schedule is overdue, and ANALYZE would add its statistics to the dump.
    node = make_node("-node-id", "n1", "-fk", "-auto-optimize-int", "0")
    unpack(release / "crashed.tar.xz", node.data)
    node.start()
    client = node.client
    assert client.rows("PRAGMA integrity_check") == [["ok"]]
    for table, count in zip(("crew", "log", "words"), expected["rows"]):
        assert client.rows(f"SELECT count(*) FROM {table}") == [[count]]
    dump = client.send("GET", "/db/backup?fmt=sql").body
    assert hashlib.sha256(dump).hexdigest() == expected["sql_sha256"]
    for key in expected["keys"]:
        assert client.keyed(key, ["INSERT INTO crew(name) VALUES('another')"]).status == 422
    for state in ("failed", "applied"):
        assert {client.state(number) for number in expected[state]} == {state}
    reply = client.queue(["INSERT INTO crew(name) VALUES('new')"], "wait")
    assert reply.number > max(expected["applied"]) and "error" not in reply.text


@pytest.mark.parametrize("release", RELEASED, ids=lambda path: path.name)
def test_new_release_does_maintenance_that_is_overdue(release, make_node):
    # Longer than the test waits, and shorter than the age of any stored directory.
    node = make_node("-node-id", "n1", "-fk", "-auto-optimize-int", "30s")
    unpack(release / "crashed.tar.xz", node.data)
    node.start()
    await_runs(node, "optimize")
    assert ["log"] in node.client.rows("SELECT tbl FROM sqlite_stat1")


@pytest.mark.parametrize("release", sorted({*RELEASED} - {*BEFORE_HISTORY}), ids=lambda path: path.name)
def test_new_release_opens_spool_dead_letters_and_history(release, make_node):
    node = make_node("-node-id", "n1", "-history", "36500d")
    unpack(release / "spooled.tar.xz", node.data)
    node.start()
    client = node.client
    client.queue([], "wait")
    assert lines(client) == list(range(1, 101))
    assert [letter["error"] for letter in dead_letters(client)] == ["no such table: missing"]
    writes = client.send("GET", "/db/history?limit=1000").json["writes"]
    [delete] = [each["write"] for each in writes if each["statements"] == ["DELETE FROM log"]]
    assert client.query(["SELECT line FROM log"], before=delete).results[0]["values"] == [[0]]


@pytest.mark.parametrize("stored", sorted(ROOT.glob("tests/released/*/forked.tar.xz")),
                         ids=lambda path: path.parent.name)
def test_new_release_lists_undoes_and_restores_the_writes_of_libsql_clients(stored, make_node, home):
    """Release 0.6.0 has marked them as changing nothing."""
    unpack(stored, home / "forked")
    config = home / "restore.json"
    place = {"dir": str(home / "forked/bucket"), "name": "db.sqlite.gz"}
    config.write_text(json.dumps({"type": "file", "timestamp": True, "sub": place}))
    assert restored(config) == [[1], [2], [3]]
    assert "lacks writes" in tool("restore", config, home / "db").stderr
    # The directory is so old that an automatic ANALYZE is due, which history would list, too.
    node = make_node("-node-id", "n1", "-history", "36500d", "-auto-optimize-int", "0",
                     directory=home / "forked")
    node.start()
    listed = writes(node)
    assert [each["statements"][0].split()[0] for each in listed] == ["DELETE", "DELETE", "INSERT", "CREATE"]
    [cluster] = {path.parent.name for path in home.glob("forked/bucket/history/*/log-*")}
    assert "id = 4" in tool("list", config, "-cluster", cluster, "-since", listed[1]["time"]).stdout
    for write, rows in (listed[1], [1, 2, 3, 4]), (listed[2], []):
        assert node.client.send("POST", f"/db/undo/{write['write']}").status == 200
        assert node.client.column("SELECT id FROM t") == rows


@pytest.fixture
def stored_ports():
    """The ports of tests/released/make. All stored clusters have the same, so tests take turns."""
    with open(ROOT / "tests/released/make", "rb") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield {number: (9410 + number, 9420 + number) for number in (1, 2, 3)}


@pytest.fixture
def stored_cluster(home, stored_ports):
    """Returns the three members of a release's stored cluster, which have not been started."""
    nodes = Nodes()

    def unpacked(release):
        unpack(release / "cluster.tar.xz", home / "cluster")
        for number, ports in stored_ports.items():
            nodes.append(Member(home / "cluster" / f"n{number}", "-node-id", f"n{number}"))
            nodes[-1].settle_at("127.0.0.1", *ports)
        return nodes

    yield unpacked
    for node in nodes:
        if node.process:
            node.kill()
            print(node.whole_log())


@pytest.mark.parametrize("release", RELEASED, ids=lambda path: path.name)
@pytest.mark.slow
def test_new_release_opens_data_of_stopped_cluster_with_one_member_absent(release, stored_cluster):
    nodes = stored_cluster(release)
    for node in nodes[:2]:
        node.launch()
    leader = Nodes(nodes[:2]).leader()
    leader.client.must("INSERT INTO t(v) VALUES(-1)")
    assert leader.client.status("store.level") == SERVED_LEVEL
    nodes[2].start()
    eventually(lambda: levels(nodes) == [LEVEL] * 3)
    nodes.wait_until_equal()
    assert [node.rows() for node in nodes] == [1001] * 3


def test_node_takes_no_request_until_the_level_is_raised(stored_cluster):
    node = stored_cluster(OLD_RELEASE)[0]
    node.launch()
    eventually(lambda: "the cluster has level 4" in node.log())

    def refuses(path):
        reply = node.client.send("POST", path, ["SELECT 1"])
        return "takes requests from level 8 on" in reply.text and '"values"' not in reply.text

    for path in "/db/query?level=none", "/db/execute", "/db/execute?queue&noleader", "/db/transaction":
        eventually(lambda path=path: refuses(path))


def old_member(node, port=0):
    """Stands in for a node of 0.7.0: it tells who it is, as `node` does, but with another level."""
    with urlopen(f"http://{node.raft_address}/peer/2/identity", timeout=10) as response:
        identity = response.read().replace(f"{LEVEL} {LEVEL} ".encode(), b"7 7 ")

    class Handler(QuietHandler):
        def do_GET(self):
            self.send_response(200)
            self.send_header("Content-Length", str(len(identity)))
            self.end_headers()
            self.wfile.write(identity)

    return closing(HttpService(Handler, port=port))


def names_both_ways(text):
    return "upgrade all nodes to 0.8.0 first" in text and "or stop all nodes" in text


def test_upgrade_beside_an_old_member_is_refused_and_changes_nothing(stored_cluster, stored_ports, node):
    first = stored_cluster(OLD_RELEASE)[0]

    def files():
        return {path: path.read_bytes() for path in first.data.rglob("*") if path.is_file()}

    before = files()
    with old_member(node, port=stored_ports[3][1]):
        code, log = first.fail_to_start()
    assert code == 1 and names_both_ways(log) and "This node is unchanged" in log
    assert files() == before


def test_new_node_does_not_join_an_old_cluster(node, make_node):
    with old_member(node) as old:
        code, log = make_node("-join", old.address, "-join-attempts", "1").fail_to_start()
    assert code == 1 and names_both_ways(log)


# A cluster whose members get the next release one after the other.

def levels(nodes):
    return [node.client.status("store.level") for node in nodes]


def check_equal(nodes):
    nodes.wait_until_equal()
    dumps = {node.client.send("GET", "/db/backup?fmt=sql&noleader").body for node in nodes}
    assert len(dumps) == 1


def test_rolling_upgrade_under_load_loses_no_write(trio):
    trio[0].client.must(WRITTEN)
    ledger = Ledger()
    assert levels(trio) == [LEVEL] * 3
    for node in list(trio):
        others = [each for each in trio if each is not node]
        writers = [Writers(each, ledger, f"{node.home.name}/{each.home.name}", plain, queued, plain,
                           numbered(ledger, "wait"), queued, plain)
                   for each in others]
        assert node.stop() == 0
        node.program = NEXT
        node.start()
        for each in writers:
            each.stop()
        if node is not trio[-1]:
            assert levels(trio) == [LEVEL] * 3
    eventually(lambda: levels(trio) == [NEXT_LEVEL] * 3)
    ledger.check(trio.leader().client)
    check_equal(trio)
    # From here on there is no way back, and none of it harms the data.
    node = trio.followers()[0]
    trio.leader().client.must("INSERT INTO t(v) VALUES(1)")
    node.stop()
    node.program = RQLITED
    code, log = node.fail_to_start()
    assert code == 1
    assert f"needs cluster level {NEXT_LEVEL}, and this release supports {LEVEL}" in log
    node.program = NEXT
    node.start()
    check_equal(trio)


@pytest.mark.quick
def test_node_of_earlier_release_cannot_join(make_member):
    first = make_member()
    first.program = NEXT
    first.start()
    eventually(lambda: first.client.status("store.level") == NEXT_LEVEL)
    late = make_member("-join-attempts", "1", first=first)
    code, log = late.fail_to_start()
    assert code == 1
    assert f"this cluster has level {NEXT_LEVEL}, and the other node's release supports {LEVEL}" in log


@pytest.mark.fast_elections
def test_new_level_takes_effect_at_same_entry_on_all_members(make_member):
    """As it does if it brings another SQLite: until all have it, each runs the earlier one."""
    nodes = make_member.all
    for number in range(3):
        make_member(**({"first": nodes[0]} if number else {})).start()
    nodes[0].client.must(TABLE, *["INSERT INTO t(v) VALUES(1)"] * 100)
    for node in nodes:
        assert levels(nodes) == [LEVEL] * 3
        node.stop()
        node.wrapper = ["env", f"RQLITE_LATER_RELEASE={NEXT_LEVEL}:{NEXT}"]
        node.start()
    processes = [node.process.pid for node in nodes]

    def have_taken_over():
        try:
            return [node.client.status("store.level_max") for node in nodes] == [NEXT_LEVEL] * 3 and \
                all("starting " + NEXT in node.log() for node in nodes)
        except OSError:
            return False

    eventually(have_taken_over)
    assert [node.process.pid for node in nodes] == processes
    nodes.leader().client.must("INSERT INTO t(v) VALUES(2)")
    assert levels(nodes) == [NEXT_LEVEL] * 3
    check_equal(nodes)
    assert nodes[0].rows("strong") == 101
