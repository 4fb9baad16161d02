"""Any value in a column of any type comes back as the same value or the same instant."""

import base64
import json
import math
import random
import struct
from datetime import UTC, datetime, timedelta

import pytest

TYPES = ["", "TEXT", "VARCHAR(9)", "JSON", "BLOB", "INTEGER", "REAL", "NUMERIC", "BOOLEAN", "DATE",
         "DATETIME", "TIMESTAMP"]
TIMES = ("DATE", "DATETIME", "TIMESTAMP")
EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
ODD = ["NULL", "9e999", "-9e999", "0", "1", "-1", "2", "20261231", "''", "x''", "'31.12.2026'", "'unknown'",
       "'2026-02-30'", "'2026-12-31 23:59:59+24:00'", "9223372036854775807", "-9223372036854775807 - 1"]
ROWS = "SELECT * FROM t ORDER BY rowid"


def literal(chance):
    moment = EPOCH + timedelta(seconds=chance.randrange(4 * 10**9), microseconds=chance.randrange(10**6))
    real, = struct.unpack("d", chance.randbytes(8))
    text = "".join(chance.choices("a'\"\\<\n é😀1", k=chance.randrange(6)))
    return chance.choice([
        str(chance.randrange(10 ** chance.randrange(1, 19))), str(-chance.randrange(10**10)),
        str(int(moment.timestamp() * chance.choice([1, 10**3, 10**6, 10**9]))),
        repr(real) if math.isfinite(real) else "0.5", f"x'{chance.randbytes(chance.randrange(5)).hex()}'",
        "'" + text.replace("'", "''") + "'", f"'{moment.isoformat(chance.choice(' T'))}'",
        f"'{moment.date()}'"])


def stored(client):
    """The rows as SQLite has them."""
    values = client.query([ROWS], "verbatim", "blob_array").results[0]["values"]
    return [[bytes(each) if isinstance(each, list) else each for each in row] for row in values]


def instant(text):
    moment = datetime.fromisoformat(text)
    return moment if moment.tzinfo else moment.replace(tzinfo=UTC)


def stands_for(shown, value, declared):
    if isinstance(value, bytes):
        return shown.encode() in (value, base64.b64encode(value))
    if isinstance(value, float):
        return float(shown) == value
    if shown == value or declared not in TIMES:
        return shown == value
    if isinstance(value, str):
        return instant(shown) == instant(value)
    return instant(shown) - EPOCH == timedelta(milliseconds=value if abs(value) > 10**12 else 1000 * value)


def of_libsql(cell):
    if cell["type"] == "blob":
        return base64.b64decode(cell["base64"] + "==")
    convert = {"null": lambda _: None, "integer": int, "float": float, "text": str}[cell["type"]]
    return convert(cell.get("value"))


@pytest.mark.parametrize("seed", range(3))
def test_values_survive_every_route_and_a_dump(trio, seed):
    leader, follower = (node.client for node in trio[:2])
    chance = random.Random(seed)
    leader.must("DROP TABLE t",
                f"CREATE TABLE t({', '.join(f'c{i} {kind}' for i, kind in enumerate(TYPES))})",
                *(f"INSERT INTO t VALUES({', '.join([each] * len(TYPES))})"
                  for each in ODD + [literal(chance) for _ in range(150)]))
    expected = stored(leader)
    returning = "UPDATE t SET c0 = c0 RETURNING *"
    for client in leader, follower:
        replies = [client.query([ROWS]), client.query([ROWS], level="strong"), client.request([ROWS]),
                   client.execute([returning]), client.execute([returning], "queue", "wait", "results"),
                   client.send("POST", "/db/script", [ROWS]), client.send("POST", "/db/dry-run", [returning]),
                   client.send("POST", "/db/transaction?read_only", [ROWS])]
        objects = client.query([ROWS], "associative").results[0]["rows"]
        tables = [reply.results[0]["values"] for reply in replies]
        for table in *tables, [[row[f"c{i}"] for i in range(len(TYPES))] for row in objects]:
            for row, original in zip(table, expected, strict=True):
                assert all(map(stands_for, row, original, TYPES)), (row, original)
        pipeline = {"requests": [{"type": "execute", "stmt": {"sql": ROWS}}, {"type": "close"}]}
        result = json.loads(client.send("POST", "/v2/pipeline", pipeline).text)["results"][0]
        assert [list(map(of_libsql, row)) for row in result["response"]["result"]["rows"]] == expected
    dump = leader.send("GET", "/db/backup?fmt=sql").body
    leader.must("DROP TABLE t")
    assert "error" not in leader.send("POST", "/db/load", dump).text
    assert repr(stored(leader)) == repr(expected)
