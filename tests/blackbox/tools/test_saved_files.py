"""Text as people save it: by editors, shells and tools on any system, to every place that reads some."""

import codecs
import json

import pytest

from guards import basic, user

ENCODINGS = {
    "utf-8": (b"", "utf-8"),
    "utf-8 with a mark": (codecs.BOM_UTF8, "utf-8"),
    "utf-16": (codecs.BOM_UTF16_LE, "utf-16-le"),  # what Windows PowerShell writes
    "utf-16 big-endian": (codecs.BOM_UTF16_BE, "utf-16-be"),
}


@pytest.fixture
def client(emptied):
    return emptied.client


@pytest.fixture(params=ENCODINGS)
def saved(request):
    """The bytes of a text, saved by one of the editors there are."""
    mark, encoding = ENCODINGS[request.param]
    return lambda text: mark + text.encode(encoding)


@pytest.fixture(params=["\n", "\r\n", "\r"])
def line_end(request):
    return request.param


def load(client, body, *flags):
    return client.send("POST", "/db/load" + ("?" + "&".join(flags) if flags else ""), body)


def test_saved_sql_file_is_loaded(client, saved, line_end):
    lines = ["-- the crew", "CREATE TABLE crew(name);", "-- it's all of them; really",
             "INSERT INTO crew VALUES('mira é €');", "INSERT INTO crew VALUES('odo 😀') -- last"]
    reply = load(client, saved(line_end.join(lines)))
    assert (reply.status, reply.results) == (200, [{"last_insert_id": 2, "rows_affected": 1}])
    assert client.column("SELECT name FROM crew") == ["mira é €", "odo 😀"]


def test_saved_json_file_is_executed(client, saved, line_end):
    text = line_end.join(["[", '  "SELECT 1",', '  ["SELECT ?", "é 😀"]', "]", ""])
    for path in ("/db/query", "/db/execute", "/db/request", "/db/sql"):
        reply = client.send("POST", path, saved(text))
        assert reply.status == 200 and len(reply.results) == 2, reply.text
        assert not any("error" in each for each in reply.results)
    assert client.send("POST", "/db/query", saved(text)).results[1]["values"] == [["é 😀"]]


def test_saved_text_file_is_executed(client, saved, line_end):
    reply = client.send("POST", "/db/query", saved(f"SELECT{line_end}'é 😀' AS v"),
                        {"Content-Type": "text/plain"})
    assert reply.results[0]["values"] == [["é 😀"]]


def test_saved_credentials_file_is_read(make_node, home, saved, line_end):
    users = json.dumps([user("zoé", "all", password="pässword")], ensure_ascii=False, indent=2)
    (home / "users.json").write_bytes(saved(users.replace("\n", line_end)))
    node = make_node("-auth", home / "users.json")
    node.login = basic("zoé", "pässword")
    node.start()


def test_saved_discovery_configuration_is_read(make_node, home, saved, line_end):
    config = '{\n  "name": "localhost",\n  "port": "none"\n}\n'
    (home / "disco.json").write_bytes(saved(config.replace("\n", line_end)))
    node = make_node("-disco-mode", "dns", "-bootstrap-expect", "1",
                     "-disco-config", home / "disco.json")
    code, log = node.fail_to_start()
    assert code == 1 and "port is not a whole number" in log


def test_sql_file_in_legacy_encoding_is_refused(client):
    text = "CREATE TABLE crew(name);\r\nINSERT INTO crew VALUES('zoé');\r\n".encode("cp1252")
    reply = load(client, text)
    assert (reply.status, reply.text) == (400, (
        "line 2, column 28: the byte 0xe9 is not UTF-8. Save the text as UTF-8, or add the parameter "
        "not_utf8 to store its bytes as they are\n"))
    assert "no such table" in client.query(["SELECT * FROM crew"]).results[0]["error"]
    assert load(client, text, "not_utf8").status == 200
    assert client.value("SELECT hex(name) FROM crew") == "7A6FE9"


@pytest.mark.parametrize("body, why", [
    ("CREATE TABLE t(a);\nCREATE".encode("utf-16-le"), "line 1, column 2: a NUL byte"),
    (b"\xff\xfeS\0E", "line 1, column 2: the text ends in the middle of a UTF-16 character"),
    (b"\x1f\x8b\x08\0", "the body is compressed: unpack it first"),
])
def test_unreadable_file_is_refused_with_reason(client, body, why):
    reply = load(client, body)
    assert reply.status == 400 and reply.text.startswith(why), reply.text
