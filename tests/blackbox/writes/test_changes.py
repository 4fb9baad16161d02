"""Change data capture: what its receiver gets, and how it is set."""

import json
import os
import time

import pytest

from change_receiver import Receiver, config
from conftest import start_trio
from members import INSERT, TABLE
from node import eventually, free_ports


@pytest.fixture
def receiver():
    made = Receiver()
    yield made
    made.close()


def test_url_alone_configures_change_capture(start_node, receiver):
    node = start_node("-cdc-config", receiver.url.replace("//", "//u:secret@"))
    node.client.must("CREATE TABLE t(id INTEGER PRIMARY KEY, n)", "INSERT INTO t(n) VALUES(1), (2)")
    node.client.queue(["UPDATE t SET n = 3 WHERE id = 1"], "wait")
    receiver.wait_for(2)
    _, headers, path, body = receiver.requests[0]
    assert (path, headers["Content-Type"]) == ("/changes", "application/json")
    assert headers["Authorization"] == "Basic dTpzZWNyZXQ="
    first, second = receiver.entries()
    cluster = json.loads(body)["cluster_id"]
    assert body.startswith(f'{{"node_id":"{node.raft_address}","cluster_id":"{cluster}",'
                           f'"payload":[{{"index":{first["index"]},'
                           f'"commit_timestamp":{first["commit_timestamp"]},"events":[{{"op":"INSERT"')
    assert [event["new_row_id"] for event in first["events"]] == [1, 2]
    assert second["index"] > first["index"]
    assert second["events"] == [{"op": "UPDATE", "table": "t", "new_row_id": 1, "old_row_id": 1,
                                 "before": {"id": 1, "n": 1}, "after": {"id": 1, "n": 3}}]
    assert "secret" not in node.log()
    shown = f"http://u:xxxxx@{receiver.address}/xxxxx"
    status = eventually(lambda: (now := node.client.status("cdc"))["fifo"]["length"] == 0 and now)
    assert status == {"node_id": node.raft_address, "dir": f"{node.data}/cdc", "is_leader": True,
                      "highwater_mark": second["index"], "sink": shown,
                      "fifo": {"has_next": False, "length": 0}}
    assert node.client.status("store.cdc") == {"enabled": True, "registered": True}
    counted = node.client.send("GET", "/debug/vars?key=cdc.service").json["cdc.service"]
    assert counted["batcher_events_write"] == 2 and counted["num_events_tx_ok"] >= 1


def test_headers_reach_only_the_configured_server_and_are_never_shown(start_node, receiver, tmp_path):
    elsewhere = Receiver()
    try:
        receiver.statuses, receiver.moved_to = [500, 307], elsewhere.url
        node = start_node("-cdc-config", config(tmp_path, endpoint=receiver.url,
                                                headers=["Authorization: Bearer hidden", "X-Tenant: 7"]))
        node.client.must("CREATE TABLE t(a)", "INSERT INTO t VALUES(1)")
        elsewhere.wait_for(1)
    finally:
        elsewhere.close()
    sent = [(headers["Authorization"], headers["X-Tenant"]) for _, headers, *_ in receiver.requests]
    assert sent == [("Bearer hidden", "7")] * 2
    assert not {"Authorization", "X-Tenant"} & set(elsewhere.requests[0][1])
    for path in ("/status", "/debug/vars", "/metrics"):
        assert "hidden" not in node.client.send("GET", path).text
    assert "hidden" not in node.log()


def test_requests_tell_one_cluster_from_another(start_node, receiver):
    def cluster_after_a_write(node):
        table = f"t{len(receiver.requests)}"
        node.client.must(f"CREATE TABLE {table}(a)", f"INSERT INTO {table} VALUES(1)")
        [body] = eventually(lambda: [body for *_, body in receiver.requests if f'"{table}"' in body][:1])
        return json.loads(body)["cluster_id"]

    old = start_node("-cdc-config", receiver.url)
    first = cluster_after_a_write(old)
    old.restart()
    assert cluster_after_a_write(old) == first
    assert cluster_after_a_write(start_node("-cdc-config", receiver.url)) not in ("", first)


