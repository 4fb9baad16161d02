"""rqlited as scripts, service managers and people at a terminal see it."""

import json
import re
import select
import shlex
import signal
import socket
import subprocess
import time
from contextlib import contextmanager, suppress
from pathlib import Path
from xml.etree import ElementTree

import pytest

from node import HOST, ROOT, RQLITED, eventually, run
from pause import paused
from protocols.exposition import parse
from queues import LOG

LINE = r"\[\w[\w-]*\] \d{4}/\d\d/\d\d \d\d:\d\d:\d\d .+"


def usage():
    return run("-h").stderr


# What ends at once.

def test_missing_data_directory_is_fatal():
    done = run()
    assert done.returncode == 1
    assert re.match(r"\[rqlited\] \d{4}/\d\d/\d\d \d\d:\d\d:\d\d failed to parse command-line "
                    r"flags: missing required argument: DataPath\n", done.stderr)
    assert "\nUsage: rqlited " in done.stderr and done.stderr.count("\n") < 24


@pytest.mark.parametrize("flag", ["-h", "-help", "--help", "--h"])
def test_help_goes_to_stderr_and_succeeds(flag):
    done = run(flag)
    assert (done.returncode, done.stdout) == (0, "")
    assert done.stderr == usage()


def test_help_has_the_documented_layout():
    text = usage()
    assert re.match(r"\n[^\n]+\n\n[^\n]*rqlite\.io[^\n]*\n\n"
                    r"Usage: rqlited \[flags\] <data directory>\n\nBasics:\n", text)
    entry = r"  -[\w-]+(?: (?:string|int|uint|duration))?\n    \t.+\n"
    groups = re.findall(rf"\n[A-Z].*:\n  Example: (.+)\n\n((?:{entry})+)", text)
    assert sum(flags.count("\t") for _, flags in groups) == text.count("\n  -")
    for example, flags in groups:
        assert all(f"  {word}" in flags for word in example.split() if word.startswith("-"))
        assert run(*example.split(), "-version").returncode == 0


@pytest.mark.parametrize("flag, default", [
    ("fk", None),
    ("http-addr string", '"localhost:4001"'),
    ("http-adv-addr string", None),
    ("http-cert string", None),
    ("http-key string", None),
    ("http-ca-cert string", None),
    ("http-verify-client", None),
    ("http-verify-common-name string", None),
    ("raft-addr string", '"localhost:4002"'),
    ("node-id string", None),
    ("db-max-ro-conns int", "256"),
    ("write-queue-capacity int", "1024"),
    ("write-queue-batch-size int", "128"),
    ("write-queue-timeout duration", "50ms"),
    ("write-queue-tx", None),
    ("raft-log-level string", '"WARN"'),
    ("raft-snap uint", "8192"),
    ("raft-snap-wal-size uint", "4194304"),
    ("raft-snap-int duration", "10s"),
    ("raft-heartbeat-timeout duration", "1s"),
    ("version", None),
])
def test_help_shows_name_type_and_default(flag, default):
    entry = re.search(rf"^  -{flag}\n    \t(.+)$", usage(), re.M)
    assert entry
    shown = re.search(r" \(default (.+)\)$", entry[1])
    assert (shown and shown[1]) == default


def test_version_has_eight_fields_and_then_the_release():
    done = run("-version")
    assert (done.returncode, done.stdout) == (0, "")
    assert re.fullmatch(r"rqlited \S+ linux \S+ \S+ sqlite3\.\S+ \(commit \S+, compiler \S+\)\n"
                        r"rqlite\+\+ \d\S+\n", done.stderr)


def test_version_ignores_other_flags():
    assert run("-version", "-http-addr", "nonsense").returncode == 0


# Flags.

