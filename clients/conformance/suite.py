"""The conformance suite. `clients/check test` runs it where it has installed the clients."""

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
import unittest
import urllib.request

import proxy
from driven_client import DrivenClient, Driver, Operation, ids
from members import PATIENCE_SECONDS, running_cluster, wait_for
from proxy import change_body, lose_response, refuse, relay, replace_response, stay_silent

TERN = os.environ["TERN"]
EVENT_BYTES = 256 << 10
MEMBER = [TERN, "bench", "tally-member", f"--event-bytes={EVENT_BYTES}", "--", "--http", "0"]
SHORT = 0.2  # for a timeout that a test waits for
LANES = 4
INVALID = ("invalid", "not_applied")
UNKNOWN = ("unavailable", "outcome_unknown")
NOT_APPLIED = ("unavailable", "not_applied")
GARBAGE = [
    b"\x00\xff nonsense\r\n\r\n",
    b"HTTP/1.1 200 OK\r\nContent-Length: 6\r\n\r\n<html>",
    b"HTTP/1.1 502 Bad Gateway\r\n\r\nnull",
    b'HTTP/1.1 400 Bad\r\n\r\n{"error": "x", "status": "ok", "message": ""}',
    b"HTTP/1.1 307 Moved\r\nLocation: /v1/query\r\n\r\n",
    b"HTTP/1.1 101 Switching\r\nConnection: Upgrade\r\nUpgrade: other\r\n\r\n",
    b"HTTP/1.1 200 OK\r\nTern-Status: ok\r\nContent-Length: 9\r\n\r\nshort",
    b"HTTP/1.1 200 OK\r\nTern-Status: ok\r\nContent-Length: 999999999999999\r\n\r\n",
    b"HTTP/1.1 200 OK\r\nTern-Status: ok\r\nTransfer-Encoding: chunked\r\n\r\n1\r\nx\r\n",
]


class Page(http.server.SimpleHTTPRequestHandler):
    reports = queue.Queue()

    def do_POST(self):
        self.reports.put(json.loads(proxy.Exchange(self).body))

    def log_message(self, *_):
        pass


@functools.cache
def page_origin():
    return f"http://{unittest.enterModuleContext(proxy.Server(Page)).address}"


@functools.cache
def members():
    # A loaded machine must not turn a slow reply into a 503, which would change a test's outcome.
    command = [*MEMBER, "--http-origin", page_origin(), "-Dtern.http.timeout=60s"]
    return unittest.enterModuleContext(running_cluster(command, command, command)).members


@functools.cache
def secured_member():
    for words in ["init other", "init certs", "issue certs m0 member:0", "issue certs web client"]:
        subprocess.check_output([TERN, "certs", *words.split()])
    users = pathlib.Path("users")
    users.touch(0o600)
    users.write_text("shop s3:cret client\n")
    command = [*MEMBER, "--certs", "certs/m0", "--users", "users"]
    return address(unittest.enterModuleContext(running_cluster(command)).members[0])


@functools.cache
def forgetful_member():
    """The only member of another cluster, which keeps a key for a second."""
    command = [TERN, "bench", "tally-member", "--key-seconds=1", "--", "--http", "0"]
    return address(unittest.enterModuleContext(running_cluster(command)).members[0])


def await_forgetting():
    """Returns when that member has forgotten the keys that it has now."""

    def call(stamp):
        headers = {"Idempotency-Key": str(next(ids)), "Tern-Stamp": stamp}
        with contextlib.closing(http.client.HTTPConnection(forgetful_member())) as member:
            member.request("POST", "/v1/call", b"", headers)
            return member.getresponse()

    now = call("0").headers["Tern-Stamp"]
    wait_for("the keys to expire", lambda: call(now).status == http.HTTPStatus.CONFLICT)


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
    @classmethod
    def setUpClass(cls):
        cls.driver = Driver(cls.command)
        cls.addClassCleanup(cls.driver.close)

    def client(self, *targets, **options):
        addresses = [getattr(it, "address", it) for it in targets or map(address, members())]
        client = DrivenClient(self.driver)
        patient = {"timeout": PATIENCE_SECONDS, "attempt_timeout": PATIENCE_SECONDS}
        client.open(members=addresses, **patient | options).value()
        self.addCleanup(lambda: client.close().value())
        return client

    def proxy(self, *faults, member=0, **options):
        return self.enterContext(proxy.Proxy(address(members()[member]), *faults, **options))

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


