"""The program rqlite, run by a script or by a person at a terminal."""

import fcntl
import os
import pty
import re
import select
import struct
import subprocess
import termios
import time
from pathlib import Path

from node import RQLITED

RQLITE = str(Path(RQLITED).with_name("rqlite"))

NAMES = ["CREATE TABLE foo (id INTEGER PRIMARY KEY, name TEXT)",
         "INSERT INTO foo VALUES(1, 'fiona'), (2, NULL)"]


def environment(home, **variables):
    """That of a user with this home and no settings of the machine that runs the tests."""
    inherited = {name: value for name, value in os.environ.items()
                 if not name.startswith("RQLITE") and not name.lower().endswith("_proxy")}
    return {**inherited, "HOME": str(home), "TERM": "xterm", **variables}


def run(*arguments, text="", home="/nonexistent", **variables):
    """Runs the shell as a script does, with `text` or bytes as its input."""
    sent = text if isinstance(text, bytes) else text.encode()
    return subprocess.run([RQLITE, *map(str, arguments)], input=sent, capture_output=True, timeout=30,
                          check=False, env=environment(home, **variables))


class Script:
    """Runs scripts against one node."""

    def __init__(self, node, home):
        self.node, self.home = node, home
        self.welcome = ("Welcome to the rqlite CLI.\nEnter \".help\" for usage hints.\n"
                        f"Connected to http://{node.address} running version 10\n")
        self.prompt = f"{node.address}> "

    def run(self, text, *options, **variables):
        return run("-p", self.node.port, *options, text=text, home=self.home, **variables)

    def __call__(self, *lines):
        """What the shell writes for these lines, without greeting and prompts."""
        done = self.run("".join(line + "\n" for line in lines))
        unexpected = re.sub(rb"(?m)^(/.*, line \d+|note): .*\n", b"", done.stderr)  # about files
        has_failed = re.search(rb"ERR! |Error: |rows? failed", done.stdout) or b", line " in done.stderr
        assert (done.returncode, unexpected) == (int(bool(has_failed)), b""), done
        text = done.stdout.decode()
        assert text.startswith(self.welcome) and text.endswith(self.prompt + "bye~\n"), text
        return text.removeprefix(self.welcome).removesuffix("bye~\n").replace(self.prompt, "")


class Terminal:
    """A person who types into the shell."""

    def __init__(self, *arguments, home, **variables):
        self.process, self._terminal = pty.fork()
        if self.process == 0:
            os.execve(RQLITE, [RQLITE, *map(str, arguments)], environment(home, **variables))
        self._unread = ""

    def resize(self, lines, columns):
        fcntl.ioctl(self._terminal, termios.TIOCSWINSZ, struct.pack("HHHH", lines, columns, 0, 0))

    def type(self, text):
        os.write(self._terminal, text.encode())

    def paste(self, text):
        """As a terminal that marks what it pastes."""
        self.type("\033[200~" + text.replace("\n", "\r") + "\033[201~")

    def wait_for(self, expected, within=10):
        """Reads until the text appears, and returns everything up to its end, as one sees it."""
        deadline = time.monotonic() + within
        while expected not in self._unread:
            left = deadline - time.monotonic()
            assert left > 0, f"there is no {expected!r} in {self._unread!r}"
            if select.select([self._terminal], [], [], left)[0]:
                self._unread += self._read()
        at = self._unread.index(expected) + len(expected)
        seen, self._unread = self._unread[:at], self._unread[at:]
        return seen

    def shows(self, expected):
        """Whether the text has appeared by now."""
        while select.select([self._terminal], [], [], 0.01)[0]:
            self._unread += self._read()
        return expected in self._unread

    def _read(self):
        try:
            data = os.read(self._terminal, 1 << 16)
        except OSError:  # the shell has ended
            data = b""
        assert data, f"the shell ended after {self._unread!r}"
        # Without colours and movements of the cursor.
        return re.sub(r"\033\[[0-9;?]*[A-Za-z]", "", data.decode(errors="replace")).replace("\r", "")

    def end(self):
        """The exit status."""
        _, status = os.waitpid(self.process, 0)
        os.close(self._terminal)
        return os.waitstatus_to_exitcode(status)
