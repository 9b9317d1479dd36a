"""Runs the members of a test cluster as processes on the loopback interface."""

import contextlib
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile
from collections.abc import Iterator, Sequence

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "support"))
from processes import (
    PATIENCE_SECONDS,
    PORTS_PER_MEMBER,
    Program,
    member_addresses,
    port_block,
    wait_for,
)

__all__ = ["PATIENCE_SECONDS", "Cluster", "Member", "running_cluster", "wait_for"]

TERN = pathlib.Path(sys.executable).with_name("tern")  # the wheel installs it there
IMPATIENT = ["-Daeron.client.liveness.timeout=2s", "-Daeron.driver.timeout=2000"]


@contextlib.contextmanager
def reserved_endpoints(count: int) -> Iterator[str]:
    with port_block() as first_port:
        yield member_addresses(first_port, count)


class Member(Program):
    def __init__(
        self, member_id: int, command: Sequence[str], files: pathlib.Path, memory: pathlib.Path
    ) -> None:
        self.id = member_id
        self.data = files / f"member-{member_id}"
        self._driver = memory / f"driver-{member_id}"
        flags = ["--id", str(member_id), "--data", str(self.data), f"-Daeron.dir={self._driver}"]
        super().__init__(files / f"member-{member_id}.log", [*command, *flags])

    def force_restart(self) -> None:
        """Pauses an IMPATIENT member until its parts have timed out on each other."""
        self.process.send_signal(signal.SIGSTOP)
        with contextlib.suppress(subprocess.TimeoutExpired):
            self.process.wait(2.5)
        self.process.send_signal(signal.SIGCONT)
        self.await_output("restarting the node")

    def wipe(self) -> None:
        shutil.rmtree(self.data)
        shutil.rmtree(self._driver)

    def tool(self, *arguments: str) -> bool:
        """Runs `tern cluster-tool` and returns whether it succeeded."""
        command = [str(TERN), "cluster-tool", str(self.data), *arguments]
        return subprocess.run(command, check=False, capture_output=True).returncode == 0

    def is_leader(self) -> bool:
        return self.process.poll() is None and self.tool("is-leader")

    def metrics(self) -> dict[str, float]:
        """The member's metrics by name, without their labels."""
        text = subprocess.check_output([TERN, "metrics", "--once", self.data], text=True)
        samples = (line for line in text.splitlines() if line and not line.startswith("#"))
        return {line.split()[0].split("{")[0]: float(line.split()[-1]) for line in samples}


class Cluster:
    def __init__(self, endpoints: str) -> None:
        self.endpoints = endpoints
        self.members: list[Member] = []

    def leader(self) -> Member:
        return wait_for("a leader", lambda: next(filter(Member.is_leader, self.members), None))


@contextlib.contextmanager
def running_cluster(*commands: Sequence[str]) -> Iterator[Cluster]:
    """Runs one member for each command. After a failure it prints what the members printed.

    The word {spare_port} stands for a reserved port of that member.
    """
    with (
        reserved_endpoints(len(commands)) as endpoints,
        tempfile.TemporaryDirectory(prefix="tern-members-") as files,
        tempfile.TemporaryDirectory(prefix="tern-members-", dir="/dev/shm") as memory,
    ):
        cluster = Cluster(endpoints)
        directories = pathlib.Path(files), pathlib.Path(memory)
        try:
            for member_id, command in enumerate(commands):
                first = int(endpoints.split(",")[member_id].rpartition(":")[2])
                spare = str(first + PORTS_PER_MEMBER - 1)
                words = [spare if word == "{spare_port}" else word for word in command]
                member = Member(member_id, [*words, "--members", endpoints], *directories)
                cluster.members.append(member)
            for member in cluster.members:
                member.await_output(": ready")
            yield cluster
        except BaseException:
            for member in cluster.members:
                print(f"-- output of member {member.id}\n{member.output()}", file=sys.stderr)
            raise
        finally:
            for member in cluster.members:
                member.kill()
