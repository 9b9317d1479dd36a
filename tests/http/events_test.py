"""`tern events`, `tern relay` and replayed events, with real processes. http_test.py runs these."""

import json
import os
import pathlib
import random
import re
import struct
import subprocess
import sys
import tempfile
import unittest
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from http_rig import PATIENCE, Caller, Server, until

BIN = pathlib.Path(sys.argv[1]).resolve()
RELAY_KILLS = int(os.environ.get("TERN_RELAY_KILLS", "2"))
SHARED = "-Dtern.node.threading=shared"  # Most other tests get one thread on a small machine.


def run(words: str, exit_code: int = 0) -> str:
    program, *arguments = words.split()
    done = subprocess.run(
        [BIN / program, *arguments], capture_output=True, text=True, timeout=PATIENCE, check=False
    )
    assert done.returncode == exit_code, done.stderr
    return done.stderr if exit_code else done.stdout


def objects(words: str) -> list[Any]:
    return [json.loads(line) for line in run(words).splitlines()]


def recorded_events() -> list[bytes]:
    """Reads the segment file itself, so that a partial or repeated message cannot hide."""
    segment = pathlib.Path("r/archive/0-0.rec").read_bytes()
    events: list[bytes] = []
    message, at = b"", 0
    while length := struct.unpack_from("<i", segment, at)[0]:
        flags, kind = struct.unpack_from("<BH", segment, at + 5)
        message += segment[at + 32 : at + length] if kind else b""
        if kind and flags & 0x40:
            assert struct.unpack_from("<Q", message)[0] == len(events) + 1
            events.append(message[40:])
            message = b""
        at += -(-length // 32) * 32
    return events


class EventsTest(unittest.TestCase):
    def setUp(self) -> None:
        os.chdir(self.enterContext(tempfile.TemporaryDirectory(dir="/dev/shm")))
        self.start_member("d")

    def start(self, words: str) -> Server:
        program, *arguments = words.split()
        server = Server([str(BIN / program), *arguments], pathlib.Path(f"{len(os.listdir())}.log"))
        self.addCleanup(server.stop)
        return server

    def start_member(self, directory: str) -> None:
        self.member = self.start(
            f"http_member --data {directory} --members localhost:9000 --http 0 {SHARED}"
        )
        self.member.await_log(": ready")
        self.api = Caller(self.member.port)

    def test_events_are_printed_followed_and_regenerated(self) -> None:
        self.assertEqual(run("tern events"), "")
        follower = self.start("tern events --follow")
        self.api.call(b"a\n\x1b\xff", idempotency_key="k1")
        follower.await_log(r"^1-\w{16} a\\n\\x1b\\xff\n")
        run("tern cluster-tool d snapshot")
        self.member.stop()
        self.start_member("d")
        self.api.call(b"b")
        follower.await_log(r"\n2-\w{16} b\n")
        follower.stop()
        first, second = objects("tern events --json")
        self.assertEqual(objects(f"tern events --json --after {first['cursor']}"), [second])
        self.assertIn("another cluster", run("tern events --after 1-0000000000000000", 1))
        self.assertIn("whole cursor", run("tern events --after 1", 2))
        self.assertIn("no consumer typo", run("tern events remove typo", 1))
        self.assertEqual(objects("tern events add w --json")[0]["consumers"][0]["lag"], 2)
        self.assertEqual(objects("tern events remove w --json")[0]["consumers"], [])
        for _ in range(5):
            self.api.call(b"x" * 65536)
        self.assertIn("--events-after", run("tern events --after 0", 1))
        retained = objects("tern events --json")
        self.member.stop()
        replayed = objects(f"http_member --replay d --events-after {first['cursor']}")
        self.assertEqual((len(replayed), replayed[0], replayed[-3:]), (6, second, retained))
        run("http_member --replay d --events-after 1-0000000000000000", 1)
        self.assertRegex(run("tern log d"), r'key="k1"(?s:.*)call=add-consumer')

    def test_the_relay_records_each_event_once_through_kills(self) -> None:
        run("tern events add relay")
        draw = random.Random(1)
        sent: list[bytes] = []

        def send(count: int) -> None:
            for _ in range(count):
                sent.append(draw.randbytes(draw.choice([0, 50, 3000, 65536])))
                until(lambda: self.api.call(sent[-1]).status != 429)

        def acknowledged() -> int:
            status = Caller(self.member.port).send("GET /v1/consumers").json
            return int(status["consumers"][0]["cursor"].split("-")[0])

        def await_progress() -> None:
            before = acknowledged()
            until(lambda: acknowledged() > before or sending.done())

        with ThreadPoolExecutor() as pool:
            sending = pool.submit(send, 100 * RELAY_KILLS)
            for _ in range(RELAY_KILLS):
                relay = self.start("tern relay --data r")
                relay.await_log("to recording 0")
                await_progress()
                relay.kill()
            relay = self.start("tern relay --data r")
            sending.result()
        relay.await_log("to recording 0")
        until(lambda: acknowledged() == len(sent))
        self.assertTrue(recorded_events() == sent)

        self.member.stop()
        self.start_member("another")
        relay.await_log("another cluster")
        self.assertEqual(relay.process.wait(), 1)

    def relay_until(self, words: str, sequence: int) -> Server:
        relay = self.start(f"tern relay {words}")
        relay.await_log("to recording 0")
        until(
            lambda: f'"name":"relay","cursor":"{sequence}-' in run("tern events consumers --json")
        )
        return relay

    def test_a_relay_without_its_recording_refuses_to_leave_a_gap(self) -> None:
        relay = self.relay_until("--data r", self.emit(b"x" * 65536))
        for _ in range(5):
            sequence = self.emit(b"x" * 65536)
            until(lambda: objects("tern events consumers --json")[0]["bytes"] == 0)
        relay.stop()
        oldest = objects("tern events consumers --json")[0]["oldest"]
        self.assertIn(f"--resume-after {oldest}", run("tern relay --data empty", 1))
        self.emit(b"y")
        relay = self.relay_until(f"--data empty --resume-after {oldest}", sequence + 1)
        relay.await_log(f"begins at event {int(oldest.split('-')[0]) + 1},")

    def emit(self, event: bytes) -> int:
        return int(self.api.call(event).body[1:])

    def test_consumers_and_relays_resume_after_a_restore(self) -> None:
        for event in [b"a", b"b", b"discarded"]:
            self.emit(event)
        self.relay_until("--data r", 3).stop()
        _, kept, discarded = objects("tern events --json")
        self.member.stop()
        [report] = objects(f"tern restore d new --before {discarded['position']} --json")
        self.start_member("new")
        run("tern cluster-tool new raise-level")  # This gives a single member an identity.
        self.emit(b"c")
        self.assertEqual(run(report["resume_cursor_command"]), kept["cursor"] + "\n")
        self.assertIn("another cluster", run("tern relay --data r", 1))
        self.assertIn("another cluster", run(f"tern relay --data r --resume-after 1-{0:016}", 1))
        for sequence in [3, 4]:  # A flag that stays in the command line removes nothing more.
            self.relay_until(f"--data r --resume-after {kept['cursor']}", sequence).stop()
            self.emit(b"d")
        self.assertEqual(recorded_events(), [b"a", b"b", b"c", b"d"])

        # This copy has every recorded event, so only its identity sets it apart.
        self.member.stop()
        self.assertIn("--resume-after", run("tern restore new copy"))
        self.start_member("copy")
        self.assertIn("its identity is", run("tern relay --data r", 1))

    def test_a_hole_stops_restore_and_recover(self) -> None:
        for _ in range(20):
            self.emit(b"x" * 100)
        position = objects("tern events --json")[9]["position"]
        self.member.kill()
        with pathlib.Path("d/archive/0-0.rec").open("r+b") as segment:
            segment.seek(position)
            segment.write(bytes(512))
        recover = [str(BIN / "tern"), "cluster-tool", "d", "recover", "--accept-loss"]
        until(
            lambda: (
                b"Known loss" in subprocess.run(recover, capture_output=True, check=False).stdout
            )
        )
        run("tern cluster-tool d recover --accept-loss", 255)
        self.assertIn(f"damaged at position {position}", run("http_member --replay d", 1))
        listing = subprocess.run([BIN / "tern", "log", "d"], capture_output=True, check=True)
        self.assertIn(f"damaged at position {position}".encode(), listing.stderr)
        self.assertIn(f"position {position} is missing", run("tern restore d new", 1))
        [report] = objects("tern restore d new --accept-loss --json")
        self.assertEqual((report["position"], len(report["losses"])), (position, 1))
        self.start_member("new")
        self.assertEqual(self.emit(b""), 11)

    def test_kv_get_and_counter_read_write_nothing(self) -> None:
        for service, write, read in [("kv", "put k 5", "get k"), ("counter", "add 5", "read")]:
            self.member.stop()
            self.member = self.start(
                f"tern node --service {service} --data {service} --members localhost:9000"
            )
            self.member.await_log(": ready")
            run(f"tern {service} {write}")
            self.assertEqual(run(f"tern {service} {read}"), "5\n")
            self.member.stop()
            self.assertEqual(len(re.findall("open", run(f"tern log {service}"))), 1)
