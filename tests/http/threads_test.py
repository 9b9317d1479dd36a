"""Which threads run a member's agents and its gateway. http_test.py runs this in its network."""

import contextlib
import http.client
import os
import pathlib
import tempfile
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

from events_test import BIN, run
from http_rig import Caller, Server, until

CYCLES = int(os.environ.get("TERN_THREAD_CYCLES", "2"))
FLAGS = (
    "--members localhost:9000,localhost:9100,localhost:9200 --http 0"
    " -Dtern.node.threading=shared -Daeron.thread.naming=new"
)
PINNED = "-Daeron.thread.affinity.use.cpuset.offsets=true -Daeron.cluster.cpu.affinity=0"
OWN_THREADS = {"aeron-md-shd", "aeron-ar-shd", "aeron-cl-cm", "aeron-cl-cs-0"}


def thread_names(member: Server) -> set[str]:
    names = set()
    for path in pathlib.Path(f"/proc/{member.process.pid}/task").glob("*/comm"):
        with contextlib.suppress(OSError):
            names.add(path.read_text().strip())
    return names


def gateway_wake_ups(member: Server) -> int:
    for task in pathlib.Path(f"/proc/{member.process.pid}/task").iterdir():
        with contextlib.suppress(OSError):
            if (task / "comm").read_text() == "tern-http\n":
                status = (task / "status").read_text()
                return int(status.split("\nvoluntary_ctxt_switches:")[1].split()[0])
    raise AssertionError("the member has no gateway thread")


class ThreadsTest(unittest.TestCase):
    def start(self, member: int, cycle: int) -> Server:
        words = f"--data d{member} --id {member} {FLAGS} {PINNED}"
        log = pathlib.Path(f"{member}-{cycle}.log")
        server = Server([str(BIN / "http_member"), *words.split()], log)
        self.addCleanup(server.kill)
        return server

    def keep_calling(self, port: int, is_over: threading.Event) -> None:
        api = Caller(port)
        with contextlib.suppress(OSError, http.client.HTTPException):
            while not is_over.is_set() and api.call().status == 200:
                self.acknowledged += 1

    def await_calls(self) -> None:
        wanted = self.acknowledged + 50
        until(lambda: self.acknowledged >= wanted)

    def test_a_call_does_not_wake_the_gateways_thread(self) -> None:
        os.chdir(self.enterContext(tempfile.TemporaryDirectory(dir="/dev/shm")))
        words = "--data d --members localhost:9000 --http 0"
        member = Server([str(BIN / "http_member"), *words.split()], pathlib.Path("member.log"))
        self.addCleanup(member.kill)
        member.await_log(": ready")
        api = Caller(member.port)

        def wake_ups_beyond_ticks() -> float:
            before, begin = gateway_wake_ups(member), time.monotonic()
            for _ in range(100):
                self.assertEqual(api.call().status, 200)
                time.sleep(0.002)  # The load must stay light.
            return gateway_wake_ups(member) - before - (time.monotonic() - begin) / 0.005

        until(lambda: wake_ups_beyond_ticks() < 25)

    def test_pinned_members_stop_cleanly_under_load(self) -> None:
        os.chdir(self.enterContext(tempfile.TemporaryDirectory(dir="/dev/shm")))
        self.acknowledged = 0
        for cycle in range(CYCLES):
            members = [self.start(member, cycle) for member in range(3)]
            for member in members:
                member.await_log(": ready")
                self.assertLessEqual(OWN_THREADS, thread_names(member))
            applied = Caller(members[0].port).send("POST /v1/query").body
            self.assertGreaterEqual(int(applied.lstrip(b":")), self.acknowledged)
            is_over = threading.Event()
            with ThreadPoolExecutor() as pool, contextlib.ExitStack() as stack:
                stack.callback(is_over.set)
                pool.submit(self.keep_calling, members[0].port, is_over)
                self.await_calls()
                if cycle % 2 == 0:
                    leader = ["LEADER in" in member.output() for member in members].index(True)
                    run(f"tern cluster-tool d{leader} shutdown")
                else:
                    for member in members:
                        member.process.terminate()
                for member in members:
                    self.assertEqual(member.await_exit(), 0, member.output())
        for log in pathlib.Path().glob("*.log"):
            self.assertNotRegex(log.read_text(), "ERROR|image unavailable")
