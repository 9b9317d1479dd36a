#!/usr/bin/env python3
"""Runs the tests, tier by tier, and tells what each took: ./dev test [TIER...]

A tier builds what it needs and runs it. The order is: what is cheap and likely to fail comes first.
"""

import os
import pathlib
import subprocess
import sys
import time
from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from dataclasses import replace

from build_ahead import Build, BuildAhead
from test_programs import Counts, Program, run_programs

ROOT = pathlib.Path(__file__).resolve().parent.parent
JOBS = os.cpu_count() or 1
# Tests of our own processes mostly wait for them: a processor has time for two. It has not for two
# of upstream's, whose members give up when they get no time.
WAITING_JOBS = 2 * JOBS
LOGS = ROOT / "build" / "tests"

# The exit code of a step that this machine does not permit.
SKIPPED = 77

# With the address sanitizer the simulator's many stacks take twice the time when those that were
# left are watched, too.
QUICK_ASAN = {"ASAN_OPTIONS": "detect_stack_use_after_return=0"}
# The simulator's tests that are not worth a sanitizer's time: that planted faults, mistakes made on
# purpose, are found, that seeds which failed once are good, and that a seed is a run.
# The long scripts after these repeat one story many times, over code that the scenarios' seeds run
# under the sanitizer too.
WITHOUT_SANITIZER = (
    "*Planted*:*Regressions*:*IsTheSameForTheSameSeed*"
    ":*/EveryWrite.*:*/ElectionStories.*:Pains.*:MembersDamage.*:SevenMembers.*:ASplitElection.*"
    ":AnAbandonedChange.*:ARecordingThatTheArchiveHasNotConfirmed.*:BackupScenario.*"
    ":AnInstallation.SurvivesAPowerFailure*:Retention.LetsABackupReturn*:AVoter.*:MembersStop.*"
    ":ADamagedEntry.*:ASnapshotOnAFollower.IsNotReportedAsCompared:TheLogReader.*PurgeTheirLogs"
    ":Security.ASealedSeed*:Security.Rolls*:Security.AService*:Security.AUsers*"
    ":Security.AQueue*:Security.ReplacesTheMembers*"
)


# The tests of a suite share upstream's processes, so that suites run whole. These take longest, and
# come first; one that mostly waits runs in shards.
LONG_INTEROP_SUITES = {
    "MixedCluster": 1,
    "JavaServicesInCluster": 1,
    "Archives/ArchiveClientCloses": 4,
    "Driver/Streams": 1,
    "Archives/Replication": 1,
    "Mdc_dynamic/Matrix": 1,
    "Setups/TernArchive": 1,
}


# What only the last tiers need. It is built while the tests of earlier ones wait for their processes.
LATE_BUILDS: dict[str, list[Build]] = {
    "sanitizers": [("asan", "sim_tests"), ("tsan", "thread_tests")],
    "same": [("release", "tern"), ("asan", "simulator")],
}


class Tier:
    """One tier under way: its steps, and what came of them."""

    def __init__(self, name: str, later: Sequence[str], ahead: BuildAhead) -> None:
        self.name = name
        self.later = later  # the tiers that follow
        self._ahead = ahead
        self.counts = Counts()
        self.build_s = 0.0
        self.run_s = 0.0

    def build(self, preset: str, *targets: str) -> None:
        begin = time.monotonic()
        subprocess.run(["./dev", "build", preset, *targets], cwd=ROOT, check=True)
        self.build_s += time.monotonic() - begin

    def late_builds(self) -> None:
        self._ahead.close()
        for build in LATE_BUILDS[self.name]:
            self.build(*build)

    def build_ahead(self) -> None:
        """From here on, the late builds get the CPU time that tests leave unused."""
        self._ahead.start([build for name in self.later for build in LATE_BUILDS.get(name, [])])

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

    def _log(self, name: str) -> pathlib.Path:
        return LOGS / f"{self.name}-{name.replace(' ', '-')}.log"

    def _run_step(self, name: str, command: Sequence[str]) -> int:
        LOGS.mkdir(parents=True, exist_ok=True)
        with self._log(name).open("wb") as output:
            return subprocess.run(
                command, cwd=ROOT, check=False, stdout=output, stderr=subprocess.STDOUT
            ).returncode

    def _count(self, name: str, status: int) -> None:
        if status == 0:
            self.counts.passed += 1
            return
        if status == SKIPPED:
            self.counts.skipped += 1
            return
        log = self._log(name)
        print("\n".join(log.read_text(errors="replace").splitlines()[-40:]))
        print(f"full output: {log.relative_to(ROOT)}")
        self.counts.failed += 1
        self.counts.failures.append(f"{self.name}: {name}")


