"""No slip in the settings drops a protection. The cases are generated from the manual's tables, so a
key or flag that is added there is tested, too."""

import base64
import json
import re
from pathlib import Path
from typing import NamedTuple

import pytest

from guards import basic, user
from node import ROOT, eventually, run
from recovery import put
from settings_check import Files, check

PLACE = {"type": "file", "sub": {"dir": "/backups", "name": "db.gz"}}
TIERS = dict.fromkeys(("last", "hourly", "daily", "weekly", "monthly", "yearly"), 2)
CONSUL = ("-disco-mode", "consul-kv", "-disco-config")
DNS = ("-bootstrap-expect", "1", "-disco-config")


def keys_in_table(page, heading):
    """The names in the first column of the first table of keys after the heading."""
    text = (ROOT / "docs" / page).read_text().partition(heading)[2]
    rows = re.search(r"^\| (?:key|setting).*\n.*\n((?:\|.*\n)+)", text, re.M)[1]
    return {key for row in rows.splitlines() for key in re.findall(r"`([\w-]+)`", row.split("|")[1])}


class Table(NamedTuple):
    page: str
    heading: str
    # Valid settings, each with the flags that precede its path. Together they have all keys of the table.
    samples: list
    # The keys for which an empty string means a default that protects no less.
    may_be_empty: frozenset = frozenset()


def tables(files):
    def backup(kind, **sub):
        return [(("-auto-backup",), {"type": kind, "interval": "1h", "sub": sub})]

    def encoded(path):
        return base64.b64encode(Path(path).read_bytes()).decode()

    def consul_tls(**tls):
        return CONSUL, {"scheme": "https", "tls_config": tls}

    limited = {"perms": ["limited"], "tables": {"t": ["read"]}, "max_rows": 1, "max_seconds": 1}
    authorities = files.folder / "authorities"
    authorities.mkdir(exist_ok=True)
    (authorities / "ca.pem").write_text(Path(files.ca).read_text())
    return {
        "users": Table("operations/security.md", "## Users and permissions", [(("-auth",), [
            {"username": "a", "password": "x", "second_password": "y", **limited},
            {"usernames": "s-*", "tokens_issued_after": "2027-01-04T12:00:00Z", **limited}])],
            {"second_password"}),
        "backup": Table("operations/backups.md", "## Automatic backups", [(("-auto-backup",), {
            **PLACE, "version": 1, "interval": "1h", "timestamp": True, "keep": TIERS, "history": "5s",
            "prune_predecessors": True, "handover": True, "backup_at_stop": True,
            "stop_timeout": "1m", "no_compress": True,
            "vacuum": False, "verify": "restore", "replaces": "1"})], {"replaces"}),
        "s3": Table("operations/backups.md", "### Amazon S3", backup(
            "s3", bucket="b", path="p", region="r", endpoint="s3.example.com", force_path_style=True,
            access_key_id="i", secret_access_key="s", server_side_encryption="aws:kms", sse_kms_key_id="k"),
            {"region", "endpoint"}),
        "gcs": Table("operations/backups.md", "### Google Cloud Storage", backup(
            "gcs", bucket="b", name="n", credentials_path=files.account, endpoint="https://gcs.example.com",
            kms_key_name="projects/p/locations/l/keyRings/r/cryptoKeys/k"), {"endpoint"}),
        "directory": Table("operations/backups.md", "### A directory", backup("file", **PLACE["sub"])),
        "restore": Table("operations/restore.md", "## Start a new cluster with a backup", [
            (("-auto-restore",), {**PLACE, "time": "latest", "history": "5s", "timeout": "1h",
                                  "inexact": False, "continue_if_missing": False,
                                  "continue_on_failure": False})]),
        "jobs": Table("guides/jobs.md", "# Scheduled SQL", [(("-jobs",), [
            {"name": "a", "every": "1h", "offset": "1m", "sql": "DELETE FROM t", "repeat": True,
             "timeout": "1s"}])]),
        "changes": Table("guides/change-data-capture.md", "## Settings", [(("-cdc-config",), {
            "endpoint": "https://hook.example.com", "headers": ["A: b"], "service_id": "s",
            "row_ids_only": True,
            "table_filter": "^t$", "max_batch_size": 1, "max_batch_delay": "1s", "transmit_timeout": "1s",
            "transmit_max_retries": 1, "transmit_retry_policy": 1, "transmit_min_backoff": "1s",
            "transmit_max_backoff": "1s", "high_watermark_interval": "1s",
            "tls": {"ca_cert_file": files.ca, "cert_file": files.certificate, "key_file": files.key,
                    "server_name": "hook", "insecure_skip_verify": False}})], {"service_id", "server_name"}),
        "dns": Table("operations/discovery.md", "## DNS", [
            (("-disco-mode", "dns", *DNS), {"name": "db", "port": 4002}),
            (("-disco-mode", "dns-srv", *DNS), {"name": "db", "service": "raft"})]),
        "consul": Table("operations/discovery.md", "### Consul settings", [(CONSUL, {
            "address": "consul.example.com", "scheme": "https", "token": "t",
            "token_file": files.write("token", "t"),
            "basic_auth": {"username": "u", "password": "p"}, "datacenter": "d", "namespace": "n",
            "partition": "p"})],
            {"address", "token", "token_file", "username", "password", "datacenter", "namespace",
             "partition"}),
        "consul-tls": Table("operations/discovery.md", "The object `tls_config`", [
            consul_tls(ca_file=files.ca, cert_file=files.certificate, key_file=files.key, address="consul",
                       insecure_skip_verify=False),
            consul_tls(ca_pem=encoded(files.ca), cert_pem=encoded(files.certificate),
                       key_pem=encoded(files.key)),
            consul_tls(ca_path=str(authorities))], {"address"}),
        "etcd": Table("operations/discovery.md", "### etcd settings", [
            (("-disco-mode", "etcd-kv", "-disco-config"),
             {"endpoints": ["etcd.example.com:2379"], "username": "u", "password": "p", "token": "t",
              "dial-timeout": 1})], {"token"}),
    }


