"""A script that saves a copy and then deletes rows keeps them if the copy fails."""

import subprocess

import pytest

from shell import RQLITE, environment


@pytest.fixture
def script(start_node, home):
    """A node with one row, and statements whose copy fails."""
    node = start_node("-vacuum-into-dir", home)
    node.client.must("CREATE TABLE t(a)", "INSERT INTO t VALUES(1)")
    (home / "copy").write_text("it exists")
    yield node, [f"VACUUM INTO '{home}/copy';", "DELETE FROM t;"]
    assert node.client.value("SELECT count(*) FROM t") == 1


@pytest.mark.parametrize("flag", ["bail", "atomic"])
def test_script_that_should_stop_at_errors_is_refused(script, flag):
    node, statements = script
    for body in statements, [" ".join(statements)]:
        assert "only reads may follow" in node.client.send("POST", f"/db/script?{flag}", body).text
    checked = node.client.send("POST", f"/db/script?{flag}", [statements[0], "SELECT 1"])
    assert "error" in checked.results[0]


@pytest.mark.parametrize("flags", [(), ("--bail",)])
def test_shell_stops(script, flags, tmp_path):
    node, statements = script
    variables = environment(tmp_path) | {"RQLITE_HOST": f"http://{node.address}"}
    done = subprocess.run([RQLITE, *flags], input="\n".join(statements), env=variables, text=True,
                          capture_output=True, timeout=60, check=False)
    assert done.returncode == 1
