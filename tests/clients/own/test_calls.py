"""What each call returns and raises while the node is healthy."""

import pytest

from adapters import Raised
from nodes import free_ports

CHECK_FAILED = 275  # SQLITE_CONSTRAINT_CHECK

# Each call writes two values, and returns when they are stored.
WRITES = {
    "send": lambda db, table, values, **key: db.send(
        table, [{"v": each} for each in values], transaction=True, **key).wait(),
    "queue": lambda db, table, values, **key: db.queue(
        f"INSERT INTO {table}(v) VALUES (?), (?)", values, **key).wait(),
    "queue_batch": lambda db, table, values, **key: db.queue_batch(
        [(f"INSERT INTO {table}(v) VALUES (?)", [each]) for each in values], **key).wait(),
    "execute": lambda db, table, values, **key: db.execute(
        f"INSERT INTO {table}(v) VALUES (?), (?)", values, **key),
    "execute_batch": lambda db, table, values, **key: db.execute_batch(
        [(f"INSERT INTO {table}(v) VALUES (:v)", {"v": each}) for each in values], **key),
}
each_write = pytest.mark.parametrize("write", WRITES.values(), ids=WRITES)


@each_write
def test_write_can_be_read_when_it_has_returned(db, table, write):
    write(db, table, [1, 2])
    assert db.query(f"SELECT v FROM {table}", level="none") == [{"v": 1}, {"v": 2}]


@each_write
def test_failing_write_raises_and_stores_nothing(db, table, stored, write):
    with pytest.raises(Raised, match="StatementError: CHECK constraint failed") as raised:
        write(db, table, [1, "bad"])
    assert raised.value.code == CHECK_FAILED and stored() == []


@each_write
def test_own_key_lets_another_client_repeat_only_the_same_write(connect, node, table, stored, write):
    for _ in range(2):
        write(connect(node), table, [1, 2], key=table)
    with pytest.raises(Raised, match="the idempotency key was used for another request"):
        write(connect(node), table, [3, 4], key=table)
    assert stored() == [1, 2]


@each_write
def test_equal_writes_without_a_key_are_both_stored(db, table, stored, write):
    for _ in range(2):
        write(db, table, [1, 2])
    assert stored() == [1, 2, 1, 2]


def test_each_receipt_has_its_own_outcome_however_often_it_is_asked(db, table, stored):
    before, failing, after = (db.send(table, [{"v": 1}, {"v": each}, {"v": 3}]) for each in (2, "bad", 2))
    for _ in range(2):
        after.wait()
        with pytest.raises(Raised, match="StatementError") as raised:
            failing.wait()
        before.wait()
    assert raised.value.index == 1 and stored() == [1, 2, 3, 1, 3, 1, 2, 3]


def test_execute_returns_the_effect_and_the_rows(db, table):
    insert, delete = f"INSERT INTO {table} VALUES ({2**60}, x'07')", f"DELETE FROM {table} RETURNING v"
    assert db.execute_batch([insert, delete, delete]) == [
        {"rows_affected": 1, "last_insert_id": 2**60, "rows": []},
        {"rows_affected": 1, "last_insert_id": 0, "rows": [{"v": b"\7"}]},
        {"rows_affected": 0, "last_insert_id": 0, "rows": []}]


def test_no_rows_are_no_error(db, table):
    db.send(table, []).wait()
    assert db.query(f"SELECT * FROM {table}") == []


def test_table_may_have_any_name(db, table):
    name = f"{table} ü/?&#%"
    db.execute(f'CREATE TABLE "{name}"(v)')
    db.send(name, [{"v": 1}]).wait()
    assert db.query(f'SELECT v FROM "{name}"') == [{"v": 1}]


@pytest.mark.parametrize("call, error", [
    (lambda db: db.query("SELECT * FROM ghosts"), "StatementError: no such table: ghosts"),
    (lambda db: db.query("SELECT 1 AS a, 2 AS a"), "RequestError: two columns have the same name"),
    (lambda db: db.query("SELECT 1", level="strng"), "RequestError: .* status 400"),
    (lambda db: db.query("SELECT ?", "text"), "Invalid"),
    (lambda db: db.send("ghosts", [{"v": 1}]).wait(), "StatementError: no such table: ghosts"),
    (lambda db: db.execute("SELECT 1; DELETE FROM ghosts"), "StatementError: no such table: ghosts"),
    (lambda db: db.execute("PRAGMA journal_mode = OFF"), "RequestError: .*pragma"),
    (lambda db: db.execute("SELECT 1", key="two words"), "Invalid"),
    (lambda db: db.execute_batch([]), "RequestError: .* no statements"),
])
def test_mistake_raises(db, call, error):
    with pytest.raises(Raised, match=error):
        call(db)


def test_call_raises_that_it_had_no_effect_if_no_node_listens(connect):
    db = connect(f"http://127.0.0.1:{free_ports(1)[0]}", timeout=0.05)
    for call in lambda: db.send("t", [{}]), lambda: db.execute("SELECT 1"), lambda: db.query("SELECT 1"):
        with pytest.raises(Raised, match="RequestError: http://127.0.0.1"):
            call()