def test_configuration_file_has_all_settings(start_node, receiver, tmp_path):
    path = config(tmp_path, endpoint=receiver.url, service_id="prod-eu", row_ids_only=True,
                  table_filter="(?i)^CREW", max_batch_size=2, transmit_retry_policy="LinearRetryPolicy")
    node = start_node("-cdc-config", path)
    receiver.statuses = [404, 500, 502, 204]
    node.client.must("CREATE TABLE crew(name)", "CREATE TABLE other(name)")
    for _ in range(3):
        node.client.must("INSERT INTO other VALUES('x')", "INSERT INTO crew VALUES('x')")
    entries = receiver.wait_for(3)
    assert [status for status, *_ in receiver.requests][:4] == [404, 500, 502, 204]
    assert all(json.loads(body)["service_id"] == "prod-eu" for *_, body in receiver.requests)
    assert [entry["events"] for entry in entries] == [
        [{"op": "INSERT", "table": "crew", "new_row_id": n}] for n in (1, 2, 3)]


def test_batches_shrink_to_size_limit_of_receiver(start_node, receiver, tmp_path):
    node = start_node("-cdc-config", config(tmp_path, endpoint=receiver.url))
    receiver.bytes_max = 1 << 20
    receiver.statuses = [500] * 5  # so that changes wait
    node.client.must("CREATE TABLE t(n)")
    for _ in range(10):
        node.client.must("INSERT INTO t VALUES(hex(zeroblob(100000)))")
    assert [entry["events"][0]["new_row_id"] for entry in receiver.wait_for(10)] == [*range(1, 11)]


@pytest.mark.slow
@pytest.mark.heavy
def test_a_large_statement_needs_little_memory(start_node, receiver, tmp_path):
    node = start_node("-cdc-config", config(tmp_path, endpoint=receiver.url, row_ids_only=False))
    without_capture = start_node()
    rows = 150_000
    for each in node, without_capture:
        each.client.must("CREATE TABLE t(id INTEGER PRIMARY KEY, v)")
        each.client.must(f"WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < {rows}) "
                         "INSERT INTO t SELECT i, hex(zeroblob(500)) FROM n")

    def arrived():
        return [event["new_row_id"] for entry in receiver.entries() for event in entry["events"]]

    eventually(lambda: "continues" not in (receiver.entries() or [{"continues": True}])[-1], within=120)
    assert arrived() == [*range(1, rows + 1)]
    assert [entry.get("first_event", 0) for entry in receiver.entries()][0] == 0
    assert node.peak_mebibytes() - without_capture.peak_mebibytes() < 100, "the changes have 170 MB"


def test_redirect_to_other_host_drops_credentials(start_node, receiver, tmp_path):
    other = Receiver()
    path = config(tmp_path, endpoint=receiver.url.replace("//", "//u:secret@"))
    node = start_node("-cdc-config", path)
    receiver.statuses, receiver.moved_to = [302, 307, 308], "/moved"
    node.client.must("CREATE TABLE t(n)", "INSERT INTO t VALUES(1)")
    receiver.wait_for(1)
    assert [(status, path) for status, _, path, _ in receiver.requests] == [
        (302, "/changes"), (307, "/changes"), (308, "/moved"), (200, "/moved")]
    assert len({(headers["Authorization"], body) for _, headers, _, body in receiver.requests}) == 1
    receiver.statuses, receiver.moved_to = [308], other.url
    node.client.must("INSERT INTO t VALUES(2)")
    assert other.wait_for(1)[0]["events"][0]["after"] == {"n": 2}
    assert "Authorization" not in other.requests[0][1]
    other.close()


