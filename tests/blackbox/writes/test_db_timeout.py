"""db_timeout: how long the SQL of a request may run, and that one clock decides what was too slow."""

import threading

import pytest

from node import eventually
from protocols.streams import running, stop
from tables import BAYS


@pytest.fixture
def node(emptied):
    return emptied


INSERT = "INSERT INTO bays(tag) VALUES('x')"
ENDLESS = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n) "
SLOW_WRITE = f"INSERT INTO bays {ENDLESS} SELECT i + 1000, i FROM n WHERE i < 0 OR i < 10000"
SLOW_READ = f"{ENDLESS} SELECT max(i) FROM n"
SLOW_RETURNING = SLOW_WRITE + " RETURNING id"
SOON = "300ms"  # but late enough for a busy machine to begin the request
DEADLINE = '{"results":[],"error":"context deadline exceeded"}'


def results(*each):
    return '{"results":[' + ",".join(each) + "]}"


QUERY = '{"error":"query timeout"}'
EXECUTE = '{"error":"execute timeout"}'
ONE_ROW = '{"last_insert_id":1,"rows_affected":1}'


@pytest.fixture
def bays(client):
    client.must(BAYS)
    return client


def count(client):
    return client.value("SELECT count(*) FROM bays")


def test_slow_read_is_interrupted(client):
    assert client.query([SLOW_READ, "SELECT 1"], db_timeout=SOON).text == results(QUERY, QUERY)
    assert client.query([SLOW_READ], "associative", db_timeout=SOON).text == results(
        '{"rows":[],"error":"query timeout"}')


@pytest.mark.parametrize("level", ["none", "weak", "linearizable", "strong"])
def test_slow_read_is_interrupted_at_every_level(client, level):
    reply = client.query(["SELECT 1 AS one", SLOW_READ], db_timeout=SOON, level=level).json
    assert reply["results"][0]["values"] == [[1]]
    assert reply["results"][1] == {"error": "query timeout"}


def test_interrupted_read_in_transaction_fails_request(client):
    assert client.query(["SELECT 1", SLOW_READ], "transaction", db_timeout=SOON).text == (
        '{"results":[],"error":"sql: transaction has already been committed or rolled back"}')


def test_interrupted_write_changes_nothing(bays):
    reply = bays.execute([INSERT, SLOW_WRITE, INSERT], db_timeout=SOON)
    assert reply.text == results(ONE_ROW, EXECUTE, EXECUTE)
    assert bays.column("SELECT id FROM bays") == [1]


def test_interrupted_write_rolls_back_transaction(bays):
    reply = bays.execute([INSERT, SLOW_WRITE, INSERT], "transaction", db_timeout=SOON)
    assert reply.text == results(ONE_ROW, EXECUTE)
    assert count(bays) == 0


def test_slow_returning_is_interrupted(bays):
    assert bays.execute([INSERT, SLOW_RETURNING], db_timeout=SOON).text == results(ONE_ROW, QUERY)
    assert count(bays) == 1


def test_slow_statement_of_unified_request_is_interrupted(bays):
    assert bays.request([INSERT, SLOW_READ, INSERT, "SELECT 1"], db_timeout=SOON).text == results(
        ONE_ROW, QUERY, EXECUTE, QUERY)
    assert bays.request([INSERT, SLOW_WRITE], db_timeout=SOON).text == results(
        '{"last_insert_id":2,"rows_affected":1}', EXECUTE)
    assert bays.request([INSERT, SLOW_READ, INSERT], "transaction", "associative",
                        db_timeout=SOON).text == results(
        '{"last_insert_id":3,"rows_affected":1,"rows":null}', '{"rows":[],"error":"query timeout"}')
    assert bays.request([SLOW_READ], db_timeout=SOON).text == results(QUERY)
    assert count(bays) == 2


