#!/usr/bin/env python3
"""Shows that Prometheus takes what `tern metrics` tells: metrics_test.py TERN PROMETHEUS_DIRECTORY JAVA...

    TERN                  the binary
    PROMETHEUS_DIRECTORY  where ./dev has unpacked Debian's packages
    JAVA...               words that start a class of tests/interop/java

A node of ours and one of upstream's run on a machine of their own (unshare), with an exporter each:
  formats   promtool and the reference parser of OpenMetrics accept what both tell
  server    who may ask, and how much
  alerts    the cluster alerts fire on the faults that they name (alert_rules.py)
  scrape    Prometheus reads both, knows every metric of the dashboard, and an alert fires for a
            node that is killed
"""

import contextlib
import http
import importlib
import json
import pathlib
import re
import socket
import subprocess
import sys
import threading
import time
import urllib.parse
import urllib.request
from collections.abc import Iterator, Sequence

from alert_rules import check_alert_rules
from nodes import (
    PATIENCE_S,
    await_line,
    await_that,
    members,
    own_node,
    run_on_own_machine,
    running,
    say,
    scratch_directory,
)

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
LABELS = re.compile(r'"(?:[^"\\]|\\.)*"')


def once(tern: str, node: pathlib.Path, *options: str) -> str:
    command = [tern, "metrics", "--once", f"{node}/cluster", f"{node}/archive", *options]
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout


def check_formats(tern: str, prometheus: pathlib.Path, directory: pathlib.Path) -> None:
    """Both formats; what the parser of OpenMetrics finds is what stands in the other."""
    text = once(tern, directory)
    promtool = subprocess.run(
        [prometheus / "usr/bin/promtool", "check", "metrics"], input=text, text=True, check=False
    )
    assert promtool.returncode == 0, f"promtool does not like the metrics of {directory}"
    parser = importlib.import_module("prometheus_client.openmetrics.parser")
    openmetrics = once(tern, directory, "--format", "openmetrics")
    families = list(parser.text_string_to_metric_families(openmetrics))
    names = {sample.name for family in families for sample in family.samples}
    told = {line.split("{")[0].split(" ")[0] for line in text.splitlines() if line[0] != "#"}
    assert names == told, names ^ told
    for name in ["aeron_driver_up", "aeron_archive_up", "aeron_cluster_node_role"]:
        assert name in names, f"{directory} has no {name}"
    say(f"  {directory.name}: {len(names)} metrics in both formats")


def answer(port: int, request: bytes) -> bytes:
    """All that the server says to these bytes, until it hangs up."""
    with socket.create_connection(("127.0.0.1", port), timeout=PATIENCE_S) as client:
        client.sendall(request)
        said = b""
        while piece := client.recv(65536):
            said += piece
    return said


def check_split_requests(port: int) -> None:
    """TCP may deliver a request in pieces that end anywhere."""
    request = b"GET /healthz HTTP/1.1\r\nHost: localhost\r\nAccept: */*\r\n\r\n"
    for cut in range(1, len(request)):
        with socket.create_connection(("127.0.0.1", port), timeout=PATIENCE_S) as client:
            client.sendall(request[:cut])
            # The server has one thread: once it has served this, it has read the first piece.
            answer(port, request)
            client.sendall(request[cut:])
            response = client.recv(65536)
        assert response.startswith(b"HTTP/1.1 200 "), (cut, response)
    say("  a request may arrive in two pieces")