class Conformance(Fixture):
    def test_carries_any_bytes_up_to_the_limits(self):
        client = self.client()
        for send, limit in [(client.call, 1 << 20), (client.query, 64 << 10)]:
            for data in [b"", bytes(range(256)), bytes(limit)]:
                self.assertTrue(send(data).value() == data.hex(), len(data))

    def test_refuses_bad_arguments_without_sending_them(self):
        through = self.proxy()
        client = self.client(through)
        for operation in [
            client.call(bytes((1 << 20) + 1)),
            client.query(bytes((64 << 10) + 1)),
            *(client.call(key=key) for key in ["", "k" * 256, "a\r\nb: c", "a\n", " a", "é"]),
            *(client.remove_consumer(name=name) for name in ["", "..", "a/b", "a?b"]),
            client.acknowledge(name="a", cursor=""),
            client.read_events(cursor="0&max_bytes=1"),
        ]:
            self.assertEqual(operation.error(), INVALID)
        self.assertEqual(through.seen, [])
        for bad in [[], [""], [f"ftp://{through.address}"], [f"a:b@{through.address}"]]:
            self.assertEqual(DrivenClient(self.driver).open(members=bad).error()[0], "usage")

    def test_batches_calls_under_a_few_keys(self):
        through = self.proxy()
        self.assert_applied_once(self.start_together(self.client(through), through, adds(1100)))
        self.assertTrue(any(map(is_batch, through.seen)))
        self.assertEqual(len({it.identity[0] for it in through.seen}), LANES)

    def test_splits_batches_by_size(self):
        through = self.proxy()
        queries = [Operation("query", bytes([n]) * (64 << 10)) for n in range(20)]
        for query in self.start_together(self.client(through), through, queries):
            self.assertTrue(query.value() == query.data.hex())
        self.assertTrue(any(map(is_batch, through.seen)))

    def test_an_exception_fails_only_its_own_request(self):
        for op in ["call", "query"]:
            through = self.proxy()
            three = [Operation(op, data) for data in ["a", "throw", "b"]]
            a, thrower, b = self.start_together(self.client(through), through, three)
            self.assertEqual((a.reply(), thrower.error(), b.reply()), ("a", ("failed",) * 2, "b"))

    def test_a_key_holds_across_clients_and_members(self):
        key = f"order {next(ids)}"
        clients = [self.client(address(member)) for member in members()]
        self.assert_applied_once([client.call(f"add {key}", key=key) for client in clients])
        self.assertEqual(clients[0].call("other", key=key).error(), ("key_reused", "not_applied"))

    def test_repeats_a_call_elsewhere_after_a_lost_response_or_garbage(self):
        for number, fault in enumerate([lose_response, *map(replace_response, GARBAGE)]):
            with self.subTest(number):
                first, second = self.proxy(fault), self.proxy(member=1)
                self.assert_applied_once(self.client(first, second).start(adds(1)))
                self.assertEqual([it.identity for it in second.seen], [first.seen[0].identity])

    def test_repeats_a_batch_whose_results_are_malformed(self):
        changes = [
            lambda body: body[:-1],
            lambda body: body + proxy.batch_result(200, b""),
            lambda body: b"".join(proxy.split(body, 6)[1:]),
            lambda body: b"\xff" * len(body),
        ]
        through = self.proxy(*map(change_body, changes), when=is_batch)
        self.assert_applied_once(self.start_together(self.client(through), through, adds(40)))
        self.assertEqual(through.faults, [])

    def test_a_refusal_is_not_final_while_its_batch_is_repeated(self):
        def change(body):
            full = proxy.batch_result(429, proxy.error_body("events_full", "not_applied"))
            busy = proxy.batch_result(503, proxy.error_body(*NOT_APPLIED))
            return b"".join([full, busy, *proxy.split(body, 6)[2:]])

        through = self.proxy(change_body(change), when=is_batch)
        self.assert_applied_once(self.start_together(self.client(through), through, adds(40)))
        self.assertEqual(through.faults, [])

    def test_leaves_members_that_are_down_silent_or_slow(self):
        bad = [self.closed_port(), self.proxy(then=stay_silent), self.proxy(then=proxy.trickle)]
        client = self.client(*bad, address(members()[0]), attempt_timeout=SHORT)
        # It moves on although no caller waits as long as an attempt.
        wait_for("a move", lambda: client.call(timeout=SHORT / 2).result() and bad[2].seen)
        self.assert_applied_once(client.start(adds(1)))

    def test_reports_not_applied_only_if_every_attempt_was(self):
        full = refuse(429, "events_full")
        for first, status in [
            (refuse(503, *NOT_APPLIED), "not_applied"),
            (refuse(503, *UNKNOWN), "outcome_unknown"),
            (lose_response, "outcome_unknown"),
            (replace_response(GARBAGE[2]), "outcome_unknown"),
        ]:
            client = self.client(self.proxy(relay, first, then=full))
            client.call().value()  # Some HTTP libraries resend by themselves on a used connection.
            self.assertEqual(client.call().error(), ("events_full", status))
            self.assertEqual(client.call().error(), ("events_full", "not_applied"))
        self.assert_never_sent(self.client(self.closed_port()))

    def test_stops_retrying_before_its_key_expires(self):
        through = self.proxy(then=refuse(503, *UNKNOWN))
        client = self.client(through, timeout=3600, key_lifetime=2 * SHORT)
        wait_for("an attempt", lambda: client.call().error() == UNKNOWN)

    def test_a_request_that_outlives_its_key_is_not_applied_again(self):
        frozen = self.enterContext(proxy.Proxy(forgetful_member(), then=lambda _: None))
        client = self.client(frozen, forgetful_member())
        name = next(ids)
        self.assertEqual(client.call(f"add {name}").reply(), f"{name}=1")
        await_forgetting()
        frozen.seen[0].forward()
        # The client has been idle for longer than a key lasts.
        self.assertEqual(client.call(f"add {name}").reply(), f"{name}=2")

    def test_does_not_refresh_the_stamp_of_a_request_that_may_have_been_applied(self):
        def forget(exchange):
            if exchange.forward()[0] == http.HTTPStatus.OK:
                await_forgetting()
            else:
                through.faults.append(forget)
                relay(exchange)

        through = self.enterContext(proxy.Proxy(forgetful_member(), forget))
        name = next(ids)
        call = self.client(through, timeout=2).call(f"add {name}")
        self.assertEqual(call.error(), UNKNOWN)
        self.assertEqual(self.client(forgetful_member()).query(f"get {name}").reply(), f"{name}=1")

    def test_accepts_no_answer_from_another_cluster(self):
        through, name = self.proxy(), next(ids)
        clients = [self.client(through, address(members()[1])) for _ in range(2)]
        self.assertEqual(clients[0].call(f"add {name}").reply(), f"{name}=1")
        self.assertEqual(clients[1].query(f"get {name}").reply(), f"{name}=1")
        through.member = forgetful_member()
        self.assertEqual(clients[0].call(f"add {name}").reply(), f"{name}=2")
        self.assertEqual(clients[1].query(f"get {name}").reply(), f"{name}=2")

    def test_a_timeout_does_not_disturb_the_batch(self):
        timeouts = (SHORT * 2**n for n in range(1, 8))
        leave = functools.partial(self.check_leaving_a_batch, lambda *_: None, UNKNOWN)
        self.assertTrue(any(leave(timeout=timeout) for timeout in timeouts))

    def test_a_call_that_times_out_in_the_queue_is_never_sent(self):
        through = self.proxy()
        client = self.client(through)
        self.block_lanes(client, through)
        calls = client.start([add(timeout=SHORT / 4)])
        self.assertEqual(calls[0].error(), NOT_APPLIED)
        through.gate.set()
        self.assert_applied_once(client.start(adds(1)))
        self.assert_counts(calls, 0)

    def test_close_ends_every_request(self):
        through = self.proxy(then=stay_silent)
        client = self.client(through)
        call, events = client.call(), client.events(count=1)
        wait_for("both requests", lambda: len(through.seen) == 2)
        client.close().value()
        self.assertEqual(call.error(), ("closed", "outcome_unknown"))
        self.assertEqual(events.error(), ("closed", "not_applied"))
        self.assertEqual(client.call().error(), ("closed", "not_applied"))

    def test_follows_events_from_a_querys_cursor_without_gaps(self):
        client = self.client()
        client.call("emit before").value()
        reply, cursor = client.read("hi").value()
        self.assertEqual(reply, b"hi".hex())
        for data in "abc":
            client.call(f"emit {data}").value()
        size = 41
        parts = [slice(size, None), slice(-1), slice(0), slice(size)]
        faults = [change_body(lambda body, part=part: body[part]) for part in parts]
        through = self.proxy(*faults, lose_response)
        events = self.client(through).events(cursor=cursor, count=4)
        wait_for("a long poll", lambda: len(through.seen) > 6 or events.future.done())
        client.call("emit d").value()
        fields = ["cursor", "sequence", "position", "time_ms", "ends_entry"]
        expected = [
            [*map(event.get, fields), event["data"].encode().hex()]
            for event in get(f"/v1/events?after={cursor}")["events"]
        ]
        self.assertEqual(events.value(), expected)
        self.assertEqual(client.read_events(cursor=cursor).value(), expected)
        self.assertEqual("".join(event[-1] for event in expected), b"abcd".hex())

    def test_a_consumer_holds_events_until_it_acknowledges(self):
        client, large = self.client(), b"emit " + bytes(60_000)
        client.add_consumer(name="slow").value()
        errors = [client.call(large).error() for _ in range(7)]
        self.assertEqual(errors[-1], ("events_full", "not_applied"))
        status = client.event_status().value()
        self.assertEqual(status, get("/v1/consumers"))
        client.acknowledge(name="slow", cursor=status["newest"]).value()
        client.call(large).value()
        consumer = {"name": "slow", "cursor": status["newest"], "lag": 1}
        self.assertEqual(client.event_status().value()["consumers"], [consumer])
        client.remove_consumer(name="slow").value()
        gone = client.acknowledge(name="slow", cursor=status["newest"])
        self.assertEqual(gone.error(), ("unknown_consumer", "not_applied"))

        trimmed = client.events(cursor="0", count=1).result()
        self.assertEqual(trimmed["error"], "trimmed")
        oldest = client.events(cursor=trimmed["oldest"], count=1).value()
        self.assertEqual(client.events(count=1).value(), oldest)
        foreign = client.read_events(cursor=f"{oldest[0][1]}-{0:016}")
        self.assertEqual(foreign.error(), ("other_history", "not_applied"))

    def test_a_result_and_its_acknowledgement_are_applied_once(self):
        client = self.client()
        client.add_consumer(name="worker").value()
        self.addCleanup(lambda: client.remove_consumer(name="worker").value())
        client.call(b"emit job").value()
        cursor = client.event_status().value()["newest"]
        through = self.proxy(proxy.lose_response)
        report = self.client(through).call_and_acknowledge(
            f"add job{cursor}", name="worker", cursor=cursor
        )
        self.assert_applied_once([report])
        self.assertEqual(client.event_status().value()["consumers"][0]["cursor"], cursor)
        again = client.call_and_acknowledge(report.data, name="worker", cursor=cursor)
        self.assertEqual(again.error(), ("already_acknowledged", "not_applied"))

    def test_authenticates_with_a_certificate_or_a_secret(self):
        connect = functools.partial(self.client, secured_member(), ca="certs/ca.pem")
        web = connect(cert="certs/web/cert.pem", key="certs/web/key.pem")
        for name, client in [("web", web), ("shop", connect(user="shop", secret="s3:cret"))]:
            self.assertEqual([client.call("who").reply(), client.query("who").reply()], [name] * 2)
        wrong = connect(user="shop", secret="wrong")
        for refused in [connect().call(), wrong.call(), web.add_consumer(name="web")]:
            self.assertEqual(refused.error(), ("forbidden", "not_applied"))

    def test_sends_nothing_to_a_member_that_it_cannot_verify(self):
        client = self.client(secured_member(), ca="other/ca.pem")
        self.assert_never_sent(client)
        wait_for(
            "the cause", lambda: "certificate" in client.call(timeout=0.01).result()["message"]
        )
        plain = {"members": [f"http://{secured_member()}"], "ca": "certs/ca.pem"}
        self.assertEqual(DrivenClient(self.driver).open(**plain).error()[0], "usage")


