"""`rqlited -check`, and the settings that it must accept."""

import json
import os
import re
import shlex
import subprocess

import pytest

from node import ROOT, RQLITED
from settings_check import Files, check

# The keys and kinds of values that rqlite's documentation shows.
S3_OF_RQLITE = {"access_key_id": "$KEY_ID", "secret_access_key": "$SECRET",
                "endpoint": "https://s3.example.com",
                "region": "$REGION", "bucket": "$BUCKET", "path": "backups/db.gz", "force_path_style": True}
PLACES_OF_RQLITE = [
    {"type": "s3", "sub": S3_OF_RQLITE},
    {"type": "s3", "sub": S3_OF_RQLITE | {"access_key_id": "", "secret_access_key": None, "endpoint": ""}},
    {"type": "gcs",
     "sub": {"project_id": "p", "bucket": "$BUCKET", "name": "db.gz", "credentials_path": "$ACCOUNT"}},
    {"type": "file", "sub": {"dir": "/var/backups/rqlite", "name": "db.gz"}}]
PERMISSIONS_OF_RQLITE = ["all", "backup", "cdc-hwm-update", "demote", "execute", "join", "join-read-only",
                         "leader-ops", "load", "promote", "query", "ready", "remove", "snapshot", "status",
                         "ui"]


@pytest.fixture(scope="module")
def files(tmp_path_factory):
    return Files(tmp_path_factory.mktemp("settings"))


def test_check_reports_the_mistakes_of_all_sources_at_once(files):
    errors = check(
        "-config",
        files.write("all.conf", "htp-addr = a:1\njoin-attempts = 0\nraft-election-timeout = 10ms\n"),
        "-auth",
        files.write("users.json", [{"username": "a", "prems": []}, {"username": "b", "max_rows": 1}]),
        "-auth-jwt-key-file", "/no/keys.pem", "-http-cert", "/no/http.pem", "-http-key", files.key,
        "-node-cert", "/no/node.pem", "-node-key", files.key,
        "-auto-backup", files.write("backup.json", {"type": "ftp", "sub": {}, "interval": "1h", "kep": 1}),
        "-auto-restore", "/no/restore.json", "-jobs",
        files.write("jobs.json", [{"name": "a", "sql": "DELETE FORM t"}]),
        "-cdc-config", files.write("cdc.json", {"endpoint": "stdout", "table_filter": ""}),
        "-disco-mode", "etcd-kv", "-disco-config", '{"pasword": "hidden"}',
        "-otlp-endpoint", "a:1", "-otlp-ca-cert", "/no/otlp.pem", RQLITED_AUTH_FILE="users.json")
    wanted = ["htp-addr", "RQLITED_AUTH_FILE", "-join-attempts", "ElectionTimeout", "prems", "max_rows",
              "keys.pem",
              "http.pem", "node.pem", "type", "kep", "restore.json", "syntax error", "every", "table_filter",
              "pasword", "otlp.pem"]
    assert len(errors) == len(wanted) and all(word in error for word, error in zip(wanted, errors)), errors
    assert "hidden" not in str(errors)


def test_check_touches_neither_data_nor_storage_nor_ports(node, files, home):
    backup = {"type": "file", "interval": "1s", "sub": {"dir": str(home / "backups"), "name": "db.gz"}}
    assert check("-auto-backup", files.write("backup.json", backup), "-cdc-config", "stdout",
                 "-cpu-profile", home / "profile", home / "new") == []
    assert not any((home / name).exists() for name in ("backups", "profile", "new"))
    assert check(*node.arguments()) == []
    assert node.is_ready()


def test_check_without_settings_says_so():
    assert "nothing to check" in check()[0]


def test_check_finds_what_only_a_later_join_would_miss(files):
    users = files.write("joiners.json", [{"username": "node", "password": "p", "perms": ["all"]}])
    assert check("-auth", users, "-join-as", "node") == []
    assert "has no user nod " in check("-auth", users, "-join-as", "nod")[0]
    reaping = ["-http-cert", files.certificate, "-http-key", files.key, "-http-ca-cert", files.ca,
               "-http-verify-client", "-raft-reap-node-timeout", "1h"]
    assert "-node-verify-client or -join-as" in check(*reaping)[0]
    assert check(*reaping, "-auth", users, "-join-as", "node") == []


