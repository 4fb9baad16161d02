"""A write has the same effects on every route of write_routes.py. Each feature that sees writes has one test.

To show that a feature has ignored a write, a test waits until it has seen a later one.
RQLITE_AT_SCALE=1 repeats every case of a limited user with a token that only a pattern knows.
"""

import gzip
import json
import os
import signal
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

import pytest

import sqlite_library  # noqa: F401  (before sqlite3)
import sqlite3
from archives import ARCHIVED
from node import eventually
from protocols.events import Events
from storages import directory
from write_routes import (CANCELLED, CHANGE, FAILURE, LATE_FAILURE, LONG, NO_CHANGE, NO_RIGHT, ORPHAN, SELECT,
                          TIMEOUT, TOO_MANY_ROWS, WAIT, Trial, cases, insert)

OTHER_ROW = [7, "other"]
OTHER_WRITE = insert((*OTHER_ROW, None))


def on_every_route(first, *others, combines_variants=False, with_pattern=False,
                   also_quick=lambda case: False):
    """Each write runs on each route: the first in the quick tier, and also in each variant. With
    `combines_variants`, all writes also come from a limited user through a follower, where that applies.
    `with_pattern` repeats the limited user's cases with a token that only a pattern knows."""
    def is_chosen(case):
        possible = {"limited", "follower"} - case.route.exceptions.keys()
        if combines_variants and set(case.variants) == possible:
            return True
        return len(case.variants) <= (1 if case.write is first or case.write.limits else 0)

    def is_quick(case):
        return not case.is_forwarded and (case.write is first and not case.is_limited or also_quick(case))

    chosen = list(filter(is_chosen, cases(first, *others)))
    if with_pattern or os.environ.get("RQLITE_AT_SCALE"):
        chosen += [case._replace(has_pattern=True) for case in chosen if case.is_limited]
    return pytest.mark.parametrize("case", [
        pytest.param(case, id=str(case), marks=() if is_quick(case) else pytest.mark.slow)
        for case in chosen])


EACH_KIND = CHANGE, NO_CHANGE, FAILURE, LONG


@pytest.fixture
def trial(case, home, pause_library):
    with closing(Trial(case, home, pause_library)) as made:
        yield made


def write(trial):
    """Returns the rows that it has stored."""
    outcome = trial.run()
    count = outcome.rows if trial.write is LATE_FAILURE else int(trial.write.is_stored)
    rows = [[key, value] for key, value, _ in trial.write.rows[:count]]
    assert trial.stored() == rows and trial.write.error in outcome.text, outcome
    return rows


def listed(trial, query):
    """The writes in the receiver's own history, without those that prepared the trial."""
    index = trial.get("/status?key=store.fsm_index")
    eventually(lambda: trial.get("/status?key=store.fsm_index", trial.receiver) >= index, WAIT)
    return [each for each in trial.get(f"/db/history?noleader&{query}", trial.receiver)["writes"]
            if int(each["write"].split(".")[0]) > trial.last_index_before]


@on_every_route(*EACH_KIND, LATE_FAILURE, combines_variants=True,
                also_quick=lambda case: case.write is CHANGE)
def test_history_lists_a_write_if_it_has_changed_something(trial):
    trial.start()
    rows = write(trial)
    user = trial.route.user or trial.user
    for query in "", "nojobs", "table=t", "table=t&min_rows=1", f"user={user}":
        found = listed(trial, query)
        if not rows or (query == "nojobs" and user.startswith("job:")):
            assert found == [], query
            continue
        assert [(each["user"], each["tables"], each["rows"]) for each in found] == [(user, ["t"], 1)], query
        assert trial.route.sql in " ".join(found[0]["statements"])
    if rows:
        for moment, expected in ("before", []), ("at", rows):
            [past] = trial.ask("POST", f"/db/query?{moment}={found[0]['write']}", [SELECT]).results
            assert "error" not in past and past.get("values", []) == expected


