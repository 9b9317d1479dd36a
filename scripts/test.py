#!/usr/bin/env python3
"""The tests that every change must pass: ./dev test [TIER...]

All seeds are fixed. The tiers that mostly wait come before those that mostly compile, whose work is
done in the meantime.
"""

import os
import subprocess
import sys
from collections.abc import Mapping
from dataclasses import replace

from test_programs import Program
from tiers import (
    CPU_TIMED,
    FAULT_SEARCHES,
    JOBS,
    REPETITIONS,
    ROOT,
    WAITING_JOBS,
    Tier,
    java,
    program,
    room_tests,
    run_tiers,
    run_units,
    unit_programs,
)

# The tests of a suite share upstream's processes, so that suites run whole. These take longest, and
# come first; one that mostly waits runs in shards.
LONG_INTEROP_SUITES = {
    "MixedCluster": 1,
    "JavaServicesInCluster": 1,
    "Archives/ArchiveClientCloses": 3,
    "Driver/Streams": 1,
    "Archives/Replication": 1,
    "Mdc_dynamic/Matrix": 1,
    "Setups/TernArchive": 1,
}


def by_suite(
    name: str, long_suites: Mapping[str, int], environment: Mapping[str, str]
) -> list[Program]:
    """Each suite by itself, the long ones first, and in as many shards as they say."""
    whole = replace(program("debug", name), environment=environment)
    suites = dict(long_suites) | {suite: 1 for suite in whole.suites() if suite not in long_suites}
    return [replace(whole, suite=suite, shards=shards) for suite, shards in suites.items()]


def lint(tier: Tier) -> None:
    for check in ["format", "arrows", "python", "go"]:
        tier.step(check, "./dev", "lint", check)
    tier.finish_building_ahead()
    tier.step("tidy", "./dev", "lint", "tidy")


def unit(tier: Tier) -> None:
    tier.step("release record", "scripts/release_record_test.py")
    run_units(tier, "debug", unit_programs())


def integration(tier: Tier) -> None:
    environment = java()
    subprocess.run(["./dev", "browser"], cwd=ROOT, check=True)
    subprocess.run(["./dev", "application"], cwd=ROOT, check=True)
    tier.build("debug", "cost_tests", "data_path_tests", "integration_tests", "fault_tests")
    tier.run(program("debug", "cost_tests", GTEST_FILTER=f"-{REPETITIONS['cost_tests']}"))
    tier.build_ahead()
    tier.run(
        program(
            "debug",
            "fault_tests",
            4 * JOBS,
            GTEST_FILTER=f"-{REPETITIONS['fault_tests']}",
            **environment,
        ),
        program(
            "debug",
            "integration_tests",
            4 * JOBS,
            GTEST_FILTER=f"-{CPU_TIMED}:{REPETITIONS['integration_tests']}",
            **environment,
        ),
        program("debug", "data_path_tests"),
        jobs=WAITING_JOBS,
    )
    tier.step("manual", "python3", "tests/docs/run_pages.py", "build/debug/bin")
    with tier.step_beside("console", "tests/metrics/console_test.py", "build/debug/bin/tern"):
        tier.step("application", "tests/application/check", "example", "build/debug/bin")


def install(tier: Tier) -> None:
    tier.build("debug", "tern", "tern_static")
    steps = {
        "kubernetes": [
            "python3",
            "tests/install/kubernetes_test.py",
            str(ROOT / "build/debug/bin/tern"),
        ]
    }
    steps["package"] = ["tests/install/link_test.py", "build/debug", "package"]
    steps["licences"] = ["scripts/check_licences.py", "build/debug/bin/tern_static"]
    steps["headers"] = ["tests/install/installed_headers_test.py"]
    tier.build_ahead()
    tier.steps(steps, JOBS)


def bindings(tier: Tier) -> None:
    subprocess.run(["./dev", "bindings"], cwd=ROOT, check=True)
    tier.build("debug", "tern", "example_visitors_member", "example_visitors_client")
    tier.build_ahead()
    program_in_c = "build/debug/bin/store_in_c"
    compile_c = "cc -std=c99 -Wall -Wextra -Werror -I. tests/languages/store_test.c -o"
    link = "-Lbuild/debug/lib -ltern -Wl,-rpath,build/debug/lib"
    tier.step("store in C", "sh", "-c", f"{compile_c} {program_in_c} {link} && {program_in_c}")
    rust_member = "build/debug/cargo/debug/examples/visitors"
    with tier.step_beside("python lint", "bindings/python/check", "lint"):
        tier.step("rust lint", "bindings/rust/check", "lint")
        tier.step("rust examples", "bindings/rust/check", "build", "build/debug")
    tier.steps(
        {
            "python": ["bindings/python/check", "test", "build/debug"],
            "rust": ["bindings/rust/check", "test", "build/debug"],
            "languages": ["bindings/python/check", "languages", "build/debug", rust_member],
        },
        JOBS,
    )