SYNTAX = [
    (["-foo"], "flag provided but not defined: -foo"),
    (["--foo=1"], "flag provided but not defined: -foo"),
    (["-raft-snap", "x"], 'invalid value "x" for flag -raft-snap: parse error'),
    (["-raft-snap", "-1"], 'invalid value "-1" for flag -raft-snap: parse error'),
    (["-write-queue-capacity", "9" * 20],
     f'invalid value "{"9" * 20}" for flag -write-queue-capacity: value out of range'),
    (["-write-queue-timeout", "50"], 'invalid value "50" for flag -write-queue-timeout: parse error'),
    (["-fk=maybe"], 'invalid boolean value "maybe" for -fk: parse error'),
    (["-node-id"], "flag needs an argument: -node-id"),
    (["---x"], "bad flag syntax: ---x"),
    (["-=x"], "bad flag syntax: -=x"),
]


@pytest.mark.parametrize("arguments, message", SYNTAX, ids=[" ".join(a) for a, _ in SYNTAX])
def test_bad_flag_syntax_exits_2_and_shows_the_usage(arguments, message):
    done = run(*arguments)
    assert (done.returncode, done.stdout) == (2, "")
    assert done.stderr == message + "\n" + usage() + "\n" + message + "\n"  # where people look


@pytest.mark.parametrize("arguments, directory, extra", [
    (["d", "extra", "-fk"], "d", "extra -fk"),
    (["-fk", "false", "d"], "false", "d"),
    (["-", "d"], "-", "d"),
    (["--", "-d", "e"], "-d", "e"),
])
def test_arguments_after_data_directory_are_refused(arguments, directory, extra):
    done = run(*arguments)
    assert done.returncode == 1
    assert done.stderr == f"arguments after data directory ({directory}) are not accepted ([{extra}])\n"


INVALID = [
    (["-fk"], "data directory path is required"),
    (["  "], "data directory path is required"),
    (["-http-cert", "c.pem", "-http-verify-common-name", "x", "d"],
     "either both -http-cert and -http-key must be set, or neither"),
    (["-http-key", "k.pem", "d"], "either both -http-cert and -http-key must be set, or neither"),
    (["-http-verify-common-name", "x", "-raft-addr", "localhost:4001", "d"],
     "-http-verify-common-name requires -http-verify-client"),
    (["-raft-addr", "localhost:4001", "d"], "HTTP and Raft addresses must differ"),
    (["-http-addr", "http://localhost:4001", "d"],
     "HTTP options should not include protocol (http:// or https://)"),
    (["-http-adv-addr", "HTTPS://a:1", "d"],
     "HTTP options should not include protocol (http:// or https://)"),
    (["-http-addr", "localhost", "d"], "HTTP bind address not valid"),
    (["-http-adv-addr", "localhost", "d"], "HTTP advertised HTTP address not valid"),
    (["-http-adv-addr", "a\r\nX: b:1", "d"], "HTTP advertised HTTP address not valid"),
    (["-http-addr", "0.0.0.0:4001", "d"],
     "advertised HTTP address is not routable (0.0.0.0), specify it via -http-addr or -http-adv-addr"),
    (["-http-addr", "[::]:4001", "d"],
     "advertised HTTP address is not routable (::), specify it via -http-addr or -http-adv-addr"),
    (["-raft-addr", "localhost", "d"], "raft bind address not valid"),
    (["-raft-addr", "localhost:raft", "d"], "raft bind port not valid"),
    (["-raft-adv-addr", "localhost", "d"], "raft advertised address not valid"),
    (["-raft-addr", "0.0.0.0:4002", "d"],
     "advertised Raft address is not routable (0.0.0.0), specify it via -raft-addr or -raft-adv-addr"),
    (["-raft-adv-addr", "localhost:raft", "d"], "raft advertised port is not valid"),
    (["-http-adv-addr", "a:1", "-raft-adv-addr", "a:1", "d"],
     "advertised HTTP and Raft addresses must differ"),
    (["-node-cert", "c.pem", "d"], "either both -node-cert and -node-key must be set, or neither"),
    (["-node-verify-common-name", "n", "d"],
     "-node-verify-common-name requires -node-verify-client"),
    (["-node-verify-client", "d"],
     "-node-ca-cert and -node-verify-client require -node-cert and -node-key"),
    (["-http-verify-client", "d"],
     "-http-ca-cert and -http-verify-client require -http-cert and -http-key"),
    (["-auth", "", "d"],
     "-auth must not be empty: leave it out to run this node without that protection"),
    (["-join", "a:1,b", "d"], "b is an invalid join address"),
    (["-join", "localhost:4002", "d"], "node cannot join with itself unless bootstrapping"),
    (["-join", "a:1", "-bootstrap-expect", "2", "-raft-non-voter", "d"],
     "bootstrapping only applicable to voting nodes"),
    (["-join", "a:1", "-disco-mode", "dns", "d"],
     "disco mode cannot be used when also explicitly joining a cluster"),
    (["-disco-mode", "etcd-kv", "-bootstrap-expect", "3", "d"],
     "bootstrapping not applicable when using etcd-kv"),
    (["-disco-mode", "dns-srv", "d"],
     "bootstrap-expect value required when using dns-srv with a voting node"),
    (["-disco-mode", "mdns", "d"],
     "disco mode must be one of consul-kv, etcd-kv, dns, or dns-srv"),
    (["-join", "a:1", "-join-attempts", "0", "d"], "-join-attempts must be greater than 0"),
    (["-cluster-connect-timeout", "0s", "d"],
     "-cluster-connect-timeout must be greater than 0"),
    (["-http-addr", "localhost", "-raft-addr", "localhost", "d"],
     "HTTP and Raft addresses must differ"),
    (["-raft-reap-node-timeout", "0s", "d", "extra"],
     "-raft-reap-node-timeout must be greater than 0"),
    (["-raft-reap-read-only-node-timeout", "-1m", "d"],
     "-raft-reap-read-only-node-timeout must be greater than 0"),
]


