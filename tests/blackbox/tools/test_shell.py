"""The program rqlite as scripts see it: their output is the same as that of the original."""

import re
import subprocess
from pathlib import Path

import pytest

import sqlite_library  # noqa: F401  (before sqlite3)
import sqlite3
from certificates import Authority
from node import eventually, free_ports
from shell import NAMES, RQLITE, Script, environment, run


# Options and the place of the node.

def test_usage_and_version_go_to_stdout():
    done = run("-h")
    assert (done.returncode, done.stderr) == (0, b"")
    assert done.stdout.startswith(b"Options:\n\n  -h, --help\n      display help information\n\n")
    assert re.fullmatch(rb"Version 10, commit \w+, built on \w+\n", run("-v").stdout)


@pytest.mark.parametrize("arguments, error", [
    (["-v", "--nope"], "undefined option --nope"),
    (["-p", "abc"], "`abc' couldn't converted to an uint"),
    (["-p", "70000"], "value overflow"),
    (["-t", "xx"], 'time: invalid duration "xx"'),
])
def test_invalid_option_prints_error_and_exits_1(arguments, error):
    done = run(*arguments)
    assert (done.returncode, done.stdout, done.stderr.decode()) == (1, b"", f"ERR! {error}\n")


def test_script_statements_can_span_lines(script, tmp_path):
    lines = ["DELETE FROM foo", "WHERE id = 2", "CREATE TRIGGER emptied AFTER DELETE ON foo BEGIN",
             "  SELECT CASE WHEN old.id = 1 THEN 1 END;", "  DELETE FROM foo;", "END",
             "INSERT INTO foo VALUES(3, 'two", "lines')",
             "SELECT id,", "  name", "FROM foo", "ORDER BY id"]
    (tmp_path / "lines.sql").write_text("\n".join(lines))
    script.node.client.must("DROP TRIGGER IF EXISTS emptied")
    piped = script(*lines)
    assert "fiona" in piped and "two" in piped
    script.node.client.must("DROP TRIGGER emptied", "DELETE FROM foo WHERE id <> 1",
                            "INSERT INTO foo VALUES(2, NULL)")
    assert script(f".read {tmp_path / 'lines.sql'}") == piped


