"""The exactly-once client for asyncio."""

import asyncio
import collections
import json
from collections.abc import AsyncIterator, Callable, Mapping
from typing import Any, Self, cast

from ._abi import Data, to_positive_nanos
from ._connection import Connection, Event, Inbox
from ._native import lib
from ._requests import (
    BATCH_BYTES,
    Arguments,
    Request,
    Response,
    call_request,
    caller_field,
    command_request,
    consumer_request,
    events_request,
    query_request,
    result_request,
    unfinished_error,
)
from .errors import ClosedError, NotAppliedError, OutcomeUnknownError, StateError
from .events import Cursor, EventStatus, QueryReply, ServiceEvent
from .handlers import named

_Pending = tuple[Request | bytes, asyncio.Future[Response]]


class AsyncClient:
    """Client for asyncio, with the same arguments. Many tasks of one event loop may call at once.

    Commands are applied in the order of the calls. At most 4,096 are in flight; later calls wait,
    and their timeout starts when they are admitted.
    """

    def __init__(
        self,
        endpoints: str,
        *,
        timeout: float = 30,
        settings: Mapping[str, str] | None = None,
        credentials: Data = b"",
        on_reconnect: Callable[[], object] | None = None,
    ) -> None:
        self._on_reconnect = on_reconnect
        timeout_ns = to_positive_nanos(timeout, "timeout")
        self._connection = Connection(endpoints, settings, credentials, timeout_ns)
        self._queued = collections.deque[_Pending]()
        self._in_flight: dict[int, _Pending] = {}
        self._inbox = Inbox()
        self._inbox_changed = asyncio.Event()
        self._loop: asyncio.AbstractEventLoop | None = None
        self._descriptor = self._connection.descriptor()
        self._next_poll: asyncio.Handle | None = None
        self._closed_because: str | None = None

    async def call(self, command: Data, *, key: Data | None = None, sequence: int = 0) -> bytes:
        """Returns the reply, which is empty if the service gave none, or raises a CallError.

        The command of a cancelled call may still be applied, once. Client.call explains the key.
        """
        return (await self._request(call_request(command, key, sequence))).data

    async def query(self, request: Data) -> bytes:
        """Returns a reply that reflects everything acknowledged or read before. It logs nothing."""
        return (await self.read(request)).reply

    async def call_handler(
        self,
        name: str,
        arguments: Arguments = None,
        *,
        key: Data | None = None,
        caller: Data | None = None,
    ) -> Any:
        """Applies a named command once, and returns its result. An operator may set `caller`."""
        request = command_request(named(name, arguments), key, 0, **caller_field(caller))
        return json.loads((await self._request(request)).data)

    async def query_handler(
        self, name: str, arguments: Arguments = None, *, caller: Data | None = None
    ) -> Any:
        """Makes a named query, and returns its result."""
        request = query_request(named(name, arguments), **caller_field(caller))
        return json.loads((await self._request(request)).data)

    async def read(self, request: Data) -> QueryReply:
        """Like query(), with the cursor from which events continue the reply without a gap."""
        response = await self._request(query_request(request))
        return QueryReply(response.data, response.cursor)

    async def read_events(
        self, after: Cursor | None = None, *, max_bytes: int = BATCH_BYTES
    ) -> list[ServiceEvent]:
        """Returns a batch, by default from the oldest event. A member waits a second for one."""
        response = await self._request(events_request(after, max_bytes))
        return list(response.events)

    async def event_status(self) -> EventStatus:
        response = await self._request(Request(lib.TERN_REQUEST_EVENT_STATUS))
        return cast(EventStatus, response.event_status)

    async def add_consumer(self, name: str) -> None:
        """The service keeps events until every consumer has acknowledged them."""
        await self._request(consumer_request(lib.TERN_REQUEST_ADD_CONSUMER, name))

    async def call_and_acknowledge(self, command: Data, name: str, cursor: Cursor) -> bytes:
        """Works like Client.call_and_acknowledge."""
        return (await self._request(result_request(command, name, cursor))).data

    async def remove_consumer(self, name: str) -> None:
        await self._request(consumer_request(lib.TERN_REQUEST_REMOVE_CONSUMER, name))

    async def acknowledge(self, name: str, cursor: Cursor) -> None:
        """Records that the consumer no longer needs the events up to the cursor."""
        await self._request(consumer_request(lib.TERN_REQUEST_ACKNOWLEDGE, name, cursor))

    async def follow_events(self, after: Cursor | None = None) -> AsyncIterator[ServiceEvent]:
        """Yields the events after the cursor, and waits for more. It never skips one.

        It raises QueryError if no member answers within the timeout. Resume from the last cursor.
        """
        while True:
            response = await self._request(events_request(after))
            for event in response.events:
                yield event
            after = response.cursor

    async def receive(self) -> bytes:
        """Returns the next message that is not a reply. Such messages arrive at most once."""
        self._attach()
        while not self._inbox:
            self._inbox_changed.clear()
            await self._inbox_changed.wait()
            self._attach()
        return self._inbox.take()

    async def close(self) -> None:
        """Closes the session. Unfinished calls raise OutcomeUnknownError or NotAppliedError."""
        if self._closed_because is None:
            self._shut_down("the client is closed")
            await asyncio.to_thread(self._connection.close)

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    def _request(self, request: Request | bytes) -> asyncio.Future[Response]:
        loop = self._attach()
        reply: asyncio.Future[Response] = loop.create_future()
        self._queued.append((request, reply))
        # A lone request leaves at once. Others wait for those of the same iteration of the loop.
        if self._next_poll is None and self._in_flight:
            self._next_poll = loop.call_soon(self._poll, loop)
        elif self._next_poll is None:
            self._poll(loop)
        return reply

    def _attach(self) -> asyncio.AbstractEventLoop:
        if self._closed_because is not None:
            raise ClosedError(self._closed_because)
        loop = asyncio.get_running_loop()
        if self._loop is None:
            loop.add_reader(self._descriptor, self._poll, loop)
            self._loop = loop
        if self._loop is not loop:
            raise StateError("this AsyncClient belongs to another event loop; open one per loop")
        return loop

    def _poll(self, loop: asyncio.AbstractEventLoop) -> None:
        if self._next_poll is not None:
            self._next_poll.cancel()
            self._next_poll = None
        try:
            self._begin_calls()
            events = self._connection.take(0)
            for event in events:
                self._deliver(event)
            if events and self._queued:
                self._next_poll = loop.call_soon(self._poll, loop)
            if self._on_reconnect is not None and self._connection.has_reconnected():
                loop.call_soon(self._on_reconnect)
        except BaseException as error:
            # A result may have been lost, so no caller may be left waiting for one.
            self._shut_down(f"the client was closed by {error!r}")
            self._connection.close()
            if not isinstance(error, Exception):
                raise

    def _begin_calls(self) -> None:
        while self._queued:
            request, reply = self._queued[0]
            if not reply.cancelled():
                try:
                    call = self._connection.begin_call(request, 0)
                    if call is None:
                        break
                    self._in_flight[call] = request, reply
                except ValueError as error:
                    reply.set_exception(error)
            self._queued.popleft()

    def _deliver(self, event: Event) -> None:
        if event.kind == lib.TERN_EVENT_MESSAGE:
            self._inbox.put(event.response.data)
            self._inbox_changed.set()
            return
        _, reply = self._in_flight[event.id]
        if not reply.cancelled():
            if failure := event.response.error:
                reply.set_exception(failure)
            else:
                reply.set_result(event.response)
        del self._in_flight[event.id]

    def _shut_down(self, reason: str) -> None:
        self._closed_because = reason
        if self._loop is not None:
            self._loop.remove_reader(self._descriptor)
        if self._next_poll is not None:
            self._next_poll.cancel()
        for request, reply in self._in_flight.values():
            if not reply.done():
                unknown = OutcomeUnknownError(f"the call was abandoned: {reason}")
                reply.set_exception(unfinished_error(request, unknown))
        for request, reply in self._queued:
            if not reply.done():
                unsent = NotAppliedError(f"the command was not sent: {reason}")
                reply.set_exception(unfinished_error(request, unsent))
        self._in_flight.clear()
        self._queued.clear()
        self._inbox_changed.set()
