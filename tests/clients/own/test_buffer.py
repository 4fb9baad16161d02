"""The Python package's buffer. tests/blackbox/queue/test_fleet_sender.py tests the program that uses it."""

import json
import sqlite3
from contextlib import ExitStack, closing, suppress

import pytest

from disk import Ballast, mount_small, unmount
from faulty_proxy import is_silent, loses_response, passes, responds
from rqlitepp import Buffer, BufferFull, Client, Error, StatementError


@pytest.fixture
def table(node, table):
    node.client.must(f"DROP TABLE {table}", f"CREATE TABLE {table}(seq INTEGER PRIMARY KEY, "
                     "id UNIQUE ON CONFLICT IGNORE, v CHECK (v IS NOT 'bad'), padding)")
    return table


@pytest.fixture
def open_buffer(table, tmp_path):
    with ExitStack() as cleanup:
        def make(*nodes, path=tmp_path / "buffer", timeout=30, check_table=False, **options):
            client = Client([f"http://{each.address}" for each in nodes], timeout=timeout)
            return cleanup.enter_context(Buffer(path, client, table, check_table=check_table, **options))

        yield make


@pytest.fixture
def small_disk(tmp_path):
    mount_small(tmp_path / "disk", 1)
    yield tmp_path / "disk"
    unmount(tmp_path / "disk")


def rows(count, size=0):
    return [{"v": each, "padding": "a" * size} for each in range(count)]


def sizes(proxy):
    return [len(body) for _, body in proxy.posts]


def takes_at_most(size):
    return lambda exchange: (passes if len(exchange.body) <= size else responds(413))(exchange)


def fill(buffer):
    """Returns how many rows the buffer has taken."""
    for count in range(10_000):
        try:
            buffer.add({"v": count, "padding": "a" * 3000})
        except BufferFull:
            return count
    pytest.fail("the buffer has no bound")


def test_rows_outlast_an_outage_and_a_restart(open_buffer, proxy, node, stored):
    before = open_buffer(proxy(loses_response), proxy(responds(401)))
    before.add(*rows(2500))
    with pytest.raises(Error, match="rows stay in the buffer: .* status 401"):
        before.flush()
    after = open_buffer(node)
    after.flush()
    assert stored() == list(range(2500)) and not after.has_unsent()


def test_equal_rows_are_both_stored_unless_they_bring_the_same_id(open_buffer, node, stored):
    buffer = open_buffer(node)
    buffer.add(*2 * [{"v": 1}], *2 * [{"v": 2, "id": 7}], *2 * [{"v": 3, "id": None}])
    buffer.flush()
    assert stored() == [1, 1, 2, 3, 3]


@pytest.mark.parametrize("constraint", ["UNIQUE ON CONFLICT IGNORE", "UNIQUE ON CONFLICT REPLACE", "UNIQUE"])
def test_table_that_would_store_a_repeat_twice_gets_no_rows(open_buffer, node, table, constraint):
    node.client.must(f"DROP TABLE {table}", f"CREATE TABLE {table}(id, v)")
    buffer = open_buffer(node, check_table=True)
    buffer.add({"v": {"nested": [1]}}, {"v": float("nan")})
    with pytest.raises(Error, match=f"{table} would store them twice"):
        buffer.flush()
    assert node.client.value(f"SELECT count(*) FROM {table}") == 0
    node.client.must(f"DROP TABLE {table}", f"CREATE TABLE {table}(id {constraint}, v)")
    buffer.flush()
    assert node.client.value(f"SELECT count(*) FROM {table}") == 2


def test_batch_is_bounded_in_rows_and_in_bytes(open_buffer, proxy):
    watched = proxy()
    buffer = open_buffer(watched)
    buffer.add(*rows(1001), *rows(10, 100_000))
    buffer.flush()
    assert [body.count(b"\n") + 1 for _, body in watched.posts] == [1000, 3, 2, 2, 2, 2]


