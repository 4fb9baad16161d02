"""'localtime' and 'utc' use one zone in the whole cluster, and utc_offset() any."""

import json
import os
import re
import shutil
import subprocess

import pytest

import past
from members import TABLE, bootstrap
from node import ROOT, eventually

NEW_YEAR = "datetime('2026-12-31 23:30', 'localtime')"
IN_UTC, IN_BERLIN, IN_KOLKATA = "2026-12-31 23:30:00", "2027-01-01 00:30:00", "2027-01-01 05:00:00"
# Each half hour of the days on which summer time begins and ends here or there, and times far away.
TIMES = """SELECT datetime(column1, (value * 30) || ' minutes') AS t FROM generate_series(0, 95),
    (VALUES('2026-03-08'), ('2026-03-28'), ('2026-04-04'), ('2026-10-03'), ('2026-10-24'), ('2026-11-01'),
           ('1969-12-31'), ('2038-01-17'), ('2100-07-01'))"""
BOTH_WAYS = f"SELECT datetime(t, 'localtime') AS local, datetime(t, 'utc') AS utc FROM ({TIMES})"


def on_machine(node, **variables):
    node.wrapper = ["env", *(f"{name}={value}" for name, value in variables.items())]
    return node


def read_here(node, sql):
    result = node.client.query([sql], level="none").results[0]
    return result.get("values") or result["error"]


def by_sqlite3(zone, sql):
    done = subprocess.run(["sqlite3", "-json", ":memory:", sql], env={**os.environ, "TZ": zone},
                          capture_output=True, check=True)
    return [list(row.values()) for row in json.loads(done.stdout)]


def zone_files(folder, release, hours):
    folder.mkdir(exist_ok=True)
    (folder / "tzdata.zi").write_text(f"# version {release}\nZ Etc/UTC 0 - UTC\nZ Test/Town {hours} - XT\n")
    return folder


@pytest.mark.parametrize("zone", ["Europe/Berlin", "America/St_Johns", "Australia/Lord_Howe"])
def test_a_new_node_computes_as_sqlite3_does_on_its_machine(make_node, zone):
    node = on_machine(make_node(), TZ=zone)
    node.start()
    node.client.must(f"CREATE TABLE stored AS {BOTH_WAYS}")
    expected = by_sqlite3(zone, BOTH_WAYS)
    assert read_here(node, BOTH_WAYS) == read_here(node, "SELECT * FROM stored") == expected
    assert node.client.status("store.time_zone") == zone


@pytest.mark.quick
def test_members_in_other_zones_and_without_zone_files_store_and_read_the_same(make_member, home):
    first = on_machine(make_member(), TZ="Europe/Berlin")
    first.start()
    first.client.must(TABLE)
    assert first.client.send("POST", "/snapshot?trailing_logs=1", b"").status in (200, 204)
    on_machine(make_member(first=first), TZ="Asia/Tokyo").start()
    on_machine(make_member(first=first), TZ="UTC", TZDIR=zone_files(home / "none", "1999a", 1)).start()
    make_member.all[2].client.must(f"CREATE TABLE stored AS {BOTH_WAYS}")
    make_member.all.wait_until_equal()
    expected = by_sqlite3("Europe/Berlin", BOTH_WAYS)
    for node in make_member.all:
        assert read_here(node, BOTH_WAYS) == read_here(node, "SELECT * FROM stored") == expected


@pytest.mark.fast_elections
def test_nodes_that_bootstrap_together_agree_on_one_zone_from_the_first_write_on(make_member):
    zones = {"Europe/Berlin": IN_BERLIN, "Asia/Kolkata": IN_KOLKATA, "UTC": IN_UTC}
    nodes = bootstrap([on_machine(make_member(), TZ=zone) for zone in zones])
    nodes[0].client.must(f"CREATE TABLE t AS SELECT {NEW_YEAR} AS v")
    make_member.all.wait_until_equal()
    expected = zones[nodes[0].client.status("store.time_zone")]
    assert [read_here(node, f"SELECT v, {NEW_YEAR} FROM t") for node in nodes] == [[[expected] * 2]] * 3


def test_every_route_uses_the_zone(start_node):
    node = start_node("-time-zone", "Asia/Kolkata")
    client, insert = node.client, f"INSERT INTO t(v) VALUES({NEW_YEAR})"
    client.must(f"CREATE TABLE t(id INTEGER PRIMARY KEY, v DEFAULT ({NEW_YEAR}))", insert)
    client.queue(["INSERT INTO t DEFAULT VALUES"], "wait")
    client.request(["PRAGMA cache_size=100", insert])
    name = client.send("POST", "/db/transaction", [insert, f"SELECT {NEW_YEAR}"]).json["transaction"]
    assert client.send("POST", f"/db/transaction/{name}/commit", b"").status == 200
    assert IN_KOLKATA in client.send("POST", "/db/dry-run", [f"{insert} RETURNING v"]).text
    assert client.column("SELECT v FROM t") == [IN_KOLKATA] * 4


