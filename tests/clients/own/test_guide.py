"""The programs of docs/guides/clients.md and README.md print what their pages show."""

import re
import subprocess

import pytest

from members import FAST
from nodes import ROOT, a_node

GUIDE, README = ((ROOT / name).read_text() for name in ("docs/guides/clients.md", "README.md"))
LANGUAGES = {"python": ("python", "recipe.py"), "ts": ("typescript", "recipe.ts")}


def recipes(page):
    """A block of code, and the block of text that follows it."""
    found = re.findall(r"^```(python|ts)\n(.*?)^```\n(?:```text\n(.*?)^```)?", page, re.M | re.S)
    assert found
    return found


def run(project, name, program):
    (project.folder / name).write_text(program)
    return subprocess.run([project.program, name], cwd=project.folder, stdout=subprocess.PIPE, text=True,
                          check=True, timeout=60).stdout


@pytest.mark.parametrize("language, program, output", recipes(GUIDE) + recipes(README),
                         ids=lambda each: each if each in LANGUAGES else "")
def test_recipe_prints_what_its_page_shows(request, language, program, output):
    package, name = LANGUAGES[language]
    with a_node(*FAST) as node:
        program = re.sub(r"localhost:400\d", node.address, program)
        assert run(request.getfixturevalue(f"{package}_project"), name, program) == output


def test_typescript_keeps_the_order_of_calls_that_nobody_awaits(typescript_project, node, table, stored):
    run(typescript_project, "unawaited.ts", f"""
        import {{ Client }} from "rqlitepp";
        await using db = new Client("http://{node.address}");
        for (let v = 0; v < 100; v += 2) {{
          db.send("{table}", [{{ v }}]);
          db.execute("INSERT INTO {table}(v) VALUES (?)", [v + 1]);
        }}""")
    assert stored() == list(range(100))


def test_threads_of_python_share_a_client(python_project, node, table, stored):
    run(python_project, "threads.py", f"""if True:
        from concurrent.futures import ThreadPoolExecutor
        from rqlitepp import Client
        with Client("http://{node.address}") as db, ThreadPoolExecutor(8) as pool:
            list(pool.map(lambda v: db.send("{table}", [{{"v": v}}]).wait(), range(200)))""")
    assert sorted(stored()) == list(range(200))
