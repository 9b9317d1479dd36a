#!/usr/bin/env python3
"""Installs the package `tern` into a fresh Debian, uses it as people do, and removes it again:
debian_test.py BUILD_DIRECTORY

The package is made from the build that the other tests use: that of `./dev package` takes minutes, and
differs in how it was optimised. The fresh Debian is made once, of Debian's packages, and kept in build/.
It is what an image of a container is, too: packaging/Dockerfile installs the package here, and the
members of packaging/compose.yaml run in namespaces as an engine would start them.
"""

import contextlib
import json
import os
import pathlib
import platform
import re
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Mapping, Sequence
from typing import Any, Self

import yaml
from link_test import PATIENCE_S, ROOT, run, run_quietly

SKIPPED = 77  # exit code
PACKAGING = ROOT / "packaging"
INSTALL_S = 10 * PATIENCE_S  # where others, far away, send packages
OWN_PROCESSES = ["unshare", "--mount", "--pid", "--fork", "--kill-child"]
OLDEST_GLIBC = (2, 34)  # of RHEL 9 and Amazon Linux 2023
ENABLED_SERVICES = ["tern-service@kv.service", "tern-service@echo.service"]
VERIFY_CHECKSUMS = ["verify", "-a", "-checksum", "CRC-32C"]
DEFAULT_SHM = "64m"  # of containers
SEARCH_PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
HOSTS = {"localhost": "127.0.0.1", "alpha": "127.0.0.2", "beta": "127.0.0.3", "gamma": "127.0.0.4"}

# ROOT SHM [VOLUME PLACE]... -- COMMAND...: enters a container.
ENTER = """
root=$1 shm=$2
shift 2
mount -t proc proc $root/proc
mount --rbind /dev $root/dev
mount -t tmpfs -o size=$shm,mode=1777 tmpfs $root/dev/shm
while [ "$1" != -- ]; do
    mount --bind $1 $root$2
    shift 2
done
shift
exec chroot $root "$@"
"""

# What systemd does with the units, as far as a container without it can do the same.
SERVICES = """
start() { # UNIT INSTANCE
    local command=$(sed -n "s/^ExecStart=//p" "/usr/lib/systemd/system/$1.service")
    (
        cd /var/lib/tern
        umask $(sed -n "s/^UMask=//p" "/usr/lib/systemd/system/$1.service")
        exec setpriv --reuid=tern --regid=tern --init-groups ${command//%i/$2}
    ) &
}
stop() { kill $1 && wait $1; }

useradd --groups tern ada
as_ada() { AERON_DIR=/dev/shm/aeron-tern setpriv --reuid=ada --regid=ada --init-groups "$@"; }

start tern-driver
driver=$!
tern health /dev/shm/aeron-tern --wait --timeout 60
as_ada tern subscribe --print --messages 1 & subscriber=$!
as_ada tern publish --messages 1 --text 'Hello Ada'
wait $subscriber
stop $driver

start tern-archive
archive=$!
tern health /var/lib/tern/archive --wait --timeout 60
stop $archive

start tern-node
node=$!
tern health /dev/shm/aeron-tern --wait --timeout 60
start tern-service@ counter
for _ in $(seq 100); do tern cluster-tool /var/lib/tern bootstrap && break; sleep 0.1; done
tern health /var/lib/tern --wait --timeout 60
as_ada tern cluster-tool /var/lib/tern shutdown --wait
wait
"""


RECORDING = """
tern archive -Daeron.archive.dir=/tmp/archive -Daeron.archive.record.checksum=CRC-32C &
archive=$!
tern health /tmp/archive --wait --timeout 60
tern record aeron:udp?endpoint=localhost:20121 --until-end &
tern publish --messages 100 --length 200 --verify
wait $!
kill $archive && wait $archive
"""

COMPLETION = """
source /usr/share/bash-completion/completions/tern
COMP_WORDS=(tern node --service k) COMP_CWORD=3
_tern
test "${COMPREPLY[*]}" = kv
"""


def sources(codename: str) -> str:
    """The Debian servers that this machine's apt uses, including that for security updates."""
    form = "deb $(REPO_URI) $(CODENAME) $(COMPONENT)"
    command = ["apt-get", "indextargets", "--format", form, "Created-By: Packages"]
    command += ["Origin: Debian"]
    if not (lines := run_quietly(*command)):
        run("apt-get", "update", "-qq")
        lines = run_quietly(*command)
    found = re.findall(rf"(deb \S+) {own_codename()}(-security)? main\n", lines)
    return "".join(f"{server} {codename}{suffix} main\n" for server, suffix in sorted(set(found)))


def own_codename() -> str:
    return platform.freedesktop_os_release()["VERSION_CODENAME"]


