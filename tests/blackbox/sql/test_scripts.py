"""A script is one connection: on /db/script, in the shell, and in a sequence of libSQL's clients."""

import json
import subprocess
import threading

import pytest

from node import eventually
from shell import RQLITE, Script, Terminal, environment

FAMILY = ["CREATE TABLE parent(id INTEGER PRIMARY KEY)",
          "CREATE TABLE child(p REFERENCES parent ON DELETE CASCADE)",
          "INSERT INTO parent VALUES(1), (2)", "INSERT INTO child VALUES(1), (2)"]
REBUILD = ["PRAGMA foreign_keys=OFF", "BEGIN", "CREATE TABLE new(id INTEGER PRIMARY KEY, name)",
           "INSERT INTO new(id) SELECT id FROM parent", "DROP TABLE parent",
           "ALTER TABLE new RENAME TO parent", "COMMIT", "PRAGMA foreign_keys=ON"]
THROUGH_COPY = ["CREATE TEMP TABLE k AS SELECT * FROM child", "DROP TABLE child", "CREATE TABLE child(p)",
                "INSERT INTO child SELECT * FROM k"]
LARGE = ("INSERT INTO child SELECT NULL "
         "FROM json_each('[' || replace(hex(zeroblob(100000)), '0', '1,') || '1]')")
SHARED_FLAGS = ("-fk", "-transaction-idle", "100ms")


@pytest.fixture
def node(emptied):
    emptied.client.must(*FAMILY)
    return emptied


@pytest.fixture
def own_node(start_node):
    """For a test that counts transactions."""
    started = start_node(*SHARED_FLAGS)
    started.client.must(*FAMILY)
    return started


@pytest.fixture
def shell(node, tmp_path):
    return Script(node, tmp_path)


def children(node):
    return node.client.value("SELECT count(*) FROM child")


def post(node, path, body):
    return node.client.send("POST", path, json.dumps(body), {"Content-Type": "application/json"})


def lines(statements):
    return "".join(each + (";\n" if each[0] != "." else "\n") for each in statements)


@pytest.mark.parametrize("rest", ["WHERE p REGEXP '1'", ", fsdir('.')", "ORDER BY p COLLATE uint"])
def test_missing_extension_ends_the_request(node, rest):
    statements = [f"CREATE TABLE copy AS SELECT * FROM child {rest}", "DELETE FROM child"]
    [result] = post(node, "/db/script", statements).results
    assert result["error"].startswith("no such") and children(node) == 2


@pytest.mark.parametrize("use", ["1 REGEXP 1", "sha3(1)", "'a' < 'b' COLLATE uint",
                                 "(SELECT 1 FROM fsdir('.'))"])
def test_missing_extension_ends_the_request_wherever_it_is_used(node, use):
    view = f"CREATE VIEW v AS SELECT {use} AS a"
    places = [[view, "INSERT INTO x SELECT * FROM v"],
              [f"CREATE TRIGGER r AFTER INSERT ON x BEGIN SELECT {use}; END", "INSERT INTO x VALUES(1)"]]
    if "SELECT" in use:
        places += [[view, "ALTER TABLE x RENAME a TO b"]]
    else:
        places += [[f"ALTER TABLE x ADD b {column}", "INSERT INTO x(a) VALUES(1)"]
                   for column in (f"CHECK({use})", f"AS ({use})", f"DEFAULT ({use})")]
    for place in places:
        node.client.must("DROP VIEW IF EXISTS v", "DROP TABLE IF EXISTS x", "CREATE TABLE x(a)")
        reply = post(node, "/db/script", [*place, "DELETE FROM child"])
        assert children(node) == 2, (place, reply.text)


def test_session_carries_settings_and_temporary_tables(node):
    first = post(node, "/db/script?session", ["", "PRAGMA foreign_keys=OFF", THROUGH_COPY[0]]).json
    second = post(node, "/db/script?session", [first["session"], "DELETE FROM parent", "SELECT * FROM k"])
    assert second.results[1]["values"] == [[1], [2]]
    assert children(node) == 2
    assert node.client.value("PRAGMA foreign_keys") == 1
    assert node.client.execute(["DELETE FROM k"]).results[0]["error"] == "no such table: k"


@pytest.mark.parametrize("session, error", [
    ("DELETE FROM child", "the first text must be empty"),
    ("-- session 0 0 on\nDELETE FROM child;", "the session cannot be restored: it changes the database"),
    ("-- session 0 0 on\nSAVEPOINT s; DELETE FROM child;", "cannot be restored: it begins a transaction"),
    ("-- session 0 0 on\nATTACH 'x' AS x;", "disallowed attach"),
])
def test_session_cannot_change_the_database(node, session, error):
    assert error in post(node, "/db/script?session", [session, "DELETE FROM child"]).json["error"]
    assert error in post(node, "/db/transaction?session", [session, "DELETE FROM child"]).json["error"]
    assert children(node) == 2


def test_error_ends_a_script_inside_a_transaction_or_with_bail(node):
    script = ["DROP TABLE none", "SAVEPOINT s", "DELETE FROM child", "DROP TABLE none",
              "RELEASE s", "DELETE FROM child"]
    results = post(node, "/db/script", script).results
    assert ["error" in each for each in results] == [True, False, False, True]
    assert len(post(node, "/db/script?bail", script).results) == 1
    assert children(node) == 2


@pytest.mark.parametrize("statements", [REBUILD, THROUGH_COPY])
def test_libsql_sequence_is_one_connection(node, statements):
    reply = post(node, "/v2/pipeline", {"requests": [{"type": "sequence", "sql": lines(statements)}]})
    assert reply.results[0]["type"] == "ok", reply.text
    assert children(node) == 2


