"""A leader whose disk is full hands over to a member that can write, and comes back."""

import concurrent.futures
import time

import pytest

from disk import MEBI, Ballast, mount_small, unmount
from figures import value
from node import eventually
from writers import INSERT, TABLE, Ledger, Writers, plain

ROW = "x" * 100_000
LEADS_NO_MORE = ("not leader", "leader not found", "leadership lost while committing log")


def refusal_of(client, ledger, key):
    """Writes it; what the refusal says, or None."""
    ledger.attempt(key)
    reply = client.execute([[INSERT, key]])
    if reply.status != 200:
        return reply.text.strip()
    if "error" in reply.text:
        return reply.json["error"]
    ledger.acknowledge(key)
    return None


def write_until_refused(client, ledger, name):
    """What the refusal says."""
    for n in range(2000):
        if refusal := refusal_of(client, ledger, f"{name}/{n}/{ROW}"):
            return refusal
    raise AssertionError("the disk is never full")


def write_some(node, ledger, name):
    client = node.new_client()
    for n in range(10):
        assert refusal_of(client, ledger, f"{name}/{n}") is None


def another_leads(full, others):
    return next((node for node in others if node.client.status("store.raft.state") == "Leader" and
                 full.leader_address() == node.raft_address), None)


def write_until_another_leads(full, others, ledger):
    """Writes wait for the next leader. One that came before the transfer was decided is refused."""
    for n in range(2000):
        refusal = refusal_of(full.client, ledger, f"full/{n}/{ROW}")
        assert refusal is None or "disk is full" in refusal or refusal in LEADS_NO_MORE
        if new := another_leads(full, others):
            return new
    raise AssertionError("the disk is never full")


@pytest.mark.parametrize("leave", [0, 6 * MEBI])
def test_leader_with_full_disk_transfers_leadership(make_member, small_disk, leave):
    full = make_member(directory=small_disk / "node")
    full.start()
    others = [make_member(first=full) for _ in range(2)]
    for node in others:
        node.start()
    full.client.must(TABLE)
    nodes = make_member.all
    nodes.wait_until_equal()
    ballast, ledger = Ballast(small_disk), Ledger()
    ballast.fill(leave)
    # Clients of all nodes, of which some hear that the disk is full; none loses anything.
    clients = [Writers(node, ledger, f"{node.raft_port}", plain, plain) for node in nodes]
    try:
        new = write_until_another_leads(full, others, ledger)
        # Until the third member has answered, the new leader's majority needs the full one.
        index = new.client.status("store.raft.last_log_index")
        eventually(lambda: all(node.client.status("store.raft.commit_index") > index for node in others))
        eventually(lambda: not new.client.status("store.disk_full"))
        for node in nodes:
            write_some(node, ledger, f"after {node.raft_port}")
        full.await_log(f"disk is full: asking node {new.flags[1]} at {new.raft_address} to lead")
        assert full.client.query(["SELECT 1"], level="none").status == 200
        # It does not want to lead while that lasts.
        reply = new.client.send("POST", "/leader?wait", {"id": "1"},
                                {"Content-Type": "application/json"})
        assert (reply.status, reply.json["error"]) == (500, "leadership transfer timeout")
    finally:
        for each in clients:
            each.stop()
    assert full.client.status("store.disk_full")
    ballast.drop()
    eventually(lambda: not full.client.status("store.disk_full"))
    # A disk that fills at once can pause the applier before it has measured the free space.
    has_measured = "are kept for that" in full.log()
    assert has_measured or leave == 0
    full.await_log("there is disk space for new rows again" if has_measured else "resumed applying")
    nodes.wait_until_equal()
    for node in nodes:
        ledger.check(node.client)
    # Its log may still wait for the next attempt to create a segment.
    eventually(lambda: nodes.leader().client.send("POST", "/leader?wait", {"id": "1"},
                                                  {"Content-Type": "application/json"}).status == 200
               or nodes.leader() is full, within=60)
    assert nodes.leader() is full
    write_some(full, ledger, "at last")
    ledger.check(full.client)


