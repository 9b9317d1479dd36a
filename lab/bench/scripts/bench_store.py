"""Runs the transaction of TPC-B on three synced members with a store, beside PostgreSQL.

PostgreSQL has two standbys and a quorum commit. It runs the transaction as a stored procedure under
pgbench, and its rate is that of its best number of clients. SQLite alone is the slowest of three
copies that run at once, in memory. With log format 4, every member runs each transaction. Each
figure is the median of the rounds.
"""

import argparse
import json
import os
import pwd
import re
import subprocess
import sys
import tempfile
import time
from collections import defaultdict
from collections.abc import Callable, Sequence
from contextlib import ExitStack
from pathlib import Path
from statistics import median

from bench_common import ROOT, Members, output_of, port_block, run_bench

MEMBER = ROOT / "build/release/bin/store_member"
RATE, LATENCY, ECHO = "transactions/s", "transaction p50, µs", "echo call p50, µs"
MEMORY = "peak resident memory, MiB"
INDEXED, FOLLOWER = "with two indexes, per second", "follower's CPU, % of leader's"
CLIENT_COUNTS = [4, 16, 48]
PATIENCE_S = 600
PROCEDURE = """CREATE PROCEDURE tpcb(a int, t int, b int, d int, INOUT balance int) LANGUAGE plpgsql AS $$ BEGIN
    UPDATE pgbench_accounts SET abalance = abalance + d WHERE aid = a;
    SELECT abalance INTO balance FROM pgbench_accounts WHERE aid = a;
    UPDATE pgbench_tellers SET tbalance = tbalance + d WHERE tid = t;
    UPDATE pgbench_branches SET bbalance = bbalance + d WHERE bid = b;
    INSERT INTO pgbench_history (tid, bid, aid, delta, mtime) VALUES (t, b, a, d, CURRENT_TIMESTAMP);
END $$"""
SCRIPT = r"""\set a random(1, 100000 * :scale)
\set t random(1, 10 * :scale)
\set b random(1, :scale)
\set d random(-5000, 5000)
CALL tpcb(:a, :t, :b, :d, 0);
"""

Figures = dict[str, float]


class Postgres:
    """A primary and two standbys, which `stack` stops."""

    def __init__(self, stack: ExitStack, parent: Path, scale: int) -> None:
        self._programs = max(Path("/usr/lib/postgresql").glob("*/bin"))
        self._user = "postgres" if os.geteuid() == 0 else None  # It refuses to run as root.
        self._scale = scale
        self._home = Path(stack.enter_context(tempfile.TemporaryDirectory(dir=parent)))
        if self._user:
            os.chown(self._home, pwd.getpwnam(self._user).pw_uid, -1)
        port = stack.enter_context(port_block())
        self._server = ["-h", "127.0.0.1", "-p", str(port), "-U", "bench"]
        self._run("initdb", "-U", "bench", "--no-sync", "0")
        for number in range(3):
            if number > 0:
                self._run("pg_basebackup", *self._server, "-R", "-c", "fast", "-D", str(number))
            else:
                (self._home / "script").write_text(SCRIPT)
            options = f"-p {port + number} -h 127.0.0.1 -k {self._home}"
            self._run("pg_ctl", "start", "-D", str(number), "-l", f"{number}.log", "-o", options)
            stack.callback(self._run, "pg_ctl", "stop", "-D", str(number), "-m", "immediate")
            if number == 0:
                self._run("pgbench", *self._server, "-i", "-q", "-s", str(scale), "postgres")
                self._sql(PROCEDURE)
        self._sql("ALTER SYSTEM SET synchronous_standby_names = 'ANY 1 (*)'")
        self._sql("SELECT pg_reload_conf()")
        deadline = time.monotonic() + 60
        while (
            self._sql("SELECT count(*) FROM pg_stat_replication WHERE sync_state = 'quorum'") != "2"
        ):
            if time.monotonic() > deadline:
                raise OSError("PostgreSQL's standbys did not join the quorum")
            time.sleep(0.1)

    def measure(self, seconds: int) -> Figures:
        rate = max(self._load(clients, seconds) for clients in CLIENT_COUNTS)
        self._load(1, seconds, "-l", "--log-prefix=latency")
        (log,) = self._home.glob("latency*")
        latency = median(int(line.split()[2]) for line in log.read_text().splitlines())
        return {RATE: rate, LATENCY: latency}

    def _load(self, clients: int, seconds: int, *flags: str) -> float:
        load = ["-n", "-M", "prepared", "-f", "script", "-D", f"scale={self._scale}", *flags]
        load += ["-c", str(clients), "-T", str(seconds), "postgres"]
        return float(re.findall(r"tps = ([\d.]+)", self._run("pgbench", *self._server, *load))[0])

    def _sql(self, statement: str) -> str:
        return self._run("psql", *self._server, "-XAt", "-c", statement, "postgres").strip()

    def _run(self, program: str, *arguments: str) -> str:
        command = [str(self._programs / program), *arguments]
        done = subprocess.run(
            command, cwd=self._home, user=self._user, text=True, capture_output=True, check=False
        )
        if done.returncode != 0:
            raise OSError(f"{program} failed: {done.stderr}")
        return done.stdout


