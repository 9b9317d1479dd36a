"""Carries exceptions from callbacks across the C ABI, which they cannot unwind through."""

import contextlib
import errno
import re
import select
import sys
import threading
import traceback
from collections.abc import Callable, Iterator
from types import TracebackType
from typing import TypeVar

from ._native import ffi, lib

_Function = TypeVar("_Function", bound=Callable[..., object])

_CONTROL_CHARACTER = re.compile(r"[\x00-\x08\x0b-\x1f\x7f-\x9f\u2028\u2029]")

# These match tern/base/resource_failure.hpp. A service may raise any other OSError on purpose.
_RESOURCE_ERRORS = tuple(
    getattr(errno, name)
    for name in ("ENOMEM", "ENOBUFS", "EAGAIN", "EMFILE", "ENFILE", "ENOSPC", "EDQUOT", "EIO")
)


class _Collector(threading.local):
    # None on a member's threads, where no Python caller is waiting for the exception.
    exceptions: list[BaseException] | None = None
    includes_queries = False


_collector = _Collector()


def callback(function: _Function) -> _Function:
    """Defines a callback of generate_native.py. An exception makes it return a failure."""
    ffi.def_extern(error=lib.TERN_ERROR_FAILED, onerror=_failure_status)(function)
    return function


def query_callback(function: _Function) -> _Function:
    """An exception is logged without its traceback, or any client could flood the log."""
    ffi.def_extern(error=lib.TERN_ERROR_CALLBACK, onerror=_on_query_exception)(function)
    return function


def query_failure(error: Exception) -> int:
    """The same for a callback that runs queries and commands."""
    _on_query_exception(None, error, error.__traceback__)
    return int(lib.TERN_ERROR_CALLBACK)


def void_callback(function: _Function) -> _Function:
    ffi.def_extern(onerror=_on_exception)(function)
    return function


@contextlib.contextmanager
def collecting(*, includes_queries: bool = False) -> Iterator[list[BaseException]]:
    """Collects what callbacks raise on this thread, so that the caller can raise it again."""
    outer = _collector.exceptions, _collector.includes_queries
    _collector.exceptions, _collector.includes_queries = [], includes_queries
    try:
        yield _collector.exceptions
    finally:
        _collector.exceptions, _collector.includes_queries = outer


def _failure_status(kind: object, error: BaseException, frames: TracebackType | None) -> int:
    _on_exception(kind, error, frames)
    return int(lib.TERN_ERROR_FAILED if is_local(error, set()) else lib.TERN_ERROR_CALLBACK)


def is_local(error: BaseException | None, seen: set[int]) -> bool:
    """Whether the exception, or one that led to it, may happen on this member alone."""
    if error is None or id(error) in seen:
        return False
    seen.add(id(error))
    return (
        isinstance(error, MemoryError)
        or (isinstance(error, OSError) and error.errno in _RESOURCE_ERRORS)
        or not isinstance(error, Exception)
        or is_local(error.__cause__, seen)
        or is_local(error.__context__, seen)
    )


def _on_exception(_: object, error: BaseException, frames: TracebackType | None) -> None:
    error = error.with_traceback(frames)
    try:
        if _collector.exceptions is not None:
            _collector.exceptions.append(error)
        else:
            _print_unless_stalled("".join(map(_log_lines, traceback.format_exception(error))))
    finally:
        _set_last_error(error)


def _print_unless_stalled(text: str) -> None:
    """A log collector that stalls must not stop the member, whose own log names the exception too."""
    length = select.PIPE_BUF // 10  # A character may be written as an escape of ten bytes.
    for begin in range(0, len(text), length):
        with contextlib.suppress(OSError, ValueError, TypeError):  # stderr may not be a file.
            if not select.select([], [sys.stderr], [], 0)[1]:
                return
        sys.stderr.write(text[begin : begin + length])
        sys.stderr.flush()


def _on_query_exception(_: object, error: BaseException, frames: TracebackType | None) -> None:
    is_wanted = _collector.includes_queries or isinstance(error, KeyboardInterrupt)
    if is_wanted and _collector.exceptions is not None:
        _collector.exceptions.append(error.with_traceback(frames))
    _set_last_error(error)


def _set_last_error(error: BaseException) -> None:
    summary = _escape("".join(traceback.format_exception_only(error)).strip())
    lib.tern_fail(summary.encode(errors="backslashreplace"))


def _log_lines(part: str) -> str:
    """Indents a part of a traceback, so that no caller's text can begin a line of the log."""
    text = _escape(part).removesuffix("\n")
    is_layout = text.lstrip(" |").startswith(('File "', "\n"))
    lines = text.split("\n") if is_layout else [text.replace("\n", "\\n")]
    return "".join(f"    {line}\n" for line in lines)


def _escape(text: str) -> str:
    """An exception may quote a client's message, which must not control the terminal."""
    return _CONTROL_CHARACTER.sub(lambda match: ascii(match[0])[1:-1], text)
