"""The asyncio client."""

import asyncio
import contextlib
import inspect
from collections.abc import AsyncIterator, Awaitable, Callable, Mapping
from typing import Any, Self, TypeVar

from . import _consumer, _requests
from ._base import BaseClient
from ._dispatcher import Request
from ._pool import Pool, Result, Worker
from ._wire import Event, EventStatus, Reading, named

T = TypeVar("T")


class AsyncClient(BaseClient):
    """Client, for asyncio. Its methods are those of Client, and never block the event loop.

    Its own threads do the I/O. A call whose task is cancelled may still be applied.
    """

    async def call(
        self, command: bytes | str, *, key: str | None = None, timeout: float | None = None
    ) -> bytes:
        return await self._run(_requests.call(command, key), timeout)

    async def query(self, query: bytes | str, *, timeout: float | None = None) -> bytes:
        return await self._run(_requests.query(query), timeout)

    async def call_handler(
        self,
        name: str,
        arguments: Mapping[str, object] | None = None,
        *,
        key: str | None = None,
        caller: str | None = None,
        timeout: float | None = None,
    ) -> Any:
        request = _requests.for_caller(_requests.call(named(name, arguments), key), caller)
        return _requests.handler_result(await self._run(request, timeout))

    async def query_handler(
        self,
        name: str,
        arguments: Mapping[str, object] | None = None,
        *,
        caller: str | None = None,
        timeout: float | None = None,
    ) -> Any:
        request = _requests.for_caller(_requests.query(named(name, arguments)), caller)
        return _requests.handler_result(await self._run(request, timeout))

    async def read(self, query: bytes | str, *, timeout: float | None = None) -> Reading:
        return await self._run(_requests.read(query), timeout)

    async def read_events(
        self, after: str | None = None, *, timeout: float | None = None
    ) -> list[Event]:
        return (await self._run(_requests.read_events(after), timeout))[0]

    async def events(self, after: str | None = None) -> AsyncIterator[Event]:
        while True:
            events, after = await self._run(_requests.read_events(after), None)
            for event in events:
                yield event

    async def event_status(self, *, timeout: float | None = None) -> EventStatus:
        return await self._run(_requests.event_status(), timeout)

    async def add_consumer(self, name: str, *, timeout: float | None = None) -> None:
        await self._run(_requests.change_consumer("PUT", name), timeout)

    async def acknowledge(self, name: str, cursor: str, *, timeout: float | None = None) -> None:
        await self._run(_requests.change_consumer("PUT", name, cursor), timeout)

    async def call_and_acknowledge(
        self, command: bytes | str, name: str, cursor: str, *, timeout: float | None = None
    ) -> bytes:
        return await self._run(_requests.call_and_acknowledge(command, name, cursor), timeout)

    async def remove_consumer(self, name: str, *, timeout: float | None = None) -> None:
        await self._run(_requests.change_consumer("DELETE", name), timeout)

    async def consume(
        self,
        name: str,
        handler: Callable[[Event], Awaitable[Result] | Result],
        worker: Worker | None = None,
    ) -> None:
        async def handle(event: Event) -> Result:
            outcome = handler(event)
            return await outcome if inspect.isawaitable(outcome) else outcome

        if worker is not None:
            pool = Pool(worker, handle, self.read_events)
            try:
                return await self.consume(name, pool.result_of)
            finally:
                await pool.close()
        steps = _consumer.consume(name)
        result: Any = None
        while (step := _consumer.advance(steps, result)) is not None:
            if isinstance(step, Request):
                result = (await self._wait(step, None)).result
            elif not isinstance(step, Event):
                await asyncio.sleep(step)
            else:
                result = await handle(step)

    async def aclose(self) -> None:
        self._dispatcher().close()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.aclose()

    async def _wait(self, request: Request[T], timeout: float | None) -> Request[T]:
        dispatcher, limit, done = self._dispatcher(), self._limit(timeout), asyncio.Event()
        loop = asyncio.get_running_loop()

        def wake() -> None:
            with contextlib.suppress(RuntimeError):  # The loop may have been closed.
                loop.call_soon_threadsafe(done.set)

        request.on_done = wake
        try:
            if limit > 0:
                dispatcher.submit(request)
                with contextlib.suppress(TimeoutError):
                    async with asyncio.timeout(limit + request.long_poll):
                        await done.wait()
        finally:
            dispatcher.withdraw(request)
        return request

    async def _run(self, request: Request[T], timeout: float | None) -> T:
        return (await self._wait(request, timeout)).value()
