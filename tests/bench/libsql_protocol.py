"""One read and one insert through libSQL's protocol, as a ratio to the same through /db/, on 64 connections.

Usage: libsql_protocol.py RQLITED [--against RQLITED] [--seconds 1] [--rounds 9]
--against takes an absolute path. Each figure is the median of its rounds."""
import argparse
import statistics

from bench import INSERT, POINT, Cluster, create_tables, wrk

PIPELINE = """wrk.method = "POST"
wrk.headers["Content-Type"] = "application/json"
local n = 0
function request()
  n = n + 1
  return wrk.format(nil, "/v2/pipeline", nil,
    '{"requests":[{"type":"execute","stmt":{"sql":"%s","args":[%s]}},{"type":"close"}]}')
end
"""
INTEGER = """{"type":"integer","value":"' .. (n % 1000 + 1) .. '"}"""
TEXT = """{"type":"text","value":"value-' .. n .. '"}"""
PAIRS = {
    "read": (PIPELINE % ("SELECT * FROM p WHERE id=?", INTEGER), POINT % "weak"),
    "insert": (PIPELINE % ("INSERT INTO t(a,b) VALUES(?,?)", f"{INTEGER},{TEXT}"), INSERT % "/db/execute"),
}


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("rqlited")
    parser.add_argument("--against")
    parser.add_argument("--seconds", type=int, default=1)
    parser.add_argument("--rounds", type=int, default=9)
    args = parser.parse_args()
    for binary in filter(None, [args.rqlited, args.against]):
        with Cluster(binary) as cluster:
            node = cluster.add()
            create_tables(node)
            for name, scripts in PAIRS.items():
                rounds = [[wrk(node.port, script, 64, args.seconds) for script in scripts]
                          for _ in range(args.rounds)]
                ratio = statistics.median(libsql["rate"] / own["rate"] for libsql, own in rounds)
                print(f"{name:6} {ratio:.2f} of the own API: {binary}", flush=True)
            assert node.count() >= sum(each["total"] for pair in rounds for each in pair)


if __name__ == "__main__":
    main()
