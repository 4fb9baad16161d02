"""Applications and migration tools for libSQL, run by their own commands through a follower."""

import os
import shutil
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import pytest

from nodes import ROOT, a_node, eventually
from protocols.hrana_socket import HranaSocket  # found through nodes

HERE = Path(__file__).parent
BUILD = ROOT / "build/clients/libsql-apps"
COUNTER = ("CREATE TABLE counter(n)", "INSERT INTO counter VALUES(0)")


@pytest.fixture
def leader():
    with a_node() as node:
        yield node


@pytest.fixture
def cluster(leader):
    flags = ("-join", leader.raft_address)
    with a_node(*flags) as second, a_node(*flags) as third:
        eventually(lambda: sum(n["voter"] for n in leader.client.send("GET", "/nodes").json.values()) == 3)
        yield leader, second, third


@pytest.fixture
def follower(cluster):
    return cluster[1]


@pytest.fixture(autouse=True)
def project(monkeypatch):
    """An empty working directory, in which Node.js finds the packages."""
    with tempfile.TemporaryDirectory(dir=BUILD) as folder:
        monkeypatch.chdir(folder)
        monkeypatch.setenv("PATH", str(BUILD / "node_modules/.bin"), prepend=os.pathsep)
        yield


def run(*command, check=True):
    done = subprocess.run(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True, timeout=180, check=False)
    assert done.returncode == 0 or not check, done.stdout
    return done.stdout


def run_script(name, *arguments):
    return run("node", shutil.copy(HERE / name, "."), *arguments)


def edit(path, old, new):
    text = Path(path).read_text()
    assert old in text
    Path(path).write_text(text.replace(old, new))


def definition(node, table):
    return node.client.value(f"SELECT sql FROM sqlite_schema WHERE name = '{table}'")


@pytest.mark.parametrize("size, scheme", [(1, "http"), (1, "ws"), (3, "http")])
def test_drizzle_transactions_on_one_row_never_fail(request, leader, size, scheme):
    nodes = request.getfixturevalue("cluster") if size == 3 else [leader]
    leader.client.must(*COUNTER)
    commits, rate = run_script("counter.js", "20", *(f"{scheme}://{each.address}" for each in nodes)).split()
    assert leader.client.value("SELECT n FROM counter") == int(commits) >= 64
    print(f"{commits} commits, {rate} a second", end=" ")


@pytest.mark.parametrize("event", ["sleeps", "disconnects", "follower_killed", "leader_killed"])
def test_next_writer_goes_on_without_the_holder_of_the_lock(cluster, event):
    home = cluster[0 if event == "leader_killed" else 1]
    home.client.must(*COUNTER)
    holder, writer = HranaSocket(home).start(), HranaSocket(cluster[2]).start()
    holder.rows("BEGIN IMMEDIATE")
    holder.rows("UPDATE counter SET n = 100")
    writer.rows("BEGIN IMMEDIATE")
    writer.send("execute", stream_id=0, stmt={"sql": "UPDATE counter SET n = n + 1"})
    eventually(lambda: cluster[0].client.status("transactions")["waits"] == 1)
    began = time.monotonic()
    if event == "disconnects":
        holder.disconnect()
    elif event != "sleeps":
        home.kill()
    assert writer.receive().get("error") is None
    writer.rows("COMMIT")
    print(f"committed after {time.monotonic() - began:.2f} s", end=" ")
    assert writer.rows("SELECT n FROM counter") == [[1]]


def test_payload_stores_simultaneous_updates(follower):
    run_script("payload.js", f"http://{follower.address}")
    assert follower.client.rows("SELECT title, body FROM posts") == [["new", "new"]] * 20


DRIZZLE_SCHEMA = """import { integer, sqliteTable, text } from 'drizzle-orm/sqlite-core'
export const users = sqliteTable('users', { id: integer().primaryKey(), role: text().default('user') })
export const posts = sqliteTable('posts', {
  author: integer().references(() => users.id, { onDelete: 'cascade' }) })
"""
FAMILY = ("INSERT INTO users(id) VALUES(1)", "INSERT INTO posts VALUES(1), (1)")
ROLES = "SELECT role FROM posts JOIN users ON id = author"


@pytest.mark.parametrize("dialect, command, path", [
    ("turso", "push", ""), ("turso", "migrate", ""), ("sqlite", "migrate", ""), ("sqlite", "push", "/no-fk/"),
    ("sqlite", "push", "")])
