#!/usr/bin/env python3
"""Tests the HTTP API with real processes, on a network and a /dev/shm of their own.

tests/http/http_test.py build/debug/bin [-k PATTERN]
"""

import base64
import concurrent.futures
import json
import os
import pathlib
import resource
import signal
import socket
import ssl
import subprocess
import sys
import tempfile
import unittest

from access_files_test import AccessFilesTest
from backup_gap_test import BackupGapTest
from events_test import EventsTest
from handlers_test import HandlersTest
from http_rig import BATCH, OPENAPI, Caller, Server, enter_test_machine, until, with_members
from operations_test import OperationsTest
from proxies_test import ProxiesTest
from repair_test import RepairTest
from threads_test import ThreadsTest
from verdict_test import VerdictTest

__all__ = [
    "AccessFilesTest",
    "BackupGapTest",
    "EventsTest",
    "HandlersTest",
    "HttpTest",
    "OperationsTest",
    "ProxiesTest",
    "RepairTest",
    "ThreadsTest",
    "VerdictTest",
]

BIN = pathlib.Path(sys.argv[1]).resolve()
POST = b"POST /v1/call HTTP/1.1\r\nHost: localhost\r\n"
CHUNKED = POST + b"Transfer-Encoding: chunked\r\n\r\n"
LONG_QUERY = POST.replace(b"call", b"query") + b"Content-Length: 6\r\n\r\n900000"
FORBIDDEN = "403 forbidden not_applied"
INVALID = "400 invalid not_applied"
METRICS = "-Dtern.metrics.listen=0"
SHORT = "-Dtern.http.timeout=2s"
STREAM = "text/event-stream"


def tern(words: str) -> None:
    subprocess.run([BIN / "tern", *words.split()], check=True, stdout=subprocess.DEVNULL)


def basic(credentials: str) -> str:
    return "Basic " + base64.b64encode(credentials.encode()).decode()


def tls(directory: str = "") -> ssl.SSLContext:
    context = ssl.create_default_context(cafile="c/ca.pem")
    context.verify_flags |= ssl.VERIFY_X509_STRICT
    if directory:
        context.load_cert_chain(f"{directory}/cert.pem", f"{directory}/key.pem")
    return context


