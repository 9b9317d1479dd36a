"""What happened in one run of a simulated cluster."""

import dataclasses
import enum
from collections.abc import Callable, Iterator
from typing import Generic, TypeVar

from ._abi import CData, check, copy_bytes
from ._callbacks import machine_at
from ._native import ffi, lib
from ._requests import copy_event
from .events import ServiceEvent
from .service import StateMachine

S = TypeVar("S", bound=StateMachine)


class EntryKind(enum.Enum):
    SESSION_OPEN = lib.TERN_ENTRY_SESSION_OPEN
    SESSION_CLOSE = lib.TERN_ENTRY_SESSION_CLOSE
    COMMAND = lib.TERN_ENTRY_COMMAND
    OFFERED_MESSAGE = lib.TERN_ENTRY_OFFERED_MESSAGE
    TIMER = lib.TERN_ENTRY_TIMER
    NEW_TERM = lib.TERN_ENTRY_NEW_TERM


class OutputKind(enum.Enum):
    REPLY = lib.TERN_OUTPUT_REPLY
    OFFER = lib.TERN_OUTPUT_OFFER
    SCHEDULE_TIMER = lib.TERN_OUTPUT_SCHEDULE_TIMER
    CANCEL_TIMER = lib.TERN_OUTPUT_CANCEL_TIMER
    CLOSE_SESSION = lib.TERN_OUTPUT_CLOSE_SESSION


@dataclasses.dataclass(frozen=True)
class Output:
    """Something that the service sent or requested."""

    kind: OutputKind
    id: int  # the session or the timer
    deadline_ns: int
    message: bytes


@dataclasses.dataclass(frozen=True)
class LogEntry:
    kind: EntryKind
    position: int
    time_ns: int  # cluster time
    id: int  # the session or the timer, or -1
    message: bytes
    outputs: list[Output]


@dataclasses.dataclass(frozen=True)
class ClientEvent:
    """A client sent a command or received a reply. A failover can lose either."""

    is_reply: bool
    client: int
    session: int
    time_ns: int  # virtual time since the start of the run
    message: bytes


@dataclasses.dataclass(frozen=True)
class AnsweredQuery:
    """A query that the replicas answered after the log entry at this position."""

    log_position: int
    request: bytes
    has_failed: bool
    reply: bytes  # the error, if it has failed


@dataclasses.dataclass(frozen=True)
class Run(Generic[S]):
    seed: int
    service: S  # an instance that has applied the whole log
    restarts_from_snapshot: int
    client_events: list[ClientEvent] = dataclasses.field(repr=False)  # in order of time
    log: list[LogEntry] = dataclasses.field(repr=False)
    events: list[ServiceEvent] = dataclasses.field(repr=False, default_factory=list)
    queries: list[AnsweredQuery] = dataclasses.field(repr=False, default_factory=list)

    @property
    def commands(self) -> list[bytes]:
        """What the clients sent, including commands that were lost."""
        return [event.message for event in self.client_events if not event.is_reply]

    @property
    def replies(self) -> list[bytes]:
        """What the clients received."""
        return [event.message for event in self.client_events if event.is_reply]


def read_run(simulation: int) -> Run[StateMachine]:
    """Copies the first run out of a simulation that has passed."""

    def get(function: Callable[..., int], result_type: str, *indexes: int) -> CData:
        result = ffi.new(f"{result_type}*")
        check(function(simulation, 0, *indexes, result))
        return result

    def get_all(function: Callable[..., int], result_type: str) -> Iterator[CData]:
        result, index = ffi.new(f"{result_type}*"), 0
        while check(function(simulation, 0, index, result)):
            yield result
            index += 1

    def query(item: CData) -> AnsweredQuery:
        return AnsweredQuery(
            item.log_position,
            copy_bytes(item.request),
            bool(item.has_failed),
            copy_bytes(item.reply),
        )

    def client_event(index: int) -> ClientEvent:
        event = get(lib.tern_simulation_get_client_event, "tern_client_event", index)
        message = copy_bytes(event.message)
        return ClientEvent(
            bool(event.is_reply), event.client, event.session, event.time_ns, message
        )

    def output(entry: int, index: int) -> Output:
        item = get(lib.tern_simulation_get_output, "tern_output", entry, index)
        return Output(OutputKind(item.kind), item.id, item.deadline_ns, copy_bytes(item.message))

    def log_entry(index: int) -> LogEntry:
        entry = get(lib.tern_simulation_get_entry, "tern_entry", index)
        return LogEntry(
            EntryKind(entry.kind),
            entry.log_position,
            entry.time_ns,
            entry.id,
            copy_bytes(entry.message),
            [output(index, number) for number in range(entry.outputs)],
        )

    run = get(lib.tern_simulation_get_run, "tern_run")
    return Run(
        run.seed,
        machine_at(run.final_instance),
        run.restarts_from_snapshot,
        [client_event(index) for index in range(run.client_events)],
        [log_entry(index) for index in range(run.entries)],
        list(map(copy_event, get_all(lib.tern_simulation_get_event, "tern_service_event"))),
        list(map(query, get_all(lib.tern_simulation_get_query, "tern_answered_query"))),
    )
