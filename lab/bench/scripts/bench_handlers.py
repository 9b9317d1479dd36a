"""Times named handlers on three members: their JSON, many callers, and a worker.

Each figure is the median of the rounds.
"""

import argparse
import asyncio
import itertools
import json
import re
import subprocess
import sys
import threading
import time
from collections import defaultdict
from contextlib import ExitStack
from pathlib import Path

import bench_tables as tables
from bench_common import PORTS_PER_MEMBER, ROOT, Members, output_of, run_bench

sys.path.append(str(ROOT / "clients/python/src"))
import tern_http

BIN = ROOT / "build/release/bin"
ECHO = {"text": "x" * 21}  # 32 bytes of JSON
CONNECTIONS = 64
CALLERS = 10_000
PAYMENTS = 1_000
PROVIDER_SECONDS = 0.3


def start(stack: ExitStack, parent: Path, *program: str | Path) -> tuple[Members, int]:
    """Also returns the HTTP port of member 0, which leads."""
    members = Members(stack, parent, 60)
    port = members.port + PORTS_PER_MEMBER - 1
    members.start_tern(program, lambda i: [f"-Dtern.http.address={port + i * PORTS_PER_MEMBER}"])
    transfer = [str(BIN / "tern"), "cluster-tool", f"{members.data}/0", "transfer-leadership", "0"]
    subprocess.run(transfer, check=False, capture_output=True)  # It may lead already.
    return members, port


def native_rate(members: Members, request: bytes, seconds: float) -> float:
    text = request.decode(errors="surrogateescape")
    words = ["caller", members.addresses, "call", "4096", str(seconds), text]
    return output_of(BIN / "tern", "bench", *words).count("\n") / seconds


async def http_rate(port: int, callers: int, seconds: float) -> float:
    body, numbers = json.dumps(ECHO).encode(), itertools.count()
    head = b"POST /v1/commands/echo HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d" % len(body)
    begin = time.monotonic()

    async def load() -> None:
        reader, writer = await asyncio.open_connection("127.0.0.1", port)
        while (number := next(numbers)) < CALLERS or time.monotonic() < begin + seconds:
            writer.write(b"%s\r\nTern-Caller: u%05d\r\n\r\n%s" % (head, number % callers, body))
            if not (response := await reader.readuntil(b'"}')).startswith(b"HTTP/1.1 200"):
                raise OSError(f"a call has failed: {response!r}")
        writer.close()

    await asyncio.gather(*(load() for _ in range(CONNECTIONS)))
    return (next(numbers) - CONNECTIONS) / (time.monotonic() - begin)


def heap_mib(members: Members) -> float:
    status = Path(f"/proc/{members.processes[0].pid}/status").read_text()
    return sum(map(int, re.findall(r"RssAnon:\s*(\d+)", status))) / 1024


def worker_seconds(port: int) -> float:
    """One payment in a hundred always fails. There are 250 accounts."""

    def report(event: tern_http.Event, error: Exception | None = None) -> bytes:
        return tern_http.named("report", {"id": json.loads(event.data)["id"], "is_paid": not error})

    def pay(event: tern_http.Event) -> bytes:
        time.sleep(PROVIDER_SECONDS)
        if json.loads(event.data)["id"] % 100 == 0:
            raise OSError("the provider has failed")
        return report(event)

    worker = tern_http.Worker(
        concurrency=100,
        key=lambda it: json.loads(it.data)["account"],
        attempts=3,
        on_failure=report,
    )
    with tern_http.Client(f"127.0.0.1:{port}") as client:
        client.call_handler("pay", {"count": PAYMENTS, "accounts": 250})
        begin = time.monotonic()
        thread = threading.Thread(target=client.consume, args=("payments", pay, worker))
        thread.start()
        while client.event_status().consumers[0].lag > 0 and thread.is_alive():
            time.sleep(0.02)
        seconds = time.monotonic() - begin
        if len(client.query_handler("reports")) != PAYMENTS:
            raise OSError("the worker has not reported each payment once")
    return seconds


def measure(parent: Path, seconds: float) -> dict[str, float]:
    with ExitStack() as stack:
        members, port = start(stack, parent, BIN / "tern", "bench", "echo-member")
        plain = native_rate(members, b"x" * 32, seconds)
        typed = native_rate(members, tern_http.named("echo", ECHO), seconds)
        one = asyncio.run(http_rate(port, 1, seconds))
        before = heap_mib(members)
        many = asyncio.run(http_rate(port, CALLERS, seconds))
        growth = heap_mib(members) - before
    with ExitStack() as stack:
        worker = worker_seconds(start(stack, parent, BIN / "typed_member")[1])
    return {
        "Plain echo, calls/s": plain,
        "Typed echo, calls/s": typed,
        "Typed echo, against the plain one": typed / plain,
        "HTTP with one caller, calls/s": one,
        "HTTP with 10,000 callers, against one": many / one,
        "The leader's memory for those callers, MiB": max(growth, 0),
        "A worker with 1,000 payments, s": worker,
    }


def main() -> None:
    parser = argparse.ArgumentParser("./dev bench handlers", description=__doc__)
    parser.add_argument("--rounds", type=int, default=5, help="each starts new members")
    parser.add_argument("--seconds", type=float, default=1.5, help="for each rate")
    parser.add_argument("--dir", type=Path, default=Path("/var/tmp"), help="for the members' data")
    parser.add_argument("--json", action="store_true", help="print all rounds as one JSON object")
    options = parser.parse_args()
    build = ["./dev", "build", "release", "tern", "typed_member"]
    subprocess.run(build, check=True, stdout=sys.stderr, cwd=ROOT)
    rounds: dict[str, dict[str, list[float]]] = defaultdict(lambda: defaultdict(list))
    for number in range(options.rounds):
        print(f"round {number + 1} of {options.rounds}", file=sys.stderr)
        for title, value in measure(options.dir, options.seconds).items():
            rounds[title]["Tern"].append(value)
    print(json.dumps(rounds) if options.json else tables.markdown(tables.medians(rounds)))


if __name__ == "__main__":
    run_bench("handlers", main)