def program(preset: str, name: str, shards: int = 1, **environment: str) -> Program:
    return Program(ROOT / "build" / preset / "bin" / name, shards, environment)


def by_suite(
    name: str, long_suites: Mapping[str, int], environment: Mapping[str, str]
) -> list[Program]:
    """Each suite by itself, the long ones first, and in as many shards as they say."""
    whole = replace(program("debug", name), environment=environment)
    suites = dict(long_suites) | {suite: 1 for suite in whole.suites() if suite not in long_suites}
    return [replace(whole, suite=suite, shards=shards) for suite, shards in suites.items()]


def room_tests() -> list[str]:
    """The test program of each room that has tests; the largest first, so that it is not left over."""
    files = (path.relative_to(ROOT / "tern").parts[0] for path in ROOT.glob("tern/**/*_test.cpp"))
    rooms = [room for room, _ in Counter(files).most_common()]
    rooms.sort(key=lambda room: room != "testing")  # Its few tests simulate whole clusters.
    return [f"{room}_tests" for room in rooms]


def java(*packages: str) -> dict[str, str]:
    """Upstream's jar and our Java programs: what tests of both sides find in their environment."""
    subprocess.run(["./dev", "java", *packages], cwd=ROOT, check=True)
    lines = (ROOT / "build" / "java" / "environment").read_text().splitlines()
    return dict(line.split("=", 1) for line in lines)


def lint(tier: Tier) -> None:
    for check in ["format", "arrows", "python", "go", "tidy"]:
        tier.step(check, "./dev", "lint", check)


def unit(tier: Tier) -> None:
    rooms = room_tests()
    tier.build("asan", *rooms, "fuzz_targets")
    tier.run(*(program("asan", room) for room in rooms))
    for corpus in sorted(ROOT.glob("tests/fuzz/corpus/*")):
        tier.step(f"corpus {corpus.name}", f"build/asan/bin/fuzz_{corpus.name}", str(corpus))


def integration(tier: Tier) -> None:
    environment = java()
    subprocess.run(["./dev", "browser"], cwd=ROOT, check=True)
    tier.build("debug", "cost_tests", "data_path_tests", "integration_tests", "fault_tests")
    tier.run(program("debug", "cost_tests"))
    tier.build_ahead()
    tier.run(
        program("debug", "fault_tests", 4 * JOBS, **environment),
        program("debug", "integration_tests", 4 * JOBS, **environment),
        program("debug", "data_path_tests"),
        jobs=WAITING_JOBS,
    )
    tier.step("manual", "python3", "tests/docs/run_pages.py", "build/debug/bin")
    tier.step("console", "tests/metrics/console_test.py", "build/debug/bin/tern")


def install(tier: Tier) -> None:
    tier.build("debug", "tern", "tern_static")
    steps = {"debian": ["tests/install/debian_test.py", "build/debug"]}
    for step in ["headers", "package", "source"]:
        steps[step] = ["tests/install/link_test.py", "build/debug", step]
    steps["compatibility"] = ["tests/compatibility/check_headers.py"]
    steps["compatibility rules"] = ["tests/compatibility/breaks_test.py"]
    tier.build_ahead()
    tier.steps(steps, JOBS)


def bindings(tier: Tier) -> None:
    subprocess.run(["./dev", "bindings"], cwd=ROOT, check=True)
    tier.build("debug", "tern", "example_visitors_member", "example_visitors_client")
    tier.build_ahead()
    rust_member = "build/debug/cargo/debug/examples/visitors"
    with tier.step_beside("python lint", "bindings/python/check", "lint"):
        tier.step("rust lint", "bindings/rust/check", "lint")
        tier.step("rust examples", "bindings/rust/check", "build", "build/debug")
    tier.steps(
        {
            "python": ["bindings/python/check", "test", "build/debug", rust_member],
            "rust": ["bindings/rust/check", "test", "build/debug"],
        },
        JOBS,
    )


