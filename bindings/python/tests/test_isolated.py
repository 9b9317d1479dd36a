"""Clients in a mount namespace of their own, as in a container."""

import contextlib
import http.client
import itertools
import os
import pathlib
import signal
import socket
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
import tern_cluster as tern
from members import PATIENCE_SECONDS, running_cluster, wait_for

HERE = pathlib.Path(__file__).parent
SWITCHBOARD = [sys.executable, HERE / "switchboard.py"]

pytestmark = pytest.mark.skipif(
    subprocess.run(["unshare", "--mount", "true"], check=False).returncode != 0,
    reason="this machine allows no mount namespaces",
)


def with_mount(mount, *command):
    return ["unshare", "--mount", "sh", "-ec", f'mount {mount}; exec "$@"', "sh", *command]


def test_every_address_of_a_name_is_tried(switchboard, tmp_path):
    (tmp_path / "hosts").write_text("".join(f"127.0.0.{n} members\n" for n in (1, 2, 3)))
    port = switchboard.split(":")[1]
    member = [
        *SWITCHBOARD,
        "--data",
        tmp_path / "data",
        "--members",
        f"127.0.0.3:{int(port) + 100}",
    ]
    program = f"import tern_cluster as t; t.Client('members:{int(port) + 100}').call('echo')"
    with subprocess.Popen(member) as process:
        try:
            client = with_mount("--bind hosts /etc/hosts", sys.executable, "-c", program)
            subprocess.run(
                client, cwd=tmp_path, env=os.environ | {"RESOLV_MULTI": "on"}, check=True
            )
        finally:
            process.terminate()


@contextlib.contextmanager
def web_server(endpoints):
    with socket.create_server(("127.0.0.1", 0)) as listener:
        flags = f"--preload --workers 8 --user 65534 --timeout 0 --no-control-socket --bind fd://{listener.fileno()}"
        command = [sys.executable, "-m", "gunicorn", *flags.split(), "web_application"]
        with subprocess.Popen(
            with_mount("-t tmpfs -o size=64m none /dev/shm", *command),
            env=os.environ | {"MEMBERS": endpoints, "PYTHONPATH": str(HERE)},
            pass_fds=[listener.fileno()],
            start_new_session=True,
        ) as server:
            try:
                yield server.pid, listener.getsockname()
            finally:
                os.killpg(server.pid, signal.SIGKILL)


def test_a_web_application_survives_the_loss_of_workers_and_leaders():
    """Request n adds 4 to the power of n, so the total shows how often each was applied."""
    numbers, statuses, done = itertools.count(), {}, threading.Event()

    def send_requests(address):
        while not done.wait(0.05):
            number = next(numbers)
            connection = http.client.HTTPConnection(*address, timeout=PATIENCE_SECONDS)
            with contextlib.suppress(ConnectionError), contextlib.closing(connection):
                connection.request("POST", f"/?{number}")
                statuses[number] = connection.getresponse().status

    def await_progress():
        wanted = len(statuses) + 50
        wait_for("more responses", lambda: len(statuses) > wanted)

    with (
        running_cluster(SWITCHBOARD, SWITCHBOARD, SWITCHBOARD) as cluster,
        ThreadPoolExecutor(8) as pool,
        web_server(cluster.endpoints) as (pid, address),
        contextlib.ExitStack() as stack,
    ):
        stack.callback(done.set)
        senders = [pool.submit(send_requests, address) for _ in range(8)]
        await_progress()
        workers = [*map(int, subprocess.check_output(["pgrep", "-P", str(pid)]).split())]
        for paused in workers[:2]:
            os.kill(paused, signal.SIGSTOP)
        paused_at = time.monotonic()
        for killed in workers[2:4]:
            os.kill(killed, signal.SIGKILL)
            leader = cluster.leader()
            leader.kill()
            await_progress()
            leader.start()
            leader.await_output(": ready")
        wait_for("every timeout of Aeron to pass", lambda: time.monotonic() > paused_at + 12)
        for paused in workers[:2]:
            os.kill(paused, signal.SIGCONT)
        await_progress()
        done.set()
        for sender in senders:
            sender.result()
        assert os.listdir(f"/proc/{pid}/root/dev/shm") == []
        with tern.Client(cluster.endpoints) as client:
            total = int(client.call("add 0")) // 2  # Version 1 of the service doubles each amount.
    assert set(statuses.values()) == {200}
    counts = [total >> 2 * number & 3 for number in range(next(numbers))]
    assert max(counts) == 1
    assert all(counts[number] == 1 for number in statuses)