def test_changes_are_kept_while_receiver_is_down(start_node, tmp_path):
    away = Receiver()
    away.close()
    path = config(tmp_path, endpoint=away.url, max_batch_size=50)
    node = start_node("-cdc-config", path)
    node.client.must("CREATE TABLE t(n)")
    for n in range(30):
        node.client.must(["INSERT INTO t VALUES(?)", n])
    node.kill()
    back = Receiver()
    (tmp_path / "cdc.json").write_text(json.dumps({"endpoint": back.url, "max_batch_delay": 1}))
    node.start()
    try:
        node.client.must(["INSERT INTO t VALUES(?)", 30])
        entries = back.wait_for(31)
        assert [event["after"]["n"] for entry in entries for event in entry["events"]] == list(range(31))
        # Until the node has the receiver's response, it must send them again.
        eventually(lambda: node.client.status("cdc.fifo.length") == 0)
        node.restart()
        node.client.must(["INSERT INTO t VALUES(?)", 31])
        assert back.wait_for(32)[-1]["events"][0]["after"] == {"n": 31}
        assert len(back.entries()) == 32, "what was received is not sent again after a clean stop"
    finally:
        back.close()


@pytest.mark.fast_elections
def test_changes_are_sent_by_two_of_three_voters(make_member, receiver, tmp_path):
    path = config(tmp_path, endpoint=receiver.url)
    nodes = start_trio(make_member, "-cdc-config", path)
    gone = nodes.leader()
    gone.kill()
    nodes.leader().client.must([INSERT, "first"])
    assert receiver.wait_for(1)[0]["events"][0]["after"]["v"] == "first"
    gone.start()
    nodes.leader().kill()
    nodes.leader().client.must([INSERT, "second"])
    assert eventually(lambda: receiver.entries()[-1]["events"][0]["after"]["v"] == "second")


@pytest.mark.fast_elections
def test_voter_that_may_hold_unsent_changes_is_awaited(make_member, tmp_path):
    away = Receiver()
    away.close()
    flags = ["-cdc-config", config(tmp_path, endpoint=away.url)]
    first = make_member(*flags)
    first.start()
    first.client.must(TABLE, [INSERT, "only there"])
    first.client.send("POST", "/snapshot")
    for _ in range(2):
        make_member(*flags, first=first).start()
    nodes = make_member.all
    nodes.wait_until_equal()
    first.kill()
    leader = nodes.leader()
    leader.client.must([INSERT, "later"])
    assert eventually(lambda: leader.client.status("cdc").get("awaits_voter"))["from"] > 0
    eventually(lambda: "may be only on a voter that does not answer" in leader.log())


def test_changes_can_go_to_standard_output(start_node):
    node = start_node("-cdc-config", "stdout")
    node.client.must("CREATE TABLE t(n)", "INSERT INTO t VALUES('<&>')")
    lines = eventually(lambda: [line for line in (node.home / "stdout").read_text().splitlines()
                                if line.startswith("{")])
    assert '"after":{"n":"\\u003c\\u0026\\u003e"}' in lines[0]
    assert json.loads(lines[0])["payload"][0]["events"][0]["op"] == "INSERT"


def test_a_stop_does_not_wait_for_the_reader_of_standard_output(make_node):
    node = make_node("-cdc-config", "stdout")
    reader, output = os.pipe()
    node.launch(output)
    os.close(output)
    eventually(node.is_ready)
    node.client.must("CREATE TABLE t(n)", "INSERT INTO t VALUES(hex(zeroblob(500000)))")
    time.sleep(0.5)  # the pipe is full by now
    assert node.stop() == 0
    os.close(reader)


@pytest.mark.parametrize("content, message", [
    (None, "failed to create CDC config: open {path}: no such file or directory"),
    ('{"endpoint": "ftp://h/"}', 'failed to create CDC config: {path}: unsupported scheme "ftp"'),
    ("{}", 'failed to create CDC config: {path}: unsupported scheme "": endpoint must be'),
    ('{"endpoint": "http://h/", "table_filter": "("}',
     'failed to create CDC config: {path}: table_filter: invalid regexp "(": missing closing parenthesis'),
    ('{"endpoint": "http://h/", "max_batch_delay": "soon"}',
     'failed to create CDC config: {path}: max_batch_delay is not a duration such as "250ms"'),
    ('{"endpoint": "https://h/", "tls": {"ca_cert_file": "/none.pem"}}',
     "failed to create CDC config: {path}: ca_cert_file: open /none.pem: no such file or directory"),
    ('{"endpoint": "http://h/"',
     "failed to create CDC config: {path}: invalid JSON: line 1, column 25: the text ends too soon"),
])
def test_invalid_change_capture_setting_is_fatal(make_node, tmp_path, content, message):
    path = tmp_path / "cdc.json"
    if content is not None:
        path.write_text(content)
    node = make_node("-cdc-config", str(path))
    code, log = node.fail_to_start()
    assert code == 1
    assert f"failed to create CDC Service: {message.format(path=path)}" in log


