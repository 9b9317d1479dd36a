"""The request for each operation, and the checks of its arguments."""

import json
import re
import urllib.parse
from typing import Any

from . import _wire
from ._connections import HttpResponse
from ._dispatcher import Kind, Request
from ._wire import Error, Event, EventStatus, Reading, Status

_LONG_POLL = 1.0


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


def _cursor(text: str) -> str:
    """It may come from a file that a person has edited."""
    return _checked(text.removeprefix("\ufeff").strip().lower(), _wire.CURSOR, "a cursor")


def _reply(response: HttpResponse) -> bytes:
    return response.body


def call(command: bytes | str, key: str | None) -> Request[bytes]:
    request = Request("POST", "/v1/call", _reply, _body(command, _wire.MAX_BODY), writes=True)
    if key is None:
        request.kind = Kind.CALLS
    else:
        rule = "a key of 1 to 255 printable ASCII characters without spaces at its ends"
        request.headers = {"Idempotency-Key": _checked(key, _wire.KEY, rule)}
    return request


def query(text: bytes | str) -> Request[bytes]:
    return Request("POST", "/v1/query", _reply, _body(text, _wire.MAX_QUERY), kind=Kind.QUERIES)


def for_caller(request: Request[bytes], caller: str | None) -> Request[bytes]:
    """A batch has one caller, so the request travels alone."""
    if caller is not None:
        request.headers = {**request.headers, "Tern-Caller": urllib.parse.quote(caller)}
        request.kind = Kind.SINGLE_CALLS if request.kind is Kind.CALLS else Kind.SINGLES
    return request


def handler_result(reply: bytes) -> Any:
    try:
        return json.loads(reply)
    except ValueError:
        raise Error("reply_lost", Status.REPLY_LOST, "the result is not JSON") from None


def read(text: bytes | str) -> Request[Reading]:
    def decode(response: HttpResponse) -> Reading:
        return Reading(response.body, response.headers.get("tern-cursor"))

    return Request("POST", "/v1/query", decode, _body(text, _wire.MAX_QUERY))


def read_events(after: str | None) -> Request[tuple[list[Event], str]]:
    """Its result has the cursor to continue from."""
    start = None if after is None else _cursor(after)

    def decode(response: HttpResponse) -> tuple[list[Event], str]:
        events = _wire.decode_events(response.body, start)
        cursor = events[-1].cursor if events else start or response.headers.get("tern-cursor", "")
        if not _wire.CURSOR.fullmatch(cursor):
            raise ValueError("the response has no cursor")
        return events, cursor

    path = "/v1/events" if start is None else f"/v1/events?after={start}"
    headers = {"Accept": _wire.EVENTS_TYPE}
    return Request("GET", path, decode, headers=headers, long_poll=_LONG_POLL)


def event_status() -> Request[EventStatus]:
    return Request("GET", "/v1/consumers", lambda it: _wire.decode_event_status(it.body))


def change_consumer(method: str, name: str, cursor: str | None = None) -> Request[bytes]:
    body = b"" if cursor is None else _cursor(cursor).encode()
    return Request(method, f"/v1/consumers/{_consumer(name)}", _reply, body, writes=True)


def call_and_acknowledge(command: bytes | str, name: str, cursor: str) -> Request[bytes]:
    path = f"/v1/call?consumer={_consumer(name)}&cursor={_cursor(cursor)}"
    body = _body(command, _wire.MAX_BODY)
    return Request("POST", path, _reply, body, kind=Kind.SINGLE_CALLS, writes=True)
