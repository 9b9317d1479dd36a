"""Checks that calls from behind NAT, and their events, take effect once while processes are killed.

Each reply has its order's number. A model replays the orders in that sequence, and must arrive at
the same replies, and at the rows of both databases.
"""

import argparse
import collections
import json
import pathlib
import random
import re
import selectors
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Sequence

from application_rig import (
    FENCED,
    HELPERS,
    PATIENCE_SECONDS,
    NetworkCluster,
    Program,
    Rig,
    add_host,
    consumer_command,
    fetch,
    lags,
    on,
    running_rig,
    select,
    shell,
    wait_for,
)
from book_model import EVENTS, replay
from nodes import run_on_own_machine, say

HERE = pathlib.Path(__file__).resolve().parent
GATEWAY_HOST = "10.77.0.10"
GATEWAY = f"http://{GATEWAY_HOST}:8080"
# Each caller's command, and the number of calls that it has in flight.
CALLERS: dict[str, tuple[list[object], int]] = {
    "curl": (["bash", HERE / "caller.sh"], 1),
    "python": ([sys.executable, HERE / "caller.py"], 4),
    "node": (["node", HERE / "caller.mjs"], 12),
    "go": ([HELPERS / "caller"], 24),
    "batches": ([HELPERS / "caller", "-own-keys"], 12),
}
# The keys of the batching caller would die with it, so it is not killed.
KEYED_CALLERS = [name for name in CALLERS if name != "batches"]
# Each round kills one of these. It also kills or pauses both consumers.
VICTIMS = ["leader", "caller", "follower", "leader", "caller"]
ROUNDS_PER_GATEWAY_KILL = 3


def add_office(url: str) -> None:
    """Adds the host `office`, which reaches the cluster only because its router masquerades."""
    add_host("router", "10.77.0.100")
    shell("""
        ip netns add office
        ip -n router link add inside up type veth peer name eth0 netns office
        ip -n router address add 192.168.7.1/24 dev inside
        ip -n office address add 192.168.7.2/24 dev eth0
        ip -n office link set eth0 up
        ip -n office route add default via 192.168.7.1
        ip netns exec router sysctl -q net.ipv4.ip_forward=1""")
    probe = [*on("office"), "curl", "-s", "-o", "/dev/null", f"{url}/v1/status", "--max-time"]
    assert subprocess.run([*probe, "1"], check=False).returncode, "the office needs no NAT"
    rules = """add table ip nat; add chain ip nat out { type nat hook postrouting priority 100; }
        add rule ip nat out oifname eth0 masquerade random"""
    subprocess.run([*on("router"), "nft", rules], check=True)
    subprocess.run([*probe, str(PATIENCE_SECONDS)], check=True)


class Callers:
    """Feeds lines "KEY COMMAND" to the callers, which answer with lines "KEY REPLY"."""

    def __init__(self, rig: Rig, urls: Sequence[str], calls: int) -> None:
        self.commands = [
            f"t{key} {random.choice(['buy', 'sell'])} {random.randint(1, 99)} at "
            f"{random.randint(245, 255)}"
            for key in range(calls)
        ]
        self.replies: dict[int, str] = {}
        self.counts: collections.Counter[str] = collections.Counter()
        self._fresh = collections.deque(range(calls))
        self._repeats: collections.deque[int] = collections.deque()
        self._recent: collections.deque[int] = collections.deque(maxlen=20)
        self._in_flight: dict[str, list[int]] = {name: [] for name in CALLERS}
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "bufsize": 0}
        self._programs = {
            name: rig.start(name, *on("office"), *command, *urls, **pipes)
            for name, (command, _) in CALLERS.items()
        }

    def kill(self, name: str) -> None:
        """Any caller may take over the unanswered calls."""
        self._programs[name].kill()
        self._programs[name].start()
        self._repeats += self._in_flight[name]
        self._in_flight[name] = []

    def repeat_recent(self) -> None:
        self._repeats += self._recent

    def run_until(self, answered: int) -> None:
        deadline = time.monotonic() + PATIENCE_SECONDS
        with selectors.DefaultSelector() as selector:
            for name, program in self._programs.items():
                assert program.process.stdout
                selector.register(program.process.stdout, selectors.EVENT_READ, name)
                self._feed(name)
            while len(self.replies) < answered:
                assert time.monotonic() < deadline, f"no replies to {self._in_flight}"
                for ready, _ in selector.select(1):
                    self._receive(ready.data)
                    self._feed(ready.data)

    def _feed(self, name: str) -> None:
        pipe = self._programs[name].process.stdin
        assert pipe
        while len(self._in_flight[name]) < CALLERS[name][1]:
            keys = self._repeats if self._repeats and name in KEYED_CALLERS else self._fresh
            if not keys:
                return
            key = keys.popleft()
            self._in_flight[name].append(key)
            pipe.write(f"{key} {self.commands[key]}\n".encode())

    def _receive(self, name: str) -> None:
        pipe = self._programs[name].process.stdout
        assert pipe
        line = pipe.readline().decode()
        match = re.fullmatch(r"(\d+) (order .*)\n", line)
        assert match, f"the caller {name} printed {line!r}"
        key, reply = int(match[1]), match[2]
        self._in_flight[name].remove(key)
        if key in self.replies:
            assert reply == self.replies[key], f"{reply!r} repeats {self.replies[key]!r}"
            self.counts["repeated"] += 1
            return
        self.replies[key] = reply
        self.counts[name] += 1
        if name in KEYED_CALLERS:
            self._recent.append(key)


