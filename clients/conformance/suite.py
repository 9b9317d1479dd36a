"""The conformance suite. `clients/check test` runs it where it has installed the clients."""

import contextlib
import functools
import http
import os
import pathlib
import threading
import unittest

import proxy
from driven_client import DrivenClient, Driver, Operation, ids
from fixture import (
    CLEANUPS,
    COMMANDS,
    FAR_NAME,
    INVALID,
    LANES,
    MEMBER,
    NOT_APPLIED,
    SHORT,
    UNKNOWN,
    Fixture,
    Page,
    add,
    address,
    adds,
    await_forgetting,
    browser,
    forgetful_member,
    get,
    is_batch,
    is_leader,
    members,
    page_origin,
    secured_member,
)
from handlers import Handlers
from members import PATIENCE_SECONDS, running_cluster, wait_for
from proxy import change_body, lose_response, refuse, relay, replace_response, stay_silent
from surroundings import Browser, Changes

__all__ = ["Browser", "Changes", "Handlers"]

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


class Conformance(Fixture):
    def test_carries_any_bytes_up_to_the_limits(self):
        client = self.client()
        for send, limit in [(client.call, 1 << 20), (client.query, 64 << 10)]:
            for data in [b"", bytes(range(256)), bytes(limit)]:
                self.assertTrue(send(data).value() == data.hex(), len(data))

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

    def test_a_refusal_carries_any_reply_alone_and_in_a_batch(self):
        replies = [b"", bytes(range(256)), proxy.error_body(*NOT_APPLIED)]
        for op in ["call", "query"]:
            through = self.proxy()
            client = self.client(through)
            batch = [Operation(op, b"refuse " + reply) for reply in replies] + [Operation(op, "a")]
            *refused, served = self.start_together(client, through, batch)
            self.assertEqual(([it.refusal() for it in refused], served.reply()), (replies, "a"))
            for reply in replies:
                self.assertEqual(getattr(client, op)(b"refuse " + reply).refusal(), reply)

    def test_the_services_refusal_is_certain_after_a_lost_response(self):
        client = self.client(self.proxy(lose_response), self.proxy(member=1))
        self.assertEqual(client.call("refuse no").refusal(), b"no")

    def test_a_key_holds_across_clients_and_members(self):
        key = f"order {next(ids)}"
        clients = [self.client(self.entry(member)) for member in range(3)]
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
        client = self.client(*bad, self.entry(), attempt_timeout=SHORT)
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

    def test_every_caller_of_a_batch_gets_its_long_reply(self):
        for op in ["call", "query"]:
            through = self.proxy()
            long = [Operation(op, f"long {next(ids)}") for _ in range(50)]
            short = adds(3) if op == "call" else []
            self.start_together(self.client(through), through, long + short)
            for it in long:
                self.assertEqual(it.reply().rstrip("\0"), it.data.decode())
            self.assert_applied_once(short)

    def test_a_worker_is_only_its_handler(self):
        admin, name = self.client(), f"worker{next(ids)}"
        self.assertEqual(admin.consume(name=name).error(), ("unknown_consumer", "not_applied"))
        admin.add_consumer(name=name).value()
        self.addCleanup(lambda: admin.remove_consumer(name=name).value())
        admin.acknowledge(name=name, cursor=admin.event_status().value()["newest"]).value()
        jobs = adds(3)
        for data in [jobs[0].data, b"note", jobs[1].data, jobs[2].data, b"note"]:
            admin.call(b"emit " + data).value()
        # The first result's response is lost for longer than a request's timeout.
        faults = [stay_silent, lose_response, refuse(429, "events_full")]
        through = self.proxy(*faults, when=lambda it: it.body == jobs[0].data)
        worker = self.client(through, timeout=2, attempt_timeout=3)
        work = worker.consume(name=name, timeout=2)
        wait_for("the worker", lambda: admin.event_status().value()["consumers"][0]["lag"] == 0)
        worker.close().value()
        self.assertEqual(work.value(), 5)
        self.assert_counts(jobs, 1)
        admin.call("emit throw").value()
        self.assertEqual(admin.consume(name=name).error()[0], "usage")
        self.assertEqual(admin.event_status().value()["consumers"][0]["lag"], 1)