def test_undo_reports_its_rows_but_not_its_staging_tables(start_node, receiver, tmp_path):
    client = start_node("-cdc-config", config(tmp_path, endpoint=receiver.url, row_ids_only=True)).client
    client.must("CREATE TABLE t(a)", "INSERT INTO t VALUES(zeroblob(2000000)), (1)")
    bad = client.execute(["DELETE FROM t"], "raft_index").json["raft_index"]
    assert int(client.send("POST", f"/db/undo/{bad}").json["write"]) > bad + 2
    inserted, _, restored = receiver.wait_for(3)
    assert restored["events"] == inserted["events"]


def test_demoted_member_forgets_delivered_changes_and_promotion_warns(make_member, receiver):
    first, second, third = start_trio(make_member, "-cdc-config", receiver.url)
    assert first.client.send("POST", "/demote", {"id": "3"}).status == 200
    first.client.must([INSERT, 1])
    receiver.wait_for(1)
    index = receiver.entries()[0]["index"]
    eventually(lambda: third.client.status("cdc.highwater_mark") >= index)
    assert "-cdc-config" in second.client.send("POST", "/promote", {"id": "3"}).headers["X-Rqlite-Warning"]


@pytest.mark.parametrize("recovers", [False, True])
def test_leader_waits_for_changes_that_only_a_demoted_member_has(make_member, receiver, recovers):
    flags = ("-cdc-config", receiver.url)
    first = make_member(*flags)
    first.start()
    second = make_member("-raft-non-voter", first=first)
    second.start()
    for action, name in (("promote", "2"), ("demote", "1")):
        assert first.client.send("POST", f"/{action}", {"id": name}).status == 200
    second.client.must(TABLE, [INSERT, 1])
    make_member.all.wait_until_equal()
    second.stop()
    first.stop()
    second.flags = ("-node-id", "2", *flags)
    if recovers:
        second.settle_at(second.host, *free_ports(2))
        peers = [{"id": "1", "address": first.raft_address, "non_voter": True},
                 {"id": "2", "address": second.raft_address}]
        for node in (first, second):
            (node.data / "raft/peers.json").write_text(json.dumps(peers))
    second.start()
    eventually(lambda: second.client.status("cdc.awaits_voter"))
    first.start()
    receiver.wait_for(1)


@pytest.mark.parametrize("captures", [True, False])
def test_promoted_leader_sends_changes_or_warns(make_member, receiver, captures):
    flags = ("-cdc-config", receiver.url)
    first = make_member(*flags)
    first.start()
    second = make_member("-raft-non-voter", *(flags if captures else ()), first=first)
    second.start()
    first.client.must(TABLE, [INSERT, 1])
    receiver.wait_for(1)
    if captures:  # or its disk would fill up
        eventually(lambda: second.client.status("cdc.highwater_mark") >= receiver.entries()[0]["index"])
    assert "WARNING: no changes are sent" not in second.log()
    assert first.client.send("POST", "/promote", {"id": "2"}).status == 200
    if not captures:
        second.await_log("WARNING: no changes are sent while this node leads")
    assert first.client.send("POST", "/leader?wait", {"id": "2"}).status == 200
    second.client.must([INSERT, 2])
    if captures:
        receiver.wait_for(2)
    eventually(lambda: second.log().count("no changes are sent while") == (0 if captures else 2))
