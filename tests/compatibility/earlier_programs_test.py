"""Runs the C and Python examples of release 0.3 unchanged, as one cluster and as its clients.

tests/install/release_test.py runs this in a scratch directory, with today's wheel installed. The
argument is the directory of today's libtern.so.1.
"""

import os
import pathlib
import re
import subprocess
import sys

from members import PATIENCE_SECONDS, Cluster, Member, running_cluster, wait_for

ROOT = pathlib.Path(__file__).resolve().parents[2]
RELEASE = "18747f8"
EXAMPLES = "bindings/python/examples"


def run(*command: str) -> str:
    return subprocess.check_output(command, text=True, timeout=PATIENCE_SECONDS)


def build_c_example() -> None:
    """Uses no file of today's Tern. A linker takes only the soname and the versioned symbols from a
    shared library, so empty functions give the same program as that release's library would."""
    header = pathlib.Path("tern/capi/tern.h").read_text()
    names = re.findall(r"^\w[\w *]+ (tern_\w+)\(", header, re.MULTILINE)
    pathlib.Path("symbols.c").write_text("".join(f"void {name}(void) {{}}\n" for name in names))
    interface = "-Wl,-soname,libtern.so.1,--version-script=tern/capi/libtern.map"
    run("gcc", "-shared", "-fPIC", interface, "symbols.c", "-o", "symbols.so")
    run("gcc", "-I.", "-Wl,-z,now", "examples/visitors.c", "symbols.so", "-o", "visitors")


def make_leader(cluster: Cluster, member: Member) -> None:
    wait_for("the transfer", lambda: cluster.leader().tool("transfer-leadership", str(member.id)))
    assert cluster.leader() is member


def main(library_directory: str) -> None:
    archive = os.path.abspath("earlier.tar")
    run(
        "git", "-C", str(ROOT), "archive", "-o", archive, RELEASE, "tern/capi", "examples", EXAMPLES
    )
    run("tar", "-xf", archive)
    build_c_example()
    c = ["env", f"LD_LIBRARY_PATH={library_directory}", "./visitors"]
    python = [sys.executable, f"{EXAMPLES}/visitors.py"]
    clients = [[*c, "greet"], [sys.executable, f"{EXAMPLES}/visitors_client.py"]]
    count = 0
    with running_cluster(c, python, python) as cluster:
        for member in cluster.members:  # Each loads a snapshot, and then replies as the leader.
            assert cluster.leader().tool("snapshot")
            member.process.terminate()
            assert member.await_exit() == 0
            member.start()
            member.await_output(": ready")
            make_leader(cluster, member)
            for client in clients:
                count += 1
                reply = run(*client, cluster.endpoints, "Ada")
                assert reply == f"Hello Ada, you are visitor {count}\n", reply


if __name__ == "__main__":
    main(sys.argv[1])
