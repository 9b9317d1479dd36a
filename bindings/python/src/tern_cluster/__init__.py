"""Replicated services on Tern, their clients and a test kit. docs/python.md is the guide."""

from ._abi import Data, library_version
from .async_client import AsyncClient
from .client import Client, PlainClient
from .errors import (
    CallError,
    CallFailedError,
    ClosedError,
    ConfigurationError,
    ConnectTimeoutError,
    DisconnectedError,
    DivergenceError,
    Error,
    NotAppliedError,
    OutcomeUnknownError,
    QueryError,
    QueryFailedError,
    Refusal,
    RefusedError,
    RejectedError,
    ReplyLostError,
    SqlError,
    StateError,
)
from .events import Cursor, EventOptions, EventStatus, QueryReply, ServiceEvent
from .handlers import Problem, command, named, query
from .harness import Harness, Snapshot
from .history import AnsweredQuery, ClientEvent, EntryKind, LogEntry, Output, OutputKind, Run
from .member import Member, run_service
from .service import CloseReason, Cluster, ExactlyOnceLimits, Role, StateMachine, StoredStateMachine
from .simulation import CommandRequest, Culprit, SimulationError, simulate
from .store import Rows, SqlValue, Store

__version__ = library_version()

__all__ = [
    "AnsweredQuery",
    "AsyncClient",
    "CallError",
    "CallFailedError",
    "Client",
    "ClientEvent",
    "CloseReason",
    "ClosedError",
    "Cluster",
    "CommandRequest",
    "ConfigurationError",
    "ConnectTimeoutError",
    "Culprit",
    "Cursor",
    "Data",
    "DisconnectedError",
    "DivergenceError",
    "EntryKind",
    "Error",
    "EventOptions",
    "EventStatus",
    "ExactlyOnceLimits",
    "Harness",
    "LogEntry",
    "Member",
    "NotAppliedError",
    "OutcomeUnknownError",
    "Output",
    "OutputKind",
    "PlainClient",
    "Problem",
    "QueryError",
    "QueryFailedError",
    "QueryReply",
    "Refusal",
    "RefusedError",
    "RejectedError",
    "ReplyLostError",
    "Role",
    "Rows",
    "Run",
    "ServiceEvent",
    "SimulationError",
    "Snapshot",
    "SqlError",
    "SqlValue",
    "StateError",
    "StateMachine",
    "Store",
    "StoredStateMachine",
    "command",
    "named",
    "query",
    "run_service",
    "simulate",
]
