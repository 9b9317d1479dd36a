"""The clients while their cluster changes, and a browser with a user's credentials."""

import base64
import hashlib
import pathlib
import signal
import subprocess
import tempfile
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor

from driven_client import DrivenClient, Driver, Operation, ids
from fixture import COMMANDS, MEMBER, TERN, Page, address, browser, page_origin
from fronts import running_front
from members import PATIENCE_SECONDS, running_cluster, wait_for

END = b"end"


def run(*words, **options):
    return subprocess.run(words, check=True, capture_output=True, **options).stdout


class Changes(unittest.TestCase):
    """Every call succeeds once, and no reader misses an event."""

    def setUp(self):
        self.certs = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "certs")
        run(TERN, "certs", "init", self.certs, "--mode", "accept")
        for name, role in [("web", "client"), *((f"m{i}", f"member:{i}") for i in range(3))]:
            run(TERN, "certs", "issue", self.certs, name, role)
        command = [*MEMBER[:-1], "{spare_port}", "--http-insecure"]
        self.members = self.enterContext(running_cluster(command, command, command)).members
        self.addresses = list(map(address, self.members))
        self.drivers = [Driver(COMMANDS[it]) for it in ["go", "python", "typescript"]]
        for driver in self.drivers:
            self.addCleanup(driver.close)
        self.calls = []

    def connect(self, addresses, **options):
        clients = list(map(DrivenClient, self.drivers))
        for client in clients:
            options |= {"members": addresses, "timeout": PATIENCE_SECONDS, "attempt_timeout": 1}
            client.open(**options).value()
            self.addCleanup(lambda client=client: client.close().value())
        return clients

    def call_during(self, clients, change):
        is_over = threading.Event()

        def keep_calling(client):
            while not is_over.wait(0.05):
                calls = client.start([Operation("call", f"emit {next(ids)}") for _ in range(3)])
                self.calls += [it for it in calls if it.value() == ""]

        with ThreadPoolExecutor() as pool:
            callers = [pool.submit(keep_calling, client) for client in clients]
            self.await_calls = lambda: self.await_more(callers)
            try:
                change()
            finally:
                is_over.set()
        for caller in callers:
            caller.result()

    def await_more(self, callers):
        goal = len(self.calls) + 18
        wait_for("calls", lambda: len(self.calls) >= goal or any(it.done() for it in callers))

    def restart_each(self, change_command=lambda member: None):
        for member in self.members:
            member.process.terminate()
            self.assertEqual(member.await_exit(), 0)
            self.await_calls()
            change_command(member)
            member.start()
            member.await_output(": ready")

    def silence_one(self):
        self.members[0].process.send_signal(signal.SIGSTOP)
        self.await_calls()
        self.await_calls()
        self.members[0].process.send_signal(signal.SIGCONT)
        run(TERN, "health", self.members[0].data, "--wait", "--timeout", str(PATIENCE_SECONDS))

    def switch_to_certificates(self):
        flags = ["-Dtern.cluster.event.readers=*", "--certs"]
        self.restart_each(lambda it: it.command.extend([*flags, f"{self.certs}/m{it.id}"]))
        for mode in ["seal", "require"]:
            run(TERN, "certs", "mode", self.certs, mode)
            for member in self.members:
                self.await_mode(member, {"seal": 2, "require": 3}[mode])
            self.await_calls()

    def await_mode(self, member, number):
        command = [TERN, "metrics", "--once", member.data]
        wait_for(
            "the mode",
            lambda: any(
                line.startswith(b"aeron_driver_security_mode") and line.endswith(b" %d" % number)
                for line in run(*command).splitlines()
            ),
        )

    def check(self, addresses):
        clients = self.connect(addresses)
        readers = [client.events(cursor="0", until=END.hex()) for client in clients]
        for change in [self.silence_one, self.switch_to_certificates]:
            self.call_during(clients, change)
        clients[0].call(b"emit " + END).value()
        expected = [it.data[5:].hex() for it in self.calls] + [END.hex()]
        for reader in readers:
            self.assertCountEqual([it[-1] for it in reader.value()], expected)

    def test_directly(self):
        self.check(self.addresses)
        web = {it: str(self.certs / f"web/{it}.pem") for it in ["ca", "cert", "key"]}
        clients = self.connect(self.addresses, **web)
        self.call_during(
            clients, lambda: self.restart_each(lambda it: it.command.remove("--http-insecure"))
        )
        self.assertEqual({client.call("who").reply() for client in clients}, {"web"})

    def test_behind_nginx(self):
        self.check([self.enterContext(running_front("nginx", self.addresses))])

    def test_behind_haproxy(self):
        self.check([self.enterContext(running_front("haproxy", self.addresses))])


class Browser(unittest.TestCase):
    def test_a_page_from_another_origin_works_over_tls_as_a_user(self):
        request = "req -x509 -newkey rsa:2048 -nodes -subj /CN=*.example.com -keyout public.key"
        run(
            "openssl",
            *request.split(),
            "-out",
            "public.pem",
            "-addext",
            "subjectAltName=IP:127.0.0.1",
        )
        key = run("openssl", "pkey", "-in", "public.key", "-pubout", "-outform", "der")
        pin = base64.b64encode(hashlib.sha256(key).digest()).decode()
        hashed = hashlib.sha256(b"page:s3cret").hexdigest()
        for name, text in [
            ("page-users", f"page sha256:{hashed} client\nedge x operator"),
            ("edge", "edge:x"),
        ]:
            pathlib.Path(name).touch(0o600)
            pathlib.Path(name).write_text(text)
        command = [
            *MEMBER,
            "--users",
            "page-users",
            "-Dtern.cluster.event.readers=page",
            "--credentials",
            "edge",
            "--http-origin",
            page_origin(),
        ]
        command += ["-Dtern.http.cert.file=public.pem", "-Dtern.http.key.file=public.key"]
        member = address(self.enterContext(running_cluster(command)).members[0])
        url = f"{page_origin()}/user.html#https://{member}"
        self.enterContext(browser(url, f"--ignore-certificate-errors-spki-list={pin}"))
        report = Page.reports.get(timeout=PATIENCE_SECONDS)
        self.assertEqual(report, ["page", "page", "shipped", "shipped", 413, "other_history"])
