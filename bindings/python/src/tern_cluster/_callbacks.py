"""Presents a StateMachine to the library as a tern_service."""

import dataclasses
import inspect
import json
import threading
import weakref
from collections.abc import Callable, Iterable, Iterator, Sequence

from ._abi import (
    CData,
    Data,
    check,
    running,
    to_bytes,
    to_c_string,
    to_integer,
    to_positive_nanos,
    view_of,
)
from ._failures import callback, is_local, query_callback, query_failure, void_callback
from ._native import ffi, lib
from ._schemas import to_json
from .errors import RefusedError
from .events import EventOptions
from .handlers import Handler, Problem, find_handlers
from .service import CloseReason, ExactlyOnceLimits, Role, StateMachine, StoredStateMachine

# The library holds one part of a snapshot in memory. A part ends at either of these limits.
_PART_BYTES = 64 * 1024
_PART_RECORDS = 1024

_MAX_VERSION = 255
_OK: int = lib.TERN_OK
_NO_SESSION: int = lib.TERN_NO_SESSION
_from_handle = ffi.from_handle
_unpack = ffi.unpack

_EVENTS = (
    "on_message",
    "load",
    "on_timer",
    "on_session_open",
    "on_session_close",
    "on_new_term",
    "on_version_change",
    "on_role_change",
)


@dataclasses.dataclass(slots=True)
class _Instance:
    machine: StateMachine
    unsaved: Iterator[Data] | None = None  # the rest of the snapshot that is being written
    referents: Sequence[CData] = ()  # what the table from py_configure points to
    handlers: Sequence[Handler] = ()


# The pointers to the instances that the library has created and not yet destroyed.
_instances: set[CData] = set()


class Service:
    """Owns a tern_service. It must outlive the handle that it is used for.

    A member's instances are all made on the service's thread, because Python ties state such as the
    decimal context and SQLite connections to a thread.
    """

    def __init__(self, factory: Callable[[], StateMachine], *, for_member: bool = False) -> None:
        if not callable(factory):
            raise TypeError(
                "the service must be a StateMachine class or a function that returns a new "
                f"instance, not an instance of {type(factory).__name__}"
            )
        self._factory = factory
        self._made = weakref.WeakValueDictionary[int, StateMachine]()
        self._unused: StateMachine | None = None
        self.first_made = threading.Event()
        self.failure: Exception | None = None
        self.table = ffi.new("tern_service*", {"size": ffi.sizeof("tern_service")})
        for name in ("create", "configure", "destroy", "save", "on_handler", *_EVENTS):
            setattr(self.table, name, getattr(lib, f"py_{name}"))
        self.table.user = self._pointer = ffi.new_handle(self)
        if not for_member:
            # The table needs the options of an instance. The library gets that instance first.
            self._unused = self.make()

    def make(self) -> StateMachine:
        if self._unused is not None:
            machine, self._unused = self._unused, None
            return machine
        if self.first_made.is_set():
            return self._call_factory()
        try:
            machine = self._call_factory()
            self._referents = _set_options(self.table, machine)
        except Exception as error:
            self.failure = error
            raise
        finally:
            self.first_made.set()
        return machine

    def _call_factory(self) -> StateMachine:
        machine = self._factory()
        if not isinstance(machine, StateMachine):
            raise TypeError(f"the service must be a StateMachine, not {type(machine).__name__}")
        if id(machine) in self._made:
            raise ValueError("the service's factory must return a new instance each time")
        self._made[id(machine)] = machine
        return machine


def machine_at(instance: CData) -> StateMachine:
    """Returns the service behind a pointer from the library, which must still be valid."""
    machine: StateMachine = _from_handle(instance).machine
    return machine