def test_libsql_sequence_that_would_lose_its_copy_does_not_begin(node):
    sequence = {"type": "sequence", "sql": lines([*THROUGH_COPY, "BEGIN"])}
    reply = post(node, "/v2/pipeline", {"requests": [sequence]})
    assert "nothing was run" in reply.results[0]["error"]["message"]
    assert children(node) == 2


def test_large_temporary_table_lasts_to_the_end_of_the_script(node, shell):
    node.client.must(LARGE)
    done = shell.run(lines([*THROUGH_COPY, "SELECT count(*) FROM k"]), "--bail")
    assert (done.returncode, done.stderr) == (0, b"")
    assert b"200003" in done.stdout and children(node) == 200003


def test_script_stops_before_it_would_lose_a_large_temporary_table(node, shell):
    node.client.must(LARGE)
    done = shell.run(lines([*THROUGH_COPY[:2], ".tables", *THROUGH_COPY[2:]]))
    assert done.returncode == 1 and b"too large to be kept" in done.stdout
    assert children(node) == 200003


def test_statements_share_requests_while_the_session_is_large(node, shell):
    before = node.client.status()["store"]["raft"]["commit_index"]
    shell.run(lines(["CREATE TEMP TABLE k(a)", *[f"INSERT INTO k VALUES('{i:0100}')" for i in range(3000)],
                     "INSERT INTO child SELECT NULL FROM k"]))
    assert children(node) == 3002
    assert node.client.status()["store"]["raft"]["commit_index"] - before < 100


@pytest.mark.parametrize("start, options", [([".bail on"], []), ([""], ["--bail"])])
def test_bail_stops_all_files_at_the_first_error(node, shell, tmp_path, start, options):
    (tmp_path / "up.sql").write_text("-- first\nSELECT 1; SELECT\n2; DROP TABLE none;\nDELETE FROM child;\n")
    done = shell.run(f"{start[0]}\n.read {tmp_path}/up.sql\nDELETE FROM child\n", *options)
    assert (done.returncode, done.stderr.decode()) == (1, f"{tmp_path}/up.sql, line 3: no such table: none\n")
    assert children(node) == 2


def test_each_statement_of_a_line_shows_its_own_result(shell):
    line = "SELECT 1; DELETE FROM child; CREATE TABLE more(a); SELECT 2"
    assert shell(".mode list", ".headers off", line) == "1\n2 rows affected\n0 row affected\n2\n"


def test_command_that_writes_is_refused_in_a_transaction(node, shell, tmp_path):
    (tmp_path / "rows.csv").write_text("p\n1\n")
    done = shell.run(lines(["BEGIN", "DELETE FROM child", f".import {tmp_path}/rows.csv child", "COMMIT"]))
    assert done.returncode == 1 and b"cannot be a part of a transaction" in done.stdout
    assert children(node) == 2


