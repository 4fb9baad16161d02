"""The files of examples/fleet live through a year: first the events of their guide, then quiet months."""

import json
import os
import re
import shutil
import signal
import statistics
import subprocess
import time
from base64 import b64encode
from contextlib import ExitStack, closing, suppress
from datetime import datetime

import pytest

from devices import blocks
from disk import MEBI, Ballast, mount_small, unmount
from fault_run import new_seed
from fleet import DAY, TIMEOUT, Fleet
from fleet_events import EVENTS, FEW_LETTERS, bystanders
from node import ROOT, eventually
from protocols.exposition import parse

RULES = ROOT / "contrib/prometheus/rqlite.rules.yml"
DISK_MEBIBYTES = 1024
DEVICES = range(100, 140)
READINGS_PER_DAY = 60
# With one such reading a day, each part of the data directory grows visibly if it keeps old data.
LARGE_ID_BYTES = 400_000
WATCHED_DAYS = 10
# By default the Raft log keeps more entries than this year has. A real fleet has that many in minutes.
FLAGS = (*FEW_LETTERS, "-raft-snap", "100")


def test_fleet_lives_through_a_year(home):
    if not shutil.which("promtool"):
        pytest.skip("Debian's package prometheus is not installed")
    with ExitStack() as cleanup:
        disks = [home / f"disk{number}" for number in range(3)]
        for each in disks:
            mount_small(each, DISK_MEBIBYTES)
            cleanup.callback(unmount, each)
        fleet = Fleet(cleanup, home, new_seed(), FLAGS, disks)
        live(fleet, days=20)
        disk_fills(fleet, disks)
        for event in EVENTS:
            print(f"day {fleet.today}: {event.__name__}")
            event(fleet)
            live(fleet, days=9)
            fleet.check()

        sizes = {}
        while fleet.today < 365 - WATCHED_DAYS:
            live(fleet, days=1)
            sizes[fleet.today] = [size_without_wal(node) for node in fleet.nodes]
            if fleet.today % 20 == 0:
                fleet.check([fleet.leader()])
                print(f"day {fleet.today}: {[each // MEBI for each in sizes[fleet.today]]} MiB")
        # In 220 days, a part that keeps its data grows by 80 MiB. One file of the Raft log has 16 MiB.
        for number in range(3):
            before, after = (statistics.median(sizes[day + each][number] for each in range(15))
                             for day in (120, 340))
            assert after < before + 40 * MEBI

        scrapes = []
        for _ in range(WATCHED_DAYS):
            live(fleet, days=1)
            fleet.check([fleet.leader()])
            scrapes.append(scrape(fleet))
        assert alerts(home, scrapes) == set()
        for node in fleet.nodes:
            eventually(lambda: days_of_history(fleet, node) < 3, TIMEOUT)
        fleet.check()


def live(fleet, days):
    for _ in range(days):
        for device in map(fleet.device, DEVICES):
            assert device.send(device.measure(READINGS_PER_DAY)), device.failures
        [large] = device.measure()
        assert device.send([large | {"id": b64encode(device.chance.randbytes(LARGE_ID_BYTES)).decode()}])
        fleet.pass_days(1)
        for node in fleet.nodes:
            # A real day has many snapshots, and only those let the history and the Raft log drop old data.
            with closing(node.new_client(TIMEOUT)) as client:
                assert client.send("POST", "/snapshot", None, fleet.owner).status < 300


def disk_fills(fleet, disks):
    """Another program takes the free space, and keeps it until the owner has shortened the rows' life."""
    device, jobs = fleet.device(30), fleet.folder / "jobs.json"
    usual_jobs = jobs.read_text()

    def reload_jobs(days):
        for node in fleet.nodes:
            node.signal(signal.SIGHUP)
        fleet.await_reload(jobs.name)
        fleet.days_kept = days
        fleet.forget_expired()
        fleet.clock.jump(60)  # the job is due

    def is_full():
        return fleet.status(fleet.leader(), "store.disk_full") is True

    def send_more():
        """It waits for the queues, or they could accept more rows than the job will make room for."""
        for node in fleet.nodes:
            with closing(node.new_client(TIMEOUT)) as client:
                client.send("POST", "/db/execute?queue&wait&timeout=1s", [], fleet.owner)
        return device.send(device.measure(1000))

    ballasts = [Ballast(each) for each in disks]
    with fleet.traffic(bystanders(fleet), may_fail=True):
        for each in ballasts:
            each.fill(leave=17 * MEBI)
        eventually(lambda: not send_more() or is_full(), 3 * TIMEOUT, every=0)
        eventually(is_full, TIMEOUT)
        assert "RqliteDiskFull" in alerts(fleet.home, [scrape(fleet)])
        fleet.enter(blocks("The disk fills")[0])
        reload_jobs(days=10)
        device.empty_buffer()
        assert device.send(device.measure(1000))
    fleet.check()
    for each in ballasts:
        each.drop()
    jobs.write_text(usual_jobs)
    reload_jobs(days=30)


def size_without_wal(node):
    """The size of the WAL follows the machine's load, so it is only checked against a generous limit."""
    sizes = {}
    for folder, _, names in os.walk(node.data):
        for name in names:
            with suppress(FileNotFoundError):
                sizes[folder, name] = os.stat(f"{folder}/{name}").st_blocks * 512
    assert sizes.pop((str(node.data), "db.sqlite-wal"), 0) < 256 * MEBI
    return sum(sizes.values())


def days_of_history(fleet, node):
    oldest = datetime.fromisoformat(fleet.status(node, "history.oldest"))
    return (time.time() + fleet.clock.seconds - oldest.timestamp()) / DAY


def scrape(fleet):
    """The value of each series that the alert rules use, as Prometheus names it."""
    # The nodes' clocks are wrong on purpose.
    used = set(re.findall(r"\brqlite_\w+", RULES.read_text())) - {"rqlite_time_seconds"}
    series = {}
    for node in fleet.nodes:
        target = (("job", "fleet"), ("instance", node.address))
        families = parse(fleet.ask(node, "GET", "/metrics").text)
        samples = [each for name in used & families.keys() for each in families[name].samples]
        for name, labels, value in [("up", (), 1), *samples]:
            pairs = ",".join(f'{label}="{text}"' for label, text in target + labels)
            series[f"{name}{{{pairs}}}"] = value
    return series


def alerts(home, scrapes):
    """The alerts that Prometheus fires if each scrape lasts two hours. It cannot test whole days."""
    minutes = 120
    series = {name: " ".join(f"{each[name]:f}x{minutes - 1}" for each in scrapes) for name in scrapes[0]}
    end = f"{len(scrapes) * minutes - 1}m"
    test = home / "alerts.json"
    test.write_text(json.dumps({
        "rule_files": [str(RULES)],
        "evaluation_interval": "5m",
        "tests": [{
            "interval": "1m",
            "input_series": [{"series": name, "values": values} for name, values in series.items()],
            "promql_expr_test": [{"expr": f'count_over_time(ALERTS{{alertstate="firing"}}[{end}])',
                                  "eval_time": end, "exp_samples": []}]}]}))
    done = subprocess.run(["promtool", "test", "rules", test], capture_output=True, text=True, check=False)
    fired = set(re.findall(r'alertname="(\w+)"', done.stdout + done.stderr))  # as unexpected samples
    assert fired or done.returncode == 0, done.stdout + done.stderr
    return fired
