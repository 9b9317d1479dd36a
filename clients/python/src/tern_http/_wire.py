"""The formats of docs/protocol/56-http.md. Decoders raise one of MALFORMED."""

import base64
import enum
import json
import re
import struct
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Any, NamedTuple

BATCH_TYPE = "application/vnd.tern.batch"
EVENTS_TYPE = "application/vnd.tern.events"
MAX_BODY = 1 << 20
MAX_QUERY = 64 << 10
MAX_BATCH_ITEMS = 1024
BATCH_REPLY_BYTES = 8 << 20  # A batch aims at half of the limit for its replies.
MALFORMED = (ValueError, KeyError, TypeError, OverflowError, RecursionError, struct.error)

CURSOR = re.compile(r"0|[0-9]{1,20}-[0-9a-f]{16}")
KEY = re.compile(r"[!-~]([ -~]{0,253}[!-~])?")
CONSUMER = re.compile(r"[\w-][\w.-]{0,63}", re.ASCII)
_HANDLER = re.compile(r"[A-Za-z]\w{0,63}", re.ASCII)

ITEM_HEADER = struct.Struct("<I")
_RESULT_HEADER = struct.Struct("<IH")
_EVENT_HEADER = struct.Struct("<QQqqII")


class Status(enum.StrEnum):
    """What became of a request that has no reply."""

    NOT_APPLIED = "not_applied"
    """It was not applied and never will be, so it is safe to repeat."""
    OUTCOME_UNKNOWN = "outcome_unknown"
    """It is applied once or not at all."""
    FAILED = "failed"
    """The service received it and threw an exception."""
    REPLY_LOST = "reply_lost"
    """It was applied, but its reply is not available."""


class Error(Exception):
    """A request has no reply. `code` says why, and `status` says whether it was applied.

    With the code "trimmed", `oldest` is the oldest cursor that works. With the code "refused",
    the service has refused the request, and `reply` is its reply unless that was too long.
    """

    def __init__(
        self,
        code: str,
        status: Status,
        message: str,
        oldest: str | None = None,
        reply: bytes | None = None,
    ) -> None:
        super().__init__(code, status, message, oldest, reply)
        self.reply = reply
        self.code = code
        self.status = status
        self.message = message
        self.oldest = oldest

    @property
    def problem(self) -> dict[str, Any] | None:
        """A handler's refusal, with http_status, error, message and detail."""
        if self.reply is None or not self.reply.startswith(b'{"http_status":'):
            return None
        return dict(json.loads(self.reply))

    def __str__(self) -> str:
        return f"{self.message} ({self.code}, {self.status})"


BATCH_FULL = object()
"""The result of an item whose reply did not fit the response to its batch."""


class Reading(NamedTuple):
    """A query's reply, and the last event that it reflects if the service has events."""

    reply: bytes
    cursor: str | None


@dataclass(frozen=True, slots=True)
class Event:
    """An event. `position` and `time_ns` belong to its log entry, whose last event `ends_entry`."""

    cursor: str
    sequence: int
    position: int
    time_ns: int
    ends_entry: bool
    data: bytes


@dataclass(frozen=True)
class Consumer:
    """A named consumer, which has acknowledged the events up to `cursor` and has `lag` to go."""

    name: str
    cursor: str
    lag: int


@dataclass(frozen=True)
class EventStatus:
    """The service retains the events after `oldest`. `bytes` counts the unacknowledged ones."""

    oldest: str
    newest: str
    bytes: int
    max_bytes: int
    consumers: list[Consumer]


def named(name: str, arguments: Mapping[str, object] | None = None) -> bytes:
    """Returns the bytes that call a handler, such as a worker's result."""
    if not _HANDLER.fullmatch(name):
        message = f"{name!r} is not a name of 1 to 64 letters, digits and underscores"
        raise Error("invalid", Status.NOT_APPLIED, message)
    text = json.dumps(dict(arguments or {}), separators=(",", ":"), ensure_ascii=False)
    return b"\xf7NAME\x9c" + f"{name} {text}".encode()


def encode_batch(items: Iterable[bytes]) -> bytes:
    return b"".join(ITEM_HEADER.pack(len(item)) + item for item in items)


def refused_error(reply: bytes) -> Error:
    message = f"the service has refused the request: {reply[:2048].decode(errors='replace')}"
    return Error("refused", Status.NOT_APPLIED, message, reply=reply)


def decode_error(body: bytes) -> Error:
    it = json.loads(body)
    if "reply_base64" in it:
        return refused_error(base64.b64decode(it["reply_base64"], validate=True))
    return Error(str(it["error"]), Status(it["status"]), str(it["message"]), it.get("oldest"))


def decode_results(body: bytes, count: int) -> list[object]:
    results: list[object] = []
    end = 0
    for _ in range(count):
        length, status = _RESULT_HEADER.unpack_from(body, end)
        end += _RESULT_HEADER.size + length
        item = body[end - length : end]
        if status == 200:
            results.append(item)
        else:
            error = decode_error(item)
            results.append(BATCH_FULL if json.loads(item).get("batch_full") else error)
    if end != len(body):
        raise ValueError("the batch of results has the wrong length")
    return results


def decode_events(body: bytes, after: str | None) -> list[Event]:
    events = []
    previous = None if after is None else int(after.partition("-")[0])
    end = 0
    while end < len(body):
        sequence, checksum, position, time_ns, length, flags = _EVENT_HEADER.unpack_from(body, end)
        end += _EVENT_HEADER.size + length
        if end > len(body) or previous not in (None, sequence - 1):
            raise ValueError("the events are truncated or out of sequence")
        previous = sequence
        cursor, data = f"{sequence}-{checksum:016x}", body[end - length : end]
        events.append(Event(cursor, sequence, position, time_ns, bool(flags & 1), data))
    return events


def decode_event_status(body: bytes) -> EventStatus:
    it = json.loads(body)
    consumers = [Consumer(each["name"], each["cursor"], each["lag"]) for each in it["consumers"]]
    return EventStatus(it["oldest"], it["newest"], it["bytes"], it["max_bytes"], consumers)
