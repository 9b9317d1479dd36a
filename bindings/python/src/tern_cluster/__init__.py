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
    Error,
    NotAppliedError,
    OutcomeUnknownError,
    RejectedError,
    ReplyLostError,
    StateError,
)
from .harness import Harness, Snapshot
from .history import ClientEvent, EntryKind, LogEntry, Output, OutputKind, Run
from .member import Member, run_service
from .service import CloseReason, Cluster, ExactlyOnceLimits, Role, StateMachine
from .simulation import CommandRequest, Culprit, SimulationError, simulate

__version__ = library_version()

__all__ = [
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
    "Data",
    "DisconnectedError",
    "EntryKind",
    "Error",
    "ExactlyOnceLimits",
    "Harness",
    "LogEntry",
    "Member",
    "NotAppliedError",
    "OutcomeUnknownError",
    "Output",
    "OutputKind",
    "PlainClient",
    "RejectedError",
    "ReplyLostError",
    "Role",
    "Run",
    "SimulationError",
    "Snapshot",
    "StateError",
    "StateMachine",
    "run_service",
    "simulate",
]
