"""The shell's .import: files with separated values, as people save them."""

import gzip
import json
import re
import signal
import subprocess
import zipfile
from contextlib import closing

import pytest

from fakes.lossy_proxy import LossyProxy
from node import eventually
from shell import RQLITE, run


def imported(script, tmp_path, content, arguments="FILE new"):
    path = tmp_path / "data.csv"
    path.write_bytes(content if isinstance(content, bytes) else content.encode())
    said = script(".import " + arguments.replace("FILE", str(path)))
    return said.replace(str(path), "FILE")


@pytest.mark.parametrize("content", [
    "id,name,note\n007,Zürich,\"a, \"\"b\"\"\nc\"\n",
    "id;name;note\r\n007;Zürich;\"a, \"\"b\"\"\nc\"\r\n\r\n\r\n",
    "sep=|\nid|name|note\n007|Zürich|\"a, \"\"b\"\"\nc\"",
    "\ufeffid\tname\tnote\r007\tZürich\t\"a, \"\"b\"\"\nc\"\r",
    "My cities\n\nid,name,note\n007,Zürich,\"a, \"\"b\"\"\nc\"\n,,\n",
])
@pytest.mark.parametrize("encoding", ["utf-8", "utf-16", "utf-16-le", "cp1252"])
def test_import_reads_common_csv_variants(script, tmp_path, content, encoding):
    if "\ufeff" in content and encoding != "utf-8":
        content = content[1:]
    option = "--encoding cp1252 " if encoding == "cp1252" else ""
    said = imported(script, tmp_path, content.encode(encoding), option + "FILE new")
    assert said.endswith("1 row imported into new\n")
    assert ("the encoding is" in said) == (encoding != "utf-8")
    assert script.node.client.rows("SELECT id, name, note FROM new") == [["007", "Zürich", 'a, "b"\nc']]


def test_import_uses_the_separator_of_the_session(script, tmp_path):
    path = tmp_path / "teams"
    path.write_text("name:first,second\nred:ann,bob\n")
    for unusable in (";", "::"):
        assert "ERR! " in script(f".separator {unusable}", f".import {path} new")
    script(".separator :", f".import {path} new", f".import --csv {path} other")
    assert script.node.client.rows("SELECT * FROM new, other") == [["red", "ann,bob", "red:ann", "bob"]]


def test_import_refuses_a_separator_that_splits_only_values(script, tmp_path):
    (tmp_path / "tags").write_text("id,tags\n" + "1,x|y\n" * 100)
    assert "does not split" in script(".separator |", f".import {tmp_path}/tags new")


def test_import_does_not_split_a_padded_file_at_its_decimal_commas(script, tmp_path):
    content = "day;level;flow;,,\nMon;1,5;20,25;\nTue;2;19,75;,\n"
    assert imported(script, tmp_path, content) == (
        "ERR! FILE: the fields seem to be separated by ';', but lines end with commas. Remove those "
        "commas, or use --separator X\n")
    imported(script, tmp_path, content, "--separator ; FILE new")
    assert script.node.client.column("SELECT flow FROM new") == ["20,25", "19,75"]


def test_import_says_that_numbers_become_text(script, tmp_path):
    (tmp_path / "sales").write_text("amount\n9.5\n100\n")
    done = script.run("", f".import {tmp_path}/sales new")
    assert done.stdout == b"2 rows imported into new\n" and b"--infer-types" in done.stderr


def test_import_infers_types_from_all_rows(script, tmp_path):
    content = "zip,n,amount\n" + "123,1,100\n" * 200 + "007,,9.5\n"
    said = imported(script, tmp_path, content, "--infer-types FILE new")
    assert '("zip" TEXT, "n" INTEGER, "amount" REAL)' in said
    assert script.node.client.rows("SELECT min(zip), max(n), max(amount) FROM new") == [["007", 1, 100]]
    assert "only for a new table" in imported(script, tmp_path, content, "--infer-types FILE new")