def test_the_flag_changes_the_zone_for_good_and_history_keeps_the_old_one(start_node):
    node = start_node()
    past.await_recording(node)
    past.write(node, TABLE)
    for flags in ("-time-zone", "UTC"), ("-time-zone", "Europe/Berlin"), (), ("-time-zone", "Asia/Kolkata"):
        node.flags = flags
        node.restart()
        last = past.write(node, f"INSERT INTO t(v) VALUES({NEW_YEAR})")
    assert past.values(node) == past.values(node, at=last) == [IN_UTC, IN_BERLIN, IN_BERLIN, IN_KOLKATA]
    assert IN_KOLKATA in past.get(node, "/db/query", q=f"SELECT {NEW_YEAR}", at=last).text
    node.kill()  # so it applies the log again
    node.flags = ()
    node.start()
    assert past.values(node)[-1] == node.client.value(f"SELECT {NEW_YEAR}") == IN_KOLKATA


def test_only_newer_zone_files_change_the_offsets_and_history_replays_with_the_old_ones(make_node, home):
    node = on_machine(make_node("-time-zone", "Test/Town"), TZDIR=zone_files(home / "zones", "2030a", 2))
    node.start()
    past.await_recording(node)
    past.write(node, TABLE)
    hour = "strftime('%H', '2026-01-01', 'localtime')"
    for release, hours, expected in ("2030a", 2, "02"), ("2030b", 3, "03"), ("2029a", 1, "03"):
        zone_files(home / "zones", release, hours)
        node.restart()
        last = past.write(node, f"INSERT INTO t(v) VALUES({hour})")
        assert node.client.value(f"SELECT {hour}") == expected
    assert past.values(node) == past.values(node, at=last) == ["02", "03", "03"]


def test_an_upgraded_cluster_keeps_utc_and_refuses_reads_in_another_zone_until_the_flag_is_set(make_node):
    node = on_machine(make_node("-cluster-level-max", "8"), TZ="Europe/Berlin")
    node.start()
    node.flags = ()
    node.restart()
    eventually(lambda: node.client.status("store.level") == 9)
    node.client.must(TABLE, f"INSERT INTO t(v) VALUES({NEW_YEAR})")
    assert node.client.value("SELECT v FROM t") == IN_UTC
    assert re.search('"Europe/Berlin".*-time-zone', read_here(node, f"SELECT {NEW_YEAR}"))
    node.flags = ("-time-zone", "UTC")
    node.restart()
    assert read_here(node, f"SELECT {NEW_YEAR}") == [[IN_UTC]]


def test_a_held_level_has_no_zone(start_node):
    node = start_node("-cluster-level-max", "8", "-time-zone", "Europe/Berlin")
    node.client.must(TABLE, f"INSERT INTO t(v) VALUES({NEW_YEAR})")
    assert (node.client.value("SELECT v FROM t"), node.client.status("store.time_zone")) == (IN_UTC, "UTC")
    assert "cluster level 9" in read_here(node, f"SELECT {NEW_YEAR}")
    node.await_log("-time-zone has no effect")


def test_an_unknown_zone_stops_the_start_or_fails_the_statement(make_node):
    code, log = make_node("-time-zone", "Europe/Berln").fail_to_start()
    assert code != 0 and 'unknown time zone "Europe/Berln"' in log
    node = on_machine(make_node(), TZ="Europe/Berln")
    node.start()
    assert '"Europe/Berln"' in read_here(node, f"SELECT {NEW_YEAR}")
    [write] = node.client.execute([f"CREATE TABLE t AS SELECT {NEW_YEAR}"]).results
    assert '"Europe/Berln"' in write["error"]


def test_a_zone_file_without_a_name_is_not_taken_for_its_abbreviation(make_node, home):
    node = on_machine(make_node(), TZ=shutil.copy("/usr/share/zoneinfo/America/New_York", home / "localtime"))
    node.start()
    node.client.must(TABLE)
    assert "local time unavailable" in read_here(node, f"SELECT {NEW_YEAR}")


def test_only_a_read_may_name_a_zone(client):
    offset = "SELECT utc_offset(0, 'Asia/Tokyo')"
    assert client.request([offset]).results[0]["values"] == [[32400]]
    assert "only a request that reads" in client.execute([f"CREATE TABLE t AS {offset}"]).results[0]["error"]


def test_the_guide(start_node):
    guide = (ROOT / "docs/guides/time-zones.md").read_text()
    client = start_node(*re.search(r"^rqlited (\S+ \S+)", guide, re.M)[1].split()).client
    examples = re.findall(r"```sql\n(.*?)```\n```text\n(.*?)\n```", guide, re.S)
    assert len(examples) == 2
    assert [client.value(sql) for sql, _ in examples] == [text for _, text in examples]
