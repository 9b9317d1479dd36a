"""The latest stamp of the cluster that has responded first (HTP-7)."""

import re
from collections.abc import Callable

_STAMP = re.compile(r"([0-9a-f]{16})-([0-9]{1,15})")
_MARGIN_MS = 250  # The cluster counts its time in steps.


class Stamps:
    """It needs no lock, so a forked child can go on using it."""

    def __init__(self) -> None:
        self._latest: tuple[str, int] | None = None

    def learn(self, header: str | None) -> None:
        found, latest = _STAMP.fullmatch(header or ""), self._latest
        if found and (latest is None or latest[0] == found[1]):
            self._latest = found[1], int(found[2])

    def before(self, age: Callable[[], float]) -> str:
        """Returns a stamp from before a request's first attempt, which was age() seconds ago."""
        if (latest := self._latest) is None:
            return "0"
        return f"{latest[0]}-{max(0, latest[1] - int(age() * 1000) - _MARGIN_MS)}"
