"""The base class of a replicated service, and its view of the cluster."""

import abc
import dataclasses
import enum
from collections.abc import Iterable, Mapping, Sequence
from typing import ClassVar

from ._abi import CData, Data, check, copy_bytes, running, to_bytes, to_integer, to_nanos, view_of
from ._native import ffi, lib
from ._schemas import to_json
from .errors import StateError
from .events import EventOptions
from .store import Store

_NO_SESSION: int = lib.TERN_NO_SESSION
_answer = lib.tern_answer
_STORE = Store()


class Role(enum.Enum):
    FOLLOWER = lib.TERN_FOLLOWER
    CANDIDATE = lib.TERN_CANDIDATE
    LEADER = lib.TERN_LEADER


class CloseReason(enum.Enum):
    CLIENT = lib.TERN_CLOSED_BY_CLIENT
    SERVICE = lib.TERN_CLOSED_BY_SERVICE
    TIMEOUT = lib.TERN_CLOSED_BY_TIMEOUT


@dataclasses.dataclass(frozen=True, kw_only=True)
class ExactlyOnceLimits:
    """Bounds the table of exactly-once clients. The limits must be the same on every member."""

    client_timeout: float = 600  # seconds of cluster time until a silent client is evicted
    max_clients: int = 65_536
    max_bytes_per_client: int = 8 << 20  # of replies that the client has not acknowledged
    max_bytes: int = 256 << 20
    key_timeout: float = 600  # seconds of cluster time for which an unused idempotency key is kept
    max_key_bytes: int = 256 << 20


class Cluster:
    """The cluster during one callback. Get it from `self.cluster` each time, and do not keep it.

    Requests take effect when the callback returns. In `save`, `load`, `on_query` and
    `on_role_change` they raise StateError.
    """

    def __init__(self, context: int) -> None:
        self._context = context

    @property
    def time_ns(self) -> int:
        """The cluster time since 1970. It is the only clock that a service may read."""
        return int(self._info().time_ns)

    @property
    def log_position(self) -> int:
        return int(self._info().log_position)

    @property
    def service_version(self) -> int:
        """The version in force, or in `load` the version under which the snapshot was written."""
        return int(self._info().service_version)

    @property
    def member_id(self) -> int:
        """This member's id, or -1 before it has joined the log. The state must not depend on it."""
        return int(self._info().member_id)

    @property
    def role(self) -> Role:
        """This member's role. The state must not depend on it."""
        return Role(self._info().role)

    @property
    def events_full(self) -> bool:
        """Whether the consumers of events are so far behind that calls are refused."""
        is_full = ffi.new("int32_t*")
        check(lib.tern_events_full(self._current(), is_full))
        return bool(is_full[0])

    @property
    def caller(self) -> str:
        """The principal for whom the running handler works. It is empty without security."""
        view = ffi.new("tern_bytes*")
        check(lib.tern_get_caller(self._current(), view))
        return copy_bytes(view).decode(errors="surrogateescape")

    def schedule(
        self, seconds: float, name: str, arguments: Mapping[str, object] | None = None
    ) -> int:
        """Runs a named command once, after this delay and for the same caller. Returns its id.

        Only the handler of a command may call this and cancel().
        """
        texts = to_bytes(name, "name"), to_json(dict(arguments or {}))
        delay_ns, result = to_nanos(max(seconds, 0), "seconds"), ffi.new("int64_t*")
        check(lib.tern_schedule_command(self._current(), delay_ns, *map(view_of, texts), result))
        return int(result[0])

    def cancel(self, command: int) -> bool:
        """Returns False if that command has already run, or was cancelled before."""
        return check(lib.tern_cancel_command(self._current(), to_integer(command, "command")))

    def sessions(self) -> list[int]:
        """Returns the ids of the open sessions in ascending order."""
        ids, count = ffi.new("const int64_t**"), ffi.new("size_t*")
        check(lib.tern_get_sessions(self._current(), ids, count))
        return [ids[0][index] for index in range(count[0])]

    def principal(self, session: int) -> bytes | None:
        """Returns who the session authenticated as, or None if it is not open.

        For a gateway's session, that is the caller behind the gateway.
        """
        view = ffi.new("tern_bytes*")
        found = check(lib.tern_get_principal(self._current(), to_integer(session, "session"), view))
        return copy_bytes(view) if found else None

    def schedule_timer(self, timer: int, deadline_ns: int) -> None:
        """Calls `on_timer` once, at or after this cluster time. An existing timer is moved."""
        timer, deadline_ns = to_integer(timer, "timer"), to_integer(deadline_ns, "deadline_ns")
        check(lib.tern_schedule_timer(self._current(), timer, deadline_ns))

    def cancel_timer(self, timer: int) -> None:
        check(lib.tern_cancel_timer(self._current(), to_integer(timer, "timer")))

    def offer(self, message: Data) -> None:
        """Appends a message to the log. `on_message` receives it with None as its sender."""
        message = to_bytes(message, "message")
        check(lib.tern_offer(self._current(), message, len(message)))

    def close_session(self, session: int) -> None:
        check(lib.tern_close_session(self._current(), to_integer(session, "session")))

    def set_metric(self, name: str, value: int) -> None:
        """Exports a number as a metric. It is not part of the state, so set it in `load` too."""
        text = to_bytes(name, "name")
        check(lib.tern_set_metric(self._current(), text, len(text), to_integer(value, "value")))

    def _info(self) -> CData:
        info = ffi.new("tern_cluster_info*")
        check(lib.tern_get_cluster_info(self._current(), info))
        return info

    def _current(self) -> int:
        if self._context != running.context:
            raise StateError(
                "this Cluster was used outside the callback that it came from; "
                "read self.cluster again in each callback"
            )
        return self._context