class Cancellation:
    def test_cancelling_does_not_disturb_the_batch(self):
        def cancel(client, call):
            client.cancel(target=call.id)

        error = "cancelled", "outcome_unknown"
        wait_for("a mixed batch", lambda: self.check_leaving_a_batch(cancel, error))


class Go(Conformance, Cancellation, unittest.TestCase):
    command = ("./driver",)


class Python(Conformance, unittest.TestCase):
    command = ("venv/bin/python", "-I", "driver.py")

    def test_a_forked_child_has_its_own_keys_and_connections(self):
        through = self.proxy()
        client = self.client(through)
        client.call().value()
        for _ in range(2):
            self.assertEqual(client.fork("add forked").value(), 0)
        self.assertEqual(client.call("add forked").reply(), "forked=3")
        self.assertEqual(len({it.handler for it in through.seen}), 3)


class TypeScript(Conformance, Cancellation, unittest.TestCase):
    command = ("node", "driver.mjs")

    def test_works_in_a_browser(self):
        through = self.proxy(lose_response, lose_response, when=is_batch)
        url = f"{page_origin()}/browser.html#{self.closed_port()},{through.address}"
        flags = ["--headless", "--no-first-run", "--user-data-dir=profile"]
        for feature in ["gpu", "quic", "background-networking", "component-update", "sync"]:
            flags.append(f"--disable-{feature}")
        flags.append("--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1")
        if os.geteuid() == 0:
            flags.append("--no-sandbox")
        browser = subprocess.Popen(
            ["chromium", *flags, url], stderr=subprocess.DEVNULL, process_group=0
        )
        self.enterContext(browser)
        self.addCleanup(os.killpg, browser.pid, signal.SIGKILL)
        report = Page.reports.get(timeout=PATIENCE_SECONDS)
        self.assertEqual(report, ["left=1", "right=1", "", "é", "key_reused", "outcome_unknown"])
        self.assertEqual(through.faults, [])


class Failover(unittest.TestCase):
    def test_every_client_applies_and_sees_each_command_once(self):
        cluster = self.enterContext(running_cluster(MEMBER, MEMBER, MEMBER)).members
        leader = wait_for("a leader", lambda: next(filter(is_leader, cluster), None))
        clients = []
        for language in [Go, Python, TypeScript]:
            driver = Driver(language.command)
            self.addCleanup(driver.close)
            clients.append(client := DrivenClient(driver))
            client.open(
                members=list(map(address, [leader, *cluster])), timeout=PATIENCE_SECONDS
            ).value()
            self.addCleanup(lambda client=client: client.close().value())
        rounds, each = 4, 50
        readers = [client.events(cursor="0", count=rounds * each * 3) for client in clients]
        calls = []
        for number in range(rounds):
            for client in clients:
                calls += client.start([Operation("call", f"emit {next(ids)}") for _ in range(each)])
            if number == 2:
                leader.kill()
            calls[-each].value()
        for call in calls:
            call.value()
        events = clients[0].read_events().value()
        self.assertCountEqual([it[-1] for it in events], [call.data[5:].hex() for call in calls])
        for reader in readers:
            self.assertEqual(reader.value(), events)


if __name__ == "__main__":
    unittest.main()
