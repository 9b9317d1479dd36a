"""The SQL database in which a service can keep its state. docs/store.md is the guide."""

from typing import Any, TypeAlias

from ._abi import CData, Data, check, decode, running
from ._native import ffi, lib
from .errors import SqlError, StateError

SqlValue: TypeAlias = None | int | float | str | bytes | bytearray | memoryview
"""The argument of a statement. `str` is text, and the last three are blobs."""

_NULL: int = lib.TERN_SQL_NULL
_INTEGER: int = lib.TERN_SQL_INTEGER
_REAL: int = lib.TERN_SQL_REAL
_TEXT: int = lib.TERN_SQL_TEXT
_BLOB: int = lib.TERN_SQL_BLOB
_VALUES = ffi.typeof("tern_sql_value[]")
_RESULT = ffi.typeof("tern_sql_result*")
_new = ffi.new
_unpack = ffi.unpack


class Rows(list[tuple[Any, ...]]):
    """The result of a statement, as a list of tuples."""

    changes: int = 0
    """The number of rows that an INSERT, UPDATE or DELETE has changed."""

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
        # This runs several times for each command, so integers need no other Python call.
        buffers: list[CData] = []
        values = _new(
            _VALUES,
            [(_INTEGER, one) if type(one) is int else _encode(one, buffers) for one in arguments],
        )
        text = sql.encode()
        result = _new(_RESULT)
        if status := lib.tern_execute(context, text, len(text), values, len(arguments), result):
            if status == lib.TERN_ERROR_SQL:
                raise SqlError(decode(ffi.string(lib.tern_last_error())), result.error_code)
            check(status)
        rows = Rows()
        rows.changes = result.changes
        if count := result.row_count:
            width = result.column_count
            cells = iter([_decode(cell) for cell in result.values[0 : count * width]])
            rows.extend(zip(*[cells] * width))
        return rows


def _encode(value: SqlValue, buffers: list[CData]) -> tuple[object, ...]:
    """Returns the fields of a tern_sql_value, and adds what they point to to `buffers`."""
    if value is None:
        return (_NULL,)
    if isinstance(value, int):
        return (_INTEGER, int(value))
    if isinstance(value, float):
        return (_REAL, 0, value)
    if not isinstance(value, Data):
        raise TypeError(
            f"an SQL argument must be None, int, float, str or bytes, not {type(value).__name__}"
        )
    is_text = isinstance(value, str)
    data = value.encode(errors="surrogateescape") if isinstance(value, str) else bytes(value)
    buffers.append(ffi.from_buffer(data))
    return (_TEXT if is_text else _BLOB, 0, 0.0, (buffers[-1], len(data)))


def _decode(value: CData) -> Any:
    kind = value.type
    if kind == _INTEGER:
        return value.integer
    if kind == _REAL:
        return value.real
    if kind == _NULL:
        return None
    data = _unpack(value.bytes.data, value.bytes.length)
    return data.decode(errors="surrogateescape") if kind == _TEXT else data
