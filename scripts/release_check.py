#!/usr/bin/env python3
"""Runs the slow checks, and those with fresh seeds. By default, it runs the parts that have not passed
since the last change to what they test.

TERN_FIRST_SEED repeats the seeds of an earlier run. Keep each failing seed as a test.
"""

import argparse
import json
import os
import secrets
import shutil
import subprocess
import sys
import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from functools import partial

from build_ahead import BuildAhead
from release_record import Record, Step
from test_programs import Counts, Program
from tiers import (
    CPU_TIMED,
    JOBS,
    REPETITIONS,
    ROOT,
    Tier,
    java,
    program,
    run_tiers,
    run_units,
    unit_programs,
)

FIRST_SEED = os.environ.pop("TERN_FIRST_SEED", None) or str(secrets.randbelow(2**31))
SEEDS_PER_SCENARIO = os.environ.pop("TERN_SEEDS", "100")
NEWER_AERON = "1.49.3"
OTHER_SQLITE = ["3.50.4", "3.53.4"]
RECORD = ROOT / "build/release-record.json"

# With the address sanitizer the simulator's many stacks take twice the time when those that were
# left are watched, too.
QUICK_ASAN = {"ASAN_OPTIONS": "detect_stack_use_after_return=0"}
# The simulator's tests that are not worth a sanitizer's time: that planted faults, mistakes made on
# purpose, are found, that seeds which failed once are good, and that a seed is a run.
# The long scripts after these repeat one story many times, over code that the scenarios' seeds run
# under the sanitizer too.
WITHOUT_SANITIZER = (
    "*Planted*:*Regressions*:*IsTheSameForTheSameSeed*"
    ":*/EveryDamage.*:*/EveryWrite.*:*/ElectionStories.*:Pains.*:MembersDamage.*:SevenMembers.*:ASplitElection.*"
    ":AnAbandonedChange.*:ARecordingThatTheArchiveHasNotConfirmed.*:BackupScenario.*"
    ":AnInstallation.SurvivesAPowerFailure*:Retention.LetsABackupReturn*:AVoter.*:MembersStop.*"
    ":ADamagedEntry.*:ASnapshotOnAFollower.IsNotReportedAsCompared:TheLogReader.*PurgeTheirLogs"
    ":Security.ASealedSeed*:Security.Rolls*:Security.AService*:Security.AUsers*"
    ":Security.AQueue*:Security.ReplacesTheMembers*"
)


def unit_tests_with(word: str) -> list[str]:
    paths = [path for path in ROOT.glob("tern/**/*_test.cpp") if word in path.read_text()]
    return sorted({f"{path.relative_to(ROOT / 'tern').parts[0]}_tests" for path in paths})


def repetitions(tier: Tier) -> None:
    environment = java()
    tier.build("debug", *REPETITIONS)
    tier.run(
        *(
            program("debug", name, JOBS, GTEST_FILTER=tests, **environment)
            for name, tests in REPETITIONS.items()
        )
    )


def models(tier: Tier) -> None:
    names = ["consensus_model", "consensus_model_of_five"]
    tier.build("debug", *names)
    tier.steps({name: [f"build/debug/bin/{name}"] for name in names}, JOBS)


def analyzer(tier: Tier) -> None:
    tier.step("analyzer", "./dev", "lint", "analyzer")


def proxies(tier: Tier) -> None:
    """The conformance suite of every client behind every proxy."""
    subprocess.run(["./dev", "clients"], cwd=ROOT, check=True)
    tier.build("debug", "tern", "http_member")
    check = ["clients/check", "test", "build/debug/bin/tern", "-k", "Behind"]
    tier.step("conformance", "env", "TERN_EVERY_PROXY=1", *check)


