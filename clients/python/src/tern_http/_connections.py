"""The default transport: connections to one member, directly or through a proxy."""

import base64
import contextlib
import http.client
import io
import ipaddress
import re
import socket
import ssl
import threading
import time
import urllib.parse
import urllib.request
from collections.abc import Mapping
from typing import Any, NamedTuple, cast

MAX_RESPONSE = 256 << 20
_CHUNK = 1 << 20
_ADDRESS_TIMEOUT = 1.0  # for an address that is not a name's last
_MAX_FAILED_ADDRESSES = 64


class HttpRequest(NamedTuple):
    method: str
    url: str
    headers: Mapping[str, str]
    body: bytes
    timeout: float


class HttpResponse(NamedTuple):
    status: int
    headers: Mapping[str, str]
    body: bytes


class NotSent(Exception):
    """No byte of the request has left this process."""


def basic_credentials(name: str, secret: str) -> str:
    return "Basic " + base64.b64encode(f"{name}:{secret}".encode()).decode()


def _time_left(deadline: float) -> float:
    if (left := deadline - time.monotonic()) <= 0:
        raise TimeoutError("timed out")
    return left


class _DeadlineReader(io.RawIOBase):
    """A socket's timeout applies to each read, so it would not end a response that trickles."""

    def __init__(self, connection: socket.socket, deadline: float) -> None:
        self._connection = connection
        self._source = connection.makefile("rb", buffering=0)
        self._deadline = deadline

    def makefile(self, _mode: str) -> io.BufferedReader:
        return io.BufferedReader(self)

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int | None:
        self._connection.settimeout(_time_left(self._deadline))
        return self._source.readinto(buffer)

    def close(self) -> None:
        self._source.close()
        super().close()


def _set_deadline(connection: http.client.HTTPConnection, deadline: float) -> None:
    def respond(source: socket.socket, *more: Any, **options: Any) -> http.client.HTTPResponse:
        reader = cast(socket.socket, _DeadlineReader(source, deadline))
        return http.client.HTTPResponse(reader, *more, **options)

    connection.response_class = cast(Any, respond)


def _is_reusable(connection: http.client.HTTPConnection) -> bool:
    try:
        connection.sock.setblocking(False)
        connection.sock.recv(1)
    except OSError as error:
        return isinstance(error, BlockingIOError | ssl.SSLWantReadError)
    return False


def _proxy_for(url: urllib.parse.SplitResult) -> urllib.parse.SplitResult | None:
    """As in the other clients, this machine is always reached directly."""
    with contextlib.suppress(ValueError):
        if url.hostname == "localhost" or ipaddress.ip_address(url.hostname or "").is_loopback:
            return None
    address = urllib.request.getproxies().get(url.scheme)
    if not address or urllib.request.proxy_bypass(url.netloc):
        return None
    proxy = urllib.parse.urlsplit(address if "://" in address else f"http://{address}")
    if proxy.scheme != "http" or not proxy.hostname:
        raise ValueError(
            f"{url.scheme}_proxy must be http://HOST:PORT; or set no_proxy, or a transport"
        )
    return proxy


