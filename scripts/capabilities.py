"""The capabilities whose lack excuses a skipped test.

Each probe is independent of Tern, so a failure of Tern's own set-up cannot pass for a limit of the machine.
"""

import ctypes
import functools
import os
import pathlib
import platform
import re
import socket
import subprocess
from collections.abc import Callable
from typing import NamedTuple

AF_XDP = 44
SYS_IO_URING_SETUP = 425
CAP_BPF = 39
# `./dev java` writes the version of the jar in use to this file.
JAVA_ENVIRONMENT = pathlib.Path(__file__).resolve().parent.parent / "build/java/environment"


@functools.cache
def works_in_namespaces(script: str) -> bool:
    command = ["unshare", "--net", "--mount", "--pid", "--fork", "sh", "-ec", script]
    return subprocess.run(command, check=False, capture_output=True).returncode == 0


def has_af_xdp() -> bool:
    try:
        socket.socket(AF_XDP, socket.SOCK_RAW).close()
    except OSError:
        return False
    effective = re.findall(r"CapEff:\s*(\w+)", pathlib.Path("/proc/self/status").read_text())
    return bool(int(effective[0], 16) >> CAP_BPF & 1)


def has_io_uring() -> bool:
    ring: int = ctypes.CDLL(None).syscall(SYS_IO_URING_SETUP, 1, ctypes.create_string_buffer(120))
    if ring >= 0:
        os.close(ring)
    return ring >= 0


def has_direct_writes() -> bool:
    kernel = [int(part) for part in re.findall(r"\d+", platform.release())[:2]]
    kind = subprocess.check_output(["stat", "--file-system", "--format=%T", "/tmp"], text=True)
    return kernel >= [6, 1] and kind.strip() in ["ext2/ext3", "xfs"]


def has_ipv6_address(prefix: str) -> bool:
    table = pathlib.Path("/proc/net/if_inet6")
    return table.exists() and any(row.startswith(prefix) for row in table.read_text().splitlines())


def aeron_minor_version() -> int:
    return int(re.findall(r"TERN_AERON_VERSION=1\.(\d+)", JAVA_ENVIRONMENT.read_text())[0])


class Capability(NamedTuple):
    name: str
    reason: str  # matches what a test says when it skips for lack of it
    is_present: Callable[[re.Match[str]], bool]


CAPABILITIES = [
    Capability("root", r"only root can", lambda _: os.geteuid() == 0),
    Capability("AF_XDP", r"no AF_XDP", lambda _: has_af_xdp()),
    Capability(
        "namespaces and mounts",
        r"namespaces|rights of root|mount a tmpfs",
        lambda _: works_in_namespaces("mount -t tmpfs none /dev/shm"),
    ),
    Capability("io_uring", r"io_uring is not available", lambda _: has_io_uring()),
    Capability("direct writes", r"no direct writes", lambda _: has_direct_writes()),
    Capability("IPv6", r"no IPv6 loopback", lambda _: has_ipv6_address("0" * 31 + "1")),
    Capability(
        "an IPv6 interface",
        r"link-local address|IPv6 multicast",
        lambda _: has_ipv6_address("fe80"),
    ),
    Capability(
        "x86-64", r"cannot count instructions|ipsec-mb", lambda _: platform.machine() == "x86_64"
    ),
    Capability(
        "a newer Aeron", r"needs Aeron 1\.(\d+)", lambda m: aeron_minor_version() >= int(m[1])
    ),
    Capability("Aeron 1.47", r"is about Aeron 1\.47", lambda _: aeron_minor_version() == 47),
    # These are the kernel's own answers to `ip`, `tc` and `nft`, unlike a mistake in the command.
    Capability(
        "a kernel module",
        r"(?s)kernel lacks.*(not supported|Unknown device type|kind is unknown)",
        lambda _: False,
    ),
]


def missing_capability(reason: str) -> str | None:
    """Returns the capability that a skip's reason names, if this machine really lacks it."""
    for capability in CAPABILITIES:
        if match := re.search(capability.reason, reason):
            return None if capability.is_present(match) else capability.name
    return None
