"""One member's address, and one HTTP exchange with it."""

import ssl
import urllib.parse
from collections.abc import Callable, Mapping

from ._connections import Connections, HttpRequest, HttpResponse

Transport = Callable[[HttpRequest], HttpResponse]
"""Makes one HTTP exchange, and raises an exception if it gets no response.

Several threads call it at once. It must keep to the timeout, and follow no redirect.
"""


class Member:
    def __init__(
        self, address: str, tls: ssl.SSLContext | None, transport: Transport | None
    ) -> None:
        schemes = ["https"] if tls else ["http", "https"]
        url = urllib.parse.urlsplit(address if "://" in address else f"{schemes[0]}://{address}")
        is_plain = all("!" <= each <= "~" and each not in "@?#" for each in address)
        if url.scheme not in schemes or not url.hostname or not is_plain:
            raise ValueError(
                "each member must be HOST:PORT or a URL without credentials, "
                "which must begin with https:// if tls is set"
            )
        self.name = url.netloc
        self.may_resend = transport is not None  # The caller's library may retry by itself.
        self._url = url.geturl().rstrip("/")
        self._transport = transport or Connections(url, tls)

    def exchange(
        self, method: str, path: str, headers: Mapping[str, str], body: bytes, timeout: float
    ) -> HttpResponse:
        """The names of the response's headers are in lower case."""
        status, fields, content = self._transport(
            HttpRequest(method, self._url + path, headers, body, timeout)
        )
        return HttpResponse(status, {name.lower(): it for name, it in fields.items()}, content)

    def is_connected(self) -> bool:
        """Whether an exchange needs no name lookup, and close() can end it."""
        return isinstance(self._transport, Connections) and self._transport.has_idle()

    def leave(self) -> None:
        """Called by the thread whose exchange has failed."""
        if isinstance(self._transport, Connections):
            self._transport.leave()

    def close(self) -> None:
        if isinstance(self._transport, Connections):
            self._transport.close()