class Connections:
    def __init__(self, url: urllib.parse.SplitResult, tls: ssl.SSLContext | None) -> None:
        self._origin = f"{url.scheme}://{url.netloc}"
        self._tls = tls or (ssl.create_default_context() if url.scheme == "https" else None)
        self._member = url.hostname or "", url.port or (443 if self._tls else 80)
        proxy = _proxy_for(url)
        self._proxy = proxy and (proxy.hostname or "", proxy.port or 80)
        self._proxy_headers = {}
        if proxy and proxy.username:
            login = map(urllib.parse.unquote, [proxy.username, proxy.password or ""])
            self._proxy_headers["Proxy-Authorization"] = basic_credentials(*login)
        self._failed: list[str] = []  # addresses, with the latest failure last
        self._attempt = (
            threading.local()
        )  # Its `address` is where the thread's latest request went.
        self._lock = threading.RLock()  # A signal handler may call close().
        self._idle: list[http.client.HTTPConnection] = []
        self._busy: set[socket.socket] = set()
        self._is_closed = False

    def __call__(self, request: HttpRequest) -> HttpResponse:
        deadline = time.monotonic() + request.timeout
        self._attempt.address = None
        try:
            connection = self._reuse() or self._connect(deadline)
            self._attempt.address = connection.sock.getpeername()[0]
        except (OSError, http.client.HTTPException) as error:
            if refusal := re.match(r"Tunnel connection failed: (40[37])", str(error)):
                return HttpResponse(int(refusal[1]), {}, b"")
            raise NotSent(error) from error
        self._busy.add(busy := connection.sock)
        try:
            if self._is_closed:
                raise NotSent("the client is closed")
            response = self._exchange(connection, request, deadline)
        except BaseException:
            connection.close()
            raise
        finally:
            self._busy.discard(busy)
        with self._lock:
            if connection.sock and not self._is_closed:
                self._idle.append(connection)
            else:
                connection.close()
        return response

    def has_idle(self) -> bool:
        return bool(self._idle)

    def leave(self) -> None:
        """This thread's latest request has failed, so the next should reach another server."""
        if self._attempt.address:
            self._note_failure(self._attempt.address)
        self._close_idle()

    def _note_failure(self, address: str) -> None:
        with self._lock:
            others = [it for it in self._failed if it != address]
            self._failed = [*others, address][-_MAX_FAILED_ADDRESSES:]

    def close(self) -> None:
        self._is_closed = True
        for busy in list(self._busy):
            with contextlib.suppress(OSError):  # The method of a TLS socket is not thread-safe.
                socket.socket.shutdown(busy, socket.SHUT_RDWR)
        self._close_idle()

    def _close_idle(self) -> None:
        with self._lock:
            while self._idle:
                self._idle.pop().close()

    def _reuse(self) -> http.client.HTTPConnection | None:
        with self._lock:
            while self._idle:
                if _is_reusable(connection := self._idle.pop()):
                    return connection
                connection.close()
        return None

    def _connect(self, deadline: float) -> http.client.HTTPConnection:
        host, port = self._proxy or self._member
        if self._tls:
            connection: Any = http.client.HTTPSConnection(host, port, context=self._tls)
            if self._proxy:
                connection.set_tunnel(*self._member, self._proxy_headers)
        else:
            connection = http.client.HTTPConnection(host, port)
        # http.client would give the first address all the time, and offers no public way to choose.
        connection._create_connection = lambda *_: self._open_socket(host, port, deadline)
        _set_deadline(connection, deadline)
        try:
            connection.connect()
        except BaseException:
            connection.close()
            raise
        return cast(http.client.HTTPConnection, connection)

    def _open_socket(self, host: str, port: int, deadline: float) -> socket.socket:
        """A name may list the addresses of several members, some of which do not serve."""
        found = [str(it[4][0]) for it in socket.getaddrinfo(host, port, type=socket.SOCK_STREAM)]
        ranks = {address: rank for rank, address in enumerate(self._failed)}
        *others, last = sorted(found, key=lambda it: ranks.get(it, -1))
        for address in others:
            with contextlib.suppress(OSError):
                share = min(_time_left(deadline) / len(found), _ADDRESS_TIMEOUT)
                return self._open_address(address, port, share, deadline)
        return self._open_address(last, port, _time_left(deadline), deadline)

    def _open_address(
        self, address: str, port: int, timeout: float, deadline: float
    ) -> socket.socket:
        try:
            connection = socket.create_connection((address, port), timeout)
        except OSError:
            self._note_failure(address)
            raise
        connection.settimeout(max(deadline - time.monotonic(), timeout))
        self._attempt.address = address
        return connection

    def _exchange(
        self, connection: http.client.HTTPConnection, request: HttpRequest, deadline: float
    ) -> HttpResponse:
        target, headers = request.url.removeprefix(self._origin), request.headers
        if self._proxy and not self._tls:
            target, headers = request.url, {**headers, **self._proxy_headers}
        _set_deadline(connection, deadline)
        connection.sock.settimeout(_time_left(deadline))
        # A server that refuses a long body may respond and close before it has read that.
        with contextlib.suppress(BrokenPipeError):
            connection.request(request.method, target, request.body or None, headers)
        with connection.getresponse() as response:
            body = bytearray()
            while len(body) <= MAX_RESPONSE and (chunk := response.read(_CHUNK)):
                body += chunk
            if response.length or len(body) > MAX_RESPONSE:
                raise ValueError("the response is truncated or too long")
            return HttpResponse(response.status, dict(response.getheaders()), bytes(body))
