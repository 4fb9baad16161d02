"""/db/transaction: transactions over several requests, and where they meet other features."""

import re
import shutil
import signal
import subprocess

import pytest
from conftest import start_trio

from change_receiver import Receiver, config
from client_metrics import value
from disk import Ballast
from guards import ask, basic, user
from members import INSERT, TABLE
from node import ROOT, eventually
from protocols.exposition import parse
from protocols.streams import ENDLESS, Transaction, open_transactions, running
from queues import in_background, run_threads
from transaction_samples import FAMILY, MIGRATION, VALUES
from scrubs import NOTHING, scrub

ACCOUNTS = ("CREATE TABLE accounts(id INTEGER PRIMARY KEY, balance)", "INSERT INTO accounts VALUES(7, 100)")
BALANCE = "SELECT balance FROM accounts WHERE id=7"
PAY = "UPDATE accounts SET balance = balance - 10"


@pytest.fixture
def bank(emptied):
    emptied.client.must(TABLE, *ACCOUNTS)
    return emptied


def is_gone(reply, why=""):
    return reply.status == 404 and why in reply.json["error"] and "transaction" not in reply.json


def begin_endless(node):
    """A transaction that has written, and whose statement runs; the thread and the list of its reply."""
    transaction = Transaction(node, [INSERT, "lost"])
    thread, replies = in_background(lambda: transaction.run(ENDLESS))
    eventually(lambda: running(node))
    return transaction, thread, replies


# Requests and responses.

def test_example_of_documentation_has_documented_responses(bank):
    transaction = Transaction(bank, ["SELECT balance FROM accounts WHERE id=?", 7])
    assert transaction.begun.text == ('{"results":[{"columns":["balance"],"types":["integer"],'
                                      f'"values":[[100]]}}],"transaction":"{transaction.name}"}}')
    reply = transaction.commit(["UPDATE accounts SET balance=? WHERE id=?", 90, 7])
    assert (reply.status, reply.text) == (200, '{"results":[{"rows_affected":1}]}')
    assert bank.client.value(BALANCE) == 90


def test_changed_read_returns_409_and_names_statement(bank):
    transaction = Transaction(bank, BALANCE, [INSERT, 1])
    bank.client.must(PAY)
    assert transaction.rows(BALANCE) == [[100]]
    for _ in range(2):
        reply = transaction.commit(PAY)
        assert (reply.status, reply.json) == (409, {
            "results": [], "error": "database is locked: nothing is stored, begin the transaction again. "
                                    f"Another write has changed the result of {BALANCE}"})
    assert (bank.client.value(BALANCE), bank.client.rows(VALUES)) == (90, [])


def test_taken_id_that_is_not_the_last_one_returns_409(bank):
    transaction = Transaction(bank, "INSERT INTO accounts(balance) VALUES(1), (2), (3)")
    bank.client.must("INSERT INTO accounts VALUES(8, 0), (100, 0)")
    assert transaction.commit().status == 409


@pytest.mark.parametrize("method, action", [("DELETE", ""), ("POST", "/rollback")])
def test_rollback_stores_nothing_and_can_be_repeated(bank, method, action):
    transaction = Transaction(bank, PAY)
    for _ in range(2):
        reply = transaction.send(method, action)
        assert (reply.status, reply.json) == (200, {"results": []})
    assert is_gone(transaction.commit(), "rolled back")
    assert bank.client.value(BALANCE) == 100


def test_repeated_commit_returns_same_index_and_runs_nothing_twice(bank):
    transaction = Transaction(bank, BALANCE, flags=["raft_index"])
    view = transaction.begun.json["raft_index"]
    assert view == bank.client.status("store.raft.applied_index")
    assert [transaction.commit(PAY, flags=["raft_index"]).json["raft_index"] for _ in range(2)] == [
        view + 1] * 2
    assert is_gone(transaction.run(PAY), "is committed") and is_gone(transaction.roll_back(), "is committed")
    assert bank.client.value(BALANCE) == 90


def test_commit_with_failed_statement_returns_422_and_stays_open(bank):
    transaction = Transaction(bank, PAY)
    reply = transaction.commit("INSERT INTO accounts VALUES(7, 0)")
    assert (reply.status, reply.json["transaction"]) == (422, transaction.name)
    assert reply.results == [{"error": "UNIQUE constraint failed: accounts.id"}]
    assert bank.client.value(BALANCE) == 100
    assert transaction.commit().status == 200
    assert bank.client.value(BALANCE) == 90