def flag_of(settings):
    """The flag that takes such a file; None if it is none."""
    first = settings[0] if isinstance(settings, list) else settings
    for key, flag in (("perms", "-auth"), ("every", "-jobs"), ("interval", "-auto-backup"),
                      ("sub", "-auto-restore"),
                      ("table_filter", "-cdc-config")):
        if isinstance(first, dict) and key in first:
            return flag
    return None


def documented_settings():
    """The blocks of the manual and the files of the examples that are JSON with settings."""
    texts = [path.read_text() for path in ROOT.glob("examples/*/*.json")]
    for page in ROOT / "README.md", *ROOT.glob("docs/**/*.md"):
        texts += re.findall(r"^```\w*\n(.*?)^```", page.read_text(), re.S | re.M)
    for text in texts:
        try:
            settings = json.loads(text)
        except ValueError:
            continue
        if settings and (flag := flag_of(settings)):
            is_entry_of_a_list = flag in ("-auth", "-jobs") and isinstance(settings, dict)
            yield flag, [settings] if is_entry_of_a_list else settings


def test_files_of_the_manual_are_valid(files):
    flags = set()
    for flag, settings in documented_settings():
        text = json.dumps(settings).replace("/etc/rqlite/gcs.json", files.account)
        text = text.replace("/etc/rqlite/ca.pem", files.ca)
        variables = dict.fromkeys(re.findall(r"\$\{?([A-Z_]+)", text), "value")
        assert check(flag, files.write("manual.json", text), **variables) == [], text
        flags.add(flag)
    assert flags == {"-auth", "-jobs", "-auto-backup", "-auto-restore", "-cdc-config"}


def test_configuration_files_of_the_manual_and_the_package_are_valid(files):
    texts = [re.sub(r"^#(?=\w)", "", (ROOT / "packaging/rqlited.conf").read_text(), flags=re.M)]
    for page in ROOT.glob("docs/operations/*.md"):
        texts += re.findall(r"^```\w*\n((?:(?:#.*|[a-z-]+ += .*)\n)+)```", page.read_text(), re.M)
    assert len(texts) >= 4
    for text in texts:
        for name, path in ((r"\S+-key\.pem", files.key), (r"ca\.pem", files.ca),
                           (r"\S+\.pem", files.certificate),
                           (r"users\.json", files.write("users.json", []))):
            text = re.sub("/etc/rqlite/" + name, path, text)
        assert check("-config", files.write("manual.conf", text)) == [], text


def test_documented_settings_of_rqlite_are_valid(files):
    variables = {"KEY_ID": "i", "SECRET": "s", "REGION": "r", "BUCKET": "b", "ACCOUNT": files.account}
    for place in PLACES_OF_RQLITE:
        backup = {"version": 1, "interval": "5m", "vacuum": False, "timestamp": True, "no_compress": True,
                  **place}
        restore = {"version": 1, "timeout": "60s", "continue_on_failure": False, **place}
        assert check("-auto-backup", files.write("backup.json", backup),
                     "-auto-restore", files.write("restore.json", restore), **variables) == []
    users = [{"username": name, "password": "secret", "perms": [name]} for name in PERMISSIONS_OF_RQLITE]
    users.append({"username": "*", "perms": ["status", "ready", "join"]})
    changes = {"endpoint": "https://hook.example.com", "table_filter": None, "max_batch_delay": 250_000_000,
               "transmit_max_retries": None, "transmit_retry_policy": "ExponentialRetryPolicy", "tls": {}}
    assert check("-auth", files.write("users.json", users), "-join-as", "join",
                 "-cdc-config", files.write("cdc.json", changes),
                 "-query-log", files.write("log.json", {"min_duration": 0, "no_expanded_sql": True}),
                 "-node-cert", files.certificate, "-node-key", files.key, "-node-ca-cert", files.ca) == []
    for mode, settings in ("consul-kv", {"address": "example.com:8500"}), ("etcd-kv",
                                                                           {"endpoints": ["a:2379"]}):
        assert check("-disco-mode", mode, "-disco-config", json.dumps(settings)) == []


