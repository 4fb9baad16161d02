"""The table of routes by which a write reaches the database, and the writes that tests send on them.

A new route needs a function here, and a line in ROUTES. test_write_routes.py then tries it with every
feature that sees writes.

Each write inserts rows into the table t, because /db/rows and an undo take no SQL. The table's
constraints make it fail, change nothing, or run for long.
"""

import itertools
import json
import signal
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from typing import Callable, NamedTuple

from guards import basic, user
from members import CALM, Member
from node import eventually
from past import await_recording
from protocols.coding_agent import Agent
from protocols.hrana_socket import HranaSocket
from protocols.streams import NO_EXPIRY, atomic, execute, statement
from protocols.tokens import Key, bearer

WAIT = 120  # seconds, for anything that must happen
OUTCOME = "X-Rqlite-Outcome"
SELECT = "SELECT id, v FROM t ORDER BY id"
TABLE = """CREATE TABLE t(id INTEGER PRIMARY KEY, v NOT NULL ON CONFLICT IGNORE,
                          parent REFERENCES t DEFERRABLE INITIALLY DEFERRED)"""
# Large values count as many steps, and take less CPU time than a loop. SQLite checks the count
# at jumps, such as that of iif().
MANY_STEPS = " + ".join(["iif(length(hex(zeroblob(200000 + id))), 1, 0)"] * 150)


class Write(NamedTuple):
    name: str
    rows: list  # id, v and parent of each
    is_stored: bool = False
    error: str = ""  # a part of the message that the sender gets
    is_long: bool = False
    is_cancelled: bool = False
    limits: dict = {}  # without which it would succeed, so only a limited user sends it

    @property
    def statements(self):
        return [insert(row) for row in self.rows]


def insert(*rows):
    values = ", ".join(f"({', '.join('NULL' if v is None else repr(v) for v in row)})" for row in rows)
    return f"INSERT INTO t(id, v, parent) VALUES{values}"


GOOD_ROW = (1, "zebra", None)
CHANGE = Write("change", [GOOD_ROW], is_stored=True)
NO_CHANGE = Write("no_change", [(1, None, None)])
FAILURE = Write("failure", [(1, "bad", None)], error="CHECK constraint failed")
LONG = Write("long", [(1, "long", None)], is_stored=True, is_long=True)
CANCELLED = Write("cancelled", LONG.rows, error="cancelled", is_long=True, is_cancelled=True)
# Whether the first row stays depends on the route.
LATE_FAILURE = Write("late_failure", [GOOD_ROW, (2, "bad", None)], error=FAILURE.error)
TOO_MANY_ROWS = Write("max_rows", [GOOD_ROW, (2, "yak", None)], error="max_rows", limits={"max_rows": 1})
NO_RIGHT = Write("no_right", [GOOD_ROW], error="lacks the right",
                 limits={"tables": {"t": ["read", "delete"]}})
TIMEOUT = Write("max_seconds", LONG.rows, error="timeout", is_long=True, limits={"max_seconds": 0.001})
ORPHAN = Write("deferred_key", [(1, "orphan", 9)], error="FOREIGN KEY constraint failed")


class Outcome(NamedTuple):
    """What a route reports."""
    is_success: bool
    rows: int | None  # how many it says are stored; None if that is unknown
    text: str