def test_trigger_that_raises_rollback_returns_422_and_ends_transaction(bank):
    bank.client.must("CREATE TRIGGER never BEFORE INSERT ON t BEGIN SELECT RAISE(ROLLBACK, 'no'); END")
    transaction = Transaction(bank, PAY)
    reply = transaction.run([INSERT, 1], PAY)
    assert (reply.status, reply.results) == (422, [{"error": "no"}]) and "transaction" not in reply.json
    assert is_gone(transaction.commit())
    assert bank.client.value(BALANCE) == 100


def test_wrong_request_returns_400_and_leaves_transaction_as_it_was(bank):
    transaction = Transaction(bank, PAY)
    for action in ("", "/commit"):
        path = f"/db/transaction/{transaction.name}{action}"
        for body in ("{", f'["{PAY}", 1]', b'["\xff', [PAY, "ATTACH ':memory:' AS m"],
                     [PAY, "PRAGMA journal_mode=DELETE"], [PAY, "PRAGMA query_only=OFF"]):
            assert bank.client.send("POST", path, body).status == 400, body
        for query in ("queue", "transaction", "freshness=1s", "db_timeout=x"):
            assert bank.client.send("POST", f"{path}?{query}", [PAY]).status == 400, query
    assert transaction.commit(PAY, headers={"Idempotency-Key": "a b"}).status == 400
    assert transaction.commit().status == 200
    assert bank.client.value(BALANCE) == 90


def test_unknown_name_returns_404(bank):
    transaction = Transaction(bank)
    name = transaction.name
    for other in ("x", name[:-1], name + "0", name[:16], "0" * len(name), "%00", "x" * 3000):
        for method, action in (("POST", ""), ("POST", "/commit"), ("DELETE", "")):
            assert is_gone(bank.client.send(method, f"/db/transaction/{other}{action}"), "no such"), other
    assert transaction.commit().status == 200


def test_statement_that_would_end_transaction_fails_and_stores_nothing(bank):
    transaction = Transaction(bank, PAY)
    for sql in ("BEGIN", "COMMIT", "/* */ end", "ROLLBACK", f"{PAY}; COMMIT", "VACUUM"):
        reply = transaction.run(sql)
        assert reply.status == 200 and "error" in reply.results[0], sql
    assert (transaction.rows(BALANCE), bank.client.value(BALANCE)) == ([[90]], 100)
    assert transaction.commit().status == 200
    assert bank.client.value(BALANCE) == 90


def test_parameters_of_format_apply_to_each_request_and_cause_no_conflict(bank):
    transaction = Transaction(bank, BALANCE, flags=["associative", "timings"])
    assert transaction.begun.results[0]["rows"] == [{"balance": 100}] and "time" in transaction.begun.json
    assert transaction.must(BALANCE, flags=["qualify_columns"])[0]["columns"] == ["accounts.balance"]
    assert transaction.run("nonsense", errors="v2").results[0]["error_v2"]["sqlite"]["code"] == 1
    assert transaction.run("SELECT 9e999").json["transaction"] == transaction.name
    bank.client.must([INSERT, 1])  # so that the reads are repeated
    assert transaction.commit(PAY).status == 200


def test_read_only_transaction_refuses_writes_and_commits_after_changes(bank):
    transaction = Transaction(bank, BALANCE, flags=["read_only"])
    assert "readonly" in transaction.run(PAY).results[0]["error"]
    bank.client.must("DROP TABLE accounts")
    assert transaction.rows(BALANCE) == [[100]]
    assert transaction.commit().status == 200


def test_temporary_table_and_setting_end_with_transaction(bank):
    like = "SELECT 'a' LIKE 'A'"
    first = Transaction(bank, "CREATE TEMP TABLE accounts(a)", "PRAGMA case_sensitive_like=1")
    assert first.commit(f"INSERT INTO t(v) {like}").status == 200
    second = Transaction(bank)
    assert second.rows(BALANCE) == [[100]]
    assert second.commit(f"INSERT INTO t(v) {like}").status == 200
    bank.client.must(f"INSERT INTO t(v) {like}", PAY)
    assert bank.client.column(VALUES) == [0, 1, 1]


