"""Tests `tern bench cluster --hosts` with real ssh servers: ./dev bench links --check"""

import contextlib
import json
import os
import signal
import subprocess
from pathlib import Path

from bench_common import output_of
from bench_hosts import ADDRESSES, TIMEOUT_S, Hosts, wait_until

TINY = ["--seconds=0.1", "--messages=10", "--warm-up=0", "--commands=1000", "--rate=200"]
LATENCY = "round trip 32 B p50, us"


def programs_on(host: int) -> list[str]:
    commands = []
    for pid in output_of("ip", "netns", "pids", f"host{host}").split():
        with contextlib.suppress(OSError):
            commands.append(Path(f"/proc/{pid}/cmdline").read_text())
    return [command for command in commands if command and not command.startswith("sshd")]


def leftovers(hosts: Hosts) -> list[object]:
    programs = [program for host in range(3) for program in programs_on(host)]
    return [*programs, *hosts.data.iterdir(), *Path("/dev/shm").glob("tern-bench-*")]


def every_system_crosses_the_delayed_links(hosts: Hosts) -> None:
    hosts.line.delay_s = 0.02
    report = json.loads(output_of(*hosts.command(*TINY, "--only=echo")))
    hosts.line.delay_s = 0.001
    assert report["bare disk"][LATENCY][0] > 0
    for column in ["upstream", "tern", "calls single", "calls shared", "bare quorum"]:
        assert report[column][LATENCY][0] >= 40_000, column


def members_restart_and_fail_over(hosts: Hosts) -> None:
    named = ",".join(f"bench@{address}={address}" for address in ADDRESSES)
    options = ["--column=baseline", f"--baseline={hosts.tern}"]
    report = json.loads(output_of(*hosts.command(*TINY, *options, hosts=named)))["baseline"]
    for row in ["start with a log, ms", "leader closed, ms", "leader killed, ms"]:
        assert report[row][0] > 0, row


def sustained_load_needs_a_purge(hosts: Hosts) -> None:
    command = hosts.command("--only=sustained", "--column=calls single")
    short = [
        "-Dtern.cluster.snapshot.log.length=4m",
        "-Daeron.cluster.log.channel=aeron:udp?term-length=4m",
    ]
    report = json.loads(output_of(*command, "--sustain=4", *short))["calls single"]
    assert report["log purges on every member"][0] > 0
    assert report["longest wait for a reply, ms"][0] > 0
    expect_failure([*command, "--sustain=0.1"], "has not purged its log")


def expect_failure(command: list[str], message: str) -> None:
    result = subprocess.run(command, capture_output=True, text=True, check=False)
    assert result.returncode == 1 and message in result.stderr, result


def failures_name_their_cause(hosts: Hosts) -> None:
    first, second, third = ADDRESSES
    expect_failure(hosts.command(hosts=f"{first},nobody@{second},{third}"), "Permission denied")
    text = "it's $(echo text)"
    expect_failure(hosts.command("--column=tern", f"-Dtern.node.threading={text}"), text)


def interruptions_leave_nothing(hosts: Hosts) -> None:
    command = hosts.command("--column=calls single", "--only=rate", "--rate=10", "--seconds=600")
    # Ctrl-C signals the whole process group, which includes ssh.
    ways = [(os.kill, signal.SIGTERM), (os.killpg, signal.SIGINT), (os.kill, signal.SIGKILL)]
    for send, number in ways:
        bench = subprocess.Popen(command, start_new_session=True)
        wait_until(lambda: "echo-member" in "".join(programs_on(2)), "the members")
        assert leftovers(hosts)
        send(bench.pid, number)
        assert bench.wait(TIMEOUT_S) != 0
        wait_until(lambda: not leftovers(hosts), f"the cleanup after {number.name}")


def check(hosts: Hosts) -> None:
    hosts.data /= 'it\'s a "directory"; $(echo text) *'
    hosts.data.mkdir()
    for test in [
        every_system_crosses_the_delayed_links,
        members_restart_and_fail_over,
        sustained_load_needs_a_purge,
        failures_name_their_cause,
        interruptions_leave_nothing,
    ]:
        test(hosts)
        assert not leftovers(hosts), leftovers(hosts)
        print(f"ok: {test.__name__}", flush=True)