def unpack_fresh_debian(root: pathlib.Path, codename: str) -> None:
    fresh = ROOT / "build" / "install" / f"{codename}.tar"
    if not fresh.exists():
        fresh.parent.mkdir(parents=True, exist_ok=True)
        partial = fresh.with_suffix(".partial.tar")
        command = ["mmdebstrap", "--mode=root", "--variant=apt", "", str(partial), "-"]
        print("$", *command, flush=True)
        subprocess.run(command, check=True, input=sources(codename), text=True)
        partial.rename(fresh)
    root.mkdir()
    run("tar", "--extract", "--file", fresh, "--directory", root)


def make_package(build: pathlib.Path, directory: pathlib.Path) -> None:
    directory.mkdir()
    config = directory / "CPackConfig.cmake"
    config.write_text(f"""
        include({build}/CPackConfig.cmake)
        set(CPACK_COMPONENTS_ALL tern services)
        set(CPACK_DEBIAN_COMPRESSION_TYPE none)
    """)
    run("cpack", "--config", config, "-B", directory)


def files_in(root: pathlib.Path) -> set[str]:
    """Without what apt, dpkg and adduser write down for themselves."""
    journals = r"/(tmp|run|proc|dev|var/(log|cache)|var/lib/(apt|dpkg))/|/etc/(.*-|\.pwd\.lock)$"
    everything = (f"/{path.relative_to(root)}" for path in root.rglob("*"))
    return {path for path in everything if not re.match(journals, path)}


def verify_units(root: pathlib.Path) -> None:
    """By the systemd of this machine, with its targets; the root has none. Starting the node has
    to start the services that are enabled."""
    targets = root / "run" / "systemd"
    (targets / "system").mkdir(parents=True)
    for target in pathlib.Path("/usr/lib/systemd/system").glob("*.target"):
        shutil.copy(target, targets / "system")
    units = sorted(root.glob("usr/lib/systemd/system/tern-*"))
    names = {"driver", "archive", "node", "service@", "backup", "relay"}
    assert {unit.stem for unit in units} == {f"tern-{name}" for name in names}, units
    verify = ["systemd-analyze", "verify", f"--root={root}", "--man=no"]
    run(*verify, *(f"/{unit.relative_to(root)}" for unit in units))
    start = ["env", "SYSTEMD_LOG_LEVEL=debug", "SYSTEMD_LOG_TARGET=console", *verify]
    log = subprocess.run(
        [*start, "tern-node.service"], check=True, capture_output=True, text=True
    ).stderr
    jobs = set(re.findall(r"Installed new job (tern-\S+)/start", log))
    assert jobs == {"tern-node.service", *ENABLED_SERVICES}, jobs
    shutil.rmtree(targets)


class Image:
    """What packaging/Dockerfile makes of a root: its last stage."""

    def __init__(self) -> None:
        text = (PACKAGING / "Dockerfile").read_text().replace("\\\n", "")
        stage = text[text.rindex("\nFROM ") :]
        self.instructions = dict(
            line.split(maxsplit=1) for line in stage.splitlines() if line and line[0] != "#"
        )

    def installing(self) -> str:
        mount, command = self.instructions["RUN"].split(maxsplit=1)
        assert mount.endswith("target=/packages")
        return command

    def environment(self) -> dict[str, str]:
        return dict([self.instructions["ENV"].split("=", 1)])

    def health_check(self) -> list[str]:
        return words_of(self.instructions["HEALTHCHECK"].split("CMD ")[1])

    def entry_point(self) -> list[str]:
        return words_of(self.instructions["ENTRYPOINT"])


def words_of(instruction: str) -> list[str]:
    words: list[str] = json.loads(instruction)
    return words


class Network:
    """One that only its containers are in."""

    def __enter__(self) -> Self:
        self._holder = subprocess.Popen(
            ["unshare", "--net", "sh", "-c", "ip link set lo up && echo && exec sleep infinity"],
            stdout=subprocess.PIPE,
        )
        assert self._holder.stdout is not None
        assert self._holder.stdout.readline() == b"\n"
        return self

    def __exit__(self, *_: object) -> None:
        self._holder.kill()
        self._holder.wait()

    def entering(self) -> list[str]:
        return ["nsenter", "--net", f"--target={self._holder.pid}"]


