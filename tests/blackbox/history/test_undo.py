"""/db/undo. The rules for rows and schemas have unit tests. RQLITE_AT_SCALE=1 adds the long checks."""

import os
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from node import eventually
from past import copies, erase

at_scale = pytest.mark.skipif(not os.environ.get("RQLITE_AT_SCALE"), reason="RQLITE_AT_SCALE is not set")

SHOP = ["CREATE TABLE customers (id INTEGER PRIMARY KEY, name)",
        "CREATE TABLE orders (id INTEGER PRIMARY KEY, customer REFERENCES customers ON DELETE CASCADE)",
        "INSERT INTO customers VALUES (1, 'ann'), (2, 'bob')", "INSERT INTO orders VALUES (10, 1), (20, 2)"]
PEOPLE = "CREATE TABLE people (id INTEGER PRIMARY KEY, name)"
STAGING = "SELECT count(*) FROM sqlite_schema WHERE name GLOB '_rqlite_undo_*'"


def write(client, *statements):
    reply = client.execute(list(statements), "raft_index")
    assert '"error"' not in reply.text, reply.text
    return reply.json["raft_index"]


def undo(client, what, method="POST", status=200):
    reply = client.send(method, f"/db/undo/{what}")
    assert reply.status == status, reply.text
    return reply.json if reply.text.startswith("{") else reply.text


def dump(client):
    return client.send("GET", "/db/backup?fmt=sql").text


def recording(node):
    eventually(lambda: node.client.status("history")["recording"])
    return node.new_client(timeout=600)


def fill(client, rows):
    write(client, "CREATE TABLE big (id INTEGER PRIMARY KEY, n, note)",
          f"WITH RECURSIVE i(n) AS (VALUES (1) UNION ALL SELECT n + 1 FROM i LIMIT {rows}) "
          "INSERT INTO big SELECT n, 1, printf('%020d', n) FROM i")


@pytest.fixture
def shop(start_node):
    client = recording(start_node("-fk"))
    write(client, *SHOP)
    return client


def test_preview_refusal_and_skip(shop):
    bad = write(shop, "DELETE FROM customers")
    later = write(shop, "INSERT INTO customers (name) VALUES ('eve')")
    preview = undo(shop, bad, "GET")
    assert preview["tables"] == [{"table": name, "restore": 1, "revert": 0, "remove": 0, "conflicts": 1}
                                 for name in ("customers", "orders")]
    assert preview["conflicts"][0] == {"table": "customers", "key": "id=1",
                                       "reason": "a later row has this key",
                                       "before": {"id": 1, "name": "ann"}, "now": {"id": 1, "name": "eve"}}
    assert write(shop, "DELETE FROM orders") == later + 1
    refusal = undo(shop, f"{bad}?skip=1", status=409)
    assert "skip=2" in refusal.pop("error") and refusal == preview
    done = undo(shop, f"{bad}?skip=2")
    assert (done["restored"], done["skipped"]) == (2, 2)
    assert shop.rows("SELECT * FROM orders") == [[20, 2]]
    assert shop.value("PRAGMA foreign_keys") == 1
    assert shop.value("SELECT count(*) FROM temp.sqlite_schema") == 0


def test_undo_reuses_the_copy_of_its_preview_and_sees_later_writes(start_node):
    node = start_node()
    client = recording(node)
    write(client, PEOPLE, "INSERT INTO people VALUES (1, 'ann'), (2, 'bob'), (3, 'cy')")
    bad = write(client, "UPDATE people SET name = 'x'")
    assert undo(client, bad, "GET")["conflicts"] == []
    [copy] = copies(node)
    write(client, "UPDATE people SET name = 'later' WHERE id = 2", "INSERT INTO people VALUES (4, 'dee')")
    client.send("POST", "/snapshot")
    assert [each["key"] for each in undo(client, bad, "GET")["conflicts"]] == ["id=2"]
    assert undo(client, f"{bad}?skip=1")["restored"] == 2
    assert client.column("SELECT name FROM people") == ["ann", "later", "cy", "dee"]
    assert copies(node) == [copy]


def test_preview_serves_no_other_range_user_or_state(start_node):
    node = start_node()
    client = recording(node)
    write(client, PEOPLE)
    first, last = (write(client, f"INSERT INTO people VALUES ({n}, 'x')") for n in (1, 2))
    for what, rows in ((last, 1), (f"{first}-{last}", 2), (first, 1), (last, 1)):
        assert undo(client, what, "GET")["tables"][0]["remove"] == rows
    assert "has no write" in undo(client, f"{last}?user=nobody", status=400)
    undo(client, last, "GET")
    # A backup reads only the main file, which lacks the write while the preview's state is kept.
    backup = client.send("GET", f"/db/backup?at={last}").body
    undo(client, last, "GET")
    erase(node)
    assert not copies(node)
    write(client, "DELETE FROM people")
    client.send("POST", "/db/load", backup)
    assert client.column("SELECT id FROM people") == [1, 2]


