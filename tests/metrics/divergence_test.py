#!/usr/bin/env python3
"""Checks how a diverged and a recovering member are reported: divergence_test.py TERN PROMETHEUS

    TERN        the binary
    PROMETHEUS  the directory in which ./dev has unpacked Debian's packages

Three members run on a machine of their own (unshare), with a console and a Prometheus server.
Member 0 is restarted with another service, so that its snapshot differs. It is then started with
empty directories, as the manual advises, at first while the others have no quorum.
"""

import contextlib
import json
import pathlib
import re
import shutil
import subprocess
import sys
import urllib.request
from collections.abc import Sequence

from console_test import problems
from metrics_test import Prometheus
from nodes import (
    await_line,
    await_that,
    endpoints,
    members,
    own_node,
    run_on_own_machine,
    running,
    scratch_directory,
)

MEMBERS = range(3)
FIRST_METRICS_PORT = 21000
EQUAL, DIFFERENT = 1, 2  # values of aeron_cluster_snapshot_comparison


class Cluster:
    """The members, and the tools that an operator runs on them."""

    def __init__(self, tern: str, scratch: pathlib.Path, processes: contextlib.ExitStack) -> None:
        self._tern = tern
        self._scratch = scratch
        self._processes = processes
        self._nodes: dict[int, subprocess.Popen[bytes]] = {}

    def directory(self, member: int) -> pathlib.Path:
        return self._scratch / f"node-{member}"

    def start(self, member: int, service: str = "counter") -> None:
        listen = f"-Dtern.metrics.listen={FIRST_METRICS_PORT + member}"
        command = own_node(self._tern, self.directory(member), member, members(3), listen)
        command[command.index("--service") + 1] = service
        log = self._scratch / f"node-{member}.log"
        self._nodes[member] = self._processes.enter_context(running(*command, log=log))

    def stop(self, member: int) -> None:
        node = self._nodes.pop(member)
        node.terminate()
        node.wait()

    def _run(self, *words: str) -> "subprocess.CompletedProcess[str]":
        return subprocess.run([self._tern, *words], check=False, stdout=subprocess.PIPE, text=True)

    def _tool(self, member: int, command: str) -> "subprocess.CompletedProcess[str]":
        return self._run("cluster-tool", f"{self.directory(member)}/cluster", command)

    def health(self, member: int) -> "subprocess.CompletedProcess[str]":
        return self._run("health", f"{self.directory(member)}/cluster")

    def await_health(self) -> None:
        await_that(
            "healthy members",
            lambda: all(self.health(member).returncode == 0 for member in self._nodes),
        )

    def add(self, number: int) -> None:
        """Sends a plain message. With calls, the members would differ in their outcomes first."""
        ingress = ",".join(endpoints(member)["ingress"] for member in self._nodes)
        client = pathlib.Path(self._tern).with_name("example_visitors_client")
        subprocess.run([client, ingress, f"{number:08}"], check=True, stdout=subprocess.DEVNULL)

    def take_snapshot(self) -> int:
        """Returns its log position."""
        self.await_health()
        [leader] = [each for each in MEMBERS if self._tool(each, "is-leader").returncode == 0]
        self._tool(leader, "snapshot").check_returncode()
        log = self._tool(leader, "recording-log").stdout
        return max(map(int, re.findall(r"logPosition=(\d+)[^}]*type=SNAPSHOT", log)))


def firing(server: Prometheus, name: str) -> dict[str, str]:
    """The summaries of the alerts with this name, by instance."""
    with urllib.request.urlopen(f"{server.url}/api/v1/alerts") as reply:
        alerts = json.load(reply)["data"]["alerts"]
    return {
        alert["labels"]["instance"]: alert["annotations"]["summary"]
        for alert in alerts
        if alert["labels"]["alertname"] == name and alert["state"] == "firing"
    }


