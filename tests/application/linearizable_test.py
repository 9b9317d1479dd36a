"""Checks with Porcupine that calls and queries on all members of `kv` are linearizable.

A gateway sends its queries elsewhere when a member fails. Each member therefore also has a gateway
that can reach no other, and so keeps asking a deposed leader or a lagging follower.
"""

import argparse
import collections
import dataclasses
import http.client
import itertools
import json
import pathlib
import random
import signal
import struct
import subprocess
import sys
import threading
import time
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor

from application_rig import HELPERS, NetworkCluster, Rig, add_host, on, running_rig, shell, wait_for
from nodes import run_on_own_machine, say

PUT, GET = 1, 2
NOT_FOUND = b"\1"
NEVER = 2**62
COMMON_FAULTS = ["kill", "pause", "isolate", "deafen", "cut one link"]
# A follower without the log still hears the leader, so its reads are confirmed while it is behind.
FAULTS = [
    ("withhold the log", "follower"),
    *itertools.product(COMMON_FAULTS, ["leader", "follower", "leader"]),
]
LOG_PORT = "9002"
UNUSED_MAC_ADDRESS = "02:00:00:00:00:01"
# A client that only queries is never held up by a call that its member cannot commit.
CLIENT_KINDS = [["query"], ["put", "query"], ["put", "put", "get", "query"]]
# A short timeout leaves recent queries waiting at a paused member when it resumes.
ATTEMPT_SECONDS = 0.5
# A member exits after a stall of ten seconds.
MAX_PAUSE_SECONDS = 5
PUTS_PER_PHASE = 200
LIVE_KEYS = 3


@dataclasses.dataclass(frozen=True)
class Operation:
    client: int
    member: int
    kind: str
    key: str
    value: str
    begin: int
    end: int


def command(operation: int, key: str, value: str = "") -> bytes:
    return struct.pack("<BH", operation, len(key)) + key.encode() + value.encode()


class Workload:
    def __init__(self) -> None:
        self.history: list[Operation] = []
        self.first_key = 0  # The keys move on, which keeps each one's history short.
        self.puts = 0
        self.stopping = threading.Event()

    def run_client(self, client: int, member: int, url: str, kinds: list[str], seed: float) -> None:
        draw = random.Random(seed)
        server = http.client.HTTPConnection(url.removeprefix("http://"), timeout=ATTEMPT_SECONDS)
        for number in itertools.count():
            if self.stopping.wait(draw.uniform(0, 0.005)):
                return
            kind, key = draw.choice(kinds), str(self.first_key + draw.randrange(LIVE_KEYS))
            value = f"{client}-{number}"
            body = command(PUT, key, value) if kind == "put" else command(GET, key)
            begin = time.monotonic_ns()
            status, reply = post(server, "/v1/query" if "query" in kind else "/v1/call", body)
            end = time.monotonic_ns() if status == "ok" else NEVER
            if status == "ok":
                assert reply[0] == 0 or (kind != "put" and reply == NOT_FOUND), reply
                self.puts += kind == "put"
                value = value if kind == "put" else reply[1:].decode()
            if status == "ok" or (kind == "put" and status == "outcome_unknown"):
                self.history.append(Operation(client, member, kind, key, value, begin, end))

    def await_puts(self, at_least: float = 0, at_most: float = float("inf")) -> None:
        """Waits for further puts to succeed, within the two limits in seconds."""
        goal, begin = self.puts + PUTS_PER_PHASE, time.monotonic()

        def is_over() -> bool:
            assert not self.stopping.is_set(), "a client has failed"
            return time.monotonic() - begin > (at_least if self.puts >= goal else at_most)

        wait_for("puts to succeed", is_over)


def post(server: http.client.HTTPConnection, path: str, body: bytes) -> tuple[str, bytes]:
    try:
        server.request("POST", path, body)
        response = server.getresponse()
        reply = response.read()
    except (OSError, http.client.HTTPException) as error:
        server.close()
        was_sent = not isinstance(error, ConnectionRefusedError)
        return "outcome_unknown" if was_sent else "not_applied", b""
    assert response.status in (200, 503), reply
    return response.headers["Tern-Status"], reply


def inflict(fault: str, victim: int, cluster: NetworkCluster, workload: Workload) -> None:
    member = cluster.members[victim]
    others = [n for n in range(len(cluster.members)) if n != victim]
    seconds = random.uniform(0, 3)
    if fault == "kill":
        member.kill()
        workload.await_puts(seconds)
        member.start()
    elif fault == "pause":
        member.process.send_signal(signal.SIGSTOP)
        workload.await_puts(seconds, MAX_PAUSE_SECONDS)
        member.process.send_signal(signal.SIGCONT)
    elif fault == "withhold the log":
        for other in others:
            cluster.cut(other, victim, LOG_PORT)
        workload.await_puts(seconds)
        cluster.heal()
    else:
        for other in [random.choice(others)] if fault == "cut one link" else others:
            cluster.cut(other, victim)
            if fault != "deafen":
                cluster.cut(victim, other)
        workload.await_puts(seconds)
        cluster.heal()


