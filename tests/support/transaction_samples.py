"""Values and schemas for the tests of every kind of transaction."""

VALUES = "SELECT v FROM t ORDER BY id"
FAMILY = ("CREATE TABLE parent(id INTEGER PRIMARY KEY)", "CREATE TABLE child(p REFERENCES parent)",
          "CREATE TABLE late_child(p REFERENCES parent DEFERRABLE INITIALLY DEFERRED)")
# What the members must repeat exactly.
MIGRATION = [
    "CREATE TABLE notes(id INTEGER PRIMARY KEY AUTOINCREMENT, body, at DEFAULT CURRENT_TIMESTAMP)",
    "CREATE VIRTUAL TABLE words USING fts5(body)",
    "CREATE TRIGGER indexed AFTER INSERT ON notes BEGIN INSERT INTO words VALUES(new.body); END",
    "CREATE TEMP TABLE drafts AS SELECT 'kept ' || hex(randomblob(8)) AS body",
    "SAVEPOINT trial", "INSERT INTO notes(body) VALUES('undone')", "ROLLBACK TO trial", "RELEASE trial",
    "INSERT INTO notes(body) SELECT body FROM drafts",
    "ALTER TABLE notes ADD COLUMN rank", "UPDATE notes SET rank = random()",
    "CREATE INDEX by_rank ON notes(rank)", "ANALYZE", "PRAGMA user_version = 5",
    "EXPLAIN SELECT * FROM notes", "PRAGMA database_list", "SELECT * FROM sqlite_schema"]