@pytest.mark.parametrize("arguments, message", INVALID, ids=[" ".join(a) for a, _ in INVALID])
def test_an_invalid_value_is_fatal(arguments, message):
    done = run(*arguments)
    assert (done.returncode, done.stdout) == (1, "")
    assert done.stderr == f"fatal: {message}\n"


def test_removed_flag_is_refused_with_reason():
    done = run("-on-disk-path", "x", "d")
    assert (done.returncode, done.stdout) == (1, "")
    assert done.stderr == ("fatal: -on-disk-path is not supported: the database is the file "
                           "db.sqlite in the data directory\n")
    assert "-on-disk-path" not in usage()


@pytest.mark.parametrize("flag", ["-fk", "--fk", "-fk=true", "-fk=T", "--fk=1"])
def test_boolean_flag_accepts_all_spellings_of_true(start_node, flag):
    assert start_node(flag).client.status("store.db_conf.fk_constraints") is True


def test_the_last_of_two_flags_wins(start_node):
    node = start_node("-fk", "-write-queue-capacity", "5", "-fk=false",
                      "-write-queue-capacity=0x_10", "--write-queue-timeout=1m1.5s")
    assert node.client.status("store.db_conf.fk_constraints") is False
    queue = node.client.status("http.queue._default")
    assert (queue["max_size"], queue["timeout"]) == (16, "1m1.5s")


def test_node_id_flag_names_node(start_node):
    node = start_node("-node-id", "n1")
    assert node.client.status("store.leader.node_id") == "n1"
    node.await_log(f"this node (ID=n1, addr={node.raft_address}) is now Leader")


def test_foreign_keys_are_enforced_with_the_flag(start_node):
    client = start_node("-fk").client
    client.must("CREATE TABLE p(id INTEGER PRIMARY KEY)", "CREATE TABLE c(p REFERENCES p(id))")
    assert client.execute(["INSERT INTO c VALUES(1)"]).results == [
        {"error": "FOREIGN KEY constraint failed"}]


# A running node.

def test_log_lines_have_documented_format(node):
    node.stop()
    for line in node.log().splitlines():
        assert re.fullmatch(LINE, line), line


