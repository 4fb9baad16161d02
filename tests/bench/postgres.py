"""PostgreSQL from Debian, to compare with: the same rows, and a commit that is as durable."""
import glob
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time

TABLES = """CREATE TABLE t(id BIGSERIAL PRIMARY KEY, a BIGINT, b TEXT);
CREATE TABLE p(id BIGSERIAL PRIMARY KEY, name TEXT, v DOUBLE PRECISION);
CREATE TABLE scan(id BIGSERIAL PRIMARY KEY, name TEXT, v DOUBLE PRECISION);
INSERT INTO p(name, v) SELECT 'name-' || i, i / 7.0 FROM generate_series(0, 999) i;
INSERT INTO scan(name, v) SELECT 'name-' || i, i / 7.0 FROM generate_series(0, 9999) i;
ANALYZE;
"""
INSERT = "\\set n random(1, 1000000000)\nINSERT INTO t(a, b) VALUES(:n, 'value-' || :n);\n"
BULK = f"INSERT INTO t(a, b) VALUES {','.join(f'({i},$${i}$$)' for i in range(1000))};\n"
POINT = "\\set n random(1, 1000)\nSELECT * FROM p WHERE id = :n;\n"
SCAN = "SELECT * FROM scan;\n"

# name: (script, rows in a request, settings). PostgreSQL's name for a write that is acknowledged
# before it is durable is synchronous_commit=off.
WORKLOADS = {
    "queued": (INSERT, 1, "-c synchronous_commit=off"),
    "durable, 1 connection": (INSERT, 1, ""),
    "durable, 64 connections": (INSERT, 1, ""),
    "bulk of 1000, transaction": (BULK, 1000, ""),
    "read none": (POINT, 0, ""),
    "read weak": (POINT, 0, ""),
    "scan of 10000 rows": (SCAN, 0, ""),
}


class Postgres:
    def __init__(self, port):
        """Starts a server of its own, with Debian's defaults, in the working directory."""
        found = sorted(glob.glob("/usr/lib/postgresql/*/bin"))
        if not found:
            sys.exit("there is no PostgreSQL here: scripts/setup bench installs it")
        self.programs = found[-1]
        self.port = port
        self.directory = tempfile.mkdtemp(prefix="postgres-", dir=".")
        # It refuses to run as root.
        self.prefix = []
        if os.geteuid() == 0:
            shutil.chown(self.directory, "postgres")
            self.prefix = ["runuser", "-u", "postgres", "--"]
        data = os.path.abspath(os.path.join(self.directory, "data"))
        self.run("initdb", "--auth=trust", "--username=postgres", "-D", data)
        self.process = subprocess.Popen(
            [*self.prefix, os.path.join(self.programs, "postgres"), "-D", data, "-p", str(port),
             "-c", "listen_addresses=127.0.0.1", "-c", f"unix_socket_directories={data}"],
            stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        deadline = time.time() + 30
        while subprocess.run([os.path.join(self.programs, "pg_isready"), "-q", "-h", "127.0.0.1",
                              "-p", str(port)]).returncode != 0:
            if time.time() > deadline or self.process.poll() is not None:
                self.stop()
                sys.exit("PostgreSQL did not become ready")
            time.sleep(0.05)
        self.execute(TABLES)

    def execute(self, *statements):
        for sql in statements:
            self.run("psql", *self.address(), "-q", "-v", "ON_ERROR_STOP=1", "-c", sql)

    def address(self):
        return ["-h", "127.0.0.1", "-p", str(self.port), "-U", "postgres"]

    def run(self, program, *arguments, **options):
        done = subprocess.run([*self.prefix, os.path.join(self.programs, program), *arguments],
                              capture_output=True, text=True, **options)
        if done.returncode != 0:
            sys.exit(f"{program}: {done.stderr}")
        return done.stdout

    def rate(self, name, connections, seconds):
        """Transactions per second; rows for those that insert."""
        script, rows, settings = WORKLOADS[name]
        return self.pgbench(connections, seconds, script, settings) * max(rows, 1)

    def pgbench(self, connections, seconds, script=None, settings=""):
        """Transactions per second. Without a script, they are pgbench's own."""
        source = ["-f", "-"] if script else []
        out = self.run("pgbench", *self.address(), "-n", "-M", "prepared", "-j", "1",
                       "-c", str(connections), "-T", str(seconds), *source, "postgres", input=script,
                       env={**os.environ, "PGOPTIONS": settings})
        return float(re.search(r"tps = ([\d.]+)", out)[1])

    def stop(self):
        self.process.terminate()
        self.process.wait()
        shutil.rmtree(self.directory, ignore_errors=True)