@on_every_route(CHANGE, combines_variants=True, with_pattern=True)
def test_trigger_sees_the_senders_name_on_every_member(trial):
    trial.start()
    trial.must("CREATE TABLE audit(who)",
               "CREATE TRIGGER noted AFTER INSERT ON t BEGIN INSERT INTO audit VALUES(current_user()); END")
    write(trial)
    # An undo restores stored values, and fires no such trigger.
    expected = None if trial.route.name == "undo" else [[trial.route.user or trial.user]]
    for node in trial.nodes:
        [result] = trial.ask("POST", "/db/query?level=linearizable", ["SELECT * FROM audit"], node).results
        assert "error" not in result and result.get("values") == expected


@on_every_route(*EACH_KIND)
def test_undo_takes_back_the_last_change(trial):
    trial.start()
    rows = write(trial)
    [last] = trial.get("/db/history?table=t&limit=1", trial.receiver)["writes"]
    reply = trial.ask("POST", f"/db/undo/{last['write']}", node=trial.receiver)
    assert reply.status == 200, reply.text
    # The change before the write is an ALTER TABLE.
    assert (reply.json["restored"], bool(reply.json["schema"])) == (len(rows), not rows)
    assert trial.stored() == []


def await_backup(trial, index):
    eventually(lambda: int(trial.get("/status?key=auto_backups.last_index") or 0) >= index, WAIT)


@on_every_route(*EACH_KIND, LATE_FAILURE)
def test_restore_from_the_archive_has_the_last_change(trial):
    """An abandoned deployment has a newer backup, so the restore must also know which write is a change."""
    storage = trial.save("storage.json", directory(trial.home / "storage") | ARCHIVED)
    trial.start("-auto-backup", storage)
    await_backup(trial, 1)
    eventually(lambda: (trial.get("/status?key=auto_backups.history.last_index") or 0)
               >= trial.last_index_before, WAIT)
    abandoned = trial.start_node("-auto-restore", storage, "-auto-backup", storage)
    trial.must(OTHER_WRITE, node=abandoned)
    assert abandoned.stop() == 0
    rows = write(trial)
    assert trial.leader.stop() == 0
    trial.receiver.kill()
    assert trial.stored(trial.start_node("-auto-restore", storage)) == (rows or [OTHER_ROW])


@on_every_route(*EACH_KIND)
def test_automatic_backup_follows_only_a_change(trial):
    def rows_in_backup():
        copy = trial.home / "copy"
        copy.write_bytes(gzip.decompress((trial.home / "storage/db.sqlite").read_bytes()))
        with closing(sqlite3.connect(copy)) as database:
            return [list(row) for row in database.execute(SELECT)]

    def checks():
        return trial.get("/debug/vars?key=store")["store"]["num_provider_checks"]

    storage = directory(trial.home / "storage") | {"interval": "50ms"}
    trial.start("-auto-backup", trial.save("storage.json", storage))
    await_backup(trial, trial.last_index_before)
    if rows := write(trial):
        eventually(lambda: rows_in_backup() == rows, WAIT)
    else:
        before = checks()
        eventually(lambda: checks() >= before + 2, WAIT)
        assert int(trial.get("/status?key=auto_backups.last_index")) == trial.last_index_before


@on_every_route(*EACH_KIND)
def test_change_capture_sends_each_stored_row_once(trial):
    def events():
        lines = (trial.leader.home / "stdout").read_text().split("\n")[:-1]
        return [(event["op"], event["table"], [event["new_row_id"], event["after"]["v"]])
                for line in lines if line.startswith("{") for entry in json.loads(line)["payload"]
                if entry["index"] > trial.last_index_before for event in entry["events"]]

    trial.start("-cdc-config", "stdout")
    expected = [("INSERT", "t", row) for row in write(trial)]
    eventually(lambda: len(events()) >= len(expected), WAIT)
    trial.must(OTHER_WRITE)
    eventually(lambda: len(events()) > len(expected), WAIT)
    assert events() == [*expected, ("INSERT", "t", OTHER_ROW)]