@pytest.mark.slow
def test_retry_loop_of_documentation_pays_once_for_each_client(bank):
    if not (shutil.which("curl") and shutil.which("jq")):
        pytest.skip("Debian's packages curl and jq are not installed")
    loop = re.search(r"```sh\n(until\n.*?)```", (ROOT / "docs/guides/transactions.md").read_text(), re.S)[1]
    loop = loop.replace("localhost:4001", bank.address)
    shells = [subprocess.Popen(["bash", "-c", loop]) for _ in range(4)]
    assert [shell.wait(60) for shell in shells] == [0] * 4
    assert bank.client.value(BALANCE) == 60


# Limits.

def test_endless_statement_with_db_timeout_ends_transaction(bank):
    transaction = Transaction(bank, PAY)
    assert is_gone(transaction.run(ENDLESS, db_timeout="50ms"), "too long: the limit is 50ms")
    assert is_gone(transaction.commit(), "took too long")
    assert bank.client.value(BALANCE) == 100


def test_endless_statement_delays_no_write_and_ends_with_rollback(bank):
    transaction, thread, replies = begin_endless(bank)
    bank.client.must([INSERT, "beside"])
    assert transaction.commit(via=bank).status == 400
    assert transaction.roll_back(via=bank).status == 200
    thread.join()
    assert "transaction" not in replies[0].json and "too long" not in replies[0].text
    assert bank.client.column(VALUES) == ["beside"]


def test_sigterm_interrupts_endless_statement_and_stores_nothing(node):
    node.client.must(TABLE)
    Transaction(node, [INSERT, "idle"])
    _, thread, replies = begin_endless(node)
    node.signal(signal.SIGTERM)
    thread.join()
    assert is_gone(replies[0]) and "too long" not in replies[0].text
    assert node.wait() == 0
    node.start()
    assert node.client.rows(VALUES) == []


def test_commit_whose_read_has_become_endless_fails_and_other_writes_go_on(start_node):
    node = start_node("-write-timeout", "200ms")
    node.client.must(TABLE, "CREATE TABLE tree(id, parent)", "INSERT INTO tree VALUES(1, NULL)")
    transaction = Transaction(
        node, "WITH RECURSIVE up(id) AS (SELECT 1 UNION ALL SELECT parent FROM tree JOIN up USING(id)) "
              "SELECT count(*) FROM up", [INSERT, "lost"])
    node.client.must("UPDATE tree SET parent = 1")
    assert transaction.commit().status == 409
    node.client.must([INSERT, "next"])
    assert node.client.column(VALUES) == ["next"]


@pytest.mark.parametrize("flag", ["-transaction-idle", "-transaction-timeout"])
def test_expired_transaction_returns_404_that_names_flag(start_node, flag):
    node = start_node(flag, "500ms")
    # On a busy machine, even the first request may be too late.
    name = eventually(lambda: node.client.send("POST", "/db/transaction", [TABLE]).json.get("transaction"))
    eventually(lambda: open_transactions(node) == 0)
    assert is_gone(node.client.send("POST", f"/db/transaction/{name}/commit"), f"500ms ({flag})")
    assert node.client.rows("SELECT name FROM sqlite_schema") == []
    eventually(lambda: node.client.status("transactions.ended.aborted") >= 1)


def test_transaction_beyond_256_returns_503_until_one_ends(start_node):
    node = start_node("-transaction-idle", "1m")
    names = [node.client.send("POST", "/db/transaction").json["transaction"] for _ in range(256)]
    reply = node.client.send("POST", "/db/transaction")
    assert (reply.status, reply.headers["Retry-After"]) == (503, "1")
    node.client.must(TABLE)
    assert node.client.send("DELETE", f"/db/transaction/{names[0]}").status == 200
    assert Transaction(node, [INSERT, 1]).commit().status == 200
    assert node.stop() == 0


def test_temporary_table_beyond_budget_ends_transaction_and_larger_flag_allows_it(start_node):
    fill = ("CREATE TEMP TABLE z AS WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n "
            "WHERE i < 180) SELECT zeroblob(900000) FROM n")
    small, large = [Transaction(start_node("-request-memory", str(size)), "PRAGMA temp_store=MEMORY")
                    for size in (64 << 20, 1 << 30)]
    assert is_gone(small.run(fill), "-request-memory")
    large.must(fill)
    assert large.client.status("transactions.held_bytes") > 160e6


