"""The requests and responses that the clients and the harness share."""

import abc
import json
from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple, cast

from . import errors
from ._abi import INT32_MAX, CData, Data, copy_bytes, decode, to_bytes, to_integer
from ._native import ffi, lib
from .events import Cursor, EventStatus, QueryReply, ServiceEvent
from .handlers import named

Arguments = Mapping[str, object] | None

BATCH_BYTES = 256 << 10

_CALL_ERRORS: dict[int, type[errors.CallError]] = {
    lib.TERN_CALL_FAILED: errors.CallFailedError,
    lib.TERN_CALL_REPLY_LOST: errors.ReplyLostError,
    lib.TERN_CALL_NOT_APPLIED: errors.NotAppliedError,
}


class Request:
    """Owns a tern_request and what it points to."""

    def __init__(self, kind: int, cursor: Cursor | None = None, **fields: bytes) -> None:
        self.is_query: bool = kind >= lib.TERN_REQUEST_QUERY
        self.raw = ffi.new("tern_request*", (ffi.sizeof("tern_request"), kind))
        self._fields = fields
        for name, value in fields.items():
            setattr(self.raw, name, (ffi.from_buffer(value), len(value)))
        if isinstance(cursor, Cursor):
            self.raw.cursor = self._cursor = ffi.new(
                "tern_cursor*", (cursor.sequence, cursor.checksum)
            )
        elif cursor is not None:
            raise TypeError(f"expected a Cursor, not {type(cursor).__name__}: use Cursor.parse()")


def command_request(command: Data, key: Data | None, sequence: int, **fields: bytes) -> Request:
    if key is not None:
        fields["key"] = to_bytes(key, "key")
    request = Request(lib.TERN_REQUEST_COMMAND, None, bytes=to_bytes(command, "command"), **fields)
    request.raw.key_sequence = to_integer(sequence, "sequence", low=0)
    return request


def call_request(command: Data, key: Data | None, sequence: int) -> Request | bytes:
    """A command without a key stays bytes, which is faster."""
    if key is None and sequence == 0:
        return to_bytes(command, "command")
    return command_request(command, key, sequence)


def result_request(command: Data, name: str, cursor: Cursor) -> Request:
    fields = {"bytes": to_bytes(command, "command"), "consumer": to_bytes(name, "name")}
    return Request(lib.TERN_REQUEST_COMMAND, cursor, **fields)


def query_request(query: Data, **fields: bytes) -> Request:
    return Request(lib.TERN_REQUEST_QUERY, None, bytes=to_bytes(query, "request"), **fields)


def caller_field(caller: Data | None) -> dict[str, bytes]:
    return {} if caller is None else {"principal": to_bytes(caller, "caller")}


def events_request(after: Cursor | None, max_bytes: int = BATCH_BYTES) -> Request:
    request = Request(lib.TERN_REQUEST_EVENTS, after)
    request.raw.max_bytes = to_integer(max_bytes, "max_bytes", 1, INT32_MAX)
    return request


def consumer_request(kind: int, name: str, cursor: Cursor | None = None) -> Request:
    return Request(kind, cursor, bytes=to_bytes(name, "name"))


def unfinished_error(request: Request | bytes, call_error: errors.CallError) -> errors.Error:
    """A query has no outcome to report, so it gets a QueryError with the same text."""
    is_query = isinstance(request, Request) and request.is_query
    return errors.QueryError(*call_error.args) if is_query else call_error


class Response(NamedTuple):
    data: bytes
    error: errors.Error | None = None
    cursor: Cursor | None = None
    events: Sequence[ServiceEvent] = ()
    event_status: EventStatus | None = None


def copy_response(raw: CData, is_query: bool) -> Response:
    if raw.status != lib.TERN_CALL_OK:
        return Response(b"", _copy_error(raw, is_query))
    return Response(
        copy_bytes(raw.bytes),
        cursor=_copy_cursor(raw.cursor) if raw.has_cursor else None,
        events=[copy_event(raw.events[index]) for index in range(raw.event_count)],
        event_status=_copy_status(raw.event_status) if raw.event_status else None,
    )


