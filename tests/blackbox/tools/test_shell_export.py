"""The shell writes a large result while it arrives."""

import json
import subprocess

import pytest

from guards import user
from shell import RQLITE, environment, run

ROWS = "SELECT value, 'a \"],[\\' || value AS text, value / 2.0 AS half FROM generate_series(1, {})"
MANY = 30_000  # for several parts


def begin(node, *arguments):
    return subprocess.Popen([RQLITE, "-p", str(node.port), *arguments], stdout=subprocess.PIPE,
                            stderr=subprocess.PIPE, env=environment("/nonexistent"))


def test_json_in_several_parts_is_one_list(shared):
    done = run("-p", shared.port, ".mode json", ROWS.format(MANY), ROWS.format(1))
    many, end = json.JSONDecoder().raw_decode(done.stdout.decode())
    assert many == [{"value": i, "text": f'a "],[\\{i}', "half": i / 2} for i in range(1, MANY + 1)]
    assert json.loads(done.stdout[end:]) == many[:1]


def test_an_endless_result_arrives_in_little_memory_and_ends_with_its_reader(shared):
    with begin(shared, ".mode csv", ROWS.format(10**12)) as shell:
        for _ in range(30):
            assert len(shell.stdout.read(1 << 20)) == 1 << 20
        with open(f"/proc/{shell.pid}/status") as status:
            peak_kib = next(int(line.split()[1]) for line in status if line.startswith("VmHWM"))
        shell.stdout.close()
        shell.wait(30)
    assert peak_kib < 30 << 10


@pytest.mark.parametrize("mode", ["csv", "json"])
def test_an_error_after_the_first_rows_fails_the_export_and_stays_out_of_the_file(shared, tmp_path, mode):
    sql = "SELECT abs(iif(value = 99999, -9223372036854775807 - 1, value)) FROM generate_series(1, 99999)"
    done = run("-p", shared.port, f".mode {mode}", f".once {tmp_path}/rows", sql)
    assert (done.returncode, done.stderr) == (1, b"ERR! the result is incomplete: integer overflow\n")
    assert "overflow" not in (tmp_path / "rows").read_text()


@pytest.mark.parametrize("permission", ["all", "query"])
def test_a_node_that_dies_fails_the_export(start_guarded, permission):
    node = start_guarded(user("analyst", permission))
    with begin(node, "-u", "analyst:pw", ".mode csv", ROWS.format(10**12)) as shell:
        assert shell.stdout.read(1 << 20)
        node.kill()
        rows, errors = shell.communicate()
    assert shell.returncode == 1 and b"ERR!" not in rows
    assert errors.startswith(b"ERR! the result is incomplete: ") and b"Unauthorized" not in errors


def test_only_silence_times_out(shared):
    with begin(shared, "-t", "1s", ".mode csv", ROWS.format(300_000)) as shell:
        with pytest.raises(subprocess.TimeoutExpired):
            shell.wait(1.5)  # for its reader
        assert shell.stdout.read().count(b"\n") == 300_001
    assert shell.returncode == 0
    silent = run("-p", shared.port, "-t", "100ms", f"SELECT count(*) FROM ({ROWS.format(10**12)})")
    assert silent.returncode == 1 and b"raise the timeout with -t" in silent.stderr
