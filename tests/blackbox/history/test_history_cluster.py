"""History on several nodes."""

import pytest

from archives import restored
from members import INSERT, TABLE
from node import eventually
from past import (ENDLESS, await_recording, begin_job, copies, erase, get, is_cancelled, jobs, names, values,
                  write, writes)
from recovery import forget_to_join, peers, put, stop_all


def test_all_members_record_and_followers_forward(trio):
    leader, follower, _ = trio
    await_recording(*trio)
    write(follower, [INSERT, 1])
    name = write(follower, "DELETE FROM t")
    for node in trio:
        assert writes(node, "noleader", limit=2, after=name) == writes(follower, limit=2)
        assert values(node, "noleader", before=name) == [1]
    reply = get(follower, "/db/query", q="SELECT 1", level="none", before=name)
    assert reply.headers["X-Rqlite-Served-By"] == leader.raft_address
    assert get(follower, "/db/backup", before=name).body == get(leader, "/db/backup", before=name).body
    assert get(follower, "/db/history", "redirect").status == 301
    assert get(follower, "/db/query", q=ENDLESS, at=name, timeout="50ms").status == 503

    connection, job = begin_job(follower, "/db/query", q=ENDLESS, at=name)
    assert job["id"] in [each["id"] for each in jobs(leader, "noleader")]
    connection.close()
    eventually(lambda: not jobs(leader), every=0.05)

    leader.kill()
    assert get(follower, "/db/history").status == 503
    assert values(follower, "noleader", before=name) == [1]
    assert "may be behind" in get(follower, "/db/query", "noleader", q="SELECT 1", at="2200-01-01").text


def test_error_of_leader_suggests_another_member(make_member):
    leader = make_member("-history", "0")
    leader.start()
    follower = make_member(first=leader)
    follower.start()
    await_recording(follower)
    name = write(leader, TABLE, [INSERT, 1])
    reply = get(follower, "/db/backup", at=name)
    assert reply.status == 400 and "noleader" in reply.text
    assert values(follower, "noleader", at=name, after=name) == [1]


@pytest.mark.quick
def test_list_of_a_new_member_says_which_writes_it_lacks(make_member):
    leader = make_member()
    leader.start()
    await_recording(leader)
    name = write(leader, TABLE)
    write(leader, [INSERT, 1])
    leader.client.send("POST", "/snapshot?trailing_logs=1")
    new = make_member(first=leader)
    new.start()
    page = eventually(lambda: (reply := get(new, "/db/history", "noleader", after=name)).status == 200
                      and reply.json)
    assert int(page["complete_after"]) >= int(name)
    assert "complete_after" not in get(leader, "/db/history").json


def test_erasure_reaches_all_members(trio):
    leader, follower, absent = trio
    marker = "a secret that must go"

    def snapshot_after(sql):
        name = write(leader, sql)
        trio.wait_until_equal()
        for node in trio.living():
            node.client.send("POST", "/snapshot")
        return name

    def has_marker(node):
        return any(marker.encode() in path.read_bytes() for path in node.data.glob("history/*"))

    write(leader, [INSERT, marker])
    erase(leader)  # so that history begins with the marker, and keeps its page uncompressed
    trio.wait_until_equal()
    await_recording(*trio)
    name = snapshot_after("DELETE FROM t")
    assert all(map(has_marker, trio))
    connection, _ = begin_job(follower, "/db/query", "noleader", q=ENDLESS, before=name)
    absent.kill()

    write(leader, "VACUUM")
    index = erase(follower)
    assert is_cancelled(connection)
    eventually(lambda: not copies(follower))
    absent.start()
    eventually(lambda: absent.client.status("history.erased_index") == index)
    await_recording(*trio)
    later = snapshot_after([INSERT, "later"])
    for node in trio:
        assert names(node, "noleader") == [later] and not has_marker(node)


def test_survivor_has_all_history_without_a_quorum_and_after_recoveries(trio):
    leader = trio[0]
    await_recording(*trio)
    write(leader, [INSERT, 1])
    leader.client.send("POST", "/snapshot")
    write(leader, [INSERT, 2])
    mistake = write(leader, "DELETE FROM t")
    listed = writes(leader)
    stop_all(trio)

    def answers():
        try:
            return get(leader, "/db/history", "noleader").status == 200
        except OSError:
            return False

    leader.launch()
    eventually(answers)
    assert writes(leader, "noleader") == listed and values(leader, "noleader", before=mistake) == [1, 2]
    leader.kill()
    assert restored(leader.data, "-before", mistake) == [[1, 1], [2, 2]]

    forget_to_join(leader)
    # The second recovery has no entries to apply.
    for members in (trio[:2], [leader]):
        put(leader, peers(*members))
        leader.launch()
        eventually(answers)
        assert writes(leader, "noleader") == listed
        assert values(leader, "noleader", before=mistake) == [1, 2]
        leader.kill()
    leader.start()
    assert leader.client.send("POST", f"/db/undo/{mistake}").status == 200
    assert values(leader) == [1, 2]
