"""Measures a synced cluster's throughput with 0, 1 and 20 ms of one-way delay between members.

It needs root. Other options go to `tern bench cluster`, such as -D NAME=VALUE.
"""

import argparse
import json
import os
import signal
import subprocess
import sys
import tempfile
from pathlib import Path
from statistics import median

from bench_common import find_tern, output_of, run_bench
from bench_hosts import Hosts
from bench_hosts_check import check

DELAYS_MS = [0, 1, 20]
ISOLATED = ["unshare", "--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"]


def measure(hosts: Hosts, rounds: int, options: list[str]) -> None:
    rates: dict[str, dict[int, list[float]]] = {}
    for _ in range(rounds):
        for delay in DELAYS_MS:
            hosts.line.delay_s = delay / 1000
            report = json.loads(output_of(*hosts.command("--only=throughput", *options)))
            for column, figures in report.items():
                for length in ["32 B", "1 KiB"]:
                    for rate in figures[f"{length}, messages/s"]:
                        rates.setdefault(f"{column}, {length}", {}).setdefault(delay, []).append(
                            rate
                        )
    titles = "".join(f"{f'{2 * delay} ms round trip':>20}{'ratio':>8}" for delay in DELAYS_MS[1:])
    print(f"{'messages/s':<24}{'no delay':>12}{titles}")
    for name, by_delay in rates.items():
        base, *delayed = map(median, by_delay.values())
        cells = "".join(f"{rate:>20.0f}{rate / base:>8.2f}" for rate in delayed)
        print(f"{name:<24}{base:>12.0f}{cells}")


def compare_latency(hosts: Hosts, rounds: int, baseline: Path, options: list[str]) -> None:
    hosts.line.delay_s = 0.001
    parts = ["--only=echo", "--messages=300", "--warm-up=50", *options]
    p50s: dict[str, list[float]] = {str(baseline): [], hosts.tern: []}
    for _ in range(rounds):
        for program, values in p50s.items():
            report = json.loads(output_of(program, *hosts.command(*parts)[1:]))
            values += [p50 for each in report.values() for p50 in each["round trip 32 B p50, us"]]
    before, after = map(median, p50s.values())
    print(f"p50 with a 2 ms round trip: {after:.0f} us, {after / before:.2f} of the baseline's")


def run_isolated(tern: str, parent: Path) -> int:
    with tempfile.TemporaryDirectory(prefix="tern-bench-", dir=parent.resolve()) as data:
        command = [*ISOLATED, sys.executable, *sys.argv, f"--tern={tern}", f"--inside={data}"]
        with subprocess.Popen(command, start_new_session=True) as child:
            try:
                return child.wait()
            except KeyboardInterrupt:
                os.killpg(child.pid, signal.SIGTERM)
                child.wait()
                raise


def main() -> int:
    parser = argparse.ArgumentParser("./dev bench links", description=__doc__, allow_abbrev=False)
    parser.add_argument("--tern", type=Path, help="the program (default: a release build)")
    parser.add_argument("--dir", type=Path, default="/var/tmp", help="parent of the members' data")
    parser.add_argument("--rounds", type=int, default=5, help="number of rounds (default: 5)")
    parser.add_argument("--column", action="append", help="a system (default: 'calls single')")
    parser.add_argument("--baseline", type=Path, help="compare the p50 with this tern instead")
    parser.add_argument("--check", action="store_true", help="test --hosts instead of measuring")
    parser.add_argument("--inside", type=Path, help=argparse.SUPPRESS)
    arguments, options = parser.parse_known_args()
    if os.geteuid() != 0:
        parser.error("network namespaces need root")
    if arguments.rounds < 1 or not arguments.dir.is_dir():
        parser.error("--rounds must be positive, and --dir must be a directory")
    tern = find_tern(arguments.tern)
    if arguments.inside is None:
        return run_isolated(tern, arguments.dir)
    hosts = Hosts(tern, arguments.inside)
    if arguments.check:
        check(hosts)
    else:
        columns = [f"--column={name}" for name in arguments.column or ["calls single"]]
        if arguments.baseline:
            compare_latency(
                hosts, arguments.rounds, arguments.baseline.resolve(), columns + options
            )
        else:
            measure(hosts, arguments.rounds, columns + options)
    return 0


if __name__ == "__main__":
    run_bench("links", main)
