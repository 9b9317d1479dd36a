"""The SQL database in which a service can keep its state. docs/store.md is the guide."""

from typing import Any, TypeAlias

from ._abi import check, decode, running
from ._native import ffi, lib
from ._sql import execute
from .errors import SqlError, StateError

SqlValue: TypeAlias = None | int | float | str | bytes | bytearray | memoryview
"""The argument of a statement. `str` is text, and the last three are blobs."""


class Rows(list[tuple[Any, ...]]):
    """The result of a statement, as a list of tuples."""

    changes: int = 0
    """The number of rows that an INSERT, UPDATE or DELETE has changed."""

    columns: tuple[str, ...] = ()
    """The names of the columns. It is empty if there is no row."""

    def dicts(self) -> list[dict[str, Any]]:
        """Returns each row as a dict by the names of its columns."""
        return [dict(zip(self.columns, row, strict=True)) for row in self]

    def value(self) -> Any:
        """Returns the first value of the first row, or raises LookupError if there is no row."""
        if not self:
            raise LookupError("the SQL statement has returned no row")
        return self[0][0]


class Store:
    """The store of the service whose callback is running."""

    def execute(self, sql: str, /, *arguments: SqlValue) -> Rows:
        """Runs one statement, whose `?` stand for the arguments. Raises SqlError.

        It may write only in the callbacks of log entries.
        """
        context = running.context
        if not context:
            raise StateError("the store works only inside a callback of the service, on its thread")
        rows = Rows()
        outcome = execute(context, sql, arguments, rows)
        if isinstance(outcome, int):
            rows.changes = outcome
        elif outcome[0] == lib.TERN_ERROR_SQL:
            raise SqlError(decode(ffi.string(lib.tern_last_error())), outcome[1])
        else:
            check(outcome[0])
        return rows
