"""Runs the visitors service in C++, Python and Rust as the three members of one cluster.

    python mixed_cluster_test.py CPP_COMMAND PYTHON_COMMAND RUST_COMMAND

Each argument is the command line of a member, split as a shell would. Use an interpreter that has
tern_cluster installed; `bindings/python/check languages` sets one up.

Each member in turn leads, is killed, loses its disk and installs a snapshot that another language
wrote. Every reply must have the next visitor's number, and every snapshot equal digests.
"""

import shlex
import sys

import tern_cluster as tern
from members import PATIENCE_SECONDS, Cluster, Member, running_cluster, wait_for

LANGUAGES = ("C++", "Python", "Rust")
NAMES = (b"Ada", "Zoë".encode(), b"\xff\x00 not UTF-8", b"")
COMPARISON = "aeron_cluster_snapshot_comparison"
COMPARED_POSITION = "aeron_cluster_snapshot_comparison_position_bytes"
EQUAL = 1


class Scenario:
    def __init__(self, cluster: Cluster, client: tern.Client) -> None:
        self._cluster = cluster
        self._client = client
        self._visitors = 0
        self._compared_position = 0.0

    def run(self) -> None:
        for member in self._cluster.members:
            self._make_leader(member)
            self._visit()
            self._compare_snapshots()
            member.kill()
            self._visit()
            member.wipe()
            member.start()
            member.await_output("copying the snapshot")
            member.await_output("is a voter")
            self._make_leader(member)
            self._visit()
            print(f"{LANGUAGES[member.id]} led, failed over, installed a snapshot and led again")
        self._compare_snapshots()

    def _make_leader(self, member: Member) -> None:
        def transfer() -> bool:
            leader = self._cluster.leader()
            return leader is member or leader.tool("transfer-leadership", str(member.id))

        wait_for(f"member {member.id} to lead", transfer)

    def _visit(self) -> None:
        for name in NAMES:
            self._visitors += 1
            expected = b"Hello %b, you are visitor %d" % (name, self._visitors)
            reply = self._client.call(name)
            assert reply == expected, f"expected {expected!r}, but the reply was {reply!r}"

    def _compare_snapshots(self) -> None:
        """Each member compares its digest with at least one other, which connects all three."""
        wait_for("a snapshot", lambda: self._cluster.leader().tool("snapshot"))
        results = [self._await_comparison(member) for member in self._cluster.members]
        positions = {metrics[COMPARED_POSITION] for metrics in results}
        assert len(positions) == 1, f"the members compared different snapshots: {positions}"
        self._compared_position = positions.pop()
        assert all(metrics[COMPARISON] == EQUAL for metrics in results), "the snapshots differ"

    def _await_comparison(self, member: Member) -> dict[str, float]:
        def has_compared() -> bool:
            return member.metrics().get(COMPARED_POSITION, 0) > self._compared_position

        wait_for(f"member {member.id} to compare its snapshot", has_compared)
        return member.metrics()  # the result is written after the position


def main() -> int:
    if len(sys.argv) != 1 + len(LANGUAGES):
        print(__doc__, file=sys.stderr)
        return 2
    with (
        running_cluster(*map(shlex.split, sys.argv[1:])) as cluster,
        tern.Client(cluster.endpoints, timeout=PATIENCE_SECONDS) as client,
    ):
        Scenario(cluster, client).run()
    print("1 passed, 0 failed")
    return 0


if __name__ == "__main__":
    sys.exit(main())
