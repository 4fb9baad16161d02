"""Random scripts, with what they leave in a database of SQLite's own."""

import contextlib
import random
import re

import sqlite_library  # noqa: F401  (before sqlite3)
import sqlite3

TABLES = ("child", "parent", "t", "log")
START = [f"DROP TABLE IF EXISTS {table}" for table in (*TABLES, "spare")] + [
    "CREATE TABLE parent(id INTEGER PRIMARY KEY)",
    "CREATE TABLE child(p REFERENCES parent ON DELETE CASCADE, q REFERENCES parent)",
    "CREATE TABLE t(a UNIQUE, b CHECK(b <> 13))",
    "CREATE TABLE log(what)",
    "INSERT INTO parent VALUES(1), (2), (3)",
    "INSERT INTO child VALUES(1, NULL), (2, 3)",
    "INSERT INTO t VALUES(1, 'Ann'), (2, 'bob'), (3, x'00ff'), (4, 2.0)",
]

# N is a small number, V a value, S the name of a savepoint, and B on or off.
CHANGES = [
    "INSERT INTO t VALUES(N, V)", "INSERT OR REPLACE INTO t(a, b) VALUES(N, V), (N, V)",
    "REPLACE INTO t SELECT N, V", "INSERT INTO t VALUES(N, 13) ON CONFLICT DO UPDATE SET b = V WHERE a > N",
    "DELETE FROM t WHERE a < N", "DELETE FROM t WHERE a IN (N, N) AND b NOTNULL RETURNING a",
    "UPDATE t SET b = a + N * 2 WHERE a BETWEEN N AND N", "UPDATE t SET b = CASE a WHEN N THEN V ELSE b END",
    "UPDATE t SET b = V WHERE b LIKE 'a%' OR a = N", "WITH c(x) AS (VALUES(N)) DELETE FROM t WHERE a IN c",
    "INSERT INTO parent VALUES(N)", "DELETE FROM parent WHERE id = N", "INSERT INTO child VALUES(N, N)",
    "SELECT * FROM t", "SELECT N", "INSERT INTO log VALUES(last_insert_rowid() || '/' || changes())",
    "ALTER TABLE log ADD COLUMN note", "CREATE TABLE spare AS SELECT * FROM t WHERE a > N",
    "ALTER TABLE spare RENAME COLUMN a TO z", "DROP TABLE spare",
    "CREATE TRIGGER echo AFTER INSERT ON t WHEN new.a < 4 BEGIN "
    "INSERT OR IGNORE INTO t VALUES(new.a + 1, 0); "
    "INSERT INTO log(what) SELECT CASE WHEN 1 THEN new.a END; END",
    "INSERT INTO none VALUES(N)",
]
TEMPORARY = [
    "CREATE TEMP TABLE k AS SELECT * FROM t",
    "CREATE TABLE temp.k(a INTEGER PRIMARY KEY AUTOINCREMENT, b CHECK(b <> 13))",
    "CREATE TEMPORARY TABLE k(a PRIMARY KEY, b, c AS (a + 1)) WITHOUT ROWID",
    "CREATE UNIQUE INDEX by_b ON k(b)", "CREATE TEMP TABLE t AS SELECT * FROM main.t WHERE a > N",
    "DROP TABLE temp.t", "DROP TABLE k", "INSERT INTO k(a, b) VALUES(N, V)",
    "INSERT INTO k(b) VALUES(V), (13)", "DELETE FROM k WHERE a > N",
    "INSERT INTO log(what) SELECT quote(a) || quote(b) FROM k", "INSERT INTO log(what) SELECT rowid FROM k",
    "INSERT OR REPLACE INTO t SELECT a, b FROM k", "CREATE TEMP VIEW few AS SELECT a FROM t WHERE a < N",
    "INSERT INTO log(what) SELECT * FROM few",
    "CREATE TEMP TRIGGER watch AFTER DELETE ON main.parent BEGIN INSERT INTO log(what) VALUES(-old.id); "
    "END",
]
PRAGMAS = ["PRAGMA foreign_keys = B", "PRAGMA foreign_keys(B)", "PRAGMA recursive_triggers = B",
           "PRAGMA case_sensitive_like = B", "PRAGMA ignore_check_constraints = B", "PRAGMA user_version = N"]