def test_log_has_messages_that_tools_search_for(node):
    node.stop()
    log = node.log()
    command = " ".join(map(re.escape, [node.process.args[0], *node.arguments()]))
    for message in (
            r"\[rqlited\] .* rqlited starting, version \S+, SQLite 3\.\S+, commit \S+, "
            r"compiler \(toolchain\) \S+, compiler \(command\) \S+",
            r"\[rqlited\] .* \S+, target architecture is \w+, operating system target is linux",
            rf"\[rqlited\] .* launch command: {command}",
            rf"\[rqlited\] .* no preexisting node state detected in {re.escape(str(node.data))}, "
            r"node may be bootstrapping",
            r"\[rqlited\] .* bootstrapping single new node",
            rf"\[store\] .* this node \(ID={node.raft_address}, addr={node.raft_address}\) "
            r"is now Leader",
            rf"\[rqlited\] .* node HTTP API available at http://{node.address}",
            rf"\[rqlited\] .* connect using the command-line tool via 'rqlite -H {HOST} "
            rf"-p {node.port}'",
            r'\[rqlited\] .* received signal "terminated"'):
        assert re.search(f"^{message}$", log, re.M), message
    assert log.splitlines()[-1].endswith(" rqlite server stopped")


def test_stdout_has_only_the_banner(node):
    node.stop()
    out = (node.home / "stdout").read_text()
    assert "[" not in out and len(out.splitlines()) < 20


def test_a_restart_finds_its_state(node):
    node.restart()
    node.await_log(f"preexisting node state detected in {node.data}")
    assert "bootstrapping" not in node.log()


@pytest.mark.parametrize("number, name", [(signal.SIGTERM, "terminated"),
                                          (signal.SIGINT, "interrupt")])
def test_a_signal_stops_the_node_with_exit_code_0(node, number, name):
    node.signal(number)
    assert node.wait() == 0
    node.await_log(f'received signal "{name}"')


def test_signal_during_startup_stops_node(make_node):
    for delay in (0, 0.002, 0.005, 0.01, 0.02):
        node = make_node()
        node.launch()
        eventually(lambda node=node: "starting, version" in node.log(), every=0.001)
        time.sleep(delay)
        assert node.stop() == 0


@contextmanager
def launched_as_service(node, is_abstract=False):
    """Yields the socket on which the service manager receives notifications."""
    name = f"{node.home.parent}/notify"
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        manager.bind("\0" + name if is_abstract else name)
        manager.settimeout(60)
        node.wrapper = ["env", f"NOTIFY_SOCKET={'@' if is_abstract else ''}{name}"]
        node.launch()
        yield manager


@pytest.mark.parametrize("is_abstract", [False, True])
def test_service_manager_is_notified_of_readiness_and_stop(make_node, is_abstract):
    node = make_node()
    with launched_as_service(node, is_abstract) as manager:
        assert manager.recv(100) == b"READY=1"
        assert node.is_ready()
        node.signal(signal.SIGTERM)
        assert manager.recv(100) == b"STOPPING=1"
        assert node.wait() == 0


def test_service_manager_is_asked_for_the_time_that_a_stop_may_take(make_node, home):
    settings = home / "backup.json"
    settings.write_text(json.dumps({
        "type": "file", "interval": "1h", "timestamp": True, "history": "1s", "stop_timeout": "5m",
        "sub": {"dir": str(home / "backups"), "name": "db"}}))
    node = make_node("-auto-backup", str(settings), "-write-queue-drain-timeout", "2m")
    with launched_as_service(node) as manager:
        assert manager.recv(100) == b"READY=1"
        node.signal(signal.SIGTERM)
        assert manager.recv(100) == b"STOPPING=1"
        assert manager.recv(100) == b"EXTEND_TIMEOUT_USEC=510000000"
        assert node.wait() == 0


def test_reload_of_the_service_keeps_a_node_without_credentials_running(make_node):
    unit = (ROOT / "packaging/debian/rqlite.rqlited.service").read_text()
    node = make_node()
    with launched_as_service(node) as manager:
        assert manager.recv(100) == b"READY=1"
        for command in re.findall(r"^ExecReload=(.*)", unit.replace("/usr/bin/rqlited", RQLITED), re.M):
            subprocess.run(shlex.split(command.replace("${MAINPID}", str(node.process.pid))), check=True)
        assert node.is_ready()
        assert node.stop() == 0