def sanitizers(tier: Tier) -> None:
    run_units(tier, "asan", unit_programs())
    tier.build("asan", "sim_tests")
    tier.build("tsan", "thread_tests")
    tier.run(
        program("tsan", "thread_tests", GTEST_FILTER=f"-{CPU_TIMED}"),
        program("asan", "sim_tests", 4 * JOBS, GTEST_FILTER=f"-{WITHOUT_SANITIZER}", **QUICK_ASAN),
    )


def same(tier: Tier) -> None:
    tier.step("determinism across builds", "./dev", "same", "3")


def scaling(tier: Tier) -> None:
    names = ["client_tests", "cluster_tests", "driver_tests", "integration_tests"]
    environment = java()
    tier.build("debug", *names)
    tier.run(
        *(program("debug", name, 1, GTEST_FILTER=CPU_TIMED, **environment) for name in names),
        jobs=1,
    )


def packages(tier: Tier) -> None:
    tier.build("debug", "tern", "tern_static")
    tier.steps(
        {
            "debian": ["tests/install/debian_test.py", "build/debug"],
            "source": ["tests/install/link_test.py", "build/debug", "source"],
            "headers": ["tests/install/link_test.py", "build/debug", "headers"],
        },
        JOBS,
    )


def artifacts(tier: Tier) -> None:
    """What `./dev release` builds, on this machine and on bare Debian 12 and 13."""
    subprocess.run(["./dev", "release"], cwd=ROOT, check=True)
    packages = ["contents", "libraries", "crate", "clients", "clients-from-git"]
    for step in [*packages, "sealed-upgrade"]:
        tier.step(step, "tests/install/release_test.py", "build/dist", step)
    for codename in ["bookworm", "trixie"]:
        tier.step(codename, "tests/install/bare_test.py", codename, "install", "build/dist")


def bare(tier: Tier) -> None:
    """The README's two commands and a release on bare Debian 12; a build on bare Debian 13."""
    tier.step("bookworm", "tests/install/bare_test.py", "bookworm", "dev", "run", "test")
    everything = "build library"  # the program and libtern.so, as pip builds them
    tier.step("trixie", "tests/install/bare_test.py", "trixie", "dev", "run", everything)
    tier.step("release", "tests/install/bare_test.py", "bookworm", "dev", "release")


def git(tier: Tier) -> None:
    subprocess.run(["./dev", "bindings"], cwd=ROOT, check=True)
    for language in ["python", "rust"]:
        tier.step(language, f"bindings/{language}/check", "install")


def prove(tier: Tier) -> None:
    """Every planted fault has a test that must find it, which `./dev lint arrows` checks."""
    units = unit_tests_with("PlantedFault")
    rows = (ROOT / "tests/planted_faults.txt").read_text().splitlines()
    listed = [row.split() for row in rows if not row.startswith("#")]
    os.environ.update(java())
    tier.build("debug", "sim_tests", *units, *(name for _, name, _ in listed))
    fails_only_with_it = '"$@" && ! TERN_PLANT=$0 "$@"'
    tier.steps(
        {
            fault: [
                "sh",
                "-c",
                fails_only_with_it,
                fault,
                f"build/debug/bin/{name}",
                f"--gtest_filter={test}",
            ]
            for fault, name, test in listed
        },
        len(listed),
    )
    tier.run(
        program("debug", "sim_tests", 4 * JOBS, GTEST_FILTER="-*/EveryDamage.*:*Regressions*"),
        *(program("debug", name, GTEST_FILTER=f"-{CPU_TIMED}") for name in units),
    )


def seeds(tier: Tier) -> None:
    tier.build("release", "tern")
    tier.step("demo", "build/release/bin/tern", "demo")
    simulator = [str(ROOT / "build/release/bin/tern"), "sim"]
    chosen = ["--first-seed", FIRST_SEED, "--seeds", SEEDS_PER_SCENARIO]
    for line in subprocess.check_output([*simulator, "--list"], text=True).splitlines():
        scenario = line.split()[0]
        print(f"   {SEEDS_PER_SCENARIO} seeds of {scenario}", flush=True)
        tier.step(f"{scenario} {SEEDS_PER_SCENARIO}", *simulator, "--scenario", scenario, *chosen)


