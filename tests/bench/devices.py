"""The view of examples/fleet, as a ratio to the same view with a constant for current_user().

Usage: devices.py RQLITED [--rows 1000000] [--rounds 9]
Each figure is the median of its rounds."""
import argparse
import base64
import http.client
import itertools
import json
import statistics
import time
from pathlib import Path

from bench import Cluster

NAMES = {"function": "current_user()", "constant": "'sensor'"}
SCHEMA = (Path(__file__).resolve().parents[2] / "examples/fleet/schema.sql").read_text()
USERS = [{"username": "*", "perms": ["ready"]}, {"username": "root", "password": "pw", "perms": ["all"]},
         {"username": "sensor", "password": "pw", "perms": ["limited"],
          "tables": dict.fromkeys(NAMES, ["read", "insert"])}]
ROWS_PER_REQUEST = 100
READS = 200


def schema_of(view, name):
    """The example's schema under other names, so that both variants fit into one database."""
    renamed = SCHEMA.replace("my_readings", view).replace("reading", f"{view}_reading")
    renamed = renamed.replace("drop_repeat", f"{view}_drop_repeat")
    return renamed.replace("current_user()", name)


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("rqlited")
    parser.add_argument("--rows", type=int, default=1_000_000)
    parser.add_argument("--rounds", type=int, default=9)
    args = parser.parse_args()
    flags = []
    with Cluster(args.rqlited, flags) as cluster:
        users = Path(cluster.folder, "users.json")
        users.write_text(json.dumps(USERS))
        flags += ["-auth", str(users)]
        connection = http.client.HTTPConnection("127.0.0.1", cluster.add().port)

        def post(path, body, user="sensor"):
            login = base64.b64encode(f"{user}:pw".encode()).decode()
            connection.request("POST", path, body, {"Authorization": f"Basic {login}"})
            text = connection.getresponse().read().decode()
            assert "results" in text and "error" not in text, text
            return json.loads(text)

        def timed(requests):
            began = time.perf_counter()
            for each in requests:
                post(*each)
            return time.perf_counter() - began

        def report(what, rounds, count):
            ratio = statistics.median(each["function"] / each["constant"] for each in rounds)
            rate = count / statistics.median(each["function"] for each in rounds)
            print(f"{what}: {rate:,.0f} per second, in {ratio:.2f} of the time with a constant")

        post("/db/execute", json.dumps([schema_of(*each) for each in NAMES.items()]), "root")
        seconds = itertools.count()
        requests = -(-args.rows // args.rounds // ROWS_PER_REQUEST)
        rounds = []
        for _ in range(args.rounds):
            bodies = [json.dumps([{"time": next(seconds), "celsius": 21.5} for _ in range(ROWS_PER_REQUEST)])
                      for _ in range(requests)]
            rounds.append({view: timed([*((f"/db/rows/{view}", each) for each in bodies),
                                        ("/db/execute?queue&wait", "[]")]) for view in NAMES})
        report("queued rows", rounds, requests * ROWS_PER_REQUEST)

        hour = "SELECT count(*), avg(celsius) FROM {} WHERE time >= 500 AND time < 4100"
        assert post("/db/query", json.dumps([hour.format("function")]))["results"][0]["values"][0][0] == 3600
        plan = post("/db/query", json.dumps(["EXPLAIN QUERY PLAN " + hour.format("function")]))
        print(*(row[-1] for row in plan["results"][0]["values"]))
        report("reads of one hour", [{view: timed([("/db/query", json.dumps([hour.format(view)]))] * READS)
                                      for view in NAMES} for _ in range(args.rounds)], READS)


if __name__ == "__main__":
    main()
