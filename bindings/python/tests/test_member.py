"""How a member starts and ends."""

import signal
import subprocess
import sys

import pytest
import switchboard
import tern_cluster as tern
from members import IMPATIENT, PATIENCE_SECONDS, TERN, reserved_endpoints, running_cluster
from visitors import Visitors

SWITCHBOARD = [sys.executable, switchboard.__file__]


def run(*command):
    return subprocess.run(command, check=False, capture_output=True, text=True)


def test_signals_stop_the_member_cleanly():
    with running_cluster(SWITCHBOARD) as cluster:
        [member] = cluster.members
        for number in (signal.SIGINT, signal.SIGTERM):
            if member.process.poll() is not None:
                member.start()
            member.await_output("the role is now LEADER")
            member.process.send_signal(number)
            assert member.await_exit() == 0
            assert "node closed" in member.output()
            assert "Traceback" not in member.output()


def test_an_exception_ends_the_member_and_its_message_is_not_skipped():
    with running_cluster(SWITCHBOARD) as cluster, tern.PlainClient(cluster.endpoints) as client:
        [member] = cluster.members
        client.send("fail \x1b[2J")
        for is_restart in (False, True):
            if is_restart:
                member.start()
            assert member.await_exit() == 1
            assert "Traceback" in member.output()
            assert "raise LookupError(text.decode())" in member.output()
            assert "LookupError: \\x1b[2J" in member.output()
            assert "\x1b" not in member.output()
        with pytest.raises((TimeoutError, tern.DisconnectedError)):
            client.receive(0)

        replay = run(*SWITCHBOARD, "--replay", member.data)
        assert replay.returncode == 1
        assert "raise LookupError(text.decode())" in replay.stderr


TOLERANT = """
import errno
import tern_cluster as tern

class Tolerant(tern.StateMachine):
    exactly_once = True
    stops_on_exception = False

    def on_message(self, sender, message):
        if message == b"huge":
            try:
                raise MemoryError
            except MemoryError as error:
                raise ValueError("cannot build the reply") from error
        if message == b"denied":
            raise PermissionError("that is not your account")
        if message == b"missing":
            open("/no/such/file").close()
        if message == b"full":
            raise OSError(errno.ENOSPC, "No space left on device")
        self.answer(sender, str(int(message)))

    def save(self):
        return []

    def load(self, record):
        pass

tern.run_service(Tolerant)
"""


@pytest.mark.parametrize("fatal", ["huge", "full"])
def test_a_service_can_declare_that_an_exception_fails_only_its_call(fatal):
    with running_cluster([sys.executable, "-c", TOLERANT]) as cluster:
        with tern.Client(cluster.endpoints) as client:
            for command in ["seven", "denied", "missing"]:
                with pytest.raises(tern.CallFailedError):
                    client.call(command)
            assert client.call("7") == b"7"
        with tern.PlainClient(cluster.endpoints) as plain:
            plain.send(fatal)
            assert cluster.members[0].await_exit() == 1


SHARED_STATE = """
import os, socket
import tern_cluster as tern

class Notes(tern.StateMachine):
    exactly_once = True
    stops_on_exception = False
    notes = []

    def on_message(self, sender, message):
        if b"\\n" in message:
            error = ValueError(message.decode())
            error.add_note(message.decode())
            raise ExceptionGroup(message.decode(), [error]) from KeyError(message)
        self.notes.append(message)
        self.answer(sender, b",".join(self.notes))

    def save(self):
        return self.notes

    def load(self, record):
        self.notes.append(record)

os.chdir("work")
own = socket.socket(socket.AF_UNIX)
own.set_inheritable(True)
own.bind(f"\\0notes-{os.getpid()}")
tern.run_service(Notes)
"""


@pytest.fixture
def notes(tmp_path):
    (tmp_path / "work").mkdir()
    (tmp_path / "notes.py").write_text(SHARED_STATE)
    with running_cluster(
        ["env", "-C", tmp_path, sys.executable, "notes.py", *IMPATIENT]
    ) as cluster:
        yield cluster


def test_a_restart_runs_the_program_again_unless_it_has_changed(notes, tmp_path):
    [member] = notes.members
    with tern.Client(notes.endpoints, timeout=PATIENCE_SECONDS) as client:
        client.call("a")
        member.force_restart()
        assert client.call("b") == b"a,b"
    (tmp_path / "notes.py").write_text(SHARED_STATE + "# another version")
    member.force_restart()
    assert member.await_exit() == 1
    assert "notes.py has changed" in member.output()


def test_a_command_cannot_begin_a_line_of_the_log(notes):
    [member] = notes.members
    with tern.Client(notes.endpoints) as client, pytest.raises(tern.CallFailedError):
        client.call('a\nFORGED\rFORGED\u2028FORGED\n  File "\nFORGED')
    member.await_output("the service threw")
    errors = run(TERN, "errors", member.data).stdout
    for log in (member.output(), errors):
        assert "FORGED" in log
        assert not any(line.startswith("FORGED") for line in log.splitlines())


def test_help_and_usage_errors():
    assert "--members" in subprocess.check_output([*SWITCHBOARD, "--help"], text=True)
    result = run(*SWITCHBOARD, "--bogus")
    assert result.returncode == 2
    assert "--bogus" in result.stderr
    assert "Traceback" not in result.stderr


def test_a_member_beside_other_code(tmp_path):
    class OneClient(Visitors):
        exactly_once = tern.ExactlyOnceLimits(max_clients=1)

    with reserved_endpoints(1) as endpoint:
        with (
            tern.Member(OneClient, ["--data", tmp_path / "data", "--members", endpoint]) as member,
            tern.Client(endpoint, timeout=PATIENCE_SECONDS) as first,
            tern.Client(endpoint) as second,
        ):
            assert first.call("Ada") == b"Hello Ada, you are visitor 1"
            with pytest.raises(tern.NotAppliedError, match="clients"):
                second.call("Bob")
            assert not member.wait(0)
        assert member.exit_code == 0
        with pytest.raises(tern.ClosedError, match="the member is closed"):
            member.stop()


def test_a_service_gets_calls_without_asking(tmp_path):
    class Plain(Visitors):
        exactly_once = tern.StateMachine.exactly_once

    with (
        reserved_endpoints(1) as endpoint,
        tern.Member(Plain, ["--data", tmp_path / "data", "--members", endpoint]),
        tern.Client(endpoint, timeout=PATIENCE_SECONDS) as client,
    ):
        assert client.call("Ada").endswith(b"visitor 1")


def test_a_failure_is_raised_even_if_nobody_waits():
    with pytest.raises(tern.ConfigurationError, match="--data"), tern.Member(Visitors, []):
        pass