def clients(tier: Tier) -> None:
    for setup in ["clients", "browser", "s3"]:
        subprocess.run(["./dev", setup], cwd=ROOT, check=True)
    tier.build("debug", "tern", "http_member", "typed_member")
    tier.build_ahead()
    with (
        tier.step_beside("conformance", "clients/check", "test", "build/debug/bin/tern"),
        tier.step_beside("bucket", "tests/http/bucket_test.py", "build/debug/bin"),
    ):
        tier.step("gateway", "tests/http/http_test.py", "build/debug/bin")
        tier.step("lint", "clients/check", "lint")
        tier.step("application lint", "tests/application/check", "lint")


# `./dev release-check models` runs all searches of the model.
SHORT_SEARCH = ["start=2", "terms=3", "entries=2", "crashes=1", "snapshots=1"]


def sim(tier: Tier) -> None:
    models = ["consensus_model", "consensus_model_of_five", "membership_model"]
    tier.build("debug", "sim_tests", "example_ledger_test", *models)
    tier.build_ahead()
    transcripts = sorted(str(path) for path in ROOT.glob("lab/model/transcripts/*.txt"))
    of_five = sorted(str(path) for path in ROOT.glob("lab/model/transcripts/five/*.txt"))
    with (
        tier.step_beside(
            "transcripts of five", "build/debug/bin/consensus_model_of_five", "transcript", *of_five
        ),
        tier.step_beside("consensus model", "build/debug/bin/consensus_model", *SHORT_SEARCH),
        tier.step_beside(
            "transcripts", "build/debug/bin/consensus_model", "transcript", *transcripts
        ),
        tier.step_beside("ledger example", "build/debug/bin/example_ledger_test"),
        tier.step_beside("membership model", "build/debug/bin/membership_model"),
    ):
        selection = {
            "GTEST_FILTER": f"-{FAULT_SEARCHES}:{REPETITIONS['sim_tests']}",
            "TERN_USUAL_SEEDS": "1",
            "TERN_PROVE": "0",
        }
        tier.run(program("debug", "sim_tests", 4 * JOBS, **selection))


def demo(tier: Tier) -> None:
    """What `./dev run` builds. It is the only tier that compiles the libraries with GCC."""
    tier.finish_building_ahead()
    tier.build("demo", "tern_demo")
    tier.step("demo", "build/demo/bin/tern_demo", "demo")


def interop(tier: Tier) -> None:
    environment = java("tshark")
    tier.build("debug", "interop_tests", "example_visitors_client")
    subprocess.run(["./dev", "prometheus"], cwd=ROOT, check=True)
    upstream = [
        "java",
        "-cp",
        f"{environment['TERN_JAVA_CLASSES']}:{environment['TERN_AERON_JAR']}",
        "--add-opens",
        "java.base/jdk.internal.misc=ALL-UNNAMED",
    ]
    tier.build_ahead()
    selection = {"GTEST_FILTER": f"-{REPETITIONS['interop_tests']}"}
    tier.run(*by_suite("interop_tests", LONG_INTEROP_SUITES, environment | selection))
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


def quick(tier: Tier) -> None:
    """The unit tests of each layer with uncommitted changes, and one seed of every scenario."""
    command = ["git", "status", "--porcelain", "--untracked-files=all", "tern"]
    changes = subprocess.check_output(command, cwd=ROOT, text=True)
    names = [name for name in room_tests() if f"tern/{name.removesuffix('_tests')}/" in changes]
    tier.build("debug", "tern", *names)
    seeds = ["--first-seed", "1", "--seeds", "1", "--minutes", "0.2"]
    with tier.step_beside("every scenario", "build/debug/bin/tern", "sim", *seeds):
        tier.run(*(program("debug", name, GTEST_FILTER=f"-{CPU_TIMED}") for name in names))
        tier.step("arrows", "./dev", "lint", "arrows")


TIERS = [sim, integration, bindings, clients, install, interop, unit, lint, demo]
LATE_WORK = {
    "demo": ["build", "demo", "tern_demo"],
    "lint": ["lint", "tidy"],
    "unit": ["build", "debug", *unit_programs()],
}

if __name__ == "__main__":
    os.environ.setdefault("RC_PARAMS", "seed=1")  # RapidCheck would choose one at random.
    try:
        chosen = sys.argv[1:] or [tier.__name__ for tier in TIERS]
        sys.exit(run_tiers([*TIERS, quick], chosen, LATE_WORK))
    except KeyboardInterrupt:
        sys.exit(130)
