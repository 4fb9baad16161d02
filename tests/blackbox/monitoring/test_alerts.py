"""The alerts of contrib/prometheus and the page about them."""

import json
import re
import shutil
import subprocess

import pytest

from certificates import Authority
from node import ROOT
from storages import Backups, directory

RULES = ROOT / "contrib/prometheus/rqlite.rules.yml"


def test_alert_rules_use_existing_metrics(make_member, home):
    authority = Authority(home, "all")
    pair = authority.issue("node")
    flags = ("-node-cert", pair.certificate, "-node-key", pair.key, "-node-ca-cert", authority.certificate,
             "-cdc-config", "stdout", *Backups(home).backup(directory(home / "backups")))
    flags += ("-jobs", ROOT / "examples/dashboard/jobs.json")
    first = make_member(*flags)
    first.start()
    make_member(*flags, first=first).start()
    there = set(re.findall(r"^# TYPE (\S+)", first.client.send("GET", "/metrics").text, re.M))
    # Those of certificates have the same names for clients and for nodes.
    there |= {name.replace("rqlite_node_tls_", "rqlite_http_tls_") for name in there}
    used = set(re.findall(r"\brqlite_\w+", RULES.read_text()))
    assert len(used) > 10
    assert used <= there


def test_documentation_explains_each_alert():
    named = re.findall(r"alert: (\w+)", RULES.read_text())
    explained = re.findall(r"^\| `(Rqlite\w+)`", (ROOT / "docs/operations/alerts.md").read_text(), re.M)
    assert named == explained


@pytest.fixture(name="promtool")
def fixture_promtool():
    """Runs Prometheus' own tool."""
    if not (program := shutil.which("promtool")):
        pytest.skip("Debian's package prometheus is not installed")

    def run(*words):
        done = subprocess.run([program, *words], capture_output=True, text=True, timeout=60, check=False)
        assert done.returncode == 0, done.stdout + done.stderr

    return run


def test_prometheus_accepts_alert_rules(promtool):
    promtool("check", "rules", RULES)


MINUTES = 480
STEADY = f"x{MINUTES}"
GONE = f" _x{MINUTES}"


def healthy():
    """What Prometheus knows of three nodes, of which n1 leads, and of another program: the values of
    each series, minute by minute, in promtool's notation."""
    series = {'up{job="web",instance="w"}': "1" + STEADY}
    for node in ("n1", "n2", "n3"):
        of = f'job="db",instance="{node}"'
        leads = node == "n1"
        series |= {
            f"up{{{of}}}": "1" + STEADY,
            f"rqlite_raft_leader{{{of}}}": f"{int(leads)}{STEADY}",
            f"rqlite_store_ready{{{of}}}": "1" + STEADY,
            f"rqlite_store_running_write_seconds{{{of}}}": "20" + STEADY,
            f"rqlite_transactions_oldest_seconds{{{of}}}": "50" + STEADY,
            f"rqlite_store_stalled{{{of}}}": "0" + STEADY,
            f"rqlite_store_disk_full{{{of}}}": "0" + STEADY,
            f"rqlite_raft_commit_stalled{{{of}}}": "0" + STEADY,
            f"rqlite_queue_depth{{{of}}}": "100" + STEADY,
            f"rqlite_queue_capacity{{{of}}}": "1024" + STEADY,
            f"rqlite_queue_waiting_for_room{{{of}}}": "0" + STEADY,
            f"rqlite_queue_backlog{{{of}}}": "0" + STEADY,
            f"rqlite_queue_oldest_age_seconds{{{of}}}": "0" + STEADY,
            f"rqlite_queue_spool_bytes{{{of}}}": "5" + STEADY,
            f"rqlite_queue_spool_max_bytes{{{of}}}": "1000" + STEADY,
            f"rqlite_queue_dead_letters{{{of}}}": "0" + STEADY,
            f"rqlite_queue_lost_requests_total{{{of}}}": "0" + STEADY,
            f"rqlite_raft_elections_total{{{of}}}": "1" + STEADY,
            f"rqlite_disk_free_bytes{{{of}}}": f"100000000000-1000000{STEADY}",
            f"rqlite_time_seconds{{{of}}}": f"0.2+60{STEADY}",
            f"rqlite_cdc_waiting_requests{{{of}}}": "3" + STEADY,
            f"rqlite_cdc_delivered_index{{{of}}}": "0+5" + STEADY,
            f"rqlite_cdc_requests_total{{{of}}}": f"0+{int(leads)}{STEADY}",
            f"rqlite_database_differences_total{{{of}}}": "0" + STEADY,
            f"rqlite_queue_failed_requests_total{{{of}}}": "0" + STEADY,
            f"rqlite_history_shrinks_total{{{of}}}": "0" + STEADY,
            f"rqlite_history_discards_total{{{of}}}": "0" + STEADY,
            f"rqlite_backup_failing{{{of}}}": "0" + STEADY,
            f"rqlite_backup_overdue_seconds{{{of}}}": "0" + STEADY,
            f"rqlite_backup_history_overdue_seconds{{{of}}}": "0" + STEADY,
            f"rqlite_backup_unusable{{{of}}}": "0" + STEADY,
            f'rqlite_maintenance_failures_total{{{of},task="vacuum"}}': "0" + STEADY,
            f'rqlite_job_last_due_timestamp_seconds{{{of},name="expire"}}': "0+60" + STEADY,
            f'rqlite_job_last_success_timestamp_seconds{{{of},name="expire"}}': f"0+{60 * leads}{STEADY}",
            f'rqlite_job_behind{{{of},name="expire"}}': "0" + STEADY,
            f'rqlite_file_reload_failed{{{of},flag="auth"}}': "0" + STEADY,
            f"rqlite_node_tls_certificate_expiry_timestamp_seconds{{{of}}}": "8000000" + STEADY,
        }
        for other in {"n1", "n2", "n3"} - {node}:
            # Followers have no connections to each other.
            connected = leads or other == "n1"
            series[f'rqlite_peer_connected{{{of},node="{other}"}}'] = f"{int(connected)}{STEADY}"
            if leads:
                series[f'rqlite_peer_lag_entries{{{of},node="{other}"}}'] = "5" + STEADY
    return series


