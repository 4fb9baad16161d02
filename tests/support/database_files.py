"""Files to load."""

import random

import sqlite3


def database(home, *statements, journal_mode="delete", page_size=4096):
    path = home / f"made-{random.getrandbits(40)}.sqlite"
    made = sqlite3.connect(path)
    made.execute(f"PRAGMA page_size={page_size}")
    made.execute(f"PRAGMA journal_mode={journal_mode}")
    for each in statements or ("CREATE TABLE berths(id INTEGER PRIMARY KEY, deck)",
                               "INSERT INTO berths(deck) VALUES(1), (2)"):
        made.execute(each)
    made.commit()
    made.close()  # which copies a WAL into the file
    return path.read_bytes()
