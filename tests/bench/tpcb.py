"""pgbench's default transaction, statement by statement: seven round trips here and on PostgreSQL.

Usage: tpcb.py RQLITED [--against RQLITED] [--seconds 2] [--rounds 7]
With --against, which takes an absolute path, that server alternates with the other two. Each figure is the
median of its rounds."""
import argparse
import contextlib
import functools
import statistics

from bench import Cluster, free_port, wrk
from postgres import Postgres

SCALE = 10
TABLES = {"accounts": 100_000 * SCALE, "tellers": 10 * SCALE, "branches": SCALE}
# wrk has one Lua state for each thread, so each client is a thread.
CLIENT = f"local scale = {SCALE}" + """
local threads, step, path, bodies = 0, 0
function setup(thread) threads = threads + 1; thread:set("id", threads) end
function init() math.randomseed(os.time() * 100 + id) end
function request()
  if step == 6 then return wrk.format("POST", path .. "/commit", nil, "[]") end
  if step > 0 then return wrk.format("POST", path, nil, bodies[step]) end
  local account, teller, branch = math.random(100000 * scale), math.random(10 * scale), math.random(scale)
  local delta = math.random(-5000, 5000)
  local update = '[["UPDATE %s SET balance = balance + ? WHERE id = ?",%d,%d]]'
  bodies = {
    update:format("accounts", delta, account),
    ('[["SELECT balance FROM accounts WHERE id = ?",%d]]'):format(account),
    update:format("tellers", delta, teller),
    update:format("branches", delta, branch),
    ('[["INSERT INTO t VALUES(?,?,?,?,CURRENT_TIMESTAMP)",%d,%d,%d,%d]]'):format(
      teller, branch, account, delta)}
  return wrk.format("POST", "/db/transaction", nil, "[]")
end
function response(status, headers, body)
  -- Two clients seldom pick the same account. Then one commit has a conflict, and does not count.
  assert(status == 200 or (status == 409 and step == 6), body)
  if step == 0 then path = "/db/transaction/" .. body:match('"transaction":"([^"]+)"') end
  step = (step + 1) % 7
end
"""


def create_tables(node):
    node.execute(["CREATE TABLE t(teller INT, branch INT, account INT, delta INT, at TEXT)"])
    for table, rows in TABLES.items():
        node.execute([f"CREATE TABLE {table}(id INTEGER PRIMARY KEY, branch INT, balance INT, filler TEXT)",
                      f"WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT {rows}) "
                      f"INSERT INTO {table} SELECT i, 1, 0, printf('%84s', '') FROM n"])
    node.snapshot()


def commits_per_second(node, clients, seconds):
    before = node.count()
    wrk(node.port, CLIENT, clients, seconds, threads=clients, script_checks_status=True)
    differences = (f"(SELECT sum(balance) FROM {table}) != sum(delta)" for table in TABLES)
    assert node.value(f"SELECT {' OR '.join(differences)} FROM t") == 0
    return (node.count() - before) / seconds


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("rqlited")
    parser.add_argument("--against")
    parser.add_argument("--seconds", type=int, default=2)
    parser.add_argument("--rounds", type=int, default=7)
    args = parser.parse_args()
    with contextlib.ExitStack() as at_end:
        servers = {}
        for binary in filter(None, [args.rqlited, args.against]):
            # wrk leaves its last transactions open.
            node = at_end.enter_context(Cluster(binary, ["-transaction-idle", "1s"])).add()
            create_tables(node)
            servers[binary] = functools.partial(commits_per_second, node)
        peer = Postgres(free_port())
        at_end.callback(peer.stop)
        peer.run("pgbench", *peer.address(), "-i", "-s", str(SCALE), "postgres")
        servers["PostgreSQL"] = peer.pgbench
        for clients in 1, 16:
            rounds = [{name: measure(clients, args.seconds) for name, measure in servers.items()}
                      for _ in range(args.rounds)]
            for name in servers:
                rate = statistics.median(each[name] for each in rounds)
                ratio = statistics.median(each[name] / each["PostgreSQL"] for each in rounds)
                print(f"{clients:2} clients {rate:6.0f}/s, {ratio:.2f} of PostgreSQL: {name}", flush=True)


if __name__ == "__main__":
    main()
