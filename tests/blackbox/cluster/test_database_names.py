"""-database keeps the nodes and the clients of several databases apart."""

import re
import subprocess

import pytest

import shell
from members import INSERT, TABLE
from node import ROOT, eventually, launch


@pytest.fixture
def shop(make_member):
    node = make_member("-database", "shop")
    node.start()
    node.client.must(TABLE)
    return node


@pytest.mark.parametrize("name", ["", "Shop", "a/b", "x" * 64])
def test_wrong_name_is_refused(make_node, name):
    code, log = make_node("-database", name).fail_to_start()
    assert code == 1 and "-database must have" in log


@pytest.mark.quick
def test_request_for_another_namespace_gets_404(shop):
    def insert(namespace):
        return shop.client.send("POST", "/db/execute", [[INSERT, namespace]], {"X-Namespace": namespace})

    assert insert("shop").status == 200
    dump = shop.client.send("GET", "/dump", None, {"X-Namespace": "blog"})
    for refused in (insert("blog"), insert("default"), dump):
        assert refused.status == 404 and "-database" in refused.text and "shop" not in refused.text
    assert shop.client.column("SELECT v FROM t") == ["shop"]


@pytest.mark.parametrize("name", ["blog", "default"])
@pytest.mark.quick
def test_new_node_of_another_database_cannot_join(shop, make_member, name):
    stray = make_member("-database", name, "-join", shop.raft_address, "-join-attempts", "1")
    code, log = stray.fail_to_start()
    assert code == 1
    assert f'this node is for database "{name}", but the node at {shop.raft_address} holds "shop"' in log
    assert len(shop.client.send("GET", "/nodes?nonvoters").json) == 1


def test_member_can_be_renamed(shop, make_member):
    follower = make_member("-database", "shop", "-join", shop.raft_address)
    follower.start()
    assert follower.stop() == 0
    follower.flags += ("-database", "store")
    follower.start()
    assert follower.client.status("store.database") == "store"
    reply = follower.client.send("POST", "/db/execute", [[INSERT, "a"]], {"X-Namespace": "store"})
    assert reply.status == 200 and "error" not in reply.text


@pytest.mark.quick
def test_nodes_of_two_databases_do_not_bootstrap_together(make_member):
    nodes = [make_member("-database", name, "-bootstrap-expect", "2") for name in ("red", "green")]
    for node in nodes:
        node.flags += ("-join", ",".join(each.raft_address for each in nodes))
    launch(nodes)
    for node in nodes:
        eventually(lambda node=node: node.log().count("this node is for database") >= 2, within=30)
        assert not node.is_ready()


def test_prompt_of_the_shell_names_the_database(shop):
    done = shell.run("-H", shop.host, "-p", shop.port, text="SELECT 1\n")
    assert f"shop@{shop.address}> " in done.stdout.decode()


def test_unit_and_settings_of_the_manual_form_a_named_cluster(make_member, home):
    page = (ROOT / "docs/operations/several-databases.md").read_text()
    settings = re.search(r"```\n(.*?)```", page, re.S)[1]
    unit = subprocess.check_output([ROOT / "packaging/instance-unit"], text=True).replace("%i", "shop")
    assert "\nExecStart=/usr/bin/rqlited /var/lib/rqlite/databases/shop\n" in unit
    assert "\nStateDirectory=rqlite/databases/shop\n" in unit and "ReadWritePaths" not in unit
    variables = re.search(r"^Environment=(.*)", unit, re.M)[1].replace("/etc/rqlite/databases", str(home))
    nodes = [make_member() for _ in range(3)]
    settings = re.sub(r"db(\d):4012", lambda match: nodes[int(match[1]) - 1].raft_address, settings)
    (home / "shop.conf").write_text(settings)
    for node in nodes:
        node.wrapper = ["env", *variables.split()]
    launch(nodes)
    for node in nodes:
        eventually(node.is_ready, within=60)
        assert node.client.status("store.database") == "shop"
    assert len(nodes[0].client.send("GET", "/nodes").json) == 3
