"""Times the same requests through every client and command, on three members with the sql service.

Each caller takes ADDRESSES, `call` or `query`, the number of concurrent callers, SECONDS and the
request. It prints the duration of each request in nanoseconds. Each figure is the median of the
rounds.
"""

import argparse
import json
import subprocess
import sys
import tempfile
import time
from collections import defaultdict
from contextlib import ExitStack
from pathlib import Path
from statistics import median
from typing import NamedTuple

import bench_tables as tables
from bench_common import PORTS_PER_MEMBER, ROOT, Members, output_of, run_bench

BUILD = ROOT / "build/release"
TERN = BUILD / "bin/tern"
CALLERS = ROOT / "lab/bench/programs/callers"
ROWS = 500
WRITE = json.dumps({"sql": "UPDATE one SET n = n + 1 WHERE id = ?", "args": [1]})
READ = json.dumps({"sql": "SELECT n FROM one WHERE id = ?", "args": [1]})
INSERT = json.dumps(
    [{"sql": "INSERT INTO t(n, text) VALUES (?, ?)", "args": [i, "x" * 40]} for i in range(ROWS)]
)

Words = list[str | Path]


class Load(NamedTuple):
    kind: str
    request: str
    callers: int = 1
    units: int = 0  # for each request, if the figure is a rate


LOADS = {
    "Call, µs": Load("call", WRITE),
    "Query, µs": Load("query", READ),
    "Calls/s, 8 callers": Load("call", WRITE, 8, 1),
    "Calls/s, 64 callers": Load("call", WRITE, 64, 1),
    "Inserted rows/s": Load("call", INSERT, units=ROWS),
    "Selected rows/s": Load("query", "SELECT * FROM t LIMIT 5000", units=5000),
}


def build_callers(scratch: Path) -> dict[str, Words]:
    """A name that contains `http` stands for a client of the gateway."""

    def run(*command: str | Path, cwd: Path = ROOT) -> None:
        subprocess.run(command, check=True, stdout=sys.stderr, cwd=cwd)

    run("./dev", "build", "release", "tern", "tern_shared")
    library = BUILD / "lib/libtern.so.1"
    link: Words = [library, f"-Wl,-rpath,{library.parent}"]
    run(
        "cc",
        "-O2",
        "-Wall",
        "-Wextra",
        "-Werror",
        "-I.",
        CALLERS / "caller.c",
        *link,
        "-o",
        scratch / "c",
    )
    run("go", "build", "-o", scratch / "go", CALLERS / "caller.go", cwd=ROOT / "clients/go")
    run("npm", "ci", "--no-audit", "--no-fund", cwd=ROOT / "clients/typescript")
    run(sys.executable, "-m", "venv", scratch / "venv")
    pip: Words = ["env", f"TERN_PREBUILT={BUILD}", scratch / "venv/bin/pip", "install", "--quiet"]
    run(*pip, "./bindings/python", "./clients/python")
    rust = output_of(ROOT / "bindings/rust/check", "build", BUILD, "--release").strip()
    python: Words = [scratch / "venv/bin/python", CALLERS / "python_caller.py"]
    clients = [
        f"tern_{it}.{name}" for it in ["cluster", "http"] for name in ["Client", "AsyncClient"]
    ]
    return {
        "C++": [TERN, "bench", "caller"],
        "C, with the descriptor": [scratch / "c"],
        "Rust, with threads": [f"{rust}/caller"],
        **{f"`{name}`": [*python, name] for name in [*clients, "http.client"]},
        "Go's `ternhttp`": [scratch / "go"],
        "TypeScript's `tern-http`": ["node", CALLERS / "caller.mjs"],
        "A new `tern_cluster.Client` each time": [*python, "new"],
    }


def time_caller(caller: Words, addresses: str, load: Load, seconds: float) -> float:
    words = [addresses, load.kind, str(load.callers), str(seconds), load.request]
    times = [int(line) / 1e9 for line in output_of(*caller, *words, timeout=600).split()]
    return (
        load.units * len(times) / max(seconds, sum(times) / load.callers)
        if load.units
        else median(times) * 1e6
    )


def time_command(*words: str | Path) -> float:
    def once() -> float:
        begin = time.monotonic()
        output_of(TERN, *words)
        return (time.monotonic() - begin) * 1e6

    return median(once() for _ in range(5))


def start_members(stack: ExitStack, parent: Path) -> tuple[Members, str]:
    """Also returns the gateways' addresses. Member 0 leads."""
    members = Members(stack, parent, 60)
    ports = [members.port + (i + 1) * PORTS_PER_MEMBER - 1 for i in range(3)]
    members.start_tern([TERN, "node", "--service=sql"], lambda i: [f"--http={ports[i]}"])
    transfer: Words = [TERN, "cluster-tool", members.data / "0", "transfer-leadership", "0"]
    subprocess.run(transfer, check=False, capture_output=True)  # It may lead already.
    tables_sql = "CREATE TABLE one(id INTEGER PRIMARY KEY, n); INSERT INTO one VALUES (1, 0); CREATE TABLE t(id INTEGER PRIMARY KEY, n, text)"
    for request in [tables_sql, *[INSERT] * 10]:
        output_of(TERN, "bench", "caller", members.addresses, "call", "1", "0", request)
    return members, ",".join(f"127.0.0.1:{port}" for port in ports)


def main() -> None:
    parser = argparse.ArgumentParser("./dev bench interfaces", description=__doc__)
    parser.add_argument("--rounds", type=int, default=5, help="each starts new members")
    parser.add_argument("--seconds", type=float, default=0.5, help="for each figure")
    parser.add_argument("--only", default="", help="only the clients whose name contains this")
    parser.add_argument("--dir", type=Path, default=Path("/var/tmp"), help="for the members' data")
    parser.add_argument("--json", action="store_true", help="print all rounds as one JSON object")
    options = parser.parse_args()
    rounds: dict[str, dict[str, list[float]]] = defaultdict(lambda: defaultdict(list))
    with tempfile.TemporaryDirectory() as scratch:
        callers = {
            name: it for name, it in build_callers(Path(scratch)).items() if options.only in name
        }
        for number in range(options.rounds):
            with ExitStack() as stack:
                members, gateways = start_members(stack, options.dir)
                for name, caller in callers.items():
                    print(f"round {number + 1} of {options.rounds}: {name}", file=sys.stderr)
                    addresses = gateways if "http" in name else members.addresses
                    for title, load in list(LOADS.items())[: 2 if "new" in caller else None]:
                        rounds[name][title].append(
                            time_caller(caller, addresses, load, options.seconds)
                        )
                where = f"--endpoints={members.addresses}"
                rounds["`tern sql`"]["Call, µs"].append(
                    time_command("sql", "UPDATE one SET n = 0", where)
                )
                rounds["`tern sql`"]["Query, µs"].append(time_command("sql", "SELECT 1", where))
                rounds["`tern status`"]["Query, µs"].append(time_command("status", where))
                rounds["`tern --version`"]["Query, µs"].append(time_command("--version"))
    print(
        json.dumps(rounds) if options.json else tables.markdown(tables.by_row(json.dumps(rounds)))
    )


if __name__ == "__main__":
    run_bench("interfaces", main)
