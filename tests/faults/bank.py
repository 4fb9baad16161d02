"""Clients that transfer money and audit the sum, in transactions over several requests. They record
what they were told, for audit.py."""

import collections
import http.client
import random
import re
import threading
import time

from audit import COUNT, ENTER, POSITION, RECEIPT, SUM, Step, Transaction
from client import Client

BALANCE = "SELECT balance FROM accounts WHERE id = ?"
SET = "UPDATE accounts SET balance = ? WHERE id = ?"
TAKE = "UPDATE accounts SET balance = balance - ? WHERE id = ? AND balance >= ?"
GIVE = "UPDATE accounts SET balance = balance + ? WHERE id = ?"
PART = "SELECT sum(balance), sum(balance * id) FROM accounts WHERE id BETWEEN ? AND ?"

PATIENCE = 2.0  # seconds for a request
COMMIT_ATTEMPTS = 3
NOT_SENT, NO_RESPONSE = "no connection", "no response"
# What a commit is answered that has not taken effect, unless an earlier copy of it has.
REFUSALS = (NOT_SENT, 404, 503)


class Interrupted(Exception):
    """A request has failed, so its transaction cannot go on."""


class Bank:
    """Threads on every node. The nodes have audit.schema()."""

    CLIENTS = 64

    def __init__(self, accounts, seed):
        self.accounts = accounts
        self.addresses = []
        self.silent_until = {}  # by address: most clients avoid it, or all would soon wait there
        self.stopping = threading.Event()
        self._tellers = [Teller(self, number, seed) for number in range(self.CLIENTS)]
        self._threads = []

    def use(self, places):
        """Begins."""
        self.addresses = [address for _, address in places]
        self._threads = [threading.Thread(target=teller.run) for teller in self._tellers]
        for thread in self._threads:
            thread.start()

    def stop(self):
        """Lets all of them end what they are at."""
        self.stopping.set()
        for thread in self._threads:
            thread.join()

    close = stop

    def transfers(self):
        """How many were acknowledged so far."""
        return sum(teller.transfers for teller in self._tellers)

    # After stop().

    def transactions(self):
        return [each for teller in self._tellers for each in teller.transactions]

    def surprises(self):
        """Responses that no fault explains."""
        return [each for teller in self._tellers for each in teller.surprises]

    def reasons(self):
        """Why requests failed, and how often."""
        return sum((teller.reasons for teller in self._tellers), collections.Counter())


