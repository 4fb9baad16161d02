"""What docs/guides/readings.md does with readings, beside PostgreSQL with the same rows and indexes.

Usage: reports.py RQLITED [import] [queries] [export] [ingest] [--rows 100000] [--days 90] [--rounds 3]
                  [--ingest-rows 100000] [--flags=FLAGS] [--no-postgres]
The rows of 2,000 devices are spread over the last --days. Ten million of them need about 8 GB of disk.
All figures are seconds, and those of several rounds are from the round with the median CPU of the server.
Each ratio is the server's CPU to that of the peer. The shell is the `rqlite` beside RQLITED."""
import argparse
import csv
import itertools
import json
import math
import os
import re
import shlex
import shutil
import sys
import time
import urllib.request
from collections.abc import Callable, Iterable, Sequence
from contextlib import ExitStack
from functools import partial
from pathlib import Path

import reports_postgres
from bench import Cluster, free_port
from costs import HEADING, Client, Cost, family_cpu, measure, process_cpu, run_client, watch_memory
from postgres import Postgres
from reports_data import DEVICES, Reading, readings

ROOT = Path(__file__).resolve().parents[2]
EXAMPLE = ROOT / "examples/fleet"
PARTS = ("import", "queries", "export", "ingest")
EXPORT = "SELECT device, time, celsius FROM readings"
ROWS_PER_REQUEST = 500
ZONE = "Europe/Berlin"


def reports_of_the_guide(now: int) -> dict[str, str]:
    """By their comments. Their clock stands still, so that all runs have the same result."""
    guide = (ROOT / "docs/guides/readings.md").read_text()
    return {name: sql.replace("unixepoch()", str(now)).replace("'now'", f"{now}, 'unixepoch'")
            for name, sql in re.findall(r"^-- ([^\n]+)\n(.*?);$", guide, re.M | re.S)}


def show(name: str, cost: Cost, peer: Cost | None = None, remark: str = "") -> None:
    ratio = f"{cost.server_cpu / peer.server_cpu:8.3f}" if peer and peer.server_cpu else " " * 8
    print(f"  {name:36}{cost}{ratio}  {remark}".rstrip(), flush=True)


