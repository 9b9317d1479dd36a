"""Drives one service from a unit test, with no cluster, threads or files."""

from collections.abc import Callable
from typing import Generic, Self, TypeVar, cast

from ._abi import INT32_MAX, Data, Handle, check, copy_bytes, decode, to_bytes, to_integer, to_nanos
from ._callbacks import Service, machine_at
from ._failures import collecting
from ._native import ffi, lib
from ._requests import Reader, Request, Response, command_request, copy_response, query_request
from .errors import DivergenceError
from .service import CloseReason, StateMachine

S = TypeVar("S", bound=StateMachine)

_NANOS_PER_MILLI = 1_000_000


class Snapshot:
    """A state that a harness can return to, with its sessions, timers and cluster time."""

    def __init__(self, handle: Handle) -> None:
        self._handle = handle

    @property
    def records(self) -> list[bytes]:
        """What `save` wrote, after the tables of keys and events if the service has those."""
        records: list[bytes] = []
        view = ffi.new("tern_bytes*")
        while check(lib.tern_snapshot_record(self._handle.value, len(records), view)):
            records.append(copy_bytes(view))
        return records


class Harness(Reader, Generic[S]):
    """Starts the service as the leader of a new cluster, by default at its newest version.

    Cluster time starts at 2024-01-01 00:00 UTC. Before a method returns, the harness delivers the
    messages that the service offered, and fires the timers that are due. An exception from the
    service reaches the caller. After that, only restart() with an earlier snapshot revives it.
    """

    def __init__(self, service: Callable[[], S], *, version: int | None = None) -> None:
        first = lib.TERN_NEWEST_VERSION if version is None else _to_version(version)
        adapter = Service(service)
        handle = ffi.new("tern_harness*")
        _call(lib.tern_harness_open, adapter.table, first, handle)
        self._handle = Handle(handle[0], "harness", adapter)

    @property
    def service(self) -> S:
        """The current instance. A restart replaces it."""
        instance = ffi.new("void**")
        self._call(lib.tern_harness_instance, instance)
        return cast(S, machine_at(instance[0]))

    @property
    def time_ns(self) -> int:
        time = ffi.new("int64_t*")
        self._call(lib.tern_harness_time, time)
        return int(time[0])

    def connect(self, principal: Data = b"") -> int:
        """Opens a session and returns its id."""
        principal = to_bytes(principal, "principal")
        session = ffi.new("int64_t*")
        self._call(lib.tern_harness_connect, principal, len(principal), session)
        return int(session[0])

    def disconnect(self, session: int, reason: CloseReason = CloseReason.CLIENT) -> None:
        session = to_integer(session, "session")
        self._call(lib.tern_harness_disconnect, session, CloseReason(reason).value)

    def is_connected(self, session: int) -> bool:
        result = ffi.new("int32_t*")
        self._call(lib.tern_harness_is_connected, to_integer(session, "session"), result)
        return bool(result[0])

    def send(self, session: int, message: Data) -> list[bytes]:
        """Delivers the message, and returns the session's unread replies."""
        message = to_bytes(message, "message")
        self._call(lib.tern_harness_send, to_integer(session, "session"), message, len(message))
        return self.take_replies(session)

    def call(
        self, command: Data, *, key: Data | None = None, sequence: int = 0, caller: Data = b""
    ) -> bytes:
        """Works like Client.call, in a session of its own. `caller` is the principal."""
        return self._request(
            command_request(command, key, sequence, principal=to_bytes(caller, "caller"))
        ).data

    def query(self, request: Data, *, caller: Data = b"") -> bytes:
        """Works like Client.query, but raises DivergenceError if it changes the saved state."""
        return self._request(query_request(request, principal=to_bytes(caller, "caller"))).data

    def verify_events(self) -> None:
        """Replays the entries since the last restart. Raises DivergenceError for other events."""
        _verify(lib.tern_harness_verify_events, self._handle.value)

    def verify_outcomes(self, other: Callable[[], StateMachine]) -> None:
        """Replays the entries since the last restart on this service and on another build of it.

        Raises DivergenceError for the first entry whose outcome differs.
        """
        with Harness(other) as changed:
            _verify(lib.tern_harness_verify_outcomes, self._handle.value, changed._handle.value)

    def take_replies(self, session: int) -> list[bytes]:
        """Returns the session's unread replies, such as those that a timer caused."""
        replies = []
        view = ffi.new("tern_bytes*")
        while self._call(lib.tern_harness_take_reply, to_integer(session, "session"), view):
            replies.append(copy_bytes(view))
        return replies

    def advance(self, seconds: float) -> None:
        """Moves cluster time forward, rounded to milliseconds. Timers fire at their deadlines."""
        duration_ns = round(to_nanos(seconds, "the duration") / _NANOS_PER_MILLI) * _NANOS_PER_MILLI
        self._call(lib.tern_harness_advance, duration_ns)

    def raise_version(self, version: int) -> None:
        self._call(lib.tern_harness_raise_version, _to_version(version))

    def take_snapshot(self) -> Snapshot:
        handle = ffi.new("tern_snapshot*")
        self._call(lib.tern_harness_take_snapshot, handle)
        return Snapshot(Handle(handle[0], "snapshot"))

    def restart(self, snapshot: Snapshot | None = None) -> None:
        """Replaces the service with a new instance that loads this snapshot, or one taken now."""
        if not isinstance(snapshot, Snapshot | None):
            raise TypeError(f"snapshot must be a Snapshot, not {type(snapshot).__name__}")
        self._call(lib.tern_harness_restart, 0 if snapshot is None else snapshot._handle.value)

    def close(self) -> None:
        self._handle.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _request(self, request: Request) -> Response:
        raw = ffi.new("tern_response*")
        with collecting(includes_queries=True) as exceptions:
            status = lib.tern_harness_request(
                self._handle.value, lib.TERN_NO_SESSION, request.raw, raw
            )
        _raise_interrupt(exceptions)
        cause = exceptions[0] if exceptions else None
        if raw.status == lib.TERN_CALL_OK:
            _check_divergence(status, cause)
        response = copy_response(raw, request.is_query)
        if response.error is not None:
            raise response.error from cause
        return response

    def _call(self, function: Callable[..., int], *arguments: object) -> bool:
        return _call(function, self._handle.value, *arguments)


def _call(function: Callable[..., int], *arguments: object) -> bool:
    with collecting() as exceptions:
        status = function(*arguments)
    if exceptions:
        raise exceptions[0]
    return check(status)


def _verify(function: Callable[..., int], *handles: int) -> None:
    with collecting() as exceptions:
        status = function(*handles)
    _raise_interrupt(exceptions)
    _check_divergence(status)


def _raise_interrupt(exceptions: list[BaseException]) -> None:
    for exception in exceptions:
        if isinstance(exception, KeyboardInterrupt):
            raise exception


def _check_divergence(status: int, cause: BaseException | None = None) -> None:
    if status == lib.TERN_ERROR_DIVERGED:
        raise DivergenceError(decode(ffi.string(lib.tern_last_error()))) from cause
    if status < 0 and cause is not None:
        raise cause
    check(status)


def _to_version(version: int) -> int:
    return to_integer(version, "version", 0, INT32_MAX)
