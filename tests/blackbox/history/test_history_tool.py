"""The program rqlite-history."""

import shutil
import signal
import socket
import subprocess
from types import SimpleNamespace

import pytest

from archives import ARCHIVED, TOOL, archive, refusal, restored, tool
from members import INSERT, TABLE
from node import HOST, Node
from storages import ENVIRONMENT, Backups, directory

ROWS = [[1, "a"], [2, "b"], [3, "c"], [4, "d"], [5, "\x1b[2J\n\x9b"]]


@pytest.fixture(scope="module")
def past(tmp_path_factory):
    """A stopped node and its archive, with a write for each of ROWS. Three of them share an entry."""
    home = tmp_path_factory.mktemp("past")
    flags = Backups(home).backup(directory(home / "b"), **ARCHIVED, no_compress=True)
    node = Node(home, *flags, "-write-queue-batch-size", "3", "-write-queue-timeout", "1m")
    try:
        node.start()
        archive(node, TABLE)
        archive(node, [INSERT, "a"])
        for value in "bcd":
            node.client.queue([[INSERT, value]], *(["wait"] if value == "d" else []))
        archive(node, "CREATE VIEW v AS SELECT 1")
        archive(node, [INSERT, ROWS[4][1]])
        assert node.stop() == 0
        yield SimpleNamespace(node=node.data, storage=flags[1], folder=home / "b")
    finally:
        node.kill()
        shutil.rmtree(home)


@pytest.fixture(params=["node", "storage"])
def source(request, past):
    return getattr(past, request.param)


def writes(source, *flags):
    return [line.split("\t") for line in tool("list", source, *flags).stdout.splitlines()[1:]]


def test_restores_every_write_and_time(source):
    listed = writes(source, "-table", "T", "-min-rows", 1)[::-1]
    assert len(listed) == 5 and listed[2][0].endswith(".2")
    for number, write in enumerate(listed):
        assert restored(source, "-before", write[0]) == ROWS[:number]
        assert restored(source, "-at", write[0]) == ROWS[:number + 1]
    assert restored(source, "-before", listed[2][1]) == ROWS[:1]
    assert restored(source, "-at", listed[2][1]) == ROWS[:4]
    assert restored(source) == ROWS
    for unknown in ("9999", listed[0][0] + ".2", "2020-01-01"):
        refusal(source, "-at", unknown)


def test_list_is_filtered_and_paged_and_stays_text(source):
    listed = writes(source)
    assert listed[0][2:] == ["", "1", "t", INSERT + r" ['\x1b[2J\n\xc2\x9b']"]
    following = tool("list", source, "-limit", 3).stderr.split()[-1]
    assert writes(source, "-from", following) == listed[3:]
    assert writes(source, "-since", listed[5][1], "-until", listed[5][1]) == [listed[5]]
    assert writes(source, "-user", "eve") == writes(source, "-table", "other") == []


def test_each_missing_truncated_or_altered_object_is_named(past, backups, home):
    shutil.copytree(past.folder, home / "b")
    _, config = backups.backup(directory(home / "b"), **ARCHIVED)
    assert "replayed 6 writes" in tool("verify", config).stdout
    objects = [*home.glob("b/2*"), *sorted(home.glob("b/history/*/*"))]
    assert len(objects) >= 5

    def check_is_named(name):
        assert name in refusal(config, "-inexact")
        assert name in tool("verify", config, status=1).stderr

    for path in objects:
        content = path.read_bytes()
        for damaged in (content[:-1], content[:-9] + bytes([content[-9] ^ 1]) + content[-8:]):
            path.write_bytes(damaged)
            check_is_named(path.name)
        path.unlink()
        if path == objects[-1]:
            assert restored(config) == ROWS[:4]
        else:
            check_is_named("base-*.json" if path.suffix == ".json" else path.name[:24])
        path.write_bytes(content)
    objects[2].unlink()
    assert restored(config, "-backup-only") == []


@pytest.mark.parametrize("name", ["db", "db-wal"])
def test_never_overwrites(source, home, name):
    (home / name).write_text("mine")
    assert f"{name} exists" in tool("restore", source, home / "db", status=1).stderr
    assert [path.read_text() for path in home.iterdir()] == ["mine"]


def test_shows_progress_and_leaves_nothing_after_ctrl_c(backups, home):
    (home / "out").mkdir()
    with socket.create_server((HOST, 0)) as silent:
        _, config = backups.backup({"type": "s3", "sub": {
            "endpoint": f"http://{HOST}:{silent.getsockname()[1]}", "bucket": "rq", "path": "db",
            "access_key_id": "key", "secret_access_key": "secret"}}, **ARCHIVED)
        with subprocess.Popen([TOOL, "restore", config, home / "out/db"], stderr=subprocess.PIPE, text=True,
                              env=ENVIRONMENT) as process:
            progress, files = process.stderr.readline(), list(home.glob("out/*"))
            process.send_signal(signal.SIGINT)
            assert process.wait(20) == 130
    assert progress == "listing the storage\n" and files and not list(home.glob("out/*"))


def test_refuses_running_node_and_other_directories(node, home):
    assert "another process uses" in refusal(node.data)
    assert "not the data directory" in refusal(home)
    assert not (home / "lock").exists()


@pytest.mark.parametrize("arguments, error", [
    ("", "command is missing"), ("follow x", "unknown command"), ("restore x", "a new file"),
    ("list x -at 5", "-at cannot be used with list"), ("restore x y -at 5 -before 6", "either"),
    ("restore x y -at soon", "-at: "), ("restore x y -at=", "needs a value"), ("list x -limit 0", "-limit"),
    ("restore x y -backup-only -at 5", "needs a time"), ("list x -identity AGE-SECRET-KEY-1Q", "must not")])
def test_wrong_command_line_is_refused(arguments, error):
    assert error in tool(*arguments.split(), status=2).stderr
