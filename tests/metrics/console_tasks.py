"""What an operator does with the console of an SQL cluster. console_test.py runs this."""

import contextlib
import functools
import http.client
import itertools
import os
import pathlib
import re
import socket
import subprocess
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor

from browser import Browser, await_text, show
from nodes import PATIENCE_S, await_line, await_that, running

MEMBERS = range(3)
FIRST_PORTS = [21000, 21100, 21200]
ENDPOINTS = ",".join(f"127.0.0.1:{port}" for port in FIRST_PORTS)
HTTP_PORTS = [21080, 21180, 21280]
STREAMS = "falling behind|largest backlog"
ALL_UP = "The cluster is serving. All 3 members are up"
# A column that only this page has.
PAGES = {
    "overview": "PID",
    "cluster": "Term",
    "streams": "Backlog",
    "archive": "Started",
    "driver": "Counter",
    "errors": "Source",
}
ENTER = "\ue007"
SELECT_ALL = "\ue009a\ue000"


class Cluster:
    def __init__(self, tern: str, scratch: pathlib.Path, processes: contextlib.ExitStack) -> None:
        self.tern = tern
        self.scratch = scratch
        self.processes = processes
        self.data = [scratch / "disk" / f"data-{member}" for member in MEMBERS]
        self.members: dict[int, subprocess.Popen[bytes]] = {}

    def start(self, member: int) -> None:
        command = [self.tern, "node", "--data", str(self.data[member]), "--id", str(member)]
        command += ["--members", ENDPOINTS, "--service", "sql", "--http", str(HTTP_PORTS[member])]
        command.append(f"-Daeron.dir={self.scratch}/driver-{member}")
        self.members[member] = self.processes.enter_context(running(*command, log=self.log(member)))

    def log(self, member: int) -> pathlib.Path:
        return self.scratch / f"member-{member}.log"

    def stop_all(self) -> None:
        for process in self.members.values():
            process.terminate()
        for process in self.members.values():
            process.wait(PATIENCE_S)

    def open_console(self, browser: Browser) -> None:
        log = self.scratch / f"console-{time.monotonic_ns()}.log"
        command = [self.tern, "console", "--listen", "0", *map(str, self.data)]
        self.console = self.processes.enter_context(running(*command, log=log))
        browser.open(await_line(log, r"console at (http://\S+)"))

    def run(self, command: str, member: int, *arguments: str) -> str:
        words = [self.tern, command, str(self.data[member]), *arguments]
        return subprocess.check_output(words, text=True, timeout=PATIENCE_S)


def post(member: int, route: str, sql: str) -> None:
    connection = http.client.HTTPConnection("127.0.0.1", HTTP_PORTS[member], timeout=PATIENCE_S)
    with contextlib.closing(connection):
        connection.request("POST", f"/v1/{route}", sql)
        response = connection.getresponse()
        assert response.status == http.HTTPStatus.OK, response.read()


@contextlib.contextmanager
def sending(route: str, sql: str, per_second: int) -> Iterator[None]:
    """Sends requests at this rate, to one member after the other."""
    done = threading.Event()

    def send() -> None:
        begin = time.monotonic()
        for sent in itertools.count():
            if done.wait(begin + sent / per_second - time.monotonic()):
                return
            post(sent % len(MEMBERS), route, sql)

    with ThreadPoolExecutor() as pool:
        sender = pool.submit(send)
        try:
            yield
        finally:
            done.set()
            sender.result()


@contextlib.contextmanager
def own_disk(directory: pathlib.Path) -> Iterator[None]:
    directory.mkdir()
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=2g", "tmpfs", directory], check=True)
    try:
        yield
    finally:
        subprocess.run(["umount", "--lazy", directory], check=True)


def column(browser: Browser, name: str) -> list[str]:
    cells = f"document.querySelectorAll('td[data-name=\"{name}\"]')"
    return list(browser.run(f"return [...{cells}].map((cell) => cell.innerText)"))


def has_column(browser: Browser, name: str) -> bool:
    return bool(column(browser, name))


def await_updates(browser: Browser) -> None:
    """The page asks again only after it has drawn the previous answer."""
    browser.run("performance.clearResourceTimings()")
    answers = "performance.getEntriesByName(new URL('api/v1/status', location).href).length"
    await_that("an update", lambda: bool(browser.run(f"return {answers} >= 2")))


