"""Request bodies with Content-Encoding."""

import gzip
import json
import random
import zlib
from pathlib import Path

import pytest

from members import INSERT

SELECT = b'["SELECT 1"]'
PACKED = gzip.compress(SELECT, mtime=0)
MEBIBYTE_OF_ZEROS = gzip.compress(bytes(1 << 20))


@pytest.fixture
def node(shared):
    return shared


def post(client, body, encoding="gzip", path="/db/query", content_type="application/json"):
    return client.send("POST", path, body, {"Content-Encoding": encoding, "Content-Type": content_type})


@pytest.mark.parametrize("path, body, content_type", [
    *[(path, SELECT, "application/json") for path in ("/db/execute", "/db/query", "/db/request", "/db/sql")],
    ("/db/query", b"SELECT 1", "text/plain"),
    ("/v2/pipeline", b'{"requests":[{"type":"close"}]}', "application/json")])
def test_gzip_body_gets_the_response_of_its_content(client, path, body, content_type):
    reply = post(client, gzip.compress(body), "gzip", path, content_type)
    assert (reply.status, reply.text) == (200, post(client, body, "identity", path, content_type).text)


@pytest.mark.parametrize("encoding", ["GZip", "x-gzip", "identity , gzip"])
def test_gzip_may_have_other_spellings_and_several_parts(client, encoding):
    body = gzip.compress(SELECT[:5]) + gzip.compress(SELECT[5:])
    assert post(client, body, encoding).results[0]["values"] == [[1]]


@pytest.mark.parametrize("size", [200_000, 300_000, 2_000_000])
def test_large_content_arrives_unchanged(client, size):
    for text in ("a" * size, random.Random(size).randbytes(size // 2).hex()):
        body = gzip.compress(json.dumps([["SELECT ?", text]]).encode(), 1)
        assert post(client, body).results[0]["values"] == [[text]]


@pytest.mark.parametrize("encoding", ["", "identity", "UTF-8", "gzip", "br", "gzip, deflate"])
def test_plain_body_works_with_any_label(client, encoding):
    for body in (SELECT, SELECT.decode().encode("utf-16")):
        assert post(client, body, encoding).results[0]["values"] == [[1]]


def test_other_compressions_get_415(client):
    for encoding, body in [("deflate", zlib.compress(SELECT)), ("gzip, gzip", gzip.compress(PACKED)),
                           ("zstd", b"\x28\xb5\x2f\xfd\x20\x0c\x61\0\0" + SELECT),
                           ("br", b"\x8b\x05\x80" + SELECT + b"\x03")]:
        reply = post(client, body, encoding, "/db/execute?queue", "text/plain")
        assert (reply.status, reply.headers["Accept-Encoding"]) == (415, "gzip"), encoding


def test_corrupt_gzip_gets_400(client):
    for body in (PACKED[:-1], PACKED[:-8] + bytes(8), PACKED + b"more"):
        reply = post(client, body)
        assert reply.status == 400 and reply.text.startswith("invalid gzip body: ")


def test_load_and_get_ignore_the_header(client):
    assert post(client, b"SELECT 1", "br", "/db/load").status == 200
    assert "unpack it first" in post(client, PACKED, path="/db/load").text
    assert client.send("GET", "/readyz", PACKED[:-1], {"Content-Encoding": "gzip"}).status == 200


def test_gibibyte_of_zeros_gets_413_and_takes_no_memory(start_node):
    node = start_node()
    before = node.peak_mebibytes()
    assert post(node.client, MEBIBYTE_OF_ZEROS * 1024).status == 413
    assert node.peak_mebibytes() - before < 32


def test_memory_limit_applies_to_the_content(make_node):
    node = make_node()
    node.wrapper = ["prlimit", f"--data={512 << 20}"]
    node.start()
    reply = post(node.client, MEBIBYTE_OF_ZEROS * 200)
    assert reply.status == 413 and "-request-memory" in reply.text


def cpu_ticks(node, thread_prefix):
    stats = [path.read_text() for path in Path(f"/proc/{node.process.pid}/task").glob("*/stat")]
    return sum(int(ticks) for stat in stats if f"({thread_prefix}" in stat
               for ticks in stat.rsplit(")", 1)[1].split()[11:13])


@pytest.mark.slow
def test_small_body_with_large_content_leaves_the_shared_threads_free(start_node):
    node = start_node()
    assert post(node.client, gzip.compress(b" " * (1 << 20)) * 64 + PACKED).status == 200
    assert cpu_ticks(node, "http-large") > 0.7 * cpu_ticks(node, "http-")


@pytest.mark.quick
def test_follower_forwards_the_content(trio):
    body = gzip.compress(json.dumps([[INSERT, "a" * 500_000]]).encode())
    assert post(trio[1].client, body, path="/db/execute").results[0]["rows_affected"] == 1
