"""The members that the conformance suite shares, and the base class of its tests."""

import contextlib
import functools
import http.client
import http.server
import json
import os
import pathlib
import queue
import re
import signal
import socket
import subprocess
import threading
import urllib.request

import proxy
from driven_client import DrivenClient, Driver, Operation, ids
from fronts import running_front
from members import PATIENCE_SECONDS, running_cluster, wait_for

TERN = os.environ["TERN"]
EVENT_BYTES = 256 << 10
MEMBER = [TERN, "bench", "tally-member", f"--event-bytes={EVENT_BYTES}", "--", "--http", "0"]
SHORT = 0.2  # for a timeout that a test waits for
LANES = 4
INVALID = ("invalid", "not_applied")
UNKNOWN = ("unavailable", "outcome_unknown")
NOT_APPLIED = ("unavailable", "not_applied")
COMMANDS = {
    "go": ("./driver",),
    "python": ("venv/bin/python", "-I", "driver.py"),
    "asyncio": ("venv/bin/python", "-I", "driver.py", "--asyncio"),
    "typescript": ("node", "driver.mjs"),
}
CLEANUPS = contextlib.ExitStack()  # for what all tests share
FAR_NAME = "member.test"  # Only the test's proxy knows it.


class Page(http.server.SimpleHTTPRequestHandler):
    reports = queue.Queue()

    def do_POST(self):
        self.reports.put(json.loads(proxy.Exchange(self).body))

    def log_message(self, *_):
        pass


@functools.cache
def page_origin():
    return f"http://{CLEANUPS.enter_context(proxy.Server(Page)).address}"


@functools.cache
def members():
    # A loaded machine must not turn a slow reply into a 503, which would change a test's outcome.
    command = [*MEMBER, "--http-origin", page_origin(), "-Dtern.http.timeout=60s"]
    command.append(f"-Dtern.http.host.names={FAR_NAME}")
    return CLEANUPS.enter_context(running_cluster(command, command, command)).members


@functools.cache
def secured_member():
    member = f"issue certs m0 member:0 --host {FAR_NAME}"
    for words in ["init other", "init certs", member, "issue certs web client"]:
        subprocess.check_output([TERN, "certs", *words.split()])
    users = pathlib.Path("users")
    users.touch(0o600)
    users.write_text("shop s3:cret client\n")
    command = [*MEMBER, "--certs", "certs/m0", "--users", "users"]
    return address(CLEANUPS.enter_context(running_cluster(command)).members[0])


@functools.cache
def forgetful_member():
    """The only member of another cluster, which keeps a key for a second."""
    command = [TERN, "bench", "tally-member", "--key-seconds=1", "--", "--http", "0"]
    return address(CLEANUPS.enter_context(running_cluster(command)).members[0])


@functools.cache
def front_address(program):
    return CLEANUPS.enter_context(running_front(program, list(map(address, members()))))


@contextlib.contextmanager
def browser(url, *more_flags):
    flags = ["--headless", "--no-first-run", f"--user-data-dir=profile-{next(ids)}", *more_flags]
    for feature in ["gpu", "quic", "background-networking", "component-update", "sync"]:
        flags.append(f"--disable-{feature}")
    flags.append("--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1")
    if os.geteuid() == 0:
        flags.append("--no-sandbox")
    command = ["chromium", *flags, url]
    with subprocess.Popen(command, stderr=subprocess.DEVNULL, process_group=0) as process:
        try:
            yield
        finally:
            os.killpg(process.pid, signal.SIGKILL)


def await_forgetting():
    """Returns when that member has forgotten the keys that it has now."""

    def call(stamp):
        headers = {"Idempotency-Key": str(next(ids)), "Tern-Stamp": stamp}
        with contextlib.closing(http.client.HTTPConnection(forgetful_member())) as member:
            member.request("POST", "/v1/call", b"", headers)
            return member.getresponse()

    # A stamp is rounded down to a millisecond, so a key can have been used after its time.
    cluster, now_ms = call("0").headers["Tern-Stamp"].split("-")
    later = f"{cluster}-{int(now_ms) + 1}"
    wait_for("the keys to expire", lambda: call(later).status == http.HTTPStatus.CONFLICT)


