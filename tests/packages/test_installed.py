"""Each file works on the bare systems of its kind."""

import os
import shutil
import subprocess
import time
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

import shell
from certificates import Authority
from installations import Installation
from members import INSERT, TABLE, Member, Nodes
from fakes.name_service import NameService
from node import ROOT, eventually, launch
from systems import ARCHITECTURES, run

DEBIANS = [f"debian{release}" for release in os.environ["TEST_PACKAGES_RELEASES"].split()]
PLACES = [*((name, kind) for name in DEBIANS for kind in ("deb", "archive", "static")),
          *(("debian12", "rpm") for name in DEBIANS if name == "debian12"),
          *(("glibc2.28", kind) for kind in ("rpm", "archive", "static")),
          ("nolibrary", "static"), ("container", "image")]


@pytest.fixture(scope="module", ids="-".join,
                params=[(*place, architecture) for place in PLACES for architecture in ARCHITECTURES])
def installed(request: pytest.FixtureRequest, install: Callable[..., Installation]) -> Installation:
    return install(*request.param)


@pytest.fixture(autouse=True)
def names(installed: Installation, tmp_path: Path) -> Iterator[NameService]:
    """The only name server that the system knows."""
    service = NameService(tmp_path)
    shutil.copy(tmp_path / "resolv.conf", installed.system.root / "etc")
    yield service
    service.stop()


@pytest.fixture
def node(installed: Installation, nodes: Nodes) -> Member:
    nodes.append(installed.new_node())
    nodes[0].start()
    nodes[0].client.must(TABLE)
    return nodes[0]


def processor_seconds(node: Member) -> float:
    fields = Path(f"/proc/{node.process.pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def test_node_keeps_a_write_when_it_is_killed(installed: Installation, node: Member) -> None:
    assert node.client.status("runtime.GOARCH") == installed.system.architecture
    assert node.client.queue([[INSERT, "Fiona"]], "wait").status == 200
    node.kill()
    node.start()
    assert node.client.column("SELECT v FROM t") == ["Fiona"]
    assert node.client.send("GET", "/debug/vars").json["memstats"]["HeapInuse"] > 0
    assert node.stop() == 0


def test_idle_node_sleeps(node: Member) -> None:
    """A wait that takes its deadline for one of another clock returns at once."""
    before = processor_seconds(node)
    time.sleep(0.5)
    assert processor_seconds(node) - before < 0.15


def test_three_nodes_find_each_other_by_name_and_outlive_their_leader(
        installed: Installation, nodes: Nodes, names: NameService) -> None:
    for number in range(3):
        nodes.append(installed.new_node("-node-id", number, "-bootstrap-expect", 3, "-disco-mode", "dns-srv",
                                        "-disco-config", '{"name":"test","service":"db"}'))
    names.serve("--address=/host.test/127.0.0.1",
                *(f"--srv-host=_db._tcp.test,host.test,{node.raft_port}" for node in nodes))
    launch(nodes)
    for node in nodes:
        eventually(node.is_ready, within=60, every=0.05)
    nodes.followers()[0].client.must(TABLE, [INSERT, "before"])
    nodes.leader().kill()
    nodes.followers()[0].client.must([INSERT, "after"])
    nodes.wait_until_equal()
    assert [node.rows() for node in nodes.living()] == [2, 2]


def test_nodes_trust_the_authorities_of_the_system(installed: Installation, nodes: Nodes) -> None:
    home = installed.new_home()
    authority = Authority(home, "public")
    pair = authority.issue("node")
    pair.key.chmod(0o644)
    bundle = installed.system.root / "etc/ssl/certs/ca-certificates.crt"
    if not bundle.exists():
        bundle = installed.system.root / "etc/pki/tls/certs/ca-bundle.crt"  # as on Red Hat
        bundle.parent.mkdir(parents=True)
    bundle.write_text(authority.certificate.read_text())
    for number in range(2):
        joining = ["-join", nodes[0].raft_address] if nodes else []
        nodes.append(installed.new_node("-node-id", number, "-node-cert", pair.certificate,
                                        "-node-key", pair.key, *joining))
        nodes[-1].start()
    nodes[1].client.must(TABLE)


def test_shell_takes_and_aligns_all_characters(installed: Installation, node: Member,
                                               monkeypatch: pytest.MonkeyPatch) -> None:
    program, *arguments = installed.command("rqlite", "-p", node.port)
    monkeypatch.setattr(shell, "RQLITE", program)
    terminal = shell.Terminal(*arguments, home="/nonexistent")
    terminal.wait_for(f"{node.address}> ")
    terminal.type("INSERT INTO t(v) VALUES('Łódź 東京') RETURNING v;\r")
    terminal.wait_for("+-----------+")
    terminal.wait_for(f"{node.address}> ")
    terminal.type(".quit\r")
    assert terminal.end() == 0
    assert node.client.column("SELECT v FROM t") == ["Łódź 東京"]
    assert not list((installed.system.root / "tmp").glob("rqlite-*"))


def test_shell_converts_text_unless_it_is_static(installed: Installation, node: Member) -> None:
    file = installed.new_home() / "towns.csv"
    file.write_bytes("name\nŁódź\n".encode("cp1250"))
    done = subprocess.run(
        installed.command("rqlite", "-p", node.port, "--command",
                          f".import --encoding Windows-1250 {file} towns"),
        stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=60, check=False)
    if installed.is_static:
        assert "Save the file as UTF-8" in done.stdout
    else:
        assert "1 row imported" in done.stdout, (done.returncode, done.stdout, done.stderr)
        assert node.client.column("SELECT name FROM towns") == ["Łódź"]


def test_history_tool_starts(installed: Installation) -> None:
    run(*installed.command("rqlite-history", "-version"))


def test_load_generator_writes(installed: Installation, node: Member) -> None:
    if not (installed.system.root / installed.folder[1:] / "rqbench").exists():
        assert (installed.system.root / "bin/docker-entrypoint.sh").exists()
        pytest.skip("the image has no rqbench")
    run(*installed.command("rqbench", "-a", node.address, "-n", 5, "INSERT INTO t(v) VALUES(1)"))
    assert node.rows("weak") == 5


def test_extension_loads_unless_the_program_is_static(installed: Installation, nodes: Nodes) -> None:
    architecture = installed.system.architecture
    library = installed.new_home() / "rot13.so"
    # Without a C library, which would be this machine's. The server has loaded the system's.
    run(f"{ARCHITECTURES[architecture]}-linux-gnu-gcc-12", "-shared", "-fPIC", "-O1", "-nostdlib",
        "-idirafter", "/usr/include", "-o", library, ROOT / "tests/unit/fakes/extension.c")
    nodes.append(node := installed.new_node("-extensions-path", library))
    if installed.is_static:
        code, log = node.fail_to_start()
        assert code == 1 and "static build of rqlited, which cannot load extensions" in log
        assert not node.data.exists()
    else:
        node.start()
        assert node.client.value("SELECT rot13('abc')") == "nop"
