"""Flags that a file or the environment sets."""

from node import eventually, run


def test_settings_come_from_file_and_environment(make_node, home):
    path = home / "rqlited.conf"
    path.write_text("\ufeff# for this test\r\nfk = true\r\nnode-id = 'file'\r\n"
                    "write-queue-capacity = 7\r\n")
    node = make_node("-config", path, "-write-queue-capacity", "9")
    node.wrapper = ["env", "RQLITED_NODE_ID=variable"]
    node.start()
    assert node.client.status("store.db_conf.fk_constraints") is True
    assert node.client.status("store.node_id") == "variable"
    assert node.client.status("http.queue._default.max_size") == 9
    for text in (f"setting fk = true, from {path}, line 2",
                 "setting node-id = variable, from RQLITED_NODE_ID",
                 "setting write-queue-capacity = 9, from the command line"):
        node.await_log(text)


def test_invalid_settings_file_is_fatal(home):
    path = home / "rqlited.conf"
    path.write_text("fk = true\nhtp-addr = localhost:1\n")
    done = run("-config", path, home / "data")
    assert (done.returncode, done.stdout) == (1, "")
    assert done.stderr == f"fatal: {path}, line 2: there is no flag -htp-addr\n"
    assert not (home / "data").exists()


def test_passwords_are_not_logged(make_node):
    node = make_node("-disco-mode", "etcd-kv", "-disco-config",
                     '{"endpoints": ["127.0.0.1:1"], "username": "u", "password": "fiona1"}')
    node.launch()
    eventually(lambda: "setting disco-mode" in node.log())
    node.stop()
    assert "launch command" in node.log() and "fiona1" not in node.log()