def measure_tern(arguments: argparse.Namespace, program: Sequence[str | Path]) -> Figures:
    accounts = str(arguments.accounts)
    with ExitStack() as stack:
        members = Members(stack, arguments.dir, PATIENCE_S)
        members.start_tern([*program, "member", accounts])
        client = ["client", members.addresses, accounts, str(arguments.seconds)]
        load = json.loads(output_of(MEMBER, *client, timeout=2 * PATIENCE_S))
        status = [Path(f"/proc/{each.pid}/status").read_text() for each in members.processes]
        memory_kib = max(int(re.findall(r"VmHWM:\s*(\d+)", text)[0]) for text in status)
    return {
        RATE: load["per_second"],
        LATENCY: load["p50_us"],
        ECHO: load["echo_p50_us"],
        MEMORY: memory_kib / 1024,
    }


def measure_variants(arguments: argparse.Namespace, *flags: str) -> Figures:
    def load(role: str) -> tuple[float, float]:
        with ExitStack() as stack:
            members = Members(stack, arguments.dir, PATIENCE_S)
            members.start_tern([MEMBER, role, str(arguments.accounts), *flags])
            client = ["load", members.addresses, str(arguments.accounts)]
            output_of(MEMBER, *client, "0.5", timeout=PATIENCE_S)
            before = [cpu_ticks(each.pid) for each in members.processes]
            rate = float(output_of(MEMBER, *client, str(arguments.seconds), timeout=PATIENCE_S))
            after = [cpu_ticks(each.pid) for each in members.processes]
        *followers, leader = sorted(end - start for start, end in zip(before, after, strict=True))
        return rate, 100 * max(followers) / leader

    return {INDEXED: load("indexed-member")[0], FOLLOWER: load("member")[1]}


def cpu_ticks(pid: int) -> int:
    return sum(map(int, Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[11:13]))


def measure_postgres(arguments: argparse.Namespace) -> Figures:
    with ExitStack() as stack:
        scale = max(arguments.accounts // 100_000, 1)
        return Postgres(stack, arguments.dir, scale).measure(arguments.seconds)


def measure_sqlite(arguments: argparse.Namespace) -> Figures:
    command = [str(MEMBER), "alone", str(arguments.accounts), str(arguments.seconds)]
    with ExitStack() as stack:
        copies = [subprocess.Popen(command, stdout=subprocess.PIPE) for _ in range(3)]
        return {RATE: min(float(stack.enter_context(copy).communicate()[0]) for copy in copies)}


def main() -> None:
    parser = argparse.ArgumentParser("./dev bench store", description=__doc__, allow_abbrev=False)
    parser.add_argument("--dir", type=Path, default="/var/tmp", help="parent of the servers' data")
    parser.add_argument("--rounds", type=int, default=3, help="number of rounds (default: 3)")
    parser.add_argument("--seconds", type=int, default=5, help="time for each load (default: 5)")
    parser.add_argument("--accounts", type=int, default=1_000_000, help="(default: 1000000)")
    parser.add_argument(
        "--python", help="also run the service in this Python, which has tern_cluster"
    )
    parser.add_argument("--json", action="store_true", help="print all rounds")
    arguments = parser.parse_args()
    if (
        min(arguments.rounds, arguments.seconds) < 1
        or arguments.accounts < 10
        or not arguments.dir.is_dir()
    ):
        parser.error(
            "--rounds and --seconds must be positive, --accounts at least 10, and --dir a directory"
        )
    subprocess.run(
        ["./dev", "build", "release", MEMBER.name], cwd=ROOT, check=True, stdout=sys.stderr
    )
    systems: dict[str, Callable[[], Figures]] = {}
    systems["Tern, C++"] = lambda: measure_tern(arguments, [MEMBER]) | measure_variants(arguments)
    held = "-Dtern.cluster.log.format=4"
    systems["Format 4"] = lambda: measure_variants(arguments, held)
    if arguments.python:
        program = [arguments.python, ROOT / "lab/bench/programs/store_member.py"]
        systems["Tern, Python"] = lambda: measure_tern(arguments, program)
    systems["PostgreSQL"] = lambda: measure_postgres(arguments)
    systems["SQLite alone"] = lambda: measure_sqlite(arguments)
    rounds: dict[str, dict[str, list[float]]] = defaultdict(lambda: defaultdict(list))
    for number in range(arguments.rounds):
        print(f"round {number + 1} of {arguments.rounds}", file=sys.stderr)
        for system, measure in systems.items():
            for name, value in measure().items():
                rounds[name][system].append(value)
    if arguments.json:
        print(json.dumps({"rounds": rounds}))
        return
    print(f"{'Median':<32}{''.join(f'{system:>14}' for system in systems)}")
    for name, figure in rounds.items():
        cells = [f"{median(figure[system]):.0f}" if system in figure else "-" for system in systems]
        print(f"{name:<32}{''.join(f'{cell:>14}' for cell in cells)}".rstrip())


if __name__ == "__main__":
    run_bench("store", main)