def copy_event(raw: CData) -> ServiceEvent:
    cursor, data = _copy_cursor(raw.cursor), copy_bytes(raw.data)
    return ServiceEvent(cursor, raw.log_position, raw.time_ns, bool(raw.ends_entry), data)


def _copy_cursor(raw: CData) -> Cursor:
    return Cursor(raw.sequence, raw.checksum)


def _copy_status(raw: CData) -> EventStatus:
    consumers = (raw.consumers[index] for index in range(raw.consumer_count))
    cursors = {decode(copy_bytes(each.name)): _copy_cursor(each.cursor) for each in consumers}
    return EventStatus(
        _copy_cursor(raw.oldest), _copy_cursor(raw.newest), raw.bytes, raw.max_bytes, cursors
    )


def _copy_error(raw: CData, is_query: bool) -> errors.Error:
    if raw.refusal == lib.TERN_REFUSAL_BY_SERVICE:
        return errors.RefusedError(copy_bytes(raw.bytes))
    text = decode(copy_bytes(raw.bytes))
    error: errors.CallError | errors.QueryError
    if not is_query:
        error = _CALL_ERRORS.get(raw.status, errors.OutcomeUnknownError)(text)
    elif raw.status == lib.TERN_CALL_FAILED:
        error = errors.QueryFailedError(text)
    else:
        error = errors.QueryError(text)
        if raw.refusal == lib.TERN_REFUSAL_TRIMMED:
            error.oldest = _copy_cursor(raw.cursor)
    error.refusal = next((each for each in errors.Refusal if each.value == raw.refusal), None)
    return error


class Reader(abc.ABC):
    """What Client and Harness have in common. Reads raise QueryError, and the others CallError."""

    @abc.abstractmethod
    def _request(self, request: Request) -> Response: ...

    def query(self, request: Data) -> bytes:
        """Returns a reply that reflects everything acknowledged or read before. It logs nothing."""
        return self._request(query_request(request)).data

    def call_handler(
        self,
        name: str,
        arguments: Arguments = None,
        *,
        key: Data | None = None,
        caller: Data | None = None,
    ) -> Any:
        """Applies a named command once, and returns its result. An operator may set `caller`."""
        request = command_request(named(name, arguments), key, 0, **caller_field(caller))
        return json.loads(self._request(request).data)

    def query_handler(
        self, name: str, arguments: Arguments = None, *, caller: Data | None = None
    ) -> Any:
        """Makes a named query, and returns its result."""
        request = query_request(named(name, arguments), **caller_field(caller))
        return json.loads(self._request(request).data)

    def read(self, request: Data) -> QueryReply:
        """Like query(), with the cursor from which events continue the reply without a gap."""
        response = self._request(query_request(request))
        return QueryReply(response.data, response.cursor)

    def read_events(
        self, after: Cursor | None = None, *, max_bytes: int = BATCH_BYTES
    ) -> list[ServiceEvent]:
        """Returns a batch, by default from the oldest event. A member waits a second for one."""
        response = self._request(events_request(after, max_bytes))
        return list(response.events)

    def event_status(self) -> EventStatus:
        response = self._request(Request(lib.TERN_REQUEST_EVENT_STATUS))
        return cast(EventStatus, response.event_status)

    def add_consumer(self, name: str) -> None:
        """The service keeps events until every consumer has acknowledged them."""
        self._request(consumer_request(lib.TERN_REQUEST_ADD_CONSUMER, name))

    def remove_consumer(self, name: str) -> None:
        self._request(consumer_request(lib.TERN_REQUEST_REMOVE_CONSUMER, name))

    def acknowledge(self, name: str, cursor: Cursor) -> None:
        """Records that the consumer no longer needs the events up to the cursor."""
        self._request(consumer_request(lib.TERN_REQUEST_ACKNOWLEDGE, name, cursor))

    def call_and_acknowledge(self, command: Data, name: str, cursor: Cursor) -> bytes:
        """Applies a command and acknowledges the cursor, both or neither, even if events are full.

        A repetition is refused with ALREADY_ACKNOWLEDGED, so each event's result arrives once.
        """
        return self._request(result_request(command, name, cursor)).data