def _set_options(table: CData, machine: StateMachine) -> list[CData]:
    """Returns what the table points to, which the caller must keep."""
    for name in _EVENTS:
        _require_plain_function(getattr(machine, name), name)

    versions = machine.versions
    if not isinstance(versions, range):
        raise TypeError(f"versions must be a range, not {type(versions).__name__}")
    if versions.step != 1 or not 0 <= versions.start < versions.stop <= _MAX_VERSION + 1:
        raise ValueError(f"versions must be consecutive, from 0 to {_MAX_VERSION}, not {versions}")
    table.oldest_version, table.newest_version = versions[0], versions[-1]
    table.canonical_snapshots = bool(machine.canonical_snapshots)
    table.reads_only_store = bool(machine.reads_only_store)
    table.replies_depend_on_member = bool(machine.replies_depend_on_member)
    table.fails_before_changes = bool(machine.raises_before_changes)
    if machine.schema and type(machine).save is StoredStateMachine.save:
        table.save = ffi.NULL
    table.continues_after_failure = not machine.stops_on_exception

    limits = machine.exactly_once
    table.exactly_once = bool(limits)
    if isinstance(limits, ExactlyOnceLimits):
        table.client_timeout_ns = to_positive_nanos(limits.client_timeout, "client_timeout")
        table.key_timeout_ns = to_positive_nanos(limits.key_timeout, "key_timeout")
        for name in ("max_clients", "max_bytes_per_client", "max_bytes", "max_key_bytes"):
            setattr(table, name, to_integer(getattr(limits, name), name, low=1))

    if machine.answers_queries:
        _require_plain_function(machine.on_query, "on_query")
        table.on_query = lib.py_on_query
    referents = _set_event_options(table, machine.event_options) + _set_handlers(table, machine)
    return referents + _set_schema(table, machine.schema)


def _set_handlers(table: CData, machine: StateMachine) -> list[CData]:
    handlers = find_handlers(machine)
    for handler in handlers:
        _require_plain_function(handler.method, handler.description["name"])
    if getattr(machine.on_message, "__func__", None) is StateMachine.on_message:
        if not handlers:
            raise TypeError(f"{type(machine).__name__} needs on_message(), or handlers")
        table.on_message = ffi.NULL
    if not handlers:
        return []
    table.handlers = text = ffi.new("char[]", to_json([each.description for each in handlers]))
    return [text]


def _set_schema(table: CData, schema: Sequence[str]) -> list[CData]:
    if isinstance(schema, str):
        raise TypeError("schema must be a list with a script for each service version, not a str")
    steps = [to_c_string(to_bytes(step, "a schema step"), "a schema step") for step in schema]
    table.schema = array = ffi.new("char*[]", steps)
    table.schema_count = len(steps)
    return [array, *steps]


def _set_event_options(table: CData, given: object) -> list[CData]:
    referents = []
    for options in given if isinstance(given, Sequence) else [given]:
        if not isinstance(options, EventOptions):
            raise TypeError(f"event_options must be EventOptions, not {type(options).__name__}")
        if isinstance(options.consumers, str):
            raise TypeError(f"consumers must be a list, such as [{options.consumers!r}]")
        names = [to_c_string(to_bytes(name, "a name"), "a name") for name in options.consumers]
        raw = ffi.new("tern_event_options*", {"size": ffi.sizeof("tern_event_options")})
        raw.max_bytes = to_integer(options.max_bytes, "max_bytes", low=1)
        raw.consumers = array = ffi.new("char*[]", names)
        raw.consumer_count = len(names)
        raw.drops_when_full = bool(options.drops_when_full)
        raw.since_version = to_integer(options.since_version, "since_version", 0, _MAX_VERSION)
        raw.next, table.events = table.events, raw
        referents += [raw, array, *names]
    return referents


def _require_plain_function(method: object, name: str) -> None:
    """Calling a coroutine or a generator would run none of it, and so skip the event."""
    kinds = (inspect.iscoroutinefunction, inspect.isgeneratorfunction, inspect.isasyncgenfunction)
    if any(is_kind(method) for is_kind in kinds):
        raise TypeError(f"{name}() must be a plain method, without async or yield")


def _run(context: int, method: Callable[..., None], *arguments: object) -> int:
    outer = running.context
    try:
        running.context = context
        method(*arguments)
    finally:
        running.context = outer
    return _OK


@callback
def py_configure(instance: CData, table: CData) -> int:
    _from_handle(instance).referents = _set_options(table, machine_at(instance))
    return _OK


@callback
def py_create(user: CData, instance: CData) -> int:
    machine = _from_handle(user).make()
    instance[0] = pointer = ffi.new_handle(_Instance(machine, handlers=find_handlers(machine)))
    _instances.add(pointer)
    return _OK


@void_callback
def py_destroy(instance: CData) -> None:
    _instances.remove(instance)