class Trial:
    """A new cluster, in which one write is the first to change rows. An earlier one could hide that a
    feature misses this route."""

    def __init__(self, case, home, pause_library):
        self.case, self.route, self.write, self.home = case, case.route, case.write, home
        self.user = "app" if case.is_limited else "root"
        self.credentials, self.token = basic(self.user, "pw"), f"{self.user}:pw"
        self.nodes = []
        self._hold = home / "hold"
        self._must_hold = False
        app = user("app", "limited") | {"tables": {"t": ["read", "insert"]}} | self.write.limits
        self._flags = ["-fk", "-jobs", self.save("jobs.json", []), *NO_EXPIRY]
        if case.has_pattern:
            app = {key: value for key, value in app.items() if key not in ("username", "password")}
            app["usernames"] = "a*"
            key = Key(home / "private.pem")
            (home / "public.pem").write_text(key.public)
            self.token = key.issue("-user", self.user, "-expires-in", "1d")
            self.credentials = bearer(self.token)
            self._flags += ["-auth-jwt-key-file", str(home / "public.pem")]
        self._flags += ["-auth", self.save("users.json", [user("root", "all"), app])]
        if self.write.is_long:
            self._flags += ["-extensions-path", str(pause_library)]

    def save(self, name, value):
        (self.home / "new").write_text(json.dumps(value))
        return str((self.home / "new").replace(self.home / name))

    def start_node(self, *flags):
        name = str(len(self.nodes) + 1)
        node = Member(self.home / name, "-node-id", name, *self._flags, *flags)
        node.login = basic("root", "pw")
        self.nodes.append(node)
        node.start()
        return node

    def start(self, *flags, has_follower=False):
        """Does everything that comes before the write."""
        if has_follower or self.case.is_forwarded:
            first = self.start_node(*flags, *CALM)
            follower = self.start_node(*flags, *CALM, "-join", first.raft_address, "-join-as", "root")
            follower.await_log("successfully joined cluster at")
        else:
            self.start_node(*flags)
        self.leader, self.receiver = self.nodes[0], self.nodes[1 if self.case.is_forwarded else 0]
        await_recording(*self.nodes)
        self.must(TABLE)
        self.prepared = self.route.prepare(self)
        rule = "v <> 'bad'"
        if self.write.is_long:
            rule = f"v <> 'long' OR ({MANY_STEPS} AND wait_while_exists('{self._hold}') IS NULL)"
        self.last_index_before = self.must(f"ALTER TABLE t ADD checked CONSTRAINT rule CHECK({rule})")

    def close(self):
        for node in self.nodes:
            node.kill()
            print(node.whole_log()[-5000:])

    # The operator's requests, by default to the leader.

    def ask(self, method, path, body=None, node=None):
        node = node or self.leader
        with closing(node.new_client(WAIT)) as client:
            return client.send(method, path, body, node.login)

    def get(self, path, node=None):
        reply = self.ask("GET", path, node=node)
        assert reply.status == 200, reply.text
        return reply.json

    def must(self, *statements, node=None):
        """Returns the index of the write."""
        reply = self.ask("POST", "/db/execute?raft_index", statements, node)
        assert reply.status == 200 and '"error"' not in reply.text, reply.text
        return reply.json["raft_index"]

    def stored(self, node=None):
        [result] = self.ask("POST", "/db/query?level=linearizable", [SELECT], node).results
        assert "error" not in result, result
        return result.get("values", [])

    # The write.

    def post(self, path, body=None, headers=None):
        """A request of the write's sender."""
        return self.receiver.new_client(WAIT).send("POST", path, body, self.credentials | (headers or {}))

    def send(self):
        if not self.route.runs_before_commit:
            self.before_commit()
        return self.route.send(self)

    def before_commit(self):
        if self._must_hold:
            self._hold.touch()

    @contextmanager
    def running(self):
        """Sends a long write, which cannot end within the block. Yields the future of its outcome."""
        def is_open():
            assert not outcome.done(), outcome.result()
            return all(self.get("/activity", node).get("applying", {}).get("long")
                       for node in {self.leader, self.receiver})

        self._must_hold = True
        with ThreadPoolExecutor(1) as pool:
            outcome = pool.submit(self.send)
            try:
                eventually(is_open, WAIT)
                yield outcome
            finally:
                self._must_hold = False
                self._hold.unlink(missing_ok=True)

    def run(self):
        """Sends the write, and cancels it if it is of that kind. Returns its outcome."""
        if not self.write.is_cancelled:
            return self.send()
        with ThreadPoolExecutor(1) as pool, self.running() as outcome:
            name = self.get("/activity", self.receiver)["applying"]["request"]
            reply = pool.submit(self.ask, "POST", f"/activity?stop={name}", node=self.receiver)
            # Nothing interrupts the extension that holds the write, so the response may have to wait
            # for the end of this block. The entry after the write's own is its refusal.
            index = int(name.split(".")[0])
            eventually(lambda: reply.done() or self.get("/status?key=store.raft.commit_index") > index, WAIT)
        assert reply.result().status == 200, reply.result().text
        return outcome.result()


# Each route sends the write, and reads the response as the manual tells a client to.

def text_of(reply):
    return f"{reply.status} {reply.headers.get(OUTCOME, '-')} {reply.text}"


def all_or_nothing(trial, is_success, is_known, text):
    """For responses that count no rows."""
    if is_success:
        return Outcome(True, sum(v is not None for _, v, _ in trial.write.rows), text)
    return Outcome(False, 0 if is_known else None, text)


def outcome_of_results(reply, is_atomic=False):
    if OUTCOME in reply.headers or reply.status != 200 or "error" in reply.json:
        return Outcome(False, 0 if reply.headers[OUTCOME] == "not-stored" else None, text_of(reply))
    is_success = not any("error" in each for each in reply.results)
    rows = sum(each.get("rows_affected", 0) for each in reply.results)
    return Outcome(is_success, rows if is_success or not is_atomic else 0, text_of(reply))


def statements_to(path, is_atomic=False):
    return lambda trial: outcome_of_results(trial.post(path, trial.write.statements), is_atomic)


def load(trial):
    reply = trial.post("/db/load", insert(*trial.write.rows) + ";", {"Content-Type": "text/plain"})
    return outcome_of_results(reply)


