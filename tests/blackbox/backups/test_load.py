"""POST /db/load and /boot: another database takes this one's place."""

import os
import random
import threading

import pytest

from database_files import database
from node import eventually

# For a look at what a large one costs; CI loads a small one.
MEBIBYTES = int(os.environ.get("LOAD_MEBIBYTES", 48))
HEAD = 100  # of a database file


@pytest.fixture
def crew(client):
    client.must("CREATE TABLE crew(id INTEGER PRIMARY KEY, name TEXT)",
                "INSERT INTO crew(name) VALUES('mira'), ('odo')")
    return client


def load(client, body, *flags, **headers):
    return client.send("POST", "/db/load?" + "&".join(("errors=v1", *flags)), body, headers)


def boot(client, body):
    return client.send("POST", "/boot", body)


@pytest.mark.parametrize("journal_mode", ["delete", "wal"])
@pytest.mark.parametrize("page_size", [512, 4096, 65536])
def test_database_file_replaces_all_data(node, crew, home, journal_mode, page_size):
    reply = load(crew, database(home, journal_mode=journal_mode, page_size=page_size))
    assert (reply.status, reply.text) == (200, '{"results":[]}')
    assert reply.headers["Content-Type"] == "text/plain; charset=utf-8"
    assert reply.headers["X-Rqlite-Served-By"] == node.address
    assert crew.rows("SELECT * FROM berths") == [[1, 1], [2, 2]]
    assert crew.query(["SELECT * FROM crew"]).results == [{"error": "no such table: crew"}]
    # Counters begin again.
    assert crew.execute(["CREATE TABLE t(x)"]).results == [{}]
    assert crew.value("PRAGMA journal_mode") == "wal"
    crew.must("INSERT INTO berths(deck) VALUES(3)")
    node.kill()
    node.start()
    assert node.client.column("SELECT deck FROM berths ORDER BY id") == [1, 2, 3]
    assert not list((node.data / "aside").iterdir()) and not list((node.data / "scratch").iterdir())


def test_boot_replaces_all_data(crew, home):
    reply = boot(crew, database(home))
    assert (reply.status, reply.body) == (200, b"")
    assert "Content-Type" not in reply.headers
    assert crew.column("SELECT deck FROM berths") == [1, 2]


@pytest.mark.parametrize("body, status, text", [
    (b"", 503, "EOF\n"), (b"x" * 31, 503, "EOF\n"),
    (b"x" * 32, 400, "invalid SQLite data\n"),
    (b"x" * 3_000_000, 400, "invalid SQLite data\n"),
], ids=["nothing", "little", "enough", "much"])
def test_boot_refuses_other_bodies(crew, body, status, text):
    reply = boot(crew, body)
    assert (reply.status, reply.text) == (status, text)
    assert crew.column("SELECT name FROM crew") == ["mira", "odo"]