class Direct(Conformance):
    """A reverse proxy would have no part in these."""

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

    def cut_off_the_first(self, server_of):
        """A fault for gateways, of which the first that is used has lost the cluster."""
        used = []

        def fault(exchange):
            used.append(server_of(exchange))
            (refuse(503, "unavailable") if used[0] is server_of(exchange) else relay)(exchange)

        return fault

    def test_connects_again_if_a_balancer_has_chosen_a_gateway_that_is_cut_off(self):
        balancer = self.proxy(then=self.cut_off_the_first(lambda it: it.handler))
        self.assert_applied_once(self.client(balancer).start([add()]))
        self.assertEqual(len(balancer.seen), 2)

    def test_tries_the_other_address_of_a_name_whose_gateway_is_cut_off(self):
        fault = self.cut_off_the_first(lambda it: it.handler.server)
        first = self.proxy(then=fault)
        second = self.proxy(then=fault, place=("127.0.0.2", first.server_port))
        pathlib.Path("hosts").write_text(f"127.0.0.1 {FAR_NAME}\n127.0.0.2 {FAR_NAME}\n")
        script = 'mount --bind hosts /etc/hosts && exec "$@"'
        own_hosts = ["unshare", "--map-root-user", "--mount", "sh", "-c", script, "sh"]
        driver = Driver([*own_hosts, *self.command], RESOLV_MULTI="on")
        self.addCleanup(driver.close)
        client = self.client(f"{FAR_NAME}:{first.server_port}", driver=driver)
        for _ in range(2):
            self.assert_applied_once(client.start([add()]))
        self.assertCountEqual([len(first.seen), len(second.seen)], [1, 2])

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
            response = exchange.forward()
            if response[0] == http.HTTPStatus.OK:
                await_forgetting()
                through.seen.clear()
                is_forgotten.set()
            else:
                through.faults.append(forget)
                exchange.send(*response)

        name, is_forgotten = next(ids), threading.Event()
        through = self.enterContext(proxy.Proxy(forgetful_member(), forget))
        client = self.client(through)
        call = client.call(f"add {name}")
        self.assertTrue(is_forgotten.wait(PATIENCE_SECONDS))
        # The first retry brings a fresh stamp, and the third shows that the second was refused too.
        wait_for("three retries", lambda: len(through.seen) >= 3 or call.future.done())
        client.close().value()
        self.assertEqual(call.error(), ("closed", "outcome_unknown"), call.result())
        self.assertEqual(self.client(forgetful_member()).query(f"get {name}").reply(), f"{name}=1")

    def test_accepts_no_answer_from_another_cluster(self):
        through, name = self.proxy(), next(ids)
        clients = [self.client(through, address(members()[1])) for _ in range(2)]
        self.assertEqual(clients[0].call(f"add {name}").reply(), f"{name}=1")
        self.assertEqual(clients[1].query(f"get {name}").reply(), f"{name}=1")
        through.member = forgetful_member()
        self.assertEqual(clients[0].call(f"add {name}").reply(), f"{name}=2")
        self.assertEqual(clients[1].query(f"get {name}").reply(), f"{name}=2")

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

    def test_close_ends_every_request(self):
        through = self.proxy(then=stay_silent)
        client = self.client(through)
        call, events = client.call(), client.events(count=1)
        wait_for("both requests", lambda: len(through.seen) == 2)
        client.close().value()
        self.assertEqual(call.error(), ("closed", "outcome_unknown"))
        self.assertEqual(events.error(), ("closed", "not_applied"))
        self.assertEqual(client.call().error(), ("closed", "not_applied"))

    def test_close_ends_a_call_on_a_connection_that_was_open(self):
        through = self.proxy(relay, then=stay_silent)
        client = self.client(through, attempt_timeout=3600, timeout=7200)
        client.call().value()
        call = client.call()
        wait_for("the second call", lambda: len(through.seen) == 2)
        client.close().value()
        self.assertEqual(call.error(), ("closed", "outcome_unknown"))

    def test_takes_lists_and_cursors_as_the_native_client_does(self):
        client = self.client(f" 0 = {self.closed_port()} ,, 1={self.entry()},", "")
        client.call("emit first").value()
        cursor = client.read().value()[1]
        client.call("emit second").value()
        events = client.read_events(cursor=f"\ufeff {cursor.upper()}\r\n").value()
        self.assertEqual([it[-1] for it in events], [b"second".hex()])

    def test_fails_at_once_when_a_proxy_refuses_it_for_every_member(self):
        for status, code in [(401, "forbidden"), (404, "invalid")]:
            through = self.proxy(then=lambda it, status=status: it.send(status, {}, b"<html>"))
            self.assertEqual(self.client(through, through).call().error(), (code, "not_applied"))
            self.assertEqual(len(through.seen), 2)
            self.assert_applied_once(self.client(through, self.entry()).start(adds(1)))

    def test_uses_the_callers_own_transport(self):
        through = self.proxy(lose_response)
        self.assert_applied_once(self.client(through, own_transport=True).start(adds(1)))
        self.assertEqual([it.headers["X-Transport"] for it in through.seen], ["own"] * 2)

    def test_honours_the_proxy_variables(self):
        plain = self.proxy()
        secure = self.enterContext(proxy.Proxy(secured_member(), lambda it: it.send(407, {}, b"")))
        variables = {
            "http_proxy": f"me:p%40ss@{plain.address}",
            "no_proxy": "example.org, .invalid",
        }
        driver = Driver(self.command, HTTPS_PROXY=f"http://{secure.address}", **variables)
        self.addCleanup(driver.close)
        connect = functools.partial(self.client, driver=driver)
        self.assert_applied_once(connect(f"{FAR_NAME}:1").start(adds(1)))
        self.assertEqual(plain.seen[0].headers["Proxy-Authorization"], "Basic bWU6cEBzcw==")
        self.assert_applied_once(connect().start(adds(1)))
        self.assertEqual(len(plain.seen), 1)
        shop = connect(f"{FAR_NAME}:1", ca="certs/ca.pem", user="shop", secret="s3:cret")
        self.assertEqual(shop.call("who").error(), ("forbidden", "not_applied"))
        self.assertEqual(shop.call("who").reply(), "shop")