def outcome_of_dead_letter(trial, reply):
    """Waits for the queue. A request without a dead letter has succeeded."""
    assert reply.status == 200, reply.text
    assert trial.ask("POST", "/db/execute?queue&wait&timeout=1h", [], trial.receiver).status == 200
    letters = trial.ask("GET", "/db/queue/failed", node=trial.receiver)
    text = f"{text_of(reply)} {letters.text}"
    if not letters.text:
        return all_or_nothing(trial, True, True, text)
    rows = len(trial.write.rows) - len(letters.json["statements"])
    return Outcome(False, None if letters.json.get("may_have_been_stored") else rows, text)


def queue(trial):
    return outcome_of_dead_letter(trial, trial.post("/db/execute?queue", trial.write.statements))


def queue_and_wait(trial):
    reply = trial.post("/db/execute?queue&wait&timeout=1h", trial.write.statements)
    outcome = outcome_of_results(reply)
    return all_or_nothing(trial, True, True, outcome.text) if outcome.is_success else outcome


def rows(trial):
    objects = [dict(zip(("id", "v", "parent"), row)) for row in trial.write.rows]
    reply = trial.post("/db/rows/t?wait&timeout=1h", objects)
    if reply.status != 200:
        return outcome_of_results(reply)
    outcome = outcome_of_dead_letter(trial, reply)
    assert outcome.is_success == ('"error"' not in reply.text), outcome
    assert reply.headers[OUTCOME] != "not-stored" or outcome.rows == 0, outcome
    return outcome


def make_dead_letter(trial):
    trial.must("DROP TABLE t")
    assert "no such table" in queue(trial).text
    trial.must(TABLE)


def resend(trial):
    reply = trial.ask("POST", "/db/queue/failed?all&timeout=1h", node=trial.receiver)
    outcome = outcome_of_dead_letter(trial, reply)
    assert reply.json == {"stored": outcome.is_success, "failed": not outcome.is_success, "skipped": 0}
    return outcome


def transaction(trial):
    begun = trial.post("/db/transaction", trial.write.statements)
    if "transaction" not in begun.json:
        return Outcome(False, 0, text_of(begun))
    trial.before_commit()
    commit = trial.post(f"/db/transaction/{begun.json['transaction']}/commit")
    text = f"{text_of(begun)} {text_of(commit)}"
    if commit.status == 200:
        return outcome_of_results(begun)._replace(text=text)
    is_known = commit.status in (409, 422, 503) or "was rolled back" in commit.text
    return Outcome(False, 0 if is_known else None, text)


def outcome_of_libsql(results, errors, response):
    text = json.dumps(response)
    if errors:
        is_unknown = any(each["code"] in ("OUTCOME_UNKNOWN", "TRANSACTION_ABORTED") for each in errors)
        return Outcome(False, None if is_unknown else 0, text)
    return Outcome(True, sum(each["affected_row_count"] for each in results), text)


def outcome_of_messages(*messages):
    """Of the statements of one transaction."""
    return outcome_of_libsql([each["response"]["result"] for each in messages if "response" in each],
                             [each["error"] for each in messages if "error" in each], messages)


def pipeline(trial, *requests, baton=None):
    reply = trial.post("/v3/pipeline", {"baton": baton, "requests": requests})
    assert reply.status == 200, reply.text
    return reply


def libsql_statement(trial):
    reply = pipeline(trial, execute(insert(*trial.write.rows)), {"type": "close"})
    return outcome_of_messages(reply.results[0])


def libsql_batch(trial):
    message = pipeline(trial, atomic(*trial.write.statements), {"type": "close"}).results[0]
    if "error" in message:
        return outcome_of_messages(message)
    steps = message["response"]["result"]
    return outcome_of_libsql(filter(None, steps["step_results"]), list(filter(None, steps["step_errors"])),
                             message)


def libsql_transaction(trial):
    begun = pipeline(trial, *map(execute, ["BEGIN IMMEDIATE", *trial.write.statements]))
    end = "ROLLBACK" if any("error" in each for each in begun.results) else "COMMIT"
    trial.before_commit()
    ended = pipeline(trial, execute(end), {"type": "close"}, baton=begun.json["baton"])
    return outcome_of_messages(*begun.results, ended.results[0])


def libsql_socket(trial):
    socket = HranaSocket(trial.receiver).start(trial.token)
    socket.connection.settimeout(WAIT)
    message = socket.ask("execute", stream_id=0, stmt=statement(insert(*trial.write.rows)))
    socket.disconnect()
    return outcome_of_messages(message)


def mcp(trial):
    agent = Agent(trial.receiver, trial.credentials)
    is_success, text = agent.call("write", sql="; ".join(trial.write.statements))
    return all_or_nothing(trial, is_success, "outcome is unknown" not in text, text)


