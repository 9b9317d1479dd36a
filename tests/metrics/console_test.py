#!/usr/bin/env python3
"""Opens `tern console` in a browser: console_test.py TERN [DIRECTORY]

    TERN       the binary
    DIRECTORY  where to leave a picture of each page, at two widths, light and dark

A cluster of three members runs on a machine of its own (unshare), and loses its leader.
"""

import contextlib
import json
import os
import pathlib
import re
import subprocess
import sys
import time
import urllib.error
import urllib.request
from base64 import b64decode
from collections.abc import Sequence
from http import HTTPStatus
from typing import Any

from nodes import (
    await_line,
    await_that,
    members,
    own_node,
    run_on_own_machine,
    running,
    say,
    scratch_directory,
)

# Of each page, what its first line always has, and that of no other page.
ANSWERS = {
    "overview": "All is well|wrong",
    "cluster": "leads|Nobody leads",
    "streams": "Nobody waits|On stream",
    "archive": "recorded|archive is down",
    "driver": "received",
    "errors": "error",
}
HOSTILE = """<script>document.title='taken'</script><img src=x>"""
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
        """It would outlive its driver, and write its profile anew."""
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


def check_pages(browser: Browser) -> None:
    show(browser, "overview", "All is well")
    show(browser, "cluster", r"Member \d leads in term 0")
    show(browser, "streams", "Nobody waits: .* streams")
    show(browser, "archive", "streams are being recorded")
    show(browser, "driver", "are sent, and .* received")
    show(browser, "errors", "No errors|The last error was")
    assert browser.run("return document.querySelectorAll('.stale').length") == 0


def check_text_stays_text(browser: Browser) -> None:
    show(browser, "streams", "streams")
    await_that("a channel of markup as text", lambda: HOSTILE in browser.text())
    assert browser.run("return document.querySelectorAll('main script, main img').length") == 0
    assert "taken" not in str(browser.run("return document.title"))


def check_error_stays_text(browser: Browser, tern: str, directory: pathlib.Path) -> None:
    """That of a channel which its driver refuses, and which is no UTF-8."""
    channel = f"aeron:udp?endpoint={HOSTILE}" + os.fsdecode(b"\n\xff:1")
    command = [tern, "publish", "--dir", f"{directory}/aeron", "--channel", channel]
    refused = subprocess.run(command, check=False, capture_output=True)
    assert refused.returncode != 0
    show(browser, "errors", "The last error was")
    await_that("an error with markup as text", lambda: HOSTILE in browser.text())
    assert browser.run("return document.querySelectorAll('main script, main img').length") == 0


def check_strangers(console: str) -> None:
    """A page that points its own name at this machine, or asks from its own origin."""
    for header in [{"Host": "rebound.example"}, {"Origin": "http://rebound.example"}]:
        request = urllib.request.Request(console + "api/v1/overview", headers=header)
        try:
            urllib.request.urlopen(request)
            raise AssertionError(f"{header} got an answer")
        except urllib.error.HTTPError as error:
            assert error.code == HTTPStatus.FORBIDDEN, error


def check_width(browser: Browser) -> None:
    """No page is wider than its window."""
    for width in [400, 1600]:
        browser.look(width, "light")
        for page, answer in ANSWERS.items():
            show(browser, page, answer)
            wide = browser.run("return document.documentElement.scrollWidth")
            assert wide <= width, f"{page} is {wide} pixels wide in a window of {width}"


def check_peers(browser: Browser, console: str, peer: str) -> None:
    """One that knows no node itself, with a peer that has all and one that is not there."""
    browser.open(console)
    show(browser, "cluster", r"Member \d leads in term 0")
    assert f"{peer}: /" in browser.text()
    show(browser, "streams", "streams")
    show(browser, "errors", "error")
    status = "return fetch('api/v1/peers/0/peers/0/overview').then((answer) => answer.status)"
    assert browser.run(status) == HTTPStatus.NOT_FOUND, "a peer was asked for its peers"
    show(browser, "overview", "1 thing is wrong")
    assert "The console of 127.0.0.1:1 does not answer" in browser.text()


def check_death(browser: Browser, nodes: Sequence["subprocess.Popen[bytes]"]) -> None:
    show(browser, "cluster", "leads in term 0")
    leader = int(re.findall(r"Member (\d) leads", browser.text())[0])
    nodes[leader].kill()
    begin = time.monotonic()
    show(browser, "cluster", r"Member \d leads in term [1-9]")
    say(f"  the page told of the new leader {time.monotonic() - begin:.1f} s after the kill")
    show(browser, "cluster", f"Member {leader} is down")
    show(browser, "overview", "wrong")
    assert "needs attention" in browser.text()


def take_pictures(browser: Browser, directory: pathlib.Path, when: str) -> None:
    directory.mkdir(parents=True, exist_ok=True)
    for width in [400, 1600]:
        for colours in ["light", "dark"]:
            browser.look(width, colours)
            for page, answer in ANSWERS.items():
                show(browser, page, answer)
                time.sleep(1.2)  # a second reading, for rates
                browser.picture(directory / f"{when}-{page}-{width}-{colours}.png")


def run(tern: str, pictures: Sequence[str], scratch: pathlib.Path) -> None:
    with contextlib.ExitStack() as processes:

        def start(name: str, *command: str) -> "subprocess.Popen[bytes]":
            return processes.enter_context(running(*command, log=scratch / f"{name}.log"))

        places = [scratch / f"node-{member}" for member in range(3)]
        for place in places:
            place.mkdir()
        nodes = [
            start(place.name, *own_node(tern, place, member, members(3)))
            for member, place in enumerate(places)
        ]
        directories = [str(place / part) for place in places for part in ["cluster", "archive"]]
        start("console", tern, "console", "--listen", "0", *directories)
        console = await_line(scratch / "console.log", r"console at (http://\S+)")
        start("driver", "chromedriver", "--port=0")
        port = await_line(scratch / "driver.log", r"started successfully on port (\d+)")
        browser = Browser(f"http://127.0.0.1:{port}", scratch / "profile")
        processes.callback(browser.close)
        browser.open(console)
        check_pages(browser)
        channel = f"aeron:ipc?alias={HOSTILE}"
        start("subscriber", tern, "subscribe", "--dir", f"{places[0]}/aeron", "--channel", channel)
        publish = ["--channel", channel, "--rate", "100", "--messages", "1000000"]
        start("publisher", tern, "publish", "--dir", f"{places[0]}/aeron", *publish)
        check_text_stays_text(browser)
        check_error_stays_text(browser, tern, places[0])
        check_strangers(console)
        check_width(browser)
        peer = console.removeprefix("http://").removesuffix("/")
        peers = ["--peer", console, "--peer", "127.0.0.1:1"]
        start("far", tern, "console", "--listen", "0", *peers, f"{places[0]}/aeron")
        check_peers(browser, await_line(scratch / "far.log", r"console at (http://\S+)"), peer)
        browser.open(console)
        if pictures:
            take_pictures(browser, pathlib.Path(pictures[0]), "well")
        check_death(browser, nodes)
        if pictures:
            take_pictures(browser, pathlib.Path(pictures[0]), "leader-lost")


def main(arguments: Sequence[str]) -> None:
    tern, *pictures = arguments
    with scratch_directory("tern-console-") as scratch:
        run(tern, pictures, scratch)


if __name__ == "__main__":
    sys.exit(run_on_own_machine(main))
