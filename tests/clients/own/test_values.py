"""Each value arrives as it was sent, or the client refuses it before it sends anything."""

import math

import pytest

from adapters import Raised

# A value, and its type in SQLite.
EXACT = [
    (None, "null"),
    (0, "integer"),
    (2**53 - 1, "integer"),
    (2**53 + 1, "integer"),
    (2**63 - 1, "integer"),
    (-2**63, "integer"),
    (0.1 + 0.2, "real"),
    (2.0**60, "real"),
    (1e20, "real"),
    (1.7976931348623157e308, "real"),
    (5e-324, "real"),
    ("", "text"),
    ("it's \"ü\" \\ 😀\n\0end", "text"),
    ("9007199254740993", "text"),
    ("x'0'", "text"),
]
ONLY_AS_PARAMETER = [(b"", "blob"), (b"text", "blob"), (bytes(range(256)), "blob")]
ONLY_IN_ROW = [("x'00'", "text"), (" X'' ", "text")]
NEVER = [2**63, -2**63 - 1, math.nan, math.inf, -math.inf, "\ud83d"]


def read_back(db, table):
    [row] = db.query(f"SELECT v, typeof(v) AS type FROM {table}")
    return row["v"], row["type"]


@pytest.mark.parametrize("value, type_name", EXACT + ONLY_IN_ROW, ids=ascii)
def test_value_in_a_row_comes_back(db, table, value, type_name):
    db.send(table, [{"v": value}]).wait()
    assert read_back(db, table) == (value, type_name)


@pytest.mark.parametrize("value, type_name", EXACT + ONLY_AS_PARAMETER, ids=lambda each: ascii(each)[:30])
def test_parameter_comes_back(db, table, value, type_name):
    db.execute(f"INSERT INTO {table}(v) VALUES (?)", [value])
    assert read_back(db, table) == (value, type_name)
    assert db.query("SELECT :v AS v", {"v": value}) == [{"v": value}]


@pytest.mark.parametrize("value", [*NEVER, b"blob", [math.nan]], ids=ascii)
def test_row_is_refused(db, table, stored, value):
    with pytest.raises(Raised, match="Invalid"):
        db.send(table, [{"v": 1}, {"v": value}])
    assert stored() == []


@pytest.mark.parametrize("value", [*NEVER, "x'00'", " X'' ", [1, 2], {"v": 1}], ids=ascii)
def test_parameter_is_refused(db, value):
    for sql, parameters in ("SELECT ?", [value]), ("SELECT :v", {"v": value}):
        with pytest.raises(Raised, match="Invalid"):
            db.query(sql, parameters)


def test_named_parameter_needs_a_value(db):
    with pytest.raises(Raised, match="Invalid.*the parameter value has no value"):
        db.query("SELECT :id, @value", {"id": 1, "valeu": 2})
    sql = "SELECT $größe || ' :a' /* :b */ AS \":c\", 1 AS d$e -- :f"
    assert db.query(sql, {"größe": "x", "unused": 1}) == [{":c": "x :a", "d$e": 1}]


def test_text_that_looks_like_a_blob_passes_as_the_error_advises(db):
    assert db.query("SELECT CAST(? AS TEXT) AS v", [b"x'00'"]) == [{"v": "x'00'"}]


def test_booleans_become_integers_and_nested_values_json(db, table, stored):
    db.send(table, [{"v": True}, {"v": {"a": [2**53 + 1, None]}}, {}])
    db.queue(f"INSERT INTO {table}(v) VALUES (?)", [False])
    assert stored() == [1, '{"a":[9007199254740993,null]}', None, 0]


def test_results_ignore_the_declared_type(db, table):
    db.execute(f"CREATE TABLE {table}_typed(day DATE, flag BOOLEAN, words TEXT, big REAL)")
    db.execute(f"INSERT INTO {table}_typed VALUES ('2026-12-31', 1, x'41', 9e999)")
    assert db.query(f"SELECT * FROM {table}_typed") == [
        {"day": "2026-12-31", "flag": 1, "words": b"A", "big": math.inf}]
