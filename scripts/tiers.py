"""Runs tiers of tests, and reports what each took. A tier builds what it needs and runs it."""

import os
import pathlib
import re
import signal
import subprocess
import sys
import threading
import time
from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager

from build_ahead import Build, BuildAhead
from costs import print_costs, target_costs
from test_programs import REPORT_INTERVAL_S, Counts, Program, run_programs

ROOT = pathlib.Path(__file__).resolve().parent.parent
JOBS = os.cpu_count() or 1
# Tests of our own processes mostly wait for them: a processor has time for two. It has not for two
# of upstream's, whose members give up when they get no time.
WAITING_JOBS = 2 * JOBS
LOGS = ROOT / "build" / "tests"

# A cluster goes on sending to the ephemeral port of a client that has died. If another test's Java
# client gets that port and has the same session id, it follows the wrong cluster.
CLUSTER_PROGRAMS = {"fault_tests", "integration_tests", "interop_tests"}

# The exit code of a step that this machine does not permit.
SKIPPED = 77

# `./dev test` leaves these to `./dev release-check`. The first judge by CPU time, which depends on the
# machine's load. The others search many seeds for a planted fault.
CPU_TIMED = (
    "ManyHandles.CostNothing*:*.TimersOfOneDeadlineCostNoMore*"
    ":*/ManyPublications.TenTimes*:ManySessions.OpenAsCheaply*"
)
FAULT_SEARCHES = "*Planted*"
# By program: further combinations of what `./dev test` covers, for `./dev release-check repetitions`.
REPETITIONS = {
    "sim_tests": (
        "*IsTheSameForTheSameSeed*:SevenMembers.LiveThroughAllFaults:*/CloseAtEveryStep.*/2"
        ":*/EveryDamage.*_emptied:*/EveryDamage.*_garbage:*/EveryDamage.*_sector_zeroed"
        ":*/EveryDamage.*_cut_short:*/EveryWrite.*1:*/EveryWrite.*2:*/EveryWrite.*3"
        ":*Regressions.*"
    ),
    "fault_tests": (
        "ClusterRetention.UsesNoMoreResources*:*/ClusterSoak.*/any:ArchiveUnderLoad.*AMillion*"
        ":ShutdownCyclesOnTheMachine.InProcess:ClusterBenchmarks.*"
        ":ClusterPartition.*its_only_follower*:ClusterBackupOnTheMachine.*background_snapshot"
    ),
    "cost_tests": "PagesCost.AHugePageKeeps*",  # The kernel may have no huge page to give.
    "integration_tests": (
        "Threading/Restart.*/dedicated:Threading/ClusterClientTest.*/?edicated"
        ":Threading/NodeOfAStuckService.*/Dedicated"
    ),
    "interop_tests": (
        "Archives/ArchiveClientCloses.*/JavaUdp:Driver/Streams.*/DEDICATED"
        ":M*/Matrix.*/java_*:Response/Matrix.*/java_*:ShutdownComparison.Aeron*"
        ":Threading/JavaContainerOnTernNode.*/dedicated:On/JavaServicesWithSnapshots.*/AllFollowers"
    ),
}


@contextmanager
def showing_progress(name: str, log: pathlib.Path) -> Iterator[None]:
    """Prints the last line of a running step's log at regular intervals."""
    begin = time.monotonic()
    finished = threading.Event()

    def report() -> None:
        while not finished.wait(REPORT_INTERVAL_S):
            last = log.read_text(errors="replace").rstrip().rpartition("\n")[2].strip() or "running"
            # A single write keeps the lines of parallel steps apart.
            sys.stdout.write(f"   {time.monotonic() - begin:4.0f} s: {name}: {last[:100]}\n")
            sys.stdout.flush()

    with ThreadPoolExecutor(1) as pool:
        pool.submit(report)
        try:
            yield
        finally:
            finished.set()


class Tier:
    """A running tier: its steps and their results."""

    def __init__(self, name: str, ahead: BuildAhead) -> None:
        self.name = name
        self._ahead = ahead
        self.counts = Counts()
        self.build_s = 0.0
        self.run_s = 0.0

    def build(self, preset: str, *targets: str) -> None:
        begin = time.monotonic()
        subprocess.run(["./dev", "build", preset, *targets], cwd=ROOT, check=True)
        self.build_s += time.monotonic() - begin

    def build_ahead(self) -> None:
        """From here on, what the last tiers need gets the CPU time that tests leave unused."""
        self._ahead.start()

    def finish_building_ahead(self) -> None:
        self._ahead.finish()

    def run(self, *programs: Program, jobs: int = JOBS) -> None:
        self.counts.add(run_programs(programs, jobs, LOGS))

    def step(self, name: str, *command: str) -> None:
        """A check that passes, fails or is skipped as a whole; if it fails the end of what it said is shown."""
        self._count(name, self._run_step(name, command))

    @contextmanager
    def step_beside(self, name: str, *command: str) -> Iterator[None]:
        """Such a check while others run."""
        with ThreadPoolExecutor(1) as pool:
            status = pool.submit(self._run_step, name, command)
            yield
            self._count(name, status.result())

    def steps(self, commands: Mapping[str, Sequence[str]], jobs: int) -> None:
        """Several such checks, `jobs` at a time."""
        with ThreadPoolExecutor(jobs) as pool:
            for name, status in zip(
                commands, pool.map(self._run_step, commands, commands.values())
            ):
                self._count(name, status)

    def finish(self) -> None:
        """Is called after the last step, unless the run was interrupted."""

    def _log(self, name: str) -> pathlib.Path:
        return LOGS / f"{self.name}-{name.replace(' ', '-')}.log"

    def _run_step(self, name: str, command: Sequence[str]) -> int:
        LOGS.mkdir(parents=True, exist_ok=True)
        log = self._log(name)
        begin = time.monotonic()
        with log.open("wb") as output, showing_progress(name, log):
            status = subprocess.run(
                command, cwd=ROOT, check=False, stdout=output, stderr=subprocess.STDOUT
            ).returncode
        self.counts.costs.append((time.monotonic() - begin, f"{self.name}: {name}"))
        return status

    def _count(self, name: str, status: int) -> None:
        if status == 0:
            self.counts.passed += 1
            return
        log = self._log(name)
        if status == SKIPPED:
            self.counts.skip(f"{self.name}: {name}", log.read_text(errors="replace"))
            return
        print("\n".join(log.read_text(errors="replace").splitlines()[-40:]))
        print(f"full output: {log.relative_to(ROOT)}")
        self.counts.failed += 1
        self.counts.failures.append(f"{self.name}: {name}")


