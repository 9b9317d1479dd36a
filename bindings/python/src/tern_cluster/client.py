"""The blocking clients."""

import abc
import collections
import threading
from collections.abc import Callable, Iterator, Mapping
from typing import Self, TypeVar

from ._abi import (
    NANOS_PER_SECOND,
    WAIT_SLICE_NS,
    Data,
    decode,
    to_bytes,
    to_positive_nanos,
    wait_slices,
)
from ._connection import Connection, Event, Inbox
from ._native import lib
from ._requests import Reader, Request, Response, call_request, events_request, unfinished_error
from .errors import ClosedError, Error, NotAppliedError, OutcomeUnknownError, RejectedError
from .events import Cursor, ServiceEvent

_T = TypeVar("_T")


class _BlockingClient(abc.ABC):
    """One of the waiting threads polls the connection, and delivers the events for all."""

    def __init__(
        self, connection: Connection, on_reconnect: Callable[[], object] | None = None
    ) -> None:
        self._connection = connection
        self._on_reconnect = on_reconnect
        self._changed = threading.Condition()  # reentrant, so that a signal handler can close()
        self._poller: int | None = None
        # Each thread that waits for a call sleeps on a lock of its own, so that only it is woken.
        self._sleepers: dict[int, threading.Lock] = {}
        self._heir: int | None = None  # the call whose thread has been woken to poll
        self._closing = False

    def close(self) -> None:
        """Closes the session. It interrupts other threads that are waiting in this client."""
        self._closing = True
        with self._changed:
            self._changed.wait_for(self._may_poll)
            self._connection.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _slices(self, timeout: float | None) -> Iterator[int]:
        for slice_ns in wait_slices(timeout):
            if self._closing:
                raise ClosedError("the client is closed")
            yield slice_ns

    def _may_poll(self) -> bool:
        return self._poller in (None, threading.get_ident())

    def _await(self, take: Callable[[], _T | None], timeout: float | None) -> _T | None:
        """Returns the first result of `take`, which runs under the lock, or None at the timeout."""
        try:
            for slice_ns in self._slices(timeout):
                with self._changed:
                    if (result := take()) is not None:
                        return result
                    if not self._may_poll():
                        self._changed.wait(slice_ns / NANOS_PER_SECOND)
                        continue
                    self._poller = threading.get_ident()
                self._poll(slice_ns)
            with self._changed:
                return take()
        finally:
            self._hand_over()

    def _hand_over(self) -> None:
        """If nobody polls or is about to, it wakes the thread with the newest call."""
        with self._changed:
            if self._sleepers and self._poller is None and self._heir is None:
                self._heir, bell = self._sleepers.popitem()
                bell.release()

    def _poll(self, timeout_ns: int) -> None:
        events: list[Event] = []
        try:
            events = self._connection.take(timeout_ns)
            has_reconnected = self._on_reconnect and self._connection.has_reconnected()
        finally:
            with self._changed:
                self._poller = None
                self._changed.notify_all()
                for event in events:
                    self._deliver(event)
        if has_reconnected and self._on_reconnect:
            self._hand_over()
            self._on_reconnect()

    @abc.abstractmethod
    def _deliver(self, event: Event) -> None: ...


