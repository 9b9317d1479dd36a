"""Threads that share a client, and clients that share a cluster."""

import contextlib
import pathlib
import re
import resource
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import pytest
import tern_cluster as tern
from members import TERN, running_cluster, wait_for

SWITCHBOARD = [sys.executable, pathlib.Path(__file__).with_name("switchboard.py")]


def test_the_calls_of_threads_are_in_flight_together(tmp_path):
    with (
        ThreadPoolExecutor(9) as pool,
        running_cluster(SWITCHBOARD) as cluster,
        tern.Client(cluster.endpoints) as client,
    ):

        def log():
            return subprocess.check_output([TERN, "log", cluster.members[0].data], text=True)

        held = pool.submit(client.call, f"hold {tmp_path / 'go'}")
        wait_for("the first call", lambda: '"hold ' in log())
        replies = pool.map(client.call, [f"echo {n}" for n in range(2000)])
        wait_for("the other threads' calls", lambda: "sequence=9 " in log())
        (tmp_path / "go").touch()
        assert held.result() == b"held"
        assert list(replies) == [b"%d" % n for n in range(2000)]


def test_a_program_learns_of_its_new_session(switchboard):
    def subscribe():
        client.call("remind 0")

    with tern.Client(switchboard, on_reconnect=subscribe) as client:
        client.call("hang_up")
        assert client.receive(30).startswith(b"reminder")


def test_the_longest_command_and_reply_fit(switchboard):
    longest = (2 << 20) - 64
    with tern.Client(switchboard) as client:
        assert len(client.call(b"echo ".ljust(longest, b"x"))) == longest - 5
        assert len(client.call(f"pad {longest}")) == longest


def test_a_client_frees_its_buffers_while_it_goes_on_calling(switchboard):
    def resident_mib():
        return (
            int(pathlib.Path("/proc/self/statm").read_text().split()[1])
            * resource.getpagesize()
            / 2**20
        )

    with tern.Client(switchboard) as client:
        client.call("echo")
        before = resident_mib()
        for number in range(3000):
            text = b"%-32768d" % number
            assert client.call(b"echo " + text) == text
        wait_for(
            "the memory", lambda: client.call("echo 1") == b"1" and resident_mib() < before + 6
        )


def test_a_burst_arrives_in_order_beside_clients_that_do_not_read():
    patient = [*SWITCHBOARD, "-Dtern.cluster.service.slow.session.limit=1h"]
    with running_cluster(patient) as cluster, contextlib.ExitStack() as stack:
        clients = [stack.enter_context(tern.PlainClient(cluster.endpoints)) for _ in range(4)]
        for client, count in zip(clients, [1900, 1800, 1700, 1600], strict=True):
            client.send(f"burst {count}")
            assert int(client.receive()) == 0
        assert [int(clients[-1].receive()) for _ in range(1599)] == list(range(1, 1600))
        cluster.members[0].await_output("closing session 1: 256 MiB of responses are queued")


def test_a_refused_client_backs_off():
    member = [*SWITCHBOARD, "-Daeron.cluster.max.sessions=1", "-Daeron.cluster.session.timeout=1h"]
    with running_cluster(member) as cluster, tern.Client(cluster.endpoints) as first:
        first.call("echo")
        with (
            tern.Client(cluster.endpoints, timeout=3) as second,
            pytest.raises(tern.NotAppliedError, match="concurrent session limit"),
        ):
            second.call("echo")
        errors = subprocess.run(
            [TERN, "errors", cluster.members[0].data], capture_output=True, text=True, check=False
        ).stdout
        [refusals] = re.findall(r"(\d+) observations.*\n.*concurrent session limit", errors)
        assert int(refusals) <= 5


def test_a_crowd_fills_the_sessions_and_a_follower_still_rejoins():
    _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (min(hard, 8192), hard))
    member = [*SWITCHBOARD, "-Daeron.cluster.session.timeout=1h"]
    with running_cluster(member, member, member) as cluster, contextlib.ExitStack() as stack:
        leader = cluster.leader()
        threads = len(list(pathlib.Path("/proc/self/task").iterdir()))
        endpoint = cluster.endpoints.split(",")[leader.id]
        crowd = [stack.enter_context(tern.Client(endpoint)) for _ in range(1000)]
        assert len(list(pathlib.Path("/proc/self/task").iterdir())) <= threads + 1
        with ThreadPoolExecutor(20) as pool:
            assert all(pool.map(lambda client: client.call("echo 1"), crowd))
        with pytest.raises(tern.NotAppliedError, match=r"raise aeron\.cluster\.max\.sessions"):
            stack.enter_context(tern.Client(endpoint, timeout=3)).call("echo 1")

        follower = cluster.members[leader.id - 1]
        follower.kill()
        total = crowd[0].call("add 1")
        follower.start()
        follower.await_output(": ready")
        leader.kill()
        assert crowd[1].call("add 0") == total