class Cancellation:
    def test_cancelling_does_not_disturb_the_batch(self):
        def cancel(client, call):
            client.cancel(target=call.id)

        error = "cancelled", "outcome_unknown"
        wait_for("a mixed batch", lambda: self.check_leaving_a_batch(cancel, error))


class Go(Direct, Cancellation, unittest.TestCase):
    command = COMMANDS["go"]


class Python(Direct, unittest.TestCase):
    command = COMMANDS["python"]

    def test_a_forked_child_has_its_own_keys_and_connections(self):
        through = self.proxy()
        client = self.client(through)
        client.call().value()
        for _ in range(2):
            self.assertEqual(client.fork("add forked").value(), 0)
        self.assertEqual(client.call("add forked").reply(), "forked=3")
        self.assertEqual(len({it.handler for it in through.seen}), 3)


class Asyncio(Direct, Cancellation, unittest.TestCase):
    command = COMMANDS["asyncio"]


class TypeScript(Direct, Cancellation, unittest.TestCase):
    command = COMMANDS["typescript"]

    def test_works_in_a_browser(self):
        through = self.proxy(lose_response, lose_response, when=is_batch)
        url = f"{page_origin()}/browser.html#{self.closed_port()},{through.address}"
        self.enterContext(browser(url))
        report = Page.reports.get(timeout=PATIENCE_SECONDS)
        self.assertEqual(report, ["left=1", "right=1", "", "é", "key_reused", "outcome_unknown"])
        self.assertEqual(through.faults, [])


class GoBehindNginx(Conformance, unittest.TestCase):
    command, front = Go.command, "nginx"


class PythonBehindNginx(Conformance, unittest.TestCase):
    command, front = Python.command, "nginx"


class TypeScriptBehindNginx(Conformance, unittest.TestCase):
    command, front = TypeScript.command, "nginx"


class GoBehindHAProxy(Conformance, unittest.TestCase):
    command, front = Go.command, "haproxy"


class PythonBehindHAProxy(Conformance, unittest.TestCase):
    command, front = Python.command, "haproxy"


class TypeScriptBehindHAProxy(Conformance, unittest.TestCase):
    command, front = TypeScript.command, "haproxy"


# `./dev release-check proxies` runs every client behind every proxy.
if "TERN_EVERY_PROXY" not in os.environ:
    del GoBehindHAProxy, PythonBehindNginx, TypeScriptBehindNginx, TypeScriptBehindHAProxy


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
    with contextlib.closing(CLEANUPS):
        unittest.main()
