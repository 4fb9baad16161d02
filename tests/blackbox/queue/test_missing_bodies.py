"""A sender whose rows have not reached the node as a body must not get a success."""

import pytest

from protocols.raw_http import exchange, statuses

ROW = '{"line": 1}'


def head(path, *lines):
    return "\r\n".join([f"POST {path} HTTP/1.1", "Host: a", *lines, "", ""]).encode()


@pytest.mark.parametrize("path", ["/db/rows/log", "/db/rows/log?wait", "/db/execute?queue&wait", "/db/load"])
def test_body_without_a_length_gets_411(emptied_queue, path):
    for lines in [], ["X-Token: ends with a line feed\n", f"Content-Length: {len(ROW)}"]:
        assert statuses(exchange(emptied_queue, head(path, *lines) + ROW.encode())) == [411]


def test_script_without_a_length_is_not_taken_for_the_next_request(emptied_queue):
    assert statuses(exchange(emptied_queue, head("/db/load") + b"CREATE TABLE t(a);")) == [411]


def test_rows_need_a_length_even_if_their_body_has_not_arrived(emptied_queue):
    assert statuses(exchange(emptied_queue, head("/db/rows/log"))) == [411]


def test_requests_that_say_they_are_empty_succeed(emptied_queue):
    requests = [head("/db/rows/log?wait&timeout=5s", "Content-Length: 0"),
                head("/db/rows/log", "Transfer-Encoding: chunked") + b"0\r\n\r\n",
                head("/db/execute?queue&wait", "Content-Length: 0") + b"\r\n",
                head("/db/execute?queue&wait", "Content-Length: 0", "Connection: close")]
    with emptied_queue.connect() as connection:
        connection.sendall(b"".join(requests))
        assert statuses(connection.makefile("rb").read()) == [200] * 4


def test_values_in_the_url_are_refused_unless_there_is_a_body(emptied_queue):
    client = emptied_queue.client
    for empty in b"", b"\n":
        reply = client.send("POST", "/db/rows/log?wait&line=1", empty)
        assert reply.status == 400 and '"line"' in reply.text
    for body in b"[]", ROW.encode():
        assert client.send("POST", "/db/rows/log?wait&source=hook", body).status == 200
    assert client.column("SELECT line FROM log") == [1]