def address(member):
    member.await_output("HTTP API at")
    return re.search(r"HTTP API at https?://([\d.:]+)", member.output())[1]


def get(path):
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with opener.open(f"http://{address(members()[0])}{path}", timeout=PATIENCE_SECONDS) as response:
        return json.load(response)


def is_leader(member):
    command = [TERN, "cluster-tool", member.data, "is-leader"]
    return subprocess.run(command, check=False, capture_output=True).returncode == 0


def add(**fields):
    """A call that increments a counter of its own."""
    return Operation("call", f"add {next(ids)}", **fields)


def adds(count):
    return [add() for _ in range(count)]


def is_batch(exchange):
    return len(exchange.items) >= 3


class Fixture:
    front = None  # the reverse proxy, if the tests reach the members through one

    @classmethod
    def setUpClass(cls):
        cls.driver = Driver(cls.command)
        cls.addClassCleanup(cls.driver.close)

    def entry(self, member=0):
        return front_address(self.front) if self.front else address(members()[member])

    def client(self, *targets, driver=None, **options):
        addresses = [getattr(it, "address", it) for it in targets or map(self.entry, range(3))]
        client = DrivenClient(driver or self.driver)
        patient = {"timeout": PATIENCE_SECONDS, "attempt_timeout": PATIENCE_SECONDS}
        client.open(members=addresses, **patient | options).value()
        self.addCleanup(lambda: client.close().value())
        return client

    def proxy(self, *faults, member=0, **options):
        return self.enterContext(proxy.Proxy(self.entry(member), *faults, **options))

    def closed_port(self):
        holder = self.enterContext(socket.socket())
        holder.bind(("127.0.0.1", 0))
        return f"127.0.0.1:{holder.getsockname()[1]}"

    def block_lanes(self, client, through, op="call"):
        through.gate.clear()
        for before in range(len(through.seen), len(through.seen) + LANES):
            client.start([Operation(op)])
            wait_for("a request", lambda before=before: len(through.seen) > before)

    def start_together(self, client, through, operations):
        self.block_lanes(client, through, operations[0].fields["op"])
        client.start(operations)
        self.client().query().value()  # The operations reach their queue meanwhile.
        through.gate.set()
        return operations

    def assert_counts(self, calls, count):
        names = [call.data[4:].decode() for call in calls]
        queries = self.client().start([Operation("query", f"get {name}") for name in names])
        self.assertEqual([it.reply() for it in queries], [f"{name}={count}" for name in names])

    def assert_applied_once(self, calls):
        self.assertEqual(
            [it.reply() for it in calls], [f"{it.data[4:].decode()}=1" for it in calls]
        )
        self.assert_counts(calls, 1)

    def assert_never_sent(self, client):
        """A timeout that falls within an attempt leaves the outcome unknown, so it tries again."""
        wait_for("not_applied", lambda: client.call(timeout=SHORT).error() == NOT_APPLIED)

    def check_leaving_a_batch(self, leave, error, **fields):
        """Every second caller leaves while its batch is in flight, whose response is then lost."""
        held, release = queue.Queue(), threading.Event()

        def hold(exchange):
            exchange.forward()
            held.put(exchange)
            release.wait(PATIENCE_SECONDS)

        calls = [call for _ in range(20) for call in (add(**fields), add())]
        through = self.proxy(hold, when=is_batch)
        client = self.client(through)
        self.start_together(client, through, calls)
        batch = held.get(timeout=PATIENCE_SECONDS)
        leavers = [call for call in calls[::2] if call.data in batch.items]
        for call in leavers:
            leave(client, call)
            self.assertEqual(call.error(), error)
        release.set()
        self.assert_applied_once(calls[1::2])
        self.assert_counts(leavers, 1)
        self.assertEqual(
            {it.body for it in through.seen if it.identity == batch.identity}, {batch.body}
        )
        return 0 < len(leavers) < len(batch.items)
