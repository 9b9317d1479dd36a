"""A callback that takes long, and the thread on which callbacks run."""

import json
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
import slow_counter
import switchboard
import tern_cluster as tern
from members import PATIENCE_SECONDS, TERN, reserved_endpoints, running_cluster, wait_for
from visitors import Visitors

# A member names a callback after 5 s, which is then longer than its driver waits for a client.
IMPATIENT = [sys.executable, switchboard.__file__, "-Daeron.client.liveness.timeout=3s"]


def tool(*words):
    return subprocess.run([TERN, *words], capture_output=True, text=True, check=False)


@pytest.mark.parametrize("mode", ["single", "shared"])
def test_a_slow_command_is_named_and_then_served(mode, tmp_path):
    with (
        running_cluster([*IMPATIENT, f"-Dtern.node.threading={mode}"]) as cluster,
        tern.Client(cluster.endpoints, timeout=2) as client,
    ):
        [member] = cluster.members
        with tern.Client(cluster.endpoints) as patient:
            patient.call("echo")
        command = f"hold {tmp_path / 'go'}"
        with pytest.raises(tern.OutcomeUnknownError):
            client.call(command)
        entries = map(json.loads, tool("log", member.data, "--json").stdout.splitlines())
        position = next(each["position"] for each in entries if each.get("command") == command)
        named = f"on_session_message at log position {position} "
        member.await_output(named)
        wait_for("health to name it", lambda: named in tool("health", member.data).stdout)
        assert named in tool("status", "-e", cluster.endpoints).stdout
        assert tool("health", member.data, "--alive").returncode == 0

        (tmp_path / "go").touch()
        wait_for("the member to be healthy", lambda: tool("health", member.data).returncode == 0)
        with tern.Client(cluster.endpoints) as patient:
            assert patient.call("echo again") == b"again"


def test_a_cluster_survives_a_slow_burst_replay_save_and_load():
    command = [sys.executable, slow_counter.__file__, IMPATIENT[-1]]
    with (
        running_cluster(command, command, command) as cluster,
        tern.Client(cluster.endpoints, timeout=PATIENCE_SECONDS) as client,
        ThreadPoolExecutor(10) as pool,
    ):

        def restart():
            assert [member.process.poll() for member in cluster.members] == [None] * 3
            for member in cluster.members:
                member.kill()
            for member in cluster.members:
                member.start()
            for member in cluster.members:
                member.await_output(": ready")
            assert client.call("read") == b"10"

        def has_snapshot(member):
            return "SNAPSHOT" in tool("cluster-tool", member.data, "recording-log").stdout

        assert sorted(map(int, pool.map(client.call, ["add"] * 10))) == list(range(1, 11))
        restart()
        cluster.leader().tool("snapshot")
        wait_for("the snapshots", lambda: all(map(has_snapshot, cluster.members)))
        assert client.call("read") == b"10"
        restart()
        assert all("loaded 10" in member.output() for member in cluster.members)


MANY_RECORDS = """
import pathlib, sys, time
import tern_cluster as tern

class Slow(tern.StateMachine):
    def on_message(self, sender, message):
        pass

    def save(self):
        return [bytes(20_000)] * 2000

    def load(self, record):
        if not pathlib.Path({go!r}).exists():
            time.sleep(0.05)

tern.run_service(Slow)
"""


def test_a_long_load_of_many_records_shows_its_progress(tmp_path):
    program = MANY_RECORDS.format(go=str(tmp_path / "go"))
    with running_cluster([sys.executable, "-c", program]) as cluster:
        [member] = cluster.members
        assert member.tool("snapshot")
        member.kill()
        member.start()
        member.await_output("service 0 is loading its snapshot: ")
        (tmp_path / "go").touch()
        member.await_output(": ready")
        assert "has been in" not in member.output()


def test_sigterm_ends_a_member_whose_callback_never_returns(tmp_path):
    with running_cluster(IMPATIENT) as cluster, tern.PlainClient(cluster.endpoints) as client:
        [member] = cluster.members
        client.send(f"hold {tmp_path / 'never'}")
        member.await_output("has been in on_session_message")
        member.process.terminate()
        assert member.await_exit() == 1
        assert "cannot stop gracefully" in member.output()


@pytest.mark.parametrize("mode", ["single", "shared", "dedicated"])
def test_a_service_lives_on_one_thread(mode, tmp_path):
    threads = []

    class Local(Visitors):
        def __init__(self):
            super().__init__()
            threads.append(threading.get_native_id())

        def on_message(self, sender, message):
            threads.append(threading.get_native_id())

        def __del__(self):
            threads.append(threading.get_native_id())

    with reserved_endpoints(1) as endpoint:
        flags = ["--data", tmp_path, "--members", endpoint, f"-Dtern.node.threading={mode}"]
        with tern.Member(Local, flags), tern.Client(endpoint, timeout=PATIENCE_SECONDS) as client:
            assert len(threads) == 1
            client.call("Ada")
    assert threads == threads[:1] * 3


def test_the_constructor_raises_what_the_factory_raised(tmp_path):
    with reserved_endpoints(1) as endpoint, pytest.raises(ZeroDivisionError):
        tern.Member(lambda: 1 / 0, ["--data", tmp_path, "--members", endpoint])
