"""Runs the Dockerfile and compose.yaml without Docker, in the namespaces of scripts/fresh-system.

Arguments: the build context, a bare Debian, its version, and the variables of the environment.
A stage or a container is a copy of a folder, and a container also has its own host name and network.
The folder `tools` beside the bare Debian stands in for the image of micromamba.
"""

import json
import os
import subprocess
import sys
import time
from pathlib import Path

import yaml

CONTEXT, BARE, VERSION, *VARIABLES = sys.argv[1:]
WORK = Path(BARE).parent


def run(*command, **options):
    return subprocess.run(list(map(str, command)), check=True, text=True, **options).stdout


def copy_of(folder, name):
    root = WORK / name
    run("cp", "-ax", folder, root)
    run("mount", "-t", "proc", "proc", root / "proc")
    run("mount", "--rbind", "/dev", root / "dev")
    return root


def build():
    """Returns the root of the last stage, and the settings of its image."""
    stages, settings = {}, {}
    for line in (Path(CONTEXT) / "Dockerfile").read_text().splitlines():
        instruction, _, rest = line.partition(" ")
        if instruction in ("", "#"):
            continue
        print("==", line, flush=True)
        words = rest.split()
        if instruction == "FROM":
            assert words[0] == f"debian:{VERSION}-slim"
            root = stages[words[-1]] = copy_of(BARE, f"stage{len(stages)}")
        elif instruction == "COPY" and words[0].startswith("--from=mambaorg/"):
            run("cp", "-a", f"{WORK}/tools/.", f"{root}/usr/local")
        elif instruction == "COPY":
            source = stages[words[0].removeprefix("--from=")] if len(words) == 3 else CONTEXT
            run("cp", "-a", f"{source}/{words[-2]}/.", f"{root}/{words[-1]}")
            for ignored in (Path(CONTEXT) / ".dockerignore").read_text().split() * (source == CONTEXT):
                run("rm", "-rf", f"{root}/{words[-1]}/{ignored}")
        elif instruction == "RUN":
            run("chroot", root, "env", "-i", *VARIABLES, "/bin/sh", "-c", rest)
        else:
            assert instruction in ("USER", "VOLUME", "EXPOSE", "ENTRYPOINT", "CMD")
            settings[instruction] = rest
    run("du", "-xsm", BARE)
    run("du", "-xsm", root)
    return root, settings


def start(name, service, address, image, settings, hosts):
    root = copy_of(image, name)
    assert service["build"] == "." and service["volumes"] == [f"{name}:{settings['VOLUME']}"]
    (root / "etc/hosts").write_text(hosts)
    run("ip", "netns", "add", name)
    run("ip", "link", "add", name, "type", "veth", "peer", "name", "eth0", "netns", name)
    run("ip", "link", "set", name, "master", "bridge0", "up")
    for command in (f"address add {address}/24 dev eth0", "link set eth0 up", "link set lo up"):
        run("ip", "-n", name, *command.split())
    variables = [f"{key}={value}" for key, value in service["environment"].items()]
    return subprocess.Popen([
        "ip", "netns", "exec", name, "unshare", "--uts",
        "sh", "-c", f'hostname {service["hostname"]} && exec "$@"', "sh",
        "chroot", f"--userspec={settings['USER']}", root, "env", "-i", VARIABLES[1], *variables,
        *json.loads(settings["ENTRYPOINT"]), *service["command"]])


def ask(address, path, *body):
    return run("curl", "-fsS", "--noproxy", "*", "--retry", 30, "--retry-delay", 1, "--retry-all-errors",
               f"{address}:4001{path}", *body, stdout=subprocess.PIPE)


def compose(image, settings):
    services = yaml.safe_load((Path(CONTEXT) / "compose.yaml").read_text())["services"]
    addresses = {name: f"10.0.0.{number}" for number, name in enumerate(services, 2)}
    hosts = "127.0.0.1 localhost\n" + "".join(f"{address} {name}\n" for name, address in addresses.items())
    run("mount", "-t", "tmpfs", "tmpfs", "/run")
    for command in ("link add bridge0 up type bridge", "address add 10.0.0.1/24 dev bridge0"):
        run("ip", *command.split())
    nodes = {name: start(name, service, addresses[name], image, settings, hosts)
             for name, service in services.items()}
    for address in addresses.values():
        ask(address, "/readyz")
    leader = json.loads(ask(address, "/leader"))["id"]
    answer = ask(addresses[leader], "/db/execute?queue&wait", "-d", '["CREATE TABLE t AS SELECT 42"]')
    assert "error" not in answer
    nodes.pop(leader).kill()
    began = time.monotonic()
    for name in nodes:
        answer = ask(addresses[name], "/db/query?level=linearizable", "-d", '["SELECT * FROM t"]')
        assert '"values":[[42]]' in answer
    print(f"== the write was read without {leader}, after {time.monotonic() - began:.1f} s")


if __name__ == "__main__":
    if "IMAGE" in os.environ:
        compose(*json.loads(os.environ["IMAGE"]))
    else:
        # The build needs this machine's network, and the containers must not touch it.
        image = json.dumps(build(), default=str)
        run("unshare", "--net", sys.executable, *sys.argv, env=os.environ | {"IMAGE": image})
