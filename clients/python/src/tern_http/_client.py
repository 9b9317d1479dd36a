"""The blocking client."""

import threading
import time
from collections.abc import Callable, Iterator, Mapping
from typing import Any, Self, TypeVar

from . import _consumer, _requests
from ._base import BaseClient
from ._dispatcher import Request
from ._pool import Result, Worker, pool_on_threads
from ._wire import Event, EventStatus, Reading, named

T = TypeVar("T")


class Client(BaseClient):
    """A client of one cluster. Threads can share it, and it keeps working after a fork.

    Requests raise Error. Text is sent as UTF-8.
    """

    def call(
        self, command: bytes | str, *, key: str | None = None, timeout: float | None = None
    ) -> bytes:
        """Applies a command once and returns its reply. Concurrent calls travel in batches.

        Of all calls with the same `key`, from any process, only one is applied, and the others
        get its result. Such calls are not batched.
        """
        return self._run(_requests.call(command, key), timeout)

    def query(self, query: bytes | str, *, timeout: float | None = None) -> bytes:
        """Makes a linearizable read. Concurrent queries travel in batches."""
        return self._run(_requests.query(query), timeout)

    def call_handler(
        self,
        name: str,
        arguments: Mapping[str, object] | None = None,
        *,
        key: str | None = None,
        caller: str | None = None,
        timeout: float | None = None,
    ) -> Any:
        """Applies a named command once, and returns its result. A front end passes its `caller`."""
        request = _requests.for_caller(_requests.call(named(name, arguments), key), caller)
        return _requests.handler_result(self._run(request, timeout))

    def query_handler(
        self,
        name: str,
        arguments: Mapping[str, object] | None = None,
        *,
        caller: str | None = None,
        timeout: float | None = None,
    ) -> Any:
        """Makes a named query, and returns its result."""
        request = _requests.for_caller(_requests.query(named(name, arguments)), caller)
        return _requests.handler_result(self._run(request, timeout))

    def read(self, query: bytes | str, *, timeout: float | None = None) -> Reading:
        """Makes a query, and also returns the cursor from which events() follows its reply."""
        return self._run(_requests.read(query), timeout)

    def read_events(self, after: str | None = None, *, timeout: float | None = None) -> list[Event]:
        """Returns the next events after a cursor, or from the oldest retained event.

        If there are none, it waits for about a second, which does not count towards the timeout.
        """
        events, _ = self._run(_requests.read_events(after), timeout)
        return events

    def events(self, after: str | None = None) -> Iterator[Event]:
        """Follows the events without a gap. After an Error, resume from the last event's cursor."""
        while True:
            events, after = self._run(_requests.read_events(after), None)
            yield from events

    def event_status(self, *, timeout: float | None = None) -> EventStatus:
        """Returns the range of retained events, and the consumers."""
        return self._run(_requests.event_status(), timeout)

    def add_consumer(self, name: str, *, timeout: float | None = None) -> None:
        """Adds a consumer unless it exists. The service keeps events until it acknowledges them."""
        self._run(_requests.change_consumer("PUT", name), timeout)

    def acknowledge(self, name: str, cursor: str, *, timeout: float | None = None) -> None:
        """Records that a consumer no longer needs the events up to the cursor."""
        self._run(_requests.change_consumer("PUT", name, cursor), timeout)

    def call_and_acknowledge(
        self, command: bytes | str, name: str, cursor: str, *, timeout: float | None = None
    ) -> bytes:
        """Applies a command and acknowledges the cursor, both or neither, even if events are full.

        A repetition fails with "already_acknowledged", so each event's result arrives once.
        """
        return self._run(_requests.call_and_acknowledge(command, name, cursor), timeout)

    def remove_consumer(self, name: str, *, timeout: float | None = None) -> None:
        """Removes a consumer if it exists."""
        self._run(_requests.change_consumer("DELETE", name), timeout)

    def close(self) -> None:
        """Fails this process's unfinished and later requests with the code "closed"."""
        self._dispatcher().close()

    def consume(
        self, name: str, handler: Callable[[Event], Result], worker: Worker | None = None
    ) -> None:
        """Passes a consumer's events to the handler, in order, until the client is closed.

        It acknowledges them, and waits through outages. If the handler returns a command, that is
        applied exactly once for its event. The handler itself may see an event again after a
        restart. An exception of the handler, or an Error that waiting cannot cure, ends the loop.
        With a `worker`, handlers run on other threads, several at once, and are tried again.
        """
        if worker is not None:
            with pool_on_threads(worker, handler, self.read_events) as result_of:
                self.consume(name, result_of)
            return
        steps = _consumer.consume(name)
        result: Any = None
        while (step := _consumer.advance(steps, result)) is not None:
            if isinstance(step, Event):
                result = handler(step)
            elif isinstance(step, Request):
                result = self._wait(step, None).result
            else:
                time.sleep(step)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _wait(self, request: Request[T], timeout: float | None) -> Request[T]:
        dispatcher, limit, done = self._dispatcher(), self._limit(timeout), threading.Lock()
        done.acquire()
        request.on_done = done.release
        try:
            if limit > 0:
                deadline = time.monotonic() + limit + request.long_poll
                dispatcher.submit(request, limit)
                left = max(deadline - time.monotonic(), 0)
                done.acquire(timeout=min(left, threading.TIMEOUT_MAX))
        finally:
            dispatcher.withdraw(request)
        return request

    def _run(self, request: Request[T], timeout: float | None) -> T:
        return self._wait(request, timeout).value()
