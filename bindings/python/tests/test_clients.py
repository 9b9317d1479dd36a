"""The three clients, with a single member."""

import asyncio
import concurrent.futures
import contextlib
import signal
import subprocess
import sys

import pytest
import tern_cluster as tern
from members import PATIENCE_SECONDS, reserved_endpoints


@pytest.fixture(scope="module")
def client(switchboard):
    with tern.Client(switchboard) as client:
        yield client


@pytest.fixture
def nobody():
    with reserved_endpoints(1) as endpoint:
        yield endpoint


@contextlib.contextmanager
def interrupted_after(seconds):
    previous = signal.signal(signal.SIGALRM, signal.default_int_handler)
    try:
        with pytest.raises(KeyboardInterrupt):
            signal.setitimer(signal.ITIMER_REAL, seconds)
            yield
    finally:
        signal.setitimer(signal.ITIMER_REAL, 0)
        signal.signal(signal.SIGALRM, previous)


FORKING_PROGRAM = """
import multiprocessing, sys, tern_cluster as tern
def work(name):
    with tern.Client(sys.argv[1]) as client:
        reply = client.call("echo " + name)
        if name != "parent":
            all_answered.wait(60)
        return reply.decode()
work("parent")
forking = multiprocessing.get_context("fork")
all_answered = forking.Barrier(3)
with forking.Pool(3) as pool:
    print(*pool.map(work, "abc", 1))
"""


def test_forked_workers_get_their_own_replies(switchboard):
    command = [sys.executable, "-c", FORKING_PROGRAM, switchboard]
    assert subprocess.check_output(command, timeout=PATIENCE_SECONDS) == b"a b c\n"


def test_replies_are_any_bytes(client):
    text = bytes(range(256)) * 100
    assert client.call(b"echo " + text) == text
    assert client.call("ignore") == b""


def test_other_messages_are_kept_apart_from_replies(client):
    client.call("offer announce news")
    assert client.call("echo next") == b"next"
    assert client.receive(PATIENCE_SECONDS) == b"news from None to "
    with pytest.raises(TimeoutError):
        client.receive(0)


def test_the_error_says_whether_the_command_was_applied(client):
    with pytest.raises(tern.NotAppliedError):
        client.call(bytes(20 << 20))
    with pytest.raises(tern.ReplyLostError):
        client.call(f"pad {20 << 20}")
    assert client.call("echo usable") == b"usable"


def test_threads_can_share_a_client(client):
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        replies = pool.map(client.call, [f"echo {n}" for n in range(40)])
        assert [int(reply) for reply in replies] == list(range(40))


def test_an_interrupted_calls_reply_does_not_reach_the_next(client, tmp_path):
    release = tmp_path / "release"
    with interrupted_after(0.05):
        client.call(f"hold {release}")
    release.touch()
    assert client.call("echo fresh") == b"fresh"


def test_ctrl_c_interrupts_a_call(nobody):
    with tern.Client(nobody, timeout=10_000) as client, interrupted_after(0.05):
        client.call("Ada")


def test_close_interrupts_another_thread(nobody):
    with concurrent.futures.ThreadPoolExecutor() as pool:
        with tern.Client(nobody, timeout=0.05) as client:
            with pytest.raises(tern.NotAppliedError):
                client.call("Ada")
            waiting = pool.submit(client.receive)
        with pytest.raises(tern.ClosedError, match="the client is closed"):
            waiting.result()


@pytest.mark.parametrize(
    ("options", "error", "text"),
    [
        ({"endpoints": ["a:1"]}, TypeError, "endpoints must be a str"),
        ({"endpoints": "a\0:1"}, ValueError, "null character"),
        ({"endpoints": "no port"}, tern.ConfigurationError, "no port"),
        ({"timeout": None}, TypeError, "number of seconds"),
        ({"timeout": 0}, ValueError, "greater than 0"),
        ({"timeout": float("nan")}, ValueError, "timeout must be"),
        ({"settings": {"a": "1\nb=2"}}, ValueError, "line break"),
    ],
)
def test_bad_arguments(nobody, options, error, text):
    with pytest.raises(error, match=text):
        tern.Client(**{"endpoints": nobody, **options})


def test_plain_client(switchboard):
    with tern.PlainClient(switchboard) as client:
        client.send("echo plain")
        assert client.receive() == b"plain"
        client.send("hang_up")
        with pytest.raises(tern.DisconnectedError):
            client.receive()
    with pytest.raises(tern.ClosedError):
        client.send("echo late")


def test_plain_client_gives_up_connecting(nobody):
    with pytest.raises(tern.ConnectTimeoutError):
        tern.PlainClient(nobody, settings={"aeron.cluster.message.timeout": "100ms"})


def test_async_calls_beyond_the_window_keep_their_order(switchboard):
    async def main():
        async with tern.AsyncClient(switchboard) as client:
            before = int(await client.call("add 0"))
            replies = await asyncio.gather(*(client.call("add 1") for _ in range(5000)))
            assert [int(reply) - before for reply in replies] == list(range(2, 10_001, 2))

            cancelled = asyncio.create_task(client.call("echo stale"))
            await asyncio.sleep(0)  # the call is queued
            await asyncio.sleep(0)  # the call is in flight
            cancelled.cancel()
            with pytest.raises(tern.NotAppliedError):
                await client.call(bytes(20 << 20))
            assert await client.call("remind 0") == b""
            assert (await client.receive()).startswith(b"reminder")

    asyncio.run(asyncio.wait_for(main(), PATIENCE_SECONDS))


def test_closing_an_async_client_ends_its_waiters(nobody):
    async def main():
        async with tern.AsyncClient(nobody) as client:
            waiters = asyncio.gather(client.call("Ada"), client.receive(), return_exceptions=True)
            await asyncio.sleep(0)
        call, receive = await waiters
        assert isinstance(call, tern.CallError)
        assert isinstance(receive, tern.ClosedError)
        with pytest.raises(tern.ClosedError):
            await client.call("Ada")

    asyncio.run(asyncio.wait_for(main(), PATIENCE_SECONDS))