class Container:
    """A command with mounts and processes of its own; without a network it has that of the machine."""

    def __init__(
        self,
        root: pathlib.Path,
        command: Sequence[str],
        *,
        network: Network | None = None,
        shm: str = DEFAULT_SHM,
        volumes: Mapping[pathlib.Path, str] | None = None,
        environment: Mapping[str, str] | None = None,
    ) -> None:
        print("$", shlex.join(command), flush=True)
        self._root = root
        self._environment = {"PATH": SEARCH_PATH, **(environment or {})}
        output, name = tempfile.mkstemp(prefix="tern-container-")
        self._output = pathlib.Path(name)
        self._unprinted = self._output.open("rb")
        mounts = [str(word) for volume in (volumes or {}).items() for word in volume]
        outside = [*(network.entering() if network else []), *OWN_PROCESSES]
        self._process = subprocess.Popen(
            [*outside, "bash", "-ec", ENTER, "-", str(root), shm, *mounts, "--", *command],
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=subprocess.STDOUT,
            env=self._environment,
        )
        os.close(output)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._process.kill()  # and with it all that it runs
        self._process.wait()
        self._print_output()
        self._unprinted.close()
        self._output.unlink()

    def _print_output(self) -> None:
        sys.stdout.flush()
        sys.stdout.buffer.write(self._unprinted.read())
        sys.stdout.flush()

    def first_process(self) -> int:
        """Of the command; raises an error when there is none any more."""
        parent = self._process.pid
        while True:
            children = pathlib.Path(f"/proc/{parent}/task/{parent}/children").read_text().split()
            if children and pathlib.Path(f"/proc/{children[0]}/root").samefile(self._root):
                return int(children[0])
            assert self._process.poll() is None, f"exit code {self._process.returncode}"
            time.sleep(0.01)

    def execute(self, command: Sequence[str]) -> str:
        """Beside what it runs, with the same environment."""
        inside = ["nsenter", "--all", "--root", "--wd", f"--target={self.first_process()}"]
        variables = [f"{name}={value}" for name, value in self._environment.items()]
        return run(*inside, "env", "-i", *variables, *command)

    def stop(self, grace_s: float) -> None:
        os.kill(self.first_process(), signal.SIGTERM)
        self.await_end(grace_s)

    def await_end(self, patience_s: float = PATIENCE_S) -> str:
        """It has to succeed; returns what it said."""
        deadline = time.monotonic() + patience_s
        while (status := self._process.poll()) is None:
            assert time.monotonic() < deadline, f"still running after {patience_s:.0f} s"
            self._print_output()
            time.sleep(0.05)
        assert status == 0, f"exit code {status}"
        return self._output.read_text()


def run_inside(root: pathlib.Path, command: Sequence[str], **options: Any) -> str:
    with Container(root, command, **options) as container:
        return container.await_end(INSTALL_S)


def first_steps() -> str:
    """The commands of the README that run a program that is installed."""
    return "\n".join(re.findall(r"```bash\n(.*?)```", (ROOT / "README.md").read_text(), re.DOTALL))


def start_member(
    root: pathlib.Path,
    image: Image,
    member: Mapping[str, Any],
    network: Network,
    disk: pathlib.Path,
) -> Container:
    place, secret_place = (volume.split(":")[1] for volume in member["volumes"])
    run("cp", "--archive", f"{root}{place}", disk)  # as an engine does with an empty volume
    user = image.instructions["USER"]
    naming = f'echo {member["hostname"]} >/proc/sys/kernel/hostname && exec "$@"'
    command = ["unshare", "--uts", "sh", "-c", naming, "-"]
    command += ["setpriv", f"--reuid={user}", f"--regid={user}", "--init-groups"]
    command += ["env", f"--chdir={image.instructions['WORKDIR']}"]
    # These containers share one network, so each listens on the port that it would publish.
    _, published, inner = member["ports"][0].split(":")
    command += image.entry_point()
    command += [word.replace(f":{inner}", f":{published}") for word in member["command"]]
    return Container(
        root,
        command,
        network=network,
        shm=member["shm_size"],
        volumes={disk: place, disk.parent / "secret": secret_place},
        environment=image.environment(),
    )


def run_cluster(root: pathlib.Path, image: Image, scratch: pathlib.Path) -> None:
    """The members of compose.yaml."""
    members: dict[str, Any] = yaml.safe_load((PACKAGING / "compose.yaml").read_text())["services"]
    certs = members.pop("certs")
    place = certs["volumes"][0].split(":")[1]
    run("cp", "--archive", f"{root}{place}", scratch / "secret")
    user = image.instructions["USER"]
    command = ["setpriv", f"--reuid={user}", f"--regid={user}", "--init-groups"]
    command += ["env", f"--chdir={image.instructions['WORKDIR']}", *certs["entrypoint"]]
    run_inside(root, [*command, "secret", "cluster.pem"], volumes={scratch / "secret": place})
    with Network() as network, contextlib.ExitStack() as stack:
        containers = {
            name: stack.enter_context(start_member(root, image, member, network, scratch / name))
            for name, member in members.items()
        }
        for container in containers.values():
            container.execute(["tern", "health", "--alive", place, "--wait"])
        containers["alpha"].execute(["tern", "cluster-tool", place, "bootstrap"])
        for name, container in containers.items():
            for check in (image.health_check(), members[name]["healthcheck"]["test"][1:]):
                container.execute([*check, "--wait", f"--timeout={PATIENCE_S}"])
        for name, container in containers.items():
            container.stop(float(members[name]["stop_grace_period"].removesuffix("s")))
    for name in members:  # the members have recorded checksums
        archive = scratch / name / "archive"
        assert "OK" in run(root / "usr/bin/tern", "archive-tool", archive, *VERIFY_CHECKSUMS)


