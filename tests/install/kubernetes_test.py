#!/usr/bin/env python3
"""Runs the command and the probes of packaging/kubernetes.yaml: kubernetes_test.py TERN_BINARY

No Kubernetes is involved. Each pod gets its own network, host name, mounts and processes, and
/etc/hosts stands in for the cluster's DNS. This needs root.
"""

import http.client
import itertools
import os
import pathlib
import shlex
import shutil
import signal
import socket
import ssl
import subprocess
import sys
import time
from collections.abc import Callable, Sequence
from typing import Any

import yaml
from debian_test import SKIPPED, may_run_containers
from link_test import PATIENCE_S, ROOT, run

ISOLATED = ["unshare", "--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"]
NAMESPACE = "shop"
SCRATCH = pathlib.Path("/run")  # a private tmpfs
SECRET = SCRATCH / "cluster.pem"
CALLER = SCRATCH / "web.pem"
MANIFEST: dict[str, Any] = {
    document["kind"] + document["metadata"]["name"].removeprefix("tern"): document
    for document in yaml.safe_load_all((ROOT / "packaging/kubernetes.yaml").read_text())
}
STATEFUL_SET = MANIFEST["StatefulSet"]["spec"]
POD = STATEFUL_SET["template"]["spec"]
(CONTAINER,) = POD["containers"]
ADDRESSES = (f"10.78.0.{last}" for last in itertools.count(1))


def wait_until(what: str, condition: Callable[[], bool]) -> None:
    print(f"waiting until {what}", flush=True)
    deadline = time.monotonic() + PATIENCE_S
    while not condition():
        assert time.monotonic() < deadline, f"timed out waiting until {what}"
        time.sleep(0.1)


def as_pod_user(command: Sequence[str]) -> list[str]:
    context = POD["securityContext"]
    user = [f"--reuid={context['runAsUser']}", f"--regid={context['runAsGroup']}"]
    return ["setpriv", *user, "--clear-groups", "--bounding-set=-all", "--no-new-privs", *command]


def container_command() -> list[str]:
    (variable,) = CONTAINER["env"]
    assert variable["valueFrom"]["fieldRef"]["fieldPath"] == "metadata.namespace"
    return [word.replace(f"$({variable['name']})", NAMESPACE) for word in CONTAINER["command"]]


def mount_commands(pod: str) -> list[str]:
    """An emptyDir is new for each pod, and a claimed volume outlives it."""
    volumes = {volume["name"]: volume for volume in POD["volumes"]}
    claims = [claim["metadata"]["name"] for claim in STATEFUL_SET["volumeClaimTemplates"]]
    commands = ["mount -t tmpfs tmpfs /var/lib"]
    for mount in CONTAINER["volumeMounts"]:
        name, path = mount["name"], mount["mountPath"]
        if name in claims:
            volume = SCRATCH / f"{name}-{pod}"
            (volume / "lost+found").mkdir(parents=True, exist_ok=True)
            os.chown(volume, 0, POD["securityContext"]["fsGroup"])
            volume.chmod(0o2770)
            commands.append(f"mkdir -p {path}; mount --bind {volume} {path}")
        elif "secret" in volumes[name]:
            mode = volumes[name]["secret"]["defaultMode"] | 0o040  # as fsGroup makes it
            owner = f"-o 0 -g {POD['securityContext']['fsGroup']} -m {mode:o}"
            commands.append(f"mount -t tmpfs tmpfs {path}; mkdir {path}/..data")
            commands.append(f"install {owner} {SECRET} {path}/..data")
            commands.append(f"ln -s ..data/{SECRET.name} {path}")
        else:
            size = volumes[name]["emptyDir"]["sizeLimit"].removesuffix("i")
            commands.append(f"mount -t tmpfs -o size={size} tmpfs {path}")
    return commands


class Pod:
    def __init__(self, ordinal: int) -> None:
        self.name = f"{MANIFEST['StatefulSet']['metadata']['name']}-{ordinal}"
        self.dns_name = f"{self.name}.{STATEFUL_SET['serviceName']}.{NAMESPACE}.svc"
        self.address = next(ADDRESSES)
        self._log = SCRATCH / f"{self.address}.log"
        link = f"veth{self.address.split('.')[-1]}"
        script = [
            *mount_commands(self.name),
            f"echo {self.name} >/proc/sys/kernel/hostname",
            f"ip link add eth0 up type veth peer name {link} netns 1",
            f"nsenter --net=/proc/1/ns/net ip link set {link} master pods up",
            f"ip link set lo up; ip address add {self.address}/24 dev eth0",
            f"exec {shlex.join(as_pod_user(container_command()))}",
        ]
        with self._log.open("w") as log:
            self._process = subprocess.Popen(
                ["unshare", "--net", "--uts", "--mount", "sh", "-ec", "\n".join(script)],
                stdout=log,
                stderr=subprocess.STDOUT,
            )
        wait_until(f"{self.name} runs", lambda: bool(self.log()))

    def log(self) -> str:
        assert self._process.poll() is None, self._log.read_text()
        return self._log.read_text()

    def passes(self, probe: str) -> bool:
        return self.succeeds(
            CONTAINER[probe]["exec"]["command"], CONTAINER[probe]["timeoutSeconds"]
        )

    def succeeds(self, words: list[str], timeout: int) -> bool:
        target = f"--target={self._process.pid}"
        inside = ["nsenter", "--net", "--uts", "--mount", "--root", "--wd", target]
        command = [*inside, *as_pod_user(words)]
        try:
            return subprocess.run(command, check=False, timeout=timeout).returncode == 0
        except subprocess.TimeoutExpired:
            return False

    def await_probe(self, probe: str, *, passing: bool = True) -> None:
        outcome = "passes" if passing else "fails"
        wait_until(f"{self.name} {outcome} its {probe}", lambda: self.passes(probe) == passing)

    def signal(self, number: int) -> None:
        self._process.send_signal(number)

    def delete(self) -> None:
        self._process.terminate()
        status = self._process.wait(POD["terminationGracePeriodSeconds"])
        print(self._log.read_text(), flush=True)
        assert status == 0


