"""Grafana's dashboard in contrib/grafana."""

import json
import re
import shutil
import subprocess

import pytest

from archives import ARCHIVED
from node import ROOT
from storages import directory

DASHBOARD = json.loads((ROOT / "contrib/grafana/rqlite.json").read_text())
PANELS = [panel for panel in DASHBOARD["panels"] if panel["type"] != "row"]
EXPRESSIONS = [target["expr"] for panel in PANELS for target in panel["targets"]]
VARIABLES = {variable["name"]: variable for variable in DASHBOARD["templating"]["list"]}


def test_dashboard_uses_existing_metrics(make_member, backups, home):
    first = make_member(*backups.backup(directory(home / "b"), **ARCHIVED),
                        "-jobs", ROOT / "examples/dashboard/jobs.json")
    first.start()
    make_member(first=first).start()
    types = dict(re.findall(r"^# TYPE (\S+) (\S+)", first.client.send("GET", "/metrics").text, re.M))
    there = {name + suffix for name, kind in types.items()
             for suffix in (("_bucket", "_sum", "_count") if kind == "histogram" else ("",))}
    queries = [variable.get("definition", "") for variable in VARIABLES.values()]
    used = set(re.findall(r"\b(?:rqlite|process)_\w+", " ".join(EXPRESSIONS + queries)))
    assert len(used) > 30
    assert used <= there


def test_prometheus_accepts_each_expression(home):
    if not (promtool := shutil.which("promtool")):
        pytest.skip("Debian's package prometheus is not installed")
    for expression in EXPRESSIONS:
        assert '{job="$job", instance=~"$instance"}' in expression
    # Grafana puts in the variables. JSON is YAML, too.
    rules = [{"record": f"panel:{number}", "expr": expression.replace("$__rate_interval", "1m")}
             for number, expression in enumerate(EXPRESSIONS)]
    (home / "rules.yml").write_text(json.dumps({"groups": [{"name": "dashboard", "rules": rules}]}))
    checked = subprocess.run([promtool, "check", "rules", home / "rules.yml"], capture_output=True,
                             text=True, timeout=60, check=False)
    assert checked.returncode == 0, checked.stdout + checked.stderr


def test_every_panel_uses_selected_data_source():
    assert list(VARIABLES) == ["datasource", "job", "instance"]
    for panel in PANELS:
        assert panel["datasource"]["uid"] == "${datasource}"
        assert panel["fieldConfig"]["defaults"]["unit"]
    ids = [panel["id"] for panel in DASHBOARD["panels"]]
    assert len(ids) == len(set(ids))