def check_command_count(browser: Browser, cluster: Cluster) -> None:
    """A new client also logs a probe and its registration, but those are no commands."""
    show(browser, "cluster", ALL_UP)
    create = [cluster.tern, "sql", "--endpoints", ENDPOINTS, "CREATE TABLE notes(body)"]
    subprocess.run(create, check=True, stdout=subprocess.DEVNULL, timeout=PATIENCE_S)
    total = """return fetch('api/v1/members').then((reply) => reply.json()).then((members) =>
        members.flatMap((member) => member.command_latency?.buckets ?? []).reduce((a, b) => a + b, 0))"""
    await_that("a count", lambda: browser.run(total) > 0)
    await_updates(browser)
    assert browser.run(total) == 1


def check_rates(browser: Browser, _: Cluster) -> None:
    with (
        sending("call", "INSERT INTO notes VALUES (zeroblob(100000))", 2),
        sending("query", "SELECT count(*) FROM notes", 30),
    ):
        await_text(
            browser,
            r"(?s)Commands per second\n(?:1\.[7-9]|2\.[0-3])\n.*Queries per second\n(?:2[89]|3[012])\n",
        )
        for name in ["Command", "Query"]:
            await_text(browser, rf"{name} latency\n[\d.]+ [µm]?s\n.*\npeak .*\n.*99% within \d+ ms")
        await_text(browser, r"Size of the state\n[\d.]+ MB")
    graphs = (
        "return [...document.querySelectorAll('.card:has(polyline) .what')].map((e) => e.innerText)"
    )
    assert {"Command latency", "Query latency", "Size of the state"} <= set(browser.run(graphs))
    metrics = browser.run("return fetch('metrics').then((reply) => reply.text())")
    for name in ["query_latency_seconds_count", "store_bytes"]:
        assert re.search(rf"(?m)^aeron_cluster_{name}{{.*}} [1-9]", metrics), name


def check_disk(browser: Browser, cluster: Cluster) -> None:
    """The file takes space as a store does, and adds nothing to the archive."""
    with (cluster.data[2] / "ballast").open("wb") as file:
        os.posix_fallocate(file.fileno(), 0, 200_000_000)
    soon = r"is full\n\d+ (?:second|minute)s\n1\.\d GB free"
    show(browser, "cluster", ALL_UP)
    await_text(browser, f"{soon} on member")
    show(browser, "archive", "being recorded")
    await_text(browser, soon)


def check_filter(browser: Browser, _: Cluster) -> None:
    def search(text: str) -> None:
        browser.type("#filter", SELECT_ALL + text)

    def owners() -> list[str]:
        return re.findall(r"(?:Archive \S+|Driver) of (member \d)", browser.text())

    show(browser, "streams", STREAMS)
    search("member 1")
    await_that("the streams of member 1", lambda: set(column(browser, "Publisher")) == {"member 1"})
    for page, answer in [("driver", "Sending"), ("archive", "being recorded")]:
        show(browser, page, answer)
        search("member 1")
        await_that(f"the {page} of member 1", lambda: owners() == ["member 1"])
        assert browser.run("return document.querySelectorAll('tbody tr').length") > 0
    search("stopped")
    await_that("stopped recordings", lambda: set(column(browser, "State")) == {"stopped"})

    click_tab = functools.partial(browser.click, "nav a[href^='#archive']")
    ways_back: list[Callable[[], None]] = [browser.back, click_tab]
    for go_back in ways_back:
        browser.click("nav a[href^='#cluster']")
        await_text(browser, ALL_UP)
        go_back()
        await_that("the same rows", lambda: set(column(browser, "State")) == {"stopped"})
        assert browser.run("return document.querySelector('#filter').value") == "stopped"


def check_sorting(browser: Browser, _: Cluster) -> None:
    show(browser, "streams", STREAMS)
    for name in ["Session", "Position"]:
        for is_descending in [False, True]:
            browser.click(f"th button[value={name}]")
            values = [int(text.replace(",", "")) for text in column(browser, name)]
            assert values == sorted(values, reverse=is_descending), values
            assert values[0] != values[-1]