def test_drizzle_kit_changes_a_column_and_keeps_rows(follower, dialect, command, path):
    def apply(check=True):
        if command == "migrate":
            run("drizzle-kit", "generate")
        return run("drizzle-kit", command, check=check)

    config = {"dialect": dialect, "schema": "schema.js",
              "dbCredentials": {"url": f"http://{follower.address}{path}"}}
    Path("drizzle.config.js").write_text(f"export default {config}")
    Path("schema.js").write_text(DRIZZLE_SCHEMA)
    apply()
    follower.client.must(*FAMILY)
    edit("schema.js", "'user'", "'guest'")
    is_refused = (dialect, command, path) == ("sqlite", "push", "")
    output = apply(check=not is_refused)
    assert follower.client.rows(ROLES) == [["user"]] * 2
    assert ("Append /no-fk/" in output) == is_refused, output
    assert ("'guest'" in definition(follower, "users")) != is_refused, output


ALEMBIC_REVISION = """from alembic import op
revision, down_revision = "1", None
def upgrade():
    op.execute("{first}")
    with op.batch_alter_table("users") as table:
        table.alter_column("role", server_default="guest")
"""


@pytest.mark.parametrize("first, path", [("PRAGMA foreign_keys=OFF", ""), ("SELECT 1", "/no-fk/")])
def test_alembic_changes_a_column_and_keeps_rows(follower, first, path):
    follower.client.must("CREATE TABLE users(id INTEGER PRIMARY KEY, role TEXT DEFAULT 'user')",
                         "CREATE TABLE posts(author REFERENCES users ON DELETE CASCADE)", *FAMILY)
    run(sys.executable, "-m", "alembic", "init", "migrations")
    edit("alembic.ini", "driver://user:pass@localhost/dbname", f"sqlite+libsql://{follower.address}{path}")
    Path("migrations/versions/1.py").write_text(ALEMBIC_REVISION.format(first=first))
    run(sys.executable, "-m", "alembic", "upgrade", "head")
    assert "'guest'" in definition(follower, "users")
    assert follower.client.rows(ROLES) == [["user"]] * 2


DJANGO_PYTHON = BUILD / "django/bin/python"
DJANGO_SETTINGS = """
INSTALLED_APPS.append("polls")
ALLOWED_HOSTS = ["testserver"]
DATABASES["default"] = dict(ENGINE="libsql.db.backends.sqlite3", NAME="ws://{}")
"""
DJANGO_MODELS = """from django.db import models
class Question(models.Model):
    text = models.CharField(max_length=200)
    published = models.DateTimeField()
class Choice(models.Model):
    question = models.ForeignKey(Question, on_delete=models.CASCADE)
    votes = models.IntegerField(default=0)
"""
DJANGO_VISIT = """from django.contrib.auth.models import User
from django.db.models import F
from django.test import Client
from polls.models import Question
User.objects.create_superuser("ann", password="pw")
browser = Client()
assert browser.post("/admin/login/", {"username": "ann", "password": "pw"}).status_code == 302
browser.post("/admin/polls/question/add/",
             {"text": "Tea?", "published_0": "2026-05-06", "published_1": "07:08"})
assert b"Tea?" in browser.get("/admin/polls/question/1/change/").content
choice = Question.objects.get(published__year=2026).choice_set.create()
choice.votes = F("votes") + 1
choice.save()
"""


def test_django_runs_polls_and_changes_a_column(follower):
    def manage(*arguments):
        run(DJANGO_PYTHON, "manage.py", *arguments)

    run(DJANGO_PYTHON, "-m", "django", "startproject", "mysite", ".")
    manage("startapp", "polls")
    with open("mysite/settings.py", "a") as settings:
        settings.write(DJANGO_SETTINGS.format(follower.address))
    Path("polls/models.py").write_text(DJANGO_MODELS)
    edit("polls/admin.py", "# Register your models here.",
         "from .models import Question; admin.site.register(Question)")
    manage("makemigrations")
    manage("migrate")
    manage("shell", "-c", DJANGO_VISIT)
    edit("polls/models.py", "200", "300")
    manage("makemigrations")
    manage("migrate")
    assert "varchar(300)" in definition(follower, "polls_question")
    votes = "SELECT text, votes FROM polls_choice JOIN polls_question AS q ON q.id = question_id"
    assert follower.client.rows(votes) == [["Tea?", 1]]