def test_inferred_types_name_numbers_with_commas_and_take_decimal(script, tmp_path):
    content = "phone;price;pieces\n+49 30;0,15;2.500\n+1 555;1.249,90;4\n"
    said = imported(script, tmp_path, content, "--infer-types FILE guessed")
    assert 'pieces has "2.500" in line 2; --decimal , reads it as 2500' in said
    said = imported(script, tmp_path, content, "--infer-types --decimal , FILE told")
    assert 'pieces has "2.500" in line 2, which is read as 2500' in said
    for number, other in enumerate(["a;b\n2.500;x\n", "a|b\n2.500|12,5%\n", "a\tb\n2.500\tx\n"]):
        assert "--decimal ," in imported(script, tmp_path, other, f"--infer-types FILE other{number}")
    assert script.node.client.rows("SELECT * FROM told") == [["+49 30", 0.15, 2500], ["+1 555", 1249.9, 4]]
    assert "--decimal" not in imported(script, tmp_path, "a\n2.500\n0.125\n", "--infer-types FILE plain")
    for number, point in enumerate(["9.5", "0.125"]):
        content = f"a\tb\n2.500\t{point}\n"
        assert "--decimal" not in imported(script, tmp_path, content, f"--infer-types FILE tabs{number}")


@pytest.mark.parametrize("content, cause, options", [
    ("n,depth\n1,9.5\n2,NAN\n3,10.5\n", '"NAN" in line 3', "--null NAN"),
    ("n,depth\n1,NAN\n2,NAN\n3,10.5\n", '"NAN" in line 2', "--null NAN"),
    ("n,depth\n1,9.5\n2,  NAN\n3,10.5\n", '"  NAN" in line 3', "--null '  NAN'"),
    ("n;depth\n1;   9\n3;  11\n4;1\n", '"   9" in line 2', "--decimal ."),
    ("n,depth\nmin,cm\n1,9.5\n3,10.5\n", '"cm" in line 2', "--skip 2 --no-header --columns n,depth"),
    ("sep=;\nn;depth\n;cm\n;avg\n1;9\n3;11\n", '"cm" in line 3', "--skip 3 --no-header --columns n,depth"),
])
def test_inferred_types_say_what_keeps_numbers_text_and_what_helps(script, tmp_path, content, cause, options):
    said = imported(script, tmp_path, content, "--infer-types FILE first")
    assert f"depth is TEXT because of {cause}" in said and options in said
    assert "because of" not in imported(script, tmp_path, content, f"--infer-types {options} FILE new")
    assert script.node.client.rows("SELECT n FROM new WHERE depth > 10") == [[3]]


def test_inferred_types_do_not_explain_columns_of_words(script, tmp_path):
    content = "n,title,note\n1,Emma,-\n2,1984,\n3,Ulysses,\n"
    said = imported(script, tmp_path, content, "--infer-types FILE new")
    assert len(said.splitlines()) == 2, said


def test_import_into_existing_table_reports_bad_rows(script, tmp_path):
    assert imported(script, tmp_path, "3,a\n4,b,c\n5\n1,x\n", "FILE foo") == (
        "FILE:2: expected 2 columns but found 3 - the row is not stored\n"
        "FILE:3: expected 2 columns but found 1 - filling the rest with NULL\n"
        "FILE:4: INSERT failed: UNIQUE constraint failed: foo.id\n"
        "2 rows imported into foo, 2 rows failed\n")
    assert imported(script, tmp_path, "name,id\nz,9\n", "FILE foo") == (
        "FILE: row 1 is the header\n1 row imported into foo\n")
    assert script.node.client.rows("SELECT * FROM foo WHERE id > 2") == [
        [3, "a"], [5, None], [9, "z"]]


def test_import_refuses_malformed_file(script, tmp_path):
    assert imported(script, tmp_path, 'a,b\n1,"2\n') == (
        "ERR! FILE: line 2: the quote that opens a field here is never closed\n")
    assert imported(script, tmp_path, b"name\ncaf\xc3\n" + "Győr\n".encode()) == (
        "ERR! FILE: line 2 is not UTF-8, but other text in the file is. Correct that line\n")
    assert script(".import none new", ".import x") == (
        "ERR! open none: no such file or directory\nERR! please specify a file to import and a table\n")
    assert json.loads(script(".mode json", ".tables")) == [{"name": "foo"}]


