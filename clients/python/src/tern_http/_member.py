"""The connections to one member, and one HTTP exchange with a deadline."""

import http.client
import io
import socket
import ssl
import threading
import time
import urllib.parse
from collections.abc import Mapping
from typing import Any, NamedTuple

MAX_RESPONSE = 256 << 20
_CHUNK = 1 << 20


class NotSent(Exception):
    """No byte of the request has left this process."""


class Response(NamedTuple):
    is_ok: bool
    status: int
    cursor: str | None
    body: bytes
    stamp: str | None


def _time_left(deadline: float) -> float:
    if (left := deadline - time.monotonic()) <= 0:
        raise TimeoutError("timed out")
    return left


class _DeadlineReader(io.RawIOBase):
    """A socket's timeout applies to each read, so it would not end a response that trickles."""

    def __init__(self, connection: socket.socket, deadline: float) -> None:
        self._connection = connection
        self._deadline = deadline

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        self._connection.settimeout(_time_left(self._deadline))
        return self._connection.recv_into(buffer)


def _is_reusable(connection: socket.socket) -> bool:
    try:
        connection.setblocking(False)
        connection.recv(1)
    except OSError as error:
        return isinstance(error, BlockingIOError | ssl.SSLWantReadError)
    return False


class Member:
    def __init__(self, address: str, tls: ssl.SSLContext | None) -> None:
        schemes = ["https"] if tls else ["http", "https"]
        url = urllib.parse.urlsplit(address if "://" in address else f"{schemes[0]}://{address}")
        is_plain = all("!" <= each <= "~" and each not in "@?#" for each in address)
        if url.scheme not in schemes or not url.hostname or not is_plain:
            raise ValueError(
                "each member must be HOST:PORT or a URL without credentials, "
                "which must begin with https:// if tls is set"
            )
        self.name = url.netloc
        self._prefix = url.path.rstrip("/")
        self._tls = tls or (ssl.create_default_context() if url.scheme == "https" else None)
        self._address = url.hostname, url.port or (443 if self._tls else 80)
        self._lock = threading.Lock()
        self._idle: list[socket.socket] = []
        self._is_closed = False

    def exchange(
        self, method: str, path: str, headers: Mapping[str, str], body: bytes, timeout: float
    ) -> Response:
        """The caller has validated the path and the headers."""
        deadline = time.monotonic() + timeout
        fields = {**headers, "Host": self.name, "Content-Length": str(len(body))}
        head = f"{method} {self._prefix}{path} HTTP/1.1\r\n"
        head += "".join(f"{name}: {value}\r\n" for name, value in fields.items()) + "\r\n"
        try:
            connection = self._connect(timeout)
        except OSError as error:
            raise NotSent(error) from error
        may_reuse = False
        try:
            connection.settimeout(_time_left(deadline))
            connection.sendall(head.encode() + body)
            response, may_reuse = _receive(connection, deadline)
            return response
        finally:
            with self._lock:
                if may_reuse and not self._is_closed:
                    self._idle.append(connection)
                else:
                    connection.close()

    def close(self) -> None:
        with self._lock:
            self._is_closed = True
            while self._idle:
                self._idle.pop().close()

    def _connect(self, timeout: float) -> socket.socket:
        with self._lock:
            while self._idle:
                if _is_reusable(connection := self._idle.pop()):
                    return connection
                connection.close()
        connection = socket.create_connection(self._address, timeout)
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if self._tls:
            return self._tls.wrap_socket(connection, server_hostname=self._address[0])
        return connection


def _receive(connection: socket.socket, deadline: float) -> tuple[Response, bool]:
    """Returns the response, and whether the connection stays open."""
    with http.client.HTTPResponse(connection) as response:
        response.fp.close()
        response.fp = io.BufferedReader(_DeadlineReader(connection, deadline))
        response.begin()
        body = bytearray()
        while len(body) <= MAX_RESPONSE and (chunk := response.read(_CHUNK)):
            body += chunk
        if response.length or len(body) > MAX_RESPONSE:
            raise ValueError("the response is truncated or too long")
        is_ok = response.status in (200, 204) and response.getheader("Tern-Status") == "ok"
        cursor, stamp = response.getheader("Tern-Cursor"), response.getheader("Tern-Stamp")
        return Response(is_ok, response.status, cursor, bytes(body), stamp), not response.will_close
