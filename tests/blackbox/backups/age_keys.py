"""Keys for encrypted backups."""

import subprocess


class Key:
    def __init__(self, path):
        subprocess.run(["age-keygen", "-o", path], check=True, capture_output=True)
        self.path = str(path)
        self.public = subprocess.check_output(["age-keygen", "-y", path], text=True).strip()
        self.private = path.read_text().split()[-1]
        self.recipient = ("-auto-backup-recipient", self.public)
        self.identity = ("-auto-backup-identity", self.path)

    def encrypt(self, content, *options):
        return subprocess.check_output(["age", "-r", self.public, *options], input=content)

    def decrypt(self, content):
        return subprocess.check_output(["age", "-d", "-i", self.path], input=content)