def test_resumed_import_stores_the_rows_of_its_key_once(script, tmp_path):
    script("CREATE TABLE t(a INTEGER)")
    for _ in range(2):
        assert "2 rows imported into t" in imported(script, tmp_path, "a\n1\n2\n", "--key k FILE t")
    assert "has run, but was a different one" in imported(script, tmp_path, "a\n3\n", "--key k FILE t")
    assert script.node.client.column("SELECT a FROM t") == [1, 2]


@pytest.mark.parametrize("status", [502, 504])
def test_import_resumes_with_its_key_after_the_error_of_a_proxy(script, tmp_path, status):
    script("CREATE TABLE t(a INTEGER)")
    (tmp_path / "rows.csv").write_text("a\n1\n2\n")
    with closing(LossyProxy(script.node, status, only="/db/execute")) as proxy:
        done = run("-H", proxy.address.split(":")[0], "-p", proxy.port,
                   "--command", f".import {tmp_path}/rows.csv t")
    assert b"to go on: " in done.stdout, done
    [command] = re.findall(r"to go on: (.*)", done.stdout.decode())
    assert "2 rows imported into t" in script(command)
    assert script.node.client.column("SELECT a FROM t") == [1, 2]


def test_import_from_a_pipe(script):
    text = "a\n" + "".join(f"{i}\n" for i in range(10_000))
    done = script.run(text, "--command", ".import /dev/stdin piped", TMPDIR=str(script.home))
    assert done.stdout == b"10000 rows imported into piped\n"
    assert script.node.client.value("SELECT sum(a) FROM piped") == sum(range(10_000))


def test_only_a_large_import_updates_the_statistics(script, tmp_path):
    script.node.client.must("CREATE TABLE t(a INTEGER)", "CREATE INDEX i ON t(a)")
    for rows, statistics in (10, 0), (100_000, 1):
        assert "imported" in imported(script, tmp_path, "a\n" + "1\n" * rows, "FILE t")
        assert statistics == script.node.client.value(
            "SELECT count(*) FROM sqlite_schema WHERE name = 'sqlite_stat1'")


def test_import_maps_header_to_columns(script, tmp_path):
    script("CREATE TABLE t(name TEXT, zip TEXT, twice AS (zip * 2), age)")
    people = "zip,name,mail\n80331,Ann,a@x\n"
    said = imported(script, tmp_path, people, "FILE t")
    assert said == (
        'ERR! FILE: row 1 is the header, but t has no column "mail". To leave it out: '
        "--columns zip,name,-. If the row is data: --no-header\n")
    assert imported(script, tmp_path, people, "--columns zip,name,- FILE t").endswith(
        "1 row imported into t\n")
    # What SELECT * has written, with and without its header.
    imported(script, tmp_path, "name,zip,twice,age\nBen,2,4,5\n", "FILE t")
    imported(script, tmp_path, "Cat,3,6,7\n", "FILE t")
    assert script.node.client.rows("SELECT * FROM t") == [
        ["Ann", "80331", 160662, None], ["Ben", "2", 4, "5"], ["Cat", "3", 6, "7"]]


def test_import_refuses_rows_with_more_fields_than_columns(script, tmp_path):
    assert imported(script, tmp_path, "7,a,b\n8,c,d\n", "FILE foo") == (
        "ERR! FILE: most rows have 3 fields, for 2 columns. To say which columns to fill: "
        "--columns id,name,-\n")
    assert script.node.client.rows("SELECT count(*) FROM foo") == [[2]]


def test_import_keeps_decimal_commas_in_a_single_column(script, tmp_path):
    assert imported(script, tmp_path, "preis\n1,5\n2,5\n") == (
        "FILE: the file has a single column; --separator , splits it at its commas\n"
        "2 rows imported into new\n")
    assert script.node.client.rows("SELECT preis FROM new") == [["1,5"], ["2,5"]]