class HttpTest(unittest.TestCase):
    def setUp(self) -> None:
        os.chdir(self.enterContext(tempfile.TemporaryDirectory(dir="/dev/shm")))
        pathlib.Path("users").write_text("shop s1 client\nboss s22 operator\n")
        pathlib.Path("boss").write_text("boss:s22\n")

    def start(self, program: str, words: str, files: int = 4096) -> Server:
        command = ["prlimit", f"--nofile={files}", str(BIN / program), *words.split()]
        server = Server(command, pathlib.Path(f"{len(os.listdir())}.log"))
        self.addCleanup(server.stop)
        return server

    def member(self, words: str = "", files: int = 4096) -> Server:
        server = self.start("http_member", f"--data d --http 0 {with_members(words)}", files)
        server.await_log(": ready")
        return server

    def test_a_query_that_outlasts_the_timeout_is_not_to_be_repeated(self) -> None:
        api = Caller(self.member(SHORT).port)
        pathlib.Path("hold").touch()
        self.addCleanup(pathlib.Path("hold").absolute().unlink)
        reply = api.send("POST /v1/query", b"hold")
        self.assertEqual(reply.error, "500 failed failed")
        self.assertIn(b"still running", reply.body)

    def test_calls_queries_and_keys(self) -> None:
        api = Caller(self.member().port)
        for _ in range(2):
            self.assertEqual(api.call(b"a", idempotency_key="k").body, b":1")
        self.assertEqual(api.call(b"b", idempotency_key="k").error, "422 key_reused not_applied")
        self.assertEqual(api.call(b"throw").error, "424 failed failed")
        self.assertEqual(api.call(b"throw", idempotency_key="t").error, "500 failed failed")
        for _ in range(2):
            batch = api.batch("call", [b"a", b"throw", b""], idempotency_key="s", tern_sequence="2")
            self.assertEqual(batch.results[::2], [(200, b":2"), (200, b":3")])
            self.assertEqual(batch.results[1][0], 500)
        stale = api.call(idempotency_key="s", tern_sequence="1")
        self.assertEqual(stale.error, "409 stale_sequence outcome_unknown")
        self.assertEqual(api.call(bytes(1 << 20)).body, b":4")
        reply = api.send("POST /v1/query")
        self.assertEqual((reply.body, reply.headers["Tern-Cursor"][:2]), (b":4", "4-"))
        queries = api.batch("query", [b"", b"x", bytes(65537)]).results
        self.assertEqual([status for status, _ in queries], [200, 500, 413])
        long = api.batch("query", [b"900000"] * 20).results
        self.assertEqual(sorted(status for status, _ in long), [200] * 18 + [500] * 2)
        self.assertEqual(api.batch("call", [b""] * 1024).results[-1], (200, b":1028"))
        self.assertEqual(api.send("GET /v1/openapi.json").json, OPENAPI)
        self.assertEqual(api.send("GET /v1/status").json["members"][0]["role"], "leader")

    def test_a_quoted_key_equals_the_bare_one(self) -> None:
        api = Caller(self.member().port)
        for count, spellings in enumerate([["k", '"k"'], ['a"\\', r'"a\"\\"'], ['"k'], ['"k"k']]):
            for key in spellings:
                self.assertEqual(api.call(idempotency_key=key).body, b":%d" % (count + 1))
        self.assertEqual(api.call(idempotency_key='""').error, INVALID)
        self.assertEqual(api.call(idempotency_key=f'"{"k" * 255}"').status, 200)

    def test_stamps(self) -> None:
        api = Caller(self.member().port)
        other = f"{1:016x}-0"
        self.assertEqual(api.send("POST /v1/query", tern_stamp=other).status, 421)
        stamp = api.call(idempotency_key="k", tern_stamp="0").headers["Tern-Stamp"]
        for request in ["POST /v1/call", "POST /v1/query", "GET /v1/consumers"]:
            self.assertEqual(api.send(request, tern_stamp=stamp).status, 200)
            for headers in [{"tern_stamp": other}, {"accept": f"*/*;tern-stamp={other}"}]:
                refused = api.send(request, b"", **headers)
                self.assertEqual(refused.error, "421 other_cluster not_applied")
        self.assertEqual(api.batch("query", [b""]).headers["Tern-Stamp"][:17], stamp[:17])
        self.assertEqual(api.send("POST /v1/query").body, b":2")
        for garbage in ["", "1-1", stamp + "x", stamp[:17], stamp[:17] + "-1", stamp + "9" * 20]:
            self.assertEqual(api.call(tern_stamp=garbage).error, INVALID)

    def test_events_and_consumers(self) -> None:
        member = self.member(METRICS)
        api = Caller(member.port)
        self.assertEqual(api.send("PUT /v1/consumers/db").status, 204)
        text = 'é"\\\r\n\ndata: \0'
        api.batch("call", [text.encode(), b"\xff"])
        first, second = api.send("GET /v1/events").json["events"]
        self.assertEqual((first["data"], second["data_base64"]), (text, "/w=="))
        records = api.send("GET /v1/events?max_bytes=1", accept="application/vnd.tern.events")
        self.assertEqual(records.body[40:], text.encode())
        self.assertEqual(records.headers["Tern-Cursor"], first["cursor"])
        stream = Caller(member.port).open(
            "GET /v1/events?after=0", accept=STREAM, last_event_id=first["cursor"]
        )
        events = (json.loads(line[5:]) for line in stream if line.startswith(b"data:"))
        self.assertEqual(next(events), second)
        api.call(b"live")
        self.assertEqual(next(events)["data"], "live")
        self.assertEqual(api.send("PUT /v1/consumers/db", first["cursor"].encode()).status, 204)
        self.assertEqual(api.send("GET /v1/consumers").json["consumers"][0]["lag"], 2)
        until(lambda: member.metric(r'aeron_cluster_consumer_lag_events\S*consumer="db"') == 2)
        self.assertEqual(api.send("PUT /v1/consumers/x", b"0").json["error"], "unknown_consumer")
        self.assertEqual(api.send(f"GET /v1/events?after=1-{0:016}").status, 409)
        api.batch("call", [bytes(60000)] * 6)
        self.assertEqual(api.call().error, "429 events_full not_applied")
        until(lambda: member.metric("aeron_cluster_event_backlog_percent") >= 100)
        self.assertEqual(api.send("DELETE /v1/consumers/db").status, 204)
        self.assertEqual(api.call().status, 200)
        oldest = api.send("GET /v1/events?after=0").json["oldest"]
        self.assertEqual(api.send(f"GET /v1/events?after={oldest}").status, 200)
        ended = api.open("GET /v1/events?after=0", accept=STREAM).read()
        self.assertIn(b'event: error\ndata: {"error":"trimmed"', ended)

    def test_refusals(self) -> None:
        member = self.member(f"{METRICS} -Dtern.http.transfer.timeout=1s")
        never_reads = member.raw(LONG_QUERY * 9)
        cases = [
            (400, b"\x16\x03\x01 garbage"),
            (400, b"GET /v1/status HTTP/1.1\r\n\r\n"),
            (400, POST + b"Host: localhost\r\n\r\n"),
            (400, POST + b"Content-Length: -1\r\n\r\n"),
            (400, POST + b"Content-Length: 1\r\nContent-Length: 2\r\n\r\nab"),
            (400, POST + b"Content-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\n"),
            (400, POST + b"Transfer-Encoding: gzip\r\n\r\n"),
            (400, POST + b"Content-Encoding: gzip\r\n\r\n"),
            (400, CHUNKED + b"zz\r\n"),
            (408, POST),
            (408, POST + b"Content-Length: 2\r\n\r\na"),
            (413, POST + b"Content-Length: 1048577\r\nExpect: 100-continue\r\n\r\n"),
            (413, CHUNKED + (b"80000\r\n" + bytes(1 << 19) + b"\r\n") * 3),
            (431, POST + b"a: b\r\n" * 3000),
            (431, CHUNKED + b"1;" + b"x" * 20000),
        ]
        connections = [member.raw(request) for _, request in cases]
        statuses = [int(each.makefile("rb").read()[9:12]) for each in connections]
        self.assertEqual(statuses, [status for status, _ in cases])
        with never_reads:
            until(lambda: member.metric("aeron_http_connections") == 0)
        api = Caller(member.port)
        self.assertEqual(api.send("GET /").status, 404)
        self.assertEqual(api.send("GET /v1/call").headers["Allow"], "POST")
        for parameter in ["after=", "after=7", "afer=0", "max_bytes=0"]:
            self.assertEqual(api.send(f"GET /v1/events?{parameter}").error, INVALID)
        for body in [b"", b"\0\0\0\0\0", b"\xff" * 5]:
            self.assertEqual(api.call(body, content_type=BATCH).error, INVALID)
        for key in ["", "k" * 256]:
            self.assertEqual(api.call(idempotency_key=key).error, INVALID)
        self.assertEqual(api.call(tern_sequence="1").error, INVALID)
        for request in ["PUT /v1/consumers/a/b", "PUT /v1/consumers/a?c=0", "POST /v1/call?key=1"]:
            self.assertEqual(api.send(request).error, INVALID)
        self.assertEqual(api.batch("call", [b""] * 1025).status, 413)
        self.assertEqual(api.call().body, b":1")

    def test_framing_and_web_pages(self) -> None:
        member = self.member("--http-origin http://page:1")
        connection = member.raw(POST + b"Expect: 100-continue\r\nContent-Length: 1\r\n\r\n")
        self.assertEqual(connection.recv(99), b"HTTP/1.1 100 Continue\r\n\r\n")
        connection.sendall(b"a" + CHUNKED + b"1\r\nb\r\n1\r\nc\r\n0\r\n\r\n" + POST + b"\r\n")
        connection.shutdown(socket.SHUT_WR)
        self.assertRegex(connection.makefile().read(), "(?s):1HTTP.*:2HTTP.*:3$")
        api = Caller(member.port)
        self.assertEqual(api.send("GET /v1/events").json["events"][1]["data"], "bc")
        self.assertEqual(api.call(host="other").error, FORBIDDEN)
        self.assertEqual(api.call(origin="http://page:2").error, FORBIDDEN)
        preflight = api.open("OPTIONS /v1/call", origin="http://page:1")
        self.assertIn("Idempotency-Key", preflight.headers["Access-Control-Allow-Headers"])
        preflight.read()
        reply = api.call(origin="http://page:1")
        self.assertEqual(reply.headers["Access-Control-Allow-Origin"], "http://page:1")
        self.assertEqual(reply.body, b":4")

    def test_nobody_waits_for_a_thousand_stalled_callers(self) -> None:
        member = self.member(f"{METRICS} -Dtern.http.transfer.timeout=1h")
        beginnings = [b"", POST, POST + b"Content-Length: 2\r\n\r\na", CHUNKED + b"2\r\na"]
        stalled = [member.raw(each) for each in beginnings * 250 + [LONG_QUERY * 9] * 5]
        until(lambda: member.metric("aeron_http_buffered_bytes") >= 5 * 900000)
        api = Caller(member.port)
        self.assertEqual([api.call().body, api.send("POST /v1/query").body], [b":1"] * 2)
        self.assertEqual(member.metric("aeron_http_connections"), len(stalled) + 1)
        stalled[2].sendall(b"b")
        self.assertRegex(stalled[2].recv(999), b"(?s)^HTTP/1.1 200.*:2$")

    def test_stopping_with_requests_in_flight(self) -> None:
        member = self.member()
        stream = Caller(member.port).open("GET /v1/events", accept=STREAM)
        calls = [member.raw(POST + b"Idempotency-Key: %d\r\n\r\n" % key) for key in range(50)]
        with member.raw(POST), member.raw(LONG_QUERY * 9):
            Caller(member.port).send("GET /v1/live")  # The calls have now been read.
            member.stop()
        self.assertNotIn(b"event: error", stream.read())
        api = Caller(self.member().port)
        for key, call in enumerate(calls):
            reply = api.call(idempotency_key=str(key)).body
            either = b"(?s)^HTTP/1.1 (200.*%s$|503.*outcome_unknown)" % reply
            self.assertRegex(call.makefile("rb").read(), either)
        self.assertEqual(api.send("POST /v1/query").body, b":50")

    def test_a_member_that_joins_serves_a_built_in_service(self) -> None:
        node = "node --service echo --http 0"
        self.start("tern", f"{node} --data d0 --members localhost:9000").await_log(": ready")
        listed = "localhost:9000,localhost:9100"
        api = Caller(self.start("tern", f"{node} --data d1 --id 1 --members {listed} --join").port)
        until(lambda: api.call(b"Ada").body == b"Ada")
        self.assertEqual(api.send("GET /v1/events").error, "501 unsupported not_applied")

    def test_a_gateway_without_a_name_cannot_forward_one(self) -> None:
        tern("certs init c")
        tern("certs issue c m member:0")
        with open("c/m/peers", "a") as peers:
            peers.write("clear 127.0.0.0/8\n")
        self.member("--certs c/m")
        api = Caller(self.start("tern", "gateway --listen 0 --users users").port)
        for request in ["POST /v1/call", "POST /v1/query", "PUT /v1/consumers/db"]:
            self.assertEqual(api.send(request, authorization=basic("boss:s22")).error, FORBIDDEN)

    def test_full_tables_of_connections_and_buffers_lock_nobody_out(self) -> None:
        member = self.member(
            f"{METRICS} -Dtern.http.buffer.length=2m -Dtern.http.transfer.timeout=1h", files=1024
        )
        stalled = [member.raw(POST) for _ in range(1100)]
        stalled += [
            member.raw(POST + b"Content-Length: 1048576\r\n\r\n" + bytes(10**6)) for _ in range(2)
        ]
        until(lambda: member.metric("aeron_http_buffered_bytes") >= 2 * 10**6)
        api = Caller(member.port)
        self.assertEqual(api.call().body, b":1")
        self.assertEqual(member.metric("aeron_http_connections"), 256)
        self.assertEqual(api.send("POST /v1/query", b"500000").status, 503)
        self.assertEqual(api.call(bytes(500000)).error, "503 unavailable not_applied")
        self.assertEqual(member.metric('aeron_http_responses_total{code="503"}'), 2)
        for connection in stalled:
            connection.close()
        until(lambda: member.metric("aeron_http_buffered_bytes") == 0)
        self.assertEqual(api.call(bytes(500000)).body, b":2")

    def test_failover_and_outage(self) -> None:
        listed = "localhost:9000,localhost:9100,localhost:9200"
        members = [
            self.start("http_member", f"--data d{i} --id {i} --members {listed} --http 0")
            for i in range(3)
        ]
        gateway = self.start("tern", f"gateway --endpoints {listed} --listen 0 {SHORT} {METRICS}")
        for key, reply in [("a", b":1"), ("b", b":2")]:
            for server in [*members, gateway]:
                if server.process.returncode is None:
                    self.expect_eventually(Caller(server.port), key, reply)
            api = Caller(gateway.port)
            if key == "a":
                members[self.await_leader(api)].kill()
        self.assertGreater(gateway.metric('aeron_http_responses_total{code="200"}'), 2)
        for member in members:
            member.kill()
        unfinished = gateway.raw(POST + b"Idempotency-Key: c\r\n\r\n")
        without_key = gateway.raw(POST + b"\r\n")
        until(lambda: api.send("GET /v1/status").status == 503)
        gateway.stop()
        self.assertRegex(unfinished.makefile().read(), "(?s)^HTTP/1.1 503.*outcome_unknown")
        # Only a call that is certainly not applied may have a status that curl repeats.
        either = "(?s)^HTTP/1.1 (424.*outcome_unknown|503.*not_applied)"
        self.assertRegex(without_key.makefile().read(), either)

    def await_leader(self, api: Caller) -> int:
        """A gateway's status can be half a second old."""
        until(lambda: api.send("GET /v1/status").status == 200)
        return int(api.send("GET /v1/status").json["leader_member_id"])

    def expect_eventually(self, api: Caller, key: str, reply: bytes) -> None:
        until(lambda: api.call(idempotency_key=key).status != 503)
        self.assertEqual(api.call(idempotency_key=key).body, reply)
        self.assertEqual(api.send("POST /v1/query").body, reply)

    def test_a_restart_keeps_the_port(self) -> None:
        member = self.member("-Daeron.client.liveness.timeout=2s -Daeron.driver.timeout=2000")
        api = Caller(member.port)
        self.expect_eventually(api, "a", b":1")
        member.process.send_signal(signal.SIGSTOP)
        with self.assertRaises(subprocess.TimeoutExpired):
            member.process.wait(2.5)  # This pause makes the member restart itself.
        member.process.send_signal(signal.SIGCONT)
        member.await_log("(?s)restarting the node.*: ready")
        api.connection.close()  # The next request connects to the same port again.
        self.expect_eventually(api, "b", b":2")

    def test_users_file(self) -> None:
        api = Caller(self.member("--users users --credentials boss").port)
        shop, boss = basic("shop:s1"), basic("boss:s22")
        self.assertIn("Basic", api.call().headers["WWW-Authenticate"])
        for wrong in [basic("shop:s22"), "Basic =", "Bearer x"]:
            self.assertEqual(api.call(authorization=wrong).status, 401)
        self.assertEqual(api.call(authorization=shop, idempotency_key="k").body, b"shop:1")
        self.assertEqual(api.call(authorization=boss, idempotency_key="k").body, b"boss:2")
        self.assertEqual(api.send("POST /v1/query", authorization=shop).body, b"shop:2")
        self.assertEqual(
            api.send("GET /v1/status", authorization=shop).json,
            {"leader_member_id": 0, "serving": True, "cause": None},
        )
        for request in ["PUT /v1/consumers/db", "DELETE /v1/consumers/db"]:
            self.assertEqual(api.send(request, authorization=shop).error, FORBIDDEN)
            self.assertEqual(api.send(request, authorization=boss).status, 204)

    def test_more_callers_than_sessions(self) -> None:
        names = [f"user{number}" for number in range(5)]
        with open("users", "a") as users:
            users.writelines(f"{name} s client\n" for name in names)
        secured = "--users users --credentials boss"
        member = self.member(f"{secured} -Daeron.cluster.max.sessions=4")

        def call_as(name: str, port: int) -> None:
            api = Caller(port)
            for _ in range(5):
                reply = api.call(authorization=basic(f"{name}:s"))
                self.assertEqual(reply.body.partition(b":")[0], name.encode())

        with concurrent.futures.ThreadPoolExecutor(len(names)) as pool:
            list(pool.map(call_as, names, [member.port] * len(names)))
        # This gateway does not know that only two sessions are left.
        port = self.start("tern", f"gateway --listen 0 {secured}").port
        for name in names[:3]:
            call_as(name, port)

    def test_a_certificate_owns_its_consumer_in_mode_accept(self) -> None:
        for words in ["init c --mode accept", "issue c m member:0", "issue c web client"]:
            tern(f"certs {words}")
        tern("certs issue c db client")
        port = self.member("--certs c/m").port
        with self.assertRaises(subprocess.CalledProcessError):
            tern("events add db")
        tern("events add db --certs c/m")
        web, db = (Caller(port, tls(each)) for each in ["c/web", "c/db"])
        self.assertEqual([web.call().body, web.send("POST /v1/query").body], [b"web:1"] * 2)
        self.assertEqual(web.send("PUT /v1/consumers/db", b"0").error, FORBIDDEN)
        self.assertEqual(db.send("PUT /v1/consumers/db", b"0").status, 204)

    def test_certificates(self) -> None:
        for words in [
            "init c",
            "issue c m member:0 --host api",
            "issue c web client",
            "issue c ops operator",
            "init other",
            "issue other ops operator",
        ]:
            tern(f"certs {words}")
        member = self.member("--certs c/m --users users -Dtern.cluster.event.readers=web")
        web, ops, nobody = (Caller(member.port, tls(each)) for each in ["c/web", "c/ops", ""])
        self.assertEqual(web.call(bytes(100000), host="api").body, b"web:1")
        self.assertEqual(len(web.send("POST /v1/query", b"900000").body), 900000)
        self.assertEqual(nobody.call().status, 401)
        self.assertEqual(nobody.call(authorization=basic("shop:s1")).body, b"shop:2")
        self.assertIn(b"https://", Caller(member.port).call().body)
        stranger = Caller(member.port, tls("other/ops"))
        self.assertEqual(stranger.call().error, FORBIDDEN)
        self.assertEqual(
            stranger.send("POST /v1/query", authorization=basic("shop:s1")).body, b"shop:2"
        )
        self.assertEqual(web.send("PUT /v1/consumers/db").error, FORBIDDEN)
        self.assertEqual(ops.send("PUT /v1/consumers/db").status, 204)
        self.assertEqual(ops.send("GET /v1/status").status, 200)

        gateway = self.start("tern", "gateway --listen 0 --certs c/ops")
        distant = Caller(gateway.port, tls("c/web"))
        self.assertEqual(distant.call().body, b"web:3")
        self.assertEqual(Caller(gateway.port, tls()).call().error, FORBIDDEN)
        waived = Caller(self.start("tern", "gateway --listen 0 --certs c/ops --http-insecure").port)
        self.assertEqual(waived.call().body, b":4")
        self.assertEqual(waived.send("POST /v1/query").body, b":4")
        self.assertEqual(waived.send("DELETE /v1/consumers/db").error, FORBIDDEN)

        stream = distant.open("GET /v1/events", accept=STREAM)
        tern("certs issue c m")
        tern("certs revoke c web")
        until(lambda: web.send("POST /v1/query").status == 403)
        until(lambda: b"revoked" in stream.readline())
        renewed = ssl.PEM_cert_to_DER_cert(pathlib.Path("c/m/cert.pem").read_text())
        until(
            lambda: (
                tls().wrap_socket(member.raw(b""), server_hostname="api").getpeercert(True)
                == renewed
            )
        )
        os.replace("other/ca.pem", "c/m/ca.pem")
        until(lambda: ops.send("GET /v1/openapi.json").status == 403)

    def test_unsafe_settings_are_refused(self) -> None:
        tern("certs init c")
        tern("certs issue c web client")
        for words, advice in [
            ("node --data d --members localhost:9000 --http 0.0.0.0:0", "--http-insecure"),
            ("node --data d --members localhost:9000 --http 0 --users users", "--credentials"),
            ("gateway --listen 0 --credentials boss", "--users"),
            ("gateway --listen 0 --certs c/web", "operator's certificate"),
            ("gateway --listen 0 --http-origin *", "wildcard"),
            ("node --data d --members localhost:9000 --http http://localhost:8080", "HOST:PORT"),
            (
                "node --data d --members localhost:9000 -Dtern.cluster.consumer.owners=db",
                "CONSUMER=NAME",
            ),
            ("gateway --listen 0 -Dtern.http.cert.file=c/web/cert.pem", "tern.http.key.file"),
            (
                "gateway --listen 0.0.0.0:0 -Dtern.http.cert.file=c/web/cert.pem -Dtern.http.key.file=c/web/key.pem",
                "authenticate its callers",
            ),
            ("gateway --listen 70000", "HOST:PORT"),
            ("gateway --listen 0 -Daeron.cluster.ingress.channel=x", "aeron:"),
            ("certs issue c web --host api", "members and operators"),
            ("certs issue c m member:0 --host a,DNS:b", "neither"),
        ]:
            server = self.start("tern", words)
            server.await_log(advice)
            self.assertNotEqual(server.process.wait(), 0)
        self.assertFalse(os.path.exists("d"))


if __name__ == "__main__":
    enter_test_machine()
    os.umask(0o077)
    resource.setrlimit(resource.RLIMIT_NOFILE, (4096, 4096))
    unittest.main(argv=sys.argv[1:], warnings="ignore")
