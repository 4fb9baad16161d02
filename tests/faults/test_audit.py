"""The judge of the bank accepts right histories, and finds what is wrong with others."""

from dataclasses import replace

import pytest

from audit import COUNT, ENTER, POSITION, RECEIPT, SUM, Books, Step, Transaction, violations
from bank import BALANCE, GIVE

ONE_ROW = {"rows_affected": 1}
NEVER = float("inf")


def writer(name, began, index, saw, receipt=None):
    """Sees that balance of account 1, and moves 10 from there to account 2. It takes a second."""
    steps = [Step([BALANCE, 1], {"values": [[saw]]}), Step([GIVE, -10, 1], ONE_ROW),
             Step([GIVE, 10, 2], ONE_ROW), Step([COUNT], ONE_ROW), Step([ENTER, name], ONE_ROW)]
    if receipt:
        steps.append(Step([RECEIPT, name], {"last_insert_id": receipt, **ONE_ROW}))
    return Transaction(name, "weak", began, began + 1, "committed", index, steps)


def reader(began, index, position, saw, level="linearizable", total=200, name="r"):
    steps = [Step([POSITION], {"values": [[position]]}), Step([BALANCE, 1], {"values": [[saw]]}),
             Step([SUM], {"values": [[total]]})]
    return Transaction(name, level, began, began + 1, "committed", index, steps)


def ended(outcome, transaction):
    """Without an acknowledgement, and without the results of its last statements."""
    steps = transaction.steps[:2] + [Step(step.statement, None) for step in transaction.steps[2:]]
    return replace(transaction, outcome=outcome, index=None, ended=NEVER, steps=steps)


def books(names, balances=None, receipts=()):
    """After the writers with these names, each of one letter."""
    first, second = balances or (100 - 10 * len(names), 100 + 10 * len(names))
    return Books([[1, first], [2, second]], [list(pair) for pair in enumerate(names, 1)], list(receipts))


A, B = writer("a", 0, 10, saw=100), writer("b", 4, 20, saw=90)

RIGHT = {
    "one after the other": ([B, A, reader(2, 15, 1, 90), reader(6, 20, 2, 80, name="s")], books("ab")),
    "overlapping": ([replace(A, began=4.5, ended=6), B], books("ab")),
    "refused": ([A, ended("refused", B)], books("a")),
    "unknown and absent": ([A, ended("unknown", B)], books("a")),
    "unknown and stored": ([ended("unknown", A), B, reader(2, 12, 1, 90)], books("ab")),
    "unknown and stored late": ([ended("unknown", A), reader(2, 9, 0, 100)], books("a")),
    "old view at level none": ([A, reader(2, 9, 0, 100, level="none")], books("a")),
    "readers of one state": ([A, reader(2, 12, 1, 90), reader(4, 11, 1, 90, name="s")], books("a")),
    "id with a gap": ([writer("a", 0, 10, 100, receipt=17)], books("a", receipts=[[17, "a"]])),
}

WRONG = {
    "lost commit": ([A, B], books("a"), "b is committed, and 0 times"),
    "commit stored twice": ([A], books("aa"), "a is committed, and 2 times"),
    "unknown stored twice": ([ended("unknown", A)], books("aa"), "a is unknown, and 2 times"),
    "refused but stored": ([A, ended("refused", B)], books("ab"), "b is refused, and 1 times"),
    "abandoned but stored": ([ended("abandoned", A)], books("a"), "a is abandoned, and 1 times"),
    "entry of nobody": ([A], books("ax"), "nobody entered x"),
    "gap": ([A], books("a")._replace(ledger=[[2, "a"]]), "gaps"),
    "money made": ([A], books("a", (100, 110)), "the sum is 210"),
    "only the entry stored": ([A], books("a", (100, 100)), "the accounts are not"),
    "missed conflict": ([A, writer("b", 0, 20, saw=100)], books("ab"), "but gives [[90]]"),
    "missed conflict of an unknown": ([A, ended("unknown", writer("b", 0, 20, saw=100))], books("ab"),
                                      "but gives [[90]]"),
    "wrong count of rows": ([replace(A, steps=[Step([GIVE, 0, 3], ONE_ROW), *A.steps])], books("a"),
                            "but gives 0"),
    "view of two moments": ([A, reader(0, 9, 0, 90)], books("a"), "but gives [[100]]"),
    "view of the future": ([A, reader(2, 20, 2, 90)], books("a"), "but gives [[1]]"),
    "wrong sum in an abandoned audit": ([replace(reader(0, 9, 0, 100, total=190), outcome="abandoned")],
                                        books(""), "saw the sum [[190]]"),
    "indexes in another order": ([A, replace(B, index=5)], books("ab"), "b has the index 5"),
    "one index for two": ([A, replace(B, index=10)], books("ab"), "b has the index 10"),
    "view behind its index": ([A, reader(0, 10, 0, 100)], books("a"), "follows r with 10"),
    "view ahead of its index": ([A, reader(0, 9, 1, 90)], books("a"), "r has the index 9"),
    "writer in the past": ([replace(A, began=6, ended=7), B], books("ab"), "a (weak) precedes b"),
    "unknown in the past": ([ended("unknown", replace(A, began=6)), B], books("ab"), "a (weak) precedes b"),
    "stale reader": ([A, reader(2, 9, 0, 100)], books("a"), "r (linearizable) precedes a"),
    "reader behind a reader": ([ended("unknown", A), reader(2, 10, 1, 90, name="s"), reader(4, 9, 0, 100)],
                               books("a"), "r (linearizable) precedes s"),
    "writer seen before it began": ([replace(A, began=4, ended=5), reader(2, 10, 1, 90)], books("a"),
                                    "a (weak) precedes r"),
    "changed id": ([writer("a", 0, 10, 100, receipt=17)], books("a", receipts=[[1, "a"]]),
                   "told the id 17, but has 1"),
    "receipt of a refused": ([ended("refused", A)], books("", receipts=[[1, "a"]]), "the receipts are not"),
}


@pytest.mark.parametrize("name", RIGHT)
def test_right_history_is_accepted(name):
    assert violations(2, *RIGHT[name]) == []


@pytest.mark.parametrize("name", WRONG)
def test_wrong_history_is_rejected(name):
    transactions, in_the_end, expected = WRONG[name]
    assert expected in "\n".join(violations(2, transactions, in_the_end))
