"""What .backup and .dump do to the file at their path."""

import contextlib
import http.server
import os
import subprocess
import threading

import pytest

from shell import RQLITE, environment
import sqlite_library  # noqa: F401  (before sqlite3)
import sqlite3

BODY = b"new" * 50000


@pytest.fixture
def download(tmp_path):
    """Runs a command against a server that omits `missing` bytes of its response."""
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            self.send_response(200)
            self.send_header("Content-Length", str(len(BODY) + server.missing))
            self.end_headers()
            server.meanwhile()
            self.wfile.write(BODY)

    def run(command, missing=0, meanwhile=lambda: None, **options):
        server.missing, server.meanwhile = missing, meanwhile
        return subprocess.run([RQLITE, "-e", "-p", str(server.server_port), "--command", command],
                              cwd=tmp_path, env=environment(tmp_path), capture_output=True, timeout=30,
                              check=False, **options)

    with http.server.HTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=[0.01]).start()
        yield run
        server.shutdown()


@pytest.fixture
def old(tmp_path):
    path = tmp_path / "old"
    path.write_bytes(b"old" * 60000)
    path.chmod(0o640)
    return path


@pytest.mark.parametrize("command", [".backup old", ".dump old", ".backup absent"])
def test_failed_download_changes_nothing(download, old, command):
    assert download(command, missing=1).returncode == 1
    assert (os.listdir(old.parent), old.read_bytes()) == (["old"], b"old" * 60000)


@pytest.mark.parametrize("link", [os.symlink, os.link])
def test_links_and_mode_are_kept(download, old, link):
    link(old, old.with_name("link"))
    assert download(".backup link", missing=1).returncode == 1 and old.read_bytes().startswith(b"old")
    assert download(".backup link").returncode == 0
    assert (old.read_bytes(), old.stat().st_mode & 0o777) == (BODY, 0o640)
    assert old.samefile(old.with_name("link")) and len(os.listdir(old.parent)) == 2


def test_dangling_link_gets_its_file(download, tmp_path):
    (tmp_path / "link").symlink_to("new")
    assert download(".backup link").returncode == 0
    assert (tmp_path / "new").read_bytes() == BODY


def test_descriptors_and_devices_are_written_directly(download, old):
    assert download(".dump /dev/stdout").stdout == BODY + b"SQL text file written successfully\n"
    assert [download(f".dump /dev/{name}").returncode for name in ("null", "full")] == [0, 1]
    with old.open("r+b") as file:
        assert download(f".dump /dev/fd/{file.fileno()}", pass_fds=[file.fileno()]).returncode == 0
        assert file.read() == BODY


@pytest.mark.skipif(os.geteuid() == 0, reason="root may write anywhere")
def test_permission_of_the_file_decides(download, old):
    old.chmod(0o400)
    assert download(".backup old").returncode == 1
    old.chmod(0o600)
    old.parent.chmod(0o500)
    done = download(".backup old")
    old.parent.chmod(0o700)
    assert (done.returncode, old.read_bytes()) == (0, BODY)


@pytest.mark.parametrize("target", ["old", "link"])
@pytest.mark.parametrize("name, start",
                         [("old-wal", b""), ("old-journal", bytes.fromhex("d9d505f920a163d7"))])
def test_database_with_changes_in_a_second_file_is_kept(download, old, target, name, start):
    old.with_name("link").symlink_to("old")
    second = old.with_name(name)
    done = download(f".backup {target}", meanwhile=lambda: second.write_bytes(start + bytes(512)))
    assert done.returncode == 1 and name.encode() in done.stdout and old.read_bytes().startswith(b"old")
    old.unlink()
    assert download(f".backup {target}").returncode == 1 and not old.exists()
    second.write_bytes(b"")
    assert download(f".backup {target}").returncode == 0


def test_open_database_is_kept(download, tmp_path):
    with contextlib.closing(sqlite3.connect(tmp_path / "open")) as viewer:
        viewer.executescript("PRAGMA journal_mode=WAL; CREATE TABLE t(a); PRAGMA wal_checkpoint(TRUNCATE)")
        done = download(".backup open")
        assert done.returncode == 1 and b"open is in use by another program" in done.stdout
    assert download(".backup open").returncode == 0
