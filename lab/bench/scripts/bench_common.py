"""Runs the programs of the benchmarks in this directory."""

import json
import re
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Sequence
from contextlib import ExitStack
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[3] / "tests/support"))
from processes import PORTS_PER_MEMBER, Program, member_addresses, port_block

__all__ = ["PORTS_PER_MEMBER", "port_block"]

ROOT = Path(__file__).resolve().parents[3]
PEERS = ROOT / "build/peers"


def run_bench(name: str, main: Callable[[], int | None]) -> None:
    """A signal unwinds `main`, so that it stops what it has started."""
    for stop in [signal.SIGTERM, signal.SIGHUP]:
        signal.signal(stop, signal.default_int_handler)
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        sys.exit(130)
    except (AssertionError, OSError, subprocess.SubprocessError) as error:
        sys.exit(f"bench {name}: {error}")


def find_tern(given: Path | None) -> str:
    if given is None:
        subprocess.run([ROOT / "dev", "build", "release", "tern"], check=True, stdout=sys.stderr)
        return str(ROOT / "build/release/bin/tern")
    if not given.is_file():
        sys.exit(f"--tern: {given} is not a file")
    return str(given.resolve())


def output_of(*command: str | Path, timeout: float | None = None) -> str:
    """Unlike subprocess.run, this lets a program clean up after a timeout or an interruption."""
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
        try:
            output, _ = process.communicate(timeout=timeout)
        finally:
            process.terminate()
            try:
                process.wait(60)
            finally:
                process.kill()
    if process.returncode != 0:
        raise subprocess.CalledProcessError(process.returncode, command)
    return output


def seconds_of(*command: str | Path, timeout: float = 1800) -> float:
    began = time.monotonic()
    output_of(*command, timeout=timeout)
    return time.monotonic() - began


def peak_mib(process: subprocess.Popen[bytes]) -> float:
    status = Path(f"/proc/{process.pid}/status").read_text()
    return int(re.findall(r"VmHWM:\s*(\d+)", status)[0]) / 1024


def print_figures(figures: dict[str, float], as_json: bool) -> None:
    if as_json:
        print(json.dumps(figures))
    else:
        print("\n".join(f"{name:<22}{value:>10.2f}" for name, value in figures.items()))


class Members:
    """The ports, directories and processes of three members, which `stack` releases."""

    def __init__(self, stack: ExitStack, parent: Path, ready_timeout_s: float) -> None:
        self.data, self._memory = (
            Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="tern-bench-", dir=where)))
            for where in [parent, Path("/dev/shm")]
        )
        self.port = stack.enter_context(port_block())
        self.addresses = member_addresses(self.port, 3)
        self.processes: list[subprocess.Popen[bytes]] = []
        self._programs: dict[str, Program] = {}
        self._stack = stack
        self._ready_timeout_s = ready_timeout_s

    def start_tern(
        self, program: Sequence[str | Path], more: Callable[[int], list[str]] = lambda _: []
    ) -> None:
        def command(i: int) -> list[str | Path]:
            own = [f"--data={self.data}/{i}", f"--id={i}", f"-Daeron.dir={self._memory}/{i}"]
            return [*program, *own, *more(i), f"--members={self.addresses}"]

        self.start(command)

    def start(self, command: Callable[[int], Sequence[str | Path]]) -> None:
        """Returns when each has printed that it is ready."""
        self._command = command
        self.processes += [self.launch(str(i), command(i)) for i in range(3)]
        for i in range(3):
            self.await_line(str(i), ": ready")

    def restart(self, i: int) -> None:
        self.processes[i] = self.launch(str(i), self._command(i))

    def launch(self, name: str, command: Sequence[str | Path]) -> subprocess.Popen[bytes]:
        program = self._programs[name] = Program(self.data / f"{name}.log", command)
        program.patience = self._ready_timeout_s
        self._stack.callback(program.kill)
        return program.process

    def await_line(self, name: str, pattern: str) -> re.Match[str]:
        return self._programs[name].await_log(pattern)
