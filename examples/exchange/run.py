"""Runs the order book on three members, with its web page and its consumer, until Ctrl-C."""

import argparse
import contextlib
import http.server
import json
import pathlib
import signal
import subprocess
import sys
import threading
import time
import urllib.request
from collections.abc import Sequence
from typing import Any

HERE = pathlib.Path(__file__).resolve().parent
HOST = "127.0.0.1"
MEMBERS = 3
PORTS_PER_MEMBER = 100
RESTART_SECONDS = 5
STOP_SECONDS = 20


class Child:
    """A process that is started again a few seconds after somebody has killed it."""

    def __init__(self, name: str, command: Sequence[str], data: pathlib.Path) -> None:
        self._name = name
        self._command = command
        self._log = data / f"{name}.log"
        self._start()

    def _start(self) -> None:
        self._restart_at: float | None = None
        with self._log.open("ab") as log:
            self._process = subprocess.Popen(self._command, stdout=log, stderr=log)
        self._log.with_suffix(".pid").write_text(f"{self._process.pid}\n")
        print(f"{self._name} runs as process {self._process.pid}.", flush=True)

    def supervise(self) -> None:
        code = self._process.poll()
        if code is None:
            return
        if code > 0:
            last_lines = self._log.read_text(errors="replace").splitlines()[-5:]
            sys.exit("\n".join([f"{self._name} failed. {self._log} ends with:", *last_lines]))
        if self._restart_at is None:
            print(f"{self._name} has stopped, and restarts in {RESTART_SECONDS} s.", flush=True)
            self._restart_at = time.monotonic() + RESTART_SECONDS
        elif time.monotonic() > self._restart_at:
            self._start()

    def stop(self) -> None:
        self._process.terminate()
        with contextlib.suppress(subprocess.TimeoutExpired):
            self._process.wait(STOP_SECONDS)
        self._process.kill()
        self._process.wait()
        self._log.with_suffix(".pid").unlink(missing_ok=True)


def serve_page(port: int, urls: Sequence[str]) -> None:
    """Serves the page's files and the list of members. The page calls the members directly."""

    class Handler(http.server.SimpleHTTPRequestHandler):
        def __init__(self, *arguments: Any) -> None:
            super().__init__(*arguments, directory=str(HERE / "page"))

        def do_GET(self) -> None:
            if self.headers["Host"] == f"localhost:{port}":  # The members allow one origin.
                self.send_response(http.HTTPStatus.FOUND)
                self.send_header("Location", f"http://{HOST}:{port}/")
                self.end_headers()
            elif self.path == "/members.json":
                self.send_response(http.HTTPStatus.OK)
                self.send_header("Content-Type", "application/json")
                self.end_headers()
                self.wfile.write(json.dumps(urls).encode())
            else:
                super().do_GET()

        def log_message(self, format: str, *arguments: Any) -> None:
            pass

    try:
        server = http.server.ThreadingHTTPServer((HOST, port), Handler)
    except (OSError, OverflowError) as error:
        sys.exit(f"Cannot listen on port {port}: {error}. Choose another one with --port.")
    threading.Thread(target=server.serve_forever, daemon=True).start()


def answers(url: str) -> bool:
    without_proxy = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    try:
        with without_proxy.open(f"{url}/v1/query", b"book", timeout=1):
            return True
    except OSError:
        return False


def run(options: argparse.Namespace, stopping: threading.Event) -> None:
    data = options.data
    page = f"http://{HOST}:{options.port}"
    addresses = [f"{HOST}:{options.port + 1 + n}" for n in range(MEMBERS)]
    urls = [f"http://{address}" for address in addresses]
    members = ",".join(f"{HOST}:{options.udp_port + n * PORTS_PER_MEMBER}" for n in range(MEMBERS))
    serve_page(options.port, urls)
    data.mkdir(parents=True, exist_ok=True)
    children: list[Child] = []
    try:
        for n, address in enumerate(addresses):
            command = [options.program, "--data", str(data / f"member-{n}"), "--id", str(n)]
            command += ["--members", members, "--http", address, "--http-origin", page]
            children.append(Child(f"member-{n}", command, data))
        is_ready = False
        while not stopping.wait(0.1):
            for child in children:
                child.supervise()
            if not is_ready and (is_ready := all(map(answers, urls))):
                database = options.database or str(data / "trades.db")
                command = [sys.executable, str(HERE / "consumer.py"), ",".join(urls), database]
                children.append(Child("consumer", command, data))
                print(f"\nThe members serve HTTP at {', '.join(addresses)}.")
                print(f"Data and logs are in {data}. Ctrl-C stops everything.")
                print(f"Open {page}", flush=True)
    finally:
        for child in reversed(children):
            child.stop()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    add = parser.add_argument
    add("program", help="the path of example_order_book_member")
    add("--data", type=pathlib.Path, required=True, help="the directory for data and logs")
    add("--database", help="a postgresql:// URL or an SQLite file; default: DATA/trades.db")
    add("--port", type=int, default=8080, help="the page's port; the members use the next three")
    add("--udp-port", type=int, default=9000, help="the first of the members' UDP ports")
    stopping = threading.Event()
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, lambda *_: stopping.set())
    run(parser.parse_args(), stopping)


if __name__ == "__main__":
    main()
