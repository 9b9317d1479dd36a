"""Uses the example through Chromium and both databases: check example PROGRAMS [PICTURES]"""

import contextlib
import os
import pathlib
import signal
import sys
from collections.abc import Sequence

import tern_http
from application_rig import (
    EXAMPLE,
    FENCED,
    PATIENCE_SECONDS,
    Program,
    Rig,
    consumer_command,
    lags,
    running_rig,
    select,
    wait_for,
)
from browser import Browser, await_text
from nodes import run_on_own_machine, say

URLS = [f"http://127.0.0.1:{port}" for port in (8081, 8082, 8083)]
TRADES = "SELECT buyer, seller, price, quantity FROM trades ORDER BY sequence"
MARKUP = "<img/src=x>');--"
# The member applies the next order, but the page sees a network error.
LOSE_NEXT_REPLY = """
    const original = window.fetch;
    window.fetch = async (url, request) => {
        const response = await original(url, request);
        if (!url.endsWith("/call") || !response.ok) return response;
        window.fetch = original;
        throw new TypeError("the reply was lost");
    };"""


def call(command: bytes) -> bytes:
    with tern_http.Client(URLS, timeout=PATIENCE_SECONDS) as client:
        return client.call(command)


def place(browser: Browser, trader: str, side: str, quantity: int, price: int) -> str:
    browser.run(f"""
        const form = document.forms[0];
        [form.trader.value, form.quantity.value, form.price.value] = {[trader, quantity, price]};
        form.querySelector("button.{side}").click();""")
    return await_text(browser, r"order \d+: .*")


def await_rows(browser: Browser, table: str, *rows: str) -> None:
    script = f"return [...document.querySelector('#{table}').rows].map(row => row.innerText)"
    expected = [row.replace(" ", "\t") for row in rows]
    wait_for(f"the table {table} to be {rows}", lambda: browser.run(script) == expected)


def check_trading(browser: Browser) -> None:
    call(b"ada sell 100 at 251")
    browser.open("http://localhost:8080")
    await_rows(browser, "sell", "Sell 251 100")
    assert place(browser, MARKUP, "buy", 30, 252) == "order 2: 30 traded, 0 in the book"
    await_rows(browser, "trades", f"{MARKUP} ada 251 30")
    call(b"ada sell 1 at 9223372036854775807")
    await_rows(browser, "sell", "Sell 9,223,372,036,854,775,807 1", "Sell 251 70")
    call(b"ada cancel 3")
    browser.run(LOSE_NEXT_REPLY)
    assert place(browser, "grace", "buy", 40, 249) == "order 4: 0 traded, 40 in the book"
    await_rows(browser, "buy", "Buy 249 40")
    await_rows(browser, "sell", "Sell 251 70")


def check_member_loss(browser: Browser, data: pathlib.Path) -> None:
    def leave_member(number: signal.Signals) -> int:
        member = await_text(browser, r"Live from member (\d)")
        pid = int((data / f"member-{member}.pid").read_text())
        os.kill(pid, number)
        await_text(browser, f"Live from member [^{member}]")
        return pid

    # The hung member is killed, because it would exit with a failure after a long pause.
    os.kill(leave_member(signal.SIGSTOP), signal.SIGKILL)
    assert place(browser, "ada", "sell", 5, 249) == "order 5: 5 traded, 0 in the book"
    leave_member(signal.SIGKILL)  # There is no quorum until the first one has been restarted.
    assert place(browser, "ada", "sell", 6, 249) == "order 6: 6 traded, 0 in the book"
    await_rows(browser, "buy", "Buy 249 29")
    await_rows(browser, "trades", "grace ada 249 6", "grace ada 249 5", f"{MARKUP} ada 251 30")


def await_stored(name: str) -> None:
    wait_for(f"{name} to acknowledge", lambda: any(lags(url).get(name) == 0 for url in URLS))


def check_fence(rig: Rig, database: str, name: str) -> Program:
    """A paused consumer wakes up after a rival has stored the next trade. Returns the rival."""
    paused = rig.start(f"{name}-paused", *consumer_command(URLS, database, name))
    await_stored(name)
    paused.process.send_signal(signal.SIGSTOP)
    rival = rig.start(name, *consumer_command(URLS, database, name))
    call(b"\0\xff" + b"x" * 70_000 + b" buy 1 at 251")
    await_stored(name)
    paused.process.send_signal(signal.SIGCONT)
    assert paused.process.wait(PATIENCE_SECONDS) == FENCED
    return rival