# Other features of a node.

def test_status_and_metrics_count_outcomes(node):
    node.client.must(*ACCOUNTS)
    winner, loser, undone, slow, _ = [Transaction(node, BALANCE) for _ in range(5)]
    assert [winner.commit(PAY).status, loser.commit(PAY).status, undone.roll_back().status,
            slow.run(ENDLESS, db_timeout="1ms").status] == [200, 409, 200, 404]
    ended = {"committed": 1, "conflict": 1, "rolled_back": 1, "aborted": 1, "unknown": 0}
    status = node.client.status("transactions")
    assert sorted(status) == ["ended", "held_bytes", "kept_bytes", "oldest", "open", "waits"]
    assert (status["open"], status["ended"]) == (1, ended)
    metrics = parse(node.client.send("GET", "/metrics").text)
    assert {name: metrics["rqlite_transactions_ended_total"].value(outcome=name) for name in ended} == ended
    assert metrics["rqlite_transactions_open"].value() == 1
    assert metrics["rqlite_transactions_oldest_seconds"].value() > 0
    page = (ROOT / "docs/guides/transactions.md").read_text()
    documented = re.findall(r"`(rqlite_transactions_\w+)`", page)
    assert set(documented) == {name for name in metrics if name.startswith("rqlite_transactions_")}


def test_commit_with_used_key_stores_nothing(bank):
    for replayed in (None, "true"):
        transaction = Transaction(bank)
        [[balance]] = transaction.rows(BALANCE)
        for _ in range(2):
            reply = transaction.commit(["UPDATE accounts SET balance=?", balance - 10],
                                       headers={"Idempotency-Key": "payment"})
            assert (reply.status, reply.headers["Idempotency-Replayed"]) == (200, replayed)
            assert not (replayed and reply.results)
    assert bank.client.value(BALANCE) == 90


def test_commit_with_key_of_other_request_returns_422(bank):
    assert bank.client.keyed("taken", [PAY]).status == 200
    reply = Transaction(bank, PAY).commit(headers={"Idempotency-Key": "taken"})
    assert reply.status == 422 and "another request" in reply.text
    assert bank.client.value(BALANCE) == 90


def test_queued_write_conflicts_only_with_transaction_that_read_its_row(bank):
    reader, payer = Transaction(bank, BALANCE, PAY), Transaction(bank, PAY)
    number = bank.client.queue([PAY], "wait").number
    assert (reader.commit().status, payer.commit().status) == (409, 200)
    assert (bank.client.state(number), bank.client.value(BALANCE)) == ("applied", 80)


def test_transaction_keeps_view_over_snapshots_and_vacuum(bank):
    transaction = Transaction(bank, BALANCE, [INSERT, 1])
    for sql in (PAY, "VACUUM", PAY):
        bank.client.must(sql)
        assert bank.client.send("POST", "/snapshot").status == 200
    assert bank.client.status("transactions.kept_bytes") > 0
    assert transaction.rows(BALANCE) == [[100]] and transaction.rows("PRAGMA integrity_check") == [["ok"]]
    assert transaction.commit().status == 409
    eventually(lambda: bank.client.status("transactions.kept_bytes") == 0)


@pytest.mark.parametrize("path", ["/db/load", "/boot"])
def test_loaded_database_ends_open_transaction(bank, path):
    transaction = Transaction(bank, PAY)
    assert bank.client.send("POST", path, bank.client.send("GET", "/db/backup").body).status == 200
    assert is_gone(transaction.commit(), "replaced")
    assert Transaction(bank).rows(BALANCE) == [[100]]


def test_foreign_keys_follow_flag_and_deferred_one_fails_commit(start_node):
    node = start_node("-fk")
    node.client.must(*FAMILY)
    transaction = Transaction(node, "PRAGMA foreign_keys=OFF", "INSERT INTO late_child VALUES(1)")
    assert "FOREIGN KEY" in transaction.run("INSERT INTO child VALUES(1)").results[0]["error"]
    reply = transaction.commit()
    assert reply.status == 422 and "FOREIGN KEY" in reply.json["error"]
    assert transaction.commit("INSERT INTO parent VALUES(1), (2)").status == 200
    orphans = [Transaction(node, f"INSERT INTO {table} VALUES(2)") for table in ("child", "late_child")]
    node.client.must("DELETE FROM parent WHERE id = 2")
    assert [each.commit().status for each in orphans] == [409, 409]
    assert node.client.rows("PRAGMA foreign_key_check") == []


