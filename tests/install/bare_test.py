#!/usr/bin/env python3
"""Uses Tern as an ordinary user of a bare Debian system, which is made as in debian_test.py.

bare_test.py CODENAME install DIST   uses what `./dev release` has built, without a compiler
bare_test.py CODENAME dev COMMAND... runs each `./dev COMMAND` in a clone, as a user with sudo

The README's two commands are `run test`. Between them, that user also follows the rest of the README
and the tutorial. The COMMAND `tutorial` does only that.
"""

import os
import pathlib
import shutil
import sys
import tempfile
import time

from debian_test import SKIPPED, Container, Network, may_run_containers, unpack_fresh_debian
from link_test import ROOT, run

BUILD_S = 4 * 3600
FIRST_REPLY_S = 60  # This is a promise to users, and several times what the steps take.
APT_INSTALL = (
    "DEBIAN_FRONTEND=noninteractive apt-get install -qq --no-install-recommends >/dev/null"
)

INSTALL_WHEEL = """
for compiler in cc gcc g++ clang; do command -v $compiler && exit 1; done
python3 -m venv venv
venv/bin/pip install --quiet /mnt/tern_cluster-*.whl
"""

SERVE = """
members=localhost:9000,localhost:9100,localhost:9200
for id in 0 1 2; do
    venv/bin/python visitors.py --data data$id --members $members --id $id --http 808$id &
done
for id in 0 1 2; do
    until curl -sfw '\\n' -H "Idempotency-Key: $id" -d Ada localhost:808$id/v1/call; do
        sleep 0.1
    done
done
venv/bin/tern status --endpoints $members
"""


def as_user(
    root: pathlib.Path, user: str, script: str, seconds: float, network: Network | None = None
) -> str:
    become = ["setpriv", f"--reuid={user}", f"--regid={user}", "--init-groups", "--reset-env"]
    become.append("--pdeathsig=keep")  # Otherwise the container would outlive an interrupted test.
    # The first process of a container has to reap orphans, so the shell must not replace itself.
    command = [*become, "bash", "-ec", f"cd\n{script}\nexit"]
    volumes = {pathlib.Path("/sys"): "/sys"}
    with Container(root, command, network=network, shm="50%", volumes=volumes) as container:
        return container.await_end(seconds)


def prepare(root: pathlib.Path, codename: str, packages: str) -> None:
    """The system finds and trusts the same package servers as this machine."""
    unpack_fresh_debian(root, codename)
    assert f"VERSION_CODENAME={codename}" in (root / "usr/lib/os-release").read_text()
    shared = ["/etc/hosts", "/etc/resolv.conf", "/usr/local/share/ca-certificates"]
    run("cp", "--recursive", "--dereference", "--parents", *filter(os.path.exists, shared), root)
    setup = f"apt-get update -qq; {APT_INSTALL} passwd {packages}; useradd --create-home ada"
    as_user(root, "root", setup, BUILD_S)


def install(root: pathlib.Path, codename: str, dist: str) -> None:
    prepare(root, codename, "python3-venv curl ca-certificates")
    shutil.copytree(dist, root / "mnt", dirs_exist_ok=True)
    shutil.copy(ROOT / "bindings/python/examples/visitors.py", root / "home/ada")
    version = run(ROOT / "dev", "version").strip()
    with Network() as network:
        deadline = time.monotonic() + FIRST_REPLY_S
        as_user(root, "ada", INSTALL_WHEEL, FIRST_REPLY_S)
        output = as_user(root, "ada", SERVE, deadline - time.monotonic(), network)
        print(f"The service replied after {FIRST_REPLY_S + time.monotonic() - deadline:.0f} s.")
        assert all(f"Hello Ada, you are visitor {count}" in output for count in [1, 2, 3])
        assert output.split("RELEASE\n")[1].count(f" tern-{version}\n") == 3

        as_user(root, "ada", "/mnt/tern-*-linux-* demo", BUILD_S, network)
        if codename == "bookworm":  # The Debian packages depend on its libraries.
            as_user(root, "root", f"{APT_INSTALL} /mnt/*.deb", BUILD_S)
            as_user(root, "ada", "tern demo", BUILD_S, network)


def follow_tutorial(root: pathlib.Path) -> None:
    """The pages use fixed ports, so they run in their own network once the downloads are done."""
    downloads = f"sudo {APT_INSTALL} curl sqlite3\n./dev example --help"
    as_user(root, "ada", f"cd tern\n{downloads}", BUILD_S)
    pages = "python3 tests/docs/run_pages.py --as-reader README.md docs/first-cluster.md"
    with Network() as network:
        as_user(root, "ada", f"cd tern\n{pages}", BUILD_S, network)


def develop(root: pathlib.Path, codename: str, *commands: str) -> None:
    prepare(root, codename, "sudo")
    (root / "etc/sudoers.d/ada").write_text("ada ALL=(ALL) NOPASSWD: ALL\n")
    run("git", "clone", "--quiet", ROOT.as_uri(), root / "home/ada/tern")
    as_user(root, "root", "chown --recursive ada: /home/ada", BUILD_S)
    for command in commands:
        if command in ("tutorial", "test"):  # The tests would install what the pages might forget.
            follow_tutorial(root)
        if command != "tutorial":
            as_user(root, "ada", f"cd tern\n./dev {command}", BUILD_S)


def main(codename: str, step: str, *arguments: str) -> int:
    if not may_run_containers():
        return SKIPPED
    # /tmp may be too small for a build, and may forbid programs such as sudo.
    with tempfile.TemporaryDirectory(prefix="tern-bare-", dir="/var/tmp") as scratch:
        if step == "install":
            install(pathlib.Path(scratch) / "root", codename, *arguments)
        else:
            develop(pathlib.Path(scratch) / "root", codename, *arguments)
    return 0


if __name__ == "__main__":
    if len(sys.argv) < 4 or sys.argv[2] not in ("install", "dev"):
        sys.exit(__doc__)
    sys.exit(main(*sys.argv[1:]))
