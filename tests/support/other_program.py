"""Another program that opens the database file of a node."""

import subprocess
from pathlib import Path

# A process of its own, because tests may have loaded the server's SQLite into this one.
PROGRAM = """
import sqlite3, sys
database = sqlite3.connect(sys.argv[1], isolation_level=None)
for line in sys.stdin:
    try:
        print(database.execute(line).fetchall(), flush=True)
    except sqlite3.Error as error:
        print(error, flush=True)
database.close()
"""


class OtherProgram:
    """Holds the database of a node open with the system's SQLite until close()."""

    def __init__(self, node, **identity):
        # The system's Python, which every user may run.
        self.process = subprocess.Popen(["/usr/bin/python3", "-c", PROGRAM, node.data / "db.sqlite"],
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, **identity)

    def run(self, sql):
        self.send(sql)
        return self.receive()

    def send(self, sql):
        self.process.stdin.write(sql + "\n")
        self.process.stdin.flush()

    def receive(self):
        return self.process.stdout.readline().strip()

    def has_file_locked(self):
        return f" {self.process.pid} " in Path("/proc/locks").read_text()

    def close(self):
        self.process.stdin.close()
        assert self.process.wait(30) == 0
        self.process.stdout.close()
