#!/usr/bin/env python3
"""Opens `tern console` in a browser: console_test.py TERN [DIRECTORY]

    TERN       the binary
    DIRECTORY  where to leave a picture of each page, at two widths, light and dark

A cluster of three members runs on a machine of its own (unshare). It loses its leader, then its
quorum, and recovers. Then console_tasks.py uses the same browser with a second cluster.
"""

import contextlib
import json
import pathlib
import re
import subprocess
import sys
import time
import urllib.error
import urllib.request
from collections.abc import Sequence
from http import HTTPStatus
from typing import Any

import console_tasks
from browser import Browser, await_text, show
from nodes import (
    await_line,
    await_that,
    endpoints,
    members,
    own_node,
    run_on_own_machine,
    running,
    scratch_directory,
)

# What the headline of each page always contains.
ANSWERS = {
    "overview": "The cluster",
    "cluster": "The cluster",
    "streams": "falling behind|largest backlog",
    "archive": "recorded|archive .* is down",
    "driver": "receiving",
    "errors": "error",
}
HEALTHY = "The cluster is serving. All 3 members are up. It can tolerate 1 member failure."
HOSTILE = """<script>document.title='taken'</script><img src=x>"""


def document(console: str, name: str) -> Any:
    with urllib.request.urlopen(f"{console}api/v1/{name}") as reply:
        return json.load(reply)


def problems(console: str) -> list[str]:
    return [cause["text"] for cause in document(console, "status")["causes"] if cause["bad"]]


def check_pages(browser: Browser) -> None:
    show(browser, "overview", HEALTHY)
    show(browser, "cluster", HEALTHY)
    await_text(browser, "no snapshot yet")
    show(browser, "streams", "No stream is falling behind")
    for purpose in ["log", "consensus", "archive control", "service control"]:
        await_text(browser, rf"\n{purpose}\tmember \d\t")
    show(browser, "archive", "streams are being recorded")
    show(browser, "driver", "Sending .* and receiving")
    show(browser, "errors", "No errors|The last error was")
    assert browser.run("return document.querySelectorAll('.stale').length") == 0


def check_text_stays_text(browser: Browser) -> None:
    show(browser, "streams", ANSWERS["streams"])
    await_that("a channel of markup as text", lambda: HOSTILE in browser.text())
    assert browser.run("return document.querySelectorAll('main script, main img').length") == 0
    assert "taken" not in str(browser.run("return document.title"))


def check_error_stays_text(browser: Browser, tern: str, directory: pathlib.Path) -> None:
    """That of a channel which its driver refuses."""
    channel = f"aeron:udp?endpoint={HOSTILE}\n:1"
    command = [tern, "publish", "--dir", f"{directory}/aeron", "--channel", channel]
    refused = subprocess.run(command, check=False, capture_output=True)
    assert refused.returncode != 0
    show(browser, "errors", "The last error was")
    await_that("an error with markup as text", lambda: HOSTILE in browser.text())
    assert "member 0\tmedia driver" in browser.text()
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
    show(browser, "cluster", HEALTHY)
    await_text(browser, f"{peer}: /")
    show(browser, "streams", ANSWERS["streams"])
    show(browser, "errors", "error")
    status = "return fetch('api/v1/peers/0/peers/0/overview').then((answer) => answer.status)"
    assert browser.run(status) == HTTPStatus.NOT_FOUND, "a peer was asked for its peers"
    show(browser, "overview", HEALTHY)
    assert "The console at 127.0.0.1:1 does not respond" in browser.text()


def check_figures(browser: Browser, tern: str, leader_directory: pathlib.Path) -> None:
    show(browser, "cluster", HEALTHY)
    subprocess.run([tern, "cluster-tool", str(leader_directory), "snapshot"], check=True)
    await_text(browser, r"Age of the last snapshot\n\d+ seconds?")
    await_text(browser, r"Commit lag\n0 B")
    graphs = "return document.querySelectorAll('.figures svg:has(polyline)').length >= 2"
    await_that("graphs of the lag and the snapshot's age", lambda: bool(browser.run(graphs)))


def check_commands(browser: Browser, tern: str, console: str, leader: int) -> None:
    """Opening and closing sessions and taking snapshots also write to the log, but do not count."""

    def commands() -> int:
        return int(document(console, "members")[leader]["commands"])

    assert commands() == 0
    ingress = ",".join(endpoints(member)["ingress"] for member in range(3))
    sent = 3
    plain_client = pathlib.Path(tern).with_name("example_visitors_client")
    for _ in range(sent):
        subprocess.run([plain_client, ingress, "8 letters"], check=True, stdout=subprocess.DEVNULL)
    await_that(f"a count of {sent} commands", lambda: commands() == sent)
    await_text(browser, r"Commands per second\n.*\n.*\npeak (?:[1-9]|0\.[1-9])")