def check_server(port: int) -> None:
    def status(request: str) -> int:
        return int(answer(port, request.encode()).split(b" ")[1])

    get = "GET {} HTTP/1.1\r\nHost: {}\r\n{}\r\n"
    here = f"127.0.0.1:{port}"
    assert status(get.format("/metrics", here, "")) == 200
    assert status(get.format("/healthz?x=1", "localhost", "")) == 200
    assert (
        status(get.format("/", socket.gethostname(), f"Origin: http://{socket.gethostname()}\r\n"))
        == 200
    )
    assert status(get.format("/etc/passwd", here, "")) == 404
    assert status(get.format("/metrics", "rebound.example", "")) == 403
    assert status(get.format("/metrics", here, "Origin: http://rebound.example\r\n")) == 403
    assert status(get.format("/metrics", here, "Origin: null\r\n")) == 403
    assert status(get.format("/metrics", here, "Host: localhost\r\n")) == 400
    assert status("GET /metrics HTTP/1.1\r\n\r\n") == 400
    assert status("nonsense\r\n\r\n") == 400
    assert status(get.format("/metrics", here, "").replace("GET", "POST")) == 405
    assert status(get.format("/metrics", here, "Content-Length: 5\r\n") + "hello") == 413
    assert status(get.format("/metrics", here, "X: " + 9000 * "x" + "\r\n")) == 431
    assert status(get.format("/" + 9000 * "x", here, "")) == 431
    head = answer(port, get.format("/metrics", here, "").replace("GET", "HEAD").encode())
    assert head.endswith(b"\r\n\r\n") and b"nosniff" in head and b"Access-Control" not in head, head
    say("  who may not ask is told so")

    # Those who never end their request, a byte now and then, keep nobody waiting.
    slow = [socket.create_connection(("127.0.0.1", port)) for _ in range(40)]
    begin = time.monotonic()
    answers = []
    asker = threading.Thread(
        target=lambda: answers.append(status(get.format("/healthz", here, "")))
    )
    asker.start()
    while asker.is_alive() and time.monotonic() < begin + PATIENCE_S:
        for client in slow:
            with contextlib.suppress(OSError):
                client.send(b"G")
        asker.join(0.5)
    assert answers == [200], answers
    for client in slow:
        client.settimeout(PATIENCE_S)
        with client, contextlib.suppress(ConnectionResetError):
            assert client.recv(1) == b""
    say(f"  who does not end a request is hung up on after {time.monotonic() - begin:.0f} s")


class Prometheus:
    """A server of its own, which looks every second."""

    def __init__(self, directory: pathlib.Path, targets: dict[str, str], rules: str) -> None:
        self.directory = directory
        self.url = "http://127.0.0.1:9090"
        (directory / "rules.yml").write_text(re.sub(r"for: \d+\w", "for: 1s", rules))
        jobs = [
            {"targets": [place], "labels": {"instance": instance}}
            for instance, place in targets.items()
        ]
        configuration = {  # JSON is YAML
            "global": {
                "scrape_interval": "1s",
                "scrape_timeout": "1s",
                "evaluation_interval": "1s",
            },
            "rule_files": [str(directory / "rules.yml")],
            "scrape_configs": [{"job_name": "aeron", "static_configs": jobs}],
        }
        (directory / "prometheus.yml").write_text(json.dumps(configuration))

    def command(self, program: pathlib.Path) -> list[str]:
        return [
            str(program / "usr/bin/prometheus"),
            f"--config.file={self.directory}/prometheus.yml",
            f"--storage.tsdb.path={self.directory}/data",
            "--web.listen-address=127.0.0.1:9090",
        ]

    def query(self, expression: str) -> dict[str, float]:
        """The values by instance."""
        url = f"{self.url}/api/v1/query?" + urllib.parse.urlencode({"query": expression})
        try:
            with urllib.request.urlopen(url) as reply:
                result = json.load(reply)["data"]["result"]
        except urllib.error.HTTPError as error:
            if error.code == http.HTTPStatus.SERVICE_UNAVAILABLE:  # it starts
                return {}
            raise AssertionError(f"{expression}: {error.read().decode()}") from error
        except urllib.error.URLError:  # it has not begun to
            return {}
        return {one["metric"].get("instance", ""): float(one["value"][1]) for one in result}


def expressions(dashboard: str) -> Iterator[str]:
    for panel in json.loads(dashboard)["panels"]:
        for target in panel.get("targets", []):
            expression: str = target["expr"]
            yield (
                expression.replace("$__rate_interval", "10s")
                .replace("$job", ".*")
                .replace("$instance", ".*")
            )


