"""What operators and supervisors see of real processes. http_test.py runs these."""

import errno
import json
import os
import pathlib
import socket
import subprocess
import tempfile
import unittest

from events_test import BIN, run
from http_rig import PATIENCE, Caller, Server, until, with_members

TRIO = "--members localhost:9000,localhost:9100,localhost:9200 --join"


class Operations(unittest.TestCase):
    def setUp(self) -> None:
        os.chdir(self.enterContext(tempfile.TemporaryDirectory(dir="/dev/shm")))

    def start(self, words: str, *variables: str) -> Server:
        program, *arguments = words.split()
        command = ["env", *variables, str(BIN / program), *arguments]
        server = Server(command, pathlib.Path(f"{len(os.listdir())}.log"))
        self.addCleanup(server.kill)
        return server

    def member(self, words: str = "", data: str = "d") -> Server:
        server = self.start(f"http_member --data {data} --http 0 {with_members(words)}")
        server.await_log(": ready")
        return server


class OperationsTest(Operations):
    def test_bootstrap_reports_a_voter(self) -> None:
        # On a disk, the member takes longer from storing the identity to becoming a voter.
        os.chdir(self.enterContext(tempfile.TemporaryDirectory(dir="/var/tmp")))
        members = [self.start(f"http_member --data d{it} --id {it} {TRIO}") for it in range(3)]
        for member in members:
            member.await_log("is waiting")
        self.assertRegex(run("tern cluster-tool d2 bootstrap"), r"standing +voter")

    def test_health_takes_the_data_directory_of_a_backup_or_relay(self) -> None:
        self.member()
        for program, component in [("backup", "BACKUP"), ("relay", "ARCHIVE")]:
            copy = self.start(f"tern {program} --data {program} --endpoints localhost:9000")
            copy.await_log("up to date|relaying")
            self.assertIn(f"healthy: {component}", run(f"tern health {program}"))
            copy.stop()
            run(f"tern health {program}", 1)

    def test_a_restored_copy_of_a_suspended_cluster_serves(self) -> None:
        old = self.member()
        self.assertEqual(Caller(old.port).call().body, b":1")
        run("tern cluster-tool d suspend")
        until(lambda: "SUSPEND" in run("tern log d").upper())
        old.stop()
        self.assertIn("The source was suspended", run("tern restore d new"))
        new = self.member("--members localhost:9000", "new")
        self.assertEqual(Caller(new.port).call().body, b":2")
        run("tern cluster-tool new snapshot")
        new.stop()
        self.assertFalse(json.loads(run("tern restore new third --json"))["resumed"])

    def test_the_watchdog_allows_a_restart_the_time_of_a_start(self) -> None:
        manager = self.enterContext(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        manager.bind("notify")
        manager.settimeout(PATIENCE)

        def heard_until(last: bytes) -> list[bytes]:
            return list(iter(lambda: manager.recv(99), last))

        variables = [f"NOTIFY_SOCKET={os.getcwd()}/notify", "WATCHDOG_USEC=30000000"]
        for by_exec in ["true", "false"]:
            words = f"http_member --data {by_exec} --members localhost:9000 -Dtern.node.restart.exec={by_exec}"
            member = self.start(words, *variables)
            heard_until(b"READY=1")
            member.await_log(": ready")
            pathlib.Path(member.await_log(r"media driver +(/\S+)")[1], "cnc.dat").unlink()
            self.assertEqual(
                heard_until(b"READY=1")[-2:], [b"WATCHDOG=1", b"WATCHDOG_USEC=90000000"]
            )
            self.assertEqual(heard_until(b"WATCHDOG_USEC=30000000"), [b"WATCHDOG=1"])
            member.stop()

    def test_a_member_waits_on_a_full_disk_after_membership_changes(self) -> None:
        os.mkdir("disk")
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=64m", "tmpfs", "disk"], check=True)
        self.addCleanup(subprocess.run, ["umount", "--lazy", "disk"], check=True)
        flags = f"{TRIO} -Daeron.archive.low.storage.space.threshold=1m"
        commands = [
            f"http_member --data {data} --id {it} {flags}"
            for it, data in enumerate(["d0", "d1", "disk/d"])
        ]
        members = list(map(self.start, commands))
        for member in members:
            member.await_log("is waiting")
        for words in ["bootstrap", "raise-level", "add-member 3=localhost:9300"]:
            run(f"tern cluster-tool d0 {words}")
        members[2].await_log("learners: 3")
        members[2].stop()
        run("tern cluster-tool d0 add-member 4=localhost:9400")
        with self.assertRaises(OSError) as full:
            pathlib.Path("disk/other").write_bytes(bytes(64 << 20))
        self.assertEqual(full.exception.errno, errno.ENOSPC)

        member = self.start(commands[2])
        member.await_log("when its disk has room")
        member.await_log("bytes of free space")
        os.remove("disk/other")
        member.await_log("learners: 3, 4")
        member.await_log(": ready")