def program(preset: str, name: str, shards: int = 1, **environment: str) -> Program:
    path = ROOT / "build" / preset / "bin" / name
    return Program(path, shards, environment, has_own_network=name in CLUSTER_PROGRAMS)


def room_tests() -> list[str]:
    """The test program of each room that has tests; the largest first, so that it is not left over."""
    files = (path.relative_to(ROOT / "tern").parts[0] for path in ROOT.glob("tern/**/*_test.cpp"))
    rooms = [room for room, _ in Counter(files).most_common()]
    rooms.sort(key=lambda room: room != "testing")  # Its few tests simulate whole clusters.
    return [f"{room}_tests" for room in rooms]


def unit_programs() -> list[str]:
    """The unit test programs and the fuzz targets."""
    fuzzers = re.findall(r"tern_fuzz_target\((\w+)", (ROOT / "CMakeLists.txt").read_text())
    return [*room_tests(), *(f"fuzz_{name}" for name in fuzzers)]


def run_units(tier: Tier, preset: str, names: Sequence[str]) -> None:
    """Runs test programs, and fuzz targets on their corpus."""
    tier.build(preset, *names)
    tests = [name for name in names if name.endswith("_tests")]
    tier.run(*(program(preset, name, GTEST_FILTER=f"-{CPU_TIMED}") for name in tests))
    for corpus in sorted(ROOT.glob("tests/fuzz/corpus/*")):
        if (name := f"fuzz_{corpus.name}") in names:
            tier.step(f"corpus {corpus.name}", f"build/{preset}/bin/{name}", str(corpus))


def java(*packages: str) -> dict[str, str]:
    """Upstream's jar and our Java programs: what tests of both sides find in their environment."""
    subprocess.run(["./dev", "java", *packages], cwd=ROOT, check=True)
    lines = (ROOT / "build" / "java" / "environment").read_text().splitlines()
    return dict(line.split("=", 1) for line in lines)


def run_tier(tier: Tier, body: Callable[[Tier], None]) -> Tier:
    print(f"\n== {tier.name}", flush=True)
    begin = time.monotonic()
    try:
        body(tier)
    except subprocess.CalledProcessError as error:  # it has said why
        tier.counts.failed += 1
        tier.counts.failures.append(f"{tier.name}: {' '.join(error.cmd)} failed")
    tier.finish()
    tier.run_s = time.monotonic() - begin - tier.build_s
    return tier


def run_tiers(
    known: Sequence[Callable[[Tier], None]],
    names: Sequence[str],
    late_work: Mapping[str, Build],
    make_tier: Callable[[str, BuildAhead], Tier] = Tier,
) -> int:
    """Runs the named tiers. `late_work` is what a tier can have built while earlier ones wait."""
    bodies = {body.__name__: body for body in known}
    unknown = [name for name in names if name not in bodies]
    if unknown:
        print(f"unknown tier: {unknown[0]}; the tiers are: {' '.join(bodies)}", file=sys.stderr)
        return 2
    # Tests and background builds have sessions of their own, so no signal to this one stops them.
    for stop in [signal.SIGTERM, signal.SIGHUP]:
        if signal.getsignal(stop) == signal.SIG_DFL:
            signal.signal(stop, signal.default_int_handler)
    begin_ns = time.time_ns()
    builds = [work for name, work in late_work.items() if name in names]
    with closing(BuildAhead(ROOT, LOGS / "built-ahead.log", builds)) as ahead:
        tiers = [run_tier(make_tier(name, ahead), bodies[name]) for name in names]
    total = Counts()
    for tier in tiers:
        total.add(tier.counts)
    print_costs("build targets", list(target_costs(ROOT / "build", begin_ns)))
    print_costs("tests", total.costs)
    print(f"\n{'tier':<12} {'building':>9} {'running':>9}")
    for tier in tiers:
        print(f"{tier.name:<12} {tier.build_s:7.0f} s {tier.run_s:7.0f} s  {tier.counts}")
    if total.failures:
        print("\n== failed\n" + "\n".join(f"  {failure}" for failure in total.failures))
        # The names again, without details, so that the end of a truncated log has all of them.
        print("\n== names of the failed tests")
        for failure in total.failures:
            print(" ", failure.splitlines()[0])
    print(f"\n{total}")
    return 1 if total.failed else 0
