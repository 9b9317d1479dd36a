"""The public operations, and the checks of their arguments."""

import base64
import os
import re
import ssl
from collections.abc import Callable, Iterable, Iterator
from typing import Any, Self, cast

from . import _wire
from ._dispatcher import Dispatcher, Request
from ._member import Member, Response
from ._stamp import Stamps
from ._wire import Error, Event, EventStatus, Reading, Status

_LONG_POLL = 1.0
_forks: list[None] = []
if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=lambda: _forks.append(None))


def _this_process() -> tuple[int, int]:
    """Process ids are reused, and a fork in C code runs no hook, so neither is enough alone."""
    return os.getpid(), len(_forks)


def _body(value: bytes | str, limit: int) -> bytes:
    body = value.encode() if isinstance(value, str) else memoryview(value).tobytes()
    if len(body) > limit:
        message = f"the request has {len(body)} bytes, and the limit is {limit}"
        raise Error("invalid", Status.NOT_APPLIED, message)
    return body


def _checked(value: str, pattern: re.Pattern[str], what: str) -> str:
    if not pattern.fullmatch(value):
        raise Error("invalid", Status.NOT_APPLIED, f"{value!r} is not {what}")
    return value


def _consumer(name: str) -> str:
    rule = "a name of 1 to 64 letters, digits, '_', '-' and '.' that does not begin with '.'"
    return _checked(name, _wire.CONSUMER, rule)


