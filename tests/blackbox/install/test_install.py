"""cmake --install: what it installs stands by itself."""

import subprocess

import pytest

from node import ROOT


def test_the_installed_program_does_not_need_the_source_tree(make_node, home):
    if subprocess.run(["unshare", "-m", "true"], capture_output=True, check=False).returncode:
        pytest.skip("it takes root and namespaces to hide the source tree")
    prefix = home / "any prefix"
    subprocess.run(["cmake", "--install", ROOT / "build/release", "--prefix", prefix],
                   check=True, capture_output=True)
    node = make_node()
    node.program = prefix / "bin" / "rqlited"
    node.wrapper = ["unshare", "-m", "sh", "-c", f'mount -t tmpfs none "{ROOT}" && exec "$@"', "sh"]
    node.start()
    node.client.must("CREATE TABLE t(n)")
    assert node.client.send("GET", "/console/").status == 200
    assert node.stop() == 0
    assert (prefix / "share" / "doc" / "rqlite" / "LICENSE").exists()
