"""Finds the build targets and the tests that took longest."""

import pathlib
from collections.abc import Iterator, Sequence

Cost = tuple[float, str]  # elapsed seconds, and what took them

SHOWN = 10


def target_costs(build: pathlib.Path, since_ns: int) -> Iterator[Cost]:
    """Reads Ninja's logs, whose columns are start, end, modification time, output and command."""
    for log in build.glob("*/.ninja_log"):
        rows = (line.split("\t") for line in log.read_text().splitlines()[1:])
        # A command with several outputs has a row for each.
        commands = {row[4]: row for row in rows if len(row) == 5 and int(row[2]) >= since_ns}
        for start_ms, end_ms, _, output, _ in commands.values():
            name = output.removeprefix("CMakeFiles/")
            yield (int(end_ms) - int(start_ms)) / 1000, f"{log.parent.name}: {name}"


def print_costs(kind: str, costs: Sequence[Cost]) -> None:
    if costs:
        print(f"\n== the slowest {kind}")
    for seconds, name in sorted(costs, reverse=True)[:SHOWN]:
        print(f"{seconds:7.1f} s  {name}")