def test_program_gets_results_inside_its_transaction(own_node, tmp_path):
    shell = subprocess.Popen([RQLITE, "-p", str(own_node.port)], env=environment(tmp_path),
                             stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    shell.stdin.write(b"BEGIN;\nDELETE FROM child;\nSELECT 'left: ' || count(*) FROM child;\n")
    shell.stdin.flush()
    while b"left: 0" not in (line := shell.stdout.readline()):
        assert line, "the shell has ended"
    assert b"has no COMMIT" in shell.communicate(timeout=10)[0]
    assert children(own_node) == 2
    assert own_node.client.status()["transactions"]["open"] == 0


@pytest.mark.parametrize("first, said", [
    (["CREATE TEMP TABLE k(a)", LARGE.replace("child", "k").replace("100000", "5000"),
      f"ALTER TABLE k ADD b DEFAULT '{'x' * 20000}'"], b"too large to be kept"),
    ([f"CREATE TEMP TABLE k({', '.join(f'c{i}' for i in range(2000))})"], b"too large to be kept"),
    (["BEGIN", "SELECT 1", ".headers on", "CREATE TEMP TABLE k(a)",
      "INSERT INTO k VALUES(randomblob(2000000))", "COMMIT"], b"at most 1 MiB"),
    (["ATTACH ':memory:' AS copy"], b"disallowed attach"),
    (["PRAGMA query_only=ON"], b"may rely on"),
    (["CREATE TABLE copy AS SELECT * FROM child, pragma_page_count"], b"may rely on"),
    (["BEGIN", THROUGH_COPY[0], "DROP INDEX none", "COMMIT"], b"may rely on"),
    (["BEGIN", THROUGH_COPY[0], "SELECT 1", ".headers on", "DROP INDEX none", "COMMIT"], b"may rely on"),
], ids=["defaults", "columns", "transaction", "attach", "pragma", "rule", "rollback", "server's rollback"])
def test_script_stops_when_it_has_no_place_for_a_copy(node, shell, first, said):
    done = shell.run(lines([*first, ".headers on", "DELETE FROM child"]))
    assert done.returncode == 1 and said in done.stdout
    assert children(node) == 2


REFUSED_COPY = "CREATE TABLE copy AS SELECT * FROM child, pragma_page_count"


@pytest.mark.parametrize("command", [".import {} child", ".restore {}"])
def test_stopped_script_runs_no_command(node, shell, tmp_path, command):
    file = tmp_path / "rows"
    file.write_text("p\n1\n" if "import" in command else "DELETE FROM child;\n")
    done = shell.run(lines([REFUSED_COPY, command.format(file)]))
    assert done.returncode == 1 and b"may rely on" in done.stdout
    assert children(node) == 2


@pytest.mark.parametrize("first", [
    [".backup /nonexistent/copy"], [".dump"], [".save copy"], [".open scratch"], [".back copy"],
    [".bail yes"], [".read '|cat a.sql'"], [".once --bom copy.csv"],
    ["CREATE TABLE copy AS SELECT * FROM child WHERE p REGEXP '1'"],
    [".forcewrites on", "CREATE TABLE copy AS SELECT * FROM child, FSDIR('.')"],
    [".once /dev/full", "SELECT * FROM child"],
    ["BEGIN", ".output /dev/full", "SELECT * FROM child", ".output stdout"],
    ["BEGIN", "DROP TABLE copy", "CREATE TABLE copy AS SELECT * FROM child", "COMMIT"],
    ["BEGIN", "CREATE TABLE copy AS SELECT * FROM child", "SELECT 1", ".headers on", "DROP TABLE nil",
     "COMMIT"],
], ids=lambda first: first[0] + str(len(first)))
def test_script_changes_nothing_after_a_lost_copy(node, shell, first):
    done = shell.run(lines([*first, "DELETE FROM child"]))
    assert done.returncode == 1 and b"may rely on" in done.stdout
    assert children(node) == 2


@pytest.mark.parametrize("first", [[".echo on"], ["BEGIN", "DROP TABLE nil", "COMMIT"],
                                   ["BEGIN", "DELETE FROM parent", "DROP TABLE nil", "ROLLBACK"]])
def test_script_goes_on_if_sqlite_would_have_the_same_tables(node, shell, first):
    assert b"stops here" not in shell.run(lines([*first, "DELETE FROM child"])).stdout
    assert children(node) == 0


@pytest.mark.parametrize("comment", ["-- old rows", "/* old rows */"])
@pytest.mark.parametrize("is_piped", [True, False])
def test_comment_does_not_use_up_once(shell, tmp_path, comment, is_piped):
    script = f".mode list\n.headers off\n.once {tmp_path / 'out'}\n{comment}\nSELECT * FROM child;\n"
    (tmp_path / "script").write_text(script)
    shell.run(script if is_piped else f".read {tmp_path / 'script'}\n")
    assert (tmp_path / "out").read_text() == "1\n2\n"


def test_hash_comment_costs_no_statement(node, shell):
    done = shell.run("# try it\nBEGIN;\n# all of them\nDELETE FROM child;\nROLLBACK;\n", "--bail")
    assert (done.returncode, children(node)) == (0, 2)


@pytest.mark.parametrize("command, content", [(".restore", "DROP TABLE nil;\n"), (".read", ".exit 1\n")])
@pytest.mark.parametrize("then", ["DELETE FROM child", ".backup {}", ".once {}"])
def test_file_that_fails_stops_the_script(node, shell, tmp_path, command, content, then):
    file = tmp_path / "file"
    file.write_text(content)
    assert shell.run(lines([f"{command} {file}", then.format(file)])).returncode == 1
    assert (children(node), file.read_text()) == (2, content)


def test_import_has_the_settings_of_its_script(node, shell, tmp_path):
    (tmp_path / "rows").write_text("p\n7\n8\n")
    done = shell.run(lines(["PRAGMA foreign_keys=OFF", f".import {tmp_path / 'rows'} child"]), "--bail")
    assert (done.returncode, children(node)) == (0, 4)


@pytest.mark.parametrize("term", ["xterm", "dumb"])
@pytest.mark.parametrize("pasted", [["ATTACH 'x' AS x", "DELETE FROM child"], REBUILD[2:6]])
def test_pasted_script_stops_like_any_other(node, tmp_path, pasted, term):
    terminal = Terminal("-p", node.port, home=tmp_path, TERM=term)
    terminal.wait_for("> ")
    (terminal.paste if term == "xterm" else terminal.type)(lines([*pasted, "DELETE FROM parent"]))
    terminal.wait_for("the script stops here")
    terminal.wait_for("> ")
    terminal.type("SELECT 6 * 7;\r")
    terminal.wait_for("42")
    assert children(node) == 2
    terminal.type(".quit\r")
    assert terminal.end() == 0


@pytest.mark.parametrize("keys, left", [
    (["DELETE FROM child WHERE p > 0\r AND 'a\tb' = 'ab';\r"], 2),
    (["UPDATE child SET p = 0; DELETE FROM child;\r"], 2),
    (["DELETE FROM child\r", ".tab\rDELETE FROM child WHERE p = 1;\r"], 1),
    (["ATTACH 'x' AS x; UPDATE parent SET id = id; DELETE FROM child;\r"], 2),
    (["DELETE FROM child\r\n", "WHERE p = 1;\r\n"], 1),
    (["\033[200~SELECT 1;\nDELETE FROM child WHERE p > 0\n\033[201~", "AND p = 1;\r"], 1),
    (["DELETE FROM child WHERE p = 1\r# don't\r.tables\r"], 1),
    (["/* old\r", "\r", "DELETE FROM child; */ DELETE FROM child WHERE p = 1;\r"], 1),
], ids=["unmarked paste", "one line", "command", "refusal",
        "CRLF", "two pastes", "no semicolon", "empty line"])
def test_no_part_of_typed_input_runs_alone(node, tmp_path, keys, left):
    terminal = Terminal("-p", node.port, home=tmp_path)
    terminal.wait_for("> ")
    for each in keys[:-1]:
        terminal.type(each)
        terminal.wait_for("...> ")
    terminal.type(keys[-1])
    terminal.wait_for("was not run" if "UPDATE" in keys[0] else "affected")
    terminal.wait_for("> ")
    terminal.type(".quit\r")
    assert (terminal.end(), children(node)) == (0, left)


@pytest.mark.parametrize("temporary_bytes", [0, 9000, 2_000_000])
@pytest.mark.parametrize("text, left", [
    ("INSERT INTO parent VALUES(1); DELETE FROM child;", 2),
    ("BEGIN; INSERT INTO parent VALUES(1); COMMIT; DELETE FROM child;", 2),
    ("INSERT INTO parent VALUES(1); DROP TABLE child; ALTER TABLE parent RENAME TO child;", 2),
    ("SELECT 'a' REGEXP 'a'; CREATE TABLE copy AS SELECT * FROM child;\nDELETE FROM child;", 2),
    ("BEGIN;\nINSERT INTO parent VALUES(1); COMMIT; BEGIN;\nDELETE FROM child;\nROLLBACK;", 2),
    ("BEGIN;\nINSERT INTO parent VALUES(1); COMMIT;\nDELETE FROM child;\nROLLBACK;", 2),
    ("BEGIN;\nSELECT 1;\n.headers on\nINSERT INTO parent VALUES(1); COMMIT;\nDELETE FROM child;\nROLLBACK;",
     2),
    (".bail on\nSELECT 1;\nVACUUM INTO '/nonexistent/copy';\nDELETE FROM child;", 2),
    ("PRAGMA synchronous=OFF; BEGIN;\nDELETE FROM child;\nROLLBACK;", 2),
    ("DROP TABLE nil;\nSELECT 1; INSERT INTO child VALUES(1);", 3),
    ("BEGIN;\nINSERT INTO parent VALUES(1);\nROLLBACK; INSERT INTO child VALUES(1);", 3),
], ids=["own", "transaction", "rebuild", "read", "begin", "commit", "server's commit", "copy",
        "pragma", "earlier", "rollback"])
def test_error_ends_only_its_own_line(node, shell, temporary_bytes, text, left):
    copy = f"CREATE TEMP TABLE k AS SELECT randomblob({temporary_bytes});\n" if temporary_bytes else ""
    done = shell.run(f"{copy}{text}\n")
    # The rest of a script whose session cannot be kept stops at an error.
    has_stopped = temporary_bytes > 1 << 20 and done.returncode == 1
    assert children(node) == (2 if has_stopped else left)


@pytest.mark.parametrize("options", [[], ["--bail"]])
@pytest.mark.parametrize("failure", [["DROP INDEX nil"], ["INSERT INTO child SELECT regexp(p, p) FROM k"],
                                     ["VACUUM", "BEGIN", "DROP INDEX nil", "COMMIT"]])
def test_error_undoes_the_rest_of_a_script_with_a_large_temporary_table(node, shell, failure, options):
    node.client.must(LARGE)
    before = children(node)
    done = shell.run(lines(["DELETE FROM parent WHERE id = 1", *THROUGH_COPY[:3], *failure, THROUGH_COPY[3]]),
                     *options)
    assert done.returncode == 1 and b"nothing from this statement on is stored" in done.stdout
    assert children(node) == before - 1


@pytest.mark.parametrize("later", [".tables", "DROP INDEX nil"])
def test_script_goes_on_once_its_large_temporary_table_is_dropped(node, shell, later):
    node.client.must(LARGE)
    before = children(node)
    done = shell.run(f"{'; '.join(THROUGH_COPY)} WHERE p IS NULL; DROP TABLE k;\n" + lines([later]))
    assert b"stops here" not in done.stdout and children(node) == before - 2


def test_statement_that_is_held_back_starts_from_the_same_session(node, shell):
    node.client.must(LARGE)
    shell.run(lines(["CREATE TEMP TABLE k(p)", "INSERT INTO parent VALUES(77)",
                     "INSERT INTO k SELECT (SELECT last_insert_rowid()) FROM child",
                     "INSERT INTO child SELECT DISTINCT p FROM k", "DROP TABLE k"]))
    assert node.client.value("SELECT max(p) FROM child") == 77


@pytest.mark.parametrize("failure", [".nothing", ".read nothing.sql"])
def test_statements_before_a_failed_command_have_run_or_are_named(node, shell, failure):
    done = shell.run(lines(["CREATE TEMP TABLE k AS SELECT randomblob(12000)", ADD_CHILD, failure]), "--bail")
    assert done.returncode == 1 and children(node) == 3
    script = ["CREATE TEMP TABLE k AS SELECT randomblob(2000000)", ADD_CHILD, failure]
    done = shell.run(lines(script), "--bail")
    assert b"line 1: nothing from this statement on is stored" in done.stderr and children(node) == 3


def test_file_that_leaves_a_person_with_a_large_temporary_table_changes_nothing(node, tmp_path):
    node.client.must(LARGE)
    before = children(node)
    (tmp_path / "first.sql").write_text(lines(THROUGH_COPY[:3]))
    terminal = Terminal("-p", node.port, home=tmp_path)
    terminal.wait_for("> ")
    terminal.type(f".read {tmp_path}/first.sql\r")
    terminal.wait_for("nothing from this statement on is stored")
    terminal.wait_for("> ")
    terminal.type(".quit\r")
    assert terminal.end() == 0
    assert children(node) == before


def paste(node, home, typed, pasted, expected):
    terminal = Terminal("-p", node.port, home=home, TMPDIR=str(home))
    terminal.wait_for("> ")
    terminal.type(typed + "\r")
    terminal.wait_for("\n")
    terminal.wait_for("> ")
    terminal.paste(lines(pasted))
    terminal.wait_for(expected)
    terminal.wait_for("> ")
    terminal.type(".quit\r")
    return terminal.end()


def test_script_that_ends_a_typed_transaction_keeps_its_large_temporary_table(node, tmp_path):
    node.client.must(LARGE)
    before = children(node)
    pasted = [THROUGH_COPY[0], "COMMIT", *THROUGH_COPY[1:], "DROP TABLE k", "SELECT 6 * 7"]
    paste(node, tmp_path, "BEGIN;", pasted, "| 42")
    assert children(node) == before


def test_bail_stops_pasted_statements_that_share_a_request(node, tmp_path):
    paste(node, tmp_path, ".bail on", ["CREATE TEMP TABLE k AS SELECT randomblob(12000)", "DROP INDEX nil",
                                       "DELETE FROM child", ".tables"], "no such index")
    assert children(node) == 2


def test_tables_of_a_stopped_script_are_saved_when_the_person_leaves(node, tmp_path):
    pasted = [THROUGH_COPY[0], "DELETE FROM child", "ATTACH 'x' AS x", THROUGH_COPY[3]]
    paste(node, tmp_path, ".headers on", pasted, "stops here")
    [saved] = tmp_path.glob("rqlite-tables-*.sql")
    assert "VALUES(1,1),(2,2)" in saved.read_text()


@pytest.mark.parametrize("parks_children", [False, True])
def test_rebuild_is_checked_after_the_statements_that_are_held_back(node, shell, parks_children):
    node.client.must(LARGE)
    before = children(node)
    park = ["DELETE FROM child"] if parks_children else []
    done = shell.run(lines([THROUGH_COPY[0], *park, *REBUILD[2:6], *([THROUGH_COPY[3]] if park else [])]))
    assert done.returncode == (0 if parks_children else 1) and children(node) == before


@pytest.mark.slow
def test_readers_never_bring_an_undone_script_back(node):
    def read():
        client = node.new_client()
        while not done.is_set():
            counted = client.send("GET", "/db/query?level=none&q=SELECT+count(*)+FROM+child")
            seen.add(counted.results[0]["values"][0][0])

    done, seen = threading.Event(), set()
    readers = [threading.Thread(target=read) for _ in range(3)]
    for each in readers:
        each.start()
    try:
        for _ in range(300):
            node.client.must("INSERT INTO parent VALUES(NULL)")
            failed = post(node, "/db/script?atomic", ["INSERT INTO child VALUES(1)", "DROP INDEX nil"])
            assert failed.json["undone"]
    finally:
        done.set()
        for each in readers:
            each.join()
    assert seen == {2} and children(node) == 2


def test_request_is_undone_if_its_session_has_too_much_sql(node):
    response = post(node, "/db/script?session", [
        "", "CREATE TEMP TABLE k AS SELECT value FROM json_each('[" + "1," * 4000 + "1]')",
        f"ALTER TABLE k ADD b DEFAULT '{'x' * 3000}'", "DELETE FROM child"]).json
    assert "too large to be kept" in response["error"] and response["results"] == []
    assert children(node) == 2


LOCAL_ERROR = "SELECT * FROM pragma_integrity_check('nil')"
ADD_CHILD = "INSERT INTO child VALUES(1)"


@pytest.mark.parametrize("temporary_bytes", [12000, 2000000])
@pytest.mark.parametrize("script", [[LOCAL_ERROR, ADD_CHILD], [ADD_CHILD, LOCAL_ERROR],
                                    ["BEGIN", LOCAL_ERROR, ADD_CHILD, "COMMIT"]])
def test_error_of_one_member_neither_repeats_nor_undoes_a_statement(node, shell, temporary_bytes, script):
    done = shell.run(lines([f"CREATE TEMP TABLE k AS SELECT randomblob({temporary_bytes})", *script]))
    assert b"no such table: nil" in done.stdout and b"ERR!" not in done.stdout
    assert children(node) == 3


def test_bail_stops_at_an_error_of_one_member(node, shell):
    script = ["CREATE TEMP TABLE k AS SELECT randomblob(12000)", LOCAL_ERROR, ADD_CHILD]
    done = shell.run(lines(script), "--bail")
    assert done.returncode == 1 and children(node) == 2


def test_atomic_script_is_undone_with_its_commits_and_keeps_its_session(node):
    session = post(node, "/db/script?session", ["", THROUGH_COPY[0]]).json["session"]
    statements = [session, "DELETE FROM k", *THROUGH_COPY[1:], "DROP INDEX nil"]
    failed = post(node, "/db/script?session&atomic", statements)
    assert ["error" in each for each in failed.results] == [False] * 4 + [True]
    assert "nothing is changed" in failed.json["error"] and failed.json["undone"]
    assert children(node) == 2 and failed.json["session"] == session


@pytest.mark.parametrize("rest", [["ATTACH 'x' AS x", THROUGH_COPY[3]],
                                  ["BEGIN", "DROP INDEX nil", THROUGH_COPY[3], "COMMIT"]])
def test_stopped_script_saves_its_temporary_tables(node, shell, tmp_path, rest):
    done = shell.run(lines([THROUGH_COPY[0], "DELETE FROM child", *rest]), TMPDIR=str(tmp_path))
    [saved] = tmp_path.glob("rqlite-tables-*.sql")
    assert done.returncode == 1 and f".read {saved}".encode() in done.stdout
    assert saved.stat().st_mode & 0o077 == 0
    shell(f".read {saved}", THROUGH_COPY[3])
    assert children(node) == 2


def test_hash_line_neither_ends_nor_joins_statements(node, shell):
    shell.run("INSERT INTO child SELECT * FROM child\n# one\nWHERE p = 1;\n")
    assert children(node) == 2
    shell.run("DELETE FROM child WHERE p = 1\n# don't\nINSERT INTO child VALUES(1), (2)\n")
    assert children(node) == 3


def test_libsql_sequence_in_a_transaction_keeps_its_rows(node):
    requests = [{"type": "execute", "stmt": {"sql": "BEGIN"}},
                {"type": "sequence", "sql": lines([*THROUGH_COPY[:3], "COMMIT", THROUGH_COPY[3]])},
                {"type": "close"}]
    results = post(node, "/v2/pipeline", {"requests": requests}).json["results"]
    assert "nothing was run" in results[1]["error"]["message"]
    assert children(node) == 2


def test_last_request_of_a_script_ends_at_an_error_of_the_server(node, shell):
    node.client.must(LARGE)
    before = children(node)
    done = shell.run(lines([THROUGH_COPY[0], "INSERT INTO k SELECT randomblob(2000000)", REFUSED_COPY,
                            "DELETE FROM child"]))
    assert done.returncode == 1 and b"nothing from this statement on is stored" in done.stdout
    assert children(node) == before


@pytest.mark.parametrize("reads_results, left", [(True, 0), (False, 2)])
def test_only_a_program_that_reads_results_goes_on_after_a_pause(node, tmp_path, reads_results, left):
    file = tmp_path / "output"
    with file.open("wb") as output:
        shell = subprocess.Popen([RQLITE, "-p", str(node.port)], env=environment(tmp_path),
                                 stdin=subprocess.PIPE, stdout=subprocess.PIPE if reads_results else output)
    shell.stdin.write(lines([REFUSED_COPY]).encode())
    shell.stdin.flush()
    seen = b""
    while seen.count(b"> ") < 2:  # the prompt after the error
        seen = seen + shell.stdout.read1() if reads_results else eventually(file.read_bytes)
        assert shell.poll() is None
    shell.communicate(b"DELETE FROM child;\n", timeout=10)
    assert (shell.returncode, children(node)) == (1, left)


def test_refused_pragma_fails_alone(node, shell):
    done = shell.run(lines(["CREATE TEMP TABLE k AS SELECT randomblob(9000)", "PRAGMA journal_mode=DELETE",
                            "DELETE FROM child", "INSERT INTO child VALUES(1)",
                            "PRAGMA wal_checkpoint"]), "-e")
    assert done.stderr.decode() == "".join(f"standard input, line {n}: disallowed pragma\n" for n in (2, 5))
    assert children(node) == 1


def test_comment_in_another_encoding_costs_no_statement(node, shell):
    shell.run(lines(REBUILD).replace(";\n", "; -- f\xfcr\n").encode("latin-1"))
    assert (node.client.rows("SELECT name FROM parent"), children(node)) == ([[None], [None]], 2)


@pytest.mark.parametrize("statements", [REBUILD[1:], REBUILD[2:6]])
def test_table_is_not_rebuilt_while_foreign_keys_would_delete_its_children(node, shell, statements):
    done = shell.run(lines(statements).replace("\n", "\n\n-- next\n"))
    assert done.returncode == 1 and b"Put PRAGMA foreign_keys=OFF before" in done.stdout
    assert children(node) == 2
    node.client.must("DELETE FROM child", "DROP TABLE IF EXISTS new")
    assert shell.run(lines(statements), "--bail").returncode == 0


@pytest.mark.parametrize("between", ["\n# note\n", "\n.tables\n", "\nCREATE INDEX i ON new(name)\n",
                                     " DROP VIEW IF EXISTS v; ", " SELECT 1;\n"])
def test_rebuild_is_found_whatever_stands_before_its_rename(node, shell, between):
    done = shell.run(lines(REBUILD[2:5]).rstrip() + between + lines(REBUILD[5:6]))
    assert (done.returncode, children(node)) == (1, 2)
    assert b"Put PRAGMA foreign_keys=OFF before" in done.stdout


def parents(node):
    return node.client.value("SELECT count(*) FROM parent")


REBUILD_CHILD = ["CREATE TABLE next AS SELECT * FROM child", "DROP TABLE child",
                 "ALTER TABLE next RENAME TO child"]
FAILING_COPY = ["CREATE TABLE new(id INTEGER PRIMARY KEY, name NOT NULL)", REBUILD[3]]


@pytest.mark.parametrize("statements", [
    [REBUILD[0], *FAILING_COPY, *REBUILD[4:6]],
    [REBUILD[0], "CREATE TABLE new(; " + REBUILD[3], *REBUILD[4:6]],
    [REBUILD[0], FAILING_COPY[0], "BEGIN", FAILING_COPY[1], "COMMIT", "BEGIN", *REBUILD[4:7]],
    [REBUILD[0], "CREATE TEMP TABLE shares_requests AS SELECT zeroblob(9000)", *FAILING_COPY, *REBUILD[4:6]],
    [".forcewrites on", "DELETE FROM child", *FAILING_COPY, ".tables", *REBUILD[4:6]],
])
def test_table_is_not_dropped_after_its_copy_has_failed(node, shell, tmp_path, statements):
    done = shell.run(lines(statements), TMPDIR=str(tmp_path))
    assert done.returncode == 1 and b"has failed to copy its rows" in done.stdout
    assert parents(node) == 2


@pytest.mark.parametrize("statements", [
    ["CREATE TABLE next(q)"],
    ["CREATE TABLE IF NOT EXISTS next(q)"],
    ["INSERT INTO next VALUES(7)", "CREATE TABLE next(q)", "DROP TABLE next", "CREATE TABLE next(q)"]])
def test_second_run_replaces_a_table_by_a_fresh_copy(node, shell, statements):
    node.client.must("CREATE TABLE next(q)")
    shell.run(lines([*statements, "INSERT INTO next SELECT * FROM child", *REBUILD_CHILD[1:]]))
    assert node.client.column("SELECT q FROM child") == [1, 2]


@pytest.mark.parametrize("create", ["CREATE TABLE", "CREATE TABLE IF NOT EXISTS"])
def test_second_run_does_not_replace_a_table_by_a_doubled_copy(node, shell, create):
    first = [f"{create} next(p)", "INSERT INTO next SELECT * FROM child"]
    node.client.must(*first)
    done = shell.run(lines([*first, *REBUILD_CHILD[1:]]))
    assert done.returncode == 1 and b"those of an earlier run" in done.stdout
    assert node.client.column("SELECT p FROM child") == [1, 2]


def test_temporary_copy_is_saved_if_its_rows_did_not_get_back(node, shell, tmp_path):
    statements = [*THROUGH_COPY[:2], "CREATE TABLE child(p CHECK(p > 1))", THROUGH_COPY[3]]
    assert shell.run(lines(statements), TMPDIR=str(tmp_path)).returncode == 1
    [saved] = tmp_path.glob("rqlite-tables-*.sql")
    shell(f".read {saved}", "INSERT INTO child SELECT p + 1 FROM k;")
    assert children(node) == 2


@pytest.mark.parametrize("end", [";\nGO\n", "\ngo\n", "\r\n/\r\n"])
def test_go_or_slash_ends_a_statement(node, shell, end):
    assert shell.run(end.join([*REBUILD, ""]), "--bail").returncode == 0
    assert (node.client.rows("SELECT name FROM parent"), children(node)) == ([[None], [None]], 2)


def test_go_after_a_comment_is_no_part_of_a_type(node, shell):
    shell.run("ALTER TABLE parent ADD zip TEXT -- on labels\nGO\nUPDATE parent SET zip = '01234'\nGO\n")
    assert node.client.rows("SELECT DISTINCT zip FROM parent") == [["01234"]]


@pytest.mark.parametrize("is_file", [False, True])
@pytest.mark.parametrize("text", [
    "DELETE FROM child WHERE p = 2\n/\nSELCT count(*) FROM child\n/\n", "UPDATE child SET p = 1\n/\nend;\n",
    "ALTER TABLE child ADD zip TEXT\nGO\nPRINT 'added'\nGO\n"])
def test_ambiguous_go_or_slash_stops_the_script(node, shell, tmp_path, text, is_file):
    text = f"INSERT INTO parent VALUES(3);\n{text}DELETE FROM parent;\n"
    (tmp_path / "script").write_text(text)
    done = shell.run(f".read {tmp_path / 'script'}\nDELETE FROM parent;\n" if is_file else text)
    assert done.returncode == 1 and b"the script stops here: a line with only GO or /" in done.stdout
    assert (node.client.rows("SELECT * FROM child"), parents(node)) == ([[1], [2]], 3)


@pytest.mark.parametrize("term", ["xterm", "dumb"])
def test_typed_slash_confirms_no_change_of_all_rows(node, tmp_path, term):
    terminal = Terminal("-p", node.port, home=tmp_path, TERM=term)
    terminal.wait_for("> ")
    for line, shown in [("UPDATE child SET p = 2", "p = 2"), ("/", "the statement was not run"), ("", "> "),
                        ("UPDATE child SET p = p + 0", "+ 0"), ("GO", "2 rows affected"), (".quit", "bye")]:
        terminal.type(line + "\r")
        terminal.wait_for(shown)
    assert (terminal.end(), node.client.rows("SELECT p FROM child")) == (0, [[1], [2]])


@pytest.mark.parametrize("statements", [
    ["DROP TABLE parent", "DROP TABLE child", *FAMILY[:3], "INSERT INTO child VALUES(1)", *REBUILD_CHILD],
    [*REBUILD[2:4], "CREATE TABLE next AS SELECT 1 p", REBUILD[4], *REBUILD_CHILD[1:], REBUILD[5]],
], ids=["reset", "swap"])
def test_child_that_is_dropped_unread_needs_no_protection(node, shell, statements):
    assert (shell.run(lines(statements), "--bail").returncode, children(node)) == (0, 1)


@pytest.mark.parametrize("second, stops", [
    ("SELECT id, 'a' FROM parent", False), ("SELECT id, 'a' FROM parent WHERE id = 1", True),
    ("SELECT id + 1, 'a' FROM parent", True), ("VALUES(1, 'a'), (2, 'a'), (3, 'a')", True),
])
def test_only_a_whole_copy_makes_up_for_a_failed_one(node, shell, second, stops):
    done = shell.run(lines([REBUILD[0], *FAILING_COPY, f"INSERT INTO new {second}", *REBUILD[4:6]]))
    assert (b"stops here" in done.stdout, node.client.rows("SELECT id FROM parent")) == (stops, [[1], [2]])


def test_string_keeps_its_crlf(node, shell):
    shell.run("CREATE TABLE t AS SELECT 'a\r\nb' v;\r\n")
    assert node.client.value("SELECT v FROM t") == "a\r\nb"


def test_other_errors_do_not_keep_a_table(node, shell):
    node.client.must("CREATE TABLE empty(a)")
    shell("INSERT INTO nil SELECT * FROM empty, child;", "DROP TABLE empty;", "DROP TABLE child;",
          "ALTER TABLE parent RENAME TO empty;")
    assert node.client.rows("SELECT name FROM sqlite_master") == [["empty"]]


def test_parent_and_child_may_be_replaced_together(node, shell):
    statements = [REBUILD_CHILD[0], *REBUILD[2:6], *REBUILD_CHILD[1:]]
    assert (shell.run(lines(statements), "--bail").returncode, children(node)) == (0, 2)


def test_rebuild_may_put_the_children_back_itself(node, shell):
    statements = ["CREATE TABLE k AS SELECT * FROM child", *REBUILD[2:6], THROUGH_COPY[3], "DROP TABLE k"]
    node.client.must("CREATE UNIQUE INDEX i ON child(p)")
    assert (shell.run(lines(statements), "--bail").returncode, children(node)) == (0, 2)
    node.client.must("CREATE TABLE grandchild(c REFERENCES child(p) ON DELETE CASCADE)",
                     "INSERT INTO grandchild VALUES(1)")
    done = shell.run(lines(statements))
    assert done.returncode == 1 and b"the rows of grandchild" in done.stdout


@pytest.mark.parametrize("statements", [
    ["CREATE TABLE k AS SELECT * FROM parent", REBUILD[4], FAMILY[0], "INSERT INTO parent SELECT * FROM k"],
    ["UPDATE parent SET id = id + (SELECT 0 FROM child)", *REBUILD[2:6],
     "UPDATE child SET p = (SELECT max(id) FROM parent)"],
    ["CREATE TABLE k AS SELECT * FROM child WHERE p = 1", *REBUILD[2:6], THROUGH_COPY[3]],
    [*["CREATE TABLE k AS SELECT * FROM parent"] * 2, REBUILD[4], FAMILY[0],
     "INSERT INTO parent SELECT * FROM k"],
    ["DROP INDEX nil; CREATE TABLE k AS SELECT * FROM parent", REBUILD[4], FAMILY[0],
     "INSERT INTO parent SELECT * FROM k"],
    ["CREATE TABLE next(p CHECK(p > 1))", "INSERT INTO next SELECT * FROM child", REBUILD[4],
     *REBUILD_CHILD[1:]],
    ["CREATE VIEW v AS SELECT * FROM child", REBUILD[4], "CREATE TABLE next AS SELECT * FROM v",
     "DROP VIEW v", *REBUILD_CHILD[1:]],
    [REBUILD[4], ".read copy.sql", *REBUILD_CHILD[1:]],
    [*REBUILD[2:6], "ALTER TABLE child RENAME TO kept", "DROP TABLE IF EXISTS child"],
    [*REBUILD[2:6], "DROP TABLE IF EXISTS temp.child"],
    [REBUILD[4], REBUILD[0], *REBUILD_CHILD],
    ["BEGIN", REBUILD[4], *REBUILD_CHILD, "COMMIT"],
    ["CREATE TABLE k AS SELECT nil FROM child", *REBUILD[2:6], THROUGH_COPY[3]],
    [*(each.replace("CREATE", "CREATE TEMP") for each in FAMILY), *REBUILD[2:6]],
])
def test_other_forms_of_a_rebuild_are_stopped(node, shell, tmp_path, statements):
    done = shell.run(lines(statements), TMPDIR=str(tmp_path))
    assert (done.returncode, children(node)) == (1, 2)
    assert b"Put PRAGMA foreign_keys=OFF before" in done.stdout


def test_rebuild_is_checked_inside_its_transaction(node, shell):
    keeps_children = ["BEGIN", THROUGH_COPY[0], "DELETE FROM child", *REBUILD[2:6], THROUGH_COPY[3], "COMMIT"]
    assert shell.run(lines(keeps_children), "--bail").returncode == 0
    assert children(node) == 2
    node.client.must("DROP TABLE child")
    done = shell.run(lines(["BEGIN", FAMILY[1], FAMILY[3], *REBUILD[2:7]]))
    assert done.returncode == 1 and b"Put PRAGMA foreign_keys=OFF before" in done.stdout


def test_pasted_lines_are_a_script(node, tmp_path):
    terminal = Terminal("-p", node.port, home=tmp_path)
    terminal.wait_for("> ")
    terminal.paste(lines(["-- rebuild\n.mode list\n" + REBUILD[0], *REBUILD[1:], "SELECT 6 * 7"]))
    terminal.wait_for("42")
    assert (node.client.rows("SELECT name FROM parent"), children(node)) == ([[None], [None]], 2)
    terminal.type(".quit\r")
    assert terminal.end() == 0


def test_person_at_a_simple_terminal_has_time_for_a_condition(node, tmp_path):
    terminal = Terminal("-p", node.port, home=tmp_path, TERM="dumb")
    terminal.wait_for("> ")
    terminal.type("SELECT 6 * 7\r")
    terminal.wait_for("42")
    terminal.type("DELETE FROM child\r")
    terminal.wait_for("FROM child")
    terminal.type("WHERE p = 1;\r")
    terminal.wait_for("1 row affected")
    terminal.type(".quit\r")
    assert terminal.end() == 0


def test_person_types_a_transaction(own_node, tmp_path):
    terminal = Terminal("-p", own_node.port, home=tmp_path)
    assert "Invalid command" not in terminal.wait_for("> ")
    for line, shown in [("PRAGMA foreign_keys=OFF", "OK"), ("BEGIN", "*> "),
                        (THROUGH_COPY[0], "OK"), ("DELETE FROM parent;", "2 rows"),
                        ("DROP TABLE none", "no such table"),
                        ("SELECT 'left: ' || count(*) FROM parent", "left: 0")]:
        terminal.type(line + "\r")
        terminal.wait_for(shown)
    assert own_node.client.value("SELECT count(*) FROM parent") == 2
    # It outlasts one of a program that began later.
    other = post(own_node, "/db/transaction", []).json["transaction"]
    eventually(lambda: own_node.client.status()["transactions"]["ended"]["aborted"] == 1)
    assert post(own_node, f"/db/transaction/{other}/commit", []).status == 404
    terminal.type("COMMIT\rSELECT 'kept: ' || count(*) FROM k\r")
    terminal.wait_for("kept: 2")
    assert (own_node.client.value("SELECT count(*) FROM parent"), children(own_node)) == (0, 2)
    terminal.type(".quit\r")
    assert terminal.end() == 0


def test_values_are_shown_as_they_are_stored(node, shell):
    row = "VALUES('unknown',1700000000,2,X'00ff',1.0,9e999)"
    node.client.must("CREATE TABLE v(a DATE, b TIMESTAMP, c BOOLEAN, d TEXT, e, f REAL)",
                     f"INSERT INTO v {row}")
    assert row in shell(".mode insert v", "SELECT * FROM v").replace(", ", ",")
    assert shell(".mode list", ".headers off", "SELECT a, b, c, e FROM v") == "unknown|1700000000|2|1\n"


def test_imported_text_stays_text(node, shell, tmp_path):
    (tmp_path / "rows.csv").write_text("a,b\nx'00ff',plain\nplain, X'' \nplain,plain\n")
    shell("CREATE TABLE v(a TEXT, b)", f".import {tmp_path}/rows.csv v")
    assert node.client.rows("SELECT a, typeof(a), b, typeof(b) FROM v") == [
        ["x'00ff'", "text", "plain", "text"], ["plain", "text", " X'' ", "text"],
        ["plain", "text", "plain", "text"]]
