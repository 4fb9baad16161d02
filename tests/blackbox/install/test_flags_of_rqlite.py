"""rqlite's flags that this server translates, or has no use for."""

import json

import pytest


@pytest.mark.parametrize("settings, logs_sql, logs_value", [
    (None, True, True), ({"min_duration": 0, "no_expanded_sql": True}, True, False),
    ({}, False, False)])
def test_query_log_becomes_the_slow_query_log(start_node, home, settings, logs_sql, logs_value):
    path = home / "log.json"
    path.write_text(json.dumps(settings))
    node = start_node("-query-log", "stderr" if settings is None else str(path))
    node.client.query([["SELECT ? AS marker", "confidential"]])
    node.stop()
    assert ("AS marker" in node.log(), "confidential" in node.log()) == (logs_sql, logs_value)
    assert "SELECT 1" not in node.log() and "/readyz" not in node.log()


@pytest.mark.parametrize("text, more, error", [
    ("{", [], "-query-log: "), ('{"min_duration": -1}', [], "must not be negative"),
    ("{}", ["-slow-query=1s"], "cannot be combined")])
def test_wrong_query_log_stops_the_start(make_node, home, text, more, error):
    (home / "log.json").write_text(text)
    status, log = make_node("-query-log", str(home / "log.json"), *more).fail_to_start()
    assert status == 1 and error in log


def test_flags_without_effect_get_a_notice(start_node):
    flags = ["-write-queue-retry=0", "-cdc-as=peer", "-node-max-request-size=4GB", "-http-pprof"]
    log = start_node(*flags).log()
    assert [flag for flag in flags if f"{flag.partition('=')[0]}: Has no effect" not in log] == []