def test_service_manager_waits_for_the_replay_of_the_log(start_pausable):
    node = start_pausable()
    with paused(node) as pause:
        node.kill()
        with launched_as_service(node) as manager:
            node.await_log("node HTTP API available")
            assert not node.is_ready()
            assert not select.select([manager], [], [], 0.2)[0]
            pause.close()
            assert manager.recv(100) == b"READY=1"
            assert node.is_ready()


def test_service_manager_waits_for_the_replay_of_a_follower(make_member, pause_library):
    first = make_member("-extensions-path", str(pause_library))
    follower = make_member("-extensions-path", str(pause_library), "-raft-non-voter", first=first)
    first.start()
    follower.start()
    first.client.must(LOG)
    with paused(first) as pause:
        eventually(lambda: follower.client.status("store.raft.fsm_pending") > 0)
        follower.kill()
        with launched_as_service(follower) as manager:
            follower.await_log("node HTTP API available")
            assert not select.select([manager], [], [], 1)[0]
            pause.close()
            assert manager.recv(100) == b"READY=1"
            reply = follower.client.query(["SELECT count(*) FROM log"], level="none")
            assert reply.results[0]["values"] == [[1]]


def test_service_manager_does_not_wait_forever_for_a_majority(trio):
    """An operator who starts one member after the other would never get to the second."""
    for node in trio:
        node.kill()
    with launched_as_service(trio[0]) as manager:
        assert manager.recv(100) == b"READY=1"
        assert not trio[0].is_ready()


def test_a_stop_does_not_wait_for_idle_connections(start_pausable):
    """It closes them while a write still has time to finish."""
    node = start_pausable()
    idle = [node.connect() for _ in range(5)]
    with paused(node) as pause:
        node.signal(signal.SIGTERM)
        assert [connection.recv(1) for connection in idle] == [b""] * 5
    assert [reply.results for reply in pause.outcome] == [[{"last_insert_id": 1, "rows_affected": 1}]]
    assert node.wait() == 0
    for connection in idle:
        connection.close()


def test_stop_answers_request_in_progress(start_pausable, home):
    node = start_pausable()
    hold = home / "hold"
    hold.touch()
    with node.connect() as connection:
        # A short query would run on the HTTP thread, and block it.
        slow = json.dumps([["WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n WHERE i < 200000) "
                            "SELECT count(*) FROM n WHERE i < 200000 OR wait_while_exists(?) IS NULL",
                            str(hold)]]).encode()
        connection.sendall(b"POST /db/query HTTP/1.1\r\nHost: a\r\n"
                           b"Content-Length: %d\r\n\r\n%b" % (len(slow), slow))
        eventually(lambda: node.client.status("store.sqlite3.conn_pool_stats.ro.in_use") == 1)
        node.signal(signal.SIGTERM)
        # One signal is enough; another one does not end it before it is done.
        eventually(lambda: 'received signal "terminated"' in node.log())
        node.signal(signal.SIGINT)
        hold.unlink()
        answer = b""
        while part := connection.recv(65536):
            answer += part
    assert b"[[200000]]" in answer
    assert node.wait() == 0
    node.await_log('received signal "interrupt"')
    node.await_log("rqlite server stopped")


# Start-ups that cannot succeed.

def test_a_second_process_on_the_same_directory_is_refused(node, make_node):
    second = make_node(directory=node.home)
    code, log = second.fail_to_start()
    assert code == 1
    assert re.search(r"failed to open store: .*another process", log)
    node.client.must("CREATE TABLE t(n)")


