"""MCP's tools beside an application that keeps writing, with and without -fk."""

import pytest

from application import TABLES, application_on
from guards import basic, user
from node import eventually
from past import await_recording
from protocols.coding_agent import Agent

SHOP = f"""{TABLES};
    CREATE TABLE teams(id INTEGER PRIMARY KEY, state TEXT);
    CREATE TABLE api_keys(team REFERENCES teams ON DELETE CASCADE, secret);
    INSERT INTO teams VALUES(1, 'paid'), (2, 'open'); INSERT INTO api_keys VALUES(1, 'a'), (2, 'b')"""


@pytest.fixture(params=[False, True], ids=["default", "-fk"])
def has_keys(request):
    return request.param


@pytest.fixture
def shop(start_node, has_keys):
    node = start_node(*["-fk"] * has_keys)
    await_recording(node)
    Agent(node).write(SHOP)
    return node


@pytest.fixture
def application(shop):
    with application_on(shop) as running:
        yield running


@pytest.fixture
def agent(shop, application):
    return Agent(shop)


def test_schema_preview_and_result_name_the_cascade_or_its_absence(agent, has_keys):
    schema = agent.must("schema")
    assert ("Foreign keys are on" if has_keys else "Foreign keys are OFF") in schema
    assert "History is on" in schema
    for tool in "dry_run", "write":
        result = agent.json(tool, sql="DELETE FROM teams WHERE id = 2")
        assert result["changes"] == {name: {"delete": 1} for name in ["teams", *["api_keys"] * has_keys]}
        assert ["api_keys" in each for each in result.get("warnings", [])] == [True] * (not has_keys)
    assert "warnings" not in agent.json("write", sql="UPDATE teams SET state = 'late'")
    assert "changed no row" in agent.must("write", sql="DELETE FROM teams WHERE state = 'Late'")
    # As the schema advises.
    result = agent.json("write", sql="PRAGMA foreign_keys=ON; DELETE FROM teams")
    assert set(result["changes"]) == {"teams", "api_keys"} and "warnings" not in result


def test_migration_reports_the_rows_that_it_loses(agent, has_keys):
    result = agent.json("write", sql="""CREATE TABLE "new"("id" INTEGER PRIMARY KEY, "state", "note");
        INSERT INTO "new" SELECT "id", "state", '' FROM "teams"; DROP TABLE "teams";
        ALTER TABLE "new" RENAME TO "teams\"""")
    assert result["schema_changed"] and ("api_keys" in result["changes"]) == has_keys
    assert '"id" INTEGER PRIMARY KEY' in agent.must("schema", table="teams")


def test_quoted_name_that_is_no_column_is_refused(shop, agent):
    count = """SELECT count(*) FROM teams WHERE "status" != 'paid'"""
    delete = """DELETE FROM teams WHERE "status" != 'paid' AND id > 9"""
    for _ in range(2):  # other clients may go on, and have them in the cache
        shop.client.must(delete)
        assert shop.client.value(count) == 2
    for tools, sql in [(["query", "dry_run", "write"], count), (["dry_run", "write"], delete),
                       (["write"], 'UPDATE teams SET state = "status" LIMIT 1'),
                       (["write"], 'CREATE TABLE copy AS SELECT "status" FROM teams'),
                       (["write"], 'CREATE UNIQUE INDEX i ON teams("status", id)'),
                       (["write"], 'CREATE TABLE checked(a CHECK("status" > 0))')]:
        for tool in tools:
            assert "no such column: status" in agent.error(tool, sql=sql), sql
    shop.client.must('CREATE VIEW paid AS SELECT * FROM teams WHERE state = "paid"',
                     """CREATE TRIGGER g AFTER UPDATE ON teams
                        BEGIN UPDATE api_keys SET secret = "void" WHERE team = new.id; END""")
    assert agent.rows('SELECT "id" FROM "paid"') == [[1]]
    assert agent.json("write", sql='UPDATE "teams" SET "state" = \'"\' WHERE "id" = 1')["changes"] == {
        "teams": {"update": 1}, "api_keys": {"update": 1}}


def test_range_keeps_the_writes_of_an_application_with_the_same_name(agent, application):
    first = agent.write("UPDATE teams SET state = 'wrong' WHERE id = 1")
    application.await_write()
    last = agent.write("DELETE FROM api_keys")
    assert [each["table"] for each in agent.json("undo", write=f"{first}-{last}")["tables"]] == [
        "api_keys", "teams"]
    assert agent.rows("SELECT state, secret FROM teams JOIN api_keys ON team = id") == [
        ["paid", "a"], ["open", "b"]]
    stored = application.writes
    [[visits, views]] = agent.rows("SELECT count(*), (SELECT views FROM web_pages) FROM visits")
    assert visits == views >= stored


def test_undo_counts_or_leaves_rows_that_have_changed_since(agent, application):
    name = agent.write("UPDATE web_pages SET title = ''")
    application.await_write()
    assert agent.json("preview_undo", write=name)["tables"][0]["changed_since"] == 2
    assert "2 conflicts" in agent.error("undo", write=name, whole_rows=True)
    assert agent.json("undo", write=name)["warnings"]
    assert agent.rows("SELECT title FROM web_pages") == [["Helo"], ["About"]]


def test_results_have_whole_rows_and_stay_short(agent):
    name = agent.write("UPDATE api_keys SET secret = randomblob(100000)")
    rows = agent.rows("SELECT secret, team FROM api_keys")
    assert [(secret[-12:], team) for secret, team in rows] == [("…[shortened]", 1), ("…[shortened]", 2)]
    inserts = "".join(f"INSERT INTO api_keys VALUES(1, '{i:0500}');" for i in range(300))
    text = agent.must("write", sql=inserts)
    assert len(text) < 500 and '"insert":300' in text
    assert agent.json("history", table="api_keys", limit=2)["writes"][1]["write"] == name
    assert agent.json("history", table="api_keys", **{"from": name})["writes"][0]["write"] == name


def test_schema_fits_and_has_only_the_users_tables(start_guarded):
    node = start_guarded(user("root", "all"), user("agent", "limited") | {"tables": {"Teams": ["read"]}})
    root, agent = Agent(node, basic("root", "pw")), Agent(node, basic("agent", "pw"))
    columns = ", ".join(f'"field_{i}" varchar(255) NOT NULL DEFAULT \'\'' for i in range(12))
    root.write(f"{SHOP}; CREATE VIEW broken AS SELECT * FROM gone")
    for tables, part in (range(30), "\napi_keys(team -> teams, secret)\n"), (range(30, 900), "\napi_keys\n"):
        root.write("".join(f"CREATE TABLE billing_{i}({columns});" for i in tables))
        assert part in root.must("schema")
        text = agent.must("schema")
        assert "state TEXT" in text and "billing" not in text
    assert "no such table" in agent.error("schema", table="billing_1")


def test_nothing_promises_an_undo_without_history(start_node):
    agent = Agent(start_node("-history", "0"))
    eventually(lambda: "History is OFF" in agent.must("schema"))
    for tool in "dry_run", "write":
        assert "cannot be undone" in agent.must(tool, sql="CREATE TABLE t(a)")
