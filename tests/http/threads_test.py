"""Members whose agents have spread to their own threads. http_test.py runs this in its network."""

import contextlib
import http.client
import os
import pathlib
import tempfile
import threading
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
