"""The installed package and its examples as a three-member cluster."""

import asyncio
import importlib.metadata
import importlib.resources
import pathlib
import subprocess
import sys

import tern_cluster as tern
import visitors
from members import PATIENCE_SECONDS, TERN, running_cluster, wait_for

CALLS = 6000


def test_the_wheel_is_complete():
    assert importlib.metadata.version("tern-cluster") == tern.__version__
    assert f"tern {tern.__version__}," in subprocess.check_output([TERN, "--version"], text=True)
    files = importlib.resources.files(tern)
    assert files.joinpath("py.typed").is_file()
    assert str(files / "libtern.so.1") in pathlib.Path("/proc/self/maps").read_text()


def test_a_diverged_member_repairs_itself():
    account = str(pathlib.Path(__file__).with_name("account.py"))
    commands = (["env", f"RATE={rate}", sys.executable, account] for rate in (1, 1, 9))
    with running_cluster(*commands) as cluster, tern.Client(cluster.endpoints) as client:
        odd = cluster.members[2]
        client.call("100")
        assert cluster.leader().tool("snapshot")
        odd.await_output("copied the snapshot on which a quorum agrees")
        wait_for("the transfer", lambda: cluster.leader().tool("transfer-leadership", "2"))
        assert cluster.leader() is odd
        assert client.call("0") == b"100"


def test_each_call_is_applied_once_when_the_leader_is_killed():
    async def visit(cluster):
        leader = cluster.leader()
        async with tern.AsyncClient(cluster.endpoints, timeout=PATIENCE_SECONDS) as client:
            calls = [asyncio.create_task(client.call("Ada")) for _ in range(CALLS)]
            await calls[0]
            leader.kill()
            assert not calls[-1].done()
            return await asyncio.gather(*calls)

    with running_cluster(*[[sys.executable, visitors.__file__]] * 3) as cluster:
        replies = asyncio.run(visit(cluster))
        assert replies == [b"Hello Ada, you are visitor %d" % n for n in range(1, CALLS + 1)]

        client = pathlib.Path(visitors.__file__).with_name("visitors_client.py")
        output = subprocess.check_output([sys.executable, client, cluster.endpoints, "Bob"])
        assert output == b"Hello Bob, you are visitor %d\n" % (CALLS + 1)
