"""Shows how the costs of a store depend on its size, on three synced members with default settings.

A restart is the time from starting a killed follower until it is ready, as the median of five. The
longest wait is that of 1,000 transactions a second while one snapshot follows the other, and the
bare quorum runs beside them on the same disk. That starts in the steady state, in which each snapshot
is followed by the merge of an old one. The same load also runs without snapshots, and with the stores
locked in the kernel's file cache. Each wait is that of the median round. Then 1 % of
the pages change while one member is away, and the others delete the log that it lacks. The memory
also covers a catch-up and a replay of 250 MiB of log.
Last, keyed calls emit events of 200 bytes, one for each 2 KB of the size, while their consumer is away.
All members are then killed and restarted, and must still have every event and a sample of the keys.
The largest size needs ten times its space on the disk. Locking it needs root, and four times its
size in memory, and is otherwise left out.

TERN_BENCH_PROGRAMS names a directory with programs to use instead of building them.
"""

import argparse
import ctypes
import json
import mmap
import os
import re
import subprocess
import sys
import threading
import time
from collections import Counter
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, contextmanager
from pathlib import Path
from statistics import median

from bench_common import ROOT, Members, output_of, run_bench

PROGRAMS = Path(os.environ.get("TERN_BENCH_PROGRAMS", ROOT / "build/release/bin"))
TERN, MEMBER, BARE = (PROGRAMS / name for name in ["tern", "store_member", "event_quorum"])
BYTES_PER_ACCOUNT = 1024
PAGE_LENGTH = 4096
RETAINED_SNAPSHOTS = 3
TIMEOUT_S = 900
CALLS_PER_MEGABYTE = 500
MCL_CURRENT = 1
CACHED_FIGURES = ["cached: wait during snapshots, ms", "cached: the bare quorum's, ms"]
FETCHED = r"copied the store .*: (\d+) KiB fetched"


class PeakMemory:
    """The largest member's memory. The kernel keeps no peak without files, so that is sampled."""

    INTERVAL_S = 0.05

    def __init__(self, members: list[subprocess.Popen[bytes]]) -> None:
        self.with_files_kib = 0
        self.own_kib = 0
        self._members = members
        self._stop = threading.Event()
        self._thread = threading.Thread(target=self._watch)
        self._thread.start()

    def close(self) -> None:
        self._stop.set()
        self._thread.join()

    def _watch(self) -> None:
        while not self._stop.wait(self.INTERVAL_S):
            for member in self._members:
                try:
                    status = Path(f"/proc/{member.pid}/status").read_text()
                except OSError:  # It is being restarted.
                    continue
                kib = Counter({k: int(v) for k, v in re.findall(r"(\w+):\s*(\d+) kB", status)})
                self.with_files_kib = max(self.with_files_kib, kib["VmHWM"])
                self.own_kib = max(self.own_kib, kib["RssAnon"] + kib["RssShmem"])


