"""What the blocking and the asyncio client share: their options, and their dispatcher."""

import os
import re
import ssl
from collections.abc import Callable, Iterable

from ._connections import basic_credentials
from ._dispatcher import Dispatcher
from ._member import Member, Transport
from ._stamp import Stamps

_forks: list[None] = []
if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=lambda: _forks.append(None))


def _this_process() -> tuple[int, int]:
    """Process ids are reused, and a fork in C code runs no hook, so neither is enough alone."""
    return os.getpid(), len(_forks)


def _addresses(members: str | Iterable[str]) -> list[str]:
    """As in a native client's list, an entry may be empty or begin with ID=."""
    entries = (members if isinstance(members, str) else ",".join(members)).split(",")
    return [re.sub(r"^\d+\s*=\s*", "", it) for it in map(str.strip, entries) if it]


class BaseClient:
    def __init__(
        self,
        members: str | Iterable[str],
        *,
        tls: ssl.SSLContext | None = None,
        auth: tuple[str, str] | None = None,
        timeout: float = 30,
        attempt_timeout: float = 5,
        key_lifetime: float = 600,
        transport: Transport | None = None,
    ) -> None:
        """`members` are the addresses of the HTTP API, as HOST:PORT or URLs.

        They are in a list, or separated by commas. `tls` holds the authority and any client
        certificate. `auth` is a name and a secret. `transport` replaces the client's connections,
        and its use of the proxy variables.

        Times are in seconds. `timeout` limits a request with all its retries, and `attempt_timeout`
        the wait for one member. `key_lifetime` is how long the service keeps an idempotency key;
        retries stop after half of it.
        """
        addresses = _addresses(members)
        if not addresses:
            raise ValueError("the list of members is empty")
        if not (timeout > 0 and attempt_timeout > 0 and 0 < key_lifetime < float("inf")):
            raise ValueError("the timeouts must be positive, and key_lifetime finite as well")
        headers = {"Authorization": basic_credentials(*auth)} if auth else {}
        self._timeout = timeout
        stamps = Stamps()
        self._new_dispatcher: Callable[[], Dispatcher] = lambda: Dispatcher(
            [Member(address, tls, transport) for address in addresses],
            headers,
            stamps,
            attempt_timeout=min(attempt_timeout, key_lifetime / 2),
            retry_limit=key_lifetime / 2,
        )
        self._dispatchers = {_this_process(): self._new_dispatcher()}

    def _dispatcher(self) -> Dispatcher:
        """A child process must not use its parent's keys, connections or locks."""
        process = _this_process()
        known = self._dispatchers.get(process)
        return known or self._dispatchers.setdefault(process, self._new_dispatcher())

    def _limit(self, timeout: float | None) -> float:
        return self._timeout if timeout is None else timeout