def test_results_are_written_immediately_to_pipe(script):
    shell = subprocess.Popen([RQLITE, "-p", str(script.node.port)], env=environment(script.home),
                             stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    for statement, result in [("SELECT name FROM foo WHERE id = 1", b"fiona"),
                              ("DELETE FROM foo;", b"2 rows")]:
        shell.stdin.write(statement.encode() + b"\n")
        shell.stdin.flush()
        while result not in (line := shell.stdout.readline()):
            assert line, "the shell has ended"
    shell.stdin.close()
    assert shell.wait(10) == 0


def test_rqlite_host_variable_selects_node(script):
    where = f"http://{script.node.address}"
    assert run(RQLITE_HOST=where).stdout.decode() == f"{script.welcome}{script.prompt}bye~\n"
    assert run(RQLITE_HOST="ftp://x").stderr == b"unsupported protocol ftp\n"
    assert run("-p", script.node.port, RQLITE_HOST="ftp://x").stderr == b""


def test_unreachable_node_is_reported_in_one_line(tmp_path):
    port, = free_ports(1)
    done = run("-p", port, home=tmp_path)
    assert (done.returncode, done.stdout) == (1, b"ERR! no host available to perform the request\n")
    assert re.fullmatch(
        rf"\[client\] [\d/]+ [\d:]+ host '127.0.0.1:{port}' is unavailable, retrying with the next "
        r"available host: .*refused.*\n\[client\] [\d/]+ [\d:]+ none of the available hosts are responsive\n",
        done.stderr.decode())
    assert run("-e", "-p", port, home=tmp_path).returncode == 1
    assert run("-p", port, "-c", "none.pem").stdout == b"ERR! open none.pem: no such file or directory\n"


def test_alternative_host_is_used_if_first_is_unreachable(script):
    port, = free_ports(1)
    done = run("-p", port, "-a", f" {script.node.address},", text=".ready\n")
    assert done.stdout.decode() == f"{script.welcome}{script.prompt}ready\n{script.prompt}bye~\n"


def test_credentials_are_sent(start_guarded, home):
    node = start_guarded({"username": "bob", "password": "pw", "perms": ["status", "query", "execute"]})
    script = Script(node, home)
    for options, variables in [(["-u", "bob:pw"], {}), ([], {"RQLITE_USER": "bob:pw"})]:
        done = script.run("SELECT 1 WHERE 0\n.backup /dev/null\n", *options, **variables)
        assert done.stdout.decode().splitlines()[3:] == [
            script.prompt + "+---+", "| 1 |", "+---+", script.prompt + "ERR! unauthorized",
            script.prompt + "bye~"]
    denied = script.run("SELECT 1\n.tables\n.nodes\n.ready\n.sysdump /dev/null\n").stdout.decode()
    assert denied.replace(script.prompt, "").splitlines()[3:] == [
        "ERR! server responded with 401 Unauthorized: ", "ERR! server responded with 401 Unauthorized: ",
        "ERR! unauthorized", "not ready", "ERR! EOF", "bye~"]
    wrong = script.run("", "-u", "bob")
    assert wrong.stdout == b"ERR! no host available to perform the request\n"


def test_client_certificates_are_used(make_node, home):
    authority = Authority(home, "authority")
    pair, client = authority.issue("server"), authority.issue("client")
    node = make_node("-http-cert", pair.certificate, "-http-key", pair.key, "-http-verify-client",
                     "-http-ca-cert", authority.certificate)
    node.tls = authority.client(client)
    node.start()
    script = Script(node, home)
    own = ["-s", "https", "-d", client.certificate, "-k", client.key]
    trust = ["-c", authority.certificate]
    assert script.run("", "--command", ".ready", *own, *trust).stdout == b"ready\n"
    assert script.run("", "--command", ".ready", *own, "-i").stdout == b"ready\n"
    for options in [own, ["-s", "https", *trust], ["-s", "http"]]:
        refused = script.run("", "--command", ".ready", *options).stdout
        assert refused in (b"ERR! no host available to perform the request\n", b"not ready\n"), options


# Lines, statements and output.

def test_session_output_has_prompts_and_results(script):
    done = script.run('.ready\n\n  INSERT INTO foo(name) VALUES("fiona");  \nSELECT 1 WHERE 0')
    prompt = script.prompt
    assert done.stdout.decode() == (f"{script.welcome}{prompt}ready\n{prompt}{prompt}1 row affected\n"
                                    f"{prompt}+---+\n| 1 |\n+---+\n{prompt}bye~\n")


def test_quit_commands_end_session(script):
    for word in ["exit", "QUIT now", ".exit", ".quit"]:
        done = script.run(f"{word}\nSELECT 1\n")
        assert done.stdout.decode() == f"{script.welcome}{script.prompt}bye~\n"


def test_statements_print_results_and_errors(script):
    assert script("INSERT INTO foo(name) VALUES('a'), ('b')", "DROP TABLE none", "SELEC", ".nosuch",
                  ".changes on", "DELETE FROM foo WHERE id = 4") == (
        "2 rows affected\nError: no such table: none\n"
        'Error: near "SELEC": syntax error\nERR! unknown command .nosuch. .help lists all commands\n'
        "1 row affected\nlast insert ID: 4\n")
    assert re.fullmatch(r"(\+---\+\n\| 1 \|\n){2}\+---\+\nRun Time: 0\.\d{6} seconds\n"
                        r"1 row affected \(0\.\d{6} sec\)\n",
                        script(".timer on", "SELECT 1", "DELETE FROM foo WHERE id = 1"))


def test_long_lines_and_other_encodings_are_read(script):
    text = "x" * 100_000
    assert script(f"SELECT length('{text}') AS n").splitlines()[3] == "| 100000 |"
    for encoding in ["utf-8-sig", "utf-16"]:
        done = script.run("SELECT 'é' AS c\r\n".encode(encoding))
        assert "| é  |" in done.stdout.decode(), encoding


@pytest.mark.parametrize("mode, written", [
    ("column", "+----+-------+\n| id | name  |\n+----+-------+\n| 1  | fiona |\n+----+-------+\n"
               "| 2  | <nil> |\n+----+-------+\n"),
    ("csv", "id,name\n1,fiona\n2,NULL\n"),
    ("json", '[\n  {\n    "id": 1,\n    "name": "fiona"\n  },\n'
             '  {\n    "id": 2,\n    "name": null\n  }\n]\n'),
    ("line", "  id = 1\nname = fiona\n\n  id = 2\nname = NULL\n"),
    ("markdown", "| id | name |\n| --- | --- |\n| 1 | fiona |\n| 2 | NULL |\n"),
])
def test_mode_command_selects_output_format(script, mode, written):
    assert script(f".mode {mode}", ".mode", "SELECT * FROM foo") == f"{mode}\n{written}"


def test_insert_mode_output_recreates_table(script):
    script.node.client.must("CREATE TABLE v (r REAL, b BLOB, t TEXT, i INTEGER)",
                            "INSERT INTO v VALUES(1.0, x'00ff', 'it''s' || char(10) || '\"x\"', "
                            "9223372036854775807), (0.1 + 0.2, NULL, 'é', NULL), (1e300, x'', '', 0)")
    database = sqlite3.connect(":memory:")
    database.execute("CREATE TABLE copy (r REAL, b BLOB, t TEXT, i INTEGER)")
    for line in script(".mode insert copy", "SELECT * FROM v").splitlines():
        database.execute(line)
    assert database.execute("SELECT *, typeof(r) FROM copy").fetchall() == [
        (1.0, b"\0\xff", 'it\'s\n"x"', 2**63 - 1, "real"), (0.1 + 0.2, None, "é", None, "real"),
        (1e300, b"", "", 0, "real")]


# Commands.

def test_script_transaction_is_atomic(script, tmp_path):
    assert script("BEGIN;", "INSERT INTO foo VALUES(3, 'a');", "INSERT INTO foo", "VALUES(4, 'b');",
                  "COMMIT;") == "1 row affected\n1 row affected\n"
    assert script("BEGIN;", "DELETE FROM foo;", "INSERT INTO none VALUES(1);", "SELECT 1;", "END;") == (
        "4 rows affected\nError: no such table: none\nERR! the transaction was rolled back\n")
    assert script("BEGIN;", "DELETE FROM foo;", "ROLLBACK;", "SELECT 1 WHERE 0") == "+---+\n| 1 |\n+---+\n"
    done = script.run("BEGIN;\nDELETE FROM foo;\n", "-e")
    assert done.returncode == 1 and b"has no COMMIT, so nothing of it was run" in done.stdout
    assert script.node.client.value("SELECT count(*) FROM foo") == 4


def test_sqlite3_dump_can_be_piped_into_shell(script):
    database = sqlite3.connect(":memory:")
    database.executescript("CREATE TABLE d(a); INSERT INTO d VALUES('two\nlines;'), (NULL);"
                           "CREATE TRIGGER r AFTER INSERT ON d BEGIN DELETE FROM d WHERE a = 1; END")
    assert "rr" not in script("PRAGMA foreign_keys=OFF;", *database.iterdump()).lower()
    assert script.node.client.column("SELECT a FROM d") == ["two\nlines;", None]


def test_once_writes_one_result_to_file(script, tmp_path):
    assert script(f".once '{tmp_path}/a b'", "SELECT 1 AS a", ".mode list", "SELECT 2 AS a") == "a\n2\n"
    assert "| 1 |" in (tmp_path / "a b").read_text()


def test_settings_are_shown_and_changed(script):
    assert script(".show") == ("  blobarray: off\n  changes: off\n  consistency: weak\n  forcewrites: off\n"
                               "  mode: column\n  output: stdout\n  timer: off\n")
    assert script(".TIMER on", ".timer", ".timer maybe", ".mode  csv", ".consistency strong", ".consistency",
                  ".consistency x") == (
        "on\nERR! invalid option 'maybe'. Use 'on' or 'off' (default)\n"
        "ERR! invalid mode ' csv'. Use 'column', 'csv', 'json', or 'line'\nstrong\n"
        "ERR! invalid consistency 'x'. Use 'none', 'weak', 'linearizable', or 'strong'\n")
    lines = script(".help").splitlines()
    assert lines == sorted(lines) and all(line[45] == " " and line[46] != " " for line in lines)


def test_tables_indexes_and_schema_are_shown(script):
    script.node.client.must("CREATE INDEX i ON foo(name)")
    assert script(".mode csv", ".tables", ".indexes", ".schema") == (
        f"name\nfoo\nsql\nCREATE INDEX i ON foo(name)\nsql\n\"{NAMES[0]}\"\nCREATE INDEX i ON foo(name)\n")


def test_node_commands_show_node_and_cluster(script):
    node = script.node
    nodes = script(".nodes")
    assert nodes.startswith(f"{node.raft_address}:\n  addr: {node.raft_address}\n"
                            f"  api_addr: http://{node.address}\n  id: {node.raft_address}\n  leader: true\n")
    assert script(".nodes all").splitlines()[0] == f"{node.raft_address}:"
    assert f"\napi_addr: http://{node.address}\n" in script(".leader")
    assert script(".status node").startswith("node:\n  current_time: 20")
    assert script(".status nosuch", ".extensions", ".snapshot") == ""
    assert script(".expvar cmdline").startswith("cmdline: [")
    assert script(".reap", ".ready") == "snapshots reaped: 0, WALs checkpointed: 0\nready\n"
    assert script(".remove", ".snapshot x") == ("ERR! please specify the ID of the node to remove\n"
                                                "ERR! invalid trailing logs value: x\n")


def test_queue_command_shows_queued_writes(script):
    number = script.node.client.queue([["INSERT INTO foo(name) VALUES(?)", "x"]], "wait").number
    assert script(f".queue {number}") == f"sequence_number: {number}\nstate: applied\n"
    assert f"\npersisted: {number}\n" in script(".queue")
    assert script(".queue x") == "ERR! invalid sequence number: x\n"


def test_queue_command_handles_dead_letters(start_node, tmp_path):
    node = start_node()
    script = Script(node, tmp_path)
    numbers = [node.client.queue([["INSERT INTO late VALUES(?)", n]]).number for n in range(4)]
    eventually(lambda: "dead_letters: 4\n" in script(".queue"))
    listed = script(".queue failed")
    assert re.findall(r"(?m)^\d+", listed) == [str(each) for each in numbers]
    assert listed.endswith('  error: no such table: late\n  ["INSERT INTO late VALUES(?)", 3]\n')
    done = script.run(f".queue resend {numbers[3]}\n.queue discard --to {numbers[3]}\n")
    assert done.returncode == 1 and b"0 stored, 1 failed" in done.stdout
    node.client.must("CREATE TABLE late(n)")
    assert script(f".queue discard {numbers[1]}", f".queue resend --to {numbers[2]}") == (
        f"{node.address}: 1 discarded\n{node.address}: 2 stored, 0 failed, 0 skipped\n")
    assert node.client.column("SELECT n FROM late") == [0, 2]
    for action in ("resend", "discard"):
        assert f"has no dead letter {numbers[0]}" in script(f".queue {action} {numbers[0]}")
    again = script(".queue failed").split()[0]
    assert script(f".queue discard --to {again}", ".queue failed").endswith(" has no dead letters\n")


def test_backup_and_restore(script, tmp_path):
    backup, dump = tmp_path / "b.sqlite", tmp_path / "d.sql"
    backup.write_bytes(b"x" * 100_000)  # what was there is gone afterwards
    assert script(f".backup {backup}", f".dump {dump} foo", f".restore {backup}", ".tables") == (
        "backup file written successfully\nSQL text file written successfully\n"
        "Database restored successfully.\n+------+\n| name |\n+------+\n| foo  |\n+------+\n")
    script("DROP TABLE foo")
    assert script(f".restore {dump}") == (
        "last inserted ID: 2\nrows affected: 1\nDatabase restored successfully.\n")
    assert sqlite3.connect(backup).execute("SELECT name FROM foo").fetchall() == [("fiona",), (None,)]
    assert script.node.client.column("SELECT name FROM foo") == ["fiona", None]
    dump.write_text("INSERT INTO none VALUES(1)")
    assert script(f".restore {dump}") == "Error: no such table: none\n"


def test_restore_refuses_database_with_unmerged_wal(script, tmp_path):
    path = tmp_path / "app.db"
    database = sqlite3.connect(path)
    database.execute("PRAGMA journal_mode=WAL")
    database.execute("CREATE TABLE t(a)")
    for command in (".restore", ".boot"):
        assert f"{path} lacks the changes in {path}-wal" in script(f"{command} {path}")
    database.close()
    assert script(f".restore '{path}'", ".headers off", ".mode list", ".tables") == (
        "Database restored successfully.\nt\n")


def test_dump_writes_selected_tables(script, tmp_path):
    assert "there is no table or view my" in script(f".dump {tmp_path}/all my")
    assert not (tmp_path / "all").exists()
    assert script(f".dump '{tmp_path}/of foo.sql' FOO", f".backup '{tmp_path}/copy.db'") == (
        "SQL text file written successfully\nbackup file written successfully\n")
    assert "fiona" in (tmp_path / "of foo.sql").read_text()
    assert sqlite3.connect(tmp_path / "copy.db").execute("SELECT count(*) FROM foo").fetchone() == (2,)


def test_boot_command_replaces_database(script, tmp_path):
    backup = tmp_path / "b.sqlite"
    assert script(f".backup {backup}", f".boot {backup}") == (
        "backup file written successfully\nNode booted successfully.\n")
    assert script(".boot none") == "ERR! none is not a valid SQLite file\n"


def test_commands_without_file_print_error(script):
    assert script(".backup", ".restore", ".boot", ".sysdump", ".dump", ".read", ".read none") == "".join(
        f"ERR! {text}\n" for text in [
            "please specify an output file for the backup", "please specify an input file to restore from",
            "please specify an input file to boot with", "please specify an output file for the sysdump",
            "please specify an output file for the SQL text", "please specify an input file to read from",
            "open none: no such file or directory"])


def test_output_and_read_commands(script, tmp_path):
    statements, results = tmp_path / "s.sql", tmp_path / "r"
    statements.write_text("-- two\n\nSELECT 1 AS a;\nSELEC\nDELETE FROM foo\n")
    done = script.run(f".mode csv\n.output {results}\n.read {statements}\n.mode\n.output\nSELECT 2 AS b\n")
    assert "csv\nb\n2\n" in done.stdout.decode().replace(script.prompt, "")
    assert b'near "SELEC": syntax error' in done.stderr
    assert results.read_text() == "a\n1\n2 rows affected\n"


def test_recursive_read_is_stopped(script, tmp_path):
    (tmp_path / "self").write_text(f"SELECT 1\n.read {tmp_path}/self\nexit\nSELECT 2\n")
    said = script(".mode list", ".headers off", f".read {tmp_path}/self", "SELECT 3")
    assert said == "1\n" * 20 + "ERR! too many files that read each other\n3\n"


def test_sysdump_writes_diagnostics_file(script, tmp_path):
    assert script(f".sysdump {tmp_path / 'dump'}") == ""
    text = (tmp_path / "dump").read_text()
    where = f"http://{script.node.address}"
    assert text.startswith(f"\n{'=' * 41}\nURL: {where}/status?pretty\nStatus: 200 OK\n\n{{")
    assert re.findall("^URL: (.*)$", text, re.M) == [
        where + path for path in ["/status?pretty", "/nodes?pretty", "/readyz", "/debug/vars"]]


# What rqlite does not have.

def test_command_option_runs_commands(script):
    done = script.run("ignored", "--command", ".mode csv", "--command", "SELECT 1 AS a; SELECT 2 AS b",
                      "-c", "SELECT 3 AS c")
    assert (done.returncode, done.stdout) == (0, b"a\n1\nb\n2\nc\n3\n")
    assert not list(script.home.iterdir()), "such a run has no history"


def test_other_arguments_run_up_to_the_first_error(script):
    done = script.run("", ".mode csv", "-- a comment\nSELECT 1 AS a")
    assert (done.returncode, done.stdout) == (0, b"a\n1\n")
    for wrong in ("DROP TABLE none", "app.db", "--csv"):
        assert script.run("", wrong, "DELETE FROM foo").returncode == 1
    assert script.node.client.value("SELECT count(*) FROM foo") == 2


def test_exit_command_sets_the_status(script):
    assert script.run(".exit 3\n").returncode == 3


def test_help_has_each_command_in_one_topic(script):
    listed = re.findall(r"(?m)^\S+", script(".help"))
    text = script(".help all")
    assert sorted(re.findall(r"(?m)^  (\S+)", text)) == listed
    assert max(map(len, text.splitlines())) <= 80
    assert script(".help dump") == script(".help .dump") in script(".help backups")


def test_restore_names_the_line_that_failed(script, tmp_path):
    dump = tmp_path / "d.sql"
    dump.write_text("INSERT INTO foo VALUES(3, 'a');\n\nINSERT INTO foo VALUES(1, 'b');\n")
    done = script.run(f".restore {dump}\n")
    assert done.stderr.decode() == f"{dump}, line 3: UNIQUE constraint failed: foo.id\n"


def test_read_of_a_dump_with_full_text_table_fails_and_points_to_restore(script, tmp_path):
    dump = tmp_path / "d.sql"
    sql = "CREATE VIRTUAL TABLE f USING fts5(a); INSERT INTO f VALUES('word')"
    dump.write_bytes(subprocess.check_output(["sqlite3", ":memory:", sql, ".dump"]))
    for text in (f".read {dump}\n", dump.read_text()):
        done = script.run(text)
        assert (done.returncode, done.stderr.count(b"use .restore FILE")) == (1, 1)
    assert "| word |" in script(f".restore {dump}", "SELECT a FROM f('word')")


def test_exit_status_reports_errors_on_request(script):
    assert script.run("SELEC\n", "-e").returncode == 1
    assert script.run("SELECT 1\n", "-e").returncode == 0
    assert script.run("", "-e", "--command", ".nodes x", "--command", ".backup").returncode == 1


def test_closed_output_pipe_ends_shell(script):
    command = f"{RQLITE} -p {script.node.port} | head -n 1"
    done = subprocess.run(command, shell=True, input=b"SELECT 1\n" * 1000, capture_output=True, timeout=30,
                          check=False, env=environment(script.home))
    assert (done.stdout, done.stderr) == (b"Welcome to the rqlite CLI.\n", b"")


def test_history_file_is_limited(script):
    path = Path(script.home) / ".rqlite_history"
    script(*(f"SELECT {i // 2}" for i in range(250)))
    assert path.read_text().splitlines() == [f"SELECT {i}" for i in range(25, 125)]
    script.run("SELECT 1\n", RQLITE_HISTFILESIZE="2")
    assert path.read_text() == "SELECT 124\nSELECT 1\n"
    script.run("", RQLITE_HISTFILESIZE="0")
    assert not path.exists()
