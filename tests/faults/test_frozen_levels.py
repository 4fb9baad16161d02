"""At a released cluster level, this build computes exactly what an earlier release does.

EARLIER_RQLITED names that release. BOOTSTRAP_RQLITED may list older programs, separated by colons: this
build must then also replay a log at the level of each."""

import json
import os
import random
import re
import shutil
import sqlite3
from contextlib import closing

import pytest

from client import target
from fault_run import new_seed
from guards import basic, user
from node import RQLITED, Node, eventually
from random_sql import SCHEMA, RandomSql
from protocols.streams import atomic, batch, encoded, statement

EARLIER = os.environ.get("EARLIER_RQLITED")
OLDER = [program for program in os.environ.get("BOOTSTRAP_RQLITED", "").split(":") if program]
REQUESTS = 2000
ENDLESS = "INSERT INTO log SELECT max(n), 0, 0 FROM (WITH c(n) AS (SELECT 1 UNION ALL SELECT n FROM c) " \
    "SELECT n FROM c)"
TOO_LARGE = "INSERT INTO log VALUES(zeroblob(2000000000), 0, 0)"
# Each kind of request: the level that it needs, its path and its flags.
KINDS = [(3, "/v3/pipeline", ()), (3, "/v3/pipeline", ("atomic",)),
         (1, "/db/execute", ()), (1, "/db/execute", ("transaction",)),
         (1, "/db/request", ()), (1, "/db/request", ("transaction",)),
         (1, "/db/execute", ("queue", "wait", "results")), (3, "/db/transaction", ()),
         (4, "/db/script", ()), (4, "/db/script", ("bail",)), (4, "/db/script", ("atomic",))]
USERS = [user("*", "status", "ready"), user("root", "all"),
         user("writer", "limited") | {"tables": {"*": ["read", "insert", "update"], "log": ["delete"]},
                                      "max_rows": 5},
         user("reader", "limited") | {"tables": {"*": ["read"]}}]
# A budget's steps follow the speed that the node has measured at its start.
VARYING = re.compile(rb'"(sequence_number|transaction|query_duration_ms)":"?[\w.-]+|limit of \d+ steps')
CHANGE = re.compile(r"\b(INSERT|UPDATE|DELETE) ")
# A query reaches no log, and up to 0.7.0 only its first row decided these.
QUERY_TYPES = re.compile(rb'"types":\[[^]]*\]')


def bootstrap(node, absent, program):
    """Returns the level, at which the cluster stays because one member never returns."""
    node.program = absent.program = program
    node.start()
    eventually(lambda: node.client.status("store.level") == node.client.status("store.level_max"))
    level = node.client.status("store.level") or 1  # the first release reports none
    node.client.must(*SCHEMA)
    absent.start()
    assert absent.stop() == 0 and node.stop() == 0
    return level


def random_statement(sql, level):
    if sql.chance(0.08):
        return sql.control()
    if sql.chance(0.005):
        return ENDLESS if level >= 4 and sql.chance(0.5) else TOO_LARGE
    text, values = sql.statement(sql.pick(["execute", "execute", "request"]))
    return [text, values] if isinstance(values, dict) else [text, *values]


def pipeline_of(statements, is_atomic):
    def encode(each):
        text, *values = [each] if isinstance(each, str) else each
        if values and isinstance(values[0], dict):
            named = [{"name": name, "value": encoded(value)} for name, value in values[0].items()]
            return {"sql": text, "named_args": named}
        return statement(text, *values)

    request = (atomic if is_atomic else batch)(*["" for _ in statements])
    for step, each in zip(request["batch"]["steps"][is_atomic:], statements):
        step["stmt"] = encode(each)
    return {"requests": [request, {"type": "close"}]}