def changed(**values):
    """The same with other values for some series of n1, or of the node that a name ends with."""
    series = healthy()
    for name, value in values.items():
        name, _, node = name.partition("__")
        matching = [each for each in series
                    if each.startswith(f"{name}{{") and f'instance="{node or "n1"}"' in each]
        assert matching, name
        series |= dict.fromkeys(matching, value)
    return series


def silent(*nodes):
    """The nodes do not respond any more after an hour."""
    series = healthy()
    for name in series:
        if any(f'instance="{node}"' in name for node in nodes):
            series[name] = "1x60 0" + STEADY if name.startswith("up") else series[name].replace(
                STEADY, "x60" + GONE)
    return series


@pytest.mark.parametrize("series, alerts", [
    (healthy(), {}),
    (silent("n1", "n2", "n3"), {"RqliteDown": 1, "RqliteUnavailable": 1, "RqliteNodeDown": 3}),
    # The targets have vanished, as with pods.
    ({name: values.replace(STEADY, "x60" + GONE) for name, values in healthy().items()},
     {"RqliteUnavailable": 1}),
    # A container that fails again and again.
    ({'rqlite_store_ready{job="db",instance="n1"}': " ".join(["0 stale _"] * (MINUTES // 3))},
     {"RqliteUnavailable": 1}),
    (changed(rqlite_store_running_write_seconds="200" + STEADY), {"RqliteWriteBlocksOthers": 1}),
    (changed(rqlite_transactions_oldest_seconds="200" + STEADY), {"RqliteLongTransaction": 1}),
    (silent("n2"), {"RqliteNodeDown": 1}),
    (changed(rqlite_raft_leader="0" + STEADY), {"RqliteNoLeader": 1}),
    (changed(rqlite_raft_leader__n2="1" + STEADY), {"RqliteTwoLeaders": 1, "RqliteMemberUnreachable": 1}),
    (changed(rqlite_store_ready__n3="0" + STEADY), {"RqliteNotReady": 1}),
    (changed(rqlite_store_stalled__n3="1" + STEADY), {"RqliteDiskFull": 1}),
    (changed(rqlite_store_disk_full="1" + STEADY), {"RqliteDiskFull": 1}),
    (changed(rqlite_raft_commit_stalled="1" + STEADY), {"RqliteCommitStalled": 1}),
    (changed(rqlite_queue_depth="1000" + STEADY), {"RqliteQueueFull": 1}),
    (changed(rqlite_queue_spool_bytes="900" + STEADY), {"RqliteQueueFull": 1}),
    (changed(rqlite_queue_depth="9000" + STEADY, rqlite_queue_backlog="8000" + STEADY,
             rqlite_queue_oldest_age_seconds="0+60" + STEADY), {"RqliteQueueBacklog": 1}),
    (changed(rqlite_queue_dead_letters="1" + STEADY), {"RqliteDeadLetters": 1}),
    (changed(rqlite_queue_lost_requests_total="2" + STEADY), {"RqliteQueuedRequestsLost": 1}),
    (changed(rqlite_peer_connected="0" + STEADY), {"RqliteMemberUnreachable": 2}),
    (changed(rqlite_peer_lag_entries="20000" + STEADY), {"RqliteMemberLags": 2}),
    (changed(rqlite_raft_elections_total__n2="0+1" + STEADY), {"RqliteLeaderChangesOften": 1}),
    (changed(rqlite_disk_free_bytes__n2="100000000000-100000000" + STEADY), {"RqliteDiskFillsUp": 1}),
    (changed(rqlite_time_seconds__n3="3600+60" + STEADY), {"RqliteClockIsWrong": 1}),
    (changed(rqlite_cdc_requests_total="7" + STEADY, rqlite_cdc_delivered_index="9" + STEADY),
     {"RqliteChangesWait": 1}),
    # The leader runs without -cdc-config.
    ({name: "9" + STEADY if "cdc_delivered" in name else values for name, values in healthy().items()
      if not ("cdc" in name and '"n1"' in name)}, {"RqliteChangesWait": 2}),
    # One large entry is delivered in many requests.
    (changed(rqlite_cdc_delivered_index="9" + STEADY, rqlite_cdc_delivered_index__n2="9" + STEADY), {}),
    (changed(rqlite_database_differences_total__n2="0x300 1" + STEADY), {"RqliteDatabaseDiffers": 1}),
    (changed(rqlite_queue_failed_requests_total="0+1" + STEADY), {"RqliteQueuedRequestsFail": 1}),
    (changed(rqlite_history_shrinks_total="0+1" + STEADY, rqlite_history_discards_total__n2="0+1" + STEADY),
     {"RqliteHistoryShrinks": 2}),
    (changed(rqlite_backup_failing="1" + STEADY), {"RqliteBackupFails": 1}),
    (changed(rqlite_backup_overdue_seconds="0+60" + STEADY), {"RqliteBackupOverdue": 1}),
    # A node that is restarted every ten minutes, before its upload ends.
    (changed(rqlite_backup_overdue_seconds=" ".join(["0 9000x8"] * (MINUTES // 10))),
     {"RqliteBackupOverdue": 1}),
    (changed(rqlite_backup_history_overdue_seconds="0+60" + STEADY), {"RqliteArchiveOverdue": 1}),
    (changed(rqlite_backup_unusable="1" + STEADY), {"RqliteBackupUnusable": 1}),
    (changed(rqlite_maintenance_failures_total__n2="0+1" + STEADY), {"RqliteMaintenanceFails": 1}),
    (changed(rqlite_job_last_success_timestamp_seconds="0+60x400" + GONE), {"RqliteJobOverdue": 1}),
    (changed(rqlite_job_behind="1" + STEADY), {"RqliteJobOverdue": 1}),
    (changed(rqlite_file_reload_failed__n2="1" + STEADY), {"RqliteReloadFailed": 1}),
    (changed(rqlite_node_tls_certificate_expiry_timestamp_seconds__n2="900000" + STEADY),
     {"RqliteCertificateExpires": 1}),
], ids=lambda value: "-".join(value) or "none" if all(key.startswith("Rqlite") for key in value) else "")
def test_alert_fires_only_in_its_own_situation(promtool, home, series, alerts):
    rules = home / "alerts.json"  # which is YAML, too
    rules.write_text(json.dumps({
        "rule_files": [str(RULES)],
        "evaluation_interval": "10m",
        "tests": [{
            "interval": "1m",
            "input_series": [{"series": name, "values": values} for name, values in series.items()],
            "promql_expr_test": [{
                "expr": 'count by (alertname) (ALERTS{alertstate="firing"})',
                "eval_time": f"{MINUTES - 10}m",
                "exp_samples": [{"labels": f'{{alertname="{name}"}}', "value": count}
                                for name, count in alerts.items()],
            }],
        }],
    }))
    promtool("test", "rules", rules)


@pytest.mark.parametrize("waiting, accepted", [
    ("3x120", "0+1x60 60x60"),  # the receiver fails under load
    ("0x59 3x60", "7x120"),  # it has failed while nothing was written
])
def test_waiting_changes_are_reported_after_15_minutes(promtool, home, waiting, accepted):
    series = {"rqlite_cdc_waiting_requests": waiting, "rqlite_cdc_requests_total": accepted,
              "rqlite_cdc_delivered_index": accepted}
    firing = 'count(ALERTS{alertname="RqliteChangesWait",alertstate="firing"})'
    rules = home / "alerts.json"
    rules.write_text(json.dumps({
        "rule_files": [str(RULES)],
        "evaluation_interval": "1m",
        "tests": [{
            "interval": "1m",
            "input_series": [{"series": name + '{job="db",instance="n1"}', "values": values}
                             for name, values in series.items()],
            "promql_expr_test": [
                {"expr": firing, "eval_time": "73m", "exp_samples": []},
                {"expr": firing, "eval_time": "76m", "exp_samples": [{"labels": "{}", "value": 1}]}],
        }],
    }))
    promtool("test", "rules", rules)


def test_each_alert_has_a_test_situation():
    text = (ROOT / "tests/blackbox/monitoring/test_alerts.py").read_text()
    for name in re.findall(r"alert: (\w+)", RULES.read_text()):
        assert f'"{name}": ' in text
