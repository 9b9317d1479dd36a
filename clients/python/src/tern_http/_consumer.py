"""The loop of a named consumer, without I/O, so that both clients can run it."""

import functools
import time
from collections.abc import Callable, Generator
from typing import Any, TypeVar, cast

from . import _requests
from ._dispatcher import Request
from ._wire import Error, Event, Status

T = TypeVar("T")

Steps = Generator[Request[Any] | Event | float, Any, T]
"""The client performs each step, and sends back its result. A number is a pause in seconds.

The result of a request is its value or its Error, and that of an event is the handler's.
"""

_PAUSE = 0.5
_ACKNOWLEDGE_EVERY = 1.0
_PASSING_CODES = ("unavailable", "events_full", "keys_full")


def advance(steps: Steps[None], result: Any) -> Request[Any] | Event | float | None:
    """Returns the next step, or None at the end."""
    try:
        return steps.send(result)
    except StopIteration:
        return None


def consume(name: str) -> Steps[None]:
    trimmed_at = None
    while True:
        start = None
        try:
            status = yield from _persist(_requests.event_status)
            start = next((it.cursor for it in status.consumers if it.name == name), None)
            if start is None:
                message = f"the consumer {name!r} does not exist; add it first"
                raise Error("unknown_consumer", Status.NOT_APPLIED, message)
            yield from _follow(name, start)
        except Error as error:
            if error.code == "closed":
                return
            # Another worker, or an earlier attempt, may have moved the consumer on.
            if error.code == "trimmed" and start != trimmed_at:
                trimmed_at = start
            elif error.code not in ("already_acknowledged", "reply_lost"):
                raise


def _follow(name: str, cursor: str) -> Steps[None]:
    while True:
        events, cursor = yield from _persist(functools.partial(_requests.read_events, cursor))
        due = time.monotonic() + _ACKNOWLEDGE_EVERY
        for event in events:
            result = yield event
            if result is not None:
                report = functools.partial(_requests.call_and_acknowledge, result, name)
            elif event is events[-1] or time.monotonic() >= due:
                report = functools.partial(_requests.change_consumer, "PUT", name)
            else:
                continue
            yield from _persist(functools.partial(report, event.cursor))
            due = time.monotonic() + _ACKNOWLEDGE_EVERY


def _persist(request: Callable[[], Request[T]]) -> Steps[T]:
    while isinstance(result := (yield request()), Error):
        if result.code not in _PASSING_CODES:
            raise result
        yield _PAUSE
    return cast(T, result)
