"""Runs a cluster member in this process: media driver, archive, consensus module and service."""

import atexit
import contextlib
import inspect
import os
import signal
import sys
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from typing import NoReturn, Self

from ._abi import CData, Handle, check, to_c_string, wait_slices
from ._callbacks import Service
from ._native import ffi, lib
from .errors import ConnectTimeoutError, Error, StateError
from .service import StateMachine

_SIGNAL_CHECK_SECONDS = 0.05
# A program that came from the standard input, or that has left its directory, cannot be run again.
_CAN_RUN_AGAIN = sys.argv[:1] == ["-c"] or any(map(os.path.exists, sys.argv[:1]))


class _BlockedStopError(Error):
    """A callback that does not return keeps the member from stopping."""


class Member:
    """A member that runs on background threads. Unlike run_service, it leaves signals alone.

    `arguments` are those of run_service, such as ["--data", directory, "--members", members].
    The constructor returns once the service has been created on its own thread.

    It restarts inside the process with a new instance, so keep no state in globals or in class
    attributes.
    """

    def __init__(
        self, service: Callable[[], StateMachine], arguments: Sequence[str | os.PathLike[str]]
    ) -> None:
        adapter = self._start(service, arguments)
        code = ffi.new("int32_t*")
        while not adapter.first_made.wait(_SIGNAL_CHECK_SECONDS):
            if lib.tern_member_wait(self._handle.value, 0, code) != lib.TERN_AGAIN:
                break
        if adapter.failure is not None:
            with contextlib.suppress(Error):
                self.close()
            raise adapter.failure

    def _start(
        self, service: Callable[[], StateMachine], arguments: Sequence[str | os.PathLike[str]]
    ) -> Service:
        if isinstance(arguments, (str, bytes)):
            raise TypeError('arguments must be a list, such as ["--data", "data"]')
        words = [to_c_string(os.fsencode(word), "an argument") for word in ["python", *arguments]]
        adapter = Service(service, for_member=True)
        handle = ffi.new("tern_member*")
        check(self._launch(adapter.table, words, handle))
        self._handle = Handle(handle[0], "member", adapter)
        self._exit_code: int | None = None
        # The member runs without any other reference, and must stop before the interpreter does.
        atexit.register(self.close)
        return adapter

    def _launch(self, table: CData, words: list[CData], handle: CData) -> int:
        return int(lib.tern_member_start(table, len(words), words, handle))

    @property
    def exit_code(self) -> int | None:
        """The exit code as run_service defines it, once wait() or close() has seen the end."""
        return self._exit_code

    def wait(self, timeout: float | None = None) -> bool:
        """Returns whether the member ended within the timeout. Raises Error if it failed."""
        code = ffi.new("int32_t*", -1)
        try:
            return any(
                check(lib.tern_member_wait(self._handle.value, slice_ns, code))
                for slice_ns in wait_slices(timeout)
            )
        except ConnectTimeoutError as error:
            raise _BlockedStopError(str(error)) from None
        finally:
            if code[0] != -1:
                self._exit_code = code[0]

    def stop(self) -> None:
        """Asks the member to stop, and does not wait. Any thread may call it."""
        check(lib.tern_member_stop(self._handle.value))

    def close(self) -> None:
        """Stops the member and waits for it. Raises Error for a failure that wait() has not."""
        if self._handle.closed:
            return
        try:
            if self._exit_code is None:
                self.stop()
                self.wait()
        finally:
            if self._exit_code is not None:
                self._handle.close()
                atexit.unregister(self.close)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


class _StartingMember(Member):
    """Owns the process. It does not wait for its service, so that a signal can stop a slow start."""

    def __init__(
        self, service: Callable[[], StateMachine], arguments: Sequence[str | os.PathLike[str]]
    ) -> None:
        self._start(service, arguments)

    def _launch(self, table: CData, words: list[CData], handle: CData) -> int:
        processes = sys.modules.get("multiprocessing")
        if not _CAN_RUN_AGAIN or (processes and processes.parent_process()):
            return super()._launch(table, words, handle)
        files = (inspect.getattr_static(each, "__file__", None) for each in [*sys.modules.values()])
        scripts = [to_c_string(os.fsencode(file), "a path") for file in files if type(file) is str]
        scripts.append(ffi.NULL)
        return int(lib.tern_member_start_main(table, len(words), words, scripts, handle))


def run_service(
    service: Callable[[], StateMachine], arguments: Sequence[str | os.PathLike[str]] | None = None
) -> NoReturn:
    """Runs a member until the cluster shuts down, or until SIGINT, SIGTERM or SIGHUP.

    `service` is a StateMachine class, or a function that returns a new instance. `arguments`
    default to the command line: --data, --members, --id, -Dname=value, property files, --replay
    and --help.

    A member that must restart, for example to load a snapshot from its peers, runs the whole
    program again with the same process id.

    It raises SystemExit with 0 after a clean stop, 1 after a failure, and 2 for a usage or
    configuration error. An exception in the service also ends a replay, with 1.
    """
    if threading.current_thread() is not threading.main_thread():
        raise StateError("run_service() handles signals, so it needs the main thread; use Member")
    arguments = sys.argv[1:] if arguments is None else arguments
    with _stop_signals() as received, _StartingMember(service, arguments) as member:
        try:
            while not member.wait(0):  # A restart happens in here, and does not return.
                for stream in (sys.stdout, sys.stderr):
                    with contextlib.suppress(AttributeError, OSError, ValueError):
                        stream.flush()
                time.sleep(_SIGNAL_CHECK_SECONDS)
                if received:
                    member.stop()
        except _BlockedStopError:
            os._exit(1)  # Closing the member would wait for the callback.
        except Error:
            if member.exit_code is None:  # otherwise the member has logged the error
                raise
    sys.exit(member.exit_code)


@contextlib.contextmanager
def _stop_signals() -> Iterator[set[int]]:
    received: set[int] = set()

    def receive(number: int, _: object) -> None:
        received.add(number)
        # If a callback never returns, Ctrl-C can still kill the process.
        signal.signal(signal.SIGINT, signal.SIG_DFL)

    numbers = [signal.SIGINT, signal.SIGTERM]
    if signal.getsignal(signal.SIGHUP) != signal.SIG_IGN:  # nohup ignores it
        numbers.append(signal.SIGHUP)
    previous = {number: signal.signal(number, receive) for number in numbers}
    try:
        yield received
    finally:
        for number, handler in previous.items():
            signal.signal(number, signal.SIG_DFL if handler is None else handler)
