"""amd64 and arm64 compute the same: results, dumps and files, byte for byte.

RQLITE_ORACLE_STATEMENTS sets how many random statements, RQLITE_ORACLE_SEED their seed.
"""

import itertools
import json
import math
import os
import random
import struct
from collections.abc import Callable, Iterator
from typing import Any

import pytest

from installations import Installation
from members import CALM, Member, Nodes
from node import eventually
from random_sql import SCHEMA, RandomSql

STATEMENTS = int(os.environ.get("RQLITE_ORACLE_STATEMENTS", 4000))
SEED = int(os.environ.get("RQLITE_ORACLE_SEED", 1))

Request = tuple[str, list[Any]]  # an endpoint and its statements
StartNode = Callable[..., Member]

EDGES = ["NULL", "0", "-0.0", "1", "-1", "0.1", "-2.5", "1e-320", "3e9", "-3e9", "1e19", "-1e19", "1e39",
         "1e308", "9e999", "-9e999", "9223372036854775807", "-9223372036854775808", "'é'", "x'80ff'"]
OF_ONE = ["acos({})", "acosh({})", "asin({})", "asinh({})", "atan({})", "atanh({})", "ceil({})", "cos({})",
          "cosh({})", "degrees({})", "exp({})", "floor({})", "ln({})", "log10({})", "log2({})", "radians({})",
          "sin({})", "sinh({})", "sqrt({})", "tan({})", "tanh({})", "trunc({})", "CAST({} AS INTEGER)",
          "CAST({} AS TEXT)", "char({})", "soundex({})", "jsonb_array({})", "datetime({})",
          "datetime({}, 'auto')", "datetime({}, 'unixepoch', 'subsec')",
          "datetime('2020-01-01', {} || ' days')", "datetime('2020-01-01', {} || ' months')",
          "datetime('2020-01-01', 'weekday ' || {})", "printf('%!.20e %g %d %c', {0}, {0}, {0}, {0})"]
OF_TWO = ["{} + {}", "{} * {}", "{} / {}", "{} % {}", "{} << {}", "{} < {}", "pow({}, {})", "atan2({}, {})",
          "mod({}, {})", "log({}, {})", "round({}, {})", "substr('abc', {}, {})", "timediff({}, {})",
          "{0} * {1} + {0}", "geopoly_regular({0}, {0}, {1}, 5)",
          "geopoly_xform('[[0,0],[1,0],[3e38,0.1],[0,0]]', {0}, {1}, {1}, {0}, {0}, {1})"]
# Zero, one, infinities, and "not a number" with either sign, quiet and signalling.
COORDINATES = [0, 0x3f800000, 0x7f800000, 0xff800000, 0x7fc00001, 0xffc00002, 0x7f800003]
OF_POLYGON = ["geopoly_xform({}, 1, 1, 0, 1, 0, 0)", "geopoly_xform({}, 1, -1, 1, 0, 9e999, 0)",
              "geopoly_bbox({})", "geopoly_ccw({})", "geopoly_area({})", "geopoly_json({})",
              "geopoly_overlap({}, geopoly_regular(0, 0, 1, 4))", "geopoly_contains_point({}, 0.5, 0.5)"]
OF_VECTORS = ["vector_distance_cos({}, {})", "vector_distance_l2({}, {})", "vector_extract({})",
              "vector32({})", "vector64({})"]
STORE = "INSERT INTO edge VALUES({}) RETURNING hex(v), quote(v)"


