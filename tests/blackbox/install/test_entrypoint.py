"""What the container's entrypoint makes of its environment, as docs/operations/install.md says."""

import os
import re
import shutil
import subprocess

import pytest

from node import ROOT

ENTRYPOINT = ROOT / "packaging/image/docker-entrypoint.sh"

DEFAULTS = {"-http-addr": "0.0.0.0:4001", "-http-adv-addr": "db.test:4001",
            "-raft-addr": "0.0.0.0:4002", "-raft-adv-addr": "db.test:4002", "-node-id": "db"}


@pytest.fixture
def entrypoint(tmp_path):
    """Runs it with programs that say how they were called: its exit code and what it printed."""
    programs = tmp_path / "bin"
    programs.mkdir()
    for name, script in (("rqlited", 'printf "%s\\n" rqlited "$@"'),
                         ("sleep", 'echo "slept $1"'),
                         ("hostname", 'if [ $# = 0 ]; then echo db; else echo db.test; fi')):
        (programs / name).write_text(f"#!/bin/sh\n{script}\n")
        (programs / name).chmod(0o755)
    extensions = tmp_path / "opt" / "extensions"
    extensions.mkdir(parents=True)
    for key in ("sqlean", "icu"):
        (extensions / f"{key}.zip").touch()

    def run(*arguments, **environment):
        done = subprocess.run(
            ["unshare", "-m", "sh", "-c", f'mount --bind {tmp_path}/opt /opt && exec "$@"', "sh",
             ENTRYPOINT, *arguments], env={"PATH": f"{programs}:{os.environ['PATH']}", **environment},
            capture_output=True, text=True, check=False)
        assert done.stderr == ""
        return done.returncode, done.stdout.splitlines()
    return run


@pytest.fixture(autouse=True, scope="module")
def takes_namespaces():
    if subprocess.run(["unshare", "-m", "true"], capture_output=True, check=False).returncode:
        pytest.skip("it takes root and namespaces to lay extensions where the image has them")


def flags(outcome):
    """Those that rqlited was started with, by name, and the data directory."""
    code, lines = outcome
    assert code == 0 and lines[0] == "rqlited"
    return dict(line.partition("=")[::2] for line in lines[1:-1]), lines[-1]


def test_run_starts_with_the_defaults(entrypoint):
    assert flags(entrypoint("run")) == (DEFAULTS, "/rqlite/file/data")
    assert flags(entrypoint()) == flags(entrypoint("run"))


@pytest.mark.parametrize("variable, flag", [
    ("HTTP_ADDR", "-http-addr"), ("HTTP_ADV_ADDR", "-http-adv-addr"), ("RAFT_ADDR", "-raft-addr"),
    ("RAFT_ADV_ADDR", "-raft-adv-addr"), ("NODE_ID", "-node-id")])
def test_environment_variable_or_argument_overrides_default(entrypoint, variable, flag):
    assert flags(entrypoint("run", **{variable: "x y"}))[0] == {**DEFAULTS, flag: "x y"}
    assert flags(entrypoint(f"{flag}=z", **{variable: "x"}))[0] == {**DEFAULTS, flag: "z"}
    # One that rqlited reads by itself stays for it, but the image's own counts first.
    own = {f"RQLITED_{variable}": "y"}
    rest = {name: value for name, value in DEFAULTS.items() if name != flag}
    assert flags(entrypoint("run", **own))[0] == rest
    assert flags(entrypoint("run", **own, **{variable: "x"}))[0] == {**DEFAULTS, flag: "x"}


def test_advertised_ports_are_those_that_the_node_listens_at(entrypoint):
    def advertised(*arguments, **environment):
        lines = entrypoint(*arguments, **environment)[1]
        return sorted(line.partition("=")[2] for line in lines if "-adv-addr=" in line)

    other_ports = ["db.test:4011", "db.test:4012"]
    assert advertised("run", HTTP_ADDR="0.0.0.0:4011", RQLITED_RAFT_ADDR="[::]:4012") == other_ports
    assert advertised("-http-addr", ":4011", "-raft-addr=:4012", HTTP_ADDR=":1") == other_ports


def test_manual_starts_two_containers_that_share_only_their_volume(entrypoint):
    page = (ROOT / "docs/operations/several-databases.md").read_text()
    started = []
    for options, arguments in re.findall(r"^docker run (.*) <image> (.*)", page, re.M):
        lines = entrypoint(*arguments.split(), **dict(re.findall(r"-e (\w+)=(\S+)", options)))[1]
        assert f"-http-adv-addr=db.test:{re.search(r'-p 127.0.0.1:([0-9]+)', options)[1]}" in lines
        started.append(set(lines))
    assert started[0] & started[1] == {"rqlited", "-node-id=db", "-database"}