def test_migration_is_undone_redone_and_undone_by_script(shop):
    # Undo and redo rebuild the table, after which an id alone would not show the same customer.
    write(shop, "ALTER TABLE customers ADD city", "CREATE VIRTUAL TABLE f USING fts5(a)",
          "CREATE TABLE s (id INTEGER PRIMARY KEY AUTOINCREMENT)",
          "CREATE TRIGGER x AFTER DELETE ON orders BEGIN INSERT INTO f VALUES ('gone'); END")
    before = dump(shop)
    first = write(shop, "DELETE FROM customers WHERE id = 1", "INSERT INTO s VALUES (NULL)")
    last = write(shop, "ALTER TABLE customers DROP name", "PRAGMA user_version = 2")
    after = dump(shop)
    done = undo(shop, f"{first}-{last}")
    assert (dump(shop), shop.value("PRAGMA user_version")) == (before, 0)
    undo(shop, done["write"])
    assert dump(shop) == after
    script = undo(shop, f"{first}-{last}?fmt=sql", "GET")
    for is_stale in (False, True):
        assert ('"error"' in shop.send("POST", "/db/load", script).text) == is_stale
        assert dump(shop) == before


def test_full_text_index_without_triggers_is_rebuilt(shop):
    rebuild = "INSERT INTO names (names) VALUES ('rebuild')"
    write(shop, "CREATE VIRTUAL TABLE names USING fts5(name, content=customers)", rebuild)
    bad = write(shop, "UPDATE customers SET name = 'wrong'", rebuild)
    write(shop, "INSERT INTO customers VALUES (3, 'eve')", rebuild)
    assert "names is rebuilt" in undo(shop, bad, "GET")["warnings"][0]
    undo(shop, bad)
    assert shop.column("SELECT name FROM names('ann OR eve OR wrong')") == ["ann", "eve"]
    assert shop.value("SELECT count(*) FROM names('wrong')") == 0


def test_one_request_of_a_batch(start_node):
    client = recording(start_node("-write-queue-batch-size", "3", "-write-queue-timeout", "1m"))
    write(client, 'CREATE TABLE "a,b" (id INTEGER PRIMARY KEY)')
    for number in (1, 2, 3):
        client.queue([f'INSERT INTO "a,b" VALUES ({number})'], *["wait"] * (number == 3))
    second = client.send("GET", "/db/history").json["writes"][1]["write"]
    assert second.endswith(".2")
    undo(client, f'{second}?table="a,b"&copy="a,b"')
    assert client.column('SELECT * FROM "a,b"') == [1, 3]
    assert client.column(f'SELECT * FROM "a,b_before_{second.replace(".", "_")}"') == [1]


def test_later_writes_show_reused_ids_and_earlier_undos(shop):
    bad = write(shop, "DELETE FROM orders")
    write(shop, "DELETE FROM customers WHERE id = 2")
    write(shop, "INSERT INTO customers (name) VALUES ('eve')",
          "UPDATE customers SET name = 'anna' WHERE id = 1")
    assert [each["key"] for each in undo(shop, bad, "GET")["conflicts"]] == ["id=20"]

    write(shop, "CREATE TABLE log AS SELECT 1 AS a")
    bad = write(shop, "DELETE FROM log")
    done = undo(shop, bad)["write"]
    assert f"Write {done} has undone" in undo(shop, bad, status=409)["warnings"][0]
    undo(shop, done)
    undo(shop, bad)
    assert shop.column("SELECT * FROM log") == [1]


def test_failed_writes_loads_and_bad_requests(shop):
    before = dump(shop)
    failed = shop.execute(["INSERT INTO customers (id) VALUES (3), (1)"], "raft_index").json["raft_index"]
    assert undo(shop, failed, "GET")["warnings"] == ["The write changed nothing."]
    outcome = undo(shop, failed)
    assert (outcome["restored"], outcome["skipped"], "write" in outcome) == (0, 0, False)
    half = shop.execute(["INSERT OR FAIL INTO orders (id) VALUES (3), (10)"], "raft_index").json["raft_index"]
    for wrong in ("", "x", "0", "999999", f"{half}.2", f"{half}-{failed}", half - 1):
        undo(shop, wrong, status=400)
    for wrong in ("skip=-1", "fmt=sql", "fmt=x", "table", "table=x", "copy=x", "tables=orders"):
        undo(shop, f"{half}?{wrong}", status=400)
    assert undo(shop, half)["restored"] == 1
    assert dump(shop) == before

    shop.send("POST", "/db/load", shop.send("GET", "/db/backup").body)
    load = shop.send("GET", "/db/history").json["writes"][0]["write"]
    assert f"/db/backup?before={load}" in undo(shop, load, status=400)


