"""Processes, hosts and databases for the tests beside this file, inside their own namespaces."""

import contextlib
import json
import os
import pathlib
import shutil
import sqlite3
import subprocess
import sys
import tempfile
import urllib.request
from collections.abc import Callable, Iterator, Sequence
from typing import Any

import psycopg

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "support"))
import processes

ROOT = pathlib.Path(__file__).resolve().parents[2]
EXAMPLE = ROOT / "examples/exchange"
HELPERS = ROOT / "build/application"
PATIENCE_SECONDS = 180
FENCED = 3  # the exit code of a consumer that has lost to a rival


def wait_for(what: str, condition: Callable[[], object]) -> None:
    processes.wait_for(what, condition, PATIENCE_SECONDS)


def shell(script: str) -> None:
    subprocess.run(["sh", "-ec", script], check=True)


def on(host: str) -> list[str]:
    return ["ip", "netns", "exec", host]


def fetch(url: str, body: bytes | None = None) -> bytes:
    """Returns nothing after a failure."""
    try:
        with urllib.request.urlopen(url, body, timeout=10) as response:
            return bytes(response.read())
    except OSError:
        return b""


def lags(url: str) -> dict[str, int]:
    status = json.loads(fetch(f"{url}/v1/consumers") or "{}")
    return {consumer["name"]: consumer["lag"] for consumer in status.get("consumers", [])}


def select(database: str, query: str) -> list[tuple[Any, ...]]:
    if "://" in database:
        with psycopg.connect(database, autocommit=True) as server:
            result = server.execute(query)
            return result.fetchall() if result.description else []
    with contextlib.closing(sqlite3.connect(database, PATIENCE_SECONDS)) as file:
        return file.execute(query).fetchall()


def consumer_command(urls: Sequence[str], database: str, name: str) -> list[str]:
    return [sys.executable, str(EXAMPLE / "consumer.py"), ",".join(urls), database, "--name", name]


class Program(processes.Program):
    """Its output accumulates in one file, and it must not exit by itself."""

    log_mode = "ab"
    patience = PATIENCE_SECONDS

    def kill(self) -> None:
        self.check_running()
        super().kill()

    def check_running(self) -> None:
        code = self.process.poll()
        assert code is None, f"{self.log.stem} exited with code {code}"

    def await_answer(self, url: str, query: bytes) -> None:
        self.await_that("answer", lambda: fetch(f"{url}/v1/query", query))


class Rig:
    def __init__(self, directory: pathlib.Path) -> None:
        self.directory = directory
        self.programs: list[Program] = []

    def start(self, name: str, *command: object, **options: Any) -> Program:
        self.programs.append(Program(self.directory / f"{name}.log", command, **options))
        return self.programs[-1]

    def start_postgres(self) -> str:
        """Returns the URL of a new server, which listens only on a socket in its directory."""
        binaries = max(pathlib.Path("/usr/lib/postgresql").glob("*/bin/initdb")).parent
        data = pathlib.Path("/run/database")
        data.mkdir()
        shutil.chown(data, "nobody")
        owner: dict[str, Any] = {"user": "nobody", "cwd": data}
        create = [f"{binaries}/initdb", "-A", "trust", "-U", "tern", "-E", "UTF8", "--no-locale"]
        subprocess.run([*create, data], check=True, stdout=subprocess.DEVNULL, **owner)
        serve = [binaries / "postgres", "-D", data, "-k", data, "-h", ""]
        self.start("postgres", *serve, **owner).await_output("ready to accept connections")
        return f"postgresql://tern@/postgres?host={data}"


@contextlib.contextmanager
def running_rig() -> Iterator[Rig]:
    """After a failure, it prints the end of each log and keeps the files."""
    assert os.getpid() == 1, "the rig needs run_on_own_machine()"
    shell("mount -t tmpfs tmpfs /dev/shm; mount -t tmpfs tmpfs /run")
    os.environ["no_proxy"] = "*"
    rig = Rig(pathlib.Path(tempfile.mkdtemp(prefix="tern-application-")))
    try:
        yield rig
    except BaseException:
        for log in sorted([*rig.directory.glob("*.log"), *rig.directory.glob("*/*.log")]):
            print(f"-- {log}\n{log.read_text(errors='replace')[-1000:]}", flush=True)
        raise
    finally:
        for program in rig.programs:
            program.process.kill()
            program.process.wait()
    shutil.rmtree(rig.directory)


def add_host(name: str, address: str) -> None:
    """Adds a host to the network of a NetworkCluster. It has no route to any other network."""
    shell(f"""
        ip netns add {name}
        ip link add name {name} type veth peer name eth0 netns {name}
        ip link set dev {name} master hub up
        ip -n {name} address add {address}/24 dev eth0
        ip -n {name} link set eth0 up
        ip -n {name} link set lo up""")


class NetworkCluster:
    """Three members on a host each, which take snapshots and purge their logs often."""

    def __init__(self, rig: Rig, tern: pathlib.Path, *command: object) -> None:
        self._tern = tern
        self.hosts = [f"10.77.0.{n + 1}" for n in range(3)]
        self.urls = [f"http://{host}:8080" for host in self.hosts]
        self.endpoints = ",".join(f"{host}:9000" for host in self.hosts)
        self.members: list[Program] = []
        shell("ip link add hub up type bridge; ip address add 10.77.0.254/24 dev hub")
        for n, host in enumerate(self.hosts):
            name = f"member-{n}"
            add_host(name, host)
            flags = [
                *("--data", rig.directory / name, "--id", n, "--members", self.endpoints),
                *("--http", f"{host}:8080", "--http-insecure"),
                *("--trusted-network", "-Dtern.cluster.join=false"),
                "-Daeron.cluster.log.channel=aeron:udp?term-length=256k",
                "-Daeron.archive.segment.file.length=256k",
                "-Dtern.cluster.snapshot.log.length=256k",
                "-Dtern.cluster.retention.snapshots=2",
            ]
            self.members.append(rig.start(name, *on(name), *command, *flags))
        for member in self.members:
            member.await_output(": ready")

    def leader(self) -> int:
        leaders: list[int] = []

        def leads(member: Program) -> bool:
            ask = [str(self._tern), "cluster-tool", str(member.log.with_suffix("")), "is-leader"]
            is_running = member.process.poll() is None
            return (
                is_running and not subprocess.run(ask, check=False, capture_output=True).returncode
            )

        def has_one() -> bool:
            leaders[:] = [n for n, member in enumerate(self.members) if leads(member)]
            return len(leaders) == 1

        wait_for("a leader", has_one)
        return leaders[0]

    def cut(self, source: int, target: int, ports: str = "0-65535") -> None:
        """Drops the packets from one member to another. Callers still reach both."""
        rules = f"""add table ip cuts; add chain ip cuts in {{ type filter hook input priority 0; }}
            add rule ip cuts in ip saddr {self.hosts[source]} udp dport {ports} drop"""
        subprocess.run([*on(f"member-{target}"), "nft", rules], check=True)

    def heal(self) -> None:
        for n in range(len(self.members)):
            subprocess.run([*on(f"member-{n}"), "nft", "flush ruleset"], check=True)