def median(costs: Iterable[Cost]) -> Cost:
    ordered = sorted(costs, key=lambda each: each.server_cpu)
    return ordered[len(ordered) // 2]


def check(is_right: bool, problem: str) -> None:
    if not is_right:
        sys.exit(problem)


def is_same_value(ours: str, theirs: str) -> bool:
    """Sums of floats depend on their order."""
    try:
        return ours == theirs or math.isclose(float(ours), float(theirs), rel_tol=1e-9)
    except ValueError:
        return False


def check_same_rows(name: str, ours: Path, theirs: Path) -> None:
    """Only our file has a header, and only if it has rows."""
    with ours.open() as our_file, theirs.open() as their_file:
        our_rows = itertools.islice(csv.reader(our_file), 1, None)
        for our, their in itertools.zip_longest(our_rows, csv.reader(their_file), fillvalue=[""]):
            check(len(our) == len(their) and all(map(is_same_value, our, their)),
                  f"{name}: the node has {our}, and PostgreSQL has {their}")


class Server:
    """A node, through HTTP and through the shell."""

    def __init__(self, cluster: Cluster, program: str) -> None:
        self.node = cluster.add(within=3600)
        self.pid: int = self.node.process.pid
        self.url = f"http://127.0.0.1:{self.node.port}"
        self._shell = [str(Path(program).with_name("rqlite")), "-p", str(self.node.port), "-t", "0"]

    def cpu(self) -> float:
        return process_cpu(self.pid)

    def post(self, path: str, body: bytes) -> None:
        with urllib.request.urlopen(self.url + path, body) as response:
            text = response.read()
        check(b'"error"' not in text, f"{path}: {text[:300]!r}")

    def shell(self, *commands: str) -> Client:
        return run_client([*self._shell, *commands])

    def save(self, sql: str, file: Path) -> Client:
        return self.shell(".mode csv", f".once {shlex.quote(str(file))}", sql)

    def download(self, sql: str, file: Path) -> Client:
        return run_client(["curl", "--fail", "-sS", "--noproxy", "*", "-G", f"{self.url}/db/query?fmt=csv",
                           "--data-urlencode", f"q={sql}"], file)

    def settle(self) -> None:
        """So that a measurement does not pay for the writes before it."""
        self.node.snapshot()
        while measure(lambda: time.sleep(0.2), self.cpu).server_cpu > 0.01:
            pass


class Peer:
    """PostgreSQL, through psql."""

    def __init__(self, postgres: Postgres) -> None:
        self._psql = [f"{postgres.programs}/psql", *postgres.address(), "-qX", "-v", "ON_ERROR_STOP=1"]
        self._pid = int(Path(postgres.directory, "data/postmaster.pid").read_text().split()[0])

    def cpu(self) -> float:
        return family_cpu(self._pid)

    def run(self, *commands: str, output: Path | None = None) -> Client:
        options = [word for each in commands for word in ("-c", each)]
        return run_client([*self._psql, "--csv", "--tuples-only", *options], output)

    def settle(self) -> None:
        self.run("VACUUM ANALYZE", "CHECKPOINT")


class Bench:
    def __init__(self, options: argparse.Namespace, cleanup: ExitStack) -> None:
        self.options = options
        self.now = int(time.time())
        flags = ["-time-zone", ZONE, *shlex.split(options.flags)]
        self.cluster = cleanup.enter_context(Cluster(options.rqlited, flags))
        self.folder = Path(self.cluster.folder).resolve()
        self.server = Server(self.cluster, options.rqlited)
        self.server.shell(f".read {shlex.quote(str(EXAMPLE / 'schema.sql'))}")
        self.peer: Peer | None = None
        if not options.no_postgres:
            postgres = Postgres(free_port())
            cleanup.callback(postgres.stop)
            self.peer = Peer(postgres)
            self.peer.run(reports_postgres.SCHEMA)

    def rounds(self, work: Callable[[], object], *servers: Server | Peer) -> Cost:
        return median(measure(work, *(each.cpu for each in servers)) for _ in range(self.options.rounds))

    def write_once(self, title: str, command: str, peer_command: str) -> None:
        print(title)
        theirs = None
        if self.peer:
            theirs = measure(partial(self.peer.run, peer_command), self.peer.cpu)
            self.peer.settle()
            show("PostgreSQL", theirs)
        show("shell", measure(partial(self.server.shell, command), self.server.cpu), theirs)
        self.server.settle()

    def load(self) -> None:
        """The part `import`, which all other parts need."""
        file, rows = self.folder / "readings.csv", self.options.rows
        with file.open("w") as output:
            writer = csv.writer(output, lineterminator="\n")
            writer.writerow(Reading._fields)
            writer.writerows(readings(rows, self.now - self.options.days * 86400, self.now))
        self.write_once(f"Import {rows:,} rows, {file.stat().st_size / 1e6:,.0f} MB",
                        f".import --null '' {shlex.quote(str(file))} readings",
                        f"\\copy readings({', '.join(Reading._fields)}) FROM '{file}' CSV HEADER")
        file.unlink()
        check(self.server.node.value("SELECT count(*) FROM readings") == rows, "the import has lost rows")
        self.write_once("Add the rollups", f".read {shlex.quote(str(EXAMPLE / 'rollups.sql'))}",
                        reports_postgres.ROLLUPS)

    def show_sizes(self) -> None:
        print("Disk space, with indexes")
        for table in "readings", "hours", "days":
            rows = self.server.node.value(f"SELECT count(*) FROM {table}")
            size = self.server.node.value("SELECT sum(pgsize) FROM dbstat WHERE aggregate = 1 AND name IN "
                                          f"(SELECT name FROM sqlite_schema WHERE tbl_name = '{table}')")
            print(f"  {table:10}{rows:12,} rows{size / 1e6:9.1f} MB{size / rows:6.0f} bytes a row")

    def queries(self) -> None:
        ours, theirs = self.folder / "ours.csv", self.folder / "theirs.csv"
        on_raw_rows = reports_postgres.reports(self.now)
        for name, sql in reports_of_the_guide(self.now).items():
            print(name)
            peer_cost = None
            if self.peer:
                peer_cost = self.rounds(partial(self.peer.run, on_raw_rows[name], output=theirs), self.peer)
                show("PostgreSQL, from the raw rows", peer_cost)
            request = partial(self.server.post, "/db/query", json.dumps([sql]).encode())
            show("HTTP", self.rounds(request, self.server), peer_cost)
            show("shell", self.rounds(partial(self.server.save, sql, ours), self.server), peer_cost)
            if self.peer:
                check_same_rows(name, ours, theirs)

    def export(self) -> None:
        print(f"Export {self.options.rows:,} rows as CSV")
        file, copy = self.folder / "export.csv", self.folder / "copy.sqlite"

        def timed(work: Callable[[], Client], *servers: Server | Peer) -> Cost:
            cost = self.rounds(work, *servers)
            with file.open("rb") as lines:
                check(sum(1 for _ in lines) == self.options.rows + 1, "the export has the wrong rows")
            file.unlink()
            return cost

        def through(name: str, work: Callable[[], Client], *servers: Server) -> None:
            growths = [watch_memory(each.pid) for each in servers]
            cost = timed(work, *servers)
            assert cost.client
            show(name, cost, remark=f"{cost.wall / plain.wall:.2f} of sqlite3's time; the client has "
                                    f"{cost.client.peak_mb:.0f} MB at most, the nodes grow by "
                                    f"{' and '.join(f'{each():z.0f}' for each in growths)} MB")

        self.server.shell(f".backup {shlex.quote(str(copy))}")
        plain = timed(partial(run_client, ["sqlite3", "-csv", "-header", str(copy), EXPORT], file))
        copy.unlink()
        show("sqlite3 -csv", plain)
        if self.peer:
            work = partial(self.peer.run, f"COPY ({EXPORT}) TO STDOUT CSV HEADER", output=file)
            show("PostgreSQL", timed(work, self.peer))
        # It leaves again, so that the part `ingest` has one node.
        follower = Server(self.cluster, self.options.rqlited)
        follower.settle()
        for name, servers in ("leader", [self.server]), ("follower", [follower, self.server]):
            through(f"HTTP, {name}", partial(servers[0].download, EXPORT, file), *servers)
            through(f"shell, {name}", partial(servers[0].save, EXPORT, file), *servers)
        self.server.shell(f".remove {follower.node.raft_address}")
        follower.node.kill()

    def ingest(self) -> None:
        """Rounds with and without the trigger alternate on one table, so the rollups are wrong afterwards."""
        rows = self.options.ingest_rows
        seconds = max(rows * 60 // DEVICES, 1)  # each device measures once a minute
        trigger = self.server.node.value("SELECT sql FROM sqlite_schema WHERE name = 'roll_up'")
        ours: dict[bool, list[Cost]] = {True: [], False: []}
        theirs: dict[bool, list[Cost]] = {True: [], False: []}
        for number in range(2 * self.options.rounds):
            has_rollups, start = number % 2 == 0, self.now + number * seconds
            batches = list(itertools.batched(readings(rows, start, start + seconds), ROWS_PER_REQUEST))
            ours[has_rollups].append(self.queue(batches))
            self.server.shell("DROP TRIGGER roll_up" if has_rollups else trigger)
            if self.peer:
                theirs[has_rollups].append(self.insert(self.peer, batches))
                self.peer.run("DROP TRIGGER roll_up ON readings" if has_rollups else reports_postgres.TRIGGER)
        stored = self.server.node.value("SELECT count(*) FROM readings") - self.options.rows
        check(stored == 2 * self.options.rounds * rows, f"the node has stored {stored} queued rows")

        def show_both(name: str, costs: dict[bool, list[Cost]], peer: dict[bool, list[Cost]] | None) -> None:
            without, with_them = median(costs[False]), median(costs[True])
            show(f"{name}, without rollups", without, median(peer[False]) if peer else None)
            show(f"{name}, with rollups", with_them, median(peer[True]) if peer else None,
                 f"{with_them.server_cpu / without.server_cpu:.2f} of the CPU without them")

        print(f"Ingest {rows:,} rows, {ROWS_PER_REQUEST} in each request")
        if self.peer:
            show_both("PostgreSQL", theirs, None)
        show_both("HTTP", ours, theirs if self.peer else None)

    def queue(self, batches: Sequence[Sequence[Reading]]) -> Cost:
        bodies = [json.dumps([each._asdict() for each in batch]).encode() for batch in batches]

        def send() -> None:
            for body in bodies:
                self.server.post("/db/rows/readings", body)
            self.server.post("/db/execute?queue&wait&timeout=1h", b"[]")

        self.server.settle()
        return measure(send, self.server.cpu)

    def insert(self, peer: Peer, batches: Sequence[Sequence[Reading]]) -> Cost:
        """Like the queue, PostgreSQL responds before the rows are durable, and drops repeats."""
        file = self.folder / "inserts.sql"
        with file.open("w") as script:
            for batch in batches:
                values = ",".join(str((*each[:-1], bool(each.bad_clock))) for each in batch)
                script.write(f"INSERT INTO readings({', '.join(Reading._fields)}) "
                             f"VALUES {values.replace('None', 'NULL')} ON CONFLICT DO NOTHING;\n")
        peer.settle()
        return measure(partial(peer.run, "SET synchronous_commit = off", f"\\i '{file}'"), peer.cpu)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("rqlited")
    parser.add_argument("parts", nargs="*", choices=PARTS, help="default: all. The import always runs")
    parser.add_argument("--rows", type=int, default=100_000)
    parser.add_argument("--days", type=int, default=90)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--ingest-rows", type=int, default=100_000, help="of each round of the part `ingest`")
    parser.add_argument("--flags", default="", help="further flags of the nodes")
    parser.add_argument("--no-postgres", action="store_true", help="measure only the node")
    options = parser.parse_intermixed_args()
    parts = options.parts or PARTS
    check("export" not in parts or bool(shutil.which("sqlite3")), "the part `export` needs sqlite3")
    os.environ["PGTZ"] = ZONE
    print(f"{'':38}{HEADING}{'ratio':>8}")
    with ExitStack() as cleanup:
        bench = Bench(options, cleanup)
        bench.load()
        if "import" in parts:
            bench.show_sizes()
        for name, run in ("queries", bench.queries), ("export", bench.export), ("ingest", bench.ingest):
            if name in parts:
                run()


if __name__ == "__main__":
    main()