def test_batch_shrinks_after_413_although_its_first_attempt_was_stored(open_buffer, proxy, stored):
    strict = proxy()
    strict.otherwise = takes_at_most(10_000)
    buffer = open_buffer(proxy(loses_response), strict)
    buffer.add(*rows(100, 1000))
    buffer.flush()
    assert stored() == list(range(100)) and not buffer.has_unsent()


def test_batch_shrinks_after_a_timeout_also_for_the_next_start_and_grows_again(open_buffer, proxy, stored):
    slow = proxy(is_silent)
    before = open_buffer(slow, timeout=1.5)
    before.add(*rows(1000, 1000))
    with pytest.raises(Error, match="timed out"):
        before.flush()
    open_buffer(slow).flush()
    first, second, third, *_ = sizes(slow)
    assert second <= first / 2 < third and stored() == list(range(1000))


def test_row_that_is_too_large_stays_and_holds_up_no_other(open_buffer, proxy, stored):
    strict = proxy()
    strict.otherwise = takes_at_most(10_000)
    buffer = open_buffer(strict)
    buffer.add({"v": 1}, {"v": 2, "padding": "a" * 300_000}, {"v": 3})
    with pytest.raises(Error, match="a row is too large"):
        buffer.flush()
    assert stored() == [1, 3]
    strict.otherwise = passes
    buffer.flush()
    assert stored() == [1, 3, 2]


def test_failing_row_raises_after_the_others_are_stored(open_buffer, node, stored):
    buffer = open_buffer(node)
    buffer.add({"v": "bad"}, *rows(1500))
    with pytest.raises(StatementError, match="CHECK"):
        buffer.flush()
    assert stored() == list(range(1500)) and not buffer.has_unsent()


def test_full_buffer_refuses_rows_until_it_is_flushed(open_buffer, node, stored, tmp_path):
    buffer = open_buffer(node, bytes_max=100_000)
    count = fill(buffer)
    assert 90_000 < (tmp_path / "buffer").stat().st_size <= 100_000
    with pytest.raises(ValueError, match="more than half"):
        buffer.add({"padding": "a" * 100_000})
    buffer.flush()
    assert stored() == list(range(count)) and fill(buffer) == count


def test_buffer_on_a_full_disk_is_delivered_and_frees_the_disk(open_buffer, node, stored, small_disk):
    count = fill(open_buffer(node, path=small_disk / "buffer"))
    Ballast(small_disk).fill(leave=0)
    buffer = open_buffer(node, path=small_disk / "buffer")
    buffer.flush()
    assert count > 200 and stored() == list(range(count))
    assert (small_disk / "buffer").stat().st_size < 20_000


def test_file_of_the_earlier_sender_is_delivered_above_the_bound_and_on_a_full_disk(open_buffer, node, stored,
                                                                                    small_disk):
    path, count = small_disk / "buffer", 0
    with closing(sqlite3.connect(path)) as file, suppress(sqlite3.OperationalError):
        file.execute("CREATE TABLE unsent(position INTEGER PRIMARY KEY AUTOINCREMENT, reading TEXT)")
        while True:
            with file:
                reading = {"id": count, "v": count, "padding": "a" * 900}
                file.execute("INSERT INTO unsent(reading) VALUES (?)", [json.dumps(reading)])
            count += 1
    Ballast(small_disk).fill(leave=0)
    buffer = open_buffer(node, path=path, bytes_max=100_000)
    buffer.flush()
    assert count > 900 and stored() == list(range(count))
    assert path.stat().st_size < 20_000 and 0 < fill(buffer) < 30


def test_late_response_deletes_no_row_of_another_process(open_buffer, proxy, node, stored):
    other = open_buffer(node)

    def other_runs_meanwhile(exchange):
        other.flush()
        other.add({"v": 2})
        passes(exchange)

    slow = open_buffer(proxy(other_runs_meanwhile))
    slow.add({"v": 1})
    slow.flush()
    assert stored() == [1, 2]


def test_file_serves_one_table(node, open_buffer, tmp_path):
    open_buffer(node).add({"v": 1})
    with pytest.raises(ValueError, match="another table"):
        Buffer(tmp_path / "buffer", Client(f"http://{node.address}"), "other")
