"""Measures latency and CPU use at ordinary rates, beside a bare quorum that sleeps until an event.

Each figure is of three new members on this machine, and is the median of the rounds. A ratio is the
median of the rounds' ratios to the better of the two bare programs.
"""

import argparse
import json
import subprocess
import sys
import time
from collections import defaultdict
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from pathlib import Path
from statistics import median

from bench_common import ROOT, Members, output_of, run_bench

TERN = ["single", "shared"]
BARE = ["thread", "direct"]
LOADS = {"one call at a time": 0, "1,000 calls/s": 1_000, "10,000 calls/s": 10_000}
IDLE = "idle with a timer: CPU, %"
READY_TIMEOUT_S = 30
SETTLING_S = 6  # The members take this long to close the last client's streams.

Rounds = dict[str, dict[str, list[float]]]  # by figure and system


class Cluster:
    """Three running members, which `stack` stops."""

    def __init__(self, stack: ExitStack, programs: Path, parent: Path, system: str) -> None:
        members = Members(stack, parent, READY_TIMEOUT_S)
        self._program = programs / ("paced_member" if system in TERN else "event_quorum")
        self._address = members.addresses if system in TERN else str(members.port)
        self._members = members.processes
        if system in TERN:
            members.start_tern([self._program, "member", f"-Dtern.node.threading={system}"])
        else:
            command = [str(self._program), "member", self._address]
            members.start(lambda i: [*command, str(i), f"{members.data}/{i}", system])

    def run(self, role: str, *arguments: float, timeout: float = READY_TIMEOUT_S) -> str:
        return output_of(self._program, role, self._address, *map(str, arguments), timeout=timeout)

    @contextmanager
    def cpu_share(self, shares: list[float]) -> Iterator[None]:
        """Appends the mean CPU use of a member during the block, in % of one CPU."""
        before, begin = self._cpu_ns(), time.monotonic_ns()
        yield
        shares.append(100 * (self._cpu_ns() - before) / (time.monotonic_ns() - begin) / 3)

    def _cpu_ns(self) -> int:
        threads = (Path(f"/proc/{member.pid}/task").glob("*/schedstat") for member in self._members)
        return sum(int(path.read_text().split()[0]) for paths in threads for path in paths)


def measure(arguments: argparse.Namespace, system: str, rounds: Rounds) -> None:
    for load, rate in LOADS.items():
        with ExitStack() as stack:
            cluster = Cluster(stack, arguments.programs, arguments.dir, system)
            with cluster.cpu_share(rounds[f"{load}: CPU, %"][system]):
                output = cluster.run(
                    "client", rate, arguments.seconds, timeout=arguments.seconds + 60
                )
            for name in ["p50", "p99"]:
                rounds[f"{load}: {name}, µs"][system].append(json.loads(output)[f"{name}_us"])
            if system in TERN and rate == 0:
                cluster.run("timer")
                time.sleep(SETTLING_S)
                with cluster.cpu_share(rounds[IDLE][system]):
                    time.sleep(arguments.seconds)


def ratios(figure: dict[str, list[float]]) -> dict[str, float]:
    if BARE[0] not in figure:
        return {}
    best = [min(values) for values in zip(*(figure[system] for system in BARE))]
    return {system: median(a / b for a, b in zip(figure[system], best)) for system in TERN}


def print_row(name: str, cells: Sequence[str]) -> None:
    print(f"{name:<32}{''.join(f'{cell:>14}' for cell in cells)}".rstrip())


def main() -> None:
    parser = argparse.ArgumentParser("./dev bench paced", description=__doc__, allow_abbrev=False)
    parser.add_argument("--preset", default="release", help="the build (default: release)")
    parser.add_argument("--dir", type=Path, default="/var/tmp", help="parent of the members' data")
    parser.add_argument("--rounds", type=int, default=5, help="number of rounds (default: 5)")
    parser.add_argument("--seconds", type=float, default=3, help="time for each load (default: 3)")
    parser.add_argument("--json", action="store_true", help="print all rounds and the ratios")
    arguments = parser.parse_args()
    if arguments.rounds < 1 or not 0.1 <= arguments.seconds <= 60 or not arguments.dir.is_dir():
        parser.error("--rounds must be positive, --seconds from 0.1 to 60, and --dir a directory")
    build = ["./dev", "build", arguments.preset, "paced_member", "event_quorum"]
    subprocess.run(build, cwd=ROOT, check=True, stdout=sys.stderr)
    arguments.programs = ROOT / "build" / arguments.preset / "bin"
    rounds: Rounds = defaultdict(lambda: defaultdict(list))
    systems = TERN + BARE
    for number in range(arguments.rounds):
        print(f"round {number + 1} of {arguments.rounds}", file=sys.stderr)
        for i in range(len(systems)):
            measure(arguments, systems[(number + i) % len(systems)], rounds)
    if arguments.json:
        print(json.dumps({"rounds": rounds, "ratios": {k: ratios(v) for k, v in rounds.items()}}))
        return
    print_row("", [*TERN, *(f"bare, {way}" for way in BARE), *(f"{way}/bare" for way in TERN)])
    for name, figure in sorted(rounds.items()):
        digits = 1 if name.endswith("%") else 0
        cells = [f"{median(figure[system]):.{digits}f}" for system in systems if system in figure]
        print_row(name, cells + [f"{ratio:.2f}" for ratio in ratios(figure).values()])


if __name__ == "__main__":
    run_bench("paced", main)
