"""Handles the events ahead of a consumer's loop, which still reports their results in order."""

import asyncio
import contextlib
import threading
from collections.abc import Awaitable, Callable, Hashable, Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

from ._wire import Error, Event

Result = bytes | str | None

_LEAST_WINDOW = 1024
_LONGEST_DELAY = 60.0


@dataclass(frozen=True, kw_only=True)
class Worker:
    """How `consume` runs its handler. Results reach the service in the order of their events."""

    concurrency: int = 1
    key: Callable[[Event], Hashable] | None = None
    """Events with the same key are handled in order. Without it, only a concurrency of 1 is."""
    attempts: int = 1
    retry_delay: float = 0.1
    """In seconds. It doubles with each attempt, up to a minute."""
    on_failure: Callable[[Event, Exception], Result] | None = None
    """Returns the result of an event whose last attempt has failed. Without it, the loop ends."""

    def __post_init__(self) -> None:
        if self.concurrency < 1 or self.attempts < 1 or not self.retry_delay >= 0:
            raise ValueError(
                "concurrency and attempts must be positive, and retry_delay at least 0"
            )


class Pool:
    def __init__(
        self,
        worker: Worker,
        handle: Callable[[Event], Awaitable[Result]],
        read_events: Callable[[str], Awaitable[list[Event]]],
    ) -> None:
        self._worker, self._handle, self._read_events = worker, handle, read_events
        self._window = max(_LEAST_WINDOW, 4 * worker.concurrency)
        self._slots = asyncio.Semaphore(worker.concurrency)
        self._jobs: dict[int, asyncio.Task[Result]] = {}  # by the sequence of their event
        self._last_of_key: dict[Hashable, asyncio.Task[Result]] = {}
        self._tasks: set[asyncio.Task[Result]] = set()
        self._newest = 0
        self._has_room = asyncio.Event()
        self._reader: asyncio.Task[None] | None = None

    async def result_of(self, event: Event) -> Result:
        # Another worker may have moved the consumer past some events.
        while self._jobs and (oldest := next(iter(self._jobs))) < event.sequence:
            del self._jobs[oldest]
        if event.sequence not in self._jobs:
            self._start(event)
        if self._reader is None or self._reader.done():
            self._reader = asyncio.create_task(self._read_ahead(event.cursor))
        self._has_room.set()
        return await self._jobs.pop(event.sequence)

    async def close(self) -> None:
        tasks = [*self._tasks, *([self._reader] if self._reader else [])]
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)

    async def _read_ahead(self, cursor: str) -> None:
        """The consumer's loop meets any error too, and knows what to do about it."""
        with contextlib.suppress(Error):
            while True:
                for event in await self._read_events(cursor):
                    while len(self._jobs) >= self._window:
                        self._has_room.clear()
                        await self._has_room.wait()
                    if event.sequence > self._newest:
                        self._start(event)
                    cursor = event.cursor

    def _start(self, event: Event) -> None:
        task = self._jobs[event.sequence] = asyncio.create_task(self._run_in_order(event))
        self._newest = max(self._newest, event.sequence)
        self._tasks.add(task)
        task.add_done_callback(self._forget)

    def _forget(self, task: asyncio.Task[Result]) -> None:
        """A failed task stays, so that close() takes its exception."""
        if task.cancelled() or task.exception() is None:
            self._tasks.discard(task)

    async def _run_in_order(self, event: Event) -> Result:
        """Tasks begin in the order of their creation. One that fails also stops its successors."""
        worker, task = self._worker, asyncio.current_task()
        key = worker.key(event) if worker.key else worker.concurrency > 1 and event.sequence
        earlier = self._last_of_key.get(key)
        if task is not None:
            self._last_of_key[key] = task
        if earlier is not None:
            await earlier
        result = await self._attempt(event)
        if self._last_of_key.get(key) is task:
            del self._last_of_key[key]
        return result

    async def _attempt(self, event: Event) -> Result:
        worker, delay, left = self._worker, self._worker.retry_delay, self._worker.attempts
        while True:
            try:
                async with self._slots:
                    return await self._handle(event)
            except Exception as error:
                if (left := left - 1) == 0:
                    if worker.on_failure is None:
                        raise
                    return worker.on_failure(event, error)
            await asyncio.sleep(delay)
            delay = min(2 * delay, max(delay, _LONGEST_DELAY))


@contextlib.contextmanager
def pool_on_threads(
    worker: Worker, handler: Callable[[Event], Result], read_events: Callable[[str], list[Event]]
) -> Iterator[Callable[[Event], Result]]:
    """Yields Pool.result_of for blocking code. At the end, it waits for the running handlers."""
    with (
        contextlib.closing(asyncio.new_event_loop()) as loop,
        ThreadPoolExecutor(worker.concurrency + 1, "tern-worker") as threads,
    ):
        pool = Pool(
            worker,
            lambda event: loop.run_in_executor(threads, handler, event),
            lambda cursor: loop.run_in_executor(threads, read_events, cursor),
        )
        runner = threading.Thread(target=loop.run_forever, daemon=True)
        runner.start()
        try:
            yield lambda it: asyncio.run_coroutine_threadsafe(pool.result_of(it), loop).result()
        finally:
            asyncio.run_coroutine_threadsafe(pool.close(), loop).result()
            loop.call_soon_threadsafe(loop.stop)
            runner.join()
