"""The client handle that Client, PlainClient and AsyncClient share."""

import collections
from collections.abc import Mapping
from typing import NamedTuple

from ._abi import CData, Data, Handle, check, copy_bytes, to_bytes, to_c_string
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
    """`call_timeout_ns` is None for a plain client. One thread at a time may take events."""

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
        self._taken = ffi.new("tern_completions**")
        self._reconnects = ffi.new("uint64_t*")

    def connect(self, timeout_ns: int) -> bool:
        return check(lib.tern_client_connect(self._handle.value, timeout_ns))

    def send(self, message: bytes, timeout_ns: int) -> bool:
        return check(lib.tern_client_send(self._handle.value, message, len(message), timeout_ns))

    def begin_call(self, request: Request | bytes, timeout_ns: int) -> int | None:
        """Returns the call's id, or None if too many calls are unfinished."""
        handle, call = self._handle.value, ffi.new("uint64_t*")
        if isinstance(request, Request):
            status = lib.tern_client_begin_request(handle, request.raw, timeout_ns, call)
        else:
            status = lib.tern_client_begin_call(handle, request, len(request), timeout_ns, call)
        return call[0] if check(status) else None

    def take(self, timeout_ns: int) -> list[Event]:
        """Sends what has been begun, and returns the events that have arrived."""
        if not check(lib.tern_client_take(self._handle.value, timeout_ns, self._taken)):
            return []
        taken = self._taken[0]
        try:
            return [_copy_event(item) for item in taken.items[0 : taken.count]]
        finally:
            lib.tern_completions_free(taken)

    def descriptor(self) -> int:
        """It is readable whenever take() should run."""
        descriptor = ffi.new("int*")
        check(lib.tern_client_descriptor(self._handle.value, descriptor))
        return int(descriptor[0])

    def has_reconnected(self) -> bool:
        """Whether it has got a new session or a new leader since the last time that it said so."""
        before: int = self._reconnects[0]
        check(lib.tern_client_reconnects(self._handle.value, self._reconnects))
        return bool(self._reconnects[0] != before)

    def close(self) -> None:
        self._handle.close()


def _copy_event(item: CData) -> Event:
    kind, response = item.kind, item.response
    is_query = kind == lib.TERN_EVENT_QUERY_RESULT
    if not is_query and response.status == lib.TERN_CALL_OK:
        return Event(kind, item.id, Response(copy_bytes(response.bytes)))
    return Event(kind, item.id, copy_response(response, is_query))


def _format_settings(settings: Mapping[str, str]) -> str:
    if not isinstance(settings, Mapping):
        raise TypeError(f"settings must be a dict, not {type(settings).__name__}")
    lines = [f"{name}={value}" for name, value in settings.items()]
    if any("\n" in line or "\r" in line for line in lines):
        raise ValueError("a setting must not contain a line break")
    return "\n".join(lines)
