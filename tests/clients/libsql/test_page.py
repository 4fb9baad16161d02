"""The code of docs/guides/libsql-clients.md, as it stands there. A test's name has the part that runs it."""

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
import sqlite_vec

from nodes import ROOT, a_node
from server import ADDRESS, TOKEN, URL, conflicts, rows

HERE = Path(__file__).parent
BUILD = ROOT / "build/clients"
PAGE = (ROOT / "docs/guides/libsql-clients.md").read_text()
BLOCKS = re.findall(r"^### ([^\n]+)\n[^#]*?^```(\w+)\n(.*?)^```", PAGE, flags=re.M | re.S)
assert len(BLOCKS) == PAGE.count("```") // 2, "each block of code needs a heading of its own"
VECTORS = "Vector search with sqlite-vec"

# What makes a program of an example, which takes the place of CODE.
GO = """package main
import ("database/sql"; %s _ "github.com/tursodatabase/libsql-client-go/libsql")
func check(err error) { if err != nil { panic(err) } }
"""
RUST = '#[tokio::main(flavor = "current_thread")]\nasync fn main() -> libsql::Result<()> {\n%s\nOk(()) }\n'
AROUND_EXAMPLE = {
    "go": GO % "" + "func example() error {\nCODE\nreturn err }\nfunc main() { check(example()) }",
    "rust": RUST % "CODE",
}

# The same for a loop: eight clients at once take 1 from one account, five times each.
AROUND_LOOP = {
    "js": """import { createClient } from '@libsql/client'
CODE
const db = createClient({ url: process.env.LIBSQL_URL, authToken: process.env.LIBSQL_TOKEN })
await Promise.all(Array.from({ length: 8 }, async () => {
  for (let i = 0; i < 5; i++) await withdraw(db, 7, 1)
}))
""",
    "python": f"""import multiprocessing
import libsql
CODE
def client(_):
    db = libsql.connect("{URL}", auth_token="{TOKEN}")
    together.wait(60)
    for _ in range(5):
        withdraw(db, 7, 1)
forking = multiprocessing.get_context("fork")
together = forking.Barrier(8)
with forking.Pool(8) as pool:
    pool.map(client, range(8), chunksize=1)
""",
    "go": GO % '"math/rand"; "os"; "strings"; "time";' + """CODE
func main() {
    db, err := sql.Open("libsql", os.Getenv("LIBSQL_URL")+"?authToken="+os.Getenv("LIBSQL_TOKEN"))
    check(err)
    done := make(chan bool)
    for c := 0; c < 8; c++ {
        go func() { for i := 0; i < 5; i++ { check(withdraw(db, 7, 1)) }; done <- true }()
    }
    for c := 0; c < 8; c++ { <-done }
}
""",
    "rust": "CODE" + RUST % """
let client = || async {
    let db = libsql_clients::connect().await?;
    for _ in 0..5 { withdraw(&db, 7, 1).await?; }
    libsql::Result::Ok(())
};
tokio::try_join!(client(), client(), client(), client(), client(), client(), client(), client())?;""",
}


def blocks(loops):
    for heading, language, code in BLOCKS:
        if heading != VECTORS and heading.startswith("Loop") == loops:
            part = "prisma" if heading == "Prisma" else language
            yield pytest.param(part, code, id=f"part_{part}-{heading}")


def run(part, program, folder):
    """Runs a program with the libraries of a part. `folder` is empty."""
    program = program.replace("localhost:4001", ADDRESS).replace("user:password", TOKEN)
    if part == "go":
        for name in "go.mod", "go.sum":
            shutil.copy(HERE / "go" / name, folder)
        file, command = "main.go", ["go", "run", "."]
    elif part == "rust":
        shutil.copytree(HERE / "rust", folder, dirs_exist_ok=True)
        file, command = "src/main.rs", ["cargo", "run", "--quiet", "--locked", "--offline"]
    elif part == "python":
        file, command = "main.py", [sys.executable, "main.py"]
    else:
        (folder / "node_modules").symlink_to(BUILD / f"libsql-{part}/node_modules")
        file, command = "main.mjs", ["node", "main.mjs"]
    (folder / file).write_text(program)
    tools = {"GOTOOLCHAIN": "local", "CARGO_TARGET_DIR": str(BUILD / "libsql-rust")}
    subprocess.run(command, cwd=folder, env=os.environ | tools, check=True, timeout=600)


@pytest.fixture(autouse=True)
def accounts():
    rows("CREATE TABLE accounts(id INTEGER PRIMARY KEY, balance INTEGER)",
         "INSERT INTO accounts VALUES(7, 100), (8, 100)")
    yield
    rows("DROP TABLE accounts")


@pytest.mark.parametrize("part, code", list(blocks(loops=False)))
def test_example_takes_ten(part, code, tmp_path):
    run(part, AROUND_EXAMPLE.get(part, "CODE").replace("CODE", code), tmp_path)
    assert rows("SELECT * FROM accounts") == [(7, 90), (8, 100)]


@pytest.mark.parametrize("part, code", list(blocks(loops=True)))
def test_loop_meets_conflicts_and_loses_nothing(part, code, tmp_path):
    before = conflicts()
    run(part, AROUND_LOOP[part].replace("CODE", code), tmp_path)
    assert rows("SELECT * FROM accounts") == [(7, 60), (8, 100)]
    assert conflicts() > before


def test_part_python_finds_the_nearest_vector():
    code, = (code for heading, _, code in BLOCKS if heading == VECTORS)
    with a_node("-extensions-path", sqlite_vec.loadable_path() + ".so") as node:
        names = {}
        exec(code.replace("localhost:4001", node.address), names)
    assert names["nearest"] == [(2,)]