class Consumers:
    """The consumers of one database. There are several until the fence has stopped the losers."""

    def __init__(self, rig: Rig, urls: Sequence[str], database: str, name: str) -> None:
        self.database = database
        self.fenced = 0
        command = consumer_command(urls, database, name)
        self._start: Callable[[], Program] = lambda: rig.start(name, *on("office"), *command)
        self._programs = [self._start()]

    def running(self) -> list[Program]:
        for program in [p for p in self._programs if p.process.poll() is not None]:
            assert program.process.returncode == FENCED, f"{program.log.stem} has failed"
            self._programs.remove(program)
            self.fenced += 1
        assert self._programs, "every consumer was fenced"
        return self._programs

    def kill(self) -> None:
        for program in self.running():
            program.process.kill()
            program.process.wait()
        self._programs = [self._start()]

    def pause_for_rival(self) -> None:
        for program in self.running():
            program.process.send_signal(signal.SIGSTOP)
        self._programs.append(self._start())

    def resume(self) -> None:
        for program in self.running():
            program.process.send_signal(signal.SIGCONT)


def await_consumers(consumers: dict[str, Consumers]) -> None:
    wait_for(
        "the acknowledgements",
        lambda: (
            all(c.running() for c in consumers.values())
            and lags(GATEWAY) == {"trades": 0, "copy": 0}
        ),
    )


def run_kills(
    kills: int,
    cluster: NetworkCluster,
    gateway: Program,
    callers: Callers,
    consumers: dict[str, Consumers],
) -> None:
    share = len(callers.commands) // kills
    next_callers = collections.deque(KEYED_CALLERS)
    for number in range(kills):
        victim = VICTIMS[number % len(VICTIMS)]
        member = (cluster.leader() + (random.choice([1, 2]) if victim == "follower" else 0)) % 3
        callers.run_until(number * share + random.randint(share // 4, share // 2))
        say(f"{number + 1}: kill {victim} after {len(callers.replies)} replies")
        servers = [gateway] if number % ROUNDS_PER_GATEWAY_KILL == 1 else []
        if victim == "caller":
            next_callers.rotate()
            callers.kill(next_callers[0])
        else:
            servers.append(cluster.members[member])
        for server in servers:
            server.kill()
        for consumer in consumers.values():
            if victim == "follower":
                consumer.pause_for_rival()
            else:
                consumer.kill()
        callers.repeat_recent()
        callers.run_until((number + 1) * share)
        for server in servers:
            server.start()
        cluster.members[member].await_answer(cluster.urls[member], b"book")
        gateway.await_answer(GATEWAY, b"book")
        for consumer in consumers.values():
            consumer.resume()
        await_consumers(consumers)  # The next round finds them at work, and not still starting.
    callers.run_until(len(callers.commands))


def check_equal(what: str, found: Sequence[object], expected: Sequence[object]) -> None:
    for left, right in zip(found, expected):
        assert left == right, f"{what}: found {left}, expected {right}"
    assert len(found) == len(expected), f"{what}: found {len(found)}, expected {len(expected)}"


def check(cluster: NetworkCluster, callers: Callers, consumers: dict[str, Consumers]) -> None:
    keys = sorted(callers.replies, key=lambda key: int(callers.replies[key].split()[1][:-1]))
    replies, events = replay(callers.commands[key] for key in keys)
    check_equal("replies", [callers.replies[key] for key in keys], replies)
    assert callers.counts.keys() == {*CALLERS, "repeated"}, callers.counts
    say(f"{len(replies)} calls were each applied once: {dict(callers.counts)}.")
    for url, member in zip(cluster.urls, cluster.members):
        assert json.loads(fetch(f"{url}/v1/query", b"state"))["orders"] == len(replies)
        purges = len(re.findall(r"deleted .*log", member.output()))
        assert purges, f"{member.log.stem} never purged its log"
        say(f"{member.log.stem} purged its log behind a snapshot {purges} times.")
    wait_for("the fences", lambda: all(len(c.running()) == 1 for c in consumers.values()))
    await_consumers(consumers)
    for name, consumer in consumers.items():
        check_equal(name, sorted(select(consumer.database, EVENTS)), events)
        assert consumer.fenced, f"{name} never fenced a rival"
        say(f"{name} holds each of {len(events)} events once, and fenced {consumer.fenced} rivals.")


def main(arguments: Sequence[str]) -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("programs", type=pathlib.Path)
    parser.add_argument("--calls", type=int, default=100_000)
    parser.add_argument("--kills", type=int, default=50)
    parser.add_argument("--seed", type=int, default=1)
    options = parser.parse_args(arguments)
    random.seed(options.seed)
    tern = options.programs / "tern"
    with running_rig() as rig:
        cluster = NetworkCluster(rig, tern, options.programs / "example_order_book_member")
        add_office(cluster.urls[0])
        add_host("gateway", GATEWAY_HOST)
        flags = ["--endpoints", cluster.endpoints, "--listen", f"{GATEWAY_HOST}:8080"]
        gateway = rig.start("gateway", *on("gateway"), tern, "gateway", *flags, "--http-insecure")
        urls = [GATEWAY, *cluster.urls]
        consumers = {
            "postgres": Consumers(rig, urls, rig.start_postgres(), "trades"),
            "sqlite": Consumers(rig, urls[::-1], str(rig.directory / "trades.db"), "copy"),
        }
        gateway.await_that("list both consumers", lambda: len(lags(GATEWAY)) == len(consumers))
        callers = Callers(rig, urls, options.calls)
        run_kills(options.kills, cluster, gateway, callers, consumers)
        check(cluster, callers, consumers)


if __name__ == "__main__":
    sys.exit(run_on_own_machine(main))
