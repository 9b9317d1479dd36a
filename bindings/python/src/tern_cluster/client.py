"""The blocking clients."""

import threading
from collections.abc import Iterator, Mapping
from typing import Self

from ._abi import Data, decode, to_bytes, to_positive_nanos, wait_slices
from ._connection import Connection, Event, Inbox
from ._native import lib
from .errors import ClosedError, Error, OutcomeUnknownError, RejectedError


class _BlockingClient:
    def __init__(self, connection: Connection) -> None:
        self._connection = connection
        self._lock = threading.RLock()  # reentrant, so that a signal handler can call close()
        self._closing = False

    def close(self) -> None:
        """Closes the session. It interrupts other threads that are waiting in this client."""
        self._closing = True
        with self._lock:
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


class Client(_BlockingClient):
    """A client whose commands are applied exactly once, through failovers and lost sessions.

    The service must opt in to this. `endpoints` lists the members, as "alpha:9000,beta:9000".
    `timeout` limits each call, in seconds. The client connects at its first call. It starts a media
    driver of its own, unless `settings` has "aeron.dir".

    Threads may share a client, but it serves one method call at a time.
    """

    def __init__(
        self,
        endpoints: str,
        *,
        timeout: float = 30,
        settings: Mapping[str, str] | None = None,
        credentials: Data = b"",
    ) -> None:
        timeout_ns = to_positive_nanos(timeout, "timeout")
        super().__init__(Connection(endpoints, settings, credentials, timeout_ns))
        self._inbox = Inbox()

    def call(self, command: Data) -> bytes:
        """Returns the reply, which is empty if the service gave none, or raises a CallError.

        After a KeyboardInterrupt the command may still be applied, once.
        """
        command = to_bytes(command, "command")
        with self._lock:
            # The library ends each call at its timeout, which bounds both loops.
            slices = self._slices(None)
            while (call := self._connection.begin_call(command, next(slices))) is None:
                pass
            try:
                while (result := self._poll(next(slices))) is None or result.id != call:
                    pass
            except Error as error:
                raise OutcomeUnknownError(f"the call was abandoned: {error}") from error
        if failure := result.call_error():
            raise failure
        return result.data

    def receive(self, timeout: float | None = None) -> bytes:
        """Returns the next message that is not a reply, such as an answer from a timer.

        Such messages arrive at most once. Raises TimeoutError if none arrives in time.
        """
        with self._lock:
            for slice_ns in self._slices(timeout):
                if not self._inbox:
                    self._poll(slice_ns)
                if self._inbox:
                    return self._inbox.take()
        raise TimeoutError(f"no message arrived within {timeout} s")

    def _poll(self, timeout_ns: int) -> Event | None:
        """Returns only results. One may belong to an earlier call that was interrupted."""
        event = self._connection.poll(timeout_ns)
        if event is not None and event.kind == lib.TERN_EVENT_MESSAGE:
            self._inbox.put(event.data)
            return None
        return event


class PlainClient(_BlockingClient):
    """A client for any service, including one in Java. A failover can lose a message or its reply.

    The constructor waits for a session. Use the client at least every few seconds, or the session
    times out. The arguments and the rules for threads are those of Client.
    """

    def __init__(
        self, endpoints: str, *, settings: Mapping[str, str] | None = None, credentials: Data = b""
    ) -> None:
        super().__init__(Connection(endpoints, settings, credentials, None))
        try:
            # The library gives up after aeron.cluster.message.timeout.
            any(map(self._connection.connect, self._slices(None)))
        except BaseException:
            self.close()
            raise

    def send(self, message: Data, timeout: float | None = 30) -> None:
        """Queues a message for the leader. After a TimeoutError it has not been sent."""
        message = to_bytes(message, "message")
        with self._lock:
            if not any(self._connection.send(message, ns) for ns in self._slices(timeout)):
                raise TimeoutError(f"the cluster did not accept the message within {timeout} s")

    def receive(self, timeout: float | None = 30) -> bytes:
        """Returns the service's next message. Raises TimeoutError if none arrives in time."""
        with self._lock:
            for slice_ns in self._slices(timeout):
                while event := self._connection.poll(slice_ns):
                    if event.kind == lib.TERN_EVENT_MESSAGE:
                        return event.data
                    if event.kind == lib.TERN_EVENT_REJECTED:
                        raise RejectedError(decode(event.data))
        raise TimeoutError(f"no message arrived within {timeout} s")