def interrupted_undo(node, bad, phase, interrupt):
    """Calls `interrupt` with the job once it is in `phase`. Returns the status, if there is one."""
    def job_in_phase():
        jobs = node.client.send("GET", "/db/history/jobs?noleader").json["jobs"]
        return [job for job in jobs if job["phase"].startswith(phase)]

    with ThreadPoolExecutor(1) as pool:
        reply = pool.submit(node.new_client(timeout=600).send, "POST", f"/db/undo/{bad}")
        while not reply.done() and not (jobs := job_in_phase()):
            time.sleep(0.005)
        if not reply.done():
            interrupt(jobs[0])
        return None if reply.exception() else reply.result().status


def is_applied(client, rows, status):
    """Also checks that it is all or nothing, as the status says, and that the staging tables go."""
    eventually(lambda: client.query([STAGING], level="strong").text.count('"values":[[0]]'), 60, 0.1)
    restored = client.value("SELECT count(*) FROM big WHERE n = 1")
    assert restored in {200: [rows], 410: [0], 503: [0], 500: [0, rows], None: [0, rows]}[status]
    return restored == rows


@pytest.mark.fast_elections
@pytest.mark.heavy
def test_undo_that_is_cancelled_or_loses_its_leader_can_be_sent_again(trio):
    rows = 100_000
    client = [recording(node) for node in trio][1]
    fill(client, rows)
    bad = write(client, "UPDATE big SET n = 2")
    leader = trio.leader()
    for interrupt in (lambda job: client.send("DELETE", f"/db/history/jobs/{job['id']}"),
                      lambda job: leader.kill()):
        status = interrupted_undo(leader, bad, "staging", interrupt)
        client = trio.followers()[0].client
        if is_applied(client, rows, status):
            bad = write(client, "UPDATE big SET n = 2")
    assert undo(client, bad)["restored"] == rows
    assert is_applied(client, rows, 200)


def test_children_do_not_join_a_parent_that_takes_the_id_during_the_undo(node):
    rows = 50_000
    client = recording(node)
    write(client, *SHOP, f"WITH RECURSIVE i(n) AS (VALUES (100) UNION ALL SELECT n + 1 FROM i LIMIT {rows}) "
                         "INSERT INTO orders SELECT n, 1 FROM i", "ALTER TABLE orders ADD note",
          "UPDATE orders SET note = printf('%050d', id)")
    bad = write(client, "DELETE FROM orders")
    reuses = []

    def reuse_id(job):
        reuses.append(write(client, "DELETE FROM customers WHERE id = 2",
                            "INSERT INTO customers (name) VALUES ('bob')"))

    assert interrupted_undo(node, f"{bad}?skip=1", "staging", reuse_id) == 200
    done = next(each for each in client.send("GET", "/db/history").json["writes"]
                if each["statements"][0].startswith("/* undo"))
    came_first = any(index < int(done["write"]) for index in reuses)
    assert client.value("SELECT count(*) FROM orders WHERE customer = 2") == (0 if came_first else 1)
    assert client.value("SELECT count(*) FROM orders WHERE customer = 1") == rows + 1


def test_rows_that_an_undo_deletes_and_inserts_again_stay_the_same_rows(shop):
    write(shop, "ALTER TABLE customers ADD gone", "ALTER TABLE customers ADD city",
          "CREATE UNIQUE INDEX i ON customers (name) WHERE gone IS NULL")
    before = dump(shop)
    mistakes = [write(shop, sql) for sql in ("UPDATE customers SET gone = 1", "DELETE FROM orders",
                                             "UPDATE customers SET city = 'rome'")]
    first, *_ = [undo(shop, each)["write"] for each in mistakes]
    assert dump(shop) == before
    write(shop, "INSERT INTO orders VALUES (30, 1)")
    assert undo(shop, first)["restored"] == 2


