"""The log names each unknown key of a configuration file, and the closest known one."""

import json
from contextlib import closing

from fakes.http_service import HttpService, QuietHandler
from node import eventually
from recovery import put


def warning(key, closest):
    return f'the unknown key "{key}" is ignored; the closest known key is "{closest}"'


def file_with(path, content):
    path.write_text(json.dumps(content))
    return path


def test_files_of_users_and_of_changes(start_node, home):
    users = [{"username": "*", "perms": ["all"]}, {"username": "bob", "password": "pw", "perm": ["all"]}]
    changes = {"endpoint": "stdout", "tables_filter": "^t$", "tls": {"servername": "x"}}
    node = start_node("-auth", file_with(home / "users", users),
                      "-cdc-config", file_with(home / "cdc", changes))
    node.await_log(f'user "bob": {warning("perm", "perms")}')
    node.await_log(f'-cdc-config: {warning("tables_filter", "table_filter")}')
    node.await_log(f'-cdc-config, in tls: {warning("servername", "server_name")}')
    assert node.log().count("the unknown key") == 3


def test_settings_of_discovery(make_node):
    with closing(HttpService(QuietHandler)) as store:
        modes = {"consul-kv": {"address": store.address}, "etcd-kv": {"endpoints": [store.address]}}
        for mode, address in modes.items():
            node = make_node("-disco-mode", mode, "-disco-config", json.dumps(address | {"tokn": "x"}))
            node.launch()
            eventually(lambda: f'-disco-config: {warning("tokn", "token")}' in node.log())
            node.kill()


def test_peers_file(node):
    assert node.stop() == 0
    put(node, json.dumps([{"id": node.raft_address, "address": node.raft_address, "nonvoter": False}]))
    node.start()
    node.await_log(f'peers.json: {warning("nonvoter", "non_voter")}')