def scripts(tier: Tier) -> None:
    """The simulator's scripts, the property tests and the tests that draw faults for real processes."""
    fresh = java() | {"TERN_FIRST_SEED": FIRST_SEED, "RC_PARAMS": f"seed={FIRST_SEED}"}
    tier.build("debug", "sim_tests", "fault_tests")
    tier.run(
        program("debug", "sim_tests", 4 * JOBS, GTEST_FILTER="-*Planted*:*Regressions*", **fresh),
        program("debug", "fault_tests", 1, GTEST_FILTER="*Garbage*:*Cycle*", **fresh),
    )


def files(tier: Tier) -> None:
    """Every kind of damage to every kind of file, with real processes."""
    every = java() | {"GTEST_FILTER": "*/EveryFile.*", "TERN_SOAK_STRIDE": "1"}
    tier.build("debug", "fault_tests")
    tier.run(program("debug", "fault_tests", 4 * JOBS, **every), jobs=4 * JOBS)


def power(tier: Tier) -> None:
    """Power cuts on ext4 and XFS, with direct and with buffered writes."""
    tier.build("debug", "http_member", "tern")
    tier.step("cuts", "tests/http/power_cut_test.py", "build/debug/bin")


def sqlite(tier: Tier) -> None:
    """Members with three versions of SQLite. The other two come from conda-forge."""
    if not shutil.which("micromamba"):
        sys.exit("the part `sqlite` needs micromamba, which installs other versions of SQLite")
    libraries = []
    for version in OTHER_SQLITE:
        prefix = ROOT / "build/sqlite" / version
        if not (prefix / "lib/libsqlite3.so.0").exists():
            create = ["micromamba", "create", "-qy", "--no-deps", "-c", "conda-forge"]
            subprocess.run([*create, "-p", str(prefix), f"libsqlite={version}"], check=True)
        libraries.append(str(prefix / "lib"))
    tier.build("debug", "tern")
    tier.step("failovers", "tests/http/sqlite_versions_test.py", "build/debug/bin", *libraries)


def rollback(tier: Tier) -> None:
    tier.step("upgrade and rollback", "./dev", "rollback")


def check_application(tier: Tier) -> None:
    for setup in ["application", "clients"]:
        subprocess.run(["./dev", setup], cwd=ROOT, check=True)
    tier.build("release", "tern", "example_order_book_member")
    arguments = [tier.name, "build/release/bin", "--seed", FIRST_SEED]
    tier.step(tier.name, "tests/application/check", *arguments)


def nat(tier: Tier) -> None:
    check_application(tier)


def linearizable(tier: Tier) -> None:
    check_application(tier)


def generated(tier: Tier) -> None:
    """The clients that openapi-generator writes."""
    java()
    tier.build("debug", "tern", "http_member")
    tier.step("Java and Python", "tests/http/generated/check", "build/debug/bin")


def cclient(tier: Tier) -> None:
    """Aeron's C client on Tern's driver."""
    tier.build("debug", "tern")
    tier.step("round trips", "tests/interop/c/check", "build/debug/bin/tern")


def bench(tier: Tier) -> None:
    """Checks only that the benchmarks still run."""
    tier.step("http", "./dev", "bench", "http", "--rounds=1", "--seconds=0.1", "--idle=100")
    tier.step("paced", "./dev", "bench", "paced", "--rounds=1", "--seconds=0.1")
    tier.step("store", "./dev", "bench", "store", "--rounds=1", "--seconds=1", "--accounts=10")
    tier.step("interfaces", "./dev", "bench", "interfaces", "--rounds=1", "--seconds=0.1")
    tier.step("handlers", "./dev", "bench", "handlers", "--rounds=1", "--seconds=0.1")
    tier.step("import", "./dev", "bench", "import", "--rows=1000")
    tier.step("store size", "./dev", "bench", "store-size", "--megabytes=1", "--seconds=1")
    tier.step("expiry", "./dev", "bench", "expiry", "--percent=1", "--seconds=1")
    tier.step("bucket", "./dev", "bench", "bucket", "--rounds=1", "--seconds=1", "--megabytes=50")
    tier.step("hosts", "./dev", "bench", "links", "--check")
    tier.step("links", "./dev", "bench", "links", "--rounds=1")