def await_comparison(server: Prometheus, result: int, position: int, member: int) -> None:
    expected = {
        "aeron_cluster_snapshot_comparison": result,
        "aeron_cluster_snapshot_comparison_position_bytes": position,
        "aeron_cluster_snapshot_differing_member": member,
    }
    await_that(
        f"every member to export {list(expected.values())} for the comparison",
        lambda: all(
            server.query(metric) == {f"node-{each}": value for each in MEMBERS}
            for metric, value in expected.items()
        ),
    )


def check_agreement(cluster: Cluster, server: Prometheus, console: str) -> None:
    await_comparison(server, EQUAL, cluster.take_snapshot(), -1)
    alerts = ["AeronSnapshotsDiffer", "AeronMemberRecovering"]
    await_that("no alert", lambda: not any(firing(server, alert) for alert in alerts))
    await_that("no problem in the console", lambda: not problems(console))
    assert not any("differ" in cluster.health(member).stdout for member in MEMBERS)


def check_divergence(cluster: Cluster, server: Prometheus, console: str) -> None:
    """The echo service counts commands, where the counter service adds them up."""
    cluster.stop(0)
    cluster.add(7)
    cluster.start(0, "echo")
    position = cluster.take_snapshot()
    await_comparison(server, DIFFERENT, position, 0)
    text = f"snapshot of member 0 at position {position} differs"
    for member in MEMBERS:
        health = cluster.health(member)
        assert health.returncode == 0 and text in health.stdout, health
    expected = [f"The {text} from the other members'"]
    await_that("the console to name the snapshot alone", lambda: problems(console) == expected)
    await_that(
        "an alert from every member",
        lambda: len(firing(server, "AeronSnapshotsDiffer")) == len(MEMBERS),
    )
    for summary in firing(server, "AeronSnapshotsDiffer").values():
        assert text in summary, summary


def check_recovery(cluster: Cluster, server: Prometheus, console: str) -> None:
    cluster.stop(0)
    cluster.stop(2)
    shutil.rmtree(cluster.directory(0))
    cluster.start(0)
    await_that(
        "an alert for the empty member alone",
        lambda: list(firing(server, "AeronMemberRecovering")) == ["node-0"],
    )
    assert firing(server, "AeronMemberRecovering")["node-0"].startswith("node-0: ")
    assert server.query("aeron_cluster_recovery_stage > 0") == {"node-0": 1}
    health = cluster.health(0)
    assert health.returncode == 1 and "not a voter" in health.stdout, health
    expected = ["Member 0 is recovering and cannot vote yet.", "Member 2 is down."]
    await_that("the console to name both members", lambda: problems(console) == expected)
    cluster.start(2)


def run(tern: str, program: pathlib.Path, scratch: pathlib.Path) -> None:
    with contextlib.ExitStack() as processes:
        cluster = Cluster(tern, scratch, processes)
        rules = subprocess.check_output([tern, "metrics", "--print-alerts"], text=True)
        targets = {f"node-{each}": f"127.0.0.1:{FIRST_METRICS_PORT + each}" for each in MEMBERS}
        server = Prometheus(scratch, targets, rules)
        processes.enter_context(running(*server.command(program), log=scratch / "prometheus.log"))
        for member in MEMBERS:
            cluster.start(member)
        cluster.await_health()
        directories = [f"{cluster.directory(member)}/cluster" for member in MEMBERS]
        log = scratch / "console.log"
        processes.enter_context(running(tern, "console", "--listen", "0", *directories, log=log))
        console = await_line(log, r"console at (http://\S+)")
        cluster.add(5)
        for check in [check_agreement, check_divergence, check_recovery, check_agreement]:
            check(cluster, server, console)


def main(arguments: Sequence[str]) -> None:
    tern, program = arguments
    with scratch_directory("tern-divergence-") as scratch:
        run(tern, pathlib.Path(program), scratch)


if __name__ == "__main__":
    sys.exit(run_on_own_machine(main))
