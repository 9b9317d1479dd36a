"""The client handle that Client, PlainClient and AsyncClient share."""

import collections
from collections.abc import Mapping
from typing import NamedTuple

from ._abi import Data, Handle, check, copy_bytes, to_bytes, to_c_string
from ._native import ffi, lib
from ._requests import Request, Response, copy_response

# Beyond this, an exactly-once client drops its oldest unread plain messages.
MAX_UNREAD_BYTES = 64 << 20
_BYTES_PER_MESSAGE = 64  # an estimate of Python's overhead, so that empty messages count too


class Event(NamedTuple):
    kind: int
    id: int
    response: Response


class Inbox:
    """Holds the plain messages that arrive while an exactly-once client waits for replies."""

    def __init__(self) -> None:
        self._messages = collections.deque[bytes]()
        self._size = 0

    def __len__(self) -> int:
        return len(self._messages)

    def put(self, message: bytes) -> None:
        self._messages.append(message)
        self._size += len(message) + _BYTES_PER_MESSAGE
        while self._size > MAX_UNREAD_BYTES:
            self.take()

    def take(self) -> bytes:
        message = self._messages.popleft()
        self._size -= len(message) + _BYTES_PER_MESSAGE
        return message


class Connection:
    """`call_timeout_ns` is None for a plain client. Each method serves one thread at a time."""

    def __init__(
        self,
        endpoints: str,
        settings: Mapping[str, str] | None,
        credentials: Data,
        call_timeout_ns: int | None,
    ) -> None:
        if not isinstance(endpoints, str):
            raise TypeError(
                'endpoints must be a str, such as "alpha:9000,beta:9000,gamma:9000", '
                f"not {type(endpoints).__name__}"
            )
        # The structure does not own what it points to, so these variables keep it alive.
        c_endpoints = to_c_string(endpoints.encode(), "endpoints")
        c_settings = to_c_string(_format_settings(settings or {}).encode(), "settings")
        c_credentials = ffi.from_buffer(to_bytes(credentials, "credentials"))
        options = ffi.new("tern_client_options*", {"size": ffi.sizeof("tern_client_options")})
        options.endpoints, options.settings = c_endpoints, c_settings
        options.credentials = (c_credentials, len(c_credentials))
        if call_timeout_ns is not None:
            options.exactly_once, options.call_timeout_ns = True, call_timeout_ns
        handle = ffi.new("tern_client*")
        check(lib.tern_client_open(options, handle))
        self._handle = Handle(handle[0], "client")
        self._event = ffi.new("tern_event*")
        self._response = ffi.new("tern_response*")
        self._call = ffi.new("uint64_t*")
        self._reconnects = ffi.new("uint64_t*")

    def connect(self, timeout_ns: int) -> bool:
        return check(lib.tern_client_connect(self._handle.value, timeout_ns))

    def send(self, message: bytes, timeout_ns: int) -> bool:
        return check(lib.tern_client_send(self._handle.value, message, len(message), timeout_ns))

    def begin_call(self, request: Request | bytes, timeout_ns: int) -> int | None:
        """Returns the call's id, or None if too many calls are unfinished."""
        handle = self._handle.value
        if isinstance(request, Request):
            status = lib.tern_client_begin_request(handle, request.raw, timeout_ns, self._call)
        else:
            status = lib.tern_client_begin_call(
                handle, request, len(request), timeout_ns, self._call
            )
        return self._call[0] if check(status) else None

    def poll(self, timeout_ns: int) -> Event | None:
        event = self._event
        if not check(lib.tern_client_poll(self._handle.value, timeout_ns, event)):
            return None
        is_query = event.kind == lib.TERN_EVENT_QUERY_RESULT
        if not is_query and event.status == lib.TERN_CALL_OK:
            return Event(event.kind, event.id, Response(copy_bytes(event.bytes)))
        check(lib.tern_client_last_response(self._handle.value, self._response))
        return Event(event.kind, event.id, copy_response(self._response, is_query))

    def has_reconnected(self) -> bool:
        """Whether it has got a new session or a new leader since the last time that it said so."""
        before: int = self._reconnects[0]
        check(lib.tern_client_reconnects(self._handle.value, self._reconnects))
        return bool(self._reconnects[0] != before)

    def close(self) -> None:
        self._handle.close()


def _format_settings(settings: Mapping[str, str]) -> str:
    if not isinstance(settings, Mapping):
        raise TypeError(f"settings must be a dict, not {type(settings).__name__}")
    lines = [f"{name}={value}" for name, value in settings.items()]
    if any("\n" in line or "\r" in line for line in lines):
        raise ValueError("a setting must not contain a line break")
    return "\n".join(lines)
