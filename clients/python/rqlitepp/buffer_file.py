"""The SQLite file in which a buffer keeps its rows."""

import os
import sqlite3
import threading
import zlib
from collections.abc import Sequence
from contextlib import closing, suppress

from .errors import BufferFull


class BufferFile:
    """Threads may share the object, and processes may share the file."""

    def __init__(self, path: str | os.PathLike[str], table: str, bytes_max: int) -> None:
        self._lock = threading.Lock()
        # A burst of rows from another process keeps the file locked.
        self._database = sqlite3.connect(path, timeout=86400, check_same_thread=False)
        self._pages_max = max(1, bytes_max // self._pragma("page_size"))
        if self._pragma("page_count") == 0:
            self._database.execute("PRAGMA auto_vacuum = FULL")  # so that each deletion frees the disk
        # If positions were reused, a process with a late response could delete another's new row.
        self._database.execute(
            "CREATE TABLE IF NOT EXISTS unsent(position INTEGER PRIMARY KEY AUTOINCREMENT, reading TEXT)")
        # The rows do not name their table, so the file keeps a checksum of that name.
        mark = zlib.crc32(table.lower().encode()) >> 2 | 1
        if self._pragma("application_id") == 0:
            self._write(f"PRAGMA application_id = {mark}")
        if self._pragma("application_id") != mark:
            self.close()
            raise ValueError(f"this file buffers rows for another table than {table}: use a file for each")

    def append(self, rows: Sequence[str]) -> None:
        with self._lock:
            # Each time, because SQLite sets no bound below the file's size, and the file may have shrunk.
            self._database.execute(f"PRAGMA max_page_count = {self._pages_max}")
            try:
                with self._database:
                    self._database.executemany("INSERT INTO unsent(reading) VALUES (?)", zip(rows))
            except sqlite3.OperationalError as error:
                if error.sqlite_errorcode != sqlite3.SQLITE_FULL:
                    raise
                raise BufferFull("the buffer has reached its bound, or its disk is full") from None

    def oldest(self, after: int, rows_max: int, bytes_max: int) -> list[tuple[int, str]]:
        """Positions and rows. A row of more than `bytes_max` comes alone."""
        query = "SELECT position, reading FROM unsent WHERE position > ? ORDER BY position LIMIT ?"
        rows: list[tuple[int, str]] = []
        with self._lock, closing(self._database.execute(query, [after, rows_max])) as cursor:
            for position, text in cursor:
                bytes_max -= len(text) + 1  # the text is ASCII, and a line break follows it
                if rows and bytes_max < 0:
                    break
                rows.append((position, text))
        return rows

    def delete(self, first: int, last: int) -> None:
        with self._lock:
            self._write("DELETE FROM unsent WHERE position BETWEEN ? AND ?", first, last)
            # A file of release 0.8.0 or earlier keeps its size. VACUUM ends that, and is cheap without rows.
            if self._pragma("auto_vacuum") == 0 and not self._has_rows():
                self._database.execute("PRAGMA auto_vacuum = FULL")
                self._database.execute("PRAGMA temp_store = MEMORY")
                self._write("VACUUM")

    def has_rows(self) -> bool:
        with self._lock:
            return self._has_rows()

    @property
    def batch_bytes(self) -> int:
        """0 until it is set. It is in the file, because a device may start anew for each attempt."""
        with self._lock:
            return self._pragma("user_version")

    @batch_bytes.setter
    def batch_bytes(self, size: int) -> None:
        with self._lock:
            self._write(f"PRAGMA user_version = {size}")

    def close(self) -> None:
        self._database.close()

    def _has_rows(self) -> bool:
        return bool(self._database.execute("SELECT 1 FROM unsent LIMIT 1").fetchall())

    def _pragma(self, name: str) -> int:
        return int(self._database.execute(f"PRAGMA {name}").fetchall()[0][0])

    def _write(self, sql: str, *parameters: int) -> None:
        """Runs a statement that needs no new pages, also on a full disk."""
        with suppress(sqlite3.OperationalError), self._database:
            self._database.execute(sql, parameters)
            return
        # The journal has found no free space. A crash during this commit can corrupt the file,
        # but the buffer has no other way to free the disk.
        self._database.execute("PRAGMA journal_mode = MEMORY").fetchall()
        try:
            with self._database:
                self._database.execute(sql, parameters)
        finally:
            self._database.execute("PRAGMA journal_mode = DELETE").fetchall()
