"""Named handlers through HTTP and the command line, with real processes. http_test.py runs these."""

import base64
import json
import os
import pathlib
import re
import subprocess
import tempfile
import unittest
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from events_test import BIN
from http_rig import PATIENCE, Caller, Reply, Server, until

MEMBERS = "localhost:9000,localhost:9100,localhost:9200"
TRACE = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"


def post(port: int, path: str, body: Any = b"", **headers: str) -> Reply:
    data = body if isinstance(body, bytes) else json.dumps(body).encode()
    response = Caller(port).open(f"POST /v1/{path}", data, **headers)
    return Reply(response.status, response.headers, response.read())


def timing(reply: Reply) -> dict[str, float]:
    parts = re.findall(r"(\w+);dur=([\d.]+)", reply.headers["Server-Timing"])
    return {name: float(ms) for name, ms in parts}


def tern(*words: str) -> tuple[int, str]:
    command = [str(BIN / "tern"), *words, "--endpoints", "localhost:9000"]
    done = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE, check=False)
    return done.returncode, done.stdout or done.stderr


class HandlersTest(unittest.TestCase):
    def setUp(self) -> None:
        os.chdir(self.enterContext(tempfile.TemporaryDirectory(dir="/dev/shm")))

    def start(self, words: str = "", program: str = "typed_member", index: int = 0) -> Server:
        words = words if "--members" in words else f"--members localhost:9000 {words}"
        flags = f"--data d{index} --id {index} --http 0 -Dtern.metrics.listen=0 {words}"
        log = pathlib.Path(f"{len(os.listdir())}.log")
        server = Server([str(BIN / program), *flags.split()], log)
        self.addCleanup(server.kill)
        return server

    def member(self, words: str = "", program: str = "typed_member") -> Server:
        server = self.start(words, program)
        server.await_log(": ready")
        return server

    def test_routes_refusals_and_metrics(self) -> None:
        member = self.member()
        for _ in range(2):
            reply = post(member.port, "commands/echo", {"text": "a"}, idempotency_key="k")
            self.assertEqual(reply.json, {"text": ":a"})
            self.assertEqual(reply.headers["Content-Type"], "application/json")
            self.assertGreater(int(reply.headers["Tern-Position"]), 0)
        for path, body, error in [
            ("commands/echo", {"text": "closed"}, "409 closed not_applied"),
            ("commands/echo", {"text": "throw"}, "424 failed failed"),
            ("commands/echo", {"text": 1}, "400 invalid_arguments not_applied"),
            ("commands/echo", b"[" * 900_000, "400 invalid_arguments not_applied"),
            ("commands/report", {"id": -1, "is_paid": True}, "422 refused not_applied"),
            ("commands/who", b"", "404 unknown_handler not_applied"),
            ("queries/echo", b"", "404 unknown_handler not_applied"),
            ("commands/a%20b", b"", "404 invalid not_applied"),
        ]:
            self.assertEqual(post(member.port, path, body).error, error)
        reply = post(member.port, "queries/reports")
        self.assertEqual((reply.json, *timing(reply)), ([], "queue", "run", "commit", "total"))
        counts = r'aeron_cluster_handler_requests_total\S*handler="{}",outcome="{}"'
        until(lambda: member.metric(counts.format("reports", "ok")) == 1)
        names = [counts.format("echo", outcome) for outcome in ["ok", "refused", "failed"]]
        until(lambda: list(map(member.metric, names)) == [1, 3, 1])
        until(lambda: member.metric(r'aeron_cluster_handler_run_seconds_count\S*"echo"') == 5)

        described = json.load(Caller(member.port).open("GET /v1/openapi.json"))
        route, schemas = described["paths"]["/v1/commands/echo"], described["components"]["schemas"]
        self.assertEqual(list(route["post"]["responses"]), ["200", "409", "default"])
        self.assertEqual(schemas["EchoArguments"]["properties"], {"text": {"type": "string"}})
        self.assertEqual(schemas["ClosedDetail"]["required"], ["since"])

    def test_a_service_without_handlers_sees_no_named_request(self) -> None:
        port = self.member(program="http_member").port
        self.assertEqual(post(port, "commands/a").error, "404 unknown_handler not_applied")
        self.assertEqual(post(port, "queries/a").error, "404 unknown_handler not_applied")
        self.assertIn("no named handlers", tern("call", "a")[1])
        self.assertEqual(post(port, "query").body, b":0")

    def test_only_a_front_end_names_callers_and_they_share_a_session(self) -> None:
        pathlib.Path("users").write_text("web s1 client\neve s2 client\nboss s3 operator\n")
        pathlib.Path("boss").write_text("boss:s3\n")
        member = self.member("--users users --credentials boss -Dtern.http.front.ends=web")

        def echo(user: str, path: str = "commands/echo", **headers: str) -> Reply:
            authorization = "Basic " + base64.b64encode(user.encode()).decode()
            return post(member.port, path, {"text": ""}, authorization=authorization, **headers)

        self.assertEqual(echo("eve:s2").json, {"text": "eve:"})
        self.assertEqual(echo("eve:s2", tern_caller="ada").error, "403 forbidden not_applied")
        self.assertEqual(echo("web:s1", tern_caller="%E4").error, "400 invalid not_applied")
        for number in range(200):
            reply = echo("web:s1", tern_caller=f"%C3%A4{number}", idempotency_key="same")
            self.assertEqual(reply.json, {"text": f"ä{number}:"})
        self.assertEqual(member.metric("aeron_cluster_sessions"), 1)
        for path in ["call", "commands/echo?consumer=payments&cursor=0"]:
            self.assertEqual(echo("web:s1", path, tern_caller="boss").status, 400)

    def test_a_slow_request_is_explained_without_its_data(self) -> None:
        member = self.member()
        post(member.port, "commands/echo", {"text": ""})
        with ThreadPoolExecutor() as threads:
            headers = {"traceparent": TRACE, "tern_caller": "ada%0Aforged"}
            replies = threads.map(
                lambda _: post(member.port, "commands/stall", {"text": "secret"}, **headers), "ab"
            )
            first, second = sorted(replies, key=lambda it: int(it.headers["Tern-Position"]))
        self.assertGreaterEqual(timing(first)["run"], 600)
        self.assertGreater(timing(second)["queue"], timing(first)["queue"])
        position = first.headers["Tern-Position"]
        member.await_log(
            rf"stall of caller 'ada.*position {position}\. Its slowest SQL.*WITH n\(i\)"
        )
        member.await_log(rf"for stall of caller 'ada.*position {position}, traceparent {TRACE}")
        self.assertNotRegex(member.log.read_text(), "secret|a literal|\nforged")

    def test_delayed_commands_outlast_their_leader(self) -> None:
        members = [self.start(f"--members {MEMBERS}", index=i) for i in range(3)]
        for member in members:
            member.await_log(": ready")
        transfer = [str(BIN / "tern"), "cluster-tool", "d0", "transfer-leadership", "0"]
        subprocess.run(transfer, check=True, capture_output=True)
        for number, ms in [(-1, 0), (-2, 0), (1, 0), (-2, 1500), (2, 1500)]:
            later = {"ms": ms, "report": {"id": number, "is_paid": True}}
            self.assertEqual(post(members[1].port, "commands/later", later).status, 200)
        members[0].kill()
        expected = [{"id": it, "is_paid": True} for it in (1, 2)]
        until(lambda: post(members[2].port, "queries/reports").json == expected)
        left = ["sql", "--store", "SELECT count(*) AS n FROM tern_delayed_commands"]
        command = [str(BIN / "tern"), *left, "--endpoints", MEMBERS]
        until(lambda: subprocess.check_output(command) == b"n\n0\n")

    def test_an_import_brings_its_delayed_commands(self) -> None:
        def later(member: Server, ms: int, number: int) -> None:
            body = {"ms": ms, "report": {"id": number, "is_paid": True}}
            self.assertEqual(post(member.port, "commands/later", body).status, 200)

        old = self.member()
        later(old, 3_600_000, 1)
        later(old, 2000, 2)
        old.stop()
        export = [str(BIN / "tern"), "store", "export", "d0", "old.db"]
        subprocess.run(export, check=True, capture_output=True)
        os.rename("d0", "old")
        new = self.member()
        later(new, 1500, 3)  # Its timer has the id of the first imported command.
        self.assertEqual(tern("store", "import", "old.db", "--replace")[0], 0)
        later(new, 2000, 4)
        until(lambda: {"id": 4, "is_paid": True} in post(new.port, "queries/reports").json)
        self.assertEqual([it["id"] for it in post(new.port, "queries/reports").json], [2, 4])

    def test_the_command_line(self) -> None:
        self.member()
        self.assertIn("tern call echo text=...  # Repeats.\n", tern("call")[1])
        self.assertEqual(
            tern("call", "echo", "text=007", "--caller", "a"), (0, '{"text":"a:007"}\n')
        )
        for _ in range(2):
            self.assertEqual(tern("call", "report", "id=7", "is_paid=true", "--key", "k")[0], 0)
        self.assertEqual(tern("query", "reports", "{}"), (0, '[{"id":7,"is_paid":true}]\n'))
        code, text = tern("call", "report", "id=x", "is_paid=true")
        self.assertEqual((code, "id must be an integer" in text), (1, True), text)
        code, text = tern("call", "echo", '{"text": "closed"}', "--json")
        self.assertEqual((code, json.loads(text)["detail"]), (1, {"since": "noon"}))
        self.assertEqual(tern("call", "echo", "text")[0], 2)