def test_import_counts_values_of_another_type(script, tmp_path):
    script("CREATE TABLE t(id INTEGER, price REAL, day DATE)")
    content = "id;price;day\n1;1,5;05.01.2024\n2;NULL;\n3;1.234,50;6.1.2024\n"
    said = imported(script, tmp_path, content, "FILE t")
    assert said.splitlines()[2:] == [
        'FILE: 3 values of price are not numbers; the first one is "1,5" in line 2; --decimal , reads '
        "it as 1.5",
        'FILE: 3 values of day are not dates such as 2024-01-31; the first one is "05.01.2024" in line '
        "2; --dates dmy reads it as 2024-01-05, and --dates mdy as 2024-05-01",
        "3 rows imported into t"]
    script("DELETE FROM t")
    said = imported(script, tmp_path, content, "--null NULL --null '' --decimal , --dates dmy FILE t")
    assert said.splitlines()[2:] == ["3 rows imported into t"]
    assert script.node.client.rows("SELECT id, price, date(day) FROM t") == [
        [1, 1.5, "2024-01-05"], [2, None, None], [3, 1234.5, "2024-01-06"]]


def test_import_reads_csv_output_of_shell(script, tmp_path):
    script("CREATE TABLE t(id INTEGER PRIMARY KEY, text TEXT, number REAL, yes BOOLEAN, day DATE)",
           "INSERT INTO t VALUES(1, 'a \"b\", ü', 0.1, 1, '2024-01-05'), (2, '', -1e300, 0, NULL), "
           "(3, NULL, NULL, NULL, '2024-01-05T10:30:00Z')",
           "CREATE TABLE copy(id INTEGER PRIMARY KEY, text TEXT, number REAL, yes BOOLEAN, day DATE)")
    written = script(".mode csv", "SELECT * FROM t")
    assert imported(script, tmp_path, written, "--null NULL FILE copy") == (
        "FILE: row 1 is the header\n3 rows imported into copy\n")
    rows = "SELECT id, text, number, typeof(yes), yes + 0, datetime(day) FROM "
    assert script.node.client.rows(rows + "copy") == script.node.client.rows(rows + "t")


@pytest.mark.parametrize("encoding, word", [("cp1250", "Łódź"), ("cp1251", "Москва"), ("cp932", "東京都")])
def test_import_asks_for_an_old_encoding(script, tmp_path, encoding, word):
    content = f"id,name\n1,{word}\n".encode(encoding)
    said = imported(script, tmp_path, content)
    assert said.startswith("ERR! FILE: line 2 is not UTF-8. Name the file's encoding, as in --encoding")
    option = f"--encoding {encoding}"
    assert imported(script, tmp_path, content, f"{option} FILE new").endswith("1 row imported into new\n")
    assert script.node.client.rows("SELECT name FROM new") == [[word]]


@pytest.mark.slow
def test_import_unpacks_gzip(script, tmp_path):
    packed = gzip.compress(b"a\n" + b"7\n" * 100_000)
    assert imported(script, tmp_path, packed) == "100000 rows imported into new\n"
    done = script.run(packed, "--command", ".import /dev/stdin piped", TMPDIR=str(script.home))
    assert done.stdout == b"100000 rows imported into piped\n"
    assert imported(script, tmp_path, packed[:-9]) == "ERR! FILE: the compressed file is not complete\n"


def test_import_recognizes_files_that_are_not_csv(script, tmp_path):
    with zipfile.ZipFile(tmp_path / "book.xlsx", "w") as book:
        book.writestr("[Content_Types].xml", "<Types/>")
    assert "this is an Excel workbook (.xlsx); open it in the spreadsheet program and save" in (
        imported(script, tmp_path, (tmp_path / "book.xlsx").read_bytes()))
    assert "this is JSON" in imported(script, tmp_path, '[{"id": 1}]')
    assert "this is a web page" in imported(script, tmp_path, "<!DOCTYPE html><html></html>")
    assert json.loads(script(".mode json", ".tables")) == [{"name": "foo"}]


