"""Processes and callers for http_test.py. Responses are checked against the OpenAPI description."""

import http.client
import json
import pathlib
import re
import socket
import ssl
import struct
import subprocess
import sys
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "support"))
from processes import PATIENCE_SECONDS, Program, enter_own_machine, wait_for

PATIENCE = PATIENCE_SECONDS
BATCH = "application/vnd.tern.batch"
ROOT = pathlib.Path(__file__).resolve().parents[2]
OPENAPI = json.loads((ROOT / "tern/node/gateway/openapi.json").read_text())
TYPES = {dict: "object", list: "array", str: "string", int: "integer", bool: "boolean"}


def until(condition: Callable[[], Any]) -> Any:
    return wait_for("the condition", condition)


def with_members(flags: str) -> str:
    """Without another list, the member is alone on the usual port."""
    return flags if "--members" in flags else f"--members localhost:9000 {flags}"


def enter_test_machine() -> None:
    enter_own_machine()
    subprocess.run(["mount", "-t", "tmpfs", "tmpfs", "/dev/shm"], check=True)


def resolve(node: Any) -> Any:
    if "$ref" not in node:
        return node
    kind, name = node["$ref"].split("/")[2:]
    return OPENAPI["components"][kind][name]


def check_schema(value: Any, schema: Any) -> None:
    """It is stricter than JSON Schema, because a field that is not described fails too."""
    schema = resolve(schema)
    if "enum" in schema:
        assert value in schema["enum"], value
        return
    assert TYPES.get(type(value), "null") in schema["type"], (value, schema)
    assert "pattern" not in schema or re.search(schema["pattern"], value), value
    for item in value if "items" in schema else []:
        check_schema(item, schema["items"])
    if "properties" in schema:
        assert set(schema["required"]) <= set(value), value
        for name, field in value.items():
            check_schema(field, schema["properties"][name])


@dataclass
class Reply:
    status: int
    headers: http.client.HTTPMessage
    body: bytes

    @property
    def json(self) -> Any:
        return json.loads(self.body)

    @property
    def error(self) -> str:
        assert self.status >= 400, self.body
        return f"{self.status} {self.json['error']} {self.json['status']}"

    @property
    def results(self) -> list[tuple[int, bytes]]:
        results, at = [], 0
        while at < len(self.body):
            length, status = struct.unpack_from("<IH", self.body, at)
            at += 6 + length
            results.append((status, self.body[at - length : at]))
        return results

    def check(self, method: str, path: str) -> None:
        assert self.headers["Tern-Status"] == (self.json["status"] if self.status >= 400 else "ok")
        described = OPENAPI["components"]["responses"]["Error"]
        if self.status < 400:
            route = re.sub("consumers/.*", "consumers/{name}", path.split("?")[0])
            described = OPENAPI["paths"][route][method.lower()]["responses"][str(self.status)]
        if self.status != 204:
            content = described["content"][self.headers["Content-Type"]]
            if self.headers["Content-Type"] == "application/json":
                check_schema(self.json, content["schema"])


class Caller:
    def __init__(self, port: int, tls: ssl.SSLContext | None = None) -> None:
        self.connection = http.client.HTTPConnection("127.0.0.1", port, PATIENCE)
        if tls:
            self.connection = http.client.HTTPSConnection(
                "127.0.0.1", port, timeout=PATIENCE, context=tls
            )

    def open(self, request: str, body: bytes = b"", **headers: str) -> http.client.HTTPResponse:
        method, path = request.split()
        named = {name.replace("_", "-"): value for name, value in headers.items()}
        self.connection.request(method, path, body, named)
        return self.connection.getresponse()

    def send(self, request: str, body: bytes = b"", **headers: str) -> Reply:
        response = self.open(request, body, **headers)
        reply = Reply(response.status, response.headers, response.read())
        reply.check(*request.split())
        return reply

    def call(self, body: bytes = b"", **headers: str) -> Reply:
        return self.send("POST /v1/call", body, **headers)

    def batch(self, route: str, items: list[bytes], **headers: str) -> Reply:
        body = b"".join(struct.pack("<I", len(item)) + item for item in items)
        return self.send(f"POST /v1/{route}", body, content_type=BATCH, **headers)


class Server(Program):
    def __init__(self, command: list[str], log: pathlib.Path) -> None:
        super().__init__(log, command)

    @property
    def port(self) -> int:
        return int(self.await_log(r"HTTP API at \S+:(\d+)")[1])

    def metric(self, name: str) -> int:
        port = int(self.await_log(r"metrics at \S+:(\d+)")[1])
        text = Caller(port).open("GET /metrics").read().decode()
        found = re.search(rf"(?m)^{name}\S* (\d+)$", text)
        return int(found[1]) if found else -1

    def raw(self, request: bytes) -> socket.socket:
        connection = socket.create_connection(("127.0.0.1", self.port), PATIENCE)
        connection.sendall(request)
        return connection

    def stop(self) -> None:
        if self.process.returncode is not None:
            return
        self.process.terminate()
        try:
            assert self.process.wait(PATIENCE) == 0, self.log.read_text()
        finally:
            self.kill()