def check_failed_write(database: str, name: str, consumer: Program) -> None:
    """A write that fails moves neither the stored cursor nor the acknowledged one."""
    cursor = select(database, "SELECT value FROM event_cursor")
    select(database, "ALTER TABLE events RENAME TO hidden")
    call(b"grace buy 2 at 251")
    assert consumer.process.wait(PATIENCE_SECONDS) == 1
    assert select(database, "SELECT value FROM event_cursor") == cursor
    wait_for("a lag of one event", lambda: any(lags(url).get(name) == 1 for url in URLS))
    select(database, "ALTER TABLE hidden RENAME TO events")
    consumer.start()


def check_databases(rig: Rig, data: pathlib.Path, postgres: str) -> None:
    databases = {"server": postgres, "file": str(rig.directory / "copy.db")}
    expected = [(MARKUP, "ada", 251, 30), ("grace", "ada", 249, 5), ("grace", "ada", 249, 6)]
    for name, database in databases.items():
        check_failed_write(database, name, check_fence(rig, database, name))
        expected += [("?\ufffd" + "x" * 30, "ada", 251, 1), ("grace", "ada", 251, 2)]
    for name, database in (databases | {"trades": str(data / "trades.db")}).items():
        await_stored(name)
        assert select(database, TRADES) == expected, select(database, TRADES)
        say(f"  the consumer {name} stored each trade once")


def check_layout(browser: Browser, pictures: Sequence[str]) -> None:
    for step in range(1, 9):
        call(f"grace buy {step} at 251".encode())
        call(f"ada sell {step % 3 + 1} at 249".encode())
    for step in range(1, 5):
        call(f"ada sell {step * 37 % 90} at {251 + step}".encode())
        call(f"grace buy {step * 53 % 90} at {249 - step}".encode())
    await_text(browser, r"Buy\s245")
    for width, colours in [(1200, "light"), (360, "dark")]:
        browser.look(width, colours)
        assert browser.run("return document.documentElement.scrollWidth") <= width
        for directory in pictures:
            browser.picture(pathlib.Path(directory, f"order-book-{colours}.png"))


def check_restart(rig: Rig, command: Sequence[object], postgres: str) -> None:
    """The next start continues with the same book, and fills a new database from the beginning."""
    select(postgres, "CREATE DATABASE fresh")
    fresh = postgres.replace("/postgres?", "/fresh?")
    rig.start("again", *command, "--database", fresh).await_output("Open http")
    assert call(b"grace buy 1 at 251").endswith(b"1 traded, 0 in the book")
    for name in ("trades", "server"):
        await_stored(name)
    assert select(fresh, TRADES) == select(postgres, TRADES)


def main(arguments: Sequence[str]) -> None:
    programs, *pictures = arguments
    with running_rig() as rig:
        data = rig.directory / "example"
        command = [sys.executable, EXAMPLE / "run.py", f"{programs}/example_order_book_member"]
        example = rig.start("run", *command, "--data", data, start_new_session=True)
        postgres = rig.start_postgres()
        rig.start("driver", "chromedriver", "--port=9515").await_output("started successfully")
        profile = pathlib.Path("/run/profile")
        with contextlib.closing(Browser("http://127.0.0.1:9515", profile)) as browser:
            example.await_output("Open http://127.0.0.1:8080")
            check_trading(browser)
            check_member_loss(browser, data)
            check_databases(rig, data, postgres)
            check_layout(browser, pictures)
        second = rig.start("second", *command, "--data", data)
        assert second.process.wait(PATIENCE_SECONDS) == 1 and "--port" in second.output()
        pids = [int(file.read_text()) for file in data.glob("*.pid")]
        os.killpg(example.process.pid, signal.SIGINT)  # as Ctrl-C does
        assert example.process.wait(PATIENCE_SECONDS) == 0
        assert [os.path.exists(f"/proc/{pid}") for pid in pids] == [False] * 4
        check_restart(rig, [*command, "--data", data], postgres)


if __name__ == "__main__":
    sys.exit(run_on_own_machine(main))
