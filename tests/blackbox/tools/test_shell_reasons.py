"""Without a terminal, the shell still says why something has failed."""

import gzip


def test_error_of_an_export_is_shown_and_stays_out_of_its_file(script, tmp_path):
    done = script.run(f".mode csv\n.once {tmp_path}/out.csv\nSELECT * FROM peple;\n")
    assert done.returncode == 1 and b"no such table: peple" in done.stderr
    assert (tmp_path / "out.csv").read_text() == ""


def test_refused_restore_has_the_reason_of_the_node(script, tmp_path):
    (tmp_path / "dump.gz").write_bytes(gzip.compress(b"CREATE TABLE t(a);"))
    done = script.run(f".restore {tmp_path}/dump.gz\n")
    assert done.returncode == 1 and b"unpack it first" in done.stderr


def test_removal_of_no_member_is_named(script):
    assert b"there is no member with this id" in script.run(".remove node9\n").stderr
