"""Upgrades a loaded cluster with certificates one member at a time, and rolls it back.

Clients add 1 to a counter throughout. Their replies must be the numbers from 1 to the final count,
each once, so a lost or repeated command fails the test. tests/install/release_test.py runs this in
a scratch directory, with today's wheel installed. The argument is the previous release's program.
"""

import json
import pathlib
import shlex
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from typing import Self

import tern_cluster as tern
from members import PATIENCE_SECONDS, TERN, Cluster, Member, running_cluster, wait_for

CALLERS = 8
CALLS_PER_STEP = 1000


def run(*command: str | pathlib.Path) -> str:
    return subprocess.check_output(command, text=True, timeout=PATIENCE_SECONDS)


class Load:
    def __init__(self, client: tern.Client) -> None:
        self.replies: list[int] = []
        self._client = client
        self._stopping = threading.Event()
        self._pool = ThreadPoolExecutor(CALLERS)
        self._callers = [self._pool.submit(self._call) for _ in range(CALLERS)]

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._stopping.set()
        self._pool.shutdown()
        for caller in self._callers:
            caller.result()

    def add(self, amount: int) -> int:
        return int.from_bytes(self._client.call(amount.to_bytes(8, "little")), "little")

    def await_progress(self) -> None:
        goal = len(self.replies) + CALLS_PER_STEP
        wait_for("more replies", lambda: len(self.replies) >= goal)

    def _call(self) -> None:
        while not self._stopping.is_set():
            self.replies.append(self.add(1))


def install(member_id: int, program: pathlib.Path) -> str:
    """As the manual says, this release postpones its log format, which would prevent the rollback."""
    setting = "-Dtern.cluster.log.format=3" if program == TERN else ""
    script = pathlib.Path(f"tern-{member_id}").absolute()
    script.write_text(f'#!/bin/sh\nexec {shlex.quote(str(program))} "$@" {setting}\n')
    script.chmod(0o755)
    return str(script)


def replace(cluster: Cluster, member: Member, program: pathlib.Path, load: Load) -> None:
    """The member loads a snapshot and replays a log that the other release wrote, and then leads."""
    operator = ["--endpoints", cluster.endpoints, "--certs", "certs/ops"]
    run(TERN, "admin", "snapshot", *operator)
    load.await_progress()
    member.process.terminate()
    assert member.await_exit() == 0
    load.await_progress()
    install(member.id, program)
    member.start()
    member.await_output(": ready")
    run(TERN, "admin", "transfer-leadership", str(member.id), *operator)
    load.await_progress()
    status = json.loads(run(TERN, "status", "--json", *operator))
    assert status["leader_member_id"] == member.id, status
    releases = [entry["release"] for entry in status["members"]]
    print(f"The members run {releases} after {len(load.replies)} commands.", flush=True)


def main(earlier: pathlib.Path) -> None:
    run(TERN, "certs", "init", "certs")
    roles = {"web": "client", "ops": "operator"} | {f"m{n}": f"member:{n}" for n in range(3)}
    for name, role in roles.items():
        run(TERN, "certs", "issue", "certs", name, role)
    node = ["node", "--service=counter", "-Dtern.cluster.builtin.exactly.once=true"]
    commands = ([install(n, earlier), *node, f"--certs=certs/m{n}"] for n in range(3))
    certificate = {"tern.driver.certs": "certs/web"}
    with (
        running_cluster(*commands) as cluster,
        tern.Client(cluster.endpoints, timeout=PATIENCE_SECONDS, settings=certificate) as client,
    ):
        with Load(client) as load:
            for program, order in [(TERN, [0, 1, 2]), (earlier, [2, 1, 0])]:
                for member_id in order:
                    replace(cluster, cluster.members[member_id], program, load)
                unsealed = [str(TERN), "status", "--endpoints", cluster.endpoints]
                refused = subprocess.run(unsealed, check=False, capture_output=True, text=True)
                assert "requires a certificate" in refused.stderr, refused
        assert sorted(load.replies) == list(range(1, load.add(0) + 1))


if __name__ == "__main__":
    main(pathlib.Path(sys.argv[1]))