@on_every_route(*EACH_KIND)
def test_live_query_sends_only_stored_rows(trial):
    trial.start()
    eventually(lambda: trial.get("/status?key=store.fsm_index", trial.receiver) >= trial.last_index_before,
               WAIT)
    with Events(trial.receiver.address, SELECT, headers=trial.credentials, timeout=WAIT) as events:
        def next_rows():
            return events.next(within=WAIT)["results"][0].get("values", [])

        assert next_rows() == []
        if rows := write(trial):
            assert next_rows() == rows
        trial.must(OTHER_WRITE)
        assert next_rows() == [*rows, OTHER_ROW]


@on_every_route(LONG)
def test_activity_shows_a_write_once_and_only_while_it_runs(trial):
    def activity():
        return trial.get("/activity", trial.receiver)

    def is_the_insert(entry):
        return entry.get("sql", "").startswith(("INSERT INTO t(", 'INSERT INTO "t"',
                                                'INSERT OR ABORT INTO main."t"'))

    trial.start()
    with trial.running():
        eventually(lambda: is_the_insert(activity()["applying"]), WAIT)
        # Even a fast machine must count it among the slowest statements.
        began = activity()["applying"]["seconds"]
        eventually(lambda: activity()["applying"]["seconds"] > began + 0.02, WAIT)
        if "running request" not in trial.route.exceptions:
            [request] = eventually(lambda: len(found := activity()["running"]) == 1 and found, WAIT)
            assert request["user"] == trial.user
            assert is_the_insert(request) or "SQL of the request" in trial.route.exceptions, request["sql"]
    eventually(lambda: not (now := activity())["running"] and "applying" not in now, WAIT)
    [slow] = eventually(lambda: list(filter(is_the_insert, activity()["slowest"])), WAIT)
    assert slow["runs"] == 1


@on_every_route(CANCELLED)
def test_cancelled_write_leaves_nothing_and_says_so(trial):
    trial.start()
    outcome = trial.run()
    assert (outcome.is_success, outcome.rows) == (False, 0) and trial.write.error in outcome.text, outcome
    assert listed(trial, "table=t") == []
    assert trial.route.name != "rows" or trial.get("/db/queue", trial.receiver)["dead_letters"] == 1
    trial.must(OTHER_WRITE)
    for node in trial.nodes:
        eventually(lambda: trial.ask("POST", "/db/query?level=none", [SELECT], node).results[0].get("values")
                   == [OTHER_ROW], WAIT)


@on_every_route(FAILURE, CHANGE, NO_CHANGE, LONG, LATE_FAILURE, ORPHAN, TOO_MANY_ROWS, NO_RIGHT, TIMEOUT,
                combines_variants=True, with_pattern=True,
                also_quick=lambda case: case.write is TOO_MANY_ROWS)
def test_reported_outcome_is_what_is_stored(trial):
    trial.start()
    outcome = trial.run()
    assert outcome.is_success == (not trial.write.error) and trial.write.error in outcome.text, outcome
    assert outcome.rows == len(trial.stored()), outcome
    assert trial.write is LATE_FAILURE or outcome.rows == trial.write.is_stored


@pytest.mark.slow
@pytest.mark.parametrize("case", [case for case in cases(CHANGE) if not case.variants], ids=str)
def test_outcome_after_a_lost_quorum_is_true_or_unknown(trial):
    """The leader has the write in its log when it steps down, and may commit it after the next election."""
    trial.start(has_follower=True)
    follower = trial.nodes[1]
    trial.before_commit = lambda: follower.signal(signal.SIGSTOP)
    with ThreadPoolExecutor(1) as pool:
        sent = pool.submit(trial.run)
        eventually(lambda: trial.get("/status?key=store.raft.state") != "Leader", WAIT)
        follower.signal(signal.SIGCONT)
    eventually(lambda: trial.ask("POST", "/db/query?level=strong", [SELECT]).status == 200, WAIT)
    assert sent.result().rows in (None, len(trial.stored())), sent.result()
