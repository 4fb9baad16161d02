"""Runs `rqlited -check`, and makes the files that settings name."""

import json
import os
import subprocess

from certificates import Authority, openssl
from node import RQLITED


def check(*flags, **environment):
    """The errors that it prints. There are none exactly if it succeeds."""
    done = subprocess.run([RQLITED, "-check", *map(str, flags)], env=os.environ | environment,
                          capture_output=True, text=True, timeout=30, check=False)
    if done.returncode == 2:
        return done.stderr.splitlines()[-1:]
    errors = [line.removeprefix("error: ") for line in done.stderr.splitlines() if line.startswith("error: ")]
    assert (done.returncode, done.stdout) == ((1, "") if errors
                                              else (0, "the settings are valid\n")), done.stderr
    return errors


class Files:
    """A CA, a certificate with its key, and a service account of Google."""

    def __init__(self, folder):
        self.folder = folder
        authority = Authority(folder, "authority")
        self.ca = str(authority.certificate)
        self.certificate, self.key = map(str, authority.issue("node"))
        openssl("genrsa", "-out", folder / "rsa.pem", 2048)
        self.account = self.write("account.json", {"client_email": "a@example.com",
                                                   "private_key": (folder / "rsa.pem").read_text()})

    def write(self, name, content):
        (self.folder / name).write_text(content if isinstance(content, str) else json.dumps(content))
        return str(self.folder / name)
