"""Three hosts with ssh servers, in network namespaces.

The caller reaches each host over a veth pair, and the hosts reach each other over a delay line.
The caller must be the first process of its own network, mount and PID namespaces, so that
everything here ends with it.
"""

import os
import subprocess
import threading
import time
from collections.abc import Callable
from pathlib import Path

from bench_common import PEERS, output_of
from bench_delay_line import DelayLine

ADDRESSES = ["192.0.2.1", "192.0.2.2", "192.0.2.3"]
CLIENT = "192.0.2.100"
TIMEOUT_S = 120


def wait_until(condition: Callable[[], object], what: str) -> None:
    deadline = time.monotonic() + TIMEOUT_S
    while not condition():
        if time.monotonic() > deadline:
            raise TimeoutError(f"timed out waiting for {what}")
        time.sleep(0.05)


def ip(words: str) -> None:
    output_of("ip", *words.split())


class Hosts:
    def __init__(self, tern: str, data: Path) -> None:
        if os.getpid() != 1:
            raise RuntimeError("the hosts need their own namespaces; run ./dev bench links")
        self.line = DelayLine()
        self.data = data
        self.tern = tern
        for directory in ["/run", "/dev/shm"]:
            output_of("mount", "-t", "tmpfs", "-o", "mode=755", "tmpfs", directory)
        data.mkdir(parents=True, exist_ok=True)
        self.configure_ssh()
        ip("link set lo up")
        for index, address in enumerate(ADDRESSES):
            self.connect(f"host{index}", address)
            self.start_sshd(f"host{index}")
        threading.Thread(target=self.line.run, daemon=True).start()

    def command(self, *options: str, hosts: str = ",".join(ADDRESSES)) -> list[str]:
        """One round of the synced cluster benchmark on these hosts."""
        place = [f"--hosts={hosts}", "--ssh-config=/run/ssh_config", f"--dir={self.data}"]
        return [self.tern, "bench", "cluster", "--sync", "--json", "--rounds=1", *place, *options]

    def connect(self, host: str, address: str) -> None:
        ip(f"netns add {host}")
        ip(f"link add {host} type veth peer name client netns {host}")
        ip(f"address add {CLIENT} peer {address} dev {host}")
        ip(f"link set {host} up")
        self.line.add_device("members", address)
        ip(f"link set members txqueuelen 10000 netns {host}")
        ip(f"-n {host} address add {address} peer {CLIENT} dev client")
        ip(f"-n {host} address add {address}/28 dev members")
        for device in ["lo", "client", "members"]:
            ip(f"-n {host} link set {device} up")

    def configure_ssh(self) -> None:
        """The accounts and keys exist only in this mount namespace."""
        Path("/run/sshd").mkdir(mode=0o755)
        Path("/run/passwd").write_text(
            "bench:*:0:0::/run:/bin/sh\nsshd:*:65534:65534::/run/sshd:/bin/false\n"
        )
        output_of("mount", "--bind", "/run/passwd", "/etc/passwd")
        for key in ["/run/host_key", "/run/user_key"]:
            output_of("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key)
        Path("/run/known_hosts").write_text("* " + Path("/run/host_key.pub").read_text())
        Path("/run/ssh_config").write_text(
            "IdentityFile /run/user_key\nIdentitiesOnly yes\nIdentityAgent none\n"
            "UserKnownHostsFile /run/known_hosts\n"
            "KexAlgorithms curve25519-sha256\nCiphers aes128-gcm@openssh.com\n"
        )
        Path("/run/sshd_config").write_text(
            "HostKey /run/host_key\nAuthorizedKeysFile /run/user_key.pub\n"
            "AllowUsers bench\nAuthenticationMethods publickey\nLogLevel ERROR\n"
        )

    def start_sshd(self, host: str) -> None:
        sshd = ["/usr/sbin/sshd"]
        if not Path(sshd[0]).exists():
            libraries = ":".join(map(str, PEERS.glob("usr/lib/*-linux-gnu")))
            sshd = ["env", f"LD_LIBRARY_PATH={libraries}", str(PEERS / "usr/sbin/sshd")]
            for helper in PEERS.glob("usr/lib/openssh/sshd-*"):  # since OpenSSH 9.8
                sshd.append(f"-o{helper.name.replace('-', '')}path={helper}")
        pid_file = Path(f"/run/{host}.pid")
        options = ["-De", "-f/run/sshd_config", f"-oPidFile={pid_file}"]
        subprocess.Popen(["ip", "netns", "exec", host, *sshd, *options])
        wait_until(pid_file.exists, f"the ssh server of {host}")