def publish(pods: Sequence[Pod]) -> None:
    (SCRATCH / "hosts").write_text("".join(f"{pod.address} {pod.dns_name}\n" for pod in pods))


def check_objects() -> None:
    """What the pods below rely on, and what Kubernetes would enforce."""
    labels = STATEFUL_SET["template"]["metadata"]["labels"]
    service, budget = MANIFEST["Service"], MANIFEST["PodDisruptionBudget"]["spec"]
    assert service["metadata"]["name"] == STATEFUL_SET["serviceName"]
    assert service["spec"]["clusterIP"] == "None" and service["spec"]["publishNotReadyAddresses"]
    assert service["spec"]["selector"] == budget["selector"]["matchLabels"] == labels
    assert STATEFUL_SET["podManagementPolicy"] == "Parallel"
    assert STATEFUL_SET["updateStrategy"] == {"type": "OnDelete"}
    assert MANIFEST["Service-http"]["spec"]["selector"] == labels
    assert 0 < 2 * budget["maxUnavailable"] < STATEFUL_SET["replicas"]
    assert budget["unhealthyPodEvictionPolicy"] == "AlwaysAllow"


def prepare_machine(tern: str) -> None:
    for path in (SCRATCH, "/dev/shm"):
        run("mount", "-t", "tmpfs", "tmpfs", path)
    shutil.copy(tern, SCRATCH / "tern")  # where any user can run it
    os.environ["PATH"] = f"{SCRATCH}:{os.environ['PATH']}"
    os.chdir(SCRATCH)
    run("tern", "certs", "secret", SECRET)
    run("tern", "certs", "grant", SECRET, CALLER.stem)
    publish([])
    run("mount", "--bind", SCRATCH / "hosts", "/etc/hosts")
    run("ip", "link", "set", "lo", "up")
    run("ip", "link", "add", "pods", "address", "02:00:00:00:00:01", "up", "type", "bridge")
    run("ip", "address", "add", "10.78.0.254/24", "dev", "pods")


def main(tern: str) -> None:
    check_objects()
    prepare_machine(tern)

    # A pod starts before its DNS record exists. Alone, it is alive but not ready.
    pods = [Pod(0)]
    assert "retrying" in pods[0].log()
    assert not pods[0].passes("startupProbe")
    publish(pods)
    pods[0].await_probe("startupProbe")
    assert not pods[0].passes("readinessProbe")

    pods += [Pod(ordinal) for ordinal in range(1, STATEFUL_SET["replicas"])]
    publish(pods)
    for pod in pods:
        pod.await_probe("startupProbe")
    assert pods[0].succeeds(["tern", "cluster-tool", "/var/lib/tern", "bootstrap"], 60)
    for pod in pods:
        pod.await_probe("readinessProbe")
    endpoints = ",".join(f"{pod.dns_name}:9000" for pod in pods)
    run("tern", "kv", "put", "colour", "green", "--endpoints", endpoints, "--certs", CALLER)
    tls = ssl.create_default_context(cafile=CALLER)
    tls.load_cert_chain(CALLER)
    (port,) = MANIFEST["Service-http"]["spec"]["ports"]
    for pod, host in zip(
        pods, ["tern-http", f"tern-http.{NAMESPACE}.svc", pods[2].dns_name], strict=True
    ):
        api = http.client.HTTPConnection(host)
        connection = socket.create_connection((pod.address, port["port"]), PATIENCE_S)
        api.sock = tls.wrap_socket(connection, server_hostname=host)
        api.request("POST", "/v1/call", b"\x02\x06\x00colour")  # get
        assert api.getresponse().read().endswith(b"green")

    # A rolling update gives each pod a new address.
    for ordinal in reversed(range(len(pods))):
        pods.pop(ordinal).delete()
        publish(pods)
        pods.insert(ordinal, Pod(ordinal))
        publish(pods)
        pods[ordinal].await_probe("readinessProbe")
    assert (
        run("tern", "kv", "get", "colour", "--endpoints", endpoints, "--certs", CALLER) == "green\n"
    )

    # Without a quorum, a member is not ready, but it must not be restarted. One that hangs must.
    for pod in pods[1:]:
        pod.delete()
    pods[0].await_probe("readinessProbe", passing=False)
    assert pods[0].passes("livenessProbe")
    pods[0].signal(signal.SIGSTOP)
    pods[0].await_probe("livenessProbe", passing=False)


if __name__ == "__main__":
    if not may_run_containers():
        sys.exit(SKIPPED)
    if os.getpid() != 1:
        sys.exit(subprocess.run([*ISOLATED, sys.executable, *sys.argv], check=False).returncode)
    main(sys.argv[1])
