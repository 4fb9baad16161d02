"""Signed tokens."""

import base64
import json
import subprocess

from guards import user
from node import RQLITED

USERS = [user("root", "all"), {"username": "app", "perms": ["query", "execute"]},
         {"username": "agent", "perms": ["limited"], "tables": {"t": ["read", "insert"]}}]


def command(*arguments):
    return subprocess.run([RQLITED, "token", *arguments], capture_output=True, text=True, timeout=20)


def encoded(content):
    content = content if isinstance(content, bytes) else json.dumps(content).encode()
    return base64.urlsafe_b64encode(content).decode().rstrip("=")


def bearer(token):
    return {"Authorization": f"Bearer {token}"}


class Key:
    def __init__(self, path):
        self.path = path
        self.public = command("keygen", "-key", path).stdout

    def issue(self, *flags):
        return command("issue", "-key", self.path, *flags).stdout.strip()

    def sign(self, claims, algorithm="EdDSA"):
        """Without the server's own code."""
        text = self.path.with_suffix(".text")
        text.write_text(encoded({"alg": algorithm}) + "." + encoded(claims))
        signature = subprocess.check_output(
            ["openssl", "pkeyutl", "-sign", "-rawin", "-inkey", self.path, "-in", text])
        return text.read_text() + "." + encoded(signature)
