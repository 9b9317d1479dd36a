"""The cost of repairing a log, with real processes. http_test.py runs this in its own network."""

import os
import pathlib
import sys
import tempfile
import unittest

from events_test import BIN
from http_rig import Caller, Server, until

LOG_MIB = int(os.environ.get("TERN_REPAIR_MIB", "48"))
FLAGS = "--members localhost:9000,localhost:9100,localhost:9200 --http 0"


def transferred() -> int:
    return int(pathlib.Path("/proc/net/dev").read_text().split("lo:")[1].split()[0])


class RepairTest(unittest.TestCase):
    def start(self, member: int) -> Server:
        words = f"--data d{member} --id {member} {FLAGS} -Dtern.cluster.snapshot.log.length=0"
        server = Server([str(BIN / "http_member"), *words.split()], pathlib.Path(f"{member}.log"))
        self.addCleanup(server.kill)
        return server

    def test_a_bad_sector_costs_little_traffic(self) -> None:
        os.chdir(self.enterContext(tempfile.TemporaryDirectory(dir="/dev/shm")))
        members = [self.start(member) for member in range(3)]
        for member in members:
            member.await_log(": ready")
        api = Caller(members[0].port)
        for _ in range(2 * LOG_MIB):
            self.assertEqual(api.call(b"x" * (1 << 19)).status, 200)
        members[2].stop()
        with open("d2/archive/0-0.rec", "r+b") as segment:
            segment.seek(5 << 20)
            intact = segment.read(4096)
            segment.seek(5 << 20)
            segment.write(bytes(4096))

        before = transferred()
        repaired = self.start(2)
        repaired.await_log("the log is intact again(?s:.*): ready")
        traffic = transferred() - before
        print(f"repairing a log of {LOG_MIB} MiB transferred {traffic} bytes", file=sys.stderr)
        self.assertLess(traffic, 32 << 20)
        self.assertEqual(pathlib.Path("d2/archive/0-0.rec").read_bytes()[5 << 20 :][:4096], intact)
        until(lambda: Caller(repaired.port).send("POST /v1/query").body == b":%d" % (2 * LOG_MIB))