def soaks(tier: Tier) -> None:
    tier.step("cluster", "./dev", "soak", "cluster", "100", FIRST_SEED)
    tier.step("retention", "./dev", "soak", "retention", "1000", FIRST_SEED)
    tier.step("calls", "./dev", "soak", "calls")
    tier.build("debug", "tern", "http_member")
    relay = ["tests/http/http_test.py", "build/debug/bin", "-k", "relay"]
    tier.step("relay", "env", "TERN_RELAY_KILLS=50", *relay)
    repair = ["tests/http/http_test.py", "build/debug/bin", "RepairTest"]
    tier.step("repair of a 1 GiB log", "env", "TERN_REPAIR_MIB=1024", *repair)


def bucket(tier: Tier) -> None:
    """Members that upload to a real S3 server are killed at times that a fresh seed chooses."""
    subprocess.run(["./dev", "s3"], cwd=ROOT, check=True)
    tier.build("debug", "tern", "typed_member")
    fresh = [f"TERN_SOAK_SEED={FIRST_SEED}", "TERN_SOAK_ROUNDS=20"]
    tier.step("kills", "env", *fresh, "tests/http/bucket_test.py", "build/debug/bin")


def newer(tier: Tier) -> None:
    """The interop tests against a later release of Aeron than the one that `./dev test` uses."""
    jar = ROOT / "build/java/lib" / f"aeron-all-{NEWER_AERON}.jar"
    if not jar.exists():
        copy = "org.apache.maven.plugins:maven-dependency-plugin:3.6.1:copy"
        artifact = f"-Dartifact=io.aeron:aeron-all:{NEWER_AERON}"
        java()  # This installs Maven.
        fetch = ["mvn", "-B", "-q", copy, artifact, f"-DoutputDirectory={jar.parent}"]
        subprocess.run(fetch, cwd=ROOT, check=True)
    tier.step(NEWER_AERON, "env", f"TERN_AERON_JAR={jar}", "./dev", "test", "interop")


# What each part tests, as git pathspecs. A change to any other file leaves its result valid.
PRODUCT = ["tern", "apps", "cmake", "CMake*", "scripts/release_check.py", "scripts/tiers.py"]
SIMULATED = [*PRODUCT, "lab/sim", "lab/*.cpp", "examples"]
PROCESSES = [*SIMULATED, "tests/support", "tests/interop", "tests/faults", "tests/integration"]
HTTP = [
    *PRODUCT,
    "lab/bench",
    "examples",
    "clients",
    "tests/support",
    "tests/http",
    "tests/metrics",
]
INSTALLED = [*SIMULATED, "dev", "packaging", "tests/install", "LICENSE", "README.md", "docs/api.md"]
RELEASED = [*INSTALLED, "bindings", "clients", "scripts/release.sh", "scripts/check_licences.py"]
PARTS = {
    scaling: PROCESSES,
    prove: [*PROCESSES, "tests/plant*"],
    scripts: PROCESSES,
    files: PROCESSES,
    repetitions: [*PROCESSES, "tests/cost"],
    models: ["lab/model", "tern/cluster/consensus/rules", "tern/base"],
    analyzer: ["*.cpp", "*.hpp", ".clang-tidy", "cmake/tidy.cmake"],
    proxies: HTTP,
    sanitizers: [*PROCESSES, "tests/fuzz", "tests/golden"],
    newer: [*PROCESSES, "tests/golden", "tests/metrics"],
    cclient: [*PRODUCT, "tests/interop/c"],
    same: SIMULATED,
    packages: INSTALLED,
    artifacts: RELEASED,
    power: [*PROCESSES, "tests/http"],
    sqlite: HTTP,
    bucket: HTTP,
    rollback: [*PROCESSES, "scripts/rollback.sh", "scripts/build_earlier.sh"],
    git: [*PRODUCT, "bindings"],
    bare: [*RELEASED, "scripts", "tests", "docs/first-cluster.md"],
    nat: [*HTTP, "tests/application"],
    linearizable: [*HTTP, "tests/application"],
    generated: HTTP,
    bench: [*PRODUCT, "clients", "lab/bench"],
    seeds: SIMULATED,
    soaks: [*PROCESSES, "tests/http"],
}