def damaged(whole):
    """What may come of a file on its way, and a word of what is said about it."""
    yield whole[:HEAD], "cut short"
    yield whole[:-1], "cut short"
    yield whole[:len(whole) // 2], ""
    yield whole + b"more", "longer"
    yield whole[:4096] + bytes(len(whole) - 4096), ""
    yield whole[:HEAD] + b"\xff" * 1000 + whole[HEAD + 1000:], ""
    yield whole[:16] + b"\x00\x03" + whole[18:], ""
    yield b"SQLite format 3\x00" + b"garbage" * 1000, ""
    yield b"SQLite format 4 and more of it", ""


@pytest.mark.parametrize("ask", [load, boot])
def test_a_damaged_file_is_refused_and_changes_nothing(crew, home, ask):
    whole = database(home, "CREATE TABLE berths(id INTEGER PRIMARY KEY, deck)",
                     "CREATE INDEX by_deck ON berths(deck)",
                     "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n WHERE i < 900) "
                     "INSERT INTO berths(deck) SELECT hex(randomblob(20)) FROM n")
    for body, word in damaged(whole):
        if ask is boot and len(body) < 32:
            continue
        reply = ask(crew, body)
        assert reply.status == 400 and reply.text.startswith("invalid SQLite data: "), reply.text
        assert word in reply.text and reply.text.count("\n") == 1
        assert crew.column("SELECT name FROM crew") == ["mira", "odo"]
    crew.must("INSERT INTO crew(name) VALUES('kim')")
    assert ask(crew, whole).status == 200


def test_sql_text_runs_as_one_statement(crew):
    reply = load(crew, "CREATE TABLE t(x UNIQUE); INSERT INTO t VALUES(1); INSERT INTO t VALUES(2)")
    assert (reply.status, reply.text) == \
        (200, '{"results":[{"last_insert_id":2,"rows_affected":1}]}')
    assert reply.headers["Content-Type"] == "text/plain; charset=utf-8"
    assert crew.column("SELECT x FROM t") == [1, 2]
    assert "nothing to load" in load(crew, "").text
    assert load(crew, "SELECT 1", "pretty").text.startswith('{\n    "results"')
    assert load(crew, "INSERT INTO t VALUES(3)", "timings").json["time"] > 0


def test_load_returns_one_timing(crew, home):
    reply = load(crew, database(home), "timings").json
    assert reply["results"] == [] and 0 <= reply.get("time", 0) < 60


@pytest.mark.parametrize("before, behind", [
    ("", ""), ("PRAGMA foreign_keys=OFF; ", "; PRAGMA foreign_keys=ON;"),
    ("CREATE TRIGGER t AFTER DELETE ON crew BEGIN SELECT 1; END;", ""),
])
def test_sql_text_is_loaded_atomically(crew, before, behind):
    text = before + ("INSERT INTO crew(name) VALUES('kim'); INSERT INTO crew(id) VALUES({}); "
                     "INSERT INTO crew(name) VALUES('ben')") + behind
    assert load(crew, text.format(1)).text == (
        '{"results":[{"error":"UNIQUE constraint failed: crew.id"}]}')
    assert crew.column("SELECT name FROM crew") == ["mira", "odo"]
    assert load(crew, text.format(7)).status == 200
    assert crew.column("SELECT name FROM crew") == ["mira", "odo", "kim", None, "ben"]


def test_sql_text_with_own_transactions_is_not_atomic(crew):
    text = "BEGIN; INSERT INTO crew(name) VALUES('kim'); COMMIT; INSERT INTO crew(id) VALUES(1)"
    assert load(crew, text).results == [{"error": "UNIQUE constraint failed: crew.id"}]
    assert crew.column("SELECT name FROM crew") == ["mira", "odo", "kim"]


def test_sql_text_returns_result_of_last_statement(crew):
    assert load(crew, "CREATE TABLE crew(n); -- c").results == [
        {"error": "table crew already exists"}]
    assert load(crew, "DELETE FROM crew RETURNING id").results[0]["values"] == [[1], [2]]


def test_database_file_is_recognized_by_its_header(crew):
    assert load(crew, "SQLite format").results == [{"error": 'near "SQLite": syntax error'}]
    assert load(crew, "sqlite format 3\0").results == [{"error": 'near "sqlite": syntax error'}]
    reply = load(crew, "INSERT INTO crew(name) VALUES('kim')", **{"Content-Type": "application/json"})
    assert reply.results == [{"last_insert_id": 3, "rows_affected": 1}]


def test_other_parameters_than_response_format_are_ignored(crew, home):
    flags = ("associative", "blob_array", "noparse", "queue", "wait")
    assert load(crew, "UPDATE crew SET name='kim' WHERE id=1 RETURNING id, name", *flags).text == (
        '{"results":[{"columns":["id","name"],"types":["integer","text"],"values":[[1,"kim"]]}]}')
    text = "INSERT INTO crew(name) VALUES('ben'); nonsense"
    assert load(crew, text, *flags).results == [{"error": 'near "nonsense": syntax error'}]
    assert crew.column("SELECT name FROM crew") == ["kim", "odo"]
    assert load(crew, "DELETE FROM crew", "raft_index").json["raft_index"] > 0
    reply = load(crew, database(home), "timings", "pretty", "raft_index", *flags)
    assert reply.text.startswith('{\n    "results": [],\n    "time": ')
    assert list(reply.json) == ["results", "time"] and 0 < reply.json["time"] < 30


@pytest.mark.parametrize("text, error", [
    ("BEGIN; INSERT INTO crew(name) VALUES('kim'); INSERT INTO crew(id) VALUES(1); COMMIT",
     "UNIQUE constraint failed: crew.id"),
    ("BEGIN; INSERT INTO crew(name) VALUES('kim'); nonsense; COMMIT",
     'near "nonsense": syntax error'),
])
def test_failed_sql_text_leaves_no_transaction_open(crew, text, error):
    assert load(crew, text).results == [{"error": error}]
    assert crew.column("SELECT name FROM crew") == ["mira", "odo"]
    crew.must("INSERT INTO crew(name) VALUES('ben')")


def test_forbidden_statements_in_sql_text_are_refused(crew):
    reply = load(crew, "CREATE TABLE t(x); PRAGMA wal_checkpoint")
    assert (reply.status, reply.text) == (200, '{"results":[],"error":"disallowed pragma"}')
    assert crew.query(["SELECT * FROM t"]).results == [{"error": "no such table: t"}]


SHELL_DUMP = """PRAGMA foreign_keys=OFF;
BEGIN TRANSACTION;
CREATE TABLE plain(a);
INSERT INTO plain VALUES('x');
PRAGMA writable_schema=ON;
INSERT INTO sqlite_schema(type,name,tbl_name,rootpage,sql)VALUES('table','notes','notes',0,\
'CREATE VIRTUAL TABLE notes USING fts5(a{options})');
CREATE TABLE IF NOT EXISTS 'notes_data'(id INTEGER PRIMARY KEY, block BLOB);
INSERT INTO notes_data VALUES(1,X'0203');
INSERT INTO notes_data VALUES(10,X'000000000101010001010101');
INSERT INTO notes_data VALUES(137438953473,\
X'00000021063068656c6c6f0102020105776f726c6401020301047a776569020202040a0a');
CREATE TABLE IF NOT EXISTS 'notes_idx'(segid, term, pgno, PRIMARY KEY(segid, term)) WITHOUT ROWID;
INSERT INTO notes_idx VALUES(1,X'',2);
CREATE TABLE IF NOT EXISTS 'notes_content'(id INTEGER PRIMARY KEY, c0);
INSERT INTO notes_content VALUES(1,'hello world');
INSERT INTO notes_content VALUES(2,'zwei');
CREATE TABLE IF NOT EXISTS 'notes_docsize'(id INTEGER PRIMARY KEY, sz BLOB);
INSERT INTO notes_docsize VALUES(1,X'02');
INSERT INTO notes_docsize VALUES(2,X'01');
CREATE TABLE IF NOT EXISTS 'notes_config'(k PRIMARY KEY, v) WITHOUT ROWID;
INSERT INTO notes_config VALUES('version',4);
PRAGMA writable_schema=OFF;
COMMIT;
"""


@pytest.mark.parametrize("edit", ["UPDATE sqlite_schema SET sql = sql || ' STRICT'", "DELETE FROM old",
                                  "DELETE FROM sqlite_master WHERE name = 'old'",
                                  "BEGIN; DROP TABLE IF EXISTS old; ROLLBACK"])
def test_text_with_writable_schema_that_is_no_dump_is_refused(crew, edit):
    crew.must("CREATE TABLE old(a)")
    reply = load(crew, f"CREATE TABLE new(a); PRAGMA writable_schema=ON; {edit};")
    assert "must be a complete dump" in reply.text
    assert crew.column("SELECT name FROM sqlite_schema WHERE name IN ('old', 'new')") == ["old"]


@pytest.mark.parametrize("rest", ["PRAGMA writable_schema=OFF;", SHELL_DUMP.format(options="")],
                         ids=["off", "dump"])
def test_statements_beside_writable_schema_take_effect(crew, rest):
    crew.must("CREATE TABLE old(a)")
    assert "error" not in load(crew, f"DROP TABLE IF EXISTS old; PRAGMA user_version=7; {rest}").text
    assert crew.value("SELECT count(*) FROM sqlite_schema WHERE name = 'old'") == 0
    assert crew.value("PRAGMA user_version") == 7


def test_shell_dump_with_full_text_table_is_loaded(node, crew):
    reply = load(crew, SHELL_DUMP.format(options=""))
    assert reply.status == 200 and "error" not in reply.text, reply.text
    assert crew.column("SELECT a FROM plain") == ["x"]
    assert crew.column("SELECT a FROM notes('world')") == ["hello world"]
    crew.must("INSERT INTO notes VALUES('the world')")
    assert crew.value("SELECT count(*) FROM notes('world')") == 2
    assert crew.column("SELECT name FROM crew") == ["mira", "odo"]
    assert not list((node.data / "scratch").iterdir())


def test_failing_shell_dump_changes_nothing(crew):
    for wrong, error in (("nonsense;", 'near "nonsense": syntax error'),
                         ("PRAGMA hard_heap_limit=1;", "not authorized"),
                         ("VACUUM INTO '/tmp/x';", "cannot VACUUM from within a transaction"),
                         ("SELECT 1;", "the text ends within a transaction")):
        reply = load(crew, SHELL_DUMP.format(options="").replace("COMMIT;", wrong))
        assert reply.results == [{"error": error}]
    assert crew.query(["SELECT * FROM plain"]).results == [{"error": "no such table: plain"}]


def test_every_kind_of_backup_can_be_loaded(crew, start_node):
    crew.must("CREATE INDEX by_name ON crew(name)", "CREATE TABLE odd(a, b)",
              "INSERT INTO odd VALUES(NULL, x'00ff'), (1.5, 'it''s'), (-1, char(10, 955))")
    other = start_node().client
    for query in ("", "?fmt=delete", "?vacuum", "?fmt=sql"):
        loaded = load(other, crew.send("GET", "/db/backup" + query).body)
        assert loaded.status == 200 and '"error"' not in loaded.text
        for sql in ("SELECT * FROM crew", "SELECT quote(a), quote(b) FROM odd",
                    "SELECT sql FROM sqlite_master ORDER BY name"):
            assert other.rows(sql) == crew.rows(sql)
        other.must("DROP TABLE crew", "DROP TABLE odd")


def large(home, mebibytes):
    return database(home, "CREATE TABLE bulk(id INTEGER PRIMARY KEY, data)",
                    "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n WHERE i < "
                    f"{mebibytes * 256}) INSERT INTO bulk(data) SELECT randomblob(4000) FROM n")


@pytest.mark.slow
def test_large_file_uses_little_memory_and_blocks_no_writes(node, crew, home):
    crew.must("CREATE TABLE log(n)")
    body = large(home, MEBIBYTES)
    before = node.peak_mebibytes()
    ended, acknowledged = threading.Event(), []
    writer = node.new_client()

    def write():
        while not ended.is_set():
            reply = writer.execute([["INSERT INTO log VALUES(?)", len(acknowledged)]])
            if "error" in reply.json["results"][0]:  # the table went with the old database
                assert reply.json["results"] == [{"error": "no such table: log"}]
                return
            acknowledged.append(len(acknowledged))

    thread = threading.Thread(target=write)
    thread.start()
    try:
        assert load(node.new_client(timeout=600), body).text == '{"results":[]}'
    finally:
        ended.set()
        thread.join()
    assert len(acknowledged) > 10
    assert node.peak_mebibytes() - before < 40
    assert node.client.value("SELECT count(*) FROM bulk") == MEBIBYTES * 256
    node.kill()
    node.start()
    assert node.client.value("SELECT count(*) FROM bulk") == MEBIBYTES * 256


def test_disconnect_during_upload_leaves_no_file(node, crew, home):
    body = large(home, 4)
    connection = node.new_client()._connection
    connection.putrequest("POST", "/db/load")
    connection.putheader("Content-Length", str(len(body)))
    connection.endheaders(body[:len(body) // 2])
    scratch = node.data / "scratch"
    eventually(lambda: list(scratch.iterdir()))
    connection.close()
    eventually(lambda: not list(scratch.iterdir()))
    assert crew.column("SELECT name FROM crew") == ["mira", "odo"]


@pytest.mark.slow
def test_kill_during_load_leaves_old_or_new_database(node, crew, home):
    """Either database, whole, and nothing that was acknowledged to the one that is there lost."""
    seed = int(os.environ.get("LOAD_SEED", 1))
    print("seed", seed)
    chance = random.Random(seed)
    # Each with a name of its own: whether it replaced the one before can be seen.
    bodies = [database(home, "CREATE TABLE marks(n)", f"CREATE TABLE number{i}(x)",
                       "CREATE TABLE ballast(x)",
                       f"INSERT INTO ballast VALUES(randomblob({3_000_000 * (i % 2 + 1)}))")
              for i in range(12)]
    node.client.must("CREATE TABLE marks(n)")
    number, marks = None, []
    for turn, body in enumerate(bodies):
        loader = node.new_client(timeout=60)
        outcome = []

        def run():
            try:
                outcome.append(load(loader, body))
            except OSError:
                pass

        thread = threading.Thread(target=run)
        thread.start()
        threading.Event().wait(chance.random() * 0.12)
        node.kill()
        thread.join()
        node.start()
        tables = node.client.column("SELECT name FROM sqlite_master WHERE name LIKE 'number%'")
        if tables == [f"number{turn}"]:
            number, marks = tables, []
        else:
            assert tables == (number or []) and not outcome
        assert node.client.value("PRAGMA integrity_check") == "ok"
        assert node.client.column("SELECT n FROM marks ORDER BY rowid") == marks
        node.client.must(f"INSERT INTO marks VALUES({turn})")
        marks.append(turn)


def test_statements_about_the_original_file_are_left_out(client):
    text = """PRAGMA journal_mode = WAL; pragma synchronous=OFF;
              CREATE TABLE t(a); CREATE INDEX t_a ON t(a); INSERT INTO t VALUES(7);
              ANALYZE sqlite_schema;
              INSERT INTO sqlite_stat1 VALUES('t', 't_a', '1 1');
              INSERT INTO "sqlite_stat4" VALUES('t', 't_a',
                                                '1 1', '0 0', '0 0', X'03010907');
           """
    assert load(client, text + "SELEC 1").headers["X-Rqlite-Error-Line"] == "7"
    assert "error" not in load(client, text).text
    assert client.rows("SELECT a, stat FROM t, sqlite_stat1") == [[7, "1 1"]]
