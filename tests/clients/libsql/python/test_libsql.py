"""`libsql`, the client of Rust with the interface of sqlite3."""

import time

import libsql
import pytest

from server import IDLE, JWT, TOKEN, URL, rows


@pytest.fixture
def db():
    return libsql.connect(URL, auth_token=TOKEN)


def test_values_come_back_as_they_were(db):
    db.execute("CREATE TABLE pv(i INTEGER, r REAL, t TEXT, b BLOB, n)")
    row = (2**53, 0.25, 'žluť "x"\n', b"\x00\x01\xff\xfe", None)
    db.execute("INSERT INTO pv VALUES(?,?,?,?,?)", row)
    db.commit()
    cursor = db.execute("SELECT * FROM pv")
    assert cursor.fetchall() == [row]
    assert [column[0] for column in cursor.description] == ["i", "r", "t", "b", "n"]


def test_client_sends_large_integers_as_reals(db):
    assert db.execute("SELECT typeof(?), typeof(?)", (2**31 - 1, 2**31)).fetchone() == ("integer", "real")


def test_foreign_keys_stay_off_although_the_client_closes_its_stream(db):
    db.execute("PRAGMA foreign_keys=OFF")  # sent together with `close`
    assert db.execute("PRAGMA foreign_keys").fetchone() == (0,)
    assert libsql.connect(URL, auth_token=TOKEN).execute("PRAGMA foreign_keys").fetchone() == (1,)
    db.execute("PRAGMA foreign_keys=ON")
    assert db.execute("PRAGMA foreign_keys").fetchone() == (1,)


def test_last_rowid_outlasts_an_update(db):
    db.execute("CREATE TABLE pr(x)")
    db.execute("INSERT INTO pr(rowid) VALUES(7)")
    assert db.execute("UPDATE pr SET x = 1").lastrowid == 7
    db.commit()


def test_only_a_committed_transaction_is_stored(db):
    db.executescript("CREATE TABLE pt(id INTEGER PRIMARY KEY, x UNIQUE); INSERT INTO pt(x) VALUES(0);")
    assert db.execute("INSERT INTO pt(x) VALUES(1)").lastrowid == 2
    assert rows("SELECT x FROM pt") == [(0,)]
    db.commit()
    db.execute("DELETE FROM pt")
    db.rollback()
    with pytest.raises(ValueError, match="UNIQUE constraint failed"):
        db.execute("INSERT INTO pt(x) VALUES(1)")
    db.rollback()
    db.executemany("INSERT INTO pt(x) VALUES(?)", [(2,), (3,)])
    db.commit()
    assert rows("SELECT x FROM pt ORDER BY x") == [(0,), (1,), (2,), (3,)]


def test_idle_transaction_expires_and_idle_connection_does_not(db):
    db.execute("CREATE TABLE pi(x)")
    sleeper = libsql.connect(URL, auth_token=TOKEN)
    sleeper.execute("INSERT INTO pi VALUES(1)")
    time.sleep(IDLE + 1.2)
    with pytest.raises(ValueError, match="STREAM_EXPIRED"):
        sleeper.execute("INSERT INTO pi VALUES(2)")
    assert db.execute("SELECT * FROM pi").fetchall() == []


@pytest.mark.skipif(not JWT, reason="the open node has no users")
def test_web_token_has_the_limits_of_its_user():
    rows("CREATE TABLE granted(n)")
    db = libsql.connect(URL, auth_token=JWT)
    db.execute("INSERT INTO granted VALUES(1)")
    db.commit()
    with pytest.raises(ValueError, match="not authorized"):
        db.execute("DELETE FROM granted")
    assert rows("SELECT n FROM granted") == [(1,)]
