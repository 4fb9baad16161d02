"""Hrana over WebSocket, as it is on the wire."""

import json
import signal

import pytest

from guards import user
from members import INSERT, TABLE
from node import eventually
from protocols.hrana_socket import BINARY, HANDSHAKE, PING, PONG, HranaSocket, frame_head
from protocols.streams import ENDLESS, NO_EXPIRY, batch, open_transactions, running, statement, stop
from transaction_samples import VALUES

PROTOCOL_ERROR, NOT_TEXT, POLICY, TOO_BIG = 1002, 1003, 1008, 1009
SHARED_FLAGS = NO_EXPIRY


@pytest.fixture
def socket(emptied):
    emptied.client.must(TABLE)
    opened = HranaSocket(emptied).start()
    yield opened
    opened.disconnect()


def test_handshake_chooses_the_highest_version(socket):
    assert "Sec-WebSocket-Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\n" in socket.head
    assert "Sec-WebSocket-Protocol: hrana3\r\n" in socket.head


@pytest.mark.parametrize("field, value, status", [
    ("Sec-WebSocket-Protocol", "hrana3-protobuf", 400), ("Sec-WebSocket-Key", "AAAA", 400),
    ("Sec-WebSocket-Version", "8", 426), ("Origin", "http://elsewhere.example", 403)])
def test_handshake_is_refused_with_a_reason(shared, field, value, status):
    reply = shared.new_client().send("GET", "/", headers=HANDSHAKE | {field: value})
    assert reply.status == status and reply.text


def test_large_values_arrive_in_fragments_and_return(socket):
    value = "ä" * 300_000
    text = json.dumps({"type": "request", "request_id": -1, "request": {
        "type": "execute", "stream_id": 0, "stmt": statement(INSERT, value)}}, ensure_ascii=False).encode()
    socket.send_frame(text[:1001], is_last=False)
    socket.send_frame(b"alive?", PING)
    socket.send_frame(text[1001:], kind=0)
    assert socket.receive_frame() == (PONG, b"alive?")
    assert socket.receive()["request_id"] == -1
    assert socket.rows(VALUES) == [[value]]


def test_cursor_returns_its_entries(socket):
    socket.must("open_cursor", stream_id=0, cursor_id=1, batch=batch("VALUES(1), (2)")["batch"])
    fetched = socket.must("fetch_cursor", cursor_id=1, max_count=9)
    assert [each["type"] for each in fetched["entries"]] == ["step_begin", "row", "row", "step_end"]
    assert fetched["done"]


@pytest.mark.parametrize("sent, code", [
    (frame_head(1) + b"{", PROTOCOL_ERROR), (frame_head(2, BINARY) + b"{}", NOT_TEXT),
    (frame_head(1 << 30), TOO_BIG)], ids=["no JSON", "binary", "announced too large"])
def test_bad_message_closes_the_socket_and_rolls_back(socket, emptied, sent, code):
    socket.rows("BEGIN IMMEDIATE")
    socket.rows(INSERT, 1)
    socket.connection.sendall(sent)
    assert socket.close_code() == code
    eventually(lambda: open_transactions(emptied) == 0)
    assert emptied.client.rows(VALUES) == []


def test_hello_must_be_small(shared):
    socket = HranaSocket(shared)
    socket.connection.sendall(frame_head(100_000))
    assert socket.close_code() == TOO_BIG


def test_endless_read_blocks_only_its_stream_and_can_be_stopped(socket, emptied):
    socket.send("execute", stream_id=0, stmt=statement(ENDLESS))
    socket.must("open_stream", stream_id=1)
    assert socket.rows("SELECT 1", stream=1) == [[1]]
    stop(emptied, *eventually(lambda: running(emptied)))
    assert socket.receive()["type"] == "response_error"


def test_pragma_of_a_stream_of_its_own_holds_for_later_streams(start_node):
    socket = HranaSocket(start_node("-fk")).start()
    for value, expected in (("OFF", 0), ("ON", 1)):
        socket.must("open_stream", stream_id=1)
        socket.rows(f"PRAGMA foreign_keys={value}", stream=1)
        socket.must("close_stream", stream_id=1)
        socket.must("open_stream", stream_id=1)
        assert [socket.rows("PRAGMA foreign_keys", stream=each) for each in (0, 1)] == [[[1]], [[expected]]]
        socket.must("close_stream", stream_id=1)


def test_permissions_are_checked_for_each_request(start_guarded):
    node = start_guarded(user("ann", "query", "execute"))
    for token in (None, "ann:wrong"):
        refused = HranaSocket(node)
        assert (refused.hello(token), refused.close_code()) == ("hello_error", POLICY)
    socket = HranaSocket(node).start("ann:pw")
    socket.rows(TABLE)
    for permissions, code in ((["query"], "SQLITE_READONLY"), ([], "UNAUTHORIZED")):
        node.users.write_text(json.dumps([user("ann", *permissions)]))
        node.signal(signal.SIGHUP)
        eventually(lambda: code in str(socket.ask("execute", stream_id=0, stmt=statement("DELETE FROM t"))))


def test_node_that_stops_closes_its_sockets(node):
    socket = HranaSocket(node).start()
    socket.rows("BEGIN IMMEDIATE")
    socket.rows(TABLE)
    node.signal(signal.SIGTERM)
    assert socket.close_code() == 1001
    socket.disconnect()
    assert node.wait() == 0


def test_waiters_for_the_write_lock_do_not_hold_up_its_holder(socket):
    socket.rows("BEGIN IMMEDIATE")
    socket.rows(INSERT, "holder")
    socket.must("open_stream", stream_id=1)
    socket.rows("BEGIN IMMEDIATE", stream=1)
    for _ in range(1100):
        socket.send("execute", stream_id=1, stmt=statement("SELECT 'waiter'"))
    assert socket.rows("SELECT 'holder'") == [["holder"]]