TABLES = ["users", "backup", "s3", "gcs", "directory", "restore", "jobs", "changes", "dns", "consul",
          "consul-tls", "etcd"]


def slips(value):
    """For each key at any depth: the slip, the key, and `value` with that slip."""
    if isinstance(value, list):
        for at, element in enumerate(value):
            for slip, key, changed in slips(element):
                yield slip, key, [*value[:at], changed, *value[at + 1:]]
    if not isinstance(value, dict):
        return
    for key, member in value.items():
        misspelt = key[0] + key
        yield "misspelt", misspelt, {misspelt if each == key else each: value[each] for each in value}
        yield "empty", key, value | {key: ""}
        yield "wrong type", key, value | {key: "true" if isinstance(member, bool) else True}
        if key != "tables":  # whose keys are the names of tables
            for slip, inner, changed in slips(member):
                yield slip, inner, value | {key: changed}


@pytest.fixture(scope="module")
def files(tmp_path_factory):
    return Files(tmp_path_factory.mktemp("settings"))


@pytest.mark.parametrize("name", TABLES)
def test_slip_in_any_key_is_refused_by_its_name(files, name):
    assert list(tables(files)) == TABLES
    table = tables(files)[name]
    tried = set()
    for flags, sample in table.samples:
        assert check(*flags, files.write("settings.json", sample)) == []
        for slip, key, changed in slips(sample):
            path = files.write("settings.json", changed)
            errors = check(*flags, path)
            tried.add(key)
            if slip == "empty" and key in table.may_be_empty:
                assert errors == []
            else:
                assert any(path in error and key in error.partition(path)[2] for error in errors), (slip, key,
                                                                                                    errors)
    assert keys_in_table(table.page, table.heading) <= tried


@pytest.mark.parametrize("name", TABLES)
def test_start_refuses_the_unknown_key_that_the_check_reports(files, make_node, name):
    flags, sample = tables(files)[name].samples[0]
    key, changed = [(key, changed) for slip, key, changed in slips(sample) if slip == "misspelt"][-1]
    node = make_node(*flags, files.write("settings.json", changed))
    code, log = node.fail_to_start()
    assert code == 1 and f'unknown key "{key}"' in log
    assert all(line.startswith("[") for line in log.splitlines())
    assert not (node.data / "db.sqlite").exists()


def all_flags():
    """The type of each flag that sets something."""
    rows = re.findall(r"^\| `-([\w-]+)` \| (\w+) \|", (ROOT / "docs/reference/flags.md").read_text(), re.M)
    return {flag: kind for flag, kind in rows if flag not in ("check", "version")}


def protective_flags():
    section = (ROOT / "docs/operations/configuration.md").read_text().partition("### Protective flags")[2]
    return re.findall(r"`-([\w-]+)`", section.partition("\n## ")[0])


