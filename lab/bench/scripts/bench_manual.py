"""Regenerates the tables and the chart of the manual. Run it as root on an idle machine.

Each section is written as soon as it is measured. A section that fails keeps its earlier text.
"""

import argparse
import os
import platform
import re
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

import bench_tables as tables
from bench_common import PEERS, ROOT, find_tern, output_of

PAGES = [ROOT / "docs/performance.md", ROOT / "docs/reference/benchmarks.md"]
CHART = "images/latency-by-load.svg"
SECTION_TIMEOUT_S = 3600


@dataclass(frozen=True)
class Section:
    command: str
    sizes: str
    tiny_sizes: str
    table: Callable[[str], tables.Table] | None  # None draws the chart.


# Several benchmarks measure the same quantity. The manual shows it in only one table.
SECTIONS = {
    "sustained": Section(
        "cluster --only=sustained --column='calls single' --json",
        "--rounds=5",
        "--rounds=1 --sustain=3 -Dtern.cluster.snapshot.log.length=8m",
        lambda output: tables.without(tables.by_column(output), ", ns$"),
    ),
    "durable": Section(
        "cluster --sync --only=echo --only=idle --only=throughput --in-flight=1m --json"
        " --column=upstream --column=tern --column='calls single' --column='calls shared'"
        " --column='bare quorum' --column='bare disk'",
        "--rounds=5 --seconds=1 --messages=1000 --warm-up=500",
        "--rounds=1 --seconds=0.1 --messages=10 --warm-up=0",
        lambda output: tables.without(tables.by_column(output), "calls|, ns$"),
    ),
    "paced": Section("paced", "--rounds=5 --seconds=1.5", "--rounds=1 --seconds=0.1", tables.paced),
    "store": Section(
        "store", "--rounds=5 --seconds=5", "--rounds=1 --seconds=1 --accounts=10", tables.printed
    ),
    "store-size": Section(
        "store-size", "--megabytes 50 5000", "--megabytes=1 --seconds=1", tables.printed
    ),
    "links": Section("links", "--rounds=5 --seconds=2", "--rounds=1 --seconds=0.1", tables.printed),
    "defaults": Section(
        "defaults",
        "--rounds=5 --seconds=2",
        "--rounds=1 --seconds=0.05 --sessions=5",
        lambda output: tables.without(tables.first_values(output), "run_member|tern node"),
    ),
    "security": Section(
        "security --sync",
        "--rounds=7 --seconds=1 --messages=2000",
        "--rounds=2 --seconds=0.05 --messages=10 --clients=5",
        tables.printed,
    ),
    "http": Section(
        "http --json --idle=100",
        "--rounds=5 --seconds=2",
        "--rounds=1 --seconds=0.05",
        tables.http,
    ),
    "failover": Section(
        "failover --disk --overload=1 --json", "--rounds=7", "--rounds=1", tables.waits
    ),
    "kill": Section(
        "cluster --sync --only=kill --column=tern --json",
        "--rounds=5",
        "--rounds=1",
        lambda output: tables.without(tables.by_column(output), "memory"),
    ),
    "transfer": Section("transfer --json", "--rounds=101", "--rounds=1", tables.waits),
    "join": Section("join", "--rounds=9 --state=50m", "--rounds=1 --state=2m", tables.first_values),
    "transport": Section(
        "transport --json",
        "--rounds=5 --warm-up=1 --seconds=1",
        "--rounds=1 --warm-up=0 --seconds=0.1",
        tables.by_row,
    ),
    "interfaces": Section(
        "interfaces --json", "--rounds=5", "--rounds=1 --seconds=0.1", tables.by_row
    ),
    "handlers": Section("handlers --json", "--rounds=5", "--rounds=1 --seconds=0.1", tables.by_row),
    "network": Section(
        "network --json",
        "--rounds=5 --messages=50000 --warm-up=30000",
        "--rounds=1 --messages=10 --warm-up=0",
        tables.by_row,
    ),
    "archive": Section(
        "archive --dir=/var/tmp --json",
        "--rounds=11 --volume=512m --recordings=1000",
        "--rounds=1 --volume=4m --recordings=10 --messages=10",
        tables.by_row,
    ),
    "chart": Section(
        "cluster --sync --only=rate --column=upstream --column=tern",
        "--rounds=3 --seconds=1",
        "--rounds=1 --seconds=0.1 --warm-up=0",
        None,
    ),
    "snapshot": Section(
        "snapshot --only=in_background_ms --only=bare_quorum_ms",
        "--rounds=5",
        "--rounds=1 --state=2m",
        tables.printed,
    ),
}


def describe_machine() -> str:
    model = re.search(r"model name\s*: (.*)", Path("/proc/cpuinfo").read_text())
    memory = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") >> 30
    kernel = ".".join(platform.release().split(".")[:2])
    return (
        f"{len(os.sched_getaffinity(0))} CPUs ({model[1] if model else platform.machine()}), "
        f"{memory} GiB, Linux {kernel}"
    )


def stolen_seconds() -> float:
    """How long the hypervisor has kept the average CPU waiting since the machine started."""
    ticks = int(Path("/proc/stat").read_text().split()[8])
    return ticks / os.sysconf("SC_CLK_TCK") / os.sysconf("SC_NPROCESSORS_ONLN")