def start_pinned_gateway(rig: Rig, tern: pathlib.Path, cluster: NetworkCluster, n: int) -> str:
    name, host = f"gateway-{n}", f"10.77.0.{10 + n}"
    add_host(name, host)
    for other in set(cluster.hosts) - {cluster.hosts[n]}:
        shell(f"ip -n {name} neighbour add {other} dev eth0 lladdr {UNUSED_MAC_ADDRESS}")
    flags = ["--endpoints", cluster.endpoints, "--listen", f"{host}:8080", "--http-insecure"]
    rig.start(name, *on(name), tern, "gateway", *flags).await_output("HTTP API at")
    return f"http://{host}:8080"


def await_members(cluster: NetworkCluster, pinned: Sequence[str]) -> None:
    for member, url in zip(cluster.members, pinned):
        member.await_answer(url, command(GET, "0"))


def record(cluster: NetworkCluster, pinned: Sequence[str], faults: int) -> list[Operation]:
    workload = Workload()
    places = list(itertools.product(enumerate(cluster.urls), CLIENT_KINDS))
    places += itertools.product(enumerate(pinned), [["pinned query"]])
    with ThreadPoolExecutor(len(places)) as pool:
        clients = [
            pool.submit(workload.run_client, client, member, url, kinds, random.random())
            for client, ((member, url), kinds) in enumerate(places)
        ]
        for future in clients:
            future.add_done_callback(lambda _: workload.stopping.set())
        try:
            await_members(cluster, pinned)
            workload.await_puts()
            for number in range(faults):
                fault, role = FAULTS[number % len(FAULTS)]
                victim = (cluster.leader() + (0 if role == "leader" else random.choice([1, 2]))) % 3
                say(f"{number + 1}: {fault}, {role} {victim}")
                inflict(fault, victim, cluster, workload)
                await_members(cluster, pinned)
                workload.await_puts()
                workload.first_key += 1
        finally:
            workload.stopping.set()
            for client in clients:
                client.result()
    # An unfinished put that nobody has read fits at the end of any history, and slows the search.
    read = {op.value for op in workload.history if op.kind != "put"}
    return [op for op in workload.history if op.end != NEVER or op.value in read]


def with_stale_read(history: Sequence[Operation]) -> list[Operation]:
    """Makes one query return a value that had just been overwritten when the query began."""

    def put_before(later: Operation) -> Operation:
        puts = (op for op in reversed(history) if op.kind == "put" and op.key == later.key)
        return next(op for op in puts if op.end < later.begin)

    query = next(op for op in reversed(history) if op.kind == "query" and op.key == "0")
    stale = dataclasses.replace(query, value=put_before(put_before(query)).value)
    return [stale if op is query else op for op in history]


def verdict(history: Sequence[Operation], *picture: pathlib.Path) -> str:
    lines = "\n".join(json.dumps(vars(op)) for op in history)
    checker = [HELPERS / "linearizable", *picture]
    return subprocess.check_output(checker, input=lines, text=True).strip()


def main(arguments: Sequence[str]) -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("programs", type=pathlib.Path)
    parser.add_argument("--faults", type=int, default=3 * len(FAULTS))
    parser.add_argument("--seed", type=int, default=1)
    options = parser.parse_args(arguments)
    random.seed(options.seed)
    tern = options.programs / "tern"
    with running_rig() as rig:
        service = ["--service", "kv"]
        cluster = NetworkCluster(rig, tern, tern, "node", *service)
        pinned = [start_pinned_gateway(rig, tern, cluster, n) for n in range(len(cluster.hosts))]
        history = record(cluster, pinned, options.faults)
        for n, member in enumerate(cluster.members):
            member.kill()
            counts = collections.Counter(op.kind for op in history if op.member == n)
            say(f"Member {n} served {dict(counts)}.")
            assert counts.keys() == {"put", "get", "query", "pinned query"}
        picture = rig.directory / "history.html"
        result = verdict(history, picture)
        assert result == "Ok", f"Porcupine's verdict is {result}; see {picture}"
        assert verdict(with_stale_read(history)) == "Illegal", "a stale read was not detected"
        say(f"{len(history)} operations are linearizable. With one stale read, they are not.")


if __name__ == "__main__":
    sys.exit(run_on_own_machine(main))