def check_page_holds_still(browser: Browser, cluster: Cluster) -> None:
    show(browser, "cluster", ALL_UP)
    leader = int(await_text(browser, r"Member (\d) is the leader"))
    browser.look(800, "light")
    table = "document.querySelector('.table')"
    browser.run(f"""{table}.scrollLeft = 50;
        getSelection().selectAllChildren(document.querySelector('td[data-name=Directory] code'))""")
    cluster.members[leader].kill()
    await_that("a live table", lambda: column(browser, "Health")[leader] == "down")
    assert browser.run(f"return {table}.scrollLeft") == 50
    assert browser.run("return String(getSelection())") == f"{cluster.data[0]}/cluster"

    browser.click("nav a[href^='#overview']")
    await_text(browser, f"The cluster is serving. Member {leader} is down. One more")
    await_text(browser, f"Member {leader} is down. Restart it(?s:.*?)\\d symptom")
    browser.click(".findings > li > code")
    command = f"tern errors {cluster.data[leader]}/cluster"
    await_updates(browser)
    assert browser.run("return String(getSelection())").strip() == command
    browser.type("summary", ENTER)
    await_updates(browser)
    assert browser.run("return document.activeElement.matches('details[open] > summary')")
    browser.click(".findings > li > code")
    browser.click("nav a[href^='#streams']")
    await_that("another tab", lambda: has_column(browser, "Backlog"))
    cluster.start(leader)
    show(browser, "overview", ALL_UP)


def check_all_stopped(browser: Browser, cluster: Cluster) -> None:
    cluster.stop_all()
    cluster.console.kill()
    cluster.open_console(browser)
    show(browser, "overview", "The cluster is not serving: it has no quorum")
    await_text(browser, "What to do: Restart")
    assert browser.run("return document.title").startswith("(not serving)")


def check_error_outlasts_restart(browser: Browser, cluster: Cluster) -> None:
    with socket.socket(type=socket.SOCK_DGRAM) as squatter:
        squatter.bind(("127.0.0.1", FIRST_PORTS[1] + 1))
        cluster.start(1)
        assert cluster.members[1].wait(PATIENCE_S) != 0
    error = "Address already in use"
    assert error in cluster.log(1).read_text()
    for member in MEMBERS:
        cluster.start(member)
    show(browser, "overview", ALL_UP)
    assert error in cluster.run("errors", 1)
    show(browser, "errors", "The last error was")
    await_text(browser, f"member 1\t.*{error}")


def check_removal(browser: Browser, cluster: Cluster) -> None:
    cluster.run("cluster-tool", 0, "raise-level")
    cluster.run("cluster-tool", 0, "remove-member", "2")
    cluster.members[2].wait(PATIENCE_S)
    show(browser, "overview", "The cluster is serving. All 2 members are up")
    await_text(browser, "Member 2 has been removed")
    await_that("no alarm", lambda: browser.run("return state.innerText") == "healthy")
    assert not re.search("(?i)restart it|start it again", browser.text())
    show(browser, "archive", "being recorded")


def check_phone(browser: Browser, cluster: Cluster) -> None:
    """A channel without a publisher is named in full, and has no place to break the line."""
    channel = "aeron:udp?endpoint=127.0.0.1:21999|alias=" + "x" * 60
    driver = f"{cluster.scratch}/driver-0"
    command = [cluster.tern, "subscribe", "--dir", driver, "--channel", channel]
    width = 360
    overflows = f"""return [...document.querySelectorAll('html, .table, .card')]
        .filter((e) => e.scrollWidth > Math.min(e.clientWidth, {width})).map((e) => e.innerText)"""
    browser.look(width, "light")
    with running(*command, log=cluster.scratch / "silent.log"):
        show(browser, "streams", STREAMS)
        await_text(browser, "No publisher is sending to .*xxx")
        for page, name in PAGES.items():
            browser.run(f"location.hash = '{page}'")
            await_that(f"the page {page}", functools.partial(has_column, browser, name))
            assert not browser.run(overflows), (page, browser.run(overflows))


def check_stale(browser: Browser, cluster: Cluster) -> None:
    show(browser, "overview", "The cluster is serving")
    cluster.console.kill()
    await_text(browser, "The console is not responding")
    assert browser.run("return [state.innerText, state.className]") == ["stale", "badge bad"]
    assert browser.run("return document.title").startswith("(stale)")
    assert "The cluster is serving" in browser.text()


CHECKS = [
    check_command_count,
    check_rates,
    check_disk,
    check_filter,
    check_sorting,
    check_all_stopped,  # with a fixed list of members
    check_error_outlasts_restart,
    check_page_holds_still,
    check_removal,
    check_phone,
    check_stale,
    check_all_stopped,  # with the list that the members have stored
]


def run(browser: Browser, tern: str, scratch: pathlib.Path) -> None:
    with contextlib.ExitStack() as processes:
        cluster = Cluster(tern, scratch, processes)
        processes.enter_context(own_disk(scratch / "disk"))
        for member in MEMBERS:
            cluster.start(member)
        for member in MEMBERS:
            await_line(cluster.log(member), ": ready")
        browser.look(1600, "light")
        cluster.open_console(browser)
        cluster.run("cluster-tool", 0, "snapshot")
        for check in CHECKS:
            check(browser, cluster)
