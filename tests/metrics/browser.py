"""Drives the Chromium that is on PATH, for the tests of web pages."""

import json
import os
import pathlib
import re
import urllib.error
import urllib.request
from base64 import b64decode
from typing import Any

from nodes import await_that

CHROMIUM = [
    "--headless",
    "--disable-gpu",
    "--disable-quic",
    "--no-first-run",
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-sync",
    *(["--no-sandbox"] if os.geteuid() == 0 else []),  # it does not start as root with one
]


class Browser:
    """Chromium, by the protocol of WebDriver."""

    def __init__(self, driver: str, profile: pathlib.Path) -> None:
        self.url = driver
        options = {"args": [*CHROMIUM, f"--user-data-dir={profile}"]}
        wanted = {"browserName": "chrome", "goog:chromeOptions": options}
        session = self._ask("/session", {"capabilities": {"alwaysMatch": wanted}})
        self.url += f"/session/{session['sessionId']}"

    def close(self) -> None:
        """Chromium would outlive its driver, and write its profile again."""
        urllib.request.urlopen(urllib.request.Request(self.url, method="DELETE")).close()

    def _ask(self, path: str, body: dict[str, Any] | None = None) -> Any:
        data = None if body is None else json.dumps(body).encode()
        request = urllib.request.Request(self.url + path, data)
        try:
            with urllib.request.urlopen(request) as reply:
                return json.load(reply)["value"]
        except urllib.error.HTTPError as error:
            raise AssertionError(f"{path}: {error.read().decode()}") from error

    def open(self, url: str) -> None:
        self._ask("/url", {"url": url})

    def run(self, script: str) -> Any:
        return self._ask("/execute/sync", {"script": script, "args": []})

    def click(self, selector: str) -> None:
        self._ask(f"{self._find(selector)}/click", {})

    def type(self, selector: str, keys: str) -> None:
        self._ask(f"{self._find(selector)}/value", {"text": keys})

    def back(self) -> None:
        self._ask("/back", {})

    def _find(self, selector: str) -> str:
        (element,) = self._ask("/element", {"using": "css selector", "value": selector}).values()
        return f"/element/{element}"

    def text(self) -> str:
        return str(self.run("return document.body.innerText"))

    def look(self, width: int, colours: str) -> None:
        metrics = {"width": width, "height": 900, "deviceScaleFactor": 1, "mobile": width < 500}
        self._develop("Emulation.setDeviceMetricsOverride", metrics)
        features = [{"name": "prefers-color-scheme", "value": colours}]
        self._develop("Emulation.setEmulatedMedia", {"features": features})

    def picture(self, file: pathlib.Path) -> None:
        file.write_bytes(b64decode(self._ask("/screenshot")))

    def _develop(self, command: str, parameters: dict[str, Any]) -> None:
        self._ask("/goog/cdp/execute", {"cmd": command, "params": parameters})


def show(browser: Browser, page: str, answer: str) -> None:
    """Turns to a page, whose first line answers what one came for."""
    browser.run(f"location.hash = '{page}'")
    await_that(
        f"{page}: '{answer}'",
        lambda: (
            re.search(answer, str(browser.run("return document.querySelector('h1').innerText")))
            is not None
        ),
    )


def await_text(browser: Browser, pattern: str) -> str:
    """Returns the first match of the pattern on the page, once there is one."""
    found: list[str] = []

    def look() -> bool:
        found[:] = re.findall(pattern, browser.text())
        return bool(found)

    await_that(f"the text '{pattern}'", look)
    return found[0]
