"""A client that keeps writing while a test works on the same database."""

import threading
from contextlib import contextmanager

from node import eventually

TABLES = """CREATE TABLE visits(id INTEGER PRIMARY KEY, page INTEGER);
    CREATE TABLE web_pages(id INTEGER PRIMARY KEY, title TEXT, body TEXT, views INTEGER DEFAULT 0);
    INSERT INTO web_pages(title, body) VALUES('Helo', printf('%.500c', 'x')), ('About', 'us')"""
WRITES = ["UPDATE web_pages SET views = views + 1", "INSERT INTO visits(page) VALUES(1)"]


class Application:
    def __init__(self):
        self.writes = 0  # that are stored

    def await_write(self):
        """Returns when a write is stored that has begun after the call."""
        wanted = self.writes + 2
        eventually(lambda: self.writes >= wanted, every=0.02)


@contextmanager
def application_on(node, headers=None):
    """Its writes fail while the database lacks TABLES."""
    application, client, stops = Application(), node.new_client(), threading.Event()

    def keep_writing():
        while not stops.wait(0.03):
            reply = client.send("POST", "/db/execute?transaction", WRITES, headers or {})
            application.writes += reply.status == 200 and "error" not in reply.text

    thread = threading.Thread(target=keep_writing)
    thread.start()
    try:
        yield application
    finally:
        stops.set()
        thread.join()