def variables_of_service(name):
    """Those that Kubernetes gives each pod for a service in its namespace."""
    address, port = "10.0.0.1", "4001"
    url = f"tcp://{address}:{port}"
    values = {"SERVICE_HOST": address, "SERVICE_PORT": port, "SERVICE_PORT_HTTP": port, "PORT": url,
              "PORT_4001_TCP": url, "PORT_4001_TCP_PROTO": "tcp", "PORT_4001_TCP_PORT": port,
              "PORT_4001_TCP_ADDR": address}
    return {f"{name}_{suffix}": value for suffix, value in values.items()}


def check_in_image(arguments, environment):
    path = f"{os.path.dirname(RQLITED)}:{os.environ['PATH']}"
    done = subprocess.run([ROOT / "packaging/image/docker-entrypoint.sh", "-check", *arguments],
                          env={"PATH": path, "START_DELAY": "0", **environment},
                          capture_output=True, text=True, timeout=30, check=False)
    assert done.returncode == 0, done.stderr


def test_variables_of_the_image_and_of_kubernetes_are_valid():
    section = (ROOT / "docs/operations/install.md").read_text().partition("### Container environment")[2]
    empty = dict.fromkeys(re.findall(r"^\| `(\w+)` \|", section, re.M), "")
    empty |= {"RQLITED_JOIN": "", "RQLITED_NODE_ID": "", "START_DELAY": "0"}
    check_in_image([], empty)
    injected = {name: value
                for service in ("KUBERNETES", "RQLITE", "RQLITED", "RQLITED_HEADLESS", "RQLITED_AUTH")
                for name, value in variables_of_service(service).items()}
    manifest = (ROOT / "docs/operations/kubernetes.md").read_text()
    check_in_image(re.findall(r"^ +- (-.*)", manifest, re.M), injected | {"ENABLE_FK": "false"})


def test_compose_file_is_valid():
    text = (ROOT / "compose.yaml").read_text()
    arguments = json.loads(re.sub(r"(?<=[\[ ])-[\w-]+", r'"\g<0>"', re.search(r"command: (.*)", text)[1]))
    for variable, value in re.findall(r'environment: \{(\w+): "(.*)"\}', text):
        check_in_image(arguments, {variable: value})


@pytest.mark.parametrize("is_valid", [True, False])
def test_debian_package_restarts_a_node_only_if_the_check_passes(make_node, home, is_valid):
    settings = home / "rqlited.conf"
    settings.write_text("")
    node = make_node("-config", settings)
    node.start()
    settings.write_text("fk = true" if is_valid else "foreign-keys = true")
    unit = (ROOT / "packaging/debian/rqlite.rqlited.service").read_text()
    reload = re.search(r"^ExecReload=(.*)", unit, re.M)[1].replace("/usr/bin/rqlited", shlex.quote(RQLITED))
    programs = home / "bin"
    programs.mkdir()
    for name, script in (("adduser", ""), ("install", ""),
                         ("deb-systemd-invoke", f'echo "$@" >>{home}/calls'),
                         ("systemctl", f'[ "$1" != reload ] || {reload}')):
        (programs / name).write_text(f"#!/bin/sh\n{script}\n")
        (programs / name).chmod(0o755)
    script = (ROOT / "packaging/debian/rqlite.postinst").read_text().replace("/run/systemd/system", str(home))
    done = subprocess.run(["sh", "-c", script, "postinst", "configure", "0.8.0"], capture_output=True,
                          text=True,
                          env={"PATH": f"{programs}:{os.environ['PATH']}", "MAINPID": str(node.process.pid)},
                          check=False)
    assert (done.returncode == 0) == is_valid == (home / "calls").exists()
    assert ("there is no flag -foreign-keys" in done.stderr) != is_valid
    assert node.is_ready()
