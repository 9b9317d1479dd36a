"""Runs the journal in C and two other languages as one cluster, with the HTTP API on each member.

    python reads_test.py MEMBER_COMMAND MEMBER_COMMAND

`bindings/python/check languages` runs this script.
"""

import base64
import contextlib
import http.client
import json
import os
import pathlib
import re
import shlex
import subprocess
import sys
import tempfile

import tern_cluster as tern
from members import PATIENCE_SECONDS, running_cluster, wait_for

HERE = pathlib.Path(__file__).resolve().parent


def compile_journal(program):
    library = pathlib.Path(tern.__file__).with_name("libtern.so.1")
    flags = [
        "-std=c99",
        "-Wall",
        "-Wextra",
        "-Werror",
        f"-I{HERE.parents[1]}",
        f"-Wl,-rpath,{library.parent}",
    ]
    subprocess.check_call(["cc", *flags, HERE / "journal.c", library, "-o", program])


def ask(member, user, route, body=None):
    """Returns the first response that is not 503. A call's body is also its key."""
    member.await_output("HTTP API at")
    port = int(re.search(r"HTTP API at http://127.0.0.1:(\d+)", member.output())[1])
    headers = {"Authorization": b"Basic " + base64.b64encode(f"{user}:s3cret".encode())}
    if route == "call":
        headers["Idempotency-Key"] = body

    def attempt():
        connection = http.client.HTTPConnection("127.0.0.1", port, timeout=PATIENCE_SECONDS)
        with contextlib.closing(connection):
            connection.request("GET" if body is None else "POST", f"/v1/{route}", body, headers)
            response = connection.getresponse()
            return response.status != 503 and [response.read().decode()]

    return wait_for(f"member {member.id} to serve /v1/{route}", attempt)[0]


def check_reads(members, expected):
    streams = []
    for member in members:
        failure = json.loads(ask(member, "ada", "query", "?"))
        assert failure["error"] == "failed" and "`tern errors`" in failure["message"], failure
        for user in ("ada", "bob"):
            assert ask(member, user, "query", "count") == f"{user}:{len(expected)}"
        streams.append(json.loads(ask(member, "ada", "events"))["events"])
    assert [event["data"] for event in streams[0]] == expected, streams
    assert all(stream == streams[0] for stream in streams), streams


def check_cluster(cluster, in_c, credentials):
    expected = []
    for member in cluster.members:
        for user in ("ada", "bob"):
            expected.append(f"{user}:{member.id}")
            for asked in (member, cluster.members[member.id - 1]):
                assert ask(asked, user, "call", str(member.id)) == str(len(expected))

    environment = {**os.environ, "TERN_CLUSTER_CREDENTIALS_FILE": str(credentials)}
    printed = subprocess.check_output(
        [in_c, "check", cluster.endpoints], env=environment, text=True, timeout=PATIENCE_SECONDS
    )
    expected.append("ops:c")
    assert printed.split() == expected, printed
    check_reads(cluster.members, expected)

    leader = cluster.leader()
    assert leader.tool("snapshot")
    leader.kill()
    leader.start()
    leader.await_output(": ready")
    assert ask(leader, "bob", "call", "0") == "2"
    check_reads(cluster.members, expected)


def main(commands):
    os.umask(0o077)
    with tempfile.TemporaryDirectory() as scratch:
        in_c, users, credentials = (pathlib.Path(scratch, it) for it in ("journal", "users", "ops"))
        compile_journal(in_c)
        users.write_text("ada s3cret client\nbob s3cret client\nops s3cret operator\n")
        credentials.write_text("ops:s3cret\n")
        flags = ["--http", "127.0.0.1:0", "--users", users, "--credentials", credentials]
        flags.append("-Dtern.cluster.event.readers=ada,bob")
        with running_cluster(*[[*command, *flags] for command in [[in_c], *commands]]) as cluster:
            check_cluster(cluster, in_c, credentials)
    print("1 passed, 0 failed")


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    main(map(shlex.split, sys.argv[1:]))
