"""A handover without an archive, in which a follower delivers a queued write after its leader is done."""

import json
import signal

import pytest

from members import INSERT, TABLE, Nodes, bootstrap
from node import eventually
from storages import directory


@pytest.mark.quick
def test_new_cluster_has_the_queued_write_of_a_late_follower(make_member, home):
    settings = home / "storage.json"
    settings.write_text(json.dumps(directory(home / "b") | {"interval": "1h", "continue_if_missing": True}))
    flags = ("-auto-restore", str(settings), "-auto-backup", str(settings))
    old = Nodes(bootstrap([make_member(*flags, "-write-queue-timeout", "1h") for _ in range(3)]))
    leader, follower = old.leader(), old.followers()[0]
    leader.client.must(TABLE)
    assert follower.client.queue([[INSERT, "late"]]).status == 200
    follower.process.send_signal(signal.SIGSTOP)
    new = make_member(*flags)
    new.launch()
    leader.await_log("handed over")
    follower.process.send_signal(signal.SIGCONT)
    new.await_log("node HTTP API available")
    eventually(lambda: new.rows() == 1)
