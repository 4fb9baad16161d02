"""The judge of the bank: runs all committed transactions again, one at a time, on a plain SQLite.

A commit with an unknown outcome has no index, so the order comes from the database. Each transaction
that writes increments a counter and enters its name at that position of a ledger. It does not read the
counter, which would make all of them conflict. One that only reads does read it. The indexes that the
server has reported must agree with this order.
"""

import collections
import sqlite3
from contextlib import closing
from dataclasses import dataclass, field
from typing import NamedTuple

OPENING_BALANCE = 100
COUNT = "UPDATE counter SET n = n + 1"
ENTER = "INSERT INTO ledger SELECT n, ? FROM counter"
POSITION = "SELECT n FROM counter"
RECEIPT = "INSERT INTO receipts(name) VALUES(?)"  # the server chooses the id
SUM = "SELECT sum(balance) FROM accounts"
FRESH_LEVELS = ("linearizable", "strong")


def schema(accounts):
    return ["CREATE TABLE accounts(id INTEGER PRIMARY KEY, balance INTEGER)",
            "CREATE TABLE counter(n INTEGER)",
            # With a rowid, the position would be in the result of the INSERT.
            "CREATE TABLE ledger(position INTEGER PRIMARY KEY, name TEXT) WITHOUT ROWID",
            "CREATE TABLE receipts(id INTEGER PRIMARY KEY, name TEXT)",
            "INSERT INTO counter VALUES(0)",
            f"WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < {accounts}) "
            f"INSERT INTO accounts SELECT i, {OPENING_BALANCE} FROM n"]


class Books(NamedTuple):
    """The rows of these tables in the end, by their keys."""
    accounts: list
    ledger: list
    receipts: list


BOOKS = [f"SELECT * FROM {table} ORDER BY 1" for table in Books._fields]


class Step(NamedTuple):
    statement: list  # the text and its parameters
    result: dict  # as in the response; None if that was lost


@dataclass
class Transaction:
    name: str
    level: str
    began: float
    ended: float = float("inf")  # when its commit was acknowledged
    outcome: str = "abandoned"  # without a commit; or "committed", "refused" or "unknown"
    index: int = None  # of an acknowledged commit
    steps: list = field(default_factory=list)

    def results(self, sql):
        return [step.result for step in self.steps if step.statement[0] == sql]

    @property
    def writes(self):
        return bool(self.results(ENTER))


def violations(accounts, transactions, books):
    """What is wrong with what clients were told, given the books in the end."""
    wrong = _wrong_sums(accounts, transactions, books)
    if unplaced := _wrong_entries(transactions, books.ledger):
        return wrong + unplaced  # there is no order to check
    order = _order(transactions, books.ledger)
    return (wrong + _wrong_indexes(order) + _wrong_times(order) + _wrong_receipts(order, books.receipts)
            + _wrong_results(accounts, order, books))


def _wrong_sums(accounts, transactions, books):
    """Also of transactions that did not commit."""
    total = accounts * OPENING_BALANCE
    wrong = [f"{each.name} saw the sum {result.get('values')}"
             for each in transactions for result in each.results(SUM)
             if result is not None and result.get("values") != [[total]]]
    if (found := sum(balance for _, balance in books.accounts)) != total:
        wrong.append(f"the sum is {found} in the end, not {total}")
    return wrong


def _wrong_entries(transactions, ledger):
    wrong = []
    entries = collections.Counter(name for _, name in ledger)
    for each in transactions:
        allowed = {"committed": [1], "unknown": [0, 1]}.get(each.outcome, [0]) if each.writes else [0]
        if (count := entries.pop(each.name, 0)) not in allowed:
            wrong.append(f"{each.name} is {each.outcome}, and {count} times in the ledger")
    wrong += [f"nobody entered {name}" for name in entries]
    if [position for position, _ in ledger] != list(range(1, len(ledger) + 1)):
        wrong.append("the ledger has gaps")
    return wrong


def _order(transactions, ledger):
    """Pairs of position and transaction, of all that took effect. A reader follows the writer whose
    position it saw."""
    by_name = {each.name: each for each in transactions}
    writers = [(position, by_name[name]) for position, name in ledger]
    readers = [(each.results(POSITION)[0]["values"][0][0], each)
               for each in transactions if each.outcome == "committed" and not each.writes]
    readers.sort(key=lambda pair: pair[1].index)
    return sorted(writers + readers, key=lambda pair: pair[0])


def _wrong_indexes(order):
    known = [each for _, each in order if each.index is not None]
    return [f"{later.name} has the index {later.index}, but follows {earlier.name} with {earlier.index}"
            for earlier, later in zip(known, known[1:])
            if later.index < earlier.index or later.writes and later.index == earlier.index]


def _wrong_times(order):
    """None precedes one that had ended before it began, except for a reader that asked for less.
    Readers at the same position are in no order."""
    wrong = []
    first_to_end = None  # of those at later places
    places = collections.defaultdict(list)
    for position, each in order:
        places[position, not each.writes].append(each)
    for place in reversed(places.values()):
        for each in place:
            is_fresh = each.writes or each.level in FRESH_LEVELS
            if is_fresh and first_to_end and first_to_end.ended < each.began:
                wrong.append(f"{each.name} ({each.level}) precedes {first_to_end.name}, "
                             "which had ended before it began")
        first_to_end = min(filter(None, [first_to_end, *place]), key=lambda each: each.ended)
    return wrong


def _wrong_receipts(order, receipts):
    """A row keeps the id that its INSERT reported."""
    wrong = []
    kept = {name: number for number, name in receipts}
    for _, each in order:
        for result in filter(None, each.results(RECEIPT)):
            if (told := result.get("last_insert_id")) != kept.get(each.name):
                wrong.append(f"{each.name} was told the id {told}, but has {kept.get(each.name)}")
    return wrong


def _wrong_results(accounts, order, books):
    with closing(sqlite3.connect(":memory:", isolation_level=None)) as database:
        for sql in schema(accounts):
            database.execute(sql)
        for position, each in order:
            for (sql, *parameters), seen in each.steps:
                cursor = database.execute(sql, parameters)
                if cursor.description:
                    key, expected, absent = "values", [list(row) for row in cursor], []
                else:
                    key, expected, absent = "rows_affected", max(cursor.rowcount, 0), 0
                # The server repeats the last count for SAVEPOINT and the like, as SQLite does.
                is_checked = seen is not None and (cursor.description or cursor.rowcount >= 0)
                if is_checked and seen.get(key, absent) != expected:
                    # All later differences may follow from this one.
                    return [f"{each.name} at position {position}, index {each.index}: {sql} {parameters} "
                            f"gave {seen}, but gives {expected} in this order"]
        replayed = Books(*([list(row) for row in database.execute(sql)] for sql in BOOKS))
    wrong = []
    if replayed.accounts != books.accounts:
        wrong.append("the accounts are not those that the transactions leave")
    if sorted(name for _, name in replayed.receipts) != sorted(name for _, name in books.receipts):
        wrong.append("the receipts are not those that the transactions leave")
    return wrong
