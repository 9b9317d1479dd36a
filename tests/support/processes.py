"""What all Python tests and benchmarks share: waiting, ports, processes, and namespaces."""

import contextlib
import os
import pathlib
import re
import signal
import socket
import subprocess
import sys
import time
from collections.abc import Callable, Iterator, Sequence
from typing import Any, TypeVar

T = TypeVar("T")

PATIENCE_SECONDS = 90  # A busy machine may need much of it.
SKIPPED = 77  # exit code
PORTS_PER_MEMBER = 30


def wait_for(what: str, condition: Callable[[], T | None], seconds: float = PATIENCE_SECONDS) -> T:
    """Returns the first true result of the condition."""
    deadline = time.monotonic() + seconds
    while not (result := condition()):
        if time.monotonic() > deadline:
            raise AssertionError(f"timed out waiting for {what}")
        time.sleep(0.02)
    return result


@contextlib.contextmanager
def port_block() -> Iterator[int]:
    """Reserves a block of ports as free_endpoint.hpp does, by holding the one before them."""
    with socket.socket() as holder:
        for held in range(10_000, 30_000, 1_000):
            with contextlib.suppress(OSError):
                holder.bind(("127.0.0.1", held))
                break
        else:
            raise OSError("other processes hold every block of ports")
        yield held + 1


def member_addresses(first_port: int, count: int) -> str:
    return ",".join(f"127.0.0.1:{first_port + n * PORTS_PER_MEMBER}" for n in range(count))


class Program:
    """A process that can be killed and started again. Its output goes to a file."""

    log_mode = "wb"
    patience: float = PATIENCE_SECONDS

    def __init__(self, log: pathlib.Path, command: Sequence[object], **options: Any) -> None:
        self.log = log
        self.command = [str(word) for word in command]
        self._options = options
        self.start()

    def start(self) -> None:
        with self.log.open(self.log_mode) as log:
            options: dict[str, Any] = {"stdout": log, "stderr": log} | self._options
            self.process = subprocess.Popen(self.command, **options)

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()

    def output(self) -> str:
        return self.log.read_text(errors="replace")

    def await_that(self, what: str, condition: Callable[[], T | None]) -> T:
        def holds() -> T | None:
            code = self.process.poll()
            result = condition()
            assert result or code is None, f"{self.log.stem} exited with {code}:\n{self.output()}"
            return result

        return wait_for(f"{self.log.stem} to {what}", holds, self.patience)

    def await_output(self, text: str) -> None:
        self.await_that(f"print {text!r}", lambda: text in self.output())

    def await_log(self, pattern: str) -> re.Match[str]:
        return self.await_that(f"print {pattern!r}", lambda: re.search(pattern, self.output()))

    def await_exit(self) -> int:
        return self.process.wait(self.patience)


def enter_own_machine() -> None:
    """Runs this program again with a network and processes of its own, and returns there."""
    unshare = ["unshare", "--net", "--pid", "--fork", "--kill-child", "--mount-proc"]
    if os.environ.get("TERN_OWN_MACHINE") is None:
        if subprocess.run([*unshare, "true"], check=False, capture_output=True).returncode:
            print("skipped: this user may not make network namespaces", flush=True)
            sys.exit(SKIPPED)
        os.environ["TERN_OWN_MACHINE"] = "1"
        os.execvp("unshare", [*unshare, sys.executable, *sys.argv])
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
