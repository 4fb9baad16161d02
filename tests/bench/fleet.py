"""The files of examples/fleet on three nodes: many devices with tokens and one entry in the credentials file,
as a ratio to fewer devices with an entry each.

Usage: fleet.py RQLITED [--devices 100000] [--entries 10000] [--seconds 10] [--rounds 5]
Each request is one reading of the next device, and each device keeps to one node. A rate counts the stored
rows, and includes draining the queues. Each figure is the median of its rounds. Needs wrk."""
import argparse
import base64
import json
import random
import statistics
import subprocess
import time
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from pathlib import Path

from cryptography.hazmat.primitives.serialization import load_pem_private_key

from bench import Cluster, wrk

EXAMPLE = Path(__file__).resolve().parents[2] / "examples/fleet"
OWNER = {"Authorization": "Basic " + base64.b64encode(b"owner:pw").decode()}
CONNECTIONS_PER_NODE = 32
# A reading's temperature is the number of its device, so any row shows whether it has the right name.
SCRIPT = """local heads, numbers = {}, {}
for line in io.lines("%(tokens)s") do
  local number, token = line:match("(%%d+) (.+)")
  numbers[#numbers + 1] = number
  heads[#heads + 1] = "POST /db/rows/my_readings HTTP/1.1\\r\\nHost: x\\r\\nAuthorization: Bearer " .. token
end
local n = %(sent)d
function request()
  n = n + 1
  local i = n %% #heads + 1
  local body = '{"time":%(run)d,"id":' .. n .. ',"celsius":' .. numbers[i] .. '}'
  return heads[i] .. "\\r\\nContent-Length: " .. #body .. "\\r\\n\\r\\n" .. body
end
"""


def encoded(content):
    return base64.urlsafe_b64encode(content).rstrip(b"=")


def token_of(key, name):
    """As `rqlited token issue` writes it, without a process for each."""
    claims = {"sub": name, "iat": int(time.time()), "exp": int(time.time()) + 86400}
    text = b".".join(encoded(json.dumps(each).encode()) for each in ({"alg": "EdDSA", "typ": "JWT"}, claims))
    return (text + b"." + encoded(key.sign(text))).decode()


class Fleet:
    def __init__(self, cleanup, rqlited, devices, has_entries):
        self.name = f"{devices:,} devices with {'an entry each' if has_entries else 'one entry'}"
        self.devices, self.runs, self.rates = devices, 0, []
        flags = ["-config", str(EXAMPLE / "rqlited.conf"), "-jobs", str(EXAMPLE / "jobs.json")]
        cluster = cleanup.enter_context(Cluster(rqlited, flags))
        folder = Path(cluster.folder).resolve()
        flags += ["-auth", str(folder / "users.json"), "-auth-jwt-key-file", str(folder / "public.pem")]
        self.write_users(folder, has_entries)
        self.tokens = self.write_tokens(folder, rqlited)
        self.nodes = [cluster.add() for _ in self.tokens]
        self.sent = [0] * len(self.nodes)
        self.post(self.nodes[0], "/db/execute", [(EXAMPLE / "schema.sql").read_text()])

    def write_users(self, folder, has_entries):
        owner, node, anybody, devices = json.loads((EXAMPLE / "users.json").read_text())
        entries = [devices]
        if has_entries:
            del devices["usernames"]
            entries = [devices | {"username": f"sensor-{number}"} for number in range(self.devices)]
        password = {"password": "pw"}
        (folder / "users.json").write_text(json.dumps([owner | password, node | password, anybody, *entries]))

    def write_tokens(self, folder, rqlited):
        """Returns a file for each node."""
        private = folder / "private.pem"
        public = subprocess.check_output([rqlited, "token", "keygen", "-key", private])
        (folder / "public.pem").write_bytes(public)
        key = load_pem_private_key(private.read_bytes(), None)
        numbers = random.Random(1).sample(range(self.devices), self.devices)
        files = [folder / f"tokens{node}" for node in range(3)]
        for node, file in enumerate(files):
            file.write_text("".join(f"{n} {token_of(key, f'sensor-{n}')}\n" for n in numbers[node::3]))
        return files

    def post(self, node, path, statements):
        body = json.dumps(statements).encode()
        request = urllib.request.Request(f"http://127.0.0.1:{node.port}{path}", body, OWNER)
        text = urllib.request.urlopen(request, timeout=600).read().decode()
        assert '"error"' not in text, text
        return json.loads(text)["results"]

    def value(self, sql):
        return self.post(self.nodes[0], "/db/query?level=linearizable", [sql])[0]["values"][0][0]

    def run(self, seconds):
        """Returns the rows stored per second."""
        def load(number):
            script = SCRIPT % {"tokens": self.tokens[number], "sent": self.sent[number], "run": self.runs}
            accepted = wrk(self.nodes[number].port, script, CONNECTIONS_PER_NODE, seconds)["total"]
            self.post(self.nodes[number], "/db/execute?queue&wait&timeout=300s", [])
            self.sent[number] += accepted
            return accepted

        self.runs += 1
        before = self.value("SELECT count(*) FROM readings")
        began = time.perf_counter()
        with ThreadPoolExecutor(len(self.nodes)) as pool:
            accepted = sum(pool.map(load, range(len(self.nodes))))
        took = time.perf_counter() - began
        stored = self.value("SELECT count(*) FROM readings") - before
        assert stored >= accepted, f"{self.name}: {accepted} rows were accepted, and {stored} stored"
        return stored / took

    def warm_up(self, seconds):
        """Until each device has sent, so that its node has verified its token."""
        first = self.run(seconds)
        while self.value("SELECT count(DISTINCT device) FROM readings") < self.devices:
            assert min(self.sent) < self.devices + 1000, f"{self.name}: some have no row"
            self.run(seconds)
        print(f"{self.name}: {first:,.0f} rows per second in the first {seconds} s", flush=True)

    def check_names(self):
        wrong = self.value("SELECT count(*) FROM readings WHERE device <> 'sensor-' || CAST(celsius AS INT)")
        assert wrong == 0, f"{self.name}: {wrong} rows name another device"
        return self.value("SELECT count(*) FROM readings")


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("rqlited")
    parser.add_argument("--devices", type=int, default=100_000)
    parser.add_argument("--entries", type=int, default=10_000)
    parser.add_argument("--seconds", type=int, default=10)
    parser.add_argument("--rounds", type=int, default=5)
    args = parser.parse_args()
    with ExitStack() as cleanup:
        # The second fleet separates the cost of the one entry from that of a wider index and more tokens.
        fleets = [Fleet(cleanup, args.rqlited, *each)
                  for each in ((args.entries, True), (args.entries, False), (args.devices, False))]
        for fleet in fleets:
            fleet.warm_up(args.seconds)
        for _ in range(args.rounds):
            for fleet in fleets:
                fleet.rates.append(fleet.run(args.seconds))
        for fleet in fleets:
            ratio = statistics.median(own / first for own, first in zip(fleet.rates, fleets[0].rates))
            print(f"{fleet.name}: {statistics.median(fleet.rates):,.0f} rows per second, {ratio:.2f} of the "
                  f"first; all {fleet.check_names():,} rows name their sender")


if __name__ == "__main__":
    main()
