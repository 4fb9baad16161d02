"""A credentials file with a pattern for many users, and the ways to shut one of them out."""

import hashlib
import json
import time

import pytest

from guards import basic, user
from node import eventually, run
from protocols.events import Events
from protocols.streams import Transaction
from protocols.tokens import Key, bearer
from queues import HOLD

ROOT = basic("root", "pw")
RIGHTS = {"perms": ["limited"], "tables": {"t": ["read", "insert"]}}
SENSORS = {"usernames": "sensor-*", **RIGHTS}
ENDLESS = "INSERT INTO t WITH RECURSIVE c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c) SELECT max(i) FROM c"


class Site:
    def __init__(self, make_node, home):
        self.make_node, self.users, self.key = make_node, home / "users.json", Key(home / "private.pem")
        (home / "public.pem").write_text(self.key.public)
        self.flags = "-auth", str(self.users), "-auth-jwt-key-file", str(home / "public.pem")

    def start(self, *entries, flags=()):
        self.save(entries)
        self.node = self.make_node(*self.flags, *flags)
        self.node.login = ROOT
        self.node.start()
        assert "error" not in self.post(ROOT, "/db/execute", ["CREATE TABLE t(a)"]).text

    def save(self, entries):
        """Returns the file's digest."""
        text = json.dumps([user("root", "all"), *entries]).encode()
        self.users.with_suffix(".new").write_bytes(text)
        self.users.with_suffix(".new").replace(self.users)
        return hashlib.sha256(text).hexdigest()

    def reload(self, *entries):
        digest = self.save(entries)
        eventually(lambda: self.file_state() == {"sha256": digest, "error": ""}, within=60)

    def file_state(self):
        return self.node.client.send("GET", "/status?key=reloaded_files.auth", None, ROOT).json

    def gauge(self):
        metrics = self.node.client.send("GET", "/metrics", None, ROOT).text
        return int(metrics.split('rqlite_file_reload_failed{flag="auth"} ')[1][0])

    def token(self, name):
        return bearer(self.key.issue("-user", name))

    def post(self, sender, path, body):
        return self.node.client.send("POST", path, body, sender)

    def name_of(self, sender):
        """What SQL calls it; None if the node refuses it."""
        reply = self.post(sender, "/db/query", ["SELECT current_user()"])
        return None if reply.status == 401 else reply.results[0]["values"][0][0]


@pytest.fixture
def site(make_node, home):
    return Site(make_node, home)


def test_one_entry_shuts_out_a_device_or_its_leaked_token(site):
    site.start(SENSORS)
    now = int(time.time())
    leaked = bearer(site.key.sign({"sub": "sensor-2", "iat": now - 60}))
    retired, other = site.token("sensor-1"), site.token("sensor-3")
    assert list(map(site.name_of, [retired, leaked, other])) == ["sensor-1", "sensor-2", "sensor-3"]
    date = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(now))
    site.reload(SENSORS, {"username": "sensor-1", "perms": []},
                {"username": "sensor-2", "tokens_issued_after": date, **RIGHTS})
    assert list(map(site.name_of, [retired, leaked, other])) == [None, None, "sensor-3"]
    assert site.name_of(site.token("sensor-2")) == "sensor-2"


def test_removing_the_only_key_refuses_its_tokens_also_after_a_restart(site, home):
    site.start(SENSORS)
    leaked = site.token("sensor-1")
    assert site.name_of(leaked) == "sensor-1"
    (home / "public.pem").write_text("")
    eventually(lambda: site.name_of(leaked) is None)
    site.node.restart()
    assert (site.name_of(leaked), site.name_of(ROOT)) == (None, "root")


def test_bad_file_shows_in_status_and_metrics_and_the_old_one_stays(site):
    site.start(SENSORS)
    before, sensor = site.file_state(), site.token("sensor-1")
    assert site.gauge() == 0
    site.save([SENSORS | {"usernames": "sensor*-"}])
    eventually(site.gauge)
    assert site.file_state()["sha256"] == before["sha256"]
    assert 'entry 2: usernames "sensor*-"' in site.file_state()["error"]
    assert site.name_of(sensor) == "sensor-1"
    site.reload(SENSORS)
    assert site.gauge() == 0


def test_token_without_a_name_is_refused(site):
    site.start(SENSORS)
    reply = site.post(bearer(site.key.issue()), "/db/query", ["SELECT 1"])
    assert reply.status == 401 and '"sub"' in reply.text
    assert "requires -auth and" in run("-auth-jwt-require-user", site.users.parent).stderr


def test_token_with_an_expiry_in_milliseconds_is_refused(site):
    site.start(SENSORS)
    token = bearer(site.key.sign({"sub": "sensor-1", "exp": int(time.time() * 1000)}))
    reply = site.post(token, "/db/query", ["SELECT 1"])
    assert reply.status == 401 and "not milliseconds" in reply.text


def test_removed_user_does_not_continue_under_its_name_with_the_rights_of_everybody(site):
    everybody, sensor = {"username": "*", **RIGHTS}, basic("sensor-1", "pw")
    site.start(everybody, user("sensor-1"))
    transaction = Transaction(site.node, "SELECT 1", flags=["interactive"], headers=sensor)
    with Events(site.node.address, "SELECT count(*) FROM t", headers=sensor) as events:
        assert events.value() == 0
        site.reload(everybody)
        assert "rolled back" in transaction.commit("INSERT INTO t VALUES(current_user())").text
        site.post(ROOT, "/db/execute", ["INSERT INTO t VALUES(1)"])
        assert '"values"' not in json.dumps(events.next(within=30))


def test_queued_write_keeps_its_time_limit_after_its_user_is_removed_and_the_node_is_killed(site):
    site.start(SENSORS | {"max_seconds": 0.05}, flags=HOLD)
    assert site.post(site.token("sensor-1"), "/db/execute?queue", [ENDLESS]).status == 200
    site.reload()
    site.node.kill()
    site.node.start()
    assert site.post(ROOT, "/db/execute?queue&wait&timeout=50s", []).status == 200
    letter = eventually(lambda: site.node.client.send("GET", "/db/queue/failed", None, ROOT).text)
    assert "timeout" in json.loads(letter)["error"]


@pytest.mark.slow
def test_file_may_have_64_mebibytes(site):
    site.start()
    site.reload(*({"username": f"sensor-{i}", "password": "pw", **RIGHTS} for i in range(60_000)))
    assert site.users.stat().st_size > 4 << 20
    assert site.name_of(basic("sensor-59999", "pw")) == "sensor-59999"
    with site.users.open("a") as file:
        file.write(" " * (64 << 20))
    eventually(lambda: "the limit is 64 MiB" in site.file_state()["error"])