def test_change_capture_gets_only_rows_of_committed_transactions(start_node, tmp_path):
    receiver = Receiver()
    try:
        node = start_node("-cdc-config", config(tmp_path, endpoint=receiver.url))
        node.client.must(TABLE)
        loser = Transaction(node, [INSERT, "conflict"], "SELECT count(*) FROM t")
        Transaction(node, [INSERT, "rolled back"]).roll_back()
        winner = Transaction(node, [INSERT, "a"], "SAVEPOINT s", [INSERT, "undone"], "ROLLBACK TO s",
                             "CREATE TEMP TABLE scratch(v)", "INSERT INTO scratch VALUES('temporary')")
        assert "error" in winner.run("INSERT INTO t SELECT 99, 'failed' UNION ALL SELECT 99, 0").results[0]
        index = winner.commit([INSERT, "b"], flags=["raft_index"]).json["raft_index"]
        assert loser.commit().status == 409
        node.client.must([INSERT, "last"])
        entries = receiver.wait_for(2)
        assert [[event["after"]["v"] for event in entry["events"]] for entry in entries] == [
            ["a", "b"], ["last"]]
        assert entries[0]["index"] == index
        assert [event["new_row_id"] for entry in entries for event in entry["events"]] == (
            node.client.column("SELECT id FROM t"))
    finally:
        receiver.close()


def test_commit_that_fills_disk_is_stored_at_most_once_and_next_one_is_refused(start_node, small_disk):
    node = start_node("-transaction-idle", "1m", directory=small_disk / "node")
    node.client.must(TABLE)
    large = Transaction(node, "INSERT INTO t(v) VALUES(zeroblob(400000))")  # within any budget
    small = Transaction(node, [INSERT, "refused"])
    ballast = Ballast(small_disk)
    ballast.fill(0)
    thread, replies = in_background(large.commit)
    # The node refuses it if it has measured the disk meanwhile.
    eventually(lambda: replies or value(node.client, "rqlite_store_stalled") == 1)
    reply = small.commit()
    assert reply.status != 200 and "disk is full" in reply.json["error"]
    ballast.drop()
    thread.join()
    assert replies[0].status in (200, 504) or "rolled back: disk is full" in replies[0].text
    stored = [400_000] if replies[0].status in (200, 504) else []
    eventually(lambda: node.client.column("SELECT length(v) FROM t") == stored)
    eventually(lambda: value(node.client, "rqlite_store_stalled") == 0)
    eventually(lambda: "error" not in node.client.execute([[INSERT, "plain"]]).text)
    assert Transaction(node, [INSERT, "stored"]).commit().status == 200
    assert node.client.column("SELECT length(v) FROM t") == [*stored, 5, 6]


def test_other_user_cannot_use_transaction(start_guarded):
    node = start_guarded(user("ann", "query", "execute"), user("root", "all"))
    transaction = Transaction(node, TABLE, headers=basic("ann", "pw"))
    for method, action in (("POST", ""), ("POST", "/commit"), ("DELETE", "")):
        assert is_gone(transaction.send(method, action, headers=basic("root", "pw")), "no such")
        assert transaction.send(method, action, headers=basic("ann", "wrong")).status == 401
    assert ask(node, "POST", "/db/transaction", {"Authorization": "Bearer ann:pw"}).status == 401
    assert transaction.commit().status == 200


def test_user_with_224_transactions_gets_503_and_other_user_begins_one(start_guarded):
    node = start_guarded(user("ann", "all"), user("bob", "all"))
    statuses = [ask(node, "POST", "/db/transaction", basic("ann", "pw")).status for _ in range(225)]
    assert statuses == [200] * 224 + [503]
    assert Transaction(node, TABLE, headers=basic("bob", "pw")).commit().status == 200


def test_wrong_password_does_not_reach_transaction_though_everybody_may_write(start_guarded):
    node = start_guarded(user("ann"), {"username": "*", "perms": ["query", "execute"]})
    transaction = Transaction(node, TABLE, headers=basic("ann", "pw"))
    assert is_gone(transaction.commit(headers=basic("ann", "wrong")), "no such")
    assert transaction.commit().status == 200