class StateMachine(abc.ABC):
    """A replicated service. Its state must follow from the log alone.

    The callbacks of one instance never overlap. An exception from any of them ends the member, and
    a restart applies the same entry again. Answer invalid input with an error instead of raising.
    """

    exactly_once: ClassVar[bool | ExactlyOnceLimits] = False
    """Asks for the calls of Client and AsyncClient, or gives their limits.

    A member with --data and one service accepts them anyway. Do not remove it from a service that
    has run with it. PlainClient works either way.
    """

    answers_queries: ClassVar[bool] = False
    """Whether clients may call `on_query`."""

    event_options: ClassVar[EventOptions | Sequence[EventOptions]] = ()
    """They allow emit(), and imply `exactly_once`. List several if versions differ in them."""

    schema: ClassVar[Sequence[str]] = ()
    """An SQL script for each service version from 0 on, which allows `store`.

    It implies `exactly_once`. An exception then undoes its entry's rows, events and requests, and
    fails only that entry, whatever `stops_on_exception` says.
    """

    reads_only_store: ClassVar[bool] = False
    """Whether a StoredStateMachine keeps no cache in memory, so every member can answer queries.

    Otherwise only the leader does, because the other members run no callback.
    """

    canonical_snapshots: ClassVar[bool] = False
    """Whether equal states always give byte-identical snapshots.

    A member whose snapshot differs from a quorum's then restarts from theirs.
    save() must then not change the state, because the leader skips large snapshots.
    """

    replies_depend_on_member: ClassVar[bool] = False
    """Whether replies, timers or offered messages may differ between members.

    Only the status of each call and the events are confirmed then.
    """

    raises_before_changes: ClassVar[bool] = False
    """Whether no command raises an exception after it has changed the state.

    A failed command then needs no restart to be undone.
    """

    stops_on_exception: ClassVar[bool] = True
    """Whether an exception that is not undone, such as one from a plain message, stops the member.

    Otherwise only that entry fails, and what it has changed stays changed. MemoryError, and an
    OSError whose errno reports an I/O error or a lack of memory, descriptors or disk space, always
    stop the member, because other members may not get them.
    """

    versions: ClassVar[range] = range(1)
    """The versions of its behaviour that the service implements, within 0 to 255."""

    def on_message(self, sender: int | None, message: bytes, /) -> None:
        """Applies a message. `sender` is a session id, or None if a service offered the message.

        It gets no named requests, and a service with handlers may omit it.
        """
        raise NotImplementedError("the service has no on_message()")

    @abc.abstractmethod
    def save(self) -> Iterable[Data]:
        """Yields the whole state as records. Equal states must give equal bytes."""

    @abc.abstractmethod
    def load(self, record: bytes, /) -> None:
        """Takes back one record, in the order of `save`, before the first message."""

    def on_query(self, caller: bytes, request: bytes, /) -> Data:
        """Returns the reply to a query. It runs on one member, so it must change nothing.

        `caller` is the client's principal. An exception fails only this query.
        """
        raise NotImplementedError("the service sets answers_queries, but has no on_query()")

    def on_timer(self, timer: int, /) -> None:
        """Is called when a timer fires."""

    def on_session_open(self, session: int, /) -> None:
        """Is called when a client's session opens."""

    def on_session_close(self, session: int, reason: CloseReason, /) -> None:
        """Is called when a client's session closes."""

    def on_new_term(self, term: int, leader: int, /) -> None:
        """Is called when a leadership term begins. This is the first entry of a new cluster."""

    def on_version_change(self, previous: int, /) -> None:
        """Is called when the service version has been raised. Convert the state here."""

    def on_role_change(self, role: Role, /) -> None:
        """Is called when this member's role changes. It must not change the state."""

    @property
    def cluster(self) -> Cluster:
        """Time, timers, sessions and versions, for the current callback."""
        if not running.context:
            raise _outside_callback("self.cluster")
        return Cluster(running.context)

    @property
    def store(self) -> Store:
        """The service's SQL database. It needs a `schema`."""
        return _STORE

    def emit(self, event: Data | dict[str, object]) -> None:
        """Appends an event of up to 64 KiB, or a dict as JSON. It needs `event_options`."""
        if not running.context:
            raise _outside_callback("emit()")
        event = to_json(event) if isinstance(event, dict) else to_bytes(event, "event")
        check(lib.tern_emit(running.context, event, len(event)))

    def answer(self, session: int | None, message: Data) -> None:
        """Sends a message to a client, unless `session` is None or closed.

        Call it on every member; only the leader sends.
        """
        # This runs for every command, so the usual case makes no other Python call.
        context = running.context
        if not context:
            raise _outside_callback("answer()")
        if type(message) is not bytes:
            message = to_bytes(message, "message")
        if type(session) is not int:
            session = _NO_SESSION if session is None else to_integer(session, "session")
        if status := _answer(context, session, message, len(message)):
            check(status)


class StoredStateMachine(StateMachine):
    """A service whose whole state is in its store, so it needs a `schema`, but no save or load.

    Only the leader runs its callbacks, so they need not be deterministic.
    """

    canonical_snapshots = True

    def save(self) -> Iterable[Data]:
        if not self.schema:
            raise TypeError(f"{type(self).__name__} is a StoredStateMachine, but has no schema")
        return ()

    def load(self, record: bytes, /) -> None:
        raise TypeError("the snapshot has state outside the store, so the service needs a load()")


def _outside_callback(name: str) -> StateError:
    return StateError(f"{name} works only inside a callback of the service, on its thread")