def random_requests(seed, level):
    sql = RandomSql(random.Random(seed))
    for _ in range(REQUESTS):
        _, path, flags = sql.pick([kind for kind in KINDS if kind[0] <= level])
        body = [random_statement(sql, level) for _ in range(sql.pick([1, 2, 3, 6]))]
        # An open transaction has no budget that would end it.
        if path in ("/db/transaction", "/v3/pipeline") and ENDLESS in body:
            continue
        name = sql.pick(["root", "root", "writer", "reader"]) if level >= 4 else "root"
        if name == "reader" and path != "/v3/pipeline":
            path, flags = "/db/query", ()  # its other requests no longer reach the log
        if path == "/db/script":
            body.append("DELETE FROM log WHERE 0")  # a script that only reads does not reach the log
        if path == "/v3/pipeline":
            path, flags, body = path, (), pipeline_of(body, is_atomic=bool(flags))
        else:
            flags += ("verbatim", "blob_array")  # how JSON shows a value belongs to no level
        yield target(path, flags), body, basic(name, "pw")


def responses(client, path, body, credentials):
    text = json.dumps(body, default=list)  # a BLOB is a list of bytes
    replies = [client.send("POST", path, text, credentials)]
    if path.startswith("/db/transaction") and b'"transaction":' in replies[0].body:
        transaction = f"/db/transaction/{replies[0].json['transaction']}"
        replies.append(client.send("POST", transaction + "/commit", headers=credentials))
        client.send("DELETE", transaction, headers=credentials)
    if path.startswith("/db/query") or (path.startswith("/db/request") and not CHANGE.search(text)):
        return [(reply.status, QUERY_TYPES.sub(b"", VARYING.sub(b"", reply.body))) for reply in replies]
    return [(reply.status, VARYING.sub(b"", reply.body)) for reply in replies]


def content(node):
    copy = node.home / "copy"
    copy.write_bytes(node.client.send("GET", "/db/backup", headers=basic("root", "pw")).body)
    with closing(sqlite3.connect(copy)) as database:
        database.text_factory = bytes
        schema = database.execute("SELECT name, type, sql FROM sqlite_schema").fetchall()
        return schema, [repr(database.execute(f'SELECT * FROM "{name.decode()}"').fetchall())
                        for name, kind, _ in schema if kind == b"table"]


def start_on(node, program, data):
    node.kill()
    shutil.rmtree(node.data)
    shutil.copytree(data, node.data)
    node.program = program
    node.start()


@pytest.mark.skipif(not EARLIER, reason="EARLIER_RQLITED names no program of an earlier release")
@pytest.mark.parametrize("first_program", [*OLDER, EARLIER])
def test_random_requests_have_results_and_effects_of_earlier_release(home, first_program):
    node = Node(home / "voter", "-node-id", "1", "-fk", "-write-queue-batch-size", "1")
    absent = Node(home / "absent", "-node-id", "2", "-fk", "-raft-non-voter", "-join", node.raft_address)
    try:
        level = bootstrap(node, absent, first_program)
        shutil.copytree(node.data, home / "empty")
        # Without snapshots, a start applies the whole log.
        node.flags += ("-raft-snap-int", "1h", "-raft-snap-wal-size", "0")
        if level >= 4:
            node.flags += ("-write-timeout", "50ms")
            (home / "users.json").write_text(json.dumps(USERS))
            node.flags += ("-auth", str(home / "users.json"))
        seed = new_seed()
        requests = list(random_requests(f"{seed}/{level}", level))
        print(f"seed {seed}, level {level}: {len(requests)} requests")

        start_on(node, EARLIER, home / "empty")
        expected = [responses(node.client, *request) for request in requests]
        node.kill()
        shutil.copytree(node.data, home / "logged")
        node.start()
        database = content(node)

        start_on(node, RQLITED, home / "empty")
        if first_program == EARLIER:
            for request, response in zip(requests, expected):
                assert responses(node.client, *request) == response, request
            assert content(node) == database
            assert node.client.status("store.level") == level

        # The earlier release's own entries, which now share transactions.
        start_on(node, RQLITED, home / "logged")
        assert content(node) == database
    finally:
        node.kill()
        absent.kill()
