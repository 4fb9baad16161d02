"""What the result of a write says about IDs and counts, beside another client."""

import pytest

UNCHANGING = ["INSERT OR IGNORE INTO tags VALUES('a')", "UPDATE tags SET name = 'b' WHERE 0",
              "CREATE TABLE IF NOT EXISTS copied AS SELECT * FROM tags", "PRAGMA user_version = 3",
              "ANALYZE tags", "VACUUM"]
OTHERS_ROWS = "INSERT INTO orders VALUES(1), (2), (3)"
SCHEMA = ("CREATE TABLE tags(name UNIQUE)", "INSERT INTO tags VALUES('a')", "CREATE TABLE orders(v)")


@pytest.mark.parametrize("flags", [(), ("queue", "wait", "results")])
def test_statement_that_changes_no_row_reports_none(client, flags):
    client.must(*SCHEMA)
    for sql in UNCHANGING:
        client.must(OTHERS_ROWS)
        assert client.execute([sql], *flags).results == [{}], sql


def test_text_reports_the_rows_of_its_own_statements(client):
    client.must(*SCHEMA, "CREATE VIEW v AS SELECT * FROM orders",
                "CREATE TRIGGER t INSTEAD OF INSERT ON v BEGIN INSERT INTO orders VALUES(new.v); END")
    assert client.request(["BEGIN", OTHERS_ROWS + "; CREATE TABLE later(a)", "COMMIT",
                           "INSERT INTO v VALUES(4)"]).results == [
        {}, {"last_insert_id": 3, "rows_affected": 3}, {}, {}]


def test_transaction_gets_the_same_results_when_it_is_replayed(client):
    client.must(*SCHEMA)
    begun = client.send("POST", "/db/transaction", [OTHERS_ROWS, *UNCHANGING[:3]])
    assert begun.results[1:] == [{}] * 3
    assert client.send("POST", f"/db/transaction/{begun.json['transaction']}/commit", []).status == 200
