"""Converts values, results and handles between Python and the C ABI."""

import contextlib
import math
import operator
import threading
import time
import weakref
from collections.abc import Iterator
from typing import Any, TypeAlias

from . import errors
from ._native import ffi, lib

Data: TypeAlias = bytes | bytearray | memoryview | str
"""A message or a snapshot record. A string is encoded as UTF-8."""

CData: TypeAlias = Any

NANOS_PER_SECOND = 1_000_000_000
INT32_MAX = 2**31 - 1
INT64_MAX = 2**63 - 1
# Python runs signal handlers only between calls into the library, so no call waits for longer.
WAIT_SLICE_NS = 50_000_000

_ERRORS: dict[int, type[Exception]] = {
    lib.TERN_ERROR_ARGUMENT: ValueError,
    lib.TERN_ERROR_HANDLE: errors.ClosedError,
    lib.TERN_ERROR_BUSY: errors.StateError,
    lib.TERN_ERROR_STATE: errors.StateError,
    lib.TERN_ERROR_CONFIGURATION: errors.ConfigurationError,
    lib.TERN_ERROR_TIMEOUT: errors.ConnectTimeoutError,
    lib.TERN_ERROR_DISCONNECTED: errors.DisconnectedError,
}


class _Running(threading.local):
    context = 0  # the context of the callback that this thread is running, or 0


# The context is kept outside the service, so that vars() and pickle see only the user's state.
running = _Running()


def library_version() -> str:
    return decode(ffi.string(lib.tern_version()))


def check(status: int) -> bool:
    """Returns True for TERN_OK and False for TERN_AGAIN, and raises the exception for an error."""
    if status < 0:
        raise _ERRORS.get(status, errors.Error)(decode(ffi.string(lib.tern_last_error())))
    return status == 0


def decode(text: bytes) -> str:
    return text.decode(errors="backslashreplace")


def view_of(data: bytes) -> tuple[CData, int]:
    """An argument of the type tern_bytes."""
    return ffi.from_buffer(data), len(data)


def copy_bytes(view: CData) -> bytes:
    """Copies a tern_bytes out of the library."""
    copy: bytes = ffi.unpack(view.data, view.length)
    return copy


def to_bytes(data: Data, name: str) -> bytes:
    if isinstance(data, str):
        return data.encode()
    if isinstance(data, (bytes, bytearray, memoryview)):
        return bytes(data)
    raise TypeError(f"{name} must be bytes or str, not {type(data).__name__}")


def to_c_string(text: bytes, name: str) -> CData:
    if b"\0" in text:
        raise ValueError(f"{name} must not contain a null character")
    return ffi.new("char[]", text)


def to_integer(value: int, name: str, low: int = -INT64_MAX - 1, high: int = INT64_MAX) -> int:
    try:
        number = operator.index(value)
    except TypeError:
        raise TypeError(f"{name} must be an int, not {type(value).__name__}") from None
    if not low <= number <= high:
        raise ValueError(f"{name} must be from {low} to {high}, not {number}")
    return number


def to_nanos(seconds: float, name: str) -> int:
    if not isinstance(seconds, (int, float)):
        raise TypeError(f"{name} must be a number of seconds, not {type(seconds).__name__}")
    if not 0 <= seconds <= INT32_MAX:
        raise ValueError(f"{name} must be from 0 to {INT32_MAX} seconds, not {seconds}")
    return round(seconds * NANOS_PER_SECOND)


def to_positive_nanos(seconds: float, name: str) -> int:
    """For an option of the library, which would read 0 as its default."""
    if nanos := to_nanos(seconds, name):
        return nanos
    raise ValueError(f"{name} must be greater than 0")


def wait_slices(timeout: float | None) -> Iterator[int]:
    """Yields at least one short wait, in nanoseconds, and more until the timeout has passed."""
    remaining = math.inf if timeout is None else to_nanos(timeout, "timeout")
    deadline = time.monotonic_ns() + remaining
    while True:
        yield int(min(remaining, WAIT_SLICE_NS))
        remaining = deadline - time.monotonic_ns()
        if remaining <= 0:
            return


# What the library may still point to, by handle. An entry stays if its handle cannot be closed.
_referents: dict[int, object] = {}


def _release(value: int) -> None:
    check(lib.tern_close(value))
    del _referents[value]


def _release_quietly(value: int) -> None:
    with contextlib.suppress(errors.Error):
        _release(value)


class Handle:
    """Owns a handle. Garbage collection or the interpreter's exit closes a forgotten one."""

    def __init__(self, value: int, kind: str, referent: object = None) -> None:
        self._value = value
        self._kind = kind
        _referents[value] = referent
        self._finalizer = weakref.finalize(self, _release_quietly, value)

    @property
    def value(self) -> int:
        if not self._value:
            raise errors.ClosedError(f"the {self._kind} is closed")
        return self._value

    @property
    def closed(self) -> bool:
        return not self._value

    def close(self) -> None:
        if self._value:
            _release(self._value)
            self._value = 0
            self._finalizer.detach()