@pytest.mark.parametrize("key", ["id", "code"])
@pytest.mark.parametrize("later", [[], ["ALTER TABLE logins RENAME TO visits"]], ids=["stays", "renamed"])
@pytest.mark.parametrize("empty", [
    ["DELETE FROM people"],
    ["DELETE FROM people", "ALTER TABLE accounts ADD COLUMN note"],
    ["DROP TABLE people", PEOPLE],
], ids=["refill", "refill and migration", "rebuild"])
def test_later_grandchild_keeps_the_holder_of_its_id(shop, empty, later, key):
    write(shop, PEOPLE, "INSERT INTO people VALUES (1, 'ann'), (2, 'bob')",
          "CREATE TABLE accounts (id INTEGER PRIMARY KEY REFERENCES people DEFERRABLE INITIALLY DEFERRED, "
          "code UNIQUE)", "INSERT INTO accounts VALUES (1, 1), (2, 2)",
          f"CREATE TABLE logins (account REFERENCES accounts ({key}))")
    swap = write(shop, "BEGIN", *empty, "INSERT INTO people (name) VALUES ('bob'), ('ann')", "COMMIT")
    assert undo(shop, swap, "GET")["conflict_count"] == 0
    write(shop, "INSERT INTO logins VALUES (1)", *later)
    undo(shop, swap, status=409)
    undo(shop, f"{swap}?skip=9")
    assert shop.value("SELECT name FROM people WHERE id = 1") == "bob"


LATE = "DEFERRABLE INITIALLY DEFERRED"
USERS = "CREATE TABLE users (id INTEGER PRIMARY KEY, login UNIQUE, name)"
# Ways in which an account passes its user on: its columns, the one that posts refer to, and what fills k.
ACCOUNTS = {
    "value": (f"k PRIMARY KEY REFERENCES users (login) {LATE}", "k", "login"),
    "value beside the key": (f"k PRIMARY KEY REFERENCES users (login) {LATE}, "
                             "code UNIQUE DEFAULT (random())", "code", "login"),
    "generated key": (f"k REFERENCES users {LATE}, code AS ('u' || k) UNIQUE", "code", "id"),
    "value in a generated key": (f"k REFERENCES users (login) {LATE}, code AS ('u' || k) UNIQUE",
                                 "code", "login"),
    "generated reference": (f"k INTEGER PRIMARY KEY, u AS (k) REFERENCES users {LATE}", "k", "id"),
}
RESEED = ["DELETE FROM users", "INSERT INTO users (login, name) VALUES ('x', 'bob'), ('y', 'ann')"]
REPLACE = ["DELETE FROM users WHERE id = 1", "INSERT INTO users VALUES (3, 'x', 'bob')"]
SWAP = ["UPDATE users SET login = NULL", "UPDATE users SET login = iif(name = 'bob', 'x', 'y')"]
MOVES = [pytest.param(kind, move, id=f"{kind}, {name}")
         for kind, (_, _, source) in ACCOUNTS.items()
         for name, move in {"reseed": RESEED, "replace": REPLACE, "swap": SWAP}.items()
         if source == "login" or move is RESEED]


def add_accounts(client, kind):
    """Returns a statement that adds a post by the account of the user with the id 1 and the login x."""
    columns, key, source = ACCOUNTS[kind]
    write(client, USERS, "INSERT INTO users VALUES (1, 'x', 'ann'), (2, 'y', 'bob')",
          f"CREATE TABLE accounts ({columns})", f"INSERT INTO accounts (k) SELECT {source} FROM users",
          f"CREATE TABLE posts (id INTEGER PRIMARY KEY, account REFERENCES accounts ({key}))")
    return f"INSERT INTO posts SELECT 1, {key} FROM accounts WHERE k IN (1, 'x')"


@pytest.mark.parametrize("kind, move", MOVES)
def test_later_grandchild_keeps_the_user_that_its_parent_passes_on(shop, kind, move):
    post = add_accounts(shop, kind)
    moved = write(shop, "BEGIN", *move, "COMMIT")
    assert undo(shop, moved, "GET")["conflict_count"] == 0
    write(shop, post)
    undo(shop, moved, status=409)
    undo(shop, f"{moved}?skip=9")
    assert shop.value("SELECT name FROM users WHERE login = 'x'") == "bob"


@pytest.mark.parametrize("kind, move", MOVES)
def test_grandchild_is_not_restored_under_another_user(shop, kind, move):
    write(shop, add_accounts(shop, kind))
    deleted = write(shop, "DELETE FROM posts")
    write(shop, "UPDATE users SET name = upper(name) WHERE id = 1")
    assert undo(shop, deleted, "GET")["conflict_count"] == 0
    write(shop, "BEGIN", *move, "COMMIT")
    assert [each["table"] for each in undo(shop, deleted, status=409)["conflicts"]] == ["posts"]


