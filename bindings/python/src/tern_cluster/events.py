"""The durable events of a service."""

import dataclasses
from collections.abc import Sequence
from typing import NamedTuple, Self

from ._abi import check, decode, to_bytes, to_integer
from ._native import ffi, lib


@dataclasses.dataclass(frozen=True, slots=True)
class Cursor:
    """Names an event and all before it. Cursor() is before the first. Store it as str(cursor)."""

    sequence: int = 0
    checksum: int = 0

    def __post_init__(self) -> None:
        to_integer(self.sequence, "sequence", 0, 2**64 - 1)
        to_integer(self.checksum, "checksum", 0, 2**64 - 1)

    @classmethod
    def parse(cls, text: str) -> Self:
        data, cursor = to_bytes(text, "text"), ffi.new("tern_cursor*")
        check(lib.tern_cursor_parse(data, len(data), cursor))
        return cls(cursor.sequence, cursor.checksum)

    def __str__(self) -> str:
        text = ffi.new("char[]", lib.TERN_CURSOR_TEXT_SIZE)
        check(lib.tern_cursor_format([(self.sequence, self.checksum)], text, len(text)))
        return decode(ffi.string(text))


@dataclasses.dataclass(frozen=True, slots=True)
class ServiceEvent:
    cursor: Cursor
    log_position: int
    time_ns: int  # cluster time
    ends_entry: bool  # whether it is the last event of its log entry
    data: bytes


class QueryReply(NamedTuple):
    reply: bytes
    cursor: Cursor | None  # the last event that the reply reflects, if the service has events


@dataclasses.dataclass(frozen=True)
class EventStatus:
    oldest: Cursor  # The events after this one are retained.
    newest: Cursor
    bytes: int  # of the events that some consumer has not acknowledged
    max_bytes: int
    consumers: dict[str, Cursor]  # the last event that each has acknowledged


@dataclasses.dataclass(frozen=True, kw_only=True)
class EventOptions:
    """How a service keeps its events. The options must be the same on every member.

    Beyond `max_bytes`, acknowledged events are dropped. If that frees too little, calls are refused,
    unless `drops_when_full` is set. A cluster that has already run needs a new service version,
    named in `since_version`, to enable events or to change their options.
    """

    max_bytes: int = 64 << 20
    consumers: Sequence[str] = ()  # These exist from the start, so they miss nothing.
    drops_when_full: bool = False
    since_version: int = 0