class Bank:
    """Three running members, which `stack` stops. Member 0 leads."""

    def __init__(self, stack: ExitStack, parent: Path, megabytes: int) -> None:
        self._accounts = str(megabytes * 1_000_000 // BYTES_PER_ACCOUNT)
        self._members = Members(stack, parent, TIMEOUT_S)
        self._members.start_tern([MEMBER, "wide-member", self._accounts])
        self.memory = stack.enter_context(closing(PeakMemory(self._members.processes)))
        self.transact(0.001)
        self.snapshot()
        self._await_merge()
        for _ in range(RETAINED_SNAPSHOTS):
            self.snapshot()
        for i in range(3):
            self._await_line(i, "deleted the snapshots before")
        self.length = (self._store(0) / "base.pages").stat().st_size

    def transact(self, seconds: float) -> float:
        """Returns the longest latency in milliseconds."""
        return longest_ms(MEMBER, "paced", self._members.addresses, self._accounts, str(seconds))

    def snapshot(self) -> str:
        """Returns its position."""
        deadline = time.monotonic() + TIMEOUT_S
        while not self._make_first_lead():  # It may still be filling its store.
            if time.monotonic() > deadline:
                raise OSError("member 0 did not become the leader")
            time.sleep(1)
        self._tool("snapshot")
        return str(
            max(int(path.name.split("-")[0]) for path in self._store(0).glob("*.checkpoint"))
        )

    def restart_ms(self) -> float:
        self.snapshot()
        self.transact(1)
        self._kill(2)
        begin = time.monotonic()
        self._members.restart(2)
        self._await_line(2, ": ready")
        return (time.monotonic() - begin) * 1000

    def replay(self) -> None:
        """A follower catches up with more log than a log buffer holds, and then replays it."""
        self._kill(2)
        output_of(MEMBER, "pad", self._members.addresses, "250", timeout=TIMEOUT_S)
        for is_last in [False, True]:
            self._members.restart(2)
            self._await_line(2, ": ready")
            if not is_last:
                self._kill(2)

    def copied_bytes(self) -> tuple[int, int]:
        """Returns what a returning member and a backup fetch after 1 % of the pages have changed."""
        members = self._members
        self._run_backup(self.snapshot())
        # The members would otherwise keep their log for it, and no store would be copied.
        self._tool("forget-backup", self._await_line(0, r"their log for the backup (\S+)")[1])
        self._kill(2)
        self.transact(max(self.length / PAGE_LENGTH / 100 / 1000, 0.001))
        output_of(MEMBER, "pad", members.addresses, "80", timeout=TIMEOUT_S)
        positions = [self.snapshot() for _ in range(RETAINED_SNAPSHOTS)]
        for i in range(2):
            self._await_line(i, f"deleted the snapshots before position {positions[0]} and the log")
        members.restart(2)
        to_member = int(self._await_line(2, FETCHED)[1])
        self._await_line(2, ": ready")
        return to_member * 1024, self._run_backup(positions[-1]) * 1024

    @contextmanager
    def cached(self) -> Iterator[bool]:
        """Locks the stores in the file cache, and yields whether it could."""
        libc = ctypes.CDLL(None)
        with ExitStack() as stack:
            for i in range(3):
                file = stack.enter_context((self._store(i) / "base.pages").open("rb"))
                stack.enter_context(mmap.mmap(file.fileno(), 0, prot=mmap.PROT_READ))
            stack.callback(libc.munlockall)
            memory = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")
            yield memory > 4 * self.length and libc.mlockall(MCL_CURRENT) == 0

    def _make_first_lead(self) -> bool:
        try:
            self._tool("transfer-leadership", "0")
        except subprocess.CalledProcessError:
            return False
        return True

    def _run_backup(self, position: str) -> int:
        members = self._members
        leader = members.addresses.split(",")[0]
        command = [str(TERN), "backup", f"--data={members.data}/backup", f"--endpoints={leader}"]
        backup = members.launch("backup", command)
        fetched = members.await_line("backup", FETCHED.replace(".*", f".*{position}"))
        members.await_line("backup", "up to date")
        backup.terminate()
        backup.wait(TIMEOUT_S)
        return int(fetched[1])

    def _await_merge(self) -> None:
        deadline = time.monotonic() + TIMEOUT_S
        while any(
            any(self._store(i).glob("*.pack")) or not (self._store(i) / "base.pages").exists()
            for i in range(3)
        ):
            if time.monotonic() > deadline:
                raise OSError("the first checkpoint was not merged")
            time.sleep(0.1)

    def _await_line(self, i: int, pattern: str) -> re.Match[str]:
        return self._members.await_line(str(i), pattern)

    def _kill(self, i: int) -> None:
        self._members.processes[i].kill()
        self._members.processes[i].wait()

    def _store(self, i: int) -> Path:
        return self._members.data / f"{i}/cluster/store/0"

    def _tool(self, *arguments: str) -> str:
        timeout = f"-Daeron.cluster.tool.timeout={TIMEOUT_S}s"
        return output_of(TERN, "cluster-tool", timeout, self._members.data / "0", *arguments)


def longest_ms(*client: str | Path) -> float:
    return float(json.loads(output_of(*client, timeout=TIMEOUT_S))["max_us"]) / 1000


def longest_waits(bank: Bank, parent: Path, seconds: int, with_snapshots: bool) -> list[float]:
    with ExitStack() as stack:
        bare = Members(stack, parent, TIMEOUT_S)
        port = str(bare.port)
        bare.start(lambda i: [BARE, "member", port, str(i), f"{bare.data}/{i}", "direct"])
        pool = stack.enter_context(ThreadPoolExecutor())
        loads = [
            pool.submit(bank.transact, seconds),
            pool.submit(longest_ms, BARE, "client", port, "1000", str(seconds)),
        ]
        while with_snapshots and not loads[0].done():
            bank.snapshot()
            time.sleep(1)
        return [load.result() for load in loads]


def median_waits(bank: Bank, arguments: argparse.Namespace, with_snapshots: bool) -> list[float]:
    """The rounds are ordered by how much longer Tern's wait is than the bare quorum's."""
    rounds = [
        longest_waits(bank, arguments.dir, arguments.seconds, with_snapshots)
        for _ in range(arguments.rounds)
    ]
    shown = ", ".join(f"{own:.0f} against {bare:.0f}" for own, bare in rounds)
    print(f"  the longest wait in each round, ms: {shown}", file=sys.stderr)
    return sorted(rounds, key=lambda waits: waits[0] - waits[1])[len(rounds) // 2]


def measure_backlog(parent: Path, megabytes: int) -> dict[str, float]:
    print(f"{megabytes} MB: keeping keys and events", file=sys.stderr)
    calls = megabytes * CALLS_PER_MEGABYTE
    with ExitStack() as stack:
        members = Members(stack, parent, TIMEOUT_S)
        members.start_tern([MEMBER, "events-member", "0"])
        memory = stack.enter_context(closing(PeakMemory(members.processes)))
        client = [members.addresses, str(calls)]
        call_rate = float(output_of(MEMBER, "produce", *client, timeout=TIMEOUT_S))
        for process in members.processes:
            process.kill()
            process.wait()
        for i in range(3):
            members.restart(i)
        event_rate = float(output_of(MEMBER, "consume", *client, timeout=TIMEOUT_S))
        return {
            "backlog: keys and events": calls,
            "backlog: keyed calls/s": call_rate,
            "backlog: events read/s": event_rate,
            "backlog: peak memory, MiB": memory.with_files_kib / 1024,
        }


def measure(arguments: argparse.Namespace, megabytes: int) -> dict[str, float]:
    def report(step: str) -> None:
        print(f"{megabytes} MB: {step}", file=sys.stderr)

    with ExitStack() as stack:
        report("filling the store")
        bank = Bank(stack, arguments.dir, megabytes)
        report("taking snapshots under load")
        os.sync()  # The kernel could otherwise write other programs' files during a round.
        own_wait, bare_wait = median_waits(bank, arguments, True)
        usual_wait, _ = median_waits(bank, arguments, False)
        with bank.cached() as is_cached:
            cached_waits = median_waits(bank, arguments, True) if is_cached else []
        report("restarting a follower")
        restart = median(bank.restart_ms() for _ in range(5))
        report("copying to a backup and a member")
        to_member, to_backup = bank.copied_bytes()
        report("replaying a long log")
        bank.replay()
        return {
            "size of the store, MB": bank.length / 1e6,
            "restart after kill -9, ms": restart,
            "longest wait during snapshots, ms": own_wait,
            "the bare quorum's beside it, ms": bare_wait,
            "longest wait without snapshots, ms": usual_wait,
            **dict(zip(CACHED_FIGURES, cached_waits, strict=False)),
            "copied to a returning member, %": 100 * to_member / bank.length,
            "copied to a backup, %": 100 * to_backup / bank.length,
            "peak resident memory, MiB": bank.memory.with_files_kib / 1024,
            "the same without mapped files, MiB": bank.memory.own_kib / 1024,
        }


def main() -> None:
    parser = argparse.ArgumentParser(
        "./dev bench store-size", description=__doc__, allow_abbrev=False
    )
    parser.add_argument("--dir", type=Path, default="/var/tmp", help="parent of the members' data")
    parser.add_argument(
        "--megabytes", type=int, nargs="+", default=[50, 5000], help="sizes (default: 50 5000)"
    )
    parser.add_argument("--seconds", type=int, default=20, help="time under load (default: 20)")
    parser.add_argument("--rounds", type=int, default=5, help="loads of each kind (default: 5)")
    parser.add_argument("--json", action="store_true", help="print the figures as JSON")
    arguments = parser.parse_args()
    least = min(*arguments.megabytes, arguments.seconds, arguments.rounds)
    if least < 1 or not arguments.dir.is_dir():
        parser.error("--megabytes, --seconds and --rounds must be positive, and --dir a directory")
    if "TERN_BENCH_PROGRAMS" not in os.environ:
        build = ["./dev", "build", "release", TERN.name, MEMBER.name, BARE.name]
        subprocess.run(build, cwd=ROOT, check=True, stdout=sys.stderr)
    results = {
        f"{size} MB": measure(arguments, size) | measure_backlog(arguments.dir, size)
        for size in arguments.megabytes
    }
    if arguments.json:
        print(json.dumps(results))
        return
    print(f"{'Figure':<36}{''.join(f'{size:>12}' for size in results)}")
    for name in next(iter(results.values())):
        cells = [f"{each[name]:.1f}" if name in each else "-" for each in results.values()]
        print(f"{name:<36}{''.join(f'{cell:>12}' for cell in cells)}")


if __name__ == "__main__":
    run_bench("store-size", main)
