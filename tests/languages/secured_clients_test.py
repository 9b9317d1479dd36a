"""Runs members and clients in several languages with certificates, and then with a users file.

    python secured_clients_test.py MEMBER_COMMAND CLIENT_COMMAND [MEMBER_COMMAND CLIENT_COMMAND]...

The commands are the visitors examples. `bindings/python/check languages` runs this script.
"""

import os
import pathlib
import shlex
import subprocess
import sys
import tempfile

from members import PATIENCE_SECONDS, TERN, running_cluster

MEMBERS = [shlex.split(command) for command in sys.argv[1::2]]
CLIENTS = [shlex.split(command) for command in sys.argv[2::2]]
MODE_REQUIRE = 3
# C's exit() runs the libraries' exit handlers while the driver's thread is in a handshake.
EXIT_WHILE_CONNECTING = """
import ctypes, sys, threading, time, tern_cluster
threading.Thread(target=tern_cluster.Client(sys.argv[1]).call, args=["Ada"]).start()
time.sleep(float(sys.argv[2]))
ctypes.PyDLL(None).exit(0)
"""


def visit(client, cluster, **environment):
    return subprocess.run(
        [*client, cluster.endpoints, "Ada"],
        env={**os.environ, **environment},
        check=False,
        capture_output=True,
        text=True,
        timeout=PATIENCE_SECONDS,
    )


def expect_all_served(cluster, **environment):
    for number, client in enumerate(CLIENTS, 1):
        result = visit(client, cluster, **environment)
        assert result.stdout == f"Hello Ada, you are visitor {number}\n", result


def check_certificates(certs):
    def issue(name, role):
        subprocess.check_output([TERN, "certs", "issue", certs, name, role])
        return str(certs / name)

    subprocess.check_output([TERN, "certs", "init", certs])
    web = issue("web", "client")
    commands = [[*it, "--certs", issue(f"m{n}", f"member:{n}")] for n, it in enumerate(MEMBERS)]
    with running_cluster(*commands) as cluster:
        for member in cluster.members:
            assert member.metrics()["aeron_driver_security_mode"] == MODE_REQUIRE
        expect_all_served(cluster, TERN_DRIVER_CERTS=web)
        for step in range(30):
            subprocess.check_call(
                [sys.executable, "-c", EXIT_WHILE_CONNECTING, cluster.endpoints, str(step / 2500)],
                env={**os.environ, "TERN_DRIVER_CERTS": web},
                timeout=PATIENCE_SECONDS,
            )


def check_users(users, credentials):
    users.write_text("web s3cret client\n")
    credentials.write_text("web:s3cret\n")
    with running_cluster(*[[*member, "--users", users] for member in MEMBERS]) as cluster:
        for client in CLIENTS:
            result = visit(client, cluster)
            assert "failed authentication" in result.stderr, result
        expect_all_served(cluster, TERN_CLUSTER_CREDENTIALS_FILE=str(credentials))


if __name__ == "__main__":
    if not CLIENTS or len(MEMBERS) != len(CLIENTS):
        sys.exit(__doc__)
    os.umask(0o077)
    with tempfile.TemporaryDirectory() as scratch:
        check_certificates(pathlib.Path(scratch, "certs"))
        check_users(pathlib.Path(scratch, "users"), pathlib.Path(scratch, "credentials"))
    print("2 passed, 0 failed")
