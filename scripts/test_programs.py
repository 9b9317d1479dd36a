"""Runs GoogleTest programs: as many at a time as there are processors, telling how far they are."""

import os
import pathlib
import re
import signal
import subprocess
import sys
import time
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from xml.etree import ElementTree

from capabilities import missing_capability, works_in_namespaces
from costs import Cost

# A program that has said nothing for so long is taken for one that hangs, and ended.
SILENCE_LIMIT_S = 900
# How often a log hears that tests are still running; a terminal hears it all the time.
REPORT_INTERVAL_S = 30
# How much of what a failed test said is told again at the end of a run; its log has it all.
FAILURE_LINES = 12
START_LOOPBACK = "ip link set lo up"


@dataclass
class Counts:
    """What came of a set of tests."""

    passed: int = 0
    failed: int = 0
    skipped: int = 0
    failures: list[str] = field(default_factory=list)
    costs: list[Cost] = field(default_factory=list)

    def add(self, other: "Counts") -> None:
        self.passed += other.passed
        self.failed += other.failed
        self.skipped += other.skipped
        self.failures += other.failures
        self.costs += other.costs

    def skip(self, name: str, reason: str) -> None:
        """A skip is a failure, unless the machine lacks the capability that its reason names."""
        if capability := missing_capability(reason):
            print(f"   skipped {name}: this machine lacks {capability}")
            self.skipped += 1
        else:
            self.failed += 1
            self.failures.append(f"{name}: skipped, but no capability is missing\n    {reason}")

    def __str__(self) -> str:
        skipped = f", {self.skipped} skipped" if self.skipped else ""
        return f"{self.passed} passed, {self.failed} failed{skipped}"


@dataclass(frozen=True)
class Program:
    """A test program. In how many shards it may run is a matter of its tests: shards run at once."""

    path: pathlib.Path
    shards: int = 1
    environment: Mapping[str, str] = field(default_factory=dict)
    suite: str = ""  # the one that runs; empty: all
    has_own_network: bool = False  # for each shard, if the machine permits it

    def command(self) -> list[str]:
        if not (self.has_own_network and works_in_namespaces(START_LOOPBACK)):
            return [str(self.path)]
        return ["unshare", "--net", "sh", "-c", f'{START_LOOPBACK} && exec "$0"', str(self.path)]

    def suites(self) -> list[str]:
        """Of all its tests, in their order."""
        command = [str(self.path), "--gtest_list_tests"]
        listed = subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout
        return re.findall(r"^(\S+)\.(?:$|  #)", listed, re.MULTILINE)


