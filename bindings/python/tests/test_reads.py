"""Queries, events and idempotency keys, in the test kit and with a real member."""

import asyncio
import concurrent.futures
import contextlib
import itertools
import sys

import journal
import pytest
import tern_cluster as tern
from members import running_cluster


@contextlib.contextmanager
def refused(kind, refusal):
    with pytest.raises(kind) as caught:
        yield caught
    assert caught.value.refusal is refusal


def journal_with(**attributes):
    return type("Changed", (journal.Journal,), attributes)


@pytest.fixture(scope="module")
def endpoints():
    with running_cluster([sys.executable, journal.__file__]) as cluster:
        yield cluster.endpoints


def test_the_limits_of_keys_and_events_apply():
    service = journal_with(
        versions=range(2),
        exactly_once=tern.ExactlyOnceLimits(key_timeout=5),
        event_options=[
            tern.EventOptions(max_bytes=50, consumers=["audit"]),
            tern.EventOptions(max_bytes=60, drops_when_full=True, since_version=1),
        ],
        on_query=lambda self, *_: str(self.cluster.events_full),
    )
    with tern.Harness(service, version=0) as harness:
        assert harness.call("a", key="k", sequence=2, caller="ada") == b"1"
        with refused(tern.OutcomeUnknownError, tern.Refusal.STALE_SEQUENCE):
            harness.call("b", key="k", caller="ada")
        harness.advance(5)
        assert harness.call("b", key="k", caller="ada") == b"2"
        harness.restart()
        with refused(tern.NotAppliedError, tern.Refusal.EVENTS_FULL):
            harness.call("c")
        assert harness.query("") == b"True"
        [first] = harness.read_events(max_bytes=1)
        assert (first.data, first.ends_entry) == (b"ada:a", True)
        harness.raise_version(1)
        with refused(tern.QueryError, tern.Refusal.TRIMMED) as caught:
            harness.read_events(tern.Cursor())
        assert caught.value.oldest == first.cursor
        harness.verify_events()


def test_a_refusal_undoes_effects_and_reaches_its_caller():
    def on_message(self, _, note):
        self.emit(note)
        self.count += 1
        raise tern.RefusedError(note)

    def on_query(_self, _, request):
        raise tern.RefusedError(request)

    service = journal_with(on_message=on_message, on_query=on_query)
    with tern.Harness(service) as harness:
        for ask, kind in [(harness.call, tern.NotAppliedError), (harness.query, tern.QueryError)]:
            with refused(kind, tern.Refusal.BY_SERVICE) as caught:
                ask(b"no\0\xff")
            assert caught.value.reply == b"no\0\xff"
        assert harness.send(harness.connect(), "no") == [b"no"]
        assert (harness.read_events(), harness.service.count) == ([], 2)
    tern.simulate(service, lambda _: "a", query=lambda _: "b", seeds=1, seconds=1)


def test_a_refusal_does_not_hide_a_lack_of_memory():
    def on_message(*_):
        raise tern.RefusedError("no") from MemoryError()

    with tern.Harness(journal_with(on_message=on_message)) as harness:
        with pytest.raises(tern.Error):
            harness.call("")
        with pytest.raises(tern.Error, match="failed in on_message"):
            harness.query("count")


def test_a_client_raises_a_members_refusal(endpoints):
    with tern.Client(endpoints) as client, pytest.raises(tern.RefusedError, match=r"^too long$"):
        client.call(bytes(journal.MAX_NOTE_LENGTH + 1))


def test_a_metric_can_be_set_in_a_query_but_needs_a_valid_name():
    def on_query(self, _, name):
        self.cluster.set_metric(name.decode(), -1)
        return "set"

    with tern.Harness(journal_with(on_query=on_query)) as harness:
        assert harness.query("open_orders") == b"set"
        with pytest.raises(tern.QueryFailedError, match="a metric's name"):
            harness.query("open orders")


def test_a_consumer_reports_each_result_once_although_the_events_are_full():
    service = journal_with(event_options=tern.EventOptions(max_bytes=50, consumers=["audit"]))
    with tern.Harness(service) as harness:
        harness.call("a")
        harness.call("b")
        with refused(tern.NotAppliedError, tern.Refusal.EVENTS_FULL):
            harness.call("c")
        first, _ = harness.read_events()
        assert harness.call_and_acknowledge("done", "audit", first.cursor) == b"3"
        harness.restart()
        assert harness.event_status().consumers == {"audit": first.cursor}
        with refused(tern.NotAppliedError, tern.Refusal.ALREADY_ACKNOWLEDGED):
            harness.call_and_acknowledge("done", "audit", first.cursor)


@pytest.mark.parametrize(
    ("on_query", "cause"),
    [
        (lambda self, *_: self.emit("a"), tern.StateError),
        (lambda self, *_: self.answer(1, "a"), tern.StateError),
        (lambda self, *given: self.on_query(*given), RecursionError),
        (lambda *_: sys.exit(), SystemExit),
        (lambda *_: None, TypeError),
    ],
)
def test_an_exception_fails_only_its_query(on_query, cause):
    with tern.Harness(journal_with(on_query=on_query)) as harness:
        with pytest.raises(tern.QueryFailedError, match=cause.__name__) as caught:
            harness.query("")
        assert isinstance(caught.value.__cause__, cause)
        assert harness.call("a") == b"1"


