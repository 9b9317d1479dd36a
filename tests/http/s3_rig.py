"""A real S3 server on loopback, and a proxy that makes it unreliable."""

import hmac
import http.client
import http.server
import json
import pathlib
import random
import subprocess
import threading
import time
import urllib.request

from http_rig import ROOT, Server, until

SERVERS = ROOT / "build/s3/bin"
CREDENTIALS = {"AWS_ACCESS_KEY_ID": "tester", "AWS_SECRET_ACCESS_KEY": "a-secret-of-the-tests"}
S3_PORT = 8333
FILER = "http://127.0.0.1:8888/buckets/backups"


def request(method: str, url: str, body: bytes | None = None) -> bytes:
    headers = {"Accept": "application/json", "Content-Type": "application/octet-stream"}
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with opener.open(urllib.request.Request(url, body, headers, method=method)) as response:
        return bytes(response.read())


def is_listening(port: int) -> bool:
    connection = http.client.HTTPConnection("127.0.0.1", port)
    try:
        connection.connect()
    except OSError:
        return False
    connection.close()
    return True


def start_seaweedfs(directory: pathlib.Path) -> Server:
    """It puts sockets into /tmp, so it gets a /tmp of its own."""
    key, secret = CREDENTIALS.values()
    identity = {"name": key, "credentials": [{"accessKey": key, "secretKey": secret}]}
    (directory / "s3.json").write_text(
        json.dumps({"identities": [identity | {"actions": ["Admin"]}]})
    )
    flags = (
        f"-dir={directory} -ip=127.0.0.1 -master.telemetry=false -master.volumeSizeLimitMB=1024 "
        f"-volume.max=64 -volume.port=8340 -master.raftHashicorp -s3 -s3.config={directory}/s3.json -s3.port.iceberg=0"
    )
    script = f'cd "$0" && mount -t tmpfs tmpfs /tmp && exec ./weed server {flags}'
    server = Server(["unshare", "--mount", "sh", "-c", script, str(SERVERS)], directory / "log")
    server.await_that("listen", lambda: is_listening(S3_PORT))

    def takes_objects() -> bool:
        try:
            return bool(request("PUT", f"{FILER}/first", b"x"))
        except OSError:
            return False

    until(takes_objects)
    return server


def objects(folder: str) -> list[str]:
    """The names below a folder of the bucket. SeaweedFS's file interface needs no credentials."""
    names: list[str] = []
    for entry in json.loads(request("GET", f"{FILER}/{folder}/?limit=100000"))["Entries"] or []:
        name = entry["FullPath"].removeprefix("/buckets/backups/")
        names += objects(name) if entry["Mode"] >> 31 else [name]
    return names


def decrypted(prefix: str, key_file: str) -> bytes:
    """All that a prefix holds, read as BKT-1 describes it. GCM encrypts in counter mode, from 2."""
    key = bytes.fromhex(pathlib.Path(key_file).read_text())
    plain = []
    for name in objects(prefix):
        if "/manifests/" in name or "/index/" in name:
            continue
        sealed = request("GET", f"{FILER}/{name}")
        own_key = hmac.digest(key, sealed[:32] + name.removeprefix(f"{prefix}/").encode(), "sha256")
        command = ["openssl", "enc", "-aes-256-ctr", "-K", own_key.hex(), "-iv", f"{2:032x}"]
        plain.append(subprocess.check_output(command, input=sealed[32:-16]))
    return b"".join(plain)


class Proxy(http.server.ThreadingHTTPServer):
    """Each request meets one of `faults`, chosen at random. An empty one is no fault."""

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Forwarder)
        self.faults = [""]
        self.has_versions = False  # as after versioning has been suspended
        self.random = random.Random(1)
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def handle_error(self, request: object, client_address: object) -> None:
        """The tests kill the proxy's clients."""


class Forwarder(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    server: Proxy

    def forward(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"] or 0))
        fault = self.server.random.choice(self.server.faults)
        if fault[:3].isdigit():
            error = f"<Error><Code>{fault[4:]}</Code><Message>{self.headers['Authorization']}</Message></Error>"
            return self.respond(int(fault[:3]), error.encode())
        if fault == "slow":
            time.sleep(0.1)
        upstream = http.client.HTTPConnection("127.0.0.1", S3_PORT)
        upstream.request(self.command, self.path, body, dict(self.headers))
        response = upstream.getresponse()
        content = response.read()
        upstream.close()
        self.close_connection = fault == "lost"
        return None if fault == "lost" else self.respond(response.status, content)

    def respond(self, status: int, content: bytes) -> None:
        marker = "x-amz-delete-marker: true\r\n" * (self.server.has_versions and status == 204)
        head = f"HTTP/1.1 {status} X\r\n{marker}Content-Length: {len(content)}\r\n\r\n"
        self.wfile.write(head.encode() + content)

    def do_GET(self) -> None:
        self.forward()

    def do_PUT(self) -> None:
        self.forward()

    def do_DELETE(self) -> None:
        self.forward()
