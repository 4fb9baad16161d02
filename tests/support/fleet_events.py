"""What happens to a fleet in a year. Each event follows a section of the example's guides."""

import json
import re
import time
from contextlib import closing

from devices import READINGS_GUIDE, blocks
from fakes.lossy_proxy import LossyProxy
from fleet import TIMEOUT
from node import eventually
from rollups import DAY

# So that one device fills the dead letters quickly.
FEW_LETTERS = ("-write-queue-failed-bytes", "200000")


def bystanders(fleet):
    """The devices to which no event happens."""
    return [fleet.device(number) for number in range(1, 5)]


def responses_get_lost(fleet):
    device = fleet.device(10)
    with fleet.traffic(bystanders(fleet)):
        for node in fleet.nodes:
            with closing(LossyProxy(node)) as proxy:
                burst = [{"time": device.time, "celsius": 1}] * 100
                readings = device.measure(50) + burst + [{}, {}]
                assert not device.send(readings, through=[f"http://{proxy.address}"])
                assert proxy.lost == [200]
        # The first attempts are stored, so these are repeats.
        fleet.drain()
        assert fleet.rows(f"SELECT count(*) FROM readings WHERE device = '{device.name}'") == [[3 * 152]]
        assert device.try_to_send()


def clock_restarts(fleet):
    device = fleet.device(11)
    with fleet.traffic(bystanders(fleet)):
        for celsius in 20, 20, 21:
            assert device.send([{"time": second, "celsius": celsius} for second in range(100)])


def firmware_adds_a_column(fleet):
    device = fleet.device(12)

    def send_humidity():
        assert device.send([each | {"humidity": device.chance.choice([None, 40, 40.5])}
                            for each in device.measure(20)])

    send_humidity()
    fleet.pass_days(3)  # a resent row must expire with those of the day of its arrival
    send_humidity()
    assert fleet.letters() == {device.name: 2}
    with fleet.traffic(bystanders(fleet)) as await_round:
        await_round()
        fleet.enter(blocks("New firmware sends a new column")[0])
        send_humidity()


def device_sends_a_wrong_column(fleet):
    faulty, misspelling = fleet.device(13), fleet.device(14)
    with fleet.traffic(bystanders(fleet)):
        def is_refused_by_all_nodes():
            fleet.drain()
            return not faulty.try_to_send(faulty.measure(200, "debug"))

        eventually(is_refused_by_all_nodes, TIMEOUT, every=0)
        assert faulty.is_refused(503)
        # One wrong row does not hold up another device's good ones, on any node.
        for node in fleet.nodes:
            good, wrong = misspelling.measure(20), {"time": 1, "temp": 7.5}
            misspelling.expect([*good, {"time": 1, "celsius": 7.5}])
            assert misspelling.try_to_send([wrong, *good], through=[f"http://{node.address}"])
        before = fleet.letters()
        assert before.keys() == {faulty.name, misspelling.name} and before[misspelling.name] == 3

        shown = fleet.enter(blocks("A device sends a wrong column")[0])
        assert re.search(rf"^ +\d+ rows.*{faulty.name}.*debug", shown, re.M), shown
        faulty.buffer.unlink()  # it gets new firmware
        [discard] = blocks("Discard its letters")
        for node, last in re.findall(r"^  node (\d): \d+ in all, up to (\d+)", shown, re.M):
            fleet.enter(re.sub(r"--to \d+", f"--to {last}", discard).replace("--node 1", f"--node {node}"))
        assert fleet.letters() == {misspelling.name: 3}
        fleet.enter(blocks("Or store its letters")[0])
        assert faulty.send(faulty.measure(5))


def device_is_retired(fleet):
    device = fleet.device(17)
    assert device.send(device.measure(5))
    with fleet.traffic(bystanders(fleet)):
        fleet.add_entry(json.loads(blocks("A device is retired")[0]))
        assert not device.try_to_send(device.measure(5)) and device.is_refused(401)
        shown = fleet.enter(blocks("Change who may send")[0])
    digests = re.findall(r"^([0-9a-f]{64})  ", shown, re.M)
    assert len(digests) == 2 and all(shown.count(each) == 2 for each in digests), shown


def token_leaks(fleet):
    device = fleet.device(23)
    assert device.send(device.measure(5))
    stolen = {"Authorization": f"Bearer {device.token.read_text().strip()}"}

    def thief_gets(node):
        return node.new_client().send("POST", "/db/query", ["SELECT * FROM my_readings"], stolen).status

    fleet.pass_days(1)
    assert [thief_gets(node) for node in fleet.nodes] == [200] * 3
    with fleet.traffic(bystanders(fleet)):
        now = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + fleet.clock.seconds))
        fleet.add_entry(json.loads(blocks("A token leaks")[0]) | {"tokens_issued_after": now})
        assert not device.send(device.measure(5)) and device.is_refused(401)
        device.renew_token()
        assert device.try_to_send()
        assert [thief_gets(node) for node in fleet.nodes] == [401] * 3


def key_is_rotated(fleet):
    add_key, remove_key = blocks("A key is rotated")
    forgotten = fleet.device(24)
    with fleet.traffic(bystanders(fleet)) as await_round:
        fleet.enter(add_key)
        fleet.await_reload("public.pem")
        await_round()
        for each in fleet.devices.values():
            if each is not forgotten:
                each.renew_token()
        await_round()
        assert forgotten.send(forgotten.measure(5))
        fleet.enter(remove_key)
        fleet.await_reload("public.pem")
        assert not forgotten.send(forgotten.measure(5)) and forgotten.is_refused(401)
    forgotten.renew_token()
    assert forgotten.try_to_send()


def old_readings_are_imported(fleet):
    device = fleet.device(26)
    old = [{"time": fleet.now() - age, "celsius": age % 7} for age in range(730 * DAY, 0, -2 * DAY - 3601)]
    lines = "".join(f"{device.name},{each['time']},{each['celsius']}\n" for each in old)
    (fleet.folder / "old.csv").write_text(f"device,time,celsius\n{lines}")
    device.expect(old)
    fleet.ledger.imported.add(device.name)
    with fleet.traffic(bystanders(fleet)):
        fleet.enter(blocks("Import old readings", READINGS_GUIDE)[1])


def leader_is_killed(fleet):
    device, leader = fleet.device(25), fleet.leader()
    with fleet.traffic(bystanders(fleet), may_fail=True) as await_round:
        await_round()
        # Its batch waits for more requests, so the kill probably finds these rows only in its spool.
        assert device.send(device.measure(50), through=[f"http://{leader.address}"])
        leader.kill()
        assert device.send(device.measure(50))  # the others accept rows during the election
        fleet.leader()
        leader.start()


# The wrong column comes before the new one, because its recipe fits only the example's table.
EVENTS = [responses_get_lost, clock_restarts, device_sends_a_wrong_column, firmware_adds_a_column,
          old_readings_are_imported, device_is_retired, token_leaks, key_is_rotated, leader_is_killed]