def test_arguments_come_between_defaults_and_data_directory(entrypoint):
    code, lines = entrypoint("-join", "a:1", "-fk=false", DATA_DIR="/data")
    assert code == 0 and lines[-4:] == ["-join", "a:1", "-fk=false", "/data"]


def test_other_command_is_executed_unchanged(entrypoint):
    assert entrypoint("echo", "a b", "-c", HTTP_ADDR="x") == (0, ["a b -c"])


@pytest.mark.parametrize("keys", ["sqlean,icu", "sqlean icu"])
def test_extensions_are_selected_by_key_or_path(entrypoint, keys):
    both = "/opt/extensions/sqlean.zip,/opt/extensions/icu.zip"
    assert flags(entrypoint("run", SQLITE_EXTENSIONS=keys))[0]["-extensions-path"] == both
    custom = entrypoint("run", SQLITE_EXTENSIONS=keys, CUSTOM_SQLITE_EXTENSIONS_PATH="/x")
    assert flags(custom)[0]["-extensions-path"] == both + ",/x"
    alone = entrypoint("run", CUSTOM_SQLITE_EXTENSIONS_PATH="/x")
    assert flags(alone)[0]["-extensions-path"] == "/x"


def test_unknown_extension_is_fatal_for_every_command(entrypoint):
    message = ["SQLite extension foo does not exist",
               "This image has: icu sqlean. Unlike rqlite's, it does not include sqliteai-vector.",
               "To add an extension, mount its archive at /opt/extensions/foo.zip"]
    assert entrypoint("run", SQLITE_EXTENSIONS="icu,foo") == (1, message)
    assert entrypoint("echo", SQLITE_EXTENSIONS="foo") == (1, message)


@pytest.mark.parametrize("variable", ["SQLITE_EXTENSIONS", "CUSTOM_SQLITE_EXTENSIONS_PATH"])
def test_extensions_flag_and_variable_exclude_each_other(entrypoint, variable):
    assert entrypoint("-extensions-path=/x", **{variable: "icu"}) == (
        1, [f"Setting both -extensions-path and {variable} is not allowed"])


def test_enable_fk_is_on_unless_its_text_says_no(entrypoint):
    for text in "true", "1", "enabled":
        assert flags(entrypoint("run", ENABLE_FK=text))[0]["-fk"] == ""
    for text in "false", "False", "0", "no", "OFF":
        assert flags(entrypoint("run", ENABLE_FK=text))[0]["-fk"] == "false"
    assert "-fk" not in flags(entrypoint("run", ENABLE_FK=""))[0]


def test_flags_after_run_are_kept(entrypoint):
    assert flags(entrypoint("run", "-auth=users.json"))[0] == {**DEFAULTS, "-auth": "users.json"}


def test_start_delay_applies_to_every_command(entrypoint):
    assert entrypoint("echo", START_DELAY="3") == (0, ["slept 3", ""])
    assert entrypoint("echo", KUBERNETES_SERVICE_HOST="10.0.0.1") == (0, ["slept 5", ""])
    assert entrypoint("echo", KUBERNETES_SERVICE_HOST="10.0.0.1", START_DELAY="1") == (
        0, ["slept 1", ""])
    assert entrypoint("echo") == (0, [""])


def test_image_from_source_has_the_paths_of_the_packaged_image(tmp_path):
    """rqlite's Helm chart runs /bin/docker-entrypoint.sh. In Debian 13, /bin is /usr/bin."""
    shutil.copytree(ROOT / "packaging/image", tmp_path / "packaging/image")
    tools = tmp_path / "scripts"
    tools.mkdir()
    for name in "apt-get", "install-toolchain", "setup", "build", "objdump", "dpkg-query", "cmake":
        script = 'mkdir -p "$4/bin"; touch "$4/bin/rqlited" "$4/bin/rqbench"' if name == "cmake" else "echo x"
        (tools / name).write_text(f"#!/bin/sh\n{script}\n")
        (tools / name).chmod(0o755)
    root = tmp_path / "out"
    subprocess.run([tmp_path / "packaging/image/from-source", root], check=True,
                   env=os.environ | {"PATH": f"{tools}:{os.environ['PATH']}"})
    assert sorted(os.listdir(root / "usr/bin")) == ["docker-entrypoint.sh", "rqlited"]
    last_command = re.findall(r"^RUN /(\S+)", (ROOT / "Dockerfile").read_text(), re.MULTILINE)[-1]
    assert (root / last_command).exists()


def test_both_images_name_their_user_by_number():
    """Kubernetes refuses a name under runAsNonRoot."""
    assert "\nUSER 1000:1000\n" in (ROOT / "Dockerfile").read_text()
    assert " --config.user 1000:1000 " in (ROOT / "packaging/image/build").read_text()