def sim(tier: Tier) -> None:
    models = ["consensus_model", "consensus_model_of_five", "membership_model"]
    tier.build("debug", "sim_tests", "example_ledger_test", *models)
    tier.build_ahead()
    chosen = WITHOUT_SANITIZER if "sanitizers" in tier.later else "*"  # none runs twice
    transcripts = sorted(str(path) for path in ROOT.glob("sim/model/transcripts/*.txt"))
    of_five = sorted(str(path) for path in ROOT.glob("sim/model/transcripts/five/*.txt"))
    with (
        tier.step_beside(
            "transcripts of five", "build/debug/bin/consensus_model_of_five", "transcript", *of_five
        ),
        tier.step_beside("consensus model", "build/debug/bin/consensus_model"),
        tier.step_beside(
            "transcripts", "build/debug/bin/consensus_model", "transcript", *transcripts
        ),
        tier.step_beside("ledger example", "build/debug/bin/example_ledger_test"),
        tier.step_beside("model of five", "build/debug/bin/consensus_model_of_five"),
        tier.step_beside("membership model", "build/debug/bin/membership_model"),
    ):
        tier.run(program("debug", "sim_tests", 4 * JOBS, GTEST_FILTER=chosen))


def same(tier: Tier) -> None:
    tier.build("debug", "tern")
    tier.late_builds()
    tier.step("determinism across builds", "./dev", "same", "1")
    tier.step("demo in the release build", "build/release/bin/tern", "demo")


def interop(tier: Tier) -> None:
    environment = java("tshark")
    tier.build("debug", "interop_tests")
    subprocess.run(["./dev", "prometheus"], cwd=ROOT, check=True)
    upstream = [
        "java",
        "-cp",
        f"{environment['TERN_JAVA_CLASSES']}:{environment['TERN_AERON_JAR']}",
        "--add-opens",
        "java.base/jdk.internal.misc=ALL-UNNAMED",
    ]
    tier.build_ahead()
    tier.run(*by_suite("interop_tests", LONG_INTEROP_SUITES, environment))
    tier.step(
        "prometheus",
        "tests/metrics/metrics_test.py",
        "build/debug/bin/tern",
        "build/prometheus",
        *upstream,
    )
    tier.step(
        "divergence", "tests/metrics/divergence_test.py", "build/debug/bin/tern", "build/prometheus"
    )


def sanitizers(tier: Tier) -> None:
    tier.late_builds()
    tier.run(
        program("tsan", "thread_tests"),
        program("asan", "sim_tests", 4 * JOBS, GTEST_FILTER=f"-{WITHOUT_SANITIZER}", **QUICK_ASAN),
    )


TIERS: dict[str, Callable[[Tier], None]] = {
    tier.__name__: tier
    for tier in [lint, unit, sim, integration, bindings, install, interop, sanitizers, same]
}


def run_tier(name: str, later: Sequence[str], ahead: BuildAhead) -> Tier:
    print(f"\n== {name}", flush=True)
    tier = Tier(name, later, ahead)
    begin = time.monotonic()
    try:
        TIERS[name](tier)
    except subprocess.CalledProcessError as error:  # it has said why
        tier.counts.failed += 1
        tier.counts.failures.append(f"{name}: {' '.join(error.cmd)} failed")
    tier.run_s = time.monotonic() - begin - tier.build_s
    return tier


def main(names: Sequence[str]) -> int:
    unknown = [name for name in names if name not in TIERS]
    if unknown:
        print(f"unknown tier: {unknown[0]}; the tiers are: {' '.join(TIERS)}", file=sys.stderr)
        return 2
    names = names or list(TIERS)
    with closing(BuildAhead(ROOT, LOGS / "built-ahead.log")) as ahead:
        tiers = [run_tier(name, names[i + 1 :], ahead) for i, name in enumerate(names)]
    total = Counts()
    print(f"\n{'tier':<12} {'building':>9} {'running':>9}")
    for tier in tiers:
        total.add(tier.counts)
        print(f"{tier.name:<12} {tier.build_s:7.0f} s {tier.run_s:7.0f} s  {tier.counts}")
    if total.failures:
        print("\n== failed\n" + "\n".join(f"  {failure}" for failure in total.failures))
        # The names again, without details, so that the end of a truncated log has all of them.
        print("\n== names of the failed tests")
        for failure in total.failures:
            print(" ", failure.splitlines()[0])
    print(f"\n{total}")
    return 1 if total.failed else 0


if __name__ == "__main__":
    try:
        sys.exit(main(sys.argv[1:]))
    except KeyboardInterrupt:
        sys.exit(130)
