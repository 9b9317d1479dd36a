"""Turns the output of benchmarks into Markdown tables."""

import json
import re
from statistics import median

Table = list[list[str]]
Rounds = dict[str, dict[str, list[float]]]

TITLES = {
    "upstream": "Aeron",
    "calls single": "Calls, `single`",
    "disk alone": "Raw file I/O",
    "with a log": "File I/O through a log buffer",
    "p50_us": "Round trip p50, µs",
    "p99_us": "Round trip p99, µs",
    "32_B_million_per_s": "32 B, M msgs/s",
    "1_KiB_MB_per_s": "1 KiB, MB/s",
    "frozen_host_ms": "Frozen host, ms",
    "frozen_disk_ms": "Frozen disk, ms",
    "longest_wait_ms": "Transfer, ms",
}


def cell(text: str) -> str:
    """Numbers are rounded to three significant digits."""
    if re.fullmatch(r"-?\d+(\.\d+)?(e-\d+)?", text):
        value = float(f"{float(text):.3g}")
        return f"{value:,.0f}" if abs(value) >= 100 else f"{round(value, 3):g}"
    if text in TITLES or text.startswith("etcd"):
        text = TITLES.get(text, text)
    else:
        text = text[:1].upper() + text[1:]
    return re.sub(r"\bus\b", "µs", text).replace("|", r"\|")


def markdown(table: Table) -> str:
    if len(table) < 2:
        raise ValueError("the benchmark printed no table")
    width = len(table[0])
    lines = [[cell(text) for text in (row + [""] * width)[:width]] for row in table]
    lines.insert(1, ["---"] + ["--:"] * (width - 1))
    return "\n".join("| " + " | ".join(line) + " |" for line in lines)


def printed(output: str) -> Table:
    """Reads a table whose columns are two or more spaces apart, without its targets."""
    rows = [re.split(r" {2,}", line.strip()) for line in output.splitlines()]
    return [[text for text in row if text != "target"] for row in rows if len(row) > 1]


def without(table: Table, pattern: str) -> Table:
    """Leaves out the rows and columns whose titles match, and the rows that are then empty."""
    kept = [i for i, title in enumerate(table[0]) if not re.search(pattern, title, re.IGNORECASE)]
    rows = [[row[i] for i in kept if i < len(row)] for row in table]
    return [row for row in rows if any(row[1:]) and not re.search(pattern, row[0], re.IGNORECASE)]


def paced(output: str) -> Table:
    header, *rows = printed(output)
    return [["Median", *header], *(row + [""] * (len(header) + 1 - len(row)) for row in rows)]


def medians(rounds: Rounds) -> Table:
    """Leaves out rows and columns that have no value."""
    names = dict.fromkeys(name for row in rounds.values() for name in row)
    columns = [name for name in names if any(row.get(name) for row in rounds.values())]
    return [["Median", *columns]] + [
        [title, *(str(median(row[name])) if row.get(name) else "" for name in columns)]
        for title, row in rounds.items()
        if any(row.values())
    ]


def by_row(output: str) -> Table:
    return medians(json.loads(output))


def by_column(output: str) -> Table:
    return [list(column) for column in zip(*by_row(output), strict=True)]


def waits(output: str) -> Table:
    return [["Time without a reply", "Median", "Highest"]] + [
        [name, str(median(values)), str(max(values))]
        for name, values in json.loads(output).items()
        if name.endswith("_ms")
    ]


def first_values(output: str) -> Table:
    return [row[:2] for row in printed(output)]


def http(output: str) -> Table:
    rounds = json.loads(output)["rounds"]
    systems = ["Tern native", "Tern HTTP", "bare HTTP", "etcd", "JetStream"]
    rows = {
        "write p50, us": ["call p50, us", "put p50, us"],
        "linearizable read p50, us": ["query p50, us", "read p50, us"],
        "writes/s": ["calls/s", "puts/s"],
        "reads/s": ["queries/s", "reads/s"],
        "live events/s": ["live events/s"],
        "stored events/s": ["stored events/s"],
    }

    def values(system: str, names: list[str]) -> list[float]:
        return [value for name in names for value in rounds.get(f"{system} {name}", [])]

    return medians({row: {each: values(each, rows[row]) for each in systems} for row in rows})
