"""Stores the order book's events together with their cursor, in SQLite or PostgreSQL."""

from __future__ import annotations

import contextlib
import sqlite3
from collections.abc import Sequence
from typing import Any

DATABASE_ERRORS: tuple[type[Exception], ...] = (sqlite3.Error, ImportError)
with contextlib.suppress(ImportError):  # SQLite works without psycopg.
    import psycopg

    DATABASE_ERRORS += (psycopg.Error,)

# A consumer that hangs inside a transaction blocks its successor. PostgreSQL ends such a
# transaction. SQLite cannot, so the successor waits, and gives up in the end.
IDLE_TRANSACTION_SECONDS = 30
SQLITE_LOCK_SECONDS = 300

SCHEMA = [
    """CREATE TABLE events (
        sequence BIGINT PRIMARY KEY, time_ms BIGINT NOT NULL, type TEXT NOT NULL,
        order_id BIGINT NOT NULL, trader TEXT NOT NULL, side TEXT NOT NULL,
        quantity BIGINT NOT NULL, price BIGINT NOT NULL, taker TEXT)""",
    """CREATE VIEW trades AS SELECT sequence, time_ms,
        CASE side WHEN 'buy' THEN trader ELSE taker END AS buyer,
        CASE side WHEN 'buy' THEN taker ELSE trader END AS seller, quantity, price
        FROM events WHERE type = 'trade'""",
    "INSERT INTO event_cursor VALUES ('0')",
]


class EventStore:
    """After a database error, close the store. That rolls back its transaction."""

    def __init__(self, database: str) -> None:
        self._db: sqlite3.Connection | psycopg.Connection[Any]
        if "://" in database:
            from psycopg import connect

            self._db = connect(database, autocommit=True)
            self._db.execute(
                f"SET idle_in_transaction_session_timeout = '{IDLE_TRANSACTION_SECONDS}s'"
            )
            self._mark = "%s"
        else:
            self._db = sqlite3.connect(database, SQLITE_LOCK_SECONDS, isolation_level=None)
            self._db.execute("PRAGMA journal_mode = WAL")
            self._db.execute("PRAGMA synchronous = FULL")
            self._mark = "?"
        self._db.execute("CREATE TABLE IF NOT EXISTS event_cursor (value TEXT NOT NULL)")
        if not self._db.execute("SELECT value FROM event_cursor").fetchall():
            for statement in ["BEGIN", *SCHEMA, "COMMIT"]:
                self._db.execute(statement)

    def cursor(self) -> str:
        """Returns the cursor of the last stored event."""
        return str(self._db.execute("SELECT value FROM event_cursor").fetchall()[0][0])

    def append(self, previous: str, cursor: str, rows: Sequence[Sequence[object]]) -> bool:
        """Stores the rows and the cursor in one transaction.

        If a rival has moved the cursor away from `previous`, it stores nothing and returns False.
        """
        mark = self._mark
        self._db.execute("BEGIN")
        move = f"UPDATE event_cursor SET value = {mark} WHERE value = {mark}"
        if self._db.execute(move, (cursor, previous)).rowcount == 0:
            self._db.execute("ROLLBACK")
            return False
        marks = ", ".join(mark for _ in rows[0])
        self._db.cursor().executemany(f"INSERT INTO events VALUES ({marks})", rows)
        self._db.execute("COMMIT")
        return True

    def close(self) -> None:
        self._db.close()