def test_follower_reports_its_full_disk(make_member, small_disk):
    """And nobody else, for others have room, and its log has entries that it cannot apply."""
    leader = make_member()
    leader.start()
    full = make_member(first=leader, directory=small_disk / "node")
    last = make_member(first=leader)
    for node in (full, last):
        node.start()
    leader.client.must(TABLE)
    make_member.all.wait_until_equal()

    def stalled():
        return [value(node, "rqlite_store_stalled") for node in (leader, full, last)]

    def unapplied():
        return value(full, "rqlite_raft_commit_index") - value(full, "rqlite_raft_applied_index")

    def read(freshness):
        return full.client.query(["SELECT 1"], level="none", freshness=freshness)

    assert stalled() == [0, 0, 0]
    ballast = Ballast(small_disk)
    ballast.fill(0)
    for n in range(100):
        assert plain(leader.client, f"full/{n}/{ROW}")
    eventually(lambda: stalled() == [0, 1, 0])
    assert unapplied() > 0
    eventually(lambda: read("1s").json.get("error") == "stale read")
    assert "error" not in read("1h").json
    ballast.drop()
    eventually(lambda: stalled() == [0, 0, 0])
    make_member.all.wait_until_equal()
    assert unapplied() == 0
    assert "error" not in read("5s").json


def test_failed_reaping_is_reported(make_member, small_disk):
    leader = make_member("-raft-reap-read-only-node-timeout", "1s",
                         directory=small_disk / "node")
    leader.start()
    leader.client.must(TABLE)
    copy = make_member("-raft-non-voter", first=leader)
    copy.start()
    ballast = Ballast(small_disk)
    ballast.fill(0)
    # These add no rows, so they take the last room in the log.
    for key in (ROW, "x"):
        delete = ["DELETE FROM written WHERE key = ?", key]
        eventually(lambda: "no room for the log" in leader.client.execute([delete]).text, every=0.001)
    copy.kill()
    eventually(lambda: "failed to reap non-voting node 2: " in leader.log())
    ballast.drop()
    eventually(lambda: list(leader.client.send("GET", "/nodes?nonvoters").json) == ["1"])


def test_leader_with_full_disk_stays_if_majority_is_full(make_member, small_disks):
    """It says that the disk is full, and reads go on; until another disk has room again."""
    leader = make_member(directory=small_disks[0] / "node")
    leader.start()
    follower = make_member(first=leader, directory=small_disks[1] / "node")
    last = make_member(first=leader)
    for node in (follower, last):
        node.start()
    leader.client.must(TABLE)
    make_member.all.wait_until_equal()
    ledger = Ledger()
    of_leader, of_follower = Ballast(small_disks[0]), Ballast(small_disks[1])
    of_follower.fill(0)
    for n in range(100):
        key = f"before/{n}/{ROW}"
        ledger.attempt(key)
        assert plain(leader.client, key)
        ledger.acknowledge(key)
    # It waits for room.
    assert follower.client.query(["SELECT count(*) FROM written"],
                                 level="none").results[0]["values"][0][0] < 100
    reply = follower.client.query(["SELECT count(*) FROM written"], level="linearizable")
    assert reply.results[0]["values"] == [[100]]
    assert reply.headers["X-Rqlite-Served-By"] == leader.raft_address
    of_leader.fill(0)
    assert "disk is full" in write_until_refused(leader.client, ledger, "full")
    until = time.monotonic() + 3
    while time.monotonic() < until:
        refusal = refusal_of(leader.client, ledger, f"small/{time.monotonic()}")
        assert refusal is None or "disk is full" in refusal
        for level in ("weak", "linearizable"):
            assert leader.client.query(["SELECT count(*) FROM written"], level=level).status == 200
        assert leader.client.status("store.raft.state") == "Leader"
    of_follower.drop()
    eventually(lambda: another_leads(leader, (follower, last)))
    for node in make_member.all:
        write_some(node, ledger, f"after {node.raft_port}")
    of_leader.drop()
    make_member.all.wait_until_equal()
    for node in make_member.all:
        ledger.check(node.client)