@pytest.mark.parametrize("kind, move", MOVES)
def test_renamed_table_does_not_hide_another_user(shop, kind, move):
    write(shop, add_accounts(shop, kind))
    deleted = write(shop, "DELETE FROM posts")
    write(shop, "BEGIN", *move, "ALTER TABLE users RENAME TO people", "COMMIT")
    undo(shop, deleted, status=409)


@pytest.mark.parametrize("kind, move", MOVES)
def test_grandchild_that_is_left_out_keeps_its_user(shop, kind, move):
    both = write(shop, "BEGIN", *move, add_accounts(shop, kind), "COMMIT")
    undo(shop, f"{both}?table=users", status=409)
    undo(shop, both)


@pytest.mark.parametrize("kind, move", MOVES)
def test_grandchild_is_restored_only_with_its_user(shop, kind, move):
    write(shop, add_accounts(shop, kind))
    both = write(shop, "BEGIN", "DELETE FROM posts", *move, "COMMIT")
    assert undo(shop, both, "GET")["conflict_count"] == 0
    write(shop, "CREATE TABLE notes (user REFERENCES users (login))", "INSERT INTO notes VALUES ('x')")
    undo(shop, f"{both}?skip=9")
    assert shop.value("SELECT count(*) FROM posts") == 0


def test_failed_undo_can_be_sent_again(shop):
    write(shop, "ALTER TABLE customers ADD gone",
          "CREATE UNIQUE INDEX i ON customers (name) WHERE gone IS NULL")
    bad = write(shop, "UPDATE customers SET gone = 1")
    write(shop, "INSERT INTO customers (name) VALUES ('bob')")
    assert "UNIQUE" in undo(shop, bad, status=409)["error"]
    write(shop, "DELETE FROM customers WHERE id = 3")
    assert undo(shop, bad)["restored"] == 2


def test_undo_of_an_earlier_write_brings_back_another_row(shop):
    first = write(shop, "DELETE FROM customers WHERE id = 2")
    write(shop, "INSERT INTO customers (name) VALUES ('bob')", "INSERT INTO orders VALUES (30, 2)")
    second = write(shop, "DELETE FROM orders WHERE id = 30")
    write(shop, "DELETE FROM customers WHERE id = 2")
    undo(shop, first)
    assert [each["key"] for each in undo(shop, second, status=409)["conflicts"]] == ["id=30"]


def test_parent_that_an_undo_has_restored_gets_its_children_back(shop):
    bad = write(shop, "DELETE FROM orders")
    undo(shop, write(shop, "DELETE FROM customers"))
    write(shop, "UPDATE customers SET name = upper(name)")
    assert undo(shop, bad)["restored"] == 2


@at_scale
@pytest.mark.parametrize("how", ["kill", "stop"])
def test_node_that_ends_in_any_phase_applies_all_or_nothing(node, how):
    rows = 500_000
    fill(recording(node), rows)
    bad = write(node.client, "UPDATE big SET n = 2")
    for phase, delay in [("replaying", 0), ("comparing", 0), ("finding", 0), ("staging", 0), ("staging", 0.2),
                         ("committing", 0), ("committing", 0.1), ("committing", 0.5)]:
        status = interrupted_undo(node, bad, phase, lambda job: (time.sleep(delay), getattr(node, how)()))
        node.start()
        applied = is_applied(node.client, rows, status)
        print(f"{how} {delay} s into {phase}: status {status}, applied: {applied}")
        if applied:
            bad = write(node.client, "UPDATE big SET n = 2")


@at_scale
@pytest.mark.parametrize("mistake", ["DELETE FROM big", "UPDATE big SET n = 2",
                                     "INSERT INTO big SELECT NULL, 2, note FROM big"],
                         ids=lambda sql: sql[:6])
def test_ten_million_rows_take_little_memory(node, mistake):
    rows = 10_000_000
    client = recording(node)
    fill(client, rows)
    bad = write(client, mistake)
    marks = [time.monotonic()]
    status = interrupted_undo(node, bad, "committing", lambda job: marks.append(time.monotonic()))
    whole, final = (time.monotonic() - mark for mark in marks)
    print(f"{mistake}: {whole:.0f} s, transaction {final:.0f} s, {node.peak_mebibytes():.0f} MiB")
    assert is_applied(client, rows, status) and client.value("SELECT count(*) FROM big") == rows
    assert node.peak_mebibytes() * 2**20 < 200e6