def describe_software(name: str) -> str:
    """Names what the section's figures depend on, other than Tern and the machine."""
    if name == "links":
        return f", `rmem_max={Path('/proc/sys/net/core/rmem_max').read_text().strip()}`"
    if name == "http":
        etcd = output_of(PEERS / "usr/bin/etcd", "--version").split()[2]
        nats = output_of(PEERS / "usr/sbin/nats-server", "--version").split()[-1]
        return f", etcd {etcd}, NATS {nats}"
    if name in ["durable", "security", "transport", "network", "archive", "chart"]:
        return f", Aeron {os.environ['TERN_AERON_VERSION']}"
    return ""


def run_bench(tern: str, name: str, *options: str) -> str:
    peers = [f"--etcd={PEERS}/usr/bin/etcd", f"--nats={PEERS}/usr/sbin/nats-server"]
    program = {
        "links": [sys.executable, f"{ROOT}/lab/bench/scripts/bench_links.py", f"--tern={tern}"],
        "paced": [sys.executable, f"{ROOT}/lab/bench/scripts/bench_paced.py"],
        "interfaces": [sys.executable, f"{ROOT}/lab/bench/scripts/bench_interfaces.py"],
        "handlers": [sys.executable, f"{ROOT}/lab/bench/scripts/bench_handlers.py"],
        "store": [sys.executable, f"{ROOT}/lab/bench/scripts/bench_store.py"],
        "store-size": [sys.executable, f"{ROOT}/lab/bench/scripts/bench_store_size.py"],
        "http": [f"{PEERS}/bench", f"--tern={tern}", *peers],
    }.get(name, [tern, "bench", name])
    return output_of(*program, *options, timeout=SECTION_TIMEOUT_S)


def pages_of_sections(pages: list[Path]) -> dict[str, Path]:
    """Maps each section that one of the pages has to that page."""
    return {
        name: page
        for name in SECTIONS
        for page in pages
        if f"<!--bench:{name}-->" in page.read_text()
    }


def split_page(page: Path, name: str) -> tuple[str, str]:
    """Returns the text before and after a section's figures, including the markers."""
    before, begin, rest = page.read_text().partition(f"<!--bench:{name}-->\n")
    figures, end, after = rest.partition("<!--/bench-->\n")
    if not end or "<!--bench:" in figures:
        raise ValueError(f"{page} needs the lines <!--bench:{name}--> and <!--/bench-->")
    return before + begin, end + after


def regenerate(name: str, tern: str, page: Path, is_tiny: bool, python: str | None) -> None:
    split_page(page, name)
    section = SECTIONS[name]
    command = f"{section.command} {section.tiny_sizes if is_tiny else section.sizes}".strip()
    begin, stolen_before = time.monotonic(), stolen_seconds()
    if section.table:
        words = shlex.split(command)
        if name == "store" and python:
            words.append(f"--python={python}")
            command += " --python=PYTHON"
        figures = tables.markdown(section.table(run_bench(tern, *words)))
    else:
        with tempfile.TemporaryDirectory() as scratch:
            run_bench(tern, *shlex.split(command), f"--chart={scratch}/chart.svg")
            (page.parent / CHART).parent.mkdir(exist_ok=True)
            shutil.copyfile(f"{scratch}/chart.svg", page.parent / CHART)
        command += " --chart=chart.svg"
        figures = f"![Latency against offered load for Aeron and Tern]({CHART})"
    source = f"`./dev bench {command.replace(' --json', '')}` on {describe_machine()}"
    steal = 100 * (stolen_seconds() - stolen_before) / (time.monotonic() - begin)
    source += f"{describe_software(name)}, {steal:.0f} % steal time"
    before, after = split_page(page, name)
    page.write_text(f"{before}\n{figures}\n\nFrom {source}.\n\n{after}")


def main() -> int:
    parser = argparse.ArgumentParser("./dev bench manual", description=__doc__)
    parser.add_argument("sections", nargs="*", metavar="SECTION", help=" ".join(SECTIONS))
    parser.add_argument("--tern", type=Path, help="the program (default: a release build)")
    parser.add_argument("--page", type=Path, help="rewrite this copy of one of the pages")
    parser.add_argument("--python", help="a Python that has tern_cluster, for the store's table")
    parser.add_argument("--tiny", action="store_true", help="only test that the sections run")
    arguments = parser.parse_intermixed_args()
    pages = pages_of_sections([arguments.page] if arguments.page else PAGES)
    if not set(arguments.sections) <= set(pages):
        parser.error("the sections are: " + " ".join(pages))
    if arguments.tiny and any(ROOT / "docs" in page.resolve().parents for page in pages.values()):
        parser.error("--tiny gives meaningless figures, so --page must name a copy outside docs/")
    if "TERN_AERON_VERSION" not in os.environ:
        parser.error("run this through ./dev, which provides Aeron's jar")
    tern = find_tern(arguments.tern)
    failed = []
    for name in arguments.sections or pages:
        begin = time.monotonic()
        try:
            regenerate(name, tern, pages[name], arguments.tiny, arguments.python)
            print(f"== {name}: written after {time.monotonic() - begin:.0f} s", flush=True)
        except (OSError, ValueError, LookupError, subprocess.SubprocessError) as error:
            print(f"== {name}: FAILED: {error}", flush=True)
            failed.append(name)
    if failed:
        print("To repeat what failed: ./dev bench manual", *failed)
    return 1 if failed else 0


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        sys.exit(130)
