"""What balancers, browsers and certificate authorities expect of the API. http_test.py runs these."""

import base64
import email.utils
import hashlib
import http.client
import os
import pathlib
import shutil
import ssl
import subprocess
import tempfile
import time
import unittest

from events_test import BIN, run
from http_rig import OPENAPI, Caller, Server, until, with_members

STREAM = "text/event-stream"
OWN = "-Dtern.http.cert.file=own.pem -Dtern.http.key.file=own.key"


def basic(credentials: str) -> str:
    return "Basic " + base64.b64encode(credentials.encode()).decode()


def make_public_certificate() -> ssl.SSLContext:
    """Returns a context that trusts only this certificate, which has no usable common name."""
    words = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=*.example.com -keyout own.key -out own.pem -addext subjectAltName=IP:127.0.0.1 -addext extendedKeyUsage=serverAuth"
    subprocess.run(words.split(), check=True, capture_output=True)
    return ssl.create_default_context(cafile="own.pem")


def can_connect(port: int, context: ssl.SSLContext) -> bool:
    try:
        return Caller(port, context).send("GET /v1/live").status == 200
    except ssl.SSLError:
        return False


class ProxiesTest(unittest.TestCase):
    def setUp(self) -> None:
        os.chdir(self.enterContext(tempfile.TemporaryDirectory(dir="/dev/shm")))
        pathlib.Path("users").write_text("shop s1 client\nboss s22 operator\n")
        pathlib.Path("boss").write_text("boss:s22\n")

    def start(self, words: str) -> Server:
        program, *arguments = words.split()
        server = Server([str(BIN / program), *arguments], pathlib.Path(f"{len(os.listdir())}.log"))
        self.addCleanup(server.kill)
        return server

    def member(self, words: str = "", data: str = "d") -> Server:
        server = self.start(f"http_member --data {data} --http 0 {with_members(words)}")
        server.await_log(": ready")
        return server

    def raw(
        self, server: Server, line: str, headers: str = "Host: localhost\r\n"
    ) -> http.client.HTTPResponse:
        connection = self.enterContext(server.raw(f"{line}\r\n{headers}\r\n".encode()))
        response = http.client.HTTPResponse(connection, method=line.split()[0])
        response.begin()
        return response

    def test_standard_forms_of_requests(self) -> None:
        member = self.member("--http-origin HTTP://Page:80/")
        for line in [
            "GET http://localhost/v1/status",
            "\r\nGET /v1/%73tatus?",
            "HEAD /v1/consumers",
        ]:
            response = self.raw(member, line + " HTTP/1.1")
            self.assertEqual(response.status, 200, line)
        date = email.utils.parsedate_to_datetime(response.headers["Date"])
        self.assertEqual(email.utils.format_datetime(date, usegmt=True), response.headers["Date"])
        self.assertAlmostEqual(date.timestamp(), time.time(), delta=600)
        self.assertEqual(self.raw(member, "GET http://other/v1/status HTTP/1.1").status, 403)
        self.assertEqual(self.raw(member, "GET /v1/status HTTP/1.0", "").status, 200)
        api = Caller(member.port)
        events = api.send("GET /v1/events?after=%30", accept=f"{STREAM};q=0.5, application/json")
        self.assertEqual(events.json["events"], [])
        refused = api.call(content_length="2000000", origin="http://page")
        self.assertEqual(
            (refused.status, refused.headers["Access-Control-Allow-Origin"]), (413, "http://page")
        )

    def test_probes_need_no_credentials_and_reveal_nothing(self) -> None:
        for words in ["init c", "issue c m member:0", "issue c edge operator"]:
            run(f"tern certs {words}")
        member = self.member("--certs c/m")
        gateway = self.start("tern gateway --listen 0 --certs c/edge")
        api = Caller(gateway.port)
        self.assertEqual(until(lambda: api.send("GET /v1/ready", host="any").body == b"{}\n"), True)
        self.assertEqual(api.send("GET /v1/status").status, 400)
        member.kill()
        until(lambda: api.send("GET /v1/ready").status == 503)
        self.assertEqual(api.send("GET /v1/ready").json["message"], "not ready")
        self.assertEqual(api.send("GET /v1/live").status, 200)

    def test_a_stream_is_chunked_and_stops_at_a_lasting_error(self) -> None:
        port = self.member().port
        request = f"GET /v1/events?after=1-{0:016}"
        stream = Caller(port).open(request, accept=STREAM)
        self.assertEqual(stream.headers["Transfer-Encoding"], "chunked")
        last_id = stream.read().decode().split("id: ")[1].strip()
        self.assertEqual(
            Caller(port).send(request, accept=STREAM, last_event_id=last_id).status, 409
        )
        Caller(port).call(b"cured")
        stream = Caller(port).open(request, accept=STREAM, last_event_id="0!")
        until(lambda: b"cured" in stream.readline())

    def test_an_idle_connection_makes_way_before_an_upload(self) -> None:
        member = self.member("-Dtern.http.max.connections=2")
        upload = member.raw(
            b"POST /v1/call HTTP/1.1\r\nHost: localhost\r\nContent-Length: 2\r\n\r\na"
        )
        idle = Caller(member.port)
        self.assertEqual([idle.call().body, Caller(member.port).call().body], [b":1", b":2"])
        upload.sendall(b"b")
        self.assertRegex(upload.recv(999), b":3$")

    def test_replies_that_do_not_fit_a_batch(self) -> None:
        api = Caller(self.member().port)
        results = api.batch("query", [b"1000000"] * 1024).results
        self.assertEqual(sum(b'"batch_full":true' in body for _, body in results), 1024 - 16)
        key = {"idempotency_key": "lane", "tern_sequence": "1"}
        api.batch("call", [b"a", b"b", b"c"], **key)
        again = api.batch("call?positions=2,0", [b"c", b"a"], **key)
        self.assertEqual(again.results, [(200, b":3"), (200, b":1")])
        for wrong in ["0", "0,x", "0,1024"]:
            self.assertEqual(api.batch(f"call?positions={wrong}", [b"", b""], **key).status, 400)

    def test_events_come_in_the_type_that_accept_prefers(self) -> None:
        member = self.member()
        Caller(member.port).call(b"emit")
        plain, records = "application/json", "application/vnd.tern.events"
        listed = OPENAPI["paths"]["/v1/events"]["get"]["responses"]["200"]["content"]
        for accept, expected in [
            (", ".join(listed), plain),
            (", ".join(reversed(listed)), plain),
            (f"{plain}, {STREAM};q=0", plain),
            (f"{STREAM};q=0.5, */*", plain),
            (f"{STREAM};q=0, text/*", plain),
            (f'text/html;title="a, {STREAM}, b"', plain),
            ("text/html, *; q=.2", plain),
            (f"{plain};q=0, */*", records),
            (f"{records};tern-stamp=0", records),
            (f"{plain} ; Q=0.9, Text/Event-Stream;charset=utf-8", STREAM),
            (f"{STREAM}, */*", STREAM),
            ("text/*", STREAM),
        ]:
            with Caller(member.port).open("GET /v1/events", accept=accept) as response:
                self.assertEqual(response.headers["Content-Type"], expected, accept)
        for accept in [f"{plain};q=0", "*/*;q=0"]:
            self.assertEqual(Caller(member.port).send("GET /v1/events", accept=accept).status, 406)

    def test_a_gateway_that_is_cut_off_closes_the_connection(self) -> None:
        gateway = self.start("tern gateway --listen 0 -Dtern.http.timeout=2s")
        reply = Caller(gateway.port).call()
        self.assertEqual((reply.status, reply.headers["Connection"]), (503, "close"))

    def test_the_users_file_is_reloaded_and_ends_tickets(self) -> None:
        member = self.member("--users users --credentials boss -Dtern.cluster.event.readers=shop")
        api = Caller(member.port)
        ticket = api.send("POST /v1/ticket", authorization=basic("shop:s1")).json["ticket"]
        self.assertEqual(api.send(f"GET /v1/events?ticket={ticket}").status, 200)
        self.assertEqual(api.send(f"GET /v1/consumers?ticket={ticket}").status, 401)
        expiry, _, signature = ticket.split(".")
        for forged in [f"9{ticket}", f"{expiry}.{b'boss'.hex()}.{signature}", ticket[:-1], ""]:
            self.assertEqual(api.send(f"GET /v1/events?ticket={forged}").status, 403)
        stream = Caller(member.port).open(f"GET /v1/events?ticket={ticket}", accept=STREAM)

        self.assertEqual(api.call(authorization=basic("shop:s1")).body, b"shop:1")
        hashed = hashlib.sha256(b"shop:new").hexdigest()
        pathlib.Path("users").write_text(f"shop sha256:{hashed} client\nboss s22 operator\n")
        until(lambda: api.call(authorization=basic("shop:new")).body == b"shop:2")
        self.assertEqual(api.call(authorization=basic("shop:s1")).status, 401)
        self.assertIn(b"the ticket is invalid", stream.read())
        pathlib.Path("shop").write_text("shop:new")
        native = [BIN / "tern", "events", "consumers", "--credentials", "shop"]
        until(
            lambda: (
                subprocess.run(list(map(str, native)), check=False, capture_output=True).returncode
                == 0
            )
        )

    def test_http_has_its_own_certificate_and_authorities(self) -> None:
        for words in [
            "init c",
            "issue c m member:0",
            "issue c ops operator",
            "init partners",
            "issue partners bank operator",
            "issue partners ops operator",
        ]:
            run(f"tern certs {words}")
        shutil.copy("partners/ca.pem", "callers.pem")
        first = make_public_certificate()
        member = self.member(f"--certs c/m {OWN} -Dtern.http.client.ca.file=callers.pem")

        def as_holder(directory: str) -> Caller:
            context = ssl.create_default_context(cafile="own.pem")
            context.load_cert_chain(f"{directory}/cert.pem", f"{directory}/key.pem")
            return Caller(member.port, context)

        bank = as_holder("partners/bank")
        self.assertEqual(bank.call().body, b"bank:1")
        self.assertEqual(bank.send("PUT /v1/consumers/db").status, 403)
        self.assertEqual(as_holder("partners/ops").call().status, 403)
        self.assertEqual(as_holder("c/ops").send("PUT /v1/consumers/db").status, 204)
        self.assertEqual(Caller(member.port, first).call().status, 403)

        pathlib.Path("own.key").write_text("broken")
        member.await_log("keeps its previous certificate")
        self.assertTrue(can_connect(member.port, first))
        renewed = make_public_certificate()
        until(lambda: can_connect(member.port, renewed))
        shutil.copy("c/ca.pem", "callers.pem")
        until(lambda: bank.call().status == 403)

    def test_plain_callers_and_users_in_mode_accept(self) -> None:
        for words in ["init c --mode accept", "issue c m member:0"]:
            run(f"tern certs {words}")
        api = Caller(self.member("--certs c/m --users users").port)
        shop = basic("shop:s1")
        self.assertEqual(api.call(authorization=shop).body, b"shop:1")
        self.assertEqual(api.send("GET /v1/status", authorization=shop).status, 200)
        run("tern certs mode c require")
        until(lambda: api.call(authorization=shop).status == 400)

    def test_a_gateway_outlives_all_its_first_members(self) -> None:
        first = self.member("--members localhost:9000")
        api = Caller(self.start("tern gateway --listen 0 --endpoints localhost:9000").port)
        self.assertEqual([api.call().body, api.send("POST /v1/query").body], [b":1"] * 2)
        self.start("http_member --data e --id 1 --members localhost:9000,localhost:9100 --join")
        run("tern cluster-tool d replace-member 0 1=localhost:9100")
        first.kill()
        until(lambda: api.send("GET /v1/status").json["leader_member_id"] == 1)
        until(lambda: api.send("POST /v1/query").body == b":1")
        self.assertEqual(api.send("GET /v1/events").status, 200)