def check_scrape(prometheus: Prometheus, dashboard: str, ours: subprocess.Popen[bytes]) -> None:
    both = {"ours": 1.0, "upstreams": 1.0}
    await_that("both nodes to be read", lambda: prometheus.query("aeron_driver_up") == both)
    assert prometheus.query("up") == both
    await_that(
        "both leaders to have committed their logs",
        lambda: prometheus.query("aeron_cluster_uncommitted_bytes") == dict.fromkeys(both, 0.0),
    )
    asked = list(expressions(dashboard))  # those for rates need a few scrapes

    def all_answered() -> bool:
        asked[:] = [expression for expression in asked if not prometheus.query(expression)]
        return not asked

    try:
        await_that(f"{len(asked)} queries of the dashboard to be answered", all_answered)
    except TimeoutError as error:
        raise AssertionError(f"nothing answers {asked}") from error
    firing = 'ALERTS{alertstate="firing", alertname="AeronDriverDown"}'
    assert prometheus.query(firing) == {}
    ours.kill()
    await_that(
        "an alert for the killed node alone", lambda: prometheus.query(firing) == {"ours": 1.0}
    )


def check_manual(program: pathlib.Path, scratch: pathlib.Path, rules: str) -> None:
    """The configuration that docs/monitoring.md shows."""
    manual = (ROOT / "docs" / "monitoring.md").read_text()
    [configuration] = re.findall(r"```yaml\n(.*?)```", manual, re.DOTALL)
    directory = scratch / "prometheus"
    directory.mkdir()
    (directory / "aeron.yml").write_text(rules)
    file = directory / "prometheus.yml"
    file.write_text(configuration.replace("/etc/prometheus", str(directory)))
    subprocess.run([program / "usr/bin/promtool", "check", "config", file], check=True)


def run(tern: str, program: pathlib.Path, java: Sequence[str], scratch: pathlib.Path) -> None:
    ours, theirs = scratch / "ours", scratch / "upstreams"
    for directory in [ours, theirs]:
        directory.mkdir()
    upstreams = [
        *java,
        "UpstreamNode",
        f"{theirs}/aeron",
        str(theirs),
        members(1, first=1),
        "0",
        "counter",
    ]
    with contextlib.ExitStack() as processes:

        def start(name: str, *command: str) -> subprocess.Popen[bytes]:
            return processes.enter_context(running(*command, log=scratch / f"{name}.log"))

        node = start("node", *own_node(tern, ours, 0, members(1), "-Dtern.metrics.listen=0"))
        start("upstream", *upstreams)
        own = await_line(scratch / "node.log", r"metrics at http://127.0.0.1:(\d+)/metrics")
        places = {}
        for directory in [ours, theirs]:
            name = f"metrics-{directory.name}"
            start(
                name,
                tern,
                "metrics",
                "--listen",
                "0",
                f"{directory}/cluster",
                f"{directory}/archive",
            )
            places[directory.name] = await_line(scratch / f"{name}.log", r"http://(\S+)/metrics")
        await_line(scratch / "node.log", "LEADER in leadership term 0: ready")
        await_line(scratch / "upstream.log", "STARTED")
        is_leader = [tern, "cluster-tool", f"{theirs}/cluster", "is-leader"]
        await_that(
            "upstream's node to lead",
            lambda: subprocess.run(is_leader, check=False, capture_output=True).returncode == 0,
        )
        for directory in [ours, theirs]:
            check_formats(tern, program, directory)
        check_split_requests(int(places["ours"].split(":")[1]))
        check_server(int(places["ours"].split(":")[1]))
        request = f"GET /metrics HTTP/1.1\r\nHost: localhost:{own}\r\n\r\n"
        assert b"\naeron_archive_up{" in answer(int(own), request.encode())
        overview = answer(int(own), request.replace("/metrics", "/api/v1/overview").encode())
        assert b'"component":"CONSENSUS_MODULE"' in overview, overview
        printed = [
            subprocess.run(
                [tern, "metrics", option], check=True, stdout=subprocess.PIPE, text=True
            ).stdout
            for option in ["--print-alerts", "--print-dashboard"]
        ]
        check_manual(program, scratch, printed[0])
        check_alert_rules(program / "usr/bin/promtool", scratch, printed[0])
        server = Prometheus(scratch, places, printed[0])
        start("prometheus", *server.command(program))
        check_scrape(server, printed[1], node)


def main(arguments: Sequence[str]) -> None:
    tern, program, *java = arguments
    sys.path.append(f"{program}/usr/lib/python3/dist-packages")
    with scratch_directory("tern-metrics-") as scratch:
        run(tern, pathlib.Path(program), java, scratch)


if __name__ == "__main__":
    sys.exit(run_on_own_machine(main))
