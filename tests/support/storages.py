"""Storages for automatic backups: servers that check who comes, as the real ones do."""

import json
import subprocess

from go_module import ROOT, GoModule
from node import HOST, eventually, free_ports, is_free

MODULE = GoModule(ROOT / "tests/unit/backup/go", "backup")

# Nothing that a node finds on this machine may lead it to a real service.
ENVIRONMENT = {"HOME": "/nonexistent", "AWS_EC2_METADATA_DISABLED": "true", "NO_PROXY": "*",
               "AWS_CA_BUNDLE": "", "AWS_ENDPOINT_URL": "", "AWS_ENDPOINT_URL_S3": ""}
KEYS = {"AWS_ACCESS_KEY_ID": "key", "AWS_SECRET_ACCESS_KEY": "secret"}


class Server:
    """One of the programs of tests/unit/backup/go."""

    def __init__(self, home, program, *arguments):
        [port] = free_ports(1)
        self.address = f"{HOST}:{port}"
        self._log = home / f"{program}.log"
        with open(self._log, "wb") as log:
            self.process = subprocess.Popen(
                [MODULE.program(program), self.address, *map(str, arguments)], stderr=log)
        eventually(lambda: not is_free(port))

    def log(self):
        return self._log.read_text()

    def stop(self):
        self.process.kill()
        self.process.wait()


class S3(Server):
    def __init__(self, home):
        super().__init__(home, "s3")

    def place(self, path="db.gz", **more):
        return {"type": "s3", "sub": {"endpoint": f"http://{self.address}", "bucket": "rq",
                                      "path": path, "access_key_id": "key",
                                      "secret_access_key": "secret", **more}}

    def _curl(self, path, *options, content=None):
        return subprocess.run(["curl", "-fsS", "--aws-sigv4", "aws:amz:us-east-1:s3", "--user", "key:secret",
                               "-H", "X-Amz-Content-Sha256: UNSIGNED-PAYLOAD", *options,
                               f"http://{self.address}/rq/{path}"],
                              input=content, stdout=subprocess.PIPE, check=True).stdout

    def put(self, path, content):
        self._curl(path, "--data-binary", "@-", "-X", "PUT", content=content)

    def get(self, path):
        return self._curl(path)


class Gcs(Server):
    def __init__(self, home):
        self._account = home / "account.json"
        super().__init__(home, "gcs", self._account)
        eventually(self._account.exists)

    def place(self, name="db.gz"):
        return {"type": "gcs", "sub": {"endpoint": f"http://{self.address}", "bucket": "rq",
                                       "name": name, "credentials_path": str(self._account)}}


def directory(path, name="db.sqlite"):
    return {"type": "file", "sub": {"dir": str(path), "name": name}}


class Backups:
    """Writes the files of -auto-backup and -auto-restore, and gives the flags that name them."""

    def __init__(self, home):
        self._home = home
        self._files = 0

    def write(self, flag, place, **settings):
        self._files += 1
        path = self._home / f"{flag}-{self._files}.json"
        path.write_text(json.dumps(place | settings))
        return f"-{flag}", str(path)

    def backup(self, place, **settings):
        return self.write("auto-backup", place, **{"interval": "50ms"} | settings)

    def restore(self, place, **settings):
        return self.write("auto-restore", place, **settings)


def in_environment(node, **variables):
    """Starts the node with these variables and without others that lead to real services."""
    node.wrapper = ["env", *(f"{name}={value}" for name, value in (ENVIRONMENT | variables).items())]
    return node


def counts(node, part="uploader"):
    return node.client.send("GET", f"/debug/vars?key={part}").json[part]


def wait_for(node, name, part="uploader", count=1):
    """Until this counter has reached that."""
    eventually(lambda: counts(node, part)[name] >= count)


def wait_until_stored(node):
    """Until a backup has everything that the node had when this was called."""
    index = node.client.status("store.db_applied_index")
    # Backups have a low priority, so a large one takes long on a busy machine.
    eventually(lambda: int(node.client.status("auto_backups.last_index") or 0) >= index,
               within=120, every=0.02)
