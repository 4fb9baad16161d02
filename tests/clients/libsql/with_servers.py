"""Usage: with_servers.py command [argument...]

Runs the command twice at once, each with an empty database: against one open node, and through a
follower of three nodes that want a password. Fails if either run does. All nodes check foreign keys,
as libSQL does. The command's environment has:

  LIBSQL_URL      http://host:port
  LIBSQL_TLS_URL  https://host:port of the other follower, or nothing for the open node. Node.js, Go
                  and Python trust its certificate
  LIBSQL_TOKEN    user:password, or nothing for the open node
  LIBSQL_JWT      a JSON Web Token of the limited user `agent`, or nothing for the open node
  LIBSQL_IDLE     the seconds after which a transaction without requests is rolled back
"""

import contextlib
import os
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from nodes import RQLITED, a_locked_follower, a_node  # noqa: E402  (found by the line above)

IDLE = 2
FLAGS = ("-transaction-idle", f"{IDLE}s")


def environment(node, token=""):
    return {"LIBSQL_URL": f"http://{node.address}", "LIBSQL_TLS_URL": "", "LIBSQL_TOKEN": token,
            "LIBSQL_JWT": "", "LIBSQL_IDLE": str(IDLE)}


def key_and_token(folder):
    """The file of a new public key, and a token that it verifies."""
    def output(*arguments):
        return subprocess.check_output([RQLITED, "token", *arguments, "-key", folder / "private"], text=True)

    (folder / "public").write_text(output("keygen"))
    return str(folder / "public"), output("issue", "-user", "agent").strip()


def environment_of_follower(node, jwt):
    return environment(node, "mary:secret2") | {
        "LIBSQL_TLS_URL": f"https://{node.tls_follower.address}", "LIBSQL_JWT": jwt,
        "NODE_EXTRA_CA_CERTS": node.authority, "SSL_CERT_FILE": node.authority}


def main(command):
    # An end from outside is an exception, so that the nodes end with us.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(128 + signal.SIGTERM))
    with contextlib.ExitStack() as stack:
        key, jwt = key_and_token(Path(stack.enter_context(tempfile.TemporaryDirectory())))
        places = {"one node": environment(stack.enter_context(a_node(*FLAGS))),
                  "through a follower": environment_of_follower(
                      stack.enter_context(a_locked_follower(*FLAGS, "-auth-jwt-key-file", key)), jwt)}
        runs = []
        for name, place in places.items():
            output = stack.enter_context(tempfile.TemporaryFile("w+"))
            process = subprocess.Popen(command, env=os.environ | place, stdout=output, stderr=output)
            stack.callback(process.kill)
            runs.append((name, process, output))
        for name, process, output in runs:
            process.wait()
            output.seek(0)
            print(f"-- {name}\n{output.read()}", end="", flush=True)
        return int(any(process.returncode for _, process, _ in runs))


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    sys.exit(main(sys.argv[1:]))
