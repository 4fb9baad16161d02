"""The Python client in a server that forks its workers, as gunicorn does."""

import subprocess
import sys

FORKS = """
import os, sys
from rqlitepp import Client

db = Client(sys.argv[1])
db.query("SELECT 1")
for worker in range(3):
    if os.fork() == 0:
        os._exit(any(db.query("SELECT ? AS v", [worker]) != [{"v": worker}] for _ in range(20)))
sys.exit(any([os.wait()[1] for _ in range(3)]) or db.query("SELECT 3 AS v") != [{"v": 3}])
"""


def test_each_process_gets_its_own_results(node):
    program = f"import sys; sys.path = {sys.path!r}{FORKS}"
    subprocess.run([sys.executable, "-c", program, f"http://{node.address}"], check=True, timeout=60)
