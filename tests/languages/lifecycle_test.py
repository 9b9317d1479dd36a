"""One table of lifecycle checks for every kind of member: lifecycle_test.py COMMAND..."""

import concurrent.futures
import json
import pathlib
import re
import shlex
import signal
import socket
import subprocess
import sys
import tempfile
import urllib.request

import tern_cluster as tern
from members import IMPATIENT, PATIENCE_SECONDS, TERN, running_cluster, wait_for


def call(cluster):
    with tern.Client(cluster.endpoints, timeout=PATIENCE_SECONDS) as client:
        assert b"Ada" in client.call("Ada")


def refuses_a_misspelt_setting(command):
    with tempfile.TemporaryDirectory() as directory:
        words = [*command, "--data", f"{directory}/data", "--members=localhost:9000"]
        words.append("-Dtern.node.threding=single")
        result = subprocess.run(words, capture_output=True, text=True, check=False)
        assert result.returncode == 2
        assert "did you mean tern.node.threading?" in result.stderr
        assert not list(pathlib.Path(directory).iterdir())


def reports_itself(command):
    settings = ["-Dtern.metrics.listen=127.0.0.1:0", "-Dtern.driver.xdp.interfaces=missing0"]
    with running_cluster([*command, *settings]) as cluster:
        [member] = cluster.members
        url = re.search(r"metrics at (\S+)", member.output())[1]
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        assert b"aeron_cluster" in opener.open(url).read()
        assert "missing0: AF_XDP is unavailable" in member.output()
        status = subprocess.check_output([TERN, "status", "-e", cluster.endpoints, "--json"])
        assert re.match(r"tern-\d+\.\d+", json.loads(status)["members"][0]["release"])


def notifies_systemd(command):
    with (
        tempfile.TemporaryDirectory() as directory,
        socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager,
    ):
        manager.bind(f"{directory}/notify")
        manager.settimeout(PATIENCE_SECONDS)
        variables = [f"NOTIFY_SOCKET={directory}/notify", "WATCHDOG_USEC=1000000"]
        with running_cluster(["env", *variables, *command]) as cluster:
            assert [manager.recv(99), manager.recv(99)] == [b"READY=1", b"WATCHDOG=1"]
            cluster.members[0].process.terminate()
            wait_for("its last notification", lambda: manager.recv(99) == b"STOPPING=1")


def stops_and_restarts(command):
    for mode, number in [("single", signal.SIGTERM), ("shared", signal.SIGINT)]:
        with running_cluster([*command, f"-Dtern.node.threading={mode}"]) as cluster:
            [member] = cluster.members
            call(cluster)
            member.process.send_signal(number)
            assert member.await_exit() == 0
            assert not re.search("WARN|ERROR", member.output())
            member.start()
            call(cluster)
            member.kill()
            member.start()
            call(cluster)


def restarts_by_exec(command):
    with running_cluster([*command, *IMPATIENT]) as cluster:
        [member] = cluster.members
        start = pathlib.Path(f"/proc/{member.process.pid}/environ")
        before = start.read_bytes()
        call(cluster)
        member.force_restart()
        call(cluster)
        assert start.read_bytes() != before


def obeys_a_tool_on_a_follower(command):
    with running_cluster(command, command, command) as cluster:
        follower = cluster.members[cluster.leader().id - 1]
        for operation in ("snapshot", "suspend", "resume"):
            assert follower.tool(operation), operation
        call(cluster)
        assert follower.tool("shutdown")
        assert [member.await_exit() for member in cluster.members] == [0, 0, 0]


CHECKS = [
    refuses_a_misspelt_setting,
    reports_itself,
    notifies_systemd,
    stops_and_restarts,
    restarts_by_exec,
    obeys_a_tool_on_a_follower,
]


def check_all(command):
    for check in CHECKS:
        check(shlex.split(command))
    print(f"{len(CHECKS)} lifecycle checks passed: {command}")


if __name__ == "__main__":
    node = f"{shlex.quote(str(TERN))} node --service echo"
    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        list(pool.map(check_all, [node, *sys.argv[1:]]))
