#!/usr/bin/env python3
"""Runs an installed package's settings and units through what a host does to them: a power cut, an
upgrade, and systemd's restrictions. debian_test.py calls it in new mount, network and PID
namespaces: package_services.py ROOT
"""

import contextlib
import ctypes
import errno
import fcntl
import os
import pathlib
import re
import signal
import struct
import subprocess
import sys
from collections.abc import Callable, Iterator, Sequence

from link_test import PATIENCE_S, run, run_quietly

EXT4_IOC_SHUTDOWN = 0x8004587D
EXT4_GOING_FLAGS_NOLOGFLUSH = 2
SECCOMP_ALLOW = 0x7FFF0000
SECCOMP_ERRNO = 0x00050000
SECCOMP_KILL_PROCESS = 0x80000000
SCRATCH = pathlib.Path("/dev/shm")  # a private tmpfs
DISK = SCRATCH / "disk"


@contextlib.contextmanager
def started(
    command: Sequence[str | pathlib.Path], ready: str, restrict: Callable[[], None] | None = None
) -> Iterator[tuple[subprocess.Popen[str], str]]:
    """The process and its log up to `ready`. Unless it has exited, it has to stop gracefully."""
    print("$", *command, flush=True)
    process = subprocess.Popen(
        command,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        preexec_fn=restrict,  # noqa: PLW1509 (there are no threads)
    )
    assert process.stdout is not None
    log = ""
    while ready not in log:
        line = process.stdout.readline()
        assert line, f"exit code {process.wait()} after: {log}"
        log += line
    yield process, log
    if process.poll() is None:
        process.terminate()
        log += process.communicate(timeout=PATIENCE_S)[0]
        assert process.returncode == 0, log


def node_keeps_acknowledged_commands(root: pathlib.Path) -> None:
    """With the packaged settings, a node loses nothing in a power cut."""
    tern = root / "usr/bin/tern"
    image, settings = SCRATCH / "disk.img", SCRATCH / "node.properties"
    run("mkfs.ext4", "-q", image, "2g")
    DISK.mkdir()
    if subprocess.run(["mount", "-o", "loop", image, DISK], check=False).returncode != 0:
        print("skipped: the power cut takes a loop device")
        return
    packaged = (root / "etc/tern/node.properties").read_text().replace("/var/lib/tern", str(DISK))
    node: list[str | pathlib.Path] = [tern, "node", "--service", "counter", settings]

    def counter(*words: str) -> str:
        return run(tern, "counter", *words, "--endpoints", "localhost:9000").strip()

    settings.write_text(packaged)
    with started(node, "is waiting") as (process, _):
        run(tern, "cluster-tool", DISK, "bootstrap")
        assert counter("add", "5") == "5"
        process.send_signal(signal.SIGSTOP)
        disk = os.open(DISK, os.O_RDONLY)
        fcntl.ioctl(disk, EXT4_IOC_SHUTDOWN, struct.pack("I", EXT4_GOING_FLAGS_NOLOGFLUSH))
        os.close(disk)
        process.kill()
        process.wait()
    run("umount", DISK)
    run("rm", "--recursive", "/dev/shm/aeron-tern")
    run("mount", "-o", "loop", image, DISK)
    with started(node, ": ready"):
        assert counter("read") == "5"
    run("umount", DISK)


def values_of(unit: str, key: str) -> list[str]:
    return " ".join(re.findall(rf"(?m)^{key}=(.*)$", unit)).split()


def system_calls(name: str) -> Iterator[str]:
    """Expands a group of systemd, such as @system-service."""
    if not name.startswith("@"):
        yield name
        return
    for line in run_quietly("systemd-analyze", "syscall-filter", name).splitlines()[1:]:
        if line.strip() and "#" not in line:
            yield from system_calls(line.strip())


def system_call_filter(unit: str) -> Callable[[], None]:
    """Returns what applies the unit's filter to the calling process, with systemd's library."""
    library = ctypes.CDLL("libseccomp.so.2")
    library.seccomp_init.restype = ctypes.c_void_p
    errors = values_of(unit, "SystemCallErrorNumber")
    default = SECCOMP_ERRNO | getattr(errno, errors[0]) if errors else SECCOMP_KILL_PROCESS
    context = ctypes.c_void_p(library.seccomp_init(ctypes.c_uint32(default)))
    for name in values_of(unit, "SystemCallFilter"):
        for call in system_calls(name):
            number = library.seccomp_syscall_resolve_name(call.encode())
            library.seccomp_rule_add(context, SECCOMP_ALLOW, number, 0)

    def load() -> None:
        assert library.seccomp_load(context) == 0

    return load


def driver_log(unit: str, without: str = "") -> str:
    """What a driver with AF_XDP logs at startup with the unit's filter and capabilities."""

    def capabilities(key: str) -> str:
        names = [name for name in values_of(unit, key) if name != without]
        return ",".join(["-all", *(f"+{name.removeprefix('CAP_').lower()}" for name in names)])

    ambient = capabilities("AmbientCapabilities")
    command = ["prlimit", "--memlock=65536", "setpriv", "--reuid=65534", "--regid=65534"]
    command += ["--clear-groups", f"--bounding-set={capabilities('CapabilityBoundingSet')}"]
    command += [f"--inh-caps={ambient}", f"--ambient-caps={ambient}", "--"]
    command += [str(SCRATCH / "tern"), "driver", "-Daeron.dir=/dev/shm/aeron-xdp"]
    command += ["-Daeron.dir.delete.on.shutdown=true", "-Dtern.driver.xdp.interfaces=card0"]
    with started(command, "ready in", system_call_filter(unit)) as (_, log):
        print(log, flush=True)
        return log


def units_permit_xdp(root: pathlib.Path) -> None:
    unit = (root / "usr/lib/systemd/system/tern-driver.service").read_text()
    assert {"AF_XDP", "AF_NETLINK"} <= set(values_of(unit, "RestrictAddressFamilies"))
    run("cp", root / "usr/bin/tern", SCRATCH)  # where any user can run it
    run("ip", "link", "add", "card0", "up", "type", "veth", "peer", "name", "card1")
    assert "grant the process CAP_NET_ADMIN" in driver_log(unit)
    as_root = [str(SCRATCH / "tern"), "driver", "-Dtern.driver.xdp.interfaces=card0"]
    with started([*as_root, "-Daeron.dir=/dev/shm/aeron-root"], "ready in") as (_, log):
        if "kernel bypass enabled" not in log:
            print(f"skipped: this machine permits no AF_XDP: {log}")
            return
    unit += (root / "usr/share/tern/xdp.conf").read_text()
    run("ip", "link", "delete", "card0")  # the kernel releases a queue some time after its socket
    run("ip", "link", "add", "card0", "up", "type", "veth", "peer", "name", "card1")
    assert "CAP_IPC_LOCK or raise RLIMIT_MEMLOCK" in driver_log(unit, without="CAP_IPC_LOCK")
    assert "kernel bypass enabled" in driver_log(unit)


def main(root: pathlib.Path) -> None:
    run("mount", "-t", "tmpfs", "-o", "mode=1777", "tmpfs", SCRATCH)
    run("ip", "link", "set", "lo", "up")
    node_keeps_acknowledged_commands(root)
    units_permit_xdp(root)


if __name__ == "__main__":
    main(pathlib.Path(sys.argv[1]))