class Client:
    """A client of one cluster. Threads can share it, and it keeps working after a fork.

    `members` are the addresses of the HTTP API, as HOST:PORT or URLs, in a list or separated by
    commas. `tls` holds the authority and any client certificate. `auth` is a name and a secret.

    Times are in seconds. `timeout` limits a request with all its retries, and `attempt_timeout`
    the wait for one member. `key_lifetime` is how long the service keeps an idempotency key;
    retries stop after half of it.

    Requests raise Error. Text is sent as UTF-8.
    """

    def __init__(
        self,
        members: str | Iterable[str],
        *,
        tls: ssl.SSLContext | None = None,
        auth: tuple[str, str] | None = None,
        timeout: float = 30,
        attempt_timeout: float = 5,
        key_lifetime: float = 600,
    ) -> None:
        addresses = members.split(",") if isinstance(members, str) else list(members)
        if not addresses:
            raise ValueError("the list of members is empty")
        if not (timeout > 0 and attempt_timeout > 0 and 0 < key_lifetime < float("inf")):
            raise ValueError("the timeouts must be positive, and key_lifetime finite as well")
        headers = {}
        if auth:
            name, secret = auth
            token = base64.b64encode(f"{name}:{secret}".encode()).decode()
            headers["Authorization"] = f"Basic {token}"
        self._timeout = timeout
        stamps = Stamps()
        self._new_dispatcher: Callable[[], Dispatcher] = lambda: Dispatcher(
            [Member(address.strip(), tls) for address in addresses],
            headers,
            stamps,
            attempt_timeout=min(attempt_timeout, key_lifetime / 2),
            retry_limit=key_lifetime / 2,
        )
        self._dispatchers = {_this_process(): self._new_dispatcher()}

    def call(
        self, command: bytes | str, *, key: str | None = None, timeout: float | None = None
    ) -> bytes:
        """Applies a command once and returns its reply. Concurrent calls travel in batches.

        Of all calls with the same `key`, from any process, only one is applied, and the others
        get its result. Such calls are not batched.
        """
        request = Request("POST", "/v1/call", _body(command, _wire.MAX_BODY), writes=True)
        if key is None:
            dispatcher = self._dispatcher()
            return cast(bytes, dispatcher.run(dispatcher.calls, request, self._limit(timeout)))
        rule = "a key of 1 to 255 printable ASCII characters without spaces at its ends"
        request.headers = {"Idempotency-Key": _checked(key, _wire.KEY, rule)}
        return cast(bytes, self._run_alone(request, timeout))

    def query(self, query: bytes | str, *, timeout: float | None = None) -> bytes:
        """Makes a linearizable read. Concurrent queries travel in batches."""
        request = Request("POST", "/v1/query", _body(query, _wire.MAX_QUERY))
        dispatcher = self._dispatcher()
        return cast(bytes, dispatcher.run(dispatcher.queries, request, self._limit(timeout)))

    def read(self, query: bytes | str, *, timeout: float | None = None) -> Reading:
        """Makes a query, and also returns the cursor from which events() follows its reply."""
        request = Request("POST", "/v1/query", _body(query, _wire.MAX_QUERY))
        request.decode = lambda response: Reading(response.body, response.cursor)
        return cast(Reading, self._run_alone(request, timeout))

    def read_events(self, after: str | None = None, *, timeout: float | None = None) -> list[Event]:
        """Returns the next events after a cursor, or from the oldest retained event.

        If there are none, it waits for about a second, which does not count towards the timeout.
        """
        return self._read_events(after, timeout)[0]

    def events(self, after: str | None = None) -> Iterator[Event]:
        """Follows the events without a gap. After an Error, resume from the last event's cursor."""
        while True:
            events, after = self._read_events(after, None)
            yield from events

    def event_status(self, *, timeout: float | None = None) -> EventStatus:
        """Returns the range of retained events, and the consumers."""
        request = Request("GET", "/v1/consumers")
        request.decode = lambda response: _wire.decode_event_status(response.body)
        return cast(EventStatus, self._run_alone(request, timeout))

    def add_consumer(self, name: str, *, timeout: float | None = None) -> None:
        """Adds a consumer unless it exists. The service keeps events until it acknowledges them."""
        self._change_consumer("PUT", name, "", timeout)

    def acknowledge(self, name: str, cursor: str, *, timeout: float | None = None) -> None:
        """Records that a consumer no longer needs the events up to the cursor."""
        self._change_consumer("PUT", name, _checked(cursor, _wire.CURSOR, "a cursor"), timeout)

    def call_and_acknowledge(
        self, command: bytes | str, name: str, cursor: str, *, timeout: float | None = None
    ) -> bytes:
        """Applies a command and acknowledges the cursor, both or neither, even if events are full.

        A repetition fails with "already_acknowledged", so each event's result arrives once.
        """
        cursor = _checked(cursor, _wire.CURSOR, "a cursor")
        path = f"/v1/call?consumer={_consumer(name)}&cursor={cursor}"
        request = Request("POST", path, _body(command, _wire.MAX_BODY), writes=True)
        dispatcher = self._dispatcher()
        return cast(bytes, dispatcher.run(dispatcher.single_calls, request, self._limit(timeout)))

    def remove_consumer(self, name: str, *, timeout: float | None = None) -> None:
        """Removes a consumer if it exists."""
        self._change_consumer("DELETE", name, "", timeout)

    def close(self) -> None:
        """Fails this process's unfinished and later requests with the code "closed"."""
        self._dispatcher().close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _dispatcher(self) -> Dispatcher:
        """A child process must not use its parent's keys, connections or locks."""
        process = _this_process()
        known = self._dispatchers.get(process)
        return known or self._dispatchers.setdefault(process, self._new_dispatcher())

    def _limit(self, timeout: float | None) -> float:
        return self._timeout if timeout is None else timeout

    def _run_alone(self, request: Request, timeout: float | None) -> Any:
        dispatcher = self._dispatcher()
        return dispatcher.run(dispatcher.singles, request, self._limit(timeout))

    def _change_consumer(self, method: str, name: str, body: str, timeout: float | None) -> None:
        path = f"/v1/consumers/{_consumer(name)}"
        self._run_alone(Request(method, path, body.encode(), writes=True), timeout)

    def _read_events(self, after: str | None, timeout: float | None) -> tuple[list[Event], str]:
        def decode(response: Response) -> tuple[list[Event], str]:
            events = _wire.decode_events(response.body, after)
            cursor = events[-1].cursor if events else after or response.cursor or ""
            if not _wire.CURSOR.fullmatch(cursor):
                raise ValueError("the response has no cursor")
            return events, cursor

        path = "/v1/events"
        if after is not None:
            path += f"?after={_checked(after, _wire.CURSOR, 'a cursor')}"
        headers = {"Accept": _wire.EVENTS_TYPE}
        request = Request("GET", path, headers=headers, decode=decode, long_poll=_LONG_POLL)
        return cast(tuple[list[Event], str], self._run_alone(request, timeout))