def test_import_dry_run_shows_rows(script, tmp_path):
    assert imported(script, tmp_path, "id,name\n007,Ann\nx,\n", "--dry-run --null '' FILE foo") == (
        "FILE: the encoding is UTF-8\n"
        "FILE: the fields are separated by ','\n"
        "FILE: row 1 is the header\n"
        "FILE: the columns to fill are id INTEGER, name TEXT\n"
        "+----+-------+\n| id | name  |\n+----+-------+\n| 7  | Ann   |\n+----+-------+\n"
        "| x  | <nil> |\n+----+-------+\n"
        'FILE: 1 value of id is not a whole number: "x" in line 3\n'
        "2 rows would be imported into foo; nothing is stored\n")
    imported(script, tmp_path, "id,name\n1,a\n", "--dry-run FILE new")
    assert json.loads(script(".mode json", ".tables")) == [{"name": "foo"}]
    assert script.node.client.rows("SELECT count(*) FROM foo") == [[2]]


@pytest.mark.slow
def test_interrupted_import_says_how_to_resume(script, tmp_path):
    rows = 400_000
    path = tmp_path / "data.csv"
    path.write_text("name,id\n" + "".join(f"x{i},{i}\n" for i in range(rows)))
    script("CREATE TABLE t(id INTEGER PRIMARY KEY, name TEXT)")
    count = script.node.client.value

    def interrupt():
        """Returns the exit status and the output of an import that was interrupted after its beginning."""
        with subprocess.Popen([RQLITE, "-p", str(script.node.port), "--command", f".import {path} t"],
                              stdout=subprocess.PIPE, text=True) as shell:
            def has_begun():
                """The import pauses meanwhile, so that it does not end."""
                shell.send_signal(signal.SIGSTOP)
                if count("SELECT count(*) FROM t") > 0:
                    return True
                shell.send_signal(signal.SIGCONT)
                return False

            eventually(has_begun)
            shell.send_signal(signal.SIGINT)
            shell.send_signal(signal.SIGCONT)
            said = shell.communicate(timeout=30)[0]
            return shell.returncode, said

    for _ in range(20):  # on a busy machine, the whole import may run before this test does
        script("DELETE FROM t")
        status, said = interrupt()
        if status != 0:
            break
    assert status == -signal.SIGINT
    assert "ERR! interrupted; " in said
    assert 0 < count("SELECT count(*) FROM t") < rows
    assert "imported into t" in script(said.split("to go on after them: ")[1].strip())
    assert count("SELECT count(*) FROM t") == rows


@pytest.mark.parametrize("mode", ["csv", "tabs"])
def test_an_export_can_be_imported_again(script, tmp_path, mode):
    values = "(1, 'NULL', ''), (2, NULL, 'a,\"b\"\t'), (3, ' x', 'two' || char(10) || 'lines')"
    script.node.client.must("CREATE TABLE a(i INTEGER, b TEXT, c TEXT)", f"INSERT INTO a VALUES {values}")
    path = tmp_path / "a"
    said = script(f".mode {mode}", ".nullvalue ''", f".once {path}", "SELECT * FROM a",
                  "CREATE TABLE b(i INTEGER, b TEXT, c TEXT)", f".import --null '' {path} b")
    assert "3 rows imported into b" in said
    assert script.node.client.rows("SELECT * FROM b") == script.node.client.rows("SELECT * FROM a")
    assert script.node.client.rows("SELECT * FROM b")[1][1] is None


def test_insert_mode_output_preserves_typed_values(script, tmp_path):
    script.node.client.must(*(f"CREATE TABLE {name}(v BLOB, r REAL, t TEXT)" for name in "ab"),
                            "INSERT INTO a VALUES (x'00ff', 1.0, 'x''01'''), (NULL, -0.5, 'a' || char(0))")
    path = tmp_path / "a.sql"
    script(".mode insert b", f".once {path}", "SELECT * FROM a", f".read {path}")
    client = script.node.client
    typed = "SELECT v, r, t, typeof(v), typeof(r), hex(t) FROM "
    assert client.rows(typed + "b") == client.rows(typed + "a")
    assert client.value("SELECT typeof(v) FROM b") == "blob"
