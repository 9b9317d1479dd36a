"""The package's exceptions. A wrong argument raises TypeError or ValueError instead."""

import enum
import json
from typing import TYPE_CHECKING, Any

from ._native import lib

if TYPE_CHECKING:
    from .events import Cursor


class Refusal(enum.Enum):
    """Why a call or a query was refused. Most of these are error codes of the HTTP API."""

    UNSUPPORTED = lib.TERN_REFUSAL_UNSUPPORTED
    INVALID = lib.TERN_REFUSAL_INVALID
    FORBIDDEN = lib.TERN_REFUSAL_FORBIDDEN
    KEY_REUSED = lib.TERN_REFUSAL_KEY_REUSED
    STALE_SEQUENCE = lib.TERN_REFUSAL_STALE_SEQUENCE
    KEYS_FULL = lib.TERN_REFUSAL_KEYS_FULL
    EVENTS_FULL = lib.TERN_REFUSAL_EVENTS_FULL
    UNKNOWN_CONSUMER = lib.TERN_REFUSAL_UNKNOWN_CONSUMER
    TOO_MANY_CONSUMERS = lib.TERN_REFUSAL_TOO_MANY_CONSUMERS
    TRIMMED = lib.TERN_REFUSAL_TRIMMED
    OTHER_HISTORY = lib.TERN_REFUSAL_OTHER_HISTORY
    TOO_OLD = lib.TERN_REFUSAL_TOO_OLD
    ALREADY_ACKNOWLEDGED = lib.TERN_REFUSAL_ALREADY_ACKNOWLEDGED
    BY_SERVICE = lib.TERN_REFUSAL_BY_SERVICE
    BY_SERVICE_REPLY_LOST = lib.TERN_REFUSAL_BY_SERVICE_REPLY_LOST


class Error(Exception):
    """The base class of Tern's errors."""


class ConfigurationError(Error):
    """A setting, flag or option cannot be used."""


class SqlError(Error):
    """A statement has failed, as it does on every member. `code` is SQLite's extended result code."""

    def __init__(self, message: str, code: int = 0) -> None:
        super().__init__(message)
        self.code = code

    @property
    def is_constraint(self) -> bool:
        """Whether it has violated a CHECK, UNIQUE, NOT NULL or foreign key constraint."""
        sqlite_constraint = 19
        return self.code & 0xFF == sqlite_constraint


class ClosedError(Error):
    """The object is closed, or it belongs to the process that this one was forked from."""


class StateError(Error):
    """The operation is not allowed at this point, such as answering outside a callback."""


class ConnectTimeoutError(Error, TimeoutError):
    """No member accepted the client in time."""


class DisconnectedError(Error, ConnectionError):
    """The session of a plain client has ended. Open a new client."""


class RejectedError(Error):
    """The cluster refused a message from a plain client. The session is still open."""


class CallError(Error):
    """A call ended without a reply. The subclass says whether the command was applied."""

    refusal: Refusal | None = None


class NotAppliedError(CallError):
    """The command was not applied, so it is safe to repeat."""


class OutcomeUnknownError(CallError):
    """The command was applied once or not at all."""


class ReplyLostError(CallError):
    """The command was applied once, but its reply is not available."""


class CallFailedError(CallError):
    """The command was applied once, and a service written in C++ threw an exception."""


class QueryError(Error):
    """A query or a read of events was refused, failed or timed out. It has changed nothing."""

    refusal: Refusal | None = None
    oldest: "Cursor | None" = None  # after Refusal.TRIMMED, the oldest cursor that works


class QueryFailedError(QueryError):
    """The service raised an exception in this query."""


class RefusedError(NotAppliedError, QueryError):
    """A service raises it in on_message() or on_query() to refuse, and its caller then gets it.

    It undoes the command's rows and effects, but not changes to the service's attributes.
    """

    refusal = Refusal.BY_SERVICE

    def __init__(self, reply: str | bytes | bytearray | memoryview) -> None:
        self.reply = reply.encode() if isinstance(reply, str) else bytes(memoryview(reply))
        super().__init__(self.reply)

    @property
    def problem(self) -> dict[str, Any] | None:
        """A handler's refusal, with http_status, error, message and detail."""
        return json.loads(self.reply) if self.reply.startswith(b'{"http_status":') else None

    def __str__(self) -> str:
        return self.reply.decode(errors="backslashreplace")


class DivergenceError(Error, AssertionError):
    """A harness has found a query that changes the state, or a replay with other outcomes."""
