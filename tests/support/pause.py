"""Keeps a node from applying entries for as long as a test likes, however busy the machine is."""

from contextlib import closing
from pathlib import Path

from node import eventually
from queues import in_background

PAUSE_SOURCE = Path(__file__).with_suffix(".c")
STATEMENT = "INSERT INTO log(line) VALUES(wait_while_exists(?))"


class Pause:
    """A statement that runs until close(), and then adds a row to the table log. What the node persists
    behind it is not applied yet. The node must come from the fixture start_pausable."""

    def __init__(self, node):
        self._file = node.data.with_suffix(".paused")
        self._file.touch()
        self._writer, self.outcome = in_background(
            lambda: node.new_client().execute([[STATEMENT, str(self._file)]]))
        eventually(lambda: node.client.status("store.raft.fsm_pending") > 0)

    def close(self):
        self._file.unlink(missing_ok=True)
        self._writer.join()


def paused(node):
    return closing(Pause(node))
