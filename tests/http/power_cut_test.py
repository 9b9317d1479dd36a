#!/usr/bin/env python3
"""Cuts the power of a member's file system under load, and checks that no acknowledged call is lost.

tests/http/power_cut_test.py build/debug/bin

The file system is on a loop device, and is shut down without writing its cache or its journal. A
loop device has no volatile cache of its own, so this cannot show that the disk is flushed.
"""

import contextlib
import fcntl
import http.client
import json
import os
import pathlib
import struct
import subprocess
import sys
import tempfile
import unittest
from concurrent.futures import ThreadPoolExecutor

from http_rig import Caller, Server, enter_test_machine, until

BIN = pathlib.Path(sys.argv[1]).resolve()
SHUTDOWN = 0x8004587D  # EXT4_IOC_SHUTDOWN, and XFS_IOC_GOINGDOWN
WITHOUT_FLUSH = struct.pack("I", 2)
CUTS = 5
CALLS_BEFORE_CUT = 300


def has_direct_writer(pid: int) -> bool:
    for entry in pathlib.Path(f"/proc/{pid}/fdinfo").iterdir():
        with contextlib.suppress(FileNotFoundError):
            if int(entry.read_text().split("flags:")[1].split()[0], 8) & os.O_DIRECT:
                return True
    return False


class PowerCutTest(unittest.TestCase):
    program = f"{BIN}/http_member"

    def command(self) -> bytes:
        # The first long block goes to the writer thread, and the next ones into reserved space.
        is_long = self.acknowledged % 20 < 4
        return b"x" * (self.acknowledged * 37 % 3000 + (40_000 if is_long else 0))

    def count_applied(self, api: Caller) -> int:
        return int(api.send("POST /v1/query").body.lstrip(b":"))

    def start(self, is_direct: bool) -> Server:
        subprocess.run(["mount", "-o", "loop", "image", "disk"], check=True)
        flags = f"--data disk/d --members localhost:9000 --http 0 -Dtern.archive.direct.writes={str(is_direct).lower()}"
        member = Server(f"{self.program} {flags}".split(), pathlib.Path(f"{self.cut}.log"))
        self.addCleanup(member.kill)
        member.await_log(": ready")
        return member

    def call_until_refused(self, port: int) -> None:
        api = Caller(port)
        with contextlib.suppress(OSError, http.client.HTTPException):
            while api.call(self.command()).status == 200:
                self.acknowledged += 1

    def cut_power(self, member: Server, is_direct: bool) -> None:
        wanted = self.acknowledged + CALLS_BEFORE_CUT
        with ThreadPoolExecutor() as pool:
            calls = pool.submit(self.call_until_refused, member.port)
            try:
                until(lambda: self.acknowledged >= wanted)
                self.assertEqual(has_direct_writer(member.process.pid), is_direct)
                disk = os.open("disk", os.O_RDONLY)
                fcntl.ioctl(disk, SHUTDOWN, WITHOUT_FLUSH)
                os.close(disk)
            finally:
                member.kill()
            calls.result()

    def check(self, file_system: str, is_direct: bool) -> None:
        os.chdir(self.enterContext(tempfile.TemporaryDirectory()))
        os.mkdir("disk")
        subprocess.run(["truncate", "--size=4g", "image"], check=True)
        subprocess.run([f"mkfs.{file_system}", "-q", "image"], check=True)
        self.addCleanup(subprocess.run, ["umount", "--quiet", os.path.abspath("disk")], check=False)
        self.acknowledged = 0
        for self.cut in range(CUTS + 1):
            member = self.start(is_direct)
            applied = self.count_applied(Caller(member.port))
            self.assertIn(applied - self.acknowledged, [0, 1])  # One call was in flight.
            self.acknowledged = applied
            self.cut_power(member, is_direct)
            subprocess.run(["umount", "disk"], check=True)

    def test_ext4_with_direct_writes(self) -> None:
        self.check("ext4", is_direct=True)

    def test_ext4_with_buffered_writes(self) -> None:
        self.check("ext4", is_direct=False)

    def test_xfs_with_direct_writes(self) -> None:
        self.check("xfs", is_direct=True)

    def test_xfs_with_buffered_writes(self) -> None:
        self.check("xfs", is_direct=False)


class StorePowerCutTest(PowerCutTest):
    """The store takes checkpoints and merges them all the time."""

    program = (
        f"{BIN}/tern node --service sql -Dtern.cluster.store.cache.size=64k"
        " -Dtern.cluster.snapshot.log.length=4k -Dtern.cluster.retention.snapshots=1"
        " -Daeron.cluster.leader.heartbeat.interval=20ms"
    )

    def command(self) -> bytes:
        insert = "INSERT INTO t VALUES (randomblob(100), zeroblob(abs(random()) % 3000))"
        return json.dumps([insert, "UPDATE t SET b = random() WHERE rowid % 50 = 0"]).encode()

    def count_applied(self, api: Caller) -> int:
        self.assertEqual(self.cut > 0, pathlib.Path("disk/d/cluster/store/0/base.pages").exists())
        statements = ["CREATE TABLE IF NOT EXISTS t(a UNIQUE, b)", "SELECT count(hex(b)) FROM t"]
        reply = json.loads(api.call(json.dumps(statements).encode()).body)
        return int(reply["results"][1]["rows"][0][0])


if __name__ == "__main__":
    enter_test_machine()
    unittest.main(argv=sys.argv[1:], warnings="ignore")