@pytest.mark.parametrize("body", [[INSERT], [INSERT, "SELECT 1"], ["SELECT 1"]])
def test_request_with_expired_timeout_does_not_start(bays, body):
    assert bays.request(body, db_timeout="1ns").text == DEADLINE
    assert bays.execute(body, db_timeout="1ns").text == DEADLINE
    assert bays.query(body, db_timeout="1ns").text == DEADLINE
    assert count(bays) == 0


@pytest.mark.parametrize("none", ["0", "-1s"])
def test_zero_and_negative_timeouts_mean_no_limit(bays, none):
    assert "error" not in bays.execute([INSERT], db_timeout=none).text
    assert "error" not in bays.request([INSERT], db_timeout=none).text
    assert bays.query(["SELECT count(*) FROM bays"], db_timeout=none).results[0]["values"] == [[2]]


def test_request_within_timeout_has_usual_results(bays):
    for send in (bays.execute, bays.request):
        reply = send([INSERT, "nonsense", "INSERT INTO bays(tag) VALUES('y') RETURNING tag"],
                     db_timeout="1h")
        assert [list(each)[0] for each in reply.results] == ["last_insert_id", "error", "columns"]
    assert bays.query([SLOW_READ.replace("FROM n) ", "FROM n WHERE i < 9) ")],
                      db_timeout="2540400h").results[0]["values"] == [[9]]
    assert count(bays) == 4


@pytest.mark.parametrize("sql", ["BEGIN; COMMIT", "VACUUM", "PRAGMA user_version=0", "SELECT 1; SELECT 2"])
def test_any_statement_can_have_a_timeout(bays, sql):
    assert "error" not in bays.execute([INSERT, sql], db_timeout="1h").text
    assert count(bays) == 1


def test_timeout_rolls_back_the_transaction_of_a_request(bays):
    reply = bays.execute(["BEGIN", INSERT, SLOW_WRITE, "COMMIT"], db_timeout=SOON)
    assert [each.get("error") for each in reply.results] == [None, None, "execute timeout", "execute timeout"]
    assert count(bays) == 0


def test_virtual_tables_work_with_db_timeout(client):
    client.must("CREATE VIRTUAL TABLE words USING fts5(w)")
    for n in range(1, 4):
        assert client.execute(["INSERT INTO words VALUES('a')"], db_timeout="1h").text == results(
            f'{{"last_insert_id":{n},"rows_affected":1}}')
    assert client.value("SELECT count(*) FROM words WHERE words MATCH 'a'") == 3


def test_trial_run_changes_no_state(bays):
    """Neither in the counters, nor in what random() gives, nor in what others see."""
    bays.must("INSERT INTO bays(tag) VALUES('a'), ('b')")
    state = "SELECT last_insert_rowid(), changes(), total_changes()"
    watch = lambda: bays.request([state, "PRAGMA user_version=0"]).results[0]["values"]
    before = watch()
    for _ in range(3):
        assert bays.execute([f"INSERT OR REPLACE INTO bays {ENDLESS} SELECT 7, i FROM n"],
                            db_timeout=SOON).text == results(EXECUTE)
        assert watch() == before
    # What was tried and what is stored are the same.
    values = bays.request([["INSERT INTO bays(tag) VALUES(random()) RETURNING tag"],
                           "SELECT tag FROM bays ORDER BY id DESC LIMIT 1"], db_timeout="1h").results
    assert values[0]["values"] == values[1]["values"]


def test_idempotency_key_keeps_timeout_result(bays):
    send = lambda **parameters: bays.keyed("k", [INSERT, SLOW_WRITE], **parameters)
    first, second, third = send(db_timeout=SOON), send(db_timeout=SOON), send()
    assert first.text == second.text == third.text == results(ONE_ROW, EXECUTE)
    assert third.headers["Idempotency-Replayed"] == "true"
    assert count(bays) == 1


