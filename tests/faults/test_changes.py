"""Change data capture under faults: its receiver can rebuild the tables from what it got."""

import json
import random
import threading
import time

import faults
from cluster import FLAGS
from fault_run import FaultRun, new_seed
from fakes.http_service import HttpService, QuietHandler
from network import HOST, Bridge
from node import eventually


class Receiver(HttpService):
    """Takes changes, but is sometimes away or in trouble. It knows what it has had by the index."""

    def __init__(self, address, seed):
        self._chance = random.Random(seed)
        self._lock = threading.Lock()
        self.last = 0  # the index of the newest entry that was taken
        self.tables = {}
        self.wrong = []
        self.repeated = 0
        self.is_away = False
        receiver = self

        class Handler(QuietHandler):
            def do_POST(self):
                body = self.rfile.read(int(self.headers["Content-Length"]))
                status = receiver.take(json.loads(body)["payload"])
                self.send_response(status)
                self.send_header("Content-Length", "0")
                self.end_headers()

        super().__init__(Handler, address)
        self.url = f"http://{self.address}/changes"

    def take(self, payload):
        with self._lock:
            if self.is_away or self._chance.random() < 0.02:
                return 503
            for entry in payload:
                if entry["index"] <= self.last:
                    self.repeated += 1
                    continue
                self.last = entry["index"]
                for event in entry["events"]:
                    self._apply(entry["index"], event)
            # The answer may be lost, so that the sender repeats all of it.
            return 500 if self._chance.random() < 0.02 else 200

    def _apply(self, index, event):
        rows = self.tables.setdefault(event["table"], {})
        before = rows.pop(event.get("old_row_id", 0), None) if event["op"] != "INSERT" else None
        if before != event.get("before"):
            self.wrong.append(f"entry {index}: {event} came when the row was {before}")
        if event["op"] != "DELETE":
            if event.get("new_row_id", 0) in rows:
                self.wrong.append(f"entry {index}: {event} came when the row was there")
            rows[event.get("new_row_id", 0)] = event["after"]


class ChangesRun(FaultRun):
    def __init__(self, cluster, home, of, seed, receiver):
        super().__init__(cluster, home, of, seed)
        self.receiver = receiver

    def judge(self):
        violations = super().judge()
        self.receiver.is_away = False
        leader = self.cluster.leader()

        def is_done():
            report = json.loads(leader.ask("GET", "/status?key=cdc", timeout=5).body)
            return report["is_leader"] and report["fifo"]["length"] == 0

        eventually(is_done, 60, every=0.1)
        receiver = self.receiver
        print(f"{receiver.last} is the last entry, {receiver.repeated} were repeated")
        for table in ("lines", "registers"):
            reply = leader.ask("POST", "/db/query?level=strong&associative",
                               json.dumps([f"SELECT rowid AS at, * FROM {table}"]), 60)
            rows = {row.pop("at"): row for row in reply.results[0]["rows"]}
            got = receiver.tables.get(table, {})
            missing = sorted(at for at in rows.keys() | got.keys() if rows.get(at) != got.get(at))
            if missing:
                receiver.wrong.append(f"{table}: {len(missing)} rows differ, the first are "
                                      f"{[(at, rows.get(at), got.get(at)) for at in missing[:3]]}")
        return violations + receiver.wrong


def be_away(receiver):
    def fault(_, chance):
        receiver.is_away = not receiver.is_away
        if receiver.is_away:
            threading.Timer(chance.uniform(0.5, 4), setattr, (receiver, "is_away", False)).start()
        return f"the receiver of changes is {'away' if receiver.is_away else 'back'}"

    return fault


def test_captured_changes_are_complete_and_ordered(make_network, make_cluster, home):
    seed = new_seed()
    network = make_network(Bridge, 3)
    receiver = Receiver(network.address(HOST), seed)
    config = home / "cdc.json"
    config.write_text(json.dumps({"endpoint": receiver.url, "max_batch_size": 200,
                                  "max_batch_delay": "20ms", "transmit_min_backoff": "50ms"}))
    try:
        cluster = make_cluster(3, network=network, clocks=True, disks=True,
                               flags=(*FLAGS, "-cdc-config", str(config)))
        cluster.start_by_joining()
        cluster.make_tables()
        all_faults = (faults.OF_A_PROCESS + faults.OF_A_LEADER + faults.OF_A_DISK
                      + faults.OF_A_CLOCK + faults.OF_A_NETWORK + [be_away(receiver)] * 3)
        began = time.monotonic()
        ChangesRun(cluster, home, all_faults, seed, receiver).run()
        print(f"{time.monotonic() - began:.1f} s")
    finally:
        receiver.close()
