"""A file that says who has access cannot be used in full. http_test.py runs these."""

import os
import pathlib
import shutil
import ssl
import subprocess
from collections.abc import Callable

from events_test import BIN, run
from http_rig import Caller, Server, until
from operations_test import Operations
from proxies_test import OWN, basic, make_public_certificate


def await_health(*, is_good: bool) -> None:
    command = [str(BIN / "tern"), "health", "d"]
    until(lambda: subprocess.run(command, check=False, capture_output=True).returncode != is_good)


def write_users(text: str, mode: int = 0o600) -> None:
    pathlib.Path("next").write_text(text)
    os.chmod("next", mode)
    os.rename("next", "users")


def status_of_user(member: Server, name: str) -> int:
    return Caller(member.port).call(authorization=basic(f"{name}:s")).status


def status_of_holder(member: Server, directory: str, authority: str = "c/ca.pem") -> int:
    context = ssl.create_default_context(cafile=authority)
    context.load_cert_chain(f"{directory}/cert.pem", f"{directory}/key.pem")
    return Caller(member.port, context).call().status


class AccessFilesTest(Operations):
    def setUp(self) -> None:
        super().setUp()
        for words in [
            "init c",
            "issue c m member:0",
            "issue c stays client",
            "issue c goes client",
        ]:
            run(f"tern certs {words}")

    def test_twenty_thousand_users(self) -> None:
        lines = [f"user{it}-{'x' * 50} s client\n" for it in range(20_000)]
        first, last = (it.split()[0] for it in (lines[0], lines[-1]))
        write_users("".join(lines[:1000]))
        member = self.member("--certs c/m --http-insecure --users users")
        self.assertEqual(status_of_user(member, first), 200)
        write_users("".join(lines[1:]))
        until(lambda: status_of_user(member, last) == 200)
        self.assertEqual(status_of_user(member, first), 401)
        await_health(is_good=True)

    def test_a_faulty_users_file_removes_users_and_fails_the_health_check(self) -> None:
        both, one = "stays s client\ngoes s client\n", "stays s client\nnew s client\n"
        write_users(both)
        member = self.member("--certs c/m --http-insecure --users users")
        # The statuses of a user that stays, one that goes, a new one, and /v1/ready.
        faults: list[tuple[Callable[[], object], list[int]]] = [
            (lambda: write_users(one + "half a\n"), [200, 401, 401, 200]),
            (lambda: write_users(one, 0o644), [200, 401, 401, 200]),
            (lambda: write_users(""), [401, 401, 401, 200]),
            (lambda: os.truncate("users", 17 << 20), [503] * 4),
            (lambda: os.remove("users"), [503] * 4),
        ]
        for spoil, expected in faults:
            spoil()
            await_health(is_good=False)
            until(lambda: status_of_user(member, "goes") != 200)
            statuses = [status_of_user(member, it) for it in ["stays", "goes", "new"]]
            statuses.append(Caller(member.port).send("GET /v1/ready").status)
            self.assertEqual(statuses, expected)
            write_users(both)
            await_health(is_good=True)
            until(lambda: status_of_user(member, "goes") == 200)

    def test_a_faulty_peers_file_revokes_peers_and_fails_the_health_check(self) -> None:
        member = self.member("--certs c/m")
        peers = pathlib.Path("c/m/peers")
        intact = peers.read_text()
        faults: list[tuple[Callable[[], object], int]] = [
            (lambda: peers.write_text(intact.replace("goes client", "goes revokd")), 200),
            (peers.unlink, 403),
        ]
        for spoil, expected in faults:
            spoil()
            await_health(is_good=False)
            until(lambda: status_of_holder(member, "c/goes") == 403)
            self.assertEqual(status_of_holder(member, "c/stays"), expected)
            peers.write_text(intact)
            await_health(is_good=True)
            until(lambda: status_of_holder(member, "c/goes") == 200)
        pathlib.Path("c/m/ca.pem").write_text("")
        await_health(is_good=False)
        self.assertEqual(status_of_holder(member, "c/stays"), 200)

    def test_a_faulty_file_of_authorities_vouches_for_nobody(self) -> None:
        for words in ["init partners", "issue partners bank client"]:
            run(f"tern certs {words}")
        shutil.copy("partners/ca.pem", "callers.pem")
        make_public_certificate()
        member = self.member(f"--certs c/m {OWN} -Dtern.http.client.ca.file=callers.pem")
        self.assertEqual(status_of_holder(member, "partners/bank", "own.pem"), 200)
        pathlib.Path("callers.pem").write_text("")
        await_health(is_good=False)
        self.assertEqual(status_of_holder(member, "partners/bank", "own.pem"), 403)
        self.assertEqual(status_of_holder(member, "c/stays", "own.pem"), 200)
        shutil.copy("partners/ca.pem", "callers.pem")
        await_health(is_good=True)
        self.assertEqual(status_of_holder(member, "partners/bank", "own.pem"), 200)
