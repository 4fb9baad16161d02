"""The recipe of docs/operations/certificates.md works as it is written."""

import re
import subprocess
from pathlib import Path

from node import ROOT, RQLITED, eventually, free_ports

RECIPE = (ROOT / "docs/operations/certificates.md").read_text()


def test_documented_certificate_setup_works(make_node, home):
    ports = dict(zip(("4001", "4002"), map(str, free_ports(2))))

    def here(text):
        """On this machine, where there is no such host."""
        text = text.replace("db1.example.com", "localhost")
        return re.sub(r"(?<=:)400[12]\b", lambda port: ports[port[0]], text)

    def sh(commands):
        return subprocess.run(["bash", "-euc", commands], cwd=home, capture_output=True, text=True,
                              check=False)

    authority, certificate, client = (
        here(block) for block in re.findall(r"^```sh\n(.*?)^```", RECIPE, re.M | re.S))
    for commands in (authority, certificate):
        done = sh(commands)
        assert done.returncode == 0, done.stderr
    [settings] = re.findall(r"^```ini\n(.*?)^```", RECIPE, re.M | re.S)
    settings = here(settings).replace("/etc/rqlite/", f"{home}/")
    (home / "rqlited.conf").write_text(settings)
    node = make_node()
    node.arguments = lambda: ["-config", str(home / "rqlited.conf"), str(node.data)]
    node.launch()
    eventually(lambda: "node HTTP API available at https://localhost" in node.log())
    client, shell = client.splitlines()
    done = sh(client)
    assert done.returncode == 0 and "node ok" in done.stdout, done.stderr
    shell = f"{shell} -p {ports['4001']} -e --command 'SELECT 1'"
    done = sh(shell.replace("rqlite ", f"{Path(RQLITED).with_name('rqlite')} ", 1))
    assert done.returncode == 0, done.stderr
    # Without the authority's certificate it is not trusted.
    assert sh(client.replace("--cacert ca.pem ", "")).returncode == 60
    # A second certificate, as for a renewal.
    assert sh(certificate).returncode == 0
    assert sh(client).returncode == 0
    assert node.stop() == 0