def check_peer_that_stops(console: str, peer: "subprocess.Popen[bytes]") -> None:
    """The console observes the leader, and its peer a follower that keeps running."""

    def cluster() -> Any:
        return document(console, "status")["clusters"][0]

    def conditions() -> list[str]:
        return sorted(member["condition"] for member in cluster()["members"])

    await_that("two observed members", lambda: conditions() == ["in_contact", "up", "up"])
    peer.kill()
    await_that("one observed member", lambda: conditions() == ["in_contact", "in_contact", "up"])
    assert cluster()["headline"] == "The cluster is serving. It can tolerate 1 member failure."
    (problem,) = problems(console)
    assert re.match("The console at .* does not respond", problem), problem


def check_member_down(browser: Browser, console: str, dead: int) -> None:
    answer = f"The cluster is serving. Member {dead} is down. One more failure would stop it."
    show(browser, "cluster", answer)
    show(browser, "overview", answer)
    assert "needs attention" in browser.text()
    await_that("a single problem", lambda: problems(console) == [f"Member {dead} is down."])


def check_no_quorum(browser: Browser, console: str, dead: Sequence[int], partial: str) -> None:
    """The partial console sees only a dead member, so it cannot know about the other two."""
    show(browser, "overview", "The cluster is not serving: it has no quorum")
    await_text(browser, f"Members {min(dead)} and {max(dead)} are down. A quorum is 2 of the 3")
    await_text(browser, "What to do: Restart or reconnect at least 1 of the missing members")
    expected = [f"Member {member} is down." for member in sorted(dead)]
    await_that("two problems", lambda: problems(console) == expected)
    assert document(partial, "status")["clusters"][0]["serving"] is None


def take_pictures(browser: Browser, pictures: Sequence[str], when: str) -> None:
    if not pictures:
        return
    directory = pathlib.Path(pictures[0])
    directory.mkdir(parents=True, exist_ok=True)
    for width in [400, 1600]:
        for colours in ["light", "dark"]:
            browser.look(width, colours)
            for page, answer in ANSWERS.items():
                show(browser, page, answer)
                time.sleep(1.2)  # a second reading, for rates
                browser.picture(directory / f"{when}-{page}-{width}-{colours}.png")


def run(browser: Browser, tern: str, pictures: Sequence[str], scratch: pathlib.Path) -> None:
    with contextlib.ExitStack() as processes:

        def start(name: str, *command: str) -> "subprocess.Popen[bytes]":
            return processes.enter_context(running(*command, log=scratch / f"{name}.log"))

        places = [scratch / f"node-{member}" for member in range(3)]
        for place in places:
            place.mkdir()

        def start_member(member: int) -> "subprocess.Popen[bytes]":
            return start(places[member].name, *own_node(tern, places[member], member, members(3)))

        def start_console(name: str, *arguments: str) -> tuple["subprocess.Popen[bytes]", str]:
            process = start(name, tern, "console", "--listen", "0", *arguments)
            return process, await_line(scratch / f"{name}.log", r"console at (http://\S+)")

        nodes = [start_member(member) for member in range(3)]
        directories = [str(place / part) for place in places for part in ["cluster", "archive"]]
        _, console = start_console("console", *directories)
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
        check_peers(browser, start_console("far", *peers, f"{places[0]}/aeron")[1], peer)
        browser.open(console)
        leader = int(await_text(browser, r"Member (\d) is the leader"))
        follower = (leader + 1) % 3
        check_figures(browser, tern, places[leader] / "cluster")
        check_commands(browser, tern, console, leader)
        near, near_url = start_console("near", f"{places[follower]}/cluster")
        _, partial = start_console("partial", f"{places[leader]}/cluster", "--peer", near_url)
        check_peer_that_stops(partial, near)
        take_pictures(browser, pictures, "healthy")
        nodes[leader].kill()
        check_member_down(browser, console, leader)
        take_pictures(browser, pictures, "member-down")
        nodes[follower].kill()
        check_no_quorum(browser, console, [leader, follower], partial)
        take_pictures(browser, pictures, "no-quorum")
        start_member(follower)
        check_member_down(browser, console, leader)


def main(arguments: Sequence[str]) -> None:
    tern, *pictures = arguments
    with (
        scratch_directory("tern-console-") as scratch,
        running("chromedriver", "--port=0", log=scratch / "driver.log"),
    ):
        port = await_line(scratch / "driver.log", r"started successfully on port (\d+)")
        browser = Browser(f"http://127.0.0.1:{port}", scratch / "profile")
        with contextlib.closing(browser):
            run(browser, tern, pictures, scratch)
            console_tasks.run(browser, tern, scratch)


if __name__ == "__main__":
    sys.exit(run_on_own_machine(main))
