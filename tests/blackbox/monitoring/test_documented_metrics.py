"""docs/reference/metrics.md has the metrics of the program."""

import re
import subprocess

from node import ROOT, RQLITED

PAGE = "docs/reference/metrics.md"


def test_metrics_page_is_up_to_date():
    page = subprocess.run([ROOT / "scripts/document-metrics", RQLITED], stdout=subprocess.PIPE, text=True,
                          check=True)
    assert page.stdout == (ROOT / PAGE).read_text(), f"run scripts/document-metrics > {PAGE}"


def test_metrics_page_has_every_metric_in_the_sources():
    """Finds a metric of a feature that metrics_page.py does not turn on."""
    sources = "".join(path.read_text() for path in (ROOT / "src").rglob("*.cc"))
    names = re.findall(r'\.(?:counter|gauge|histogram)\(\s*(prefix \+ )?"(\w+)"', sources)
    documented = re.findall(r"^\| `(\w+)`", (ROOT / PAGE).read_text(), re.M)
    missing = [name for prefix, name in names
               if not any(each.endswith(name) if prefix else each == name for each in documented)]
    assert names and not missing