def random_requests() -> Iterator[Request]:
    chance = random.Random(SEED)
    sql = RandomSql(chance)
    yield "execute", SCHEMA
    for _ in range(STATEMENTS // 4):
        endpoint = chance.choice(["execute", "request", "query"])
        statements = [sql.statement(endpoint) for _ in range(4)]
        yield endpoint, [[text, *([values] if isinstance(values, dict) else values)]
                         for text, values in statements]


def edge_requests() -> Iterator[Request]:
    """Where processors are known to differ: conversions out of range, the bits of "not a number", fused
    multiplications, the sign of `char`, and `long double`."""
    polygons = [f"x'01000003{struct.pack('<6I', x, y, y, 0, 0, x).hex()}'"
                for x, y in itertools.product(COORDINATES, repeat=2)]
    yield "execute", ["CREATE TABLE edge(v)", "CREATE VIRTUAL TABLE shapes USING geopoly()",
                      "CREATE VIRTUAL TABLE boxes USING rtree(id, a, b)",
                      "CREATE VIRTUAL TABLE whole_boxes USING rtree_i32(id, a, b)",
                      "CREATE VIRTUAL TABLE four USING fts4(w, tokenize=porter)",
                      "CREATE VIRTUAL TABLE five USING fts5(w, tokenize='porter unicode61')"]
    pairs = list(itertools.product(EDGES, repeat=2))
    for forms, arguments in ((OF_ONE, list(zip(EDGES))), (OF_TWO, pairs), (OF_POLYGON, list(zip(polygons)))):
        for form in forms:
            yield "request", [STORE.format(form.format(*each)) for each in arguments]
    yield "execute", [f"INSERT INTO shapes(_shape) VALUES({polygon})" for polygon in polygons]
    for table in ("boxes", "whole_boxes"):
        yield "execute", [f"INSERT INTO {table} VALUES(NULL, {a}, {b})" for a, b in pairs]
        yield "query", [f"SELECT count(*) FROM {table} WHERE a >= {a} AND b < {b}" for a, b in pairs]
    chance = random.Random(SEED)
    for table in ("four", "five"):
        yield "execute", [[f"INSERT INTO {table} VALUES(?)", "".join(chance.choices("abé東ßÿ😀  ", k=60))]
                          for _ in range(200)]
    yield "request", ["INSERT INTO edge SELECT bm25(five) FROM five('a*') RETURNING v"]
    reals = filter(math.isfinite, struct.unpack("<5000d", chance.randbytes(40_000)))
    yield "execute", [["INSERT INTO edge VALUES(?)", real] for real in reals]
    yield "request", ["SELECT sum(v), avg(v) FROM edge WHERE v BETWEEN -1e9 AND 1e9", "ANALYZE"]


def vector_requests() -> Iterator[Request]:
    """Each processor vectorizes the sums in its own way, and has its own "not a number"."""
    chance = random.Random(SEED)
    yield "execute", ["CREATE TABLE edge(v)", "CREATE TABLE points(v F32_BLOB(37))",
                      "CREATE INDEX near ON points(libsql_vector_idx(v))"]

    def text(dimensions: int, scale: float = 1) -> str:
        return f"'{[chance.gauss(0, scale) for _ in range(dimensions)]}'"

    pairs = [(f"{kind}({text(dimensions, scale)})", f"{kind}({text(dimensions, scale)})")
             for kind in ("vector32", "vector64") for dimensions in (*range(1, 40), 384, 1003)
             for scale in (1e-42, 1e-20, 1, 1e19, 1e39, 1e200)]
    blobs = [f"x'{struct.pack('<2I', *each).hex()}'" for each in itertools.product(COORDINATES, repeat=2)]
    for form in OF_VECTORS:
        for each in pairs, itertools.product(blobs, repeat=2):
            yield "request", [STORE.format(form.format(*pair)) for pair in each]
    yield "execute", [f"INSERT INTO points VALUES(vector({text(37)}))" for _ in range(500)]
    yield "request", [f"INSERT INTO edge SELECT id FROM vector_top_k('near', {text(37)}, 500) RETURNING v"]
    yield "request", [STORE.format(f"(SELECT percentile(value / 7.0, {chance.uniform(0, 100)}) "
                                   f"FROM generate_series(1, {last}))") for last in range(1, 200)]


def send(node: Member, request: Request) -> tuple[int, str]:
    reply = getattr(node.client, request[0])(json.dumps(request[1], default=list))
    return reply.status, reply.text


def dump(node: Member) -> list[bytes]:
    reply = node.client.send("GET", "/db/backup?fmt=sql&noleader")
    assert reply.status == 200, reply.text
    return reply.body.splitlines()


@pytest.fixture(params=["archive", "static"])
def start(request: pytest.FixtureRequest, install: Callable[..., Installation], nodes: Nodes) -> StartNode:
    def start_node(architecture: str, *flags: str) -> Member:
        installed = install("glibc2.28", request.param, architecture)
        nodes.append(node := installed.new_node("-node-id", len(nodes), *CALM, *flags))
        node.start()
        assert node.client.status("runtime.GOARCH") == architecture
        return node

    return start_node


@pytest.mark.parametrize("requests", [random_requests, edge_requests, vector_requests])
def test_same_statements_give_same_results_and_files(start: StartNode,
                                                     requests: Callable[[], Iterator[Request]]) -> None:
    amd64, arm64 = start("amd64"), start("arm64")
    results = errors = 0
    for request in requests():
        ours, theirs = send(amd64, request), send(arm64, request)
        if ours != theirs and ours[0] == theirs[0] == 200:  # to name the statement
            for sql, *both in zip(request[1], *(json.loads(text)["results"] for _, text in (ours, theirs))):
                assert both[0] == both[1], sql
        assert ours == theirs, request
        results += len(request[1])
        errors += ours[1].count('"error":')
    assert errors < results / 2
    assert dump(amd64) == dump(arm64)
    assert (amd64.stop(), arm64.stop()) == (0, 0)
    file = (amd64.data / "db.sqlite").read_bytes()
    assert len(file) > 50_000 and file == (arm64.data / "db.sqlite").read_bytes()


def test_cluster_of_one_amd64_and_two_arm64_members_stays_equal(start: StartNode, nodes: Nodes) -> None:
    first = start("amd64")
    for _ in range(2):
        start("arm64", "-join", first.raft_address)
    statuses = [send(nodes[number % 3], request)[0]
                for number, request in enumerate(itertools.chain(random_requests(), edge_requests()))]
    assert statuses.count(200) > 0.9 * len(statuses)  # JSON has no infinity, for example
    nodes[1].client.must("INSERT INTO edge VALUES(random()), (randomblob(20)), (julianday('now'))")
    # Under emulation, members apply the log far more slowly than the leader.
    index = first.client.status("store.raft.applied_index")
    eventually(lambda: all(node.client.status("store.raft.applied_index") >= index for node in nodes),
               within=600, every=0.5)
    reply = first.client.send("POST", "/scrub?wait")
    assert reply.json == {"differing": {}, "disputed": [], "damaged": {}, "left_out": []}
    assert [node.client.status("store.scrub.replacements") for node in nodes] == [0, 0, 0]
    assert dump(nodes[0]) == dump(nodes[1]) == dump(nodes[2])
