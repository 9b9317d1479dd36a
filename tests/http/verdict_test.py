"""Every report names the same cause of an outage, with real processes. http_test.py runs these."""

import json
import os
import pathlib
import re
import signal
import subprocess
import tempfile
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from events_test import BIN, run
from http_rig import PATIENCE, Caller, Server, until

MEMBERS = "localhost:9000,localhost:9100,localhost:9200"


def report(words: str) -> Any:
    command = [str(BIN / "tern"), *words.split(), "--json"]
    done = subprocess.run(command, capture_output=True, timeout=PATIENCE, check=False)
    return json.loads(done.stdout)


class VerdictTest(unittest.TestCase):
    def setUp(self) -> None:
        os.chdir(self.enterContext(tempfile.TemporaryDirectory(dir="/dev/shm")))

    def start(self, words: str) -> Server:
        program, *arguments = words.split()
        server = Server([str(BIN / program), *arguments], pathlib.Path(f"{len(os.listdir())}.log"))
        self.addCleanup(server.kill)
        return server

    def test_all_reports_name_the_same_cause(self) -> None:
        members = [
            self.start(f"http_member --data d{i} --id {i} --members {MEMBERS} --http 0")
            for i in range(3)
        ]
        for member in members:
            member.await_log(": ready")
        console = Caller(
            int(self.start("tern console d0 d1 d2 --listen 0").await_log(r":(\d+)/")[1])
        )
        api = Caller(members[0].port)

        def causes() -> dict[str, str | None]:
            metrics = console.open("GET /metrics").read().decode()
            alerts = re.findall(r'(?m)^aeron_cluster_not_serving{.*cause="(\w+)".*} 1$', metrics)
            status = json.loads(console.open("GET /api/v1/status").read())
            return {
                "status": report("status --timeout 1")["cause"],
                "health": report("health d0")["cause"],
                "console": status["clusters"][0]["cause"],
                "alert": alerts[0] if alerts else None,
                "http": api.send("GET /v1/status").json["cause"],
            }

        def expect(cause: str | None) -> None:
            deadline = time.monotonic() + PATIENCE
            while set((found := causes()).values()) != {cause}:
                self.assertLess(time.monotonic(), deadline, f"expected {cause}: {found}")

        expect(None)
        run("tern cluster-tool d0 suspend")
        expect("suspended")
        run("tern cluster-tool d0 resume")
        expect(None)

        run("tern events add forgotten")
        until(lambda: api.call(bytes(60_000)).status == 429)
        expect("events_full")
        run("tern events remove forgotten")
        expect(None)

        run("tern cluster-tool d0 set-limit max_key_bytes 1k")
        until(lambda: api.call(idempotency_key=str(time.monotonic())).status == 429)
        expect("keys_full")
        run("tern cluster-tool d0 set-limit max_key_bytes 1m")
        expect(None)

        hold = pathlib.Path("hold")
        hold.touch()
        with ThreadPoolExecutor() as pool:
            pool.submit(Caller(members[0].port).call, b"hold")
            try:
                expect("service_stalled")
            finally:
                hold.unlink()
        expect(None)

        for member in members[1:]:
            member.kill()
        expect("no_quorum")

    def test_the_metrics_show_latency_tables_and_the_services_own_numbers(self) -> None:
        member = self.start("http_member --data d --http 0 -Dtern.metrics.listen=0")
        member.await_log(": ready")
        api = Caller(member.port)
        for key in "abc":
            api.call(idempotency_key=key)
        until(lambda: member.metric(r'aeron_cluster_service_metric\S*name="commands"') == 3)
        until(lambda: member.metric("aeron_cluster_keys") == 3)
        until(lambda: member.metric("aeron_cluster_command_latency_seconds_count") >= 3)

    def test_a_backup_and_a_relay_survive_a_pause(self) -> None:
        member = self.start("http_member --data d --members localhost:9000 --http 0")
        member.await_log(": ready")
        api = Caller(member.port)
        impatient = "-Daeron.driver.timeout=2000 -Daeron.client.liveness.timeout=2s"
        helpers = [
            self.start(f"tern {name} --data {name} --endpoints localhost:9000 {impatient}")
            for name in ["backup", "relay"]
        ]

        def await_copies(command: bytes) -> None:
            api.call(command)
            files = [pathlib.Path(name, "archive/0-0.rec") for name in ["backup", "relay"]]
            until(lambda: all(it.exists() and command in it.open("rb").read(65536) for it in files))

        await_copies(b"before the pause")
        for helper in helpers:
            helper.process.send_signal(signal.SIGSTOP)
        time.sleep(4)  # This is the pause, which outlasts both timeouts.
        for helper in helpers:
            helper.process.send_signal(signal.SIGCONT)
        await_copies(b"after the pause")
        for helper in helpers:
            helper.stop()
        run("tern restore backup restored")
        self.assertIn("after the pause", run("tern log restored"))