class Shard:
    """A running process, its log and its report."""

    def __init__(self, program: Program, index: int, directory: pathlib.Path) -> None:
        self.program = program
        self.name = f"{program.path.name} {program.suite}".rstrip()
        if program.shards > 1:
            self.name += f" {index + 1}/{program.shards}"
        parts = [program.path.parent.parent.name, program.path.name, program.suite, str(index)]
        stem = directory / "-".join(filter(None, parts)).replace("/", "-")
        self.log = stem.with_suffix(".log")
        self._report = stem.with_suffix(".xml")
        self._report.unlink(missing_ok=True)
        self._begin = self._heard = time.monotonic()
        self._told = 0  # bytes of the log that have been looked at
        self.finished = 0  # tests that have ended so far
        chosen = dict(program.environment)
        if program.suite:  # A filter in its environment can only exclude tests.
            chosen["GTEST_FILTER"] = f"{program.suite}.*{chosen.get('GTEST_FILTER', '')}"
        environment = dict(
            os.environ,
            GTEST_TOTAL_SHARDS=str(program.shards),
            GTEST_SHARD_INDEX=str(index),
            GTEST_OUTPUT=f"xml:{self._report}",
            **chosen,
        )
        # A file and not a pipe: a process that a failed test left behind would hold a pipe open.
        with self.log.open("wb") as log:
            self.process = subprocess.Popen(
                program.command(),
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=subprocess.STDOUT,
                env=environment,
                start_new_session=True,
            )

    @property
    def seconds(self) -> float:
        return time.monotonic() - self._begin

    def listen(self) -> None:
        """Counts the tests that have ended; ends a program that hangs."""
        with self.log.open("rb") as log:
            log.seek(self._told)
            text = log.read()
        text = text[: text.rfind(b"\n") + 1]
        self._told += len(text)
        self.finished += sum(
            line.startswith((b"[       OK ]", b"[  FAILED  ]", b"[  SKIPPED ]"))
            for line in text.splitlines()
        )
        if text:
            self._heard = time.monotonic()
        elif time.monotonic() - self._heard > SILENCE_LIMIT_S:
            with self.log.open("a") as log_end:
                log_end.write(f"\nkilled: no output for {SILENCE_LIMIT_S} s\n")
            self.end()

    def end(self) -> None:
        """Ends the process and what it has started."""
        try:
            os.killpg(self.process.pid, signal.SIGKILL)
        except ProcessLookupError:
            pass
        self.process.wait()

    def counts(self) -> Counts:
        """After its end: what came of its tests. Prints what the failed ones said."""
        result = Counts()
        status = self.process.returncode
        for case in self._cases():
            name = f"{case.get('classname')}.{case.get('name')}"
            result.costs.append((float(case.get("time", 0)), f"{self.program.path.name}: {name}"))
            if case.find("failure") is not None:
                said = list(self._said_by(name))
                print("".join(said), end="")
                result.failed += 1
                begin = [f"\n    {line[:300].rstrip()}" for line in said[1 : 1 + FAILURE_LINES]]
                result.failures.append(f"{self.name}: {name}{''.join(begin)}")
            elif (skipped := case.find("skipped")) is not None:
                result.skip(name, skipped.get("message", "").strip())
            elif case.get("status") == "run":
                result.passed += 1
        if status != 0 and result.failed == 0:  # it crashed, or never got to its report
            tail = self.log.read_text(errors="replace").splitlines()[-40:]
            print("\n".join(tail))
            running = [line[12:].strip() for line in tail if line.startswith("[ RUN      ]")]
            during = f" during {running[-1]}" if running else ""
            result.failed += 1
            result.failures.append(f"{self.name}: exited with status {status}{during}")
        return result

    def _cases(self) -> Iterator[ElementTree.Element]:
        try:
            yield from ElementTree.parse(self._report).iter("testcase")
        except (OSError, ElementTree.ParseError):
            return

    def _said_by(self, test: str) -> Iterator[str]:
        is_speaking = False
        with self.log.open(errors="replace") as log:
            for line in log:
                if line.startswith("[ RUN      ]"):
                    is_speaking = line[12:].strip() == test
                if is_speaking:
                    yield line
                if line.startswith("[  FAILED  ]"):
                    is_speaking = False


class Progress:
    """One line that changes on a terminal; a line now and then in a log."""

    def __init__(self) -> None:
        self._is_terminal = sys.stdout.isatty()
        self._begin = self._last = time.monotonic()

    def show(self, running: Sequence[Shard], finished: int) -> None:
        now = time.monotonic()
        if now - self._last < (1 if self._is_terminal else REPORT_INTERVAL_S):
            return
        self._last = now
        names = ", ".join(shard.name for shard in running)
        total = finished + sum(shard.finished for shard in running)
        line = f"   {now - self._begin:4.0f} s: {total} tests done; running: {names}"
        print(
            f"\r\033[K{line[:78]}" if self._is_terminal else line,
            end="" if self._is_terminal else "\n",
        )
        sys.stdout.flush()

    def say(self, line: str) -> None:
        print(f"\r\033[K{line}" if self._is_terminal else line, flush=True)


def run_programs(programs: Sequence[Program], jobs: int, directory: pathlib.Path) -> Counts:
    """Runs them all, `jobs` processes at a time. Logs and reports are left in `directory`."""
    directory.mkdir(parents=True, exist_ok=True)
    waiting = [(program, index) for program in programs for index in range(program.shards)]
    running: list[Shard] = []
    total = Counts()
    progress = Progress()
    try:
        while waiting or running:
            while waiting and len(running) < jobs:
                program, index = waiting.pop(0)
                running.append(Shard(program, index, directory))
            for shard in list(running):
                shard.listen()
                if shard.process.poll() is None:
                    continue
                running.remove(shard)
                counts = shard.counts()
                total.add(counts)
                progress.say(f"   {shard.name}: {counts}, {shard.seconds:.0f} s")
            progress.show(running, total.passed + total.failed + total.skipped)
            time.sleep(0.05)
    finally:
        for shard in running:
            shard.end()
    return total