@callback
def py_on_message(instance: CData, context: int, session: int, data: CData, length: int) -> int:
    # This runs for every command, so it repeats _run() to save a call.
    outer = running.context
    try:
        running.context = context
        _from_handle(instance).machine.on_message(
            None if session == _NO_SESSION else session, _unpack(data, length)
        )
    except RefusedError as refusal:
        _refuse(refusal)
    finally:
        running.context = outer
    return _OK


@callback
def py_save(pointer: CData, context: int, step: int) -> int:
    instance: _Instance = _from_handle(pointer)
    if step == lib.TERN_SAVE_FIRST:
        _run(context, _begin_save, instance)
    if step == lib.TERN_SAVE_CANCEL:
        instance.unsaved = None
    else:
        _run(context, _save_part, instance)
    return _OK if instance.unsaved is None else int(lib.TERN_AGAIN)


def _begin_save(instance: _Instance) -> None:
    records = instance.machine.save()
    if isinstance(records, Data) or not isinstance(records, Iterable):
        raise TypeError(
            f"save() must yield its records or return a list of them, not {type(records).__name__}"
        )
    instance.unsaved = iter(records)


def _save_part(instance: _Instance) -> None:
    size = 0
    for count, record in enumerate(() if instance.unsaved is None else instance.unsaved, start=1):
        data = to_bytes(record, "a record from save()")
        check(lib.tern_write_record(running.context, data, len(data)))
        size += len(data)
        if size >= _PART_BYTES or count >= _PART_RECORDS:
            return
    instance.unsaved = None


@callback
def py_load(instance: CData, context: int, record: CData, length: int) -> int:
    return _run(context, machine_at(instance).load, _unpack(record, length))


@callback
def py_on_timer(instance: CData, context: int, timer: int) -> int:
    return _run(context, machine_at(instance).on_timer, timer)


@callback
def py_on_session_open(instance: CData, context: int, session: int) -> int:
    return _run(context, machine_at(instance).on_session_open, session)


@callback
def py_on_session_close(instance: CData, context: int, session: int, reason: int) -> int:
    return _run(context, machine_at(instance).on_session_close, session, CloseReason(reason))


@callback
def py_on_new_term(instance: CData, context: int, term: int, leader: int) -> int:
    return _run(context, machine_at(instance).on_new_term, term, leader)


@callback
def py_on_version_change(instance: CData, context: int, previous: int) -> int:
    return _run(context, machine_at(instance).on_version_change, previous)


@callback
def py_on_role_change(instance: CData, context: int, role: int) -> int:
    return _run(context, machine_at(instance).on_role_change, Role(role))


@query_callback
def py_on_query(
    instance: CData, context: int, caller: CData, caller_length: int, request: CData, length: int
) -> int:
    return _run(
        context,
        _reply,
        machine_at(instance),
        _unpack(caller, caller_length),
        _unpack(request, length),
    )


def _reply(machine: StateMachine, caller: bytes, request: bytes) -> None:
    try:
        reply = to_bytes(machine.on_query(caller, request), "the result of on_query()")
    except RefusedError as refusal:
        _refuse(refusal)
    else:
        check(lib.tern_reply(running.context, reply, len(reply)))


@callback
def py_on_handler(instance: CData, context: int, index: int, data: CData, length: int) -> int:
    handler: Handler = _from_handle(instance).handlers[index]
    try:
        return _run(context, _handle, handler, _unpack(data, length))
    except Exception as error:
        if handler.description["kind"] == "query":
            return query_failure(error)
        raise


def _handle(handler: Handler, arguments: bytes) -> None:
    try:
        result = to_json(handler.method(**handler.convert(json.loads(arguments))))
    except RefusedError as refusal:
        _refuse(refusal)
    except Problem as problem:
        if is_local(problem, set()):
            raise
        detail = to_json(problem) if dataclasses.is_dataclass(problem) else b""
        texts = map(view_of, (problem.code.encode(), b"", detail))
        check(lib.tern_refuse_with(running.context, problem.http_status, *texts))
    else:
        check(lib.tern_reply(running.context, result, len(result)))


def _refuse(refusal: RefusedError) -> None:
    """A refusal that a lack of memory has caused may happen on this member alone, so it fails."""
    if is_local(refusal, set()):
        raise refusal
    check(lib.tern_refuse(running.context, refusal.reply, len(refusal.reply)))
