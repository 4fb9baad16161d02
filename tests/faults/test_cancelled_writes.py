"""Long writes are cancelled, or cut by a kill, at random moments, beside queued writes."""

import os
import random
import time
from http.client import HTTPException

from archives import ARCHIVED, SELECT, restored, wait_until_archived
from fault_run import new_seed
from long_writes import CANCELLED, applying, begin, counting
from members import INSERT, TABLE, Member, Nodes
from node import eventually
from past import await_recording, get
from storages import Backups, directory
from writers import TABLE as WRITTEN
from writers import Ledger, Writers, numbered

ROUNDS = int(os.environ.get("LONG_WRITE_ROUNDS", "8"))
TIMEOUTS = ("-raft-heartbeat-timeout", "1s", "-raft-election-timeout", "1s",
            "-raft-leader-lease-timeout", "1s")
STATEMENTS = 3


def long_write(number):
    """Each statement commits by itself."""
    slow = f"INSERT INTO t(v) SELECT ? || random() WHERE ({counting(3_000_000)})"
    return [[INSERT, f"{number}/first"], [slow, f"{number}/"], [INSERT, f"{number}/last"]]


def disturb(nodes, chance):
    leader = nodes.leader()
    eventually(lambda: applying(leader).get("long") or chance.random() < 0.005, every=0.01)
    time.sleep(chance.uniform(0, 1.5))
    victim = chance.choice([*nodes, leader])
    if chance.random() < 0.5:
        victim.client.send("POST", f"/activity?stop={applying(victim).get('request', '1.1')}")
    else:
        victim.kill()
        victim.start()


def allowed_rows(pending):
    """The numbers of rows that agree with what the client was told, and the name of the write."""
    try:
        reply = pending.result()
    except (OSError, HTTPException):
        return (0, STATEMENTS), None
    if reply.status == 200 and "error" not in reply.text:
        return (STATEMENTS,), reply.json["raft_index"]
    is_not_stored = reply.headers.get("X-Rqlite-Outcome") == "not-stored"
    assert is_not_stored or CANCELLED not in reply.text
    return (0,) if is_not_stored else (0, STATEMENTS), None


def test_each_long_write_is_whole_or_absent_as_its_client_was_told(home):
    seed = new_seed()
    print("seed", seed)
    chance = random.Random(seed)
    backup = Backups(home).backup(directory(home / "backups"), **ARCHIVED)
    nodes, ledger, told, states = Nodes(), Ledger(), [], {}
    try:
        for number in (1, 2, 3):
            join = ("-join", nodes[0].raft_address) if nodes else ()
            nodes.append(Member(home / f"n{number}", "-node-id", str(number), *join, *TIMEOUTS, *backup))
            nodes[-1].start()
        await_recording(*nodes)
        nodes[0].client.must(TABLE, WRITTEN)
        for number in range(ROUNDS):
            writers = Writers(chance.choice(nodes), ledger, str(number), numbered(ledger, "wait"))
            pending = begin(chance.choice(nodes), long_write(number), "/db/execute?raft_index")
            disturb(nodes, chance)
            allowed, name = allowed_rows(pending)
            told.append(allowed)
            writers.stop()
            eventually(lambda: "error" not in nodes.leader().client.execute(["DELETE FROM t WHERE 0"]).text)
            if name:
                states[name] = nodes.leader().client.rows(SELECT)
        print("stored, absent, unknown:", *map(told.count, [(STATEMENTS,), (0,), (0, STATEMENTS)]))
        check(nodes, told, states)
        ledger.check(nodes.leader().client)
        nodes.leader().client.must([INSERT, "end"])  # the last DELETE changed nothing, and waits for a change
        wait_until_archived(nodes.leader())
        assert restored(backup[1]) == nodes.leader().client.rows(SELECT)
    finally:
        for node in nodes:
            node.kill()
            print(node.whole_log()[-3000:])


def check(nodes, told, states):
    nodes.wait_until_equal()
    rows = nodes.leader().client.rows(SELECT)
    for number, allowed in enumerate(told):
        assert sum(value.startswith(f"{number}/") for _, value in rows) in allowed, number
    for node in nodes:
        assert node.client.query([SELECT], level="none").results[0].get("values", []) == rows
    for name in list(states)[-3:]:
        past = get(nodes.leader(), "/db/query", q=SELECT, at=name)
        assert past.results[0]["values"] == states[name], past.text
