"""Runs Schemathesis against a temporary node, for scripts/check-openapi.

Usage: run_schemathesis.py SCHEMATHESIS [option of 'schemathesis run'...]"""

import os
import subprocess
import sys
import tempfile
from pathlib import Path

from node import HOST, ROOT, Node

# The server accepts more than the description allows, and a valid body can hold invalid SQL. So only the
# responses are checked, and not which requests are refused.
CONFIG = """
max-redirects = 0

[checks]
enabled = false
not_a_server_error = { enabled = true, expected-statuses = ["2xx", "3xx", "4xx", "503"] }
status_code_conformance.enabled = true
content_type_conformance.enabled = true
response_headers_conformance.enabled = true
response_schema_conformance.enabled = true

[generation]
max-examples = 30

# A random index would make each request wait for 30 s.
[parameters]
"query.after" = 1

# Its response never ends.
[[operations]]
include-path = "/db/watch"
enabled = false
"""


def main(schemathesis: str, *options: str) -> int:
    with tempfile.TemporaryDirectory(prefix="rqlited-") as folder:
        home = Path(folder)
        (home / "schemathesis.toml").write_text(CONFIG)
        (home / "copies").mkdir()
        # Generated SQL must not write files anywhere else.
        node = Node(home / "node", "-vacuum-into-dir", str(home / "copies"))
        try:
            node.start()
            status = subprocess.run(
                [schemathesis, "--config-file", "schemathesis.toml", "run",
                 str(ROOT / "docs/reference/openapi.yaml"), "--url", f"http://{node.address}", *options],
                cwd=home, env=os.environ | {"no_proxy": HOST}, check=False).returncode
            if node.process.poll() is not None:
                print(f"the node has exited:\n{node.log()}", file=sys.stderr)
                return 1
            return status
        finally:
            node.kill()


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