def test_killed_node_applies_log_again_with_same_outcomes(node):
    node.client.must(TABLE, *ACCOUNTS)
    loser = Transaction(node, BALANCE, [INSERT, "conflict"])
    assert Transaction(node, *MIGRATION).commit(PAY, headers={"Idempotency-Key": "k"}).status == 200
    assert loser.commit().status == 409
    unfinished = Transaction(node, [INSERT, "open"])
    dump = node.client.send("GET", "/db/backup?fmt=sql").text
    node.kill()
    node.start()
    assert node.client.query([BALANCE], level="strong").results[0]["values"] == [[90]]
    assert node.client.send("GET", "/db/backup?fmt=sql").text == dump
    assert is_gone(unfinished.commit(), "restarted")
    assert Transaction(node).commit(PAY, headers={"Idempotency-Key": "k"}).headers["Idempotency-Replayed"]


# A cluster.

@pytest.fixture
def cluster(make_member):
    return start_trio(make_member, "-transaction-idle", "1m")


def test_transaction_through_all_nodes_survives_change_of_leader_and_members_agree(cluster):
    first, second, third = cluster
    first.client.must([INSERT, "before"])
    transaction = Transaction(second)
    assert [open_transactions(node) for node in cluster] == [1, 0, 0]
    for number, sql in enumerate(MIGRATION):
        transaction.must(sql, via=cluster[number % 3])
    seen = transaction.rows("SELECT * FROM notes")
    assert first.client.send("POST", "/leader?wait", {"id": "2"},
                             {"Content-Type": "application/json"}).status == 200
    assert cluster.leader() is second
    third.client.must("UPDATE t SET v = 'beside'")
    for node in (third, second):
        assert transaction.commit("UPDATE t SET v = v || ', once'", via=node).status == 200
    cluster.wait_until_equal()
    for node in cluster:
        reply = node.client.query(["SELECT * FROM notes", "SELECT count(*) FROM words('kept OR undone')",
                                   "PRAGMA user_version", VALUES], level="none")
        assert [each["values"] for each in reply.results] == [seen, [[1]], [[5]], [["beside, once"]]]
    assert scrub(second).items() >= NOTHING.items()


def test_concurrent_increments_through_all_nodes_lose_nothing(cluster):
    cluster[0].client.must(*ACCOUNTS)
    cluster.wait_until_equal()  # for the level none
    ids = []

    def increment(node, level):
        transaction = Transaction(node, BALANCE, [INSERT, level], level=level)
        read, inserted = transaction.begun.results
        reply = transaction.commit(["UPDATE accounts SET balance=?", read["values"][0][0] + 1])
        assert reply.status in (200, 409), reply.text
        return reply.status == 200 and inserted["last_insert_id"]

    def client(node, level):
        return lambda: ids.extend([eventually(lambda: increment(node, level)) for _ in range(5)])

    run_threads(*[client(node, level) for node, level in
                  zip(cluster * 2, ["weak", "strong", "none", "none", "linearizable", "auto"])])
    assert cluster[0].client.value(BALANCE) == 130
    assert cluster[0].client.column("SELECT id FROM t ORDER BY id") == sorted(ids)


def test_commit_whose_node_is_killed_after_it_has_arrived_returns_504(cluster):
    first, _, third = cluster
    transaction = Transaction(third, level="none")
    thread, replies = in_background(
        lambda: transaction.commit("CREATE TABLE large AS SELECT zeroblob(3000000)", ENDLESS, via=first))
    eventually(lambda: third.client.status("transactions.held_bytes") > 2e6)
    third.kill()
    thread.join()
    assert replies[0].status == 504


def test_transaction_of_killed_or_stopped_node_returns_404_and_stores_nothing(cluster):
    first, second, third = cluster
    of_follower = Transaction(third, [INSERT, "killed"], level="none")
    of_leader = Transaction(second, [INSERT, "stopped"])
    assert [open_transactions(node) for node in cluster] == [1, 0, 1]
    third.kill()
    assert is_gone(of_follower.commit(via=first), "cannot be reached")
    third.start()
    assert is_gone(of_follower.commit(via=first), "restarted. If a commit was sent before")
    assert first.stop() == 0
    assert is_gone(of_leader.commit(), "cannot be reached")
    cluster.leader()
    assert Transaction(third, [INSERT, "next"]).commit(via=second).status == 200
    assert second.client.column(VALUES) == ["next"]
