"""A backup that was away while its member deleted the log. http_test.py runs these."""

import contextlib
import json
import os
import pathlib
import re
import sqlite3
import subprocess
import tempfile
import unittest

from events_test import BIN
from http_rig import PATIENCE, Caller, Server, until

SEGMENTS = "-Daeron.archive.segment.file.length=512k"
# A member keeps its log for five of these timeouts after a backup's query.
MEMBER = (
    f"node --members localhost:9000 --service sql --http 0 {SEGMENTS} "
    "-Daeron.cluster.log.channel=aeron:udp?term-length=512k -Daeron.ipc.term.buffer.length=512k "
    "-Dtern.cluster.retention.snapshots=1 -Daeron.cluster.leader.heartbeat.timeout=500ms "
    "-Daeron.cluster.startup.canvass.timeout=1s"
)


def tern(words: str) -> subprocess.CompletedProcess[str]:
    command = [str(BIN / "tern"), *words.split()]
    return subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE, check=False)


class BackupGapTest(unittest.TestCase):
    def start(self, words: str) -> Server:
        server = Server(
            [str(BIN / "tern"), *words.split()], pathlib.Path(f"{len(os.listdir())}.log")
        )
        self.addCleanup(server.kill)
        return server

    def sql(self, statement: str) -> int:
        """Returns a position that is after the statement and its changes, and before any later one."""
        self.assertEqual(self.api.call(statement.encode()).status, 200)
        return int(json.loads(tern("log data --last 1 --json").stdout)["position"])

    def back_up(self, flags: str = "") -> Server:
        backup = self.start(f"backup --data backup --endpoints localhost:9000 {SEGMENTS} {flags}")
        backup.await_log("up to date")
        return backup

    def back_up_and_be_forgotten(self, member: Server) -> None:
        reports = member.output().count("keep their log for the backup")
        backup = self.back_up()
        until(lambda: member.output().count("keep their log for the backup") > reports)
        backup.stop()
        name = member.await_log(r"for the backup (\S+)")[1]
        self.assertEqual(tern(f"cluster-tool data forget-backup {name}").returncode, 0)

    def outrun_backup(self) -> int:
        """Returns a position that the member has deleted."""
        first = self.sql("SELECT 1")
        oldest = set(pathlib.Path("data/archive").glob("0-*.rec"))
        for _ in range(30):
            self.sql("SELECT 1 -- " + "x" * 40_000)
        oldest.add(pathlib.Path(f"data/archive/0-{(first // 2**19 + 1) * 2**19}.rec"))
        tern("cluster-tool data snapshot")
        until(lambda: not any(path.exists() for path in oldest))
        return first

    def exported(self, position: int) -> list[str]:
        done = tern(f"store export backup {position}.db --until {position}")
        self.assertEqual(done.returncode, 0, done.stderr)
        with contextlib.closing(sqlite3.connect(f"{position}.db")) as database:
            return [row[0] for row in database.execute("SELECT a FROM t")]

    def test_it_keeps_the_points_before_each_gap(self) -> None:
        os.chdir(self.enterContext(tempfile.TemporaryDirectory(dir="/dev/shm")))
        member = self.start(f"{MEMBER} --data data")
        member.await_log(": ready")
        self.api = Caller(member.port)
        self.sql("CREATE TABLE t(a); INSERT INTO t VALUES ('')")
        points, gaps = {}, []
        for name in ["first", "second", "third"]:
            self.sql(f"UPDATE t SET a = '{name} snapshot'")
            gaps.append(self.outrun_backup())
            points[name] = self.sql(f"UPDATE t SET a = '{name}'")
            self.sql("SELECT 1")
            self.back_up_and_be_forgotten(member)
        for name, position in points.items():
            self.assertEqual(self.exported(position), [name])

        copies = re.findall(r"`tern log (\S+)`", tern("log backup").stderr)
        self.assertIn("a = 'first'", tern(f"log {copies[1]}").stdout)
        self.assertIn("lies in a gap", tern(f"store export backup gap.db --until {gaps[1]}").stderr)
        self.assertIn("lies in a gap", tern(f"restore backup gap --before {gaps[1]}").stderr)
        self.assertEqual(tern(f"restore backup gap --before {gaps[1]} --accept-loss").returncode, 0)
        self.assertEqual(tern(f"restore backup new --before {points['first'] + 1}").returncode, 0)

        self.back_up("-Dtern.cluster.retention.snapshots=1")
        until(lambda: not pathlib.Path(copies[0]).exists())
        self.assertEqual(self.exported(points["third"] + 1), ["third"])
        member.stop()
        restored = self.start(f"{MEMBER} --data new")
        restored.await_log(": ready")
        self.assertIn(
            b"first", Caller(restored.port).send("POST /v1/query", b"SELECT a FROM t").body
        )