CONTROLS = [
    "BEGIN", "BEGIN IMMEDIATE TRANSACTION", "COMMIT", "END TRANSACTION", "ROLLBACK", "SAVEPOINT S",
    "SAVEPOINT S", "RELEASE S", "RELEASE SAVEPOINT S", "ROLLBACK TO S", "ROLLBACK TRANSACTION TO SAVEPOINT S",
    "PRAGMA defer_foreign_keys = ON",
]
VALUES = [
    "NULL", "13", "-1.5", "3.0", "x'0a'", "'Al;'", "'it''s'", "'-- a\n.tables\n'", "'\nCOMMIT;\n'", "'é'",
]
GAPS = [" "] * 12 + ["\n"] * 4 + [
    "\n\n", "\t", "\r\n", " -- COMMIT;\n", "\n-- it's\n", " /* ; */ ", "\n/*\nEND;\n*/\n"]
TOKEN = re.compile(r"x?'[^']*'|\w+|<>|\|\||\S")


def new_database():
    database = sqlite3.connect(":memory:", isolation_level=None, cached_statements=0)
    database.executescript(";".join([*START, "PRAGMA foreign_keys = ON"]))
    return database


def content(rows_of):
    """All that a script can leave. `rows_of` runs a query."""
    found = {"user_version": rows_of("PRAGMA main.user_version")}
    for name, in rows_of("SELECT name FROM main.sqlite_schema WHERE type = 'table' ORDER BY name"):
        columns = [column[1] for column in rows_of(f"PRAGMA main.table_info({name})")]
        values = ", ".join(f"quote({column})" for column in columns)
        found[name] = columns, rows_of(f"SELECT rowid, {values} FROM main.{name} ORDER BY rowid")
    return found


class RandomScript:
    """`text` has whitespace and comments between its tokens. `expected` is its content()."""

    def __init__(self, seed, has_lines_without_semicolons, commands=(), bails=False):
        """`commands` are lines that may stand between two statements. `bails`: any error ends it."""
        self._bails = bails
        self._random = random.Random(seed)
        self._database = new_database()
        self._statements = []
        self._failed = set()  # indexes of statements
        self._run_all()
        self.expected = content(lambda sql: [list(row) for row in self._database.execute(sql)])
        self._database.close()
        ends = [";\n"] * 4 + ["; ", "\n;\n", "; -- done\n", *[f";\n{each}\n" for each in commands]]
        if has_lines_without_semicolons and self._random.random() < 0.3:
            ends += ["\n"] * 20
        # As in sqlite3, an error would end its line.
        line_ends = [each for each in ends if "\n" in each]
        self.text = "".join(self._spread(each) + self._random.choice(line_ends if i in self._failed else ends)
                            for i, each in enumerate(self._statements))

    def _run_all(self):
        self._run(["INSERT", "INTO", "log", "VALUES", "(", "0", ")"])  # sets the counters
        for _ in range(self._random.randint(3, 30)):
            kind = self._random.choices([CHANGES, TEMPORARY, PRAGMAS, CONTROLS], [8, 6, 2, 4])[0]
            tokens = [self._filled(each) for each in TOKEN.findall(self._random.choice(kind))]
            # Most errors would end the script early.
            if self._database.in_transaction and self._random.random() < 0.95 and self._would_fail(tokens):
                continue
            if not self._run(tokens):
                return
        if self._database.in_transaction:
            self._run(["COMMIT"])

    def _would_fail(self, tokens):
        copy = new_database()
        try:
            for each in self._statements:
                with contextlib.suppress(sqlite3.Error):
                    copy.execute(" ".join(each)).fetchall()
            copy.execute(" ".join(tokens)).fetchall()
            return False
        except sqlite3.Error:
            return True
        finally:
            copy.close()

    def _run(self, tokens):
        """Returns whether the script goes on. Unlike in SQLite, an error rolls its transaction back."""
        is_inside = self._database.in_transaction
        self._statements.append(tokens)
        try:
            self._database.execute(" ".join(tokens)).fetchall()
        except sqlite3.Error:
            self._failed.add(len(self._statements) - 1)
            if is_inside:
                self._database.rollback()
                self._statements += [] if tokens[0] in ("COMMIT", "END") else [["ROLLBACK"]]
            return not is_inside and not self._bails
        return True

    def _filled(self, token):
        choices = {"N": "1 2 3 4 5 6".split(), "V": VALUES, "S": ["s", "S", '"u"'],
                   "B": ["ON", "OFF", "0", "1"]}
        return self._random.choice(choices.get(token, [token]))

    def _spread(self, tokens):
        gaps = GAPS if self._random.random() < 0.6 else [" "]
        return "".join(each + self._random.choice(gaps) for each in tokens[:-1]) + tokens[-1]