def variable_of(flag):
    return "RQLITED_" + flag.upper().replace("-", "_")


def test_misspelt_flag_is_refused_from_any_source(files):
    misspelt = [flag[0] + flag for flag in all_flags()]
    errors = check(**{variable_of(flag): "1" for flag in misspelt})
    assert {error.split()[0] for error in errors} == set(map(variable_of, misspelt))
    errors = check("-config", files.write("flags.conf", "".join(f"{flag} = 1\n" for flag in misspelt)))
    assert [error.split()[-1] for error in errors] == [f"-{flag}" for flag in misspelt]
    for flag in protective_flags():
        assert check(f"-{flag[0]}{flag}=1") == [f"flag provided but not defined: -{flag[0]}{flag}"]


def test_only_the_variables_of_protective_flags_must_not_be_empty():
    errors = check(**{variable_of(flag): "" for flag in all_flags()})
    assert {error.split()[0] for error in errors} == set(map(variable_of, protective_flags()))


def test_empty_protective_flag_is_refused_on_the_command_line_and_in_the_file(files):
    for flag in protective_flags():
        for arguments in [f"-{flag}="], ["-config", files.write("flags.conf", f"{flag} =\n")]:
            assert any(f"-{flag}" in error for error in check(*arguments)), arguments


def test_flag_of_the_wrong_type_is_refused(files):
    typed = [flag for flag, kind in all_flags().items() if kind != "string"]
    errors = check(**{variable_of(flag): "yes" for flag in typed})
    assert set(map(variable_of, typed)) <= {error.partition(":")[0] for error in errors}
    for flag in protective_flags():
        assert check(f"-{flag}=yes") and check("-config", files.write("flags.conf", f"{flag} = yes\n")), flag


def test_query_log_with_a_misspelt_key_is_refused(files):
    path = files.write("log.json", {"no_expand_sql": True})
    assert run("-query-log", path, files.folder / "data").stderr.startswith(
        f'fatal: -query-log: {path}: unknown key "no_expand_sql"')


def test_peers_file_with_a_misspelt_key_is_refused(node):
    assert node.stop() == 0
    put(node, f'[{{"id": "{node.raft_address}", "address": "{node.raft_address}", "nonvoter": false}}]')
    code, log = node.fail_to_start()
    assert code == 1 and 'unknown key "nonvoter"' in log


def test_missing_certificate_for_metrics_is_fatal(make_node, home):
    code, log = make_node("-otlp-endpoint", "127.0.0.1:1", "-otlp-ca-cert", home / "none.pem").fail_to_start()
    assert code == 1 and "none.pem" in log.splitlines()[-1]


def test_running_node_shuts_out_a_user_with_a_slip_and_keeps_the_others(files, make_node):
    users = [user("*", "ready"), user("ann", "status"), user("bob", "status"), user("eve", "status")]
    node = make_node("-auth", files.write("users.json", users))
    node.start()
    files.write("users.json", [user("bob", "ready"), *users[:-1], user("eve", "status") | {"password": ""}])
    eventually(lambda: node.client.send("GET", "/status", headers=basic("bob", "pw")).status == 401)
    for login, status in (("ann", "pw"), 200), (("eve", "pw"), 401), (("eve", ""), 401):
        assert node.client.send("GET", "/status", headers=basic(*login)).status == status
    assert len(check("-auth", files.folder / "users.json")) == 2


def test_node_that_has_had_users_does_not_start_open(make_node, home):
    (home / "users.json").write_text(json.dumps([user("root", "all")]))
    node = make_node()
    open_flags = node.flags
    node.flags += ("-auth", str(home / "users.json"))
    node.login = basic("root", "pw")
    node.start()
    assert node.stop() == 0
    node.flags = open_flags
    assert "would now let everybody in" in run("-check", node.data).stderr
    code, log = node.fail_to_start()
    assert code == 1 and f"delete {node.data}/needs-auth" in log
    (node.data / "needs-auth").unlink()
    node.start()


@pytest.mark.parametrize("header", ["X-Idempotency-Key", "idempotency_key"])
def test_misspelt_idempotency_header_is_refused(node, header):
    node.client.must("CREATE TABLE t(a)")
    for path in "/db/execute", "/db/execute?queue&wait", "/db/request":
        reply = node.client.send("POST", path, ["INSERT INTO t VALUES(1)"], {header: "k"})
        assert reply.status == 400 and "send Idempotency-Key" in reply.text
    assert node.client.value("SELECT count(*) FROM t") == 0
