"""Transactions over several requests under all faults: money is transferred and audited, and all that
clients saw is what a plain SQLite gives in the server's order."""

import collections
import json
import os

import pytest

import audit
import faults
from bank import Bank
from fault_run import FaultRun, new_seed
from network import Wire
from node import eventually

SECONDS = float(os.environ.get("FAULT_SECONDS", "3"))
# Snapshots so often that open transactions meet many, and that the log is soon too short for a new member.
SNAPSHOT_ENTRIES = 20
FLAGS = ("-raft-snap", str(SNAPSHOT_ENTRIES), "-raft-snap-int", "250ms")
FAULTS = (faults.OF_A_PROCESS + faults.OF_A_LEADER + faults.OF_A_DISK + faults.OF_A_CLOCK
          + faults.OF_A_NETWORK + faults.OF_A_WIRE + faults.OF_THE_MEMBERS)
SLOW_MACHINE = 60.0  # seconds for what must happen at all


class BankRun(FaultRun):
    """Begins with a given fault, because a short run may draw only harmless ones."""

    must_have_done = ("writer committed", "reader committed")
    leader_within = SLOW_MACHINE  # test_faults.py judges that time, under a lighter load

    def __init__(self, cluster, accounts, first_fault, seed):
        super().__init__(cluster, cluster.home, FAULTS, seed, SECONDS, clients=Bank(accounts, seed))
        self._first_fault = first_fault

    def before_faults(self):
        self._wait_for_transfers(2 * SNAPSHOT_ENTRIES)
        for member in self.cluster:
            eventually(lambda: has_cut_its_log(member), SLOW_MACHINE, every=0.1)

    def next_fault(self):
        first, self._first_fault = self._first_fault, None
        return first or super().next_fault()

    def check(self):
        self.cluster.wait_until_whole(SLOW_MACHINE)
        self._wait_for_transfers(20)
        super().check()

    def _wait_for_transfers(self, count):
        bank = self.clients
        wanted = bank.transfers() + count
        eventually(lambda: bank.transfers() >= wanted or bank.surprises(), SLOW_MACHINE, every=0.05)

    def judge(self):
        bank = self.clients
        reply = self.cluster.leader(SLOW_MACHINE).ask(
            "POST", "/db/query?level=strong&transaction", json.dumps(audit.BOOKS), SLOW_MACHINE)
        books = audit.Books(*(result.get("values", []) for result in reply.results))
        transactions = bank.transactions()
        self.counts = collections.Counter(
            each.outcome if each.outcome == "abandoned"
            else f"{'writer' if each.writes else 'reader'} {each.outcome}" for each in transactions)
        self.counts["unknown but stored"] = len(books.ledger) - self.counts["writer committed"]
        print(dict(sorted(self.counts.items())))
        for reason, count in bank.reasons().most_common(40):
            print(f"{count:8} {reason}")
        return bank.surprises() + audit.violations(bank.accounts, transactions, books)


def insist_on(fault):
    """The fault, repeated while it finds nobody to happen to."""
    def happen(cluster, chance):
        def attempt():
            text = fault(cluster, chance)
            return not text.startswith("nobody") and text

        return eventually(attempt, SLOW_MACHINE, every=0.1)

    return happen


def begin_anew_from_snapshot(cluster, chance):
    """Fails unless the wiped member gets one."""
    def installed():
        cluster.supervise()
        return sum(member.whole_log().count("continues from the snapshot") for member in cluster)

    before = installed()
    text = insist_on(faults.wipe)(cluster, chance)
    eventually(lambda: installed() > before, SLOW_MACHINE, every=0.1)
    return f"{text}, and has got a snapshot"


def has_cut_its_log(member):
    report = member.report()
    return report and report["raft"]["last_snapshot_index"] > 2 * SNAPSHOT_ENTRIES


@pytest.fixture
def run_bank(make_network, make_cluster):
    def run(accounts, first_fault):
        cluster = make_cluster(3, network=make_network(Wire, 3), clocks=True, disks=True, flags=FLAGS)
        cluster.start_by_expecting()  # so that each of them may begin anew
        cluster.leader(SLOW_MACHINE).client.must(*audit.schema(accounts))
        bank_run = BankRun(cluster, accounts, first_fault, new_seed())
        bank_run.run()
        return bank_run

    return run


def test_bank_with_100_accounts_survives_faults(run_bank):
    run = run_bank(100, insist_on(faults.kill_leader))
    assert len(run.cluster.observer.leaders) > 1, "the leader never changed"
    assert any(reason.startswith("409") for reason in run.clients.reasons()), "there was no conflict"


def test_bank_with_10000_accounts_survives_faults(run_bank):
    run_bank(10_000, begin_anew_from_snapshot)
