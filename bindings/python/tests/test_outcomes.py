"""What a caller was told stays true on real members, when their limits or programs change."""

import concurrent.futures
import json
import pathlib
import subprocess
import sys

import pytest
import tern_cluster as tern
from members import PATIENCE_SECONDS, TERN, running_cluster, wait_for

PAYMENTS = pathlib.Path(__file__).with_name("payments.py")


@pytest.fixture
def build(tmp_path):
    """The file from which every member reads at its start which build of the service it is."""
    path = tmp_path / "build.json"
    path.write_text("{}")
    return path


def program(build):
    return [sys.executable, PAYMENTS, build]


def restart(member):
    member.process.terminate()
    member.await_exit()
    member.start()


def await_health(member):
    command = [TERN, "health", member.data]
    member.await_output(": ready")
    wait_for("its health", lambda: subprocess.call(command, stdout=subprocess.DEVNULL) == 0)


def fail_once_and_pay(endpoints):
    with tern.Client(endpoints) as client:
        with pytest.raises(tern.CallFailedError):
            client.call("100.00")
        assert client.call("100") == b"100"


def test_a_rolling_restart_changes_no_failed_or_refused_call(build):
    build.write_text('{"max_key_bytes": 1}')
    with running_cluster(*[program(build)] * 3) as cluster:
        fail_once_and_pay(cluster.endpoints)
        with tern.Client(cluster.endpoints) as client:
            client.call("1", key="first")
            with pytest.raises(tern.NotAppliedError):
                client.call("20", key="second")
        build.write_text('{"is_corrected": true}')
        for member in cluster.members:
            restart(member)
            await_health(member)
        assert "outcomes differ" in cluster.members[0].output()
        for endpoint in cluster.endpoints.split(","):
            with tern.Client(endpoint) as client:
                assert client.query("") == b"101"
        with tern.Client(cluster.endpoints) as client:
            assert client.call("20.00", key="second") == b"121"


def test_a_replay_and_a_single_member_refuse_a_build_that_changes_an_outcome(build):
    def replay(*flags):
        command = [*program(build), "--replay", member.data, *flags]
        return subprocess.run(command, check=False, capture_output=True, text=True)

    with running_cluster(program(build)) as cluster:
        [member] = cluster.members
        fail_once_and_pay(cluster.endpoints)
        member.process.terminate()
        member.await_exit()
        before = replay("--outcomes")
        assert before.returncode == 3 and "outcomes: 0 of" in before.stdout, before
        assert "not checked" not in before.stderr, "the stop has judged the last second"

        build.write_text('{"is_corrected": true}')
        after = replay("--outcomes")
        assert after.returncode == 4 and "the status of a call" in after.stderr, after
        lines = zip(before.stdout.splitlines(), after.stdout.splitlines(), strict=False)
        first = next(n for n, (old, new) in enumerate(lines) if old != new)
        assert "100.00" in after.stdout.splitlines()[first - 1]
        member.start()
        assert member.await_exit() == 1
        assert "tern.cluster.accept.outcomes.until" in member.output()
        assert ": ready" not in member.output()

        build.write_text("{}")
        member.start()
        await_health(member)
        assert member.tool("snapshot")
        build.write_text('{"is_corrected": true}')
        restart(member)
        with tern.Client(cluster.endpoints) as client:
            assert client.call("1.00") == b"101"


def test_confirmed_replies_are_never_those_of_a_leader_that_computes_something_else(tmp_path):
    builds = [tmp_path / f"{member_id}.json" for member_id in range(3)]
    for build in builds:
        build.write_text("{}")
    programs = [program(build) for build in builds]
    with running_cluster(*programs) as cluster, tern.Client(cluster.endpoints) as client:
        assert client.call("100") == b"100"
        leader = cluster.leader()
        builds[leader.id].with_suffix(".fee").touch()
        assert client.call("20") == b"120"
        leader.await_output("outcomes differ")


def test_a_command_that_throws_halfway_stays_undone_with_a_corrected_build(build):
    build.write_text('{"counts_first": true}')
    with running_cluster(*[program(build)] * 3) as cluster:
        fail_once_and_pay(cluster.endpoints)
        for member in cluster.members:
            member.await_output("has been undone: ")
        errors = subprocess.run([TERN, "errors", member.data], check=False, capture_output=True)
        assert b"has been undone" in errors.stdout and b"100.00" in errors.stdout
        build.write_text('{"is_corrected": true}')
        for member in cluster.members:
            restart(member)
            await_health(member)
            assert "outcomes differ" not in member.output()
        with tern.Client(cluster.endpoints) as client:
            assert client.call("1.00") == b"101"


@pytest.mark.parametrize("size", [1, 3])
def test_a_command_that_kills_every_member_fails_once_they_are_restarted(build, size):
    def has_ended():
        for member in cluster.members:
            if member.process.poll() is not None:
                member.start()
        return call.done()

    build.write_text('{"counts_first": true}')
    with (
        running_cluster(*[program(build)] * size) as cluster,
        tern.Client(cluster.endpoints, timeout=PATIENCE_SECONDS) as client,
        concurrent.futures.ThreadPoolExecutor() as pool,
    ):
        assert client.call("100") == b"100"
        call = pool.submit(client.call, "crash")
        wait_for("the call to end", has_ended)
        assert isinstance(call.exception(), tern.CallFailedError)
        call = pool.submit(client.call, "1")
        wait_for("the next call to end", has_ended)
        assert call.result() == b"101"


def test_an_operator_raises_a_limit_on_a_running_cluster(build):
    build.write_text('{"max_key_bytes": 1}')
    with running_cluster(program(build)) as cluster, tern.Client(cluster.endpoints) as client:
        client.call("1", key="first")
        with pytest.raises(tern.NotAppliedError):
            client.call("20", key="second")
        for wrong in [("max_keys", "1"), ("key_timeout", "5ms"), ("max_event_bytes", "1m")]:
            assert not cluster.members[0].tool("set-limit", *wrong)
        assert cluster.members[0].tool("set-limit", "max_key_bytes", "2k")
        assert client.call("20", key="second") == b"21"
        command = [TERN, "status", "--json", "--endpoints", cluster.endpoints]
        status = json.loads(subprocess.check_output(command))
        assert status["limits"]["max_key_bytes"] == 2048
        assert status["members"][0]["outcomes"] == "agreed"