def install(root: pathlib.Path, packages: pathlib.Path, image: Image) -> None:
    """Twice: an upgrade keeps the settings that somebody has changed."""
    (root / "packages").mkdir()
    names = pathlib.Path("/etc/resolv.conf")
    volumes = {packages: "/packages", names: str(names)}
    run_inside(root, ["sh", "-ec", image.installing()], volumes=volumes)
    with (root / "etc/tern/node.properties").open("a") as settings:
        settings.write("# mine\n")
    run_inside(root, ["sh", "-ec", "dpkg --install /packages/tern_*.deb"], volumes=volumes)
    assert (root / "etc/tern/node.properties").read_text().endswith("# mine\n")
    (root / "packages").rmdir()
    run("systemctl", f"--root={root}", "enable", *ENABLED_SERVICES)


def use(root: pathlib.Path, image: Image, scratch: pathlib.Path) -> None:
    verify_units(root)
    run("systemctl", f"--root={root}", "disable", *ENABLED_SERVICES)
    services = ROOT / "tests/install/package_services.py"
    run(*OWN_PROCESSES, "--mount-proc", "--net", sys.executable, services, root)
    assert (root / "usr/share/man/man1/tern-driver.1.gz").exists()
    run_inside(root, ["bash", "-ec", COMPLETION])
    run_cluster(root, image, scratch)
    run(sys.executable, ROOT / "tests/install/kubernetes_test.py", root / "usr/bin/tern")
    with Network() as network:
        said = run_inside(root, ["bash", "-ec", first_steps()], network=network)
        assert said.count("<<Hello World!>>") == 3
        said = run_inside(root, ["bash", "-ec", SERVICES], network=network, shm="1g")
        assert "<<Hello Ada>>" in said


def use_copy(root: pathlib.Path, build: pathlib.Path, scratch: pathlib.Path) -> None:
    """The static binary, where nothing is installed. Its CRC-32C is not ISA-L's, and has to agree."""
    copy = root / "usr/local/bin/tern"
    shutil.copy(build / "bin/tern_static", copy)
    needed = re.findall(r"NEEDED +(lib\w+)", run_quietly("objdump", "-p", str(copy)))
    assert set(needed) <= {"libc", "libm"}, needed
    symbols = re.findall(r"GLIBC_(\d+)\.(\d+)\S* +(\S+)", run_quietly("objdump", "-T", str(copy)))
    assert symbols
    too_new = [name for major, minor, name in symbols if (int(major), int(minor)) > OLDEST_GLIBC]
    assert not too_new, f"glibc {OLDEST_GLIBC} lacks {too_new}: see apps/older_glibc.cpp"
    (scratch / "recorded").mkdir()
    with Network() as network:
        said = run_inside(root, ["bash", "-ec", first_steps()], network=network)
        assert said.count("<<Hello World!>>") == 3
        volumes = {scratch / "recorded": "/tmp"}
        run_inside(root, ["bash", "-ec", RECORDING], network=network, volumes=volumes)
    archive = scratch / "recorded/archive"
    assert "OK" in run(build / "bin/tern", "archive-tool", archive, *VERIFY_CHECKSUMS)
    copy.unlink()


def may_run_containers() -> bool:
    if subprocess.run([*OWN_PROCESSES, "true"], check=False, capture_output=True).returncode == 0:
        return True
    print("skipped: only root can run containers")
    return False


def main(build: pathlib.Path) -> int:
    if not may_run_containers():
        return SKIPPED
    with tempfile.TemporaryDirectory(prefix="tern-debian-") as name:
        scratch = pathlib.Path(name)
        root = scratch / "root"
        image = Image()
        make_package(build, scratch / "packages")
        unpack_fresh_debian(root, own_codename())
        (root / "etc" / "hosts").write_text("".join(f"{ip} {host}\n" for host, ip in HOSTS.items()))
        use_copy(root, build, scratch)
        fresh = files_in(root)
        install(root, scratch / "packages", image)
        use(root, image, scratch)
        run_inside(root, ["apt-get", "purge", "--yes", "--autoremove", "tern"])
        left = files_in(root) - fresh
        assert "/var/lib/tern/archive/archive.catalog" in left
        others = sorted(path for path in left if not path.startswith("/var/lib/tern"))
        assert not others, f"not removed: {others}"
    return 0


if __name__ == "__main__":
    sys.exit(main(pathlib.Path(sys.argv[1]).resolve()))
