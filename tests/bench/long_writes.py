"""How soon slow writes end at a timeout or a cancel, and what a long write costs.

Usage: long_writes.py RQLITED [stops] [cost --against RQLITED]
`cost` compares the CPU time with that of another server."""
import argparse
import json
import statistics
import time
import urllib.error
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from bench import Cluster, Node


def numbers(count: int) -> str:
    return f"(WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT {count}) SELECT i FROM n)"


MANY = numbers(100_000)
SCHEMA = [
    "CREATE TABLE t(v)",
    f"CREATE TABLE files AS SELECT zeroblob(2000000) AS content, i AS name FROM {numbers(50)}",
    "CREATE TABLE texts AS SELECT i, replace(printf('%.2000c', 'x'), 'x', ' w' || i) AS v "
    f"FROM {numbers(500)}",
    "CREATE TABLE documents AS SELECT (SELECT json_group_array(json_object('k', i)) "
    f"FROM {numbers(20000)}) AS v FROM {numbers(10)}",
    f"CREATE TABLE points AS SELECT randomblob(6144) AS v FROM {numbers(1000)}",
    "CREATE TABLE keyed(k PRIMARY KEY, a, b) WITHOUT ROWID", "CREATE INDEX keyed_a ON keyed(a)",
    "CREATE VIRTUAL TABLE words USING fts5(v)", "CREATE VIRTUAL TABLE grams USING fts5(v, tokenize=trigram)",
    "CREATE VIRTUAL TABLE boxes USING rtree(id, x0, x1, y0, y1)",
    "CREATE TABLE parents(id INTEGER PRIMARY KEY)",
    "CREATE TABLE children(parent REFERENCES parents ON DELETE CASCADE)",
    f"INSERT INTO parents SELECT i FROM {MANY}", f"INSERT INTO children SELECT i FROM {MANY}",
    "CREATE TABLE audited(v)",
    "CREATE TRIGGER audit AFTER INSERT ON audited BEGIN INSERT INTO t SELECT count(*) FROM children; END"]
SLOW_WRITES = {
    "columns behind blobs": f"INSERT INTO t SELECT (SELECT rowid FROM files WHERE name + 0 = -i) FROM {MANY}",
    "large rows": f"REPLACE INTO t(rowid, v) SELECT i % 50, content FROM {MANY}, files",
    "sorting": f"INSERT INTO t SELECT hex(randomblob(16)) AS k FROM {MANY}, {numbers(1000)} ORDER BY k",
    "grouping": f"INSERT INTO t SELECT count(DISTINCT random()) FROM {MANY}, {numbers(1000)}",
    "JSON": f"INSERT INTO t SELECT sum(value ->> 'k') FROM {MANY}, documents, json_each(documents.v)",
    "JSON edits": f"INSERT INTO t SELECT length(json_set(v, '$[0].k', i)) FROM {MANY}, documents",
    "LIKE": f"INSERT INTO t SELECT count(*) FROM {MANY} AS n, texts WHERE v LIKE '%' || n.i || 'z%'",
    "random keys": f"INSERT INTO keyed SELECT randomblob(16), random(), 0 FROM {MANY}, {numbers(1000)}",
    "full-text index": f"INSERT INTO words SELECT v FROM {MANY}, texts",
    "trigram index": f"INSERT INTO grams SELECT v FROM {MANY}, texts",
    "R-tree": "INSERT INTO boxes SELECT NULL, x, x + 1, y, y + 1 "
              f"FROM (SELECT a.i * 37 % 1009 AS x, b.i AS y FROM {MANY} AS a, {numbers(1000)} AS b)",
    "cascades": "DELETE FROM parents",
    "triggers": f"INSERT INTO audited SELECT 1 FROM {MANY}, texts",
    "vectors": "INSERT INTO t SELECT min(vector_distance_cos(a.v, b.v)) "
               f"FROM {MANY}, points AS a, points AS b"}


def request(node: Node, path: str, body: bytes | None = None) -> dict:
    with urllib.request.urlopen(f"http://127.0.0.1:{node.port}{path}", body) as response:
        return json.loads(response.read() or "{}")


def seconds_to_cancel(node: Node, sql: str) -> float:
    """From when the write is sent. It is cancelled as soon as that is possible."""
    began = time.monotonic()
    with ThreadPoolExecutor(1) as pool:
        reply = pool.submit(node.execute, [sql])
        while not reply.done():
            try:
                if (write := request(node, "/activity").get("applying", {})).get("long"):
                    request(node, f"/activity?stop={write['request']}", b"")
            except urllib.error.HTTPError:
                pass
            time.sleep(0.01)
        assert "cancelled" in str(reply.result()), reply.result()
    return time.monotonic() - began


def stops(program: str) -> None:
    with Cluster(program, ["-fk"]) as cluster:
        node = cluster.add()
        assert "error" not in str(node.execute(SCHEMA))
        node.snapshot()
        for name, sql in SLOW_WRITES.items():
            cancelled = seconds_to_cancel(node, sql)
            began = time.monotonic()
            # The comment makes it new SQL, which gets a first attempt.
            reply = node.execute([sql + " -- again"], "?db_timeout=1s")
            assert "execute timeout" in str(reply), reply
            print(f"{name:22} ends {time.monotonic() - began - 1:.2f} s after its timeout, "
                  f"and can be cancelled within {cancelled:.2f} s", flush=True)


def cpu_seconds(node: Node, sql: str) -> float:
    def used() -> int:
        return sum(int(path.read_text().split()[0])
                   for path in Path(f"/proc/{node.process.pid}/task").glob("*/schedstat"))

    before = used()
    assert "error" not in str(node.execute([sql]))
    return (used() - before) / 1e9


def cost(program: str, other: str) -> None:
    with Cluster(program) as ours, Cluster(other) as theirs:
        nodes = ours.add(), theirs.add()
        for node in nodes:
            node.execute(["CREATE TABLE t(v)", "CREATE TABLE events AS SELECT json_object('note', "
                          f"printf('%.100c', 'x'), 'amount', i) AS body FROM {numbers(10_000)}"])

        def rollup(times: int) -> str:
            return f"INSERT INTO t SELECT total(body ->> 'amount') FROM {numbers(times)} CROSS JOIN events"

        once = min(cpu_seconds(nodes[1], rollup(20)) for _ in range(3)) / 20
        for seconds, rounds in (0.01, 41), (0.1, 15), (0.5, 9), (2, 5), (10, 3):
            sql = rollup(max(1, round(seconds / once)))
            first, *later = [[cpu_seconds(node, sql) for node in nodes] for _ in range(1 + rounds)]
            # A comment makes it new SQL again.
            firsts = [first, *([cpu_seconds(node, f"{sql} -- {n}") for node in nodes]
                               for n in range(rounds // 2))]
            print(f"{statistics.median(each[1] for each in later):6.2f} s: "
                  f"{statistics.median(a / b for a, b in later):.2f} times the CPU when repeated; "
                  f"the first run {statistics.median(a - b for a, b in firsts):+.3f} s", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser()
    parser.add_argument("rqlited")
    parser.add_argument("parts", nargs="*", default=["stops"])
    parser.add_argument("--against")
    args = parser.parse_args()
    if "stops" in args.parts:
        stops(args.rqlited)
    if "cost" in args.parts:
        if not args.against:
            parser.error("cost needs --against")
        cost(args.rqlited, args.against)


if __name__ == "__main__":
    main()
