import random
import time

import pytest
import tern_cluster as tern
from visitors import Visitors


def simulate(service, command=lambda request: "Ada", **options):
    return tern.simulate(service, command, **{"seeds": 1, "seconds": 1, **options})


def test_a_seed_repeats_its_run():
    def command(request):
        return f"{request.client}.{request.number}.{request.random.randrange(10**9)}"

    lines = []
    first, second = simulate(Visitors, command, seeds=2)
    [again] = simulate(Visitors, command, first_seed=2, trace=lines.append)
    assert (first.seed, second.seed, again.seed) == (1, 2, 2)
    assert (again.log, again.client_events) == (second.log, second.client_events)
    assert not set(first.commands) & set(second.commands)

    applied = [entry for entry in again.log if entry.kind is tern.EntryKind.COMMAND]
    assert again.service.count == len(applied)
    assert set() < set(again.replies) <= {entry.outputs[0].message for entry in applied}
    assert any(applied[0].message.decode() in line for line in lines)


class ReadsTheClock(Visitors):
    def on_message(self, sender, name):
        self.answer(sender, str(time.time_ns()))


class RollsDice(Visitors):
    def on_message(self, sender, name):
        self.answer(sender, random.randbytes(8))


class ForgetsItsCount(Visitors):
    def save(self):
        return []


class SharesItsNames(Visitors):
    names = []  # noqa: RUF012 (this is the mistake)

    def on_message(self, sender, name):
        self.names.append(name)
        self.answer(sender, str(len(self.names)))


@pytest.mark.parametrize(
    ("service", "cause"),
    [
        (ReadsTheClock, "clock"),
        (RollsDice, "random number"),
        (ForgetsItsCount, "does not survive a snapshot"),
        (SharesItsNames, "global"),
    ],
)
def test_reports_a_mistake(service, cause):
    with pytest.raises(tern.SimulationError, match=f"Likely cause: .*{cause}") as raised:
        simulate(service, first_seed=7)
    error = raised.value
    assert (error.culprit, error.seed) == (tern.Culprit.SERVICE, 7)
    assert f'log position {error.log_position}, command "Ada"' in str(error)
    assert str(error).count("To rerun") == 1
    assert "first_seed=7, seeds=1" in str(error)


def test_the_services_exception_is_the_cause():
    class Divides(Visitors):
        def on_message(self, sender, name):
            self.count = 1 // self.count

    with pytest.raises(tern.SimulationError, match="ZeroDivisionError") as raised:
        simulate(Divides)
    assert isinstance(raised.value.__cause__, ZeroDivisionError)


def test_a_bad_command_is_the_tests_fault():
    with pytest.raises(tern.SimulationError, match="must be bytes or str, not NoneType") as raised:
        simulate(Visitors, lambda request: None)
    assert raised.value.culprit is tern.Culprit.TEST


def test_ctrl_c_is_not_blamed_on_the_service():
    class Interrupted(Visitors):
        def on_message(self, sender, name):
            raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        simulate(Interrupted)


def test_refuses_options_that_would_check_nothing():
    with pytest.raises(ValueError, match="seeds must be from 1"):
        simulate(Visitors, seeds=0)
    with pytest.raises(tern.ConfigurationError, match="members"):
        simulate(Visitors, members=4)