def test_mistakes_in_a_service_are_explained():
    with pytest.raises(TypeError, match="must be a list"):
        tern.Harness(journal_with(event_options=tern.EventOptions(consumers="audit")))
    with pytest.raises(tern.ConfigurationError, match="names"):
        tern.Harness(journal_with(event_options=tern.EventOptions(consumers=["a b"])))
    with pytest.raises(tern.StateError, match="no event options"):
        tern.Harness(journal_with(event_options=(), exactly_once=True)).call("a")
    with pytest.raises(ValueError, match="64 KiB"):
        tern.Harness(journal_with(on_message=lambda self, *_: self.emit(bytes(65537)))).call("")
    with refused(tern.QueryError, tern.Refusal.UNSUPPORTED):
        tern.Harness(journal_with(answers_queries=False)).query("count")


def test_both_levels_find_a_query_that_changes_the_state():
    service = journal_with(on_query=lambda self, *_: setattr(self, "count", 99) or "")
    with pytest.raises(tern.DivergenceError, match="changes the state"):
        tern.Harness(service).query("")
    with pytest.raises(tern.SimulationError, match="changes the state"):
        tern.simulate(service, lambda _: "a", query=lambda _: "", seeds=1, seconds=1)


def test_both_levels_find_events_that_differ():
    numbers = itertools.count()
    service = journal_with(on_message=lambda self, *_: self.emit(str(next(numbers))))
    with tern.Harness(service) as harness:
        harness.call("")
        with pytest.raises(tern.DivergenceError, match='its replay emitted "1"'):
            harness.verify_events()
    with pytest.raises(tern.SimulationError, match="emitted"):
        tern.simulate(service, lambda _: "a", seeds=1, compare_snapshots=False)


def test_the_harness_finds_the_first_entry_that_another_build_changes():
    def strict(self, sender, text):
        if text == b"b":
            raise ValueError(text)
        journal.Journal.on_message(self, sender, text)

    with tern.Harness(journal.Journal) as harness:
        for text in "abc":
            harness.call(text)
        harness.verify_outcomes(journal_with())
        with pytest.raises(tern.DivergenceError, match=r'(?s)b" from session.*threw an exception'):
            harness.verify_outcomes(journal_with(on_message=strict, stops_on_exception=False))


def test_a_run_has_its_events_and_queries():
    [run] = tern.simulate(
        journal.Journal,
        lambda _: "a",
        query=lambda it: "count" if it.number else "?",
        seeds=1,
        seconds=1,
    )
    assert [event.data for event in run.events] == [b":a"] * run.service.count
    assert run.queries[0].has_failed
    assert run.queries[-1].reply == b":%d" % run.service.count


def test_the_blocking_client(endpoints):
    with tern.Client(endpoints) as client, tern.Client(endpoints) as other:
        client.add_consumer("audit")
        count = client.call("a", key="k")
        assert other.call("a", key="k") == count
        with refused(tern.NotAppliedError, tern.Refusal.KEY_REUSED):
            other.call("b", key="k")
        with pytest.raises(tern.QueryFailedError, match="`tern errors` on member 0"):
            client.query("?")
        reply, cursor = client.read("count")
        assert reply == b":" + count
        events = client.follow_events(cursor)
        for note in (b"b", b"c"):
            other.call(note)
            event = next(events)
            assert event.data == b":" + note
        client.acknowledge("audit", tern.Cursor.parse(str(event.cursor)))
        assert client.event_status().consumers == {"audit": event.cursor}
        client.remove_consumer("audit")
        with refused(tern.NotAppliedError, tern.Refusal.UNKNOWN_CONSUMER):
            client.acknowledge("audit", cursor)
        with refused(tern.QueryError, tern.Refusal.OTHER_HISTORY):
            client.read_events(tern.Cursor(1, 1))


def test_threads_mix_calls_and_queries(endpoints):
    def sees_its_own_call(_):
        return int(client.call("a")) <= int(client.query("count")[1:])

    with tern.Client(endpoints) as client, concurrent.futures.ThreadPoolExecutor(4) as pool:
        assert all(pool.map(sees_its_own_call, range(40)))


def test_the_asyncio_client(endpoints):
    async def run():
        async with tern.AsyncClient(endpoints) as client:
            for mistake in (client.call("a", key=""), client.query(bytes(65537))):
                with pytest.raises(ValueError, match=r"is empty|64 KiB"):
                    await mistake
            await client.add_consumer("mail")
            _, cursor = await client.read("count")
            events = client.follow_events(cursor)
            event, first, second = await asyncio.gather(
                anext(events), client.call("x", key="x"), client.call("x", key="x")
            )
            assert first == second == (await client.query("count"))[1:]
            assert await client.read_events(cursor) == [event]
            await client.acknowledge("mail", event.cursor)
            assert (await client.event_status()).consumers["mail"] == event.cursor
            await client.remove_consumer("mail")
            waiting = asyncio.ensure_future(anext(events))
            await asyncio.sleep(0)
        with pytest.raises(tern.QueryError, match="closed"):
            await waiting

    asyncio.run(run())
