"""Every report names the same cause of an outage, with real processes. http_test.py runs these."""

import contextlib
import json
import os
import pathlib
import re
import signal
import subprocess
import tempfile
import time
import unittest
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from events_test import BIN, run
from http_rig import PATIENCE, Caller, Server, until

MEMBERS = "localhost:9000,localhost:9100,localhost:9200"
APPOINTED = "-Daeron.cluster.appointed.leader.id=0"
PATIENT = "-Dtern.cluster.suspicion.timeout=0"


def report(words: str) -> Any:
    command = [str(BIN / "tern"), *words.split(), "--json"]
    done = subprocess.run(command, capture_output=True, timeout=PATIENCE, check=False)
    return json.loads(done.stdout)


class VerdictTest(unittest.TestCase):
    def setUp(self) -> None:
        os.chdir(self.enterContext(tempfile.TemporaryDirectory(dir="/dev/shm")))

    def start(self, words: str) -> Server:
        program, *arguments = words.split()
        server = Server(
            [str(BIN / program), *arguments], pathlib.Path(f"{time.monotonic_ns()}.log")
        )
        self.addCleanup(server.kill)
        return server

    def cluster(self, size: int, flags: str = "", cause: str | None = None) -> list[Server]:
        """The reports come from the last member, or from all of them."""
        listed = ",".join(MEMBERS.split(",")[:size])
        words = f"--members {listed} --http 0 {flags}"
        members = [self.start(f"http_member --data d{i} --id {i} {words}") for i in range(size)]
        for member in members:
            member.await_log(": ready")
        directories = " ".join(f"d{i}" for i in range(size))
        console = self.start(f"tern console {directories} --listen 0")
        self.console = Caller(int(console.await_log(r":(\d+)/")[1]))
        self.api = Caller(members[-1].port)
        self.asked = f"status --timeout 1 --endpoints {listed}"
        self.examined = f"health d{size - 1}"
        self.expect(cause)
        return members

    def causes(self) -> dict[str, str | None]:
        metrics = self.console.open("GET /metrics").read().decode()
        alerts = re.findall(r'(?m)^aeron_cluster_not_serving{.*cause="(\w+)".*} 1$', metrics)
        status = json.loads(self.console.open("GET /api/v1/status").read())
        return {
            "status": report(self.asked)["cause"],
            "health": report(self.examined)["cause"],
            "console": status["clusters"][0]["cause"],
            "alert": alerts[0] if alerts else None,
            "http": self.api.send("GET /v1/status").json["cause"],
        }

    def expect(self, cause: str | None) -> None:
        deadline = time.monotonic() + PATIENCE
        while set((found := self.causes()).values()) != {cause}:
            self.assertLess(time.monotonic(), deadline, f"expected {cause}: {found}")

    @contextlib.contextmanager
    def holding(self, port: int, *commands: bytes) -> Iterator[None]:
        """Sends the commands, and waits for their responses only after the block."""
        hold = pathlib.Path("hold")
        hold.touch()
        with ThreadPoolExecutor() as pool:
            pool.submit(Caller(port).batch, "call", list(commands))
            try:
                yield
            finally:
                hold.unlink()

    @contextlib.contextmanager
    def dropping(self, packets: str) -> Iterator[None]:
        chain = "add table ip cuts; add chain ip cuts in { type filter hook input priority 0; }"
        subprocess.run(["nft", f"{chain}; add rule ip cuts in {packets} drop"], check=True)
        try:
            yield
        finally:
            subprocess.run(["nft", "delete table ip cuts"], check=True)

    def test_all_reports_name_the_same_cause(self) -> None:
        members = self.cluster(3, APPOINTED)
        api, expect = self.api, self.expect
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

        for commands, cause in [
            ([b"hold"], "service_stalled"),
            ([b"hold followers"], "unconfirmed"),
        ]:
            with self.holding(members[0].port, *commands):
                expect(cause)
            expect(None)

        for member in members[:2]:
            member.kill()
        expect("no_quorum")

    def test_all_reports_name_the_causes_in_one_member(self) -> None:
        os.mkdir("d0")
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=1g", "tmpfs", "d0"], check=True)
        self.addCleanup(subprocess.run, ["umount", "--lazy", os.path.abspath("d0")], check=True)
        (member,) = self.cluster(1, "-Daeron.cluster.max.sessions=2")
        self.api.call()

        with self.holding(member.port, b""):
            tool = self.start("tern cluster-tool d0 snapshot")
            self.expect("snapshot")
        tool.await_exit()
        self.expect(None)

        for size, cause in [("64m", "disk_full"), ("1g", None)]:
            subprocess.run(["mount", "-o", f"remount,size={size}", "d0"], check=True)
            self.expect(cause)

        gateways = [self.start("tern gateway --listen 0 -Dtern.http.timeout=2s") for _ in range(2)]
        run("tern cluster-tool d0 set-limit max_clients 1")
        Caller(gateways[0].port).call()
        self.expect("clients_full")
        run("tern cluster-tool d0 set-limit max_clients 100")
        until(lambda: Caller(gateways[0].port).call().status == 200)
        for caller in [self.api, Caller(gateways[1].port)]:
            caller.call()
        self.expect("sessions_full")
        for gateway in gateways:
            gateway.stop()
        self.expect(None)

        with self.holding(member.port, b"hold"):
            self.expect("service_stalled")
            self.start("tern cluster-tool d0 abort")
            self.expect("stopping")

    def test_all_reports_name_a_stalled_commit(self) -> None:
        members = self.cluster(3, f"{APPOINTED} {PATIENT}")
        self.api.call()
        with (
            self.dropping("udp dport 9100-9299 udp length > 1000"),
            self.holding(members[0].port, bytes(1200)),
        ):
            self.expect("commit_stalled")
        self.expect(None)

    def test_all_reports_name_the_causes_in_the_network(self) -> None:
        members = self.cluster(3, f"{APPOINTED} {PATIENT}")
        self.api.call(b"change")
        with self.dropping("udp dport 9000"), self.holding(members[1].port, b""):
            self.expect("unreachable")
        self.expect(None)
        members[0].kill()
        self.expect("no_leader")
        pathlib.Path("changed").touch()  # The service now refuses a command that is in the log.
        members[0].start()
        self.expect("diverged")

    def test_all_reports_name_an_expired_certificate(self) -> None:
        run("tern certs init c --mode accept")
        run("tern certs issue c m member:0")
        expire = "openssl req -x509 -key c/m/key.pem -subj /CN=m -out self.pem && openssl x509 -in self.pem -CA c/ca.pem -CAkey c/ca-key.pem -days 0 -out c/m/cert.pem"
        subprocess.run(["sh", "-c", expire], check=True, capture_output=True)
        self.cluster(1, "--certs c/m", "certificate_expired")

    def test_the_metrics_show_latency_tables_and_the_services_own_numbers(self) -> None:
        member = self.start(
            "http_member --data d --members localhost:9000 --http 0 -Dtern.metrics.listen=0"
        )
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