def job(trial):
    """Schedules a daily job for the next moment, so that it runs once."""
    def schedule(*jobs):
        trial.save("jobs.json", jobs)
        trial.leader.signal(signal.SIGHUP)
        eventually(lambda: set(trial.get("/status?key=jobs")) == {each["name"] for each in jobs}, WAIT)

    def ended(name):
        status = trial.get(f"/status?key=jobs.{name}")
        return status if status["last_success"] or status["error"] else None

    for attempt in itertools.count():
        due = time.time() + 0.3 * 2 ** attempt
        once = {"name": "once", "every": "24h", "offset": f"{int(due % 86400 * 1000) + 1}ms",
                "timeout": "1h", "sql": trial.write.statements}
        schedule(once)
        if time.time() < due:
            eventually(lambda: ended("once"), WAIT)
        else:
            # The node may have read the file too late. Jobs run in order, so a later one shows that.
            schedule(once, {"name": "later", "every": "1s", "sql": "SELECT 1"})
            eventually(lambda: ended("later"), WAIT)
        status = ended("once")
        schedule()
        if status:
            rows = None if "leadership lost" in status["error"] else status["rows"]
            return Outcome(not status["error"], rows, f"{status['rows']} {status['error']}")


def insert_and_delete(trial):
    """The only rows that are written before a write under test: an undo needs something to take back."""
    trial.must(*trial.write.statements)
    return trial.must("DELETE FROM t")


def undo(trial):
    reply = trial.post(f"/db/undo/{trial.prepared}")
    if reply.status == 200:
        return Outcome(True, reply.json["restored"], text_of(reply))
    return Outcome(False, 0 if reply.status in (409, 410, 503, 507) else None, text_of(reply))


class Route(NamedTuple):
    name: str
    send: Callable[[Trial], Outcome]
    prepare: Callable[[Trial], object] = lambda trial: None
    sql: str = "INSERT INTO"  # a part of what history shows
    user: str = ""  # whom history names, if not the sender
    runs_before_commit: bool = False  # on a private branch; `send` must then call before_commit()
    # Intended exceptions, each with its reason. A key is "limited", "follower" or the name of a write
    # that does not apply, or else a check that test_write_routes.py leaves out.
    exceptions: dict = {}


ROUTES = [
    Route("execute", statements_to("/db/execute?timeout=1h")),
    Route("request", statements_to("/db/request?transaction&timeout=1h", is_atomic=True)),
    Route("script", statements_to("/db/script?timeout=1h")),
    Route("queue", queue, exceptions={
        "running request": "the request ends when the queue has accepted it"}),
    Route("queue_wait", queue_and_wait),
    Route("rows", rows, exceptions={
        "SQL of the request": "the request has JSON objects"}),
    Route("resend", resend, make_dead_letter, exceptions={
        "running request": "it is that of the operator, and only names dead letters"}),
    Route("load", load, exceptions={
        "limited": "the permission load is not subject to limits",
        "SQL of the request": "it is listed before its body has arrived"}),
    Route("transaction", transaction, runs_before_commit=True, exceptions={
        "SQL of the request": "the request only commits"}),
    Route("libsql_statement", libsql_statement),
    Route("libsql_batch", libsql_batch),
    Route("libsql_transaction", libsql_transaction, runs_before_commit=True, exceptions={
        "SQL of the request": "the request only commits"}),
    Route("libsql_socket", libsql_socket),
    Route("mcp", mcp),
    Route("job", job, user="job:once", exceptions={
        "limited": "jobs have all rights",
        "follower": "only the leader runs jobs",
        "running request": "no client has sent it"}),
    Route("undo", undo, insert_and_delete, sql="/* undo", exceptions={
        "limited": "history shows the rows of all tables, so limited users cannot undo",
        "deferred_key": "a missing parent is a conflict, which the undo finds before it writes",
        "SQL of the request": "the request only names a write"}),
]


class Case(NamedTuple):
    route: Route
    write: Write
    is_limited: bool
    is_forwarded: bool
    has_pattern: bool = False  # the limited user has a token, and no entry of its own

    @property
    def variants(self):
        return ["limited"] * self.is_limited + ["follower"] * self.is_forwarded

    def __str__(self):
        return "-".join([self.route.name, self.write.name, *self.variants, *["pattern"] * self.has_pattern])


def cases(*writes):
    """These writes on each route: also from a limited user, through a follower, and both."""
    every = itertools.starmap(Case, itertools.product(ROUTES, writes, (False, True), (False, True)))
    return [case for case in every if (case.is_limited or not case.write.limits)
            and not case.route.exceptions.keys() & {case.write.name, *case.variants}]
