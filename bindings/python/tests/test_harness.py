"""The harness, and through it the rules of StateMachine."""

import concurrent.futures
import gc
import weakref

import pytest
import tern_cluster as tern
from switchboard import SECOND, Switchboard
from visitors import Visitors


@pytest.fixture
def harness():
    with tern.Harness(Switchboard, version=0) as harness:
        yield harness


def visitors_with(**attributes):
    return type("Changed", (Visitors,), attributes)


def send_one(service):
    with tern.Harness(service) as harness:
        return harness.send(harness.connect(), "Ada")


@pytest.mark.parametrize("kind", [bytes, bytearray, memoryview])
def test_messages_are_any_bytes(harness, kind):
    assert harness.send(harness.connect(), kind(b"echo \0\xff")) == [b"\0\xff"]


def test_strings_are_utf8(harness):
    assert harness.send(harness.connect(), "echo Zoë") == ["Zoë".encode()]


def test_returns_to_a_snapshot(harness):
    client = harness.connect()
    harness.send(client, "add 5")
    snapshot, first = harness.take_snapshot(), harness.service
    harness.send(client, "add 1")
    harness.restart(snapshot)
    assert snapshot.records == [b"5"]
    assert harness.service is not first
    assert harness.send(client, "add 2") == [b"7"]


def test_a_snapshot_of_many_parts_keeps_its_order():
    records = [b"%d" % n for n in range(5000)] + [b"", bytes(200_000), b"last"]
    loaded = []
    service = visitors_with(save=lambda self: records, load=lambda self, it: loaded.append(it))
    with tern.Harness(service) as harness:
        harness.restart()
    assert loaded == records


def test_timers_fire_at_their_deadline_unless_cancelled(harness):
    patient, hasty = harness.connect(), harness.connect()
    deadline = harness.time_ns + 2 * SECOND
    harness.send(patient, "remind 2")
    harness.send(hasty, "remind 2")
    harness.send(hasty, "forget")
    harness.restart()
    harness.advance(1.999)
    assert harness.take_replies(patient) == []
    harness.advance(5)
    assert harness.take_replies(patient) == [b"reminder at %d" % deadline]
    assert harness.take_replies(hasty) == []


def test_an_offered_message_has_no_sender(harness):
    ada, bob = harness.connect("ada"), harness.connect("bob")
    assert harness.send(ada, "offer announce news") == [b"news from None to ada"]
    assert harness.take_replies(bob) == [b"news from None to bob"]
    assert harness.send(ada, "offer echo unheard") == []


def test_sessions_open_and_close(harness):
    first, second = harness.connect(), harness.connect()
    harness.disconnect(first, tern.CloseReason.TIMEOUT)
    assert harness.is_connected(second)
    harness.send(second, "hang_up")
    assert not harness.is_connected(second)
    assert harness.service.events == [
        ("term", 0, 0),
        ("open", first),
        ("open", second),
        ("close", first, tern.CloseReason.TIMEOUT),
        ("close", second, tern.CloseReason.SERVICE),
    ]


def test_the_version_in_force_selects_the_rules(harness):
    client = harness.connect()
    assert harness.send(client, "add 1") == [b"1"]
    harness.raise_version(1)
    assert ("version", 0, 1) in harness.service.events
    assert harness.send(client, "add 1") == [b"3"]
    with pytest.raises(tern.Error, match="version"):
        harness.raise_version(2)


def test_an_exception_reaches_the_test_and_ends_the_instance(harness):
    client = harness.connect()
    snapshot = harness.take_snapshot()
    with pytest.raises(LookupError, match="no such account") as raised:
        harness.send(client, "fail no such account")
    assert raised.traceback[-1].name == "fail"
    with pytest.raises(tern.Error, match="no such account"):
        harness.send(client, "add 1")
    harness.restart(snapshot)
    assert harness.send(client, "add 1") == [b"1"]


def test_the_cluster_cannot_be_used_outside_its_callback():
    kept = []

    def on_message(self, sender, message):
        kept.append(self.cluster)
        kept[0].cancel_timer(1)

    with tern.Harness(visitors_with(on_message=on_message)) as harness:
        client = harness.connect()
        harness.send(client, "first")
        with pytest.raises(tern.StateError, match="outside the callback"):
            kept[0].offer("late")
        with pytest.raises(tern.StateError, match="only inside a callback"):
            harness.service.answer(client, "late")
        with pytest.raises(tern.StateError, match="outside the callback"):
            harness.send(client, "second")


def test_another_thread_cannot_answer():
    def on_message(self, sender, message):
        with concurrent.futures.ThreadPoolExecutor() as pool:
            pool.submit(self.answer, sender, "hello").result()

    with pytest.raises(tern.StateError, match="on its thread"):
        send_one(visitors_with(on_message=on_message))


def test_a_callback_cannot_close_its_harness():
    harness = tern.Harness(visitors_with(on_message=lambda *_: harness.close()))
    with harness, pytest.raises(tern.StateError):
        harness.send(harness.connect(), "Ada")


@pytest.mark.parametrize(
    ("save", "error", "text"),
    [
        (lambda self: "12", TypeError, "must yield its records"),
        (lambda self: None, TypeError, "must yield its records"),
        (lambda self: [12], TypeError, "must be bytes or str, not int"),
        (lambda self: self.cluster.offer("x"), tern.StateError, "save"),
    ],
)
def test_mistakes_in_save(save, error, text):
    with tern.Harness(visitors_with(save=save)) as harness, pytest.raises(error, match=text):
        harness.restart()


async def coroutine(self, sender, message):
    pass


@pytest.mark.parametrize(
    ("service", "error", "text"),
    [
        (Visitors(), TypeError, "not an instance of Visitors"),
        (dict, TypeError, "must be a StateMachine, not dict"),
        (tern.StateMachine, TypeError, "abstract"),
        (visitors_with(on_message=coroutine), TypeError, "without async"),
        (visitors_with(versions=(0, 1)), TypeError, "must be a range"),
        (visitors_with(versions=range(257)), ValueError, "from 0 to 255"),
        (visitors_with(exactly_once=tern.ExactlyOnceLimits(max_clients=0)), ValueError, "clients"),
        (visitors_with(on_message=lambda s, to, _: s.answer(to, 5)), TypeError, "not int"),
        (visitors_with(on_message=lambda s, _, m: s.answer(m, m)), TypeError, "session must be"),
        (
            visitors_with(on_message=lambda s, *_: s.cluster.schedule_timer(1, 1e9)),
            TypeError,
            "deadline_ns must be an int, not float",
        ),
    ],
)
def test_mistakes_in_a_service(service, error, text):
    with pytest.raises(error, match=text):
        send_one(service)


def test_a_factory_must_not_reuse_an_instance():
    only = Visitors()
    with tern.Harness(lambda: only) as harness, pytest.raises(ValueError, match="new instance"):
        harness.restart()


def test_a_closed_harness_refuses_everything(harness):
    harness.close()
    with pytest.raises(tern.ClosedError, match="the harness is closed"):
        harness.connect()


def test_a_forgotten_harness_releases_its_service():
    service = weakref.ref(tern.Harness(Visitors).service)
    gc.collect()
    assert service() is None