def test_leader_reports_that_no_majority_can_store(make_member, small_disk):
    """Its only follower has no room: what it sends is never committed, not even that it leads."""
    # For half a minute the leader must hear from its only follower in time.
    patient = ("-raft-heartbeat-timeout", "2s", "-raft-election-timeout", "2s",
               "-raft-leader-lease-timeout", "2s")
    first = make_member(*patient)
    first.start()
    leader = make_member(*patient, first=first)
    full = make_member(*patient, first=first, directory=small_disk / "node")
    for node in (leader, full):
        node.start()
    first.client.must(TABLE)
    make_member.all.wait_until_equal()
    ballast = Ballast(small_disk)
    ballast.fill(0)
    # They take room in the log alone, so that the disk is large enough for the rest.
    for _ in range(400):
        first.client.must(["DELETE FROM written WHERE key = ?", ROW])
    first.kill()
    eventually(lambda: leader.client.status("store.raft.state") == "Leader")
    # Until the leader has heard of the full disk, it sends a write whose outcome stays unknown.
    eventually(lambda: value(leader, "rqlite_store_disk_full") == 1)
    assert value(leader, "rqlite_raft_commit_stalled") == 0
    with concurrent.futures.ThreadPoolExecutor() as pool:
        def ask(path, *body):
            return pool.submit(leader.new_client().send, "POST", path, [*body])
        write = ask("/db/execute", [INSERT, "lost"])
        strong = ask("/db/query?level=strong", "SELECT 1")
        for node in (leader, full):
            reply = node.new_client().query(["SELECT 1"], level="linearizable",
                                            linearizable_timeout="500ms")
            assert "timeout" in reply.text
        assert not write.done() and not strong.done()
        # After half a minute nobody waits any longer, and nobody else begins to.
        assert "the write was interrupted: nothing is stored" in write.result().text
        assert "no majority" in strong.result().text
    assert value(leader, "rqlite_raft_commit_stalled") == 1
    leader.await_log("no majority of the members stores this leader's entries")
    assert "no majority stores what this node sends" in leader.client.execute(["DELETE FROM written"]).text
    ballast.drop()
    eventually(lambda: plain(leader.client, "after"))
    eventually(lambda: value(leader, "rqlite_raft_commit_stalled") == 0)
    assert leader.client.column("SELECT key FROM written") == ["after"]


@pytest.fixture
def large_disk(home):
    mount_small(home / "large disk", 1024)
    yield home / "large disk"
    unmount(home / "large disk")


def test_no_delete_stalls_followers_that_have_less_space_than_the_leader(
        make_member, small_disks, large_disk):
    # The leader counts all space that its disk loses during a DELETE, so no other test may write there.
    leader = make_member(directory=large_disk / "node")
    leader.start()
    followers = [make_member(first=leader, directory=disk / "node") for disk in small_disks]
    for node in followers:
        node.start()
    leader.client.must("CREATE TABLE logs(id INTEGER PRIMARY KEY, message)")
    for _ in range(24):
        leader.client.must("INSERT INTO logs(message) SELECT zeroblob(900) FROM generate_series(1, 1000)")
    make_member.all.wait_until_equal()
    for disk, node in zip(small_disks, followers):
        assert node.client.send("POST", "/snapshot").status in (200, 204)
        Ballast(disk).fill(6 * MEBI)
    eventually(lambda: leader.client.status("store.disk_full"))
    for _ in range(16):
        assert "more space than is free" in leader.client.execute(["DELETE FROM logs WHERE id % 4 = 0"]).text
        leader.client.must("DELETE FROM logs WHERE id IN (SELECT id FROM logs ORDER BY id LIMIT 500)")
    make_member.all.wait_until_equal()
    assert not any("paused applying" in node.log() for node in followers)


def test_leader_serves_reads_while_followers_have_full_disks(make_member, small_disks):
    """They answer it, so it leads. What goes through the log waits, however short its `timeout`."""
    leader = make_member()
    leader.start()
    followers = [make_member(first=leader, directory=disk / "node") for disk in small_disks]
    for node in followers:
        node.start()
    leader.client.must(TABLE)
    make_member.all.wait_until_equal()
    for disk in small_disks:
        Ballast(disk).fill(0)
    impatient = leader.new_client(timeout=3)
    with pytest.raises(TimeoutError):
        for _ in range(2000):
            impatient.execute([["DELETE FROM written WHERE key = ?", ROW]])
    with concurrent.futures.ThreadPoolExecutor() as pool:
        strong = pool.submit(leader.new_client().query, ["SELECT 1"], level="strong", timeout="2s")
        for node in (leader, *followers):
            for level in ("weak", "linearizable"):
                assert node.client.query(["SELECT 1"], level=level).results[0]["values"] == [[1]]
        assert not strong.done()
        # On a busy machine, the leader has stopped proposing by now, and says so in other words.
        assert "no majority" in strong.result().json["error"]
