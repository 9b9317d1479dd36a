"""An HTTP proxy in front of one member, which records requests and injects faults.

A fault is a function that handles an Exchange. If it sends nothing, the connection is closed.
"""

import contextlib
import http.client
import http.server
import json
import select
import socket
import struct
import threading
import time

from members import PATIENCE_SECONDS


def error_body(code, status):
    return json.dumps({"error": code, "status": status, "message": "injected"}).encode()


def batch_result(status, body):
    return struct.pack("<IH", len(body), status) + body


def split(body, header_size):
    """Returns the records of a batch, with their headers."""
    records, end = [], 0
    while (begin := end) < len(body):
        end += header_size + struct.unpack_from("<I", body, begin)[0]
        records.append(body[begin:end])
    return records


class Exchange:
    def __init__(self, handler):
        self.handler = handler
        self.headers = handler.headers
        self.body = handler.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.identity = self.headers["Idempotency-Key"], self.headers["Tern-Sequence"]
        is_batch = self.headers["Content-Type"] == "application/vnd.tern.batch"
        self.items = [it[4:] for it in split(self.body, 4)] if is_batch else [self.body]

    def forward(self):
        member = http.client.HTTPConnection(self.handler.server.member, timeout=PATIENCE_SECONDS)
        with contextlib.closing(member):
            headers = {name: it for name, it in self.headers.items() if name.lower() != "host"}
            member.request(self.handler.command, self.handler.path, self.body, headers)
            response = member.getresponse()
            fields = {name.title(): it for name, it in response.headers.items()}
            return response.status, fields, response.read()

    def send(self, status, headers, body):
        self.handler.close_connection = False
        self.handler.send_response_only(status)
        for name, value in {**headers, "Content-Length": len(body)}.items():
            self.handler.send_header(name, value)
        self.handler.end_headers()
        self.handler.wfile.write(body)


def tunnel(exchange):
    host, port = exchange.handler.server.member.split(":")
    caller = exchange.handler.connection
    with socket.create_connection((host, int(port))) as member:
        caller.sendall(b"HTTP/1.1 200 OK\r\n\r\n")
        while True:
            source = select.select([caller, member], [], [])[0][0]
            if not (data := source.recv(1 << 16)):
                return
            (member if source is caller else caller).sendall(data)


def relay(exchange):
    if exchange.handler.command == "CONNECT":
        tunnel(exchange)
        return
    exchange.send(*exchange.forward())


def lose_response(exchange):
    exchange.forward()


def stay_silent(exchange):
    exchange.handler.rfile.read()


def trickle(exchange):
    exchange.handler.wfile.write(b"HTTP/1.1 200 OK\r\nSlow: ")
    for _ in range(20 * PATIENCE_SECONDS):
        exchange.handler.wfile.write(b"x")
        time.sleep(0.1)


def refuse(http_status, code, status="not_applied"):
    return lambda exchange: exchange.send(http_status, {}, error_body(code, status))


def replace_response(raw):
    def fault(exchange):
        exchange.forward()
        exchange.handler.wfile.write(raw)

    return fault


def change_body(change):
    def fault(exchange):
        status, headers, body = exchange.forward()
        exchange.send(status, headers, change(body))

    return fault


class Server(http.server.ThreadingHTTPServer):
    """Serves on a free port until it is closed."""

    request_queue_size = socket.SOMAXCONN

    def __init__(self, handler, place=("127.0.0.1", 0)):
        super().__init__(place, handler)
        self.address = f"{place[0]}:{self.server_port}"
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def server_close(self):
        self.socket.shutdown(socket.SHUT_RDWR)  # This wakes serve_forever().
        self.shutdown()
        super().server_close()


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def handle(self):
        with contextlib.suppress(ConnectionError):
            super().handle()

    def do_GET(self):
        self.close_connection = True
        exchange = Exchange(self)
        self.server.choose_fault(exchange)(exchange)

    do_POST = do_PUT = do_DELETE = do_OPTIONS = do_CONNECT = do_GET


class Proxy(Server):
    """Uses each fault for one of the requests that `when` selects, and `then` for all others."""

    def __init__(self, member, *faults, when=lambda _: True, then=relay, **place):
        self.member = member
        self.faults = list(faults)
        self.seen = []
        self.gate = threading.Event()
        self.gate.set()
        self._when, self._then = when, then
        self._lock = threading.Lock()
        super().__init__(Handler, **place)

    def choose_fault(self, exchange):
        self.seen.append(exchange)
        self.gate.wait(PATIENCE_SECONDS)
        with self._lock:
            return self.faults.pop(0) if self.faults and self._when(exchange) else self._then