class Client(_BlockingClient, Reader):
    """A client whose commands are applied exactly once, through failovers and lost sessions.

    The service must accept calls. `endpoints` lists the members, as "alpha:9000,beta:9000".
    `timeout` limits each call, in seconds. The client connects at its first call. The process's
    clients share an embedded media driver, unless `settings` has "aeron.dir".

    Threads may share a client, and their calls are in flight together. `on_reconnect` runs inside
    call() or receive() when the client has a new session or a new leader, and may have missed
    messages. It may make calls, for example to subscribe again.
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
        timeout_ns = to_positive_nanos(timeout, "timeout")
        super().__init__(Connection(endpoints, settings, credentials, timeout_ns), on_reconnect)
        self._timeout = timeout
        self._inbox = Inbox()
        self._results: dict[int, Response] = {}
        self._interrupted: set[int] = set()  # unfinished calls that no thread waits for

    def call(self, command: Data, *, key: Data | None = None, sequence: int = 0) -> bytes:
        """Returns the reply, which is empty if the service gave none, or raises a CallError.

        Of all the calls that one principal makes with an idempotency `key`, from any process, only
        one is applied, and the others get its result. A rising `sequence` lets commands share a key.

        After a KeyboardInterrupt the command may still be applied, once.
        """
        return self._request(call_request(command, key, sequence)).data

    def follow_events(self, after: Cursor | None = None) -> Iterator[ServiceEvent]:
        """Yields the events after the cursor, and waits for more. It never skips one.

        It raises QueryError if no member answers within the timeout. Resume from the last cursor.
        """
        while True:
            response = self._request(events_request(after))
            yield from response.events
            after = response.cursor

    def _request(self, request: Request | bytes) -> Response:
        call = None if self._closing else self._connection.begin_call(request, 0)
        if call is None:
            call = self._await(lambda: self._connection.begin_call(request, 0), self._timeout)
        if call is None:
            raise unfinished_error(
                request, NotAppliedError("the call timed out behind too many unfinished calls")
            )
        try:
            response = self._await_result(call)
        except Error as error:
            raise unfinished_error(
                request, OutcomeUnknownError(f"the call was abandoned: {error}")
            ) from error
        if response.error:
            raise response.error
        return response

    def _await_result(self, call: int) -> Response:
        """The library ends each call at its timeout."""
        response = None
        try:
            while (response := self._results.pop(call, None)) is None:
                self._poll_or_sleep(call)
            return response
        finally:
            with self._changed:
                self._stop_sleeping(call)
                if response is None and self._results.pop(call, None) is None:
                    self._interrupted.add(call)
                self._hand_over()

    def _poll_or_sleep(self, call: int) -> None:
        bell = None
        with self._changed:
            self._stop_sleeping(call)
            if call in self._results:
                return
            if self._closing:
                raise ClosedError("the client is closed")
            if self._may_poll():
                self._poller = threading.get_ident()
            else:
                bell = self._sleepers[call] = threading.Lock()
                bell.acquire()
        if bell is None:
            self._poll(WAIT_SLICE_NS)
        else:
            bell.acquire(timeout=WAIT_SLICE_NS / NANOS_PER_SECOND)

    def _stop_sleeping(self, call: int) -> None:
        self._sleepers.pop(call, None)
        if self._heir == call:
            self._heir = None

    def receive(self, timeout: float | None = None) -> bytes:
        """Returns the next message that is not a reply, such as an answer from a timer.

        Such messages arrive at most once. Raises TimeoutError if none arrives in time.
        """
        message = self._await(lambda: self._inbox.take() if self._inbox else None, timeout)
        if message is None:
            raise TimeoutError(f"no message arrived within {timeout} s")
        return message

    def _deliver(self, event: Event) -> None:
        if event.kind == lib.TERN_EVENT_MESSAGE:
            self._inbox.put(event.response.data)
        elif event.id in self._interrupted:
            self._interrupted.remove(event.id)
        else:
            self._results[event.id] = event.response
            if bell := self._sleepers.pop(event.id, None):
                bell.release()


class PlainClient(_BlockingClient):
    """A client for any service, including one in Java. A failover can lose a message or its reply.

    The constructor waits for a session. Use the client at least every few seconds, or the session
    times out. The arguments and the rules for threads are those of Client.
    """

    def __init__(
        self, endpoints: str, *, settings: Mapping[str, str] | None = None, credentials: Data = b""
    ) -> None:
        super().__init__(Connection(endpoints, settings, credentials, None))
        self._events = collections.deque[Event]()
        try:
            # The library gives up after aeron.cluster.message.timeout.
            any(map(self._connection.connect, self._slices(None)))
        except BaseException:
            self.close()
            raise

    def send(self, message: Data, timeout: float | None = 30) -> None:
        """Queues a message for the leader. After a TimeoutError it has not been sent."""
        message = to_bytes(message, "message")
        for slice_ns in self._slices(timeout):
            with self._changed:
                if self._connection.send(message, slice_ns):
                    return
        raise TimeoutError(f"the cluster did not accept the message within {timeout} s")

    def receive(self, timeout: float | None = 30) -> bytes:
        """Returns the service's next message. Raises TimeoutError if none arrives in time."""
        event = self._await(lambda: self._events.popleft() if self._events else None, timeout)
        if event is None:
            raise TimeoutError(f"no message arrived within {timeout} s")
        if event.kind == lib.TERN_EVENT_REJECTED:
            raise RejectedError(decode(event.response.data))
        return event.response.data

    def _deliver(self, event: Event) -> None:
        if event.kind != lib.TERN_EVENT_NEW_LEADER:
            self._events.append(event)