def test_replay_after_restart_keeps_timeout_result(node):
    """A restart that replays the log has another clock, and all the time of the world."""
    client = node.client
    client.must(BAYS)
    # Long, but with an end: without the verdict in the log, a replay would run it to that.
    long = ("INSERT INTO bays WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n "
            "WHERE i < 3000000) SELECT 7, max(i) FROM n")
    acknowledged = 0
    for n in range(6):
        reply = client.execute([INSERT, long.replace("7", str(100 + n)), INSERT], db_timeout="40ms")
        acknowledged += sum(each.get("rows_affected", 0) for each in reply.results)
    writers = [threading.Thread(target=lambda: node.new_client().execute(
        [INSERT, long], *flags, db_timeout="20ms")) for flags in ((), ("transaction",)) * 3]
    for each in writers:
        each.start()
    for each in writers:
        each.join()
    before = client.rows("SELECT * FROM bays ORDER BY id")
    assert len(before) >= acknowledged
    counters = client.request(["SELECT last_insert_rowid(), changes(), total_changes()",
                               "PRAGMA user_version=0"]).results[0]
    for _ in range(2):
        node.kill()
        node.start()
        assert node.client.rows("SELECT * FROM bays ORDER BY id") == before
        assert node.client.request(["SELECT last_insert_rowid(), changes(), total_changes()",
                                    "PRAGMA user_version=0"]).results[0] == counters


def test_kill_during_trial_runs_loses_no_acknowledged_write(node):
    node.client.must(BAYS)
    acknowledged = []

    def write(first):
        client = node.new_client()
        for n in range(first, first + 100_000):
            try:
                reply = client.execute([["INSERT INTO bays VALUES(?, 'x')", n]], db_timeout="10s")
            except OSError:
                return
            except Exception:  # the connection was cut in the middle of an answer
                return
            if "rows_affected" in reply.text:
                acknowledged.append(n)

    writers = [threading.Thread(target=write, args=(k * 1_000_000 + 1,)) for k in range(4)]
    for each in writers:
        each.start()
    eventually(lambda: len(acknowledged) > 500)
    node.kill()
    for each in writers:
        each.join()
    node.start()
    stored = set(node.client.column("SELECT id FROM bays"))
    assert stored.issuperset(acknowledged)
    assert len(stored) <= len(acknowledged) + len(writers)


def test_writes_continue_during_slow_read(node):
    node.client.must(BAYS)
    slow = threading.Thread(target=lambda: node.new_client().query([SLOW_READ], db_timeout="1m"))
    slow.start()
    [read] = eventually(lambda: running(node, SLOW_READ))
    for _ in range(50):
        node.client.must(INSERT)
    assert slow.is_alive()
    stop(node, read)
    slow.join()


# Freshness and levels.

def test_freshness_is_ignored_on_leader(client):
    for flags in ((), ("freshness_strict",)):
        for freshness in ("1ns", "-1s", "0", "1h"):
            for ask in (client.query, client.request):
                reply = ask(["SELECT 1 AS one"], *flags, level="none", freshness=freshness)
                assert reply.results[0]["values"] == [[1]]


@pytest.mark.parametrize("flags, parameters, message", [
    (("freshness_strict",), {}, "freshness_strict requires freshness"),
    ((), {"freshness": "1"}, "freshness is not a valid duration"),
    ((), {"freshness": ""}, "freshness is not a valid duration"),
    ((), {"db_timeout": "soon"}, "db_timeout is not a valid duration"),
    ((), {"linearizable_timeout": "1d"}, "linearizable_timeout is not a valid duration")])
def test_invalid_timeout_or_freshness_is_refused(client, flags, parameters, message):
    for ask in (client.query, client.request, client.execute):
        reply = ask(["SELECT 1"], *flags, **parameters)
        assert (reply.status, reply.text) == (400, message + "\n")


@pytest.mark.parametrize("timeout", ["0", "1s", "2562047h", "-1s"])
def test_linearizable_timeout_accepts_valid_values(bays, timeout):
    def results_of_read():
        reply = bays.query(["SELECT 1 AS one"], level="linearizable", linearizable_timeout=timeout)
        assert reply.status == 200
        return reply.results

    # A read needs no time once the node has applied its whole log.
    assert eventually(results_of_read)[0]["values"] == [[1]]