class RecordedTier(Tier):
    """Records each step that passes, and leaves out those that an interrupted run has passed."""

    def __init__(self, record: Record, name: str, ahead: BuildAhead) -> None:
        super().__init__(name, ahead)
        self._record = record
        record.begin(name)

    def run(self, *programs: Program, jobs: int = JOBS) -> None:
        name = " ".join(dict.fromkeys(str(one.path.relative_to(ROOT)) for one in programs))
        self._once(name, partial(super().run, *programs, jobs=jobs))

    def step(self, name: str, *command: str) -> None:
        self._once(name, partial(super().step, name, *command))

    def steps(self, commands: Mapping[str, Sequence[str]], jobs: int) -> None:
        self._once(" ".join(commands), partial(super().steps, commands, jobs))

    def finish(self) -> None:
        if not self.counts.failed:
            self._record.complete(self.name)

    def _once(self, name: str, run: Callable[[], None]) -> None:
        if step := self._record.find(self.name, name):
            print(f"   passed earlier on the same sources: {name}")
            self.counts.add(Counts(passed=step["passed"], skipped=step["skipped"]))
            return
        before, begin = replace(self.counts), time.monotonic()
        run()
        if self.counts.failed == before.failed:
            step = Step(
                passed=self.counts.passed - before.passed,
                skipped=self.counts.skipped - before.skipped,
                seconds=round(time.monotonic() - begin),
                first_seed=FIRST_SEED,
            )
            self._record.add(self.name, name, step)


def main() -> int:
    inputs = {part.__name__: paths for part, paths in PARTS.items()}
    parser = argparse.ArgumentParser(prog="./dev release-check", description=__doc__)
    parser.add_argument("parts", nargs="*", metavar="PART", help=" ".join(inputs))
    parser.add_argument("--status", action="store_true", help="run nothing; exit 1 if any is due")
    parser.add_argument("--json", action="store_true", help="print the status as JSON")
    arguments = parser.parse_args()
    if unknown := [name for name in arguments.parts if name not in inputs]:
        parser.error(f"unknown part: {unknown[0]}; the parts are: {' '.join(inputs)}")
    record = Record(ROOT, RECORD, inputs)
    states = {name: record.status(name) for name in arguments.parts or inputs}
    due = [name for name, (state, _) in states.items() if state != "passed"]
    if arguments.json:
        print(json.dumps({name: {"state": a, "detail": b} for name, (a, b) in states.items()}))
    elif arguments.status or not arguments.parts:
        for name, (state, detail) in states.items():
            print(f"{name:<13}{state:<11}{detail}".rstrip())
    if arguments.status or arguments.json or not (arguments.parts or due):
        return 1 if due else 0
    print(f"To repeat this run, set TERN_FIRST_SEED={FIRST_SEED}", flush=True)
    return run_tiers(list(PARTS), arguments.parts or due, {}, partial(RecordedTier, record))


if __name__ == "__main__":
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        sys.exit(130)