@pytest.mark.parametrize("which, message", [
    ("port", r"failed to start HTTP server: listen tcp .*in use"),
    ("raft_port", r"failed to listen on \S+: .*in use"),
])
def test_a_busy_port_is_fatal(make_node, which, message):
    """And nothing has been founded by then, nor is it said."""
    node = make_node()
    with socket.socket() as busy:
        busy.bind((HOST, getattr(node, which)))
        busy.listen()
        code, log = node.fail_to_start()
    assert code == 1
    assert re.search(message, log)
    assert "bootstrapping single new node" not in log


def test_a_data_directory_that_is_a_file_is_fatal(make_node):
    node = make_node()
    node.home.mkdir()
    node.data.write_text("not a directory")
    code, log = node.fail_to_start()
    assert code == 1
    assert f"failed to create extension store: mkdir {node.data}: not a directory" in log


def test_data_directory_of_rqlite_is_refused_with_migration_hint(make_node):
    node = make_node()
    (node.data / "rsnapshots").mkdir(parents=True)
    (node.data / "raft.db").write_bytes(b"bolt")
    code, log = node.fail_to_start()
    assert code == 1
    assert f"{node.data}/raft.db is data of rqlite, which this program cannot read" in log
    assert sorted(path.name for path in node.data.iterdir()) == ["raft.db", "rsnapshots"]


def test_data_directory_is_created_with_parents(make_node):
    node = make_node()
    node.data = node.home / "a" / "b" / "c"
    node.start()
    assert node.stop() == 0
    assert (node.data / "db.sqlite").exists()


def test_the_data_directory_may_be_relative_and_is_trimmed(home, make_node, monkeypatch):
    monkeypatch.chdir(home)
    node = make_node()
    node.data = " relative/ "
    node.start()
    assert node.client.status("store.dir") == str(home / "relative")
    assert node.stop() == 0
    assert (home / "relative" / "db.sqlite").exists()


# Profiles.

def thread_names(node):
    names = set()
    for each in Path(f"/proc/{node.process.pid}/task").iterdir():
        with suppress(OSError):  # it has ended
            names.add((each / "comm").read_text().strip())
    return names


def test_profiles_are_created_at_start_and_written_at_stop(start_node, home):
    paths = {kind: home / kind for kind in ("cpu", "mem", "trace")}
    paths["cpu"].write_text("what an earlier run left, and longer than nothing")
    node = start_node(*(f"-{kind}-profile={path}" for kind, path in paths.items()))
    assert {path.read_text() for path in paths.values()} == {""}
    # A thread gives itself its name when it first runs, which may be late on a busy machine: that
    # of the queue has had nothing to do yet.
    threads = {"http-1", "raft", "apply", "queue"}
    eventually(lambda: threads <= thread_names(node))
    node.client.must("CREATE TABLE t(n)", "INSERT INTO t VALUES(1)")
    assert node.stop() == 0
    cpu = paths["cpu"].read_text()
    for thread in (*threads, "(ended)", "(all)"):
        assert re.search(rf"^{re.escape(thread)} .* \d+\.\d%$", cpu, re.M), cpu
    shares = [float(each) for each in re.findall(r" ([\d.]+)%$", cpu, re.M)]
    assert shares[-1] == 100
    memory = ElementTree.parse(paths["mem"]).getroot()
    assert memory.tag == "malloc" and memory.find("system") is not None
    trace = parse(paths["trace"].read_text())
    assert trace["rqlite_raft_applied_index"].value() >= 3
    assert trace["process_cpu_seconds_total"].value() > 0


def test_profiles_are_empty_after_crash(start_node, home):
    node = start_node("-cpu-profile", home / "cpu")
    node.kill()
    assert (home / "cpu").read_text() == ""


@pytest.mark.parametrize("flag, name", [("cpu", "CPU"), ("mem", "memory"), ("trace", "trace")])
def test_uncreatable_profile_is_fatal(make_node, home, flag, name):
    path = home / "nowhere" / "profile"
    node = make_node(f"-{flag}-profile", path)
    code, log = node.fail_to_start()
    assert code == 1
    assert log.splitlines()[-1].endswith(
        f"failed to create {name} profile file at {path}: "
        f"open {path}: no such file or directory")
    assert not node.data.exists()
