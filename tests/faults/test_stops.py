"""A node with every service on is stopped at random moments of its start, and under load."""

import os
import random
import shutil
import signal
import threading
import time
from contextlib import closing, suppress
from http.client import HTTPException

import pytest

from all_services import AllServices
from archives import SELECT, restored
from protocols.events import Events, Unavailable
from fault_run import new_seed
from protocols.hrana_socket import HranaSocket
from members import INSERT, TABLE
from protocols.streams import Stream, atomic

STOPS = int(os.environ.get("STOPS", "12"))


def is_stored(reply):
    return reply.status == 200 and "error" not in reply.text


def write_in_transaction(client, row):
    begun = client.send("POST", "/db/transaction", [row])
    if not is_stored(begun):
        return False
    return is_stored(client.send("POST", f"/db/transaction/{begun.json['transaction']}/commit"))


WRITES = [lambda client, row: is_stored(client.execute([row])),
          lambda client, row: is_stored(client.queue([row])),
          lambda client, row: is_stored(client.queue([row], "wait")),
          write_in_transaction]
READS = ["/db/backup", "/db/history", "/status", "/metrics", "/db/query?q=SELECT%201&at=0s",
         "/db/query?q=SELECT%20count(*)%20FROM%20t&level=linearizable"]


class Load:
    """Clients of all services. Each ends when the node closes its connection."""

    def __init__(self, node, name):
        self.acknowledged = set()
        self._node = node
        self._socket = HranaSocket(node)
        work = [(self._write, f"{name}/{i}", each) for i, each in enumerate(WRITES)]
        work += [(self._read,), (self._watch,)]
        self._threads = [threading.Thread(target=self._run, args=each) for each in work]
        Stream(node).send(atomic("SELECT 1"))
        for thread in self._threads:
            thread.start()

    @staticmethod
    def _run(work, *arguments):
        with suppress(OSError, HTTPException, Unavailable):
            work(*arguments)

    def _write(self, name, write):
        client = self._node.new_client()
        for number in range(500):
            if write(client, [INSERT, f"{name}/{number}"]):
                self.acknowledged.add(f"{name}/{number}")

    def _read(self):
        client = self._node.new_client()
        while True:
            for path in READS:
                client.send("GET", path)

    def _watch(self):
        # A node that is stopping refuses the stream.
        with suppress(AssertionError), Events(self._node.address, "SELECT count(*) FROM t") as events:
            while events.next():
                pass

    def join(self):
        for thread in self._threads:
            thread.join()
        self._socket.disconnect()


def stop_during_start(node, delay):
    node.launch()
    time.sleep(delay)
    node.signal(signal.SIGTERM)
    status, log = node.wait(60), node.log()
    if status == -signal.SIGTERM:
        assert log == "", "the signal can end the process only before main()"
    else:
        assert status == (0 if "rqlite server stopped" in log else 1) or "not archived" in log, log
        assert 'received signal "terminated"' in log


@pytest.mark.parametrize("part", range(2))
def test_each_stop_ends_the_process_and_its_status_is_true(home, part):
    seed = new_seed() + part
    print("seed", seed)
    chance = random.Random(seed)
    with closing(AllServices(home)) as services:
        node, acknowledged = services.node, set()
        began = time.monotonic()
        node.start()
        start_takes = time.monotonic() - began
        node.client.must(TABLE)
        assert node.stop() == 0
        for number in range(STOPS // 2):
            delay = start_takes * chance.random() ** 2
            if chance.random() < 0.15:
                data, node.data = node.data, home / "new"
                backup = ("-auto-backup", services.archive)
                node.flags = tuple(each for each in services.flags if each not in backup)
                stop_during_start(node, delay)
                shutil.rmtree(node.data, ignore_errors=True)
                node.data, node.flags = data, services.flags
            elif chance.random() < 0.5:
                stop_during_start(node, delay)
            else:
                node.start()
                load = Load(node, number)
                time.sleep(chance.uniform(0, 0.5))
                node.signal(signal.SIGTERM)
                status = node.process.wait(60)
                load.join()
                assert status == 0, node.log()
                acknowledged |= load.acknowledged
                archived = [value for _, value in restored(services.archive)]
                assert acknowledged <= set(archived) and len(archived) == len(set(archived))
        node.start()
        assert acknowledged <= {value for _, value in node.client.rows(SELECT)}
        assert node.stop() == 0
