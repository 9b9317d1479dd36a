"""Runs a service on a simulated cluster, with crashes, partitions and snapshots."""

import contextlib
import dataclasses
import enum
import random
from collections.abc import Callable
from typing import TypeVar, cast

from ._abi import (
    INT32_MAX,
    INT64_MAX,
    CData,
    Data,
    Handle,
    check,
    copy_bytes,
    decode,
    to_bytes,
    to_integer,
)
from ._callbacks import Service
from ._failures import callback, collecting, void_callback
from ._native import ffi, lib
from .errors import Error
from .history import Run, read_run
from .service import StateMachine

S = TypeVar("S", bound=StateMachine)


@dataclasses.dataclass(frozen=True)
class CommandRequest:
    """A simulated client asks for its next command."""

    client: int  # from 0
    number: int  # counts this client's commands in this run, from 0
    random: random.Random  # depends only on the run's seed
    _context: int = dataclasses.field(default=0, repr=False, compare=False)

    def call_as(self, caller: Data) -> None:
        """Sends this command or query as that principal."""
        name = to_bytes(caller, "caller")
        check(lib.tern_set_caller(self._context, name, len(name)))


class Culprit(enum.Enum):
    SERVICE = lib.TERN_CULPRIT_SERVICE
    TEST = lib.TERN_CULPRIT_TEST  # `command` raised, or the run exceeded a limit of the kit
    TERN = lib.TERN_CULPRIT_TERN


class SimulationError(Error, AssertionError):
    """A run failed. The message is the report, and the cause is the service's exception, if any."""

    culprit: Culprit
    seed: int
    log_position: int | None


@dataclasses.dataclass(frozen=True)
class _Test:
    command: Callable[[CommandRequest], Data]
    trace: Callable[[str], object] | None
    query: Callable[[CommandRequest], Data] | None


def simulate(
    service: Callable[[], S],
    command: Callable[[CommandRequest], Data],
    *,
    query: Callable[[CommandRequest], Data] | None = None,
    seeds: int = 20,
    first_seed: int = 1,
    seconds: int = 8,
    members: int = 3,
    clients: int = 3,
    compare_snapshots: bool = True,
    trace: Callable[[str], object] | None = None,
) -> list[Run[S]]:
    """Returns one run for each seed, or raises SimulationError for the first that fails.

    In each run, clients send what `command` returns during `seconds` of virtual time with random
    faults. The kit checks that all replicas send the same messages and save the same state after
    every log entry, and that the state survives a snapshot. They must also emit the same events.
    After each entry they answer what `query` returns, which must give equal replies and change
    nothing.

    `members` is 3 or 5. Switch `compare_snapshots` off if equal states may be saved as different
    bytes. `trace`, such as `print`, receives a line for each fault, start, election and log entry.
    """
    __tracebackhide__ = True  # pytest then shows the report without this function's source
    if not callable(command):
        raise TypeError(f"command must be a function, not {type(command).__name__}")
    options = ffi.new("tern_simulation_options*", {"size": ffi.sizeof("tern_simulation_options")})
    options.user = _keep_alive = ffi.new_handle(_Test(command, trace, query))
    options.command = lib.py_command
    options.query = ffi.NULL if query is None else lib.py_query
    options.trace = ffi.NULL if trace is None else lib.py_trace
    options.members = to_integer(members, "members", 1, INT32_MAX)
    options.clients = to_integer(clients, "clients", 1, INT32_MAX)
    options.seconds = to_integer(seconds, "seconds", 1, INT32_MAX)
    options.ignore_snapshot_bytes = not compare_snapshots
    options.seeds = 1
    first_seed = to_integer(first_seed, "first_seed", 1)
    runs = []
    for seed in range(first_seed, first_seed + to_integer(seeds, "seeds", 1, INT32_MAX)):
        options.first_seed = seed
        runs.append(cast(Run[S], _run_seed(Service(service), options)))
    return runs


def _run_seed(service: Service, options: CData) -> Run[StateMachine]:
    __tracebackhide__ = True
    handle = ffi.new("tern_simulation*")
    with collecting() as exceptions:
        check(lib.tern_simulate(service.table, options, handle))
    with contextlib.closing(Handle(handle[0], "simulation", service)) as simulation:
        for exception in exceptions:
            if not isinstance(exception, Exception):  # such as KeyboardInterrupt
                raise exception
        result = ffi.new("tern_simulation_result*")
        check(lib.tern_simulation_get_result(simulation.value, result))
        if result.culprit != lib.TERN_CULPRIT_NONE:
            raise _make_error(result) from (exceptions[0] if exceptions else None)
        if exceptions:  # from `trace`, which cannot fail a run
            raise exceptions[0]
        return read_run(simulation.value)


def _make_error(result: CData) -> SimulationError:
    # The report's last line explains how to rerun the seed from C++.
    report = decode(copy_bytes(result.report)).rsplit("\n  To rerun:", maxsplit=1)[0]
    error = SimulationError(
        f"{report}\n  To rerun: pass first_seed={result.seed}, seeds=1 to simulate(). "
        "Add trace=print to see each event."
    )
    error.culprit = Culprit(result.culprit)
    error.seed = result.seed
    error.log_position = None if result.log_position < 0 else result.log_position
    return error


@callback
def py_command(user: CData, context: int, client: int, number: int) -> int:
    return _generate("command", user, context, client, number)


@callback
def py_query(user: CData, context: int, client: int, number: int) -> int:
    return _generate("query", user, context, client, number)


def _generate(name: str, user: CData, context: int, client: int, number: int) -> int:
    seed = ffi.new("int64_t*")
    check(lib.tern_random(context, 1, INT64_MAX, seed))
    request = CommandRequest(client, number, random.Random(seed[0]), context)
    command = to_bytes(getattr(ffi.from_handle(user), name)(request), f"the result of {name}()")
    check(lib.tern_set_command(context, command, len(command)))
    return int(lib.TERN_OK)


@void_callback
def py_trace(user: CData, line: CData, length: int) -> None:
    ffi.from_handle(user).trace(decode(ffi.unpack(line, length)))