class Teller:
    """One client, with one transaction at a time."""

    def __init__(self, bank, number, seed):
        self.transactions = []
        self.transfers = 0
        self.surprises = []
        self.reasons = collections.Counter()
        self._bank = bank
        self._number = number
        self._chance = random.Random(seed * 1000 + number)
        self._connections = {}
        # Of the current transaction.
        self._transaction = None
        self._path = None  # once it has begun
        self._options = ""
        self._address = None  # None: each request goes to any node

    def run(self):
        kinds = [self._transfer] * 5 + [self._transfer_unseen] * 2 + [self._change_mind, self._audit]
        try:
            while not self._bank.stopping.wait(self._chance.uniform(0, 0.2)):
                try:
                    self._chance.choice(kinds)()
                except Interrupted:
                    self._roll_back()
        except Exception as failure:  # a thread that ended would make the run easier
            self.surprises.append(f"{self._transaction}: {failure!r}")
        finally:
            for connection in self._connections.values():
                connection.close()

    # The kinds of transactions.

    def _transfer(self):
        """Computes the new balances itself, so a missed conflict changes the sum."""
        payer, payee, witness, amount = self._prepare_transfer()
        has, = self._run([BALANCE, payer])[0]["values"][0]
        if has < amount:
            self._run([POSITION])
            return self._commit()
        gets, = self._run([BALANCE, payee])[0]["values"][0]
        self._run([SET, has - amount, payer])
        if self._chance.random() < 0.3:
            self._run([BALANCE, payer], [BALANCE, witness])  # its own change, and a row that it leaves
        self._finish([SET, gets + amount, payee])

    def _transfer_unseen(self):
        """Reads no balance, so no conflict would stop a second copy of its commit."""
        payer, payee, _, amount = self._prepare_transfer()
        if not self._run([TAKE, amount, payer, amount])[0].get("rows_affected"):
            return self._roll_back()
        self._finish([GIVE, amount, payee])

    def _change_mind(self):
        """Makes money, which nobody may see, and undoes that."""
        payer, payee, _, amount = self._prepare_transfer()
        self._run(["SAVEPOINT s"], [GIVE, amount, payee])
        if self._chance.random() < 0.5:
            self._run(*self._entry())
            return self._roll_back()
        self._run(["ROLLBACK TO s"], [GIVE, -amount, payer])
        self._finish([GIVE, amount, payee])

    def _audit(self):
        """Some last long enough for snapshots to be taken meanwhile."""
        self._prepare(self._chance.choice(["linearizable"] * 3 + ["strong", "weak", "none"]), "&read_only")
        middle = self._chance.randint(1, self._bank.accounts)
        self._run([POSITION], [PART, 1, middle])
        self._bank.stopping.wait(self._chance.choice([0, 0, 0, 0.1, 1.0]))
        self._run([PART, middle + 1, self._bank.accounts])
        self._commit([SUM])

    # Their parts.

    def _prepare(self, level, options=""):
        name = f"{self._number}.{len(self.transactions)}"
        self._transaction = Transaction(name, level, time.monotonic())
        self.transactions.append(self._transaction)
        self._path = None
        self._options = f"level={level}{options}"
        self._address = self._any_address() if self._chance.random() < 0.5 else None

    def _prepare_transfer(self):
        """Three accounts and an amount."""
        self._prepare(self._chance.choice(["weak"] * 6 + ["linearizable"] * 3 + ["none"]))
        return *self._chance.sample(range(1, self._bank.accounts + 1), 3), self._chance.randint(1, 60)

    def _entry(self):
        return [[COUNT], [ENTER, self._transaction.name]]

    def _finish(self, statement):
        """Commits it with the entry in the ledger, in one request or two."""
        statements = [statement, *self._entry()]
        if self._chance.random() < 0.25:
            statements.append([RECEIPT, self._transaction.name])
        if self._chance.random() < 0.5:
            return self._commit(*statements)
        self._run(*statements)
        self._commit()

    # Requests.

    def _run(self, *statements):
        """Their results. The first call begins the transaction."""
        status, body = self._send("POST", self._path or f"/db/transaction?{self._options}", statements)
        if status != 200:
            assert status in (*REFUSALS, NO_RESPONSE, 504), f"{status} {body}"
            raise Interrupted
        self._path = f"/db/transaction/{body['transaction']}"
        if self._transaction.level == "none" and "no such table" in str(body["results"]):
            raise Interrupted  # a member that has not caught up yet
        self._record(statements, body["results"])
        time.sleep(self._chance.uniform(0, 0.01))
        return body["results"]

    def _commit(self, *statements):
        """Asks again, at any node, while the outcome is unknown."""
        transaction = self._transaction
        transaction.outcome = "refused"
        for _ in range(COMMIT_ATTEMPTS):
            status, body = self._send("POST", f"{self._path}/commit?raft_index", statements)
            is_repeated = transaction.outcome == "unknown"
            if status == 200:
                transaction.ended = time.monotonic()
                transaction.outcome, transaction.index = "committed", body["raft_index"]
                lost = is_repeated and not body["results"]
                self._record(statements, None if lost else body["results"])
                self.transfers += transaction.writes
                self.reasons["a repeated commit was acknowledged"] += is_repeated
                return
            if status == 409:
                transaction.outcome = "refused"
                assert transaction.writes or [COUNT] in statements, "a reader had a conflict"
                break
            if status in (NO_RESPONSE, 504):
                transaction.outcome = "unknown"
            else:
                # 400: the transaction still serves the first copy.
                assert status in REFUSALS or is_repeated and status == 400, f"{status} {body}"
                if not is_repeated and status != NOT_SENT:
                    break
            self._address = None
            if self._bank.stopping.wait(self._chance.uniform(0, 0.5)):
                break
        self._record(statements, None)

    def _roll_back(self):
        if self._path is not None:
            self._address = None
            self._send("DELETE", self._path)

    def _record(self, statements, results):
        assert not any("error" in each for each in results or []), results
        results = [None] * len(statements) if results is None else results
        self._transaction.steps += [Step(*pair) for pair in zip(statements, results, strict=True)]

    def _any_address(self):
        bank, now = self._bank, time.monotonic()
        answering = [each for each in bank.addresses if bank.silent_until.get(each, 0) < now]
        avoids = answering and self._chance.random() < 0.95
        return self._chance.choice(answering if avoids else bank.addresses)

    def _send(self, method, path, statements=()):
        """The status and the body, or why there are none."""
        address = self._address or self._any_address()
        if address not in self._connections:
            host, port = address.split(":")
            self._connections[address] = Client(host, int(port), PATIENCE)
        try:
            reply = self._connections[address].send(method, path, list(statements) or None)
        except (OSError, http.client.HTTPException) as failure:
            self._bank.silent_until[address] = time.monotonic() + 0.5
            status = NOT_SENT if isinstance(failure, ConnectionRefusedError) else NO_RESPONSE
            self.reasons[f"{status}: {type(failure).__name__}"] += 1
            return status, None
        if reply.status == 200:
            return 200, reply.json
        text = re.sub(r'^\{"results":\[\],"error":|\d[\d.:]*', "", reply.text.strip())
        self.reasons[f"{reply.status} {text[:180]}"] += 1
        return reply.status, reply.text
