"""A node with every service on, for the tests that matter most with a sanitizer."""

import json
import ssl
from pathlib import Path

from archives import ARCHIVED
from certificates import Authority
from fakes.http_service import HttpService, QuietHandler
from guards import user
from node import Node
from storages import Backups, directory

# It changes nothing, and is slow enough for a stop to find it running.
JOB = {"name": "slow", "every": "1s",
       "sql": "DELETE FROM t WHERE id = (SELECT -sum(value) FROM generate_series(1, 1e6))"}


class AcceptsAll(QuietHandler):
    def do_POST(self) -> None:
        self.rfile.read(int(self.headers["Content-Length"]))
        self.send_response(200)
        self.send_header("Content-Length", "0")
        self.end_headers()


class AllServices:
    """The flags, and the servers that they name. Clients need neither TLS nor credentials."""

    def __init__(self, home: Path) -> None:
        authority = Authority(home, "authority")
        pair = authority.issue("node")
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(*pair)
        self._receiver, self._collector = HttpService(AcceptsAll), HttpService(AcceptsAll, tls=tls)
        (home / "users.json").write_text(json.dumps([user("*", "all"), user("mary", "all")]))
        (home / "jobs.json").write_text(json.dumps([JOB]))
        backup = Backups(home).backup(directory(home / "backups"), **ARCHIVED)
        self.archive = backup[1]
        self.flags = tuple(map(str, (
            "-node-id", "1", "-auth", home / "users.json", "-jobs", home / "jobs.json", *backup,
            "-node-cert", pair.certificate, "-node-key", pair.key, "-node-ca-cert", authority.certificate,
            "-cdc-config", f"http://{self._receiver.address}/changes",
            "-otlp-endpoint", self._collector.address, "-otlp-ca-cert", authority.certificate,
            "-otlp-metrics-interval", "1s")))
        self.node = Node(home / "node", *self.flags)

    def close(self) -> None:
        self.node.kill()
        print(self.node.whole_log()[-20_000:])
        self._receiver.close()
        self._collector.close()
