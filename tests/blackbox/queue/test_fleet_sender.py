"""examples/fleet/sender.py. tests/clients/own/test_buffer.py tests the buffer that it calls."""

import itertools
import json
import socket
import subprocess
import sys
from contextlib import closing

import pytest

import sqlite_library  # noqa: F401  (before sqlite3)
import sqlite3
from devices import EXAMPLE, sender
from fakes.http_service import HttpService, QuietHandler
from node import eventually, free_ports

NUMBERED = {"X-Rqlite-Sequence-Number": 1}


class Receiver(HttpService):
    """Gives these responses, and then accepts everything."""

    def __init__(self, *responses):
        self.requests = requests = []
        responses = list(responses)

        class Handler(QuietHandler):
            def do_POST(self):
                body = self.rfile.read(int(self.headers["Content-Length"]))
                requests.append((self.path, [json.loads(line) for line in body.splitlines()]))
                status, headers = responses.pop(0) if responses else (200, NUMBERED)
                self.send_response(status)
                for name, value in {**headers, "Content-Length": 0}.items():
                    self.send_header(name, value)
                self.end_headers()

        super().__init__(Handler)


@pytest.fixture
def files(tmp_path):
    (tmp_path / "token").write_text("token\n")
    return tmp_path / "token", tmp_path / "buffer"


def test_sender_keeps_a_reading_and_its_id_until_a_node_accepts_it(files):
    refusals = [(200, {}), (302, {"Location": "/"}), (400, {}), (408, NUMBERED), (503, {})]
    with closing(Receiver(*refusals)) as receiver:
        program = sender.Sender([f"http://{receiver.address}/prefix/"], *files)
        program.add({"celsius": 1})
        assert [program.flush() for _ in range(7)] == [False] * 5 + [True] * 2
    [first, *others] = receiver.requests
    assert first[0].startswith("/prefix/db/rows/my_readings?") and others == [first] * 5


def test_sender_passes_a_node_that_is_down_and_splits_a_large_buffer(files):
    lines = "".join(f'{{"time": {second}}}\n\n' for second in range(2))
    with closing(Receiver()) as receiver:
        down = f"http://127.0.0.1:{free_ports(1)[0]}"
        before_the_restart = sender.Sender([down], *files)
        before_the_restart.add(*({"time": second} for second in range(-2500, 0)))
        assert not before_the_restart.flush()
        subprocess.run([sys.executable, EXAMPLE / "sender.py", "--token", files[0], "--buffer", files[1],
                        down, f"http://{receiver.address}"], input=lines, text=True, check=True, timeout=60)
    assert [len(rows) for _, rows in receiver.requests][:2] == [1000, 1000]
    assert [row["time"] for _, rows in receiver.requests for row in rows] == list(range(-2500, 2))


def unsent(buffer):
    with closing(sqlite3.connect(buffer)) as database:
        return [json.loads(text)["time"] for text, in database.execute("SELECT reading FROM unsent")]


def test_sender_buffers_its_input_while_a_node_is_silent_and_skips_bad_lines(files):
    with socket.create_server(("127.0.0.1", 0)) as silent, subprocess.Popen(
            [sys.executable, EXAMPLE / "sender.py", "--token", files[0], "--buffer", files[1],
             f"http://127.0.0.1:{silent.getsockname()[1]}"], stdin=subprocess.PIPE, bufsize=0) as program:
        try:
            program.stdin.write(b'{"time": 1}\n')
            silent.settimeout(30)
            with silent.accept()[0]:
                program.stdin.write(b'{"time": nan}\n7\n\xff\n{"time": 2}\n')
                eventually(lambda: unsent(files[1]) == [1, 2])
        finally:
            program.kill()


def test_sender_ends_if_it_cannot_write_its_buffer_during_an_outage(files):
    command = [sys.executable, EXAMPLE / "sender.py", "--token", files[0], "--buffer", files[1],
               f"http://127.0.0.1:{free_ports(1)[0]}"]
    done = subprocess.run(["prlimit", "--fsize=32768", *command], input=json.dumps({"text": "a" * 50_000}),
                          text=True, capture_output=True, timeout=60)
    assert done.returncode == 1 and "sqlite3.OperationalError" in done.stderr


def test_input_waits_while_the_buffer_is_full(files):
    lines = "".join(json.dumps({"time": second, "text": "a" * 3000}) + "\n" for second in range(12))
    files[0].write_text("")  # so that it sends nothing yet
    with closing(Receiver()) as receiver, subprocess.Popen(
            [sys.executable, EXAMPLE / "sender.py", "--token", files[0], "--buffer", files[1],
             "--buffer-bytes", "50000", f"http://{receiver.address}"],
            stdin=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as program:
        try:
            program.stdin.write(lines)
            program.stdin.close()
            assert any("so the input waits" in line for line in itertools.islice(program.stderr, 20))
            files[0].write_text("token")
            assert program.wait(60) == 0
        finally:
            program.kill()
    assert [row["time"] for _, rows in receiver.requests for row in rows] == list(range(12))


def test_sender_keeps_its_readings_while_the_token_is_missing(files):
    with closing(Receiver()) as receiver:
        program = sender.Sender([f"http://{receiver.address}"], *files)
        program.add({"celsius": float("nan")})
        files[0].unlink()
        assert not program.flush()
        files[0].write_text("new")
        assert program.flush() and len(receiver.requests) == 1
