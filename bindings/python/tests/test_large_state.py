"""Snapshots without a pause, together with certificates and the replacement of a disk."""

import pathlib
import subprocess
import sys

import tern_cluster as tern
from members import PATIENCE_SECONDS, TERN, running_cluster, wait_for

HOARD = pathlib.Path(__file__).with_name("hoard.py")


def test_calls_are_served_while_a_follower_saves(tmp_path, monkeypatch):
    def issue(name, role):
        subprocess.check_output([TERN, "certs", "issue", tmp_path / "certs", name, role])
        return str(tmp_path / "certs" / name)

    subprocess.check_output([TERN, "certs", "init", tmp_path / "certs"])
    hold = tmp_path / "hold"
    monkeypatch.setenv("HOLD", str(hold))
    monkeypatch.setenv("TERN_DRIVER_CERTS", issue("web", "client"))
    member = [sys.executable, HOARD, "-Dtern.cluster.snapshot.log.length=17m"]
    commands = [[*member, "--certs", issue(f"m{n}", f"member:{n}")] for n in range(3)]
    with (
        running_cluster(*commands) as cluster,
        tern.Client(cluster.endpoints, timeout=PATIENCE_SECONDS) as client,
    ):
        leader = cluster.leader()
        followers = [each for each in cluster.members if each is not leader]
        hold.touch()
        for _ in range(17):
            client.call(bytes(1 << 20))
        wait_for("a save", lambda: any("holding the snapshot" in f.output() for f in followers))
        assert [client.call("") for _ in range(3)] == [b"18", b"19", b"20"]
        hold.unlink()
        wait_for("the leader's copy", lambda: leader.metrics()["aeron_cluster_snapshots_total"])
        assert "holding the snapshot" not in leader.output()

        followers[0].kill()
        followers[0].wipe()
        followers[0].start()
        followers[0].await_output(": ready")
        wait_for("the transfer", lambda: leader.tool("transfer-leadership", str(followers[0].id)))
        assert client.call("") == b"21"
