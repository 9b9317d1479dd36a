"""Batches requests and retries them across members. clients/README.md states the rules."""

import http.client
import random
import secrets
import threading
import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from . import _wire
from ._member import Member, NotSent, Response
from ._stamp import Stamps
from ._wire import Error, Status

BATCH_LANES = 4
SINGLE_LANES = 256
FIRST_PAUSE = 0.02
LONGEST_PAUSE = 0.5
RETRIED_CODES = ("unavailable", "other_cluster", "too_old")


@dataclass(eq=False)
class Request:
    method: str
    path: str
    body: bytes = b""
    headers: Mapping[str, str] = field(default_factory=dict)
    decode: Callable[[Response], Any] = lambda response: response.body
    writes: bool = False
    long_poll: float = 0

    in_doubt: bool = False  # An attempt may have applied it, or may yet do so.
    result: Any = None
    done: threading.Event = field(default_factory=threading.Event)

    def finish(self, result: Any) -> None:
        """The first result counts. The dispatcher's lock must be held."""
        if self.done.is_set():
            return
        if isinstance(result, Error):
            status = result.status
            if status is Status.NOT_APPLIED and self.writes and self.in_doubt:
                status = Status.OUTCOME_UNKNOWN
            result = Error(result.code, status, result.message, result.oldest)
        self.result = result
        self.done.set()


@dataclass(eq=False)
class Lane:
    key: str = field(default_factory=lambda: secrets.token_hex(16))
    sequence: int = 0


@dataclass
class Queue:
    max_lanes: int
    max_items: int
    is_keyed: bool = False
    waiting: dict[Request, None] = field(default_factory=dict)
    idle_lanes: list[Lane] = field(default_factory=list)
    busy_lanes: set[Lane] = field(default_factory=set)

    def take_batch(self) -> list[Request]:
        batch: list[Request] = []
        size = 0
        for request in self.waiting:
            size += _wire.ITEM_HEADER.size + len(request.body)
            if batch and (size > _wire.MAX_BODY or len(batch) == self.max_items):
                break
            batch.append(request)
        for request in batch:
            del self.waiting[request]
        return batch


CLOSED = Error("closed", Status.NOT_APPLIED, "the client is closed")


def _is_refusal(result: Any) -> bool:
    return isinstance(result, Error) and result.status is Status.NOT_APPLIED


def _needs_retry(result: Any) -> bool:
    return isinstance(result, Error) and result.code in RETRIED_CODES


class Dispatcher:
    def __init__(
        self,
        members: Sequence[Member],
        headers: Mapping[str, str],
        stamps: Stamps,
        attempt_timeout: float,
        retry_limit: float,
    ) -> None:
        self.calls = Queue(BATCH_LANES, _wire.MAX_BATCH_ITEMS, is_keyed=True)
        self.queries = Queue(BATCH_LANES, _wire.MAX_BATCH_ITEMS)
        self.singles = Queue(SINGLE_LANES, 1)
        self.single_calls = Queue(SINGLE_LANES, 1, is_keyed=True)
        self._members = members
        self._headers = headers
        self._stamps = stamps
        self._attempt_timeout = attempt_timeout
        self._retry_limit = retry_limit
        self._lock = threading.RLock()  # A signal handler may call close().
        self._unfinished: set[Request] = set()
        self._preferred = 0
        self._last_failure = ""
        self._is_closed = False

    def run(self, queue: Queue, request: Request, timeout: float) -> Any:
        try:
            if timeout > 0:
                self._submit(queue, request)
                request.done.wait(min(timeout + request.long_poll, threading.TIMEOUT_MAX))
        finally:
            with self._lock:
                queue.waiting.pop(request, None)
                self._unfinished.discard(request)
                request.finish(self._timed_out())
        if isinstance(request.result, Error):
            raise request.result
        return request.result

    def close(self) -> None:
        with self._lock:
            self._is_closed = True
            for request in self._unfinished:
                request.finish(CLOSED)
        for member in self._members:
            member.close()

    def _timed_out(self) -> Error:
        message = f"no member replied in time{self._last_failure}"
        return Error("unavailable", Status.NOT_APPLIED, message)

    def _submit(self, queue: Queue, request: Request) -> None:
        with self._lock:
            self._unfinished.add(request)
            if self._is_closed:
                request.finish(CLOSED)
                return
            queue.waiting[request] = None
            if len(queue.busy_lanes) < queue.max_lanes:
                lane = queue.idle_lanes.pop() if queue.idle_lanes else Lane()
                threading.Thread(target=self._drain, args=(queue, lane), daemon=True).start()
                queue.busy_lanes.add(lane)

    def _drain(self, queue: Queue, lane: Lane) -> None:
        while True:
            with self._lock:
                if not (batch := queue.take_batch()):
                    queue.busy_lanes.discard(lane)
                    queue.idle_lanes.append(lane)
                    return
            self._deliver(batch, lane if queue.is_keyed else None)

    def _deliver(self, batch: list[Request], lane: Lane | None) -> None:
        # The monotonic clock stops while the machine is suspended, but keys go on expiring.
        begin, wall_begin = time.monotonic(), time.time()

        def age() -> float:
            return max(time.monotonic() - begin, time.time() - wall_begin)

        is_pinned = is_restamped = False
        attempts, pause = 0, FIRST_PAUSE
        while True:
            with self._lock:
                if age() > self._retry_limit:
                    for request in batch:
                        request.finish(self._timed_out())
                if not (wanted := [each for each in batch if not each.done.is_set()]):
                    return
                if not is_pinned:
                    batch = wanted
                    if lane:
                        lane.sequence += 1
                for request in batch:
                    request.in_doubt = True
                member = self._preferred
            results = self._attempt(self._members[member], batch, lane, self._stamps.before(age))
            failure = next(filter(_needs_retry, results), None)
            is_pinned = is_pinned or (failure is not None and not all(map(_is_refusal, results)))
            with self._lock:
                for request, result in zip(batch, results, strict=True):
                    request.in_doubt = is_pinned
                    if not failure or not (_needs_retry(result) or _is_refusal(result)):
                        request.finish(result)
                if not failure:
                    self._last_failure = ""
                    return
                self._last_failure = f"; {self._members[member].name}: {failure.message}"
                if failure.code == "too_old" and not is_restamped:
                    is_restamped = True  # The refusal has brought a fresh stamp.
                    continue
                if self._preferred == member:
                    self._preferred = (member + 1) % len(self._members)
            attempts += 1
            if attempts % len(self._members) == 0:
                time.sleep(random.SystemRandom().uniform(pause / 2, pause))
                pause = min(2 * pause, LONGEST_PAUSE)

    def _attempt(
        self, member: Member, batch: list[Request], lane: Lane | None, stamp: str
    ) -> list[Any]:
        """Returns a value or an Error for each request."""
        first = batch[0]
        headers, body = {**self._headers, **first.headers, "Tern-Stamp": stamp}, first.body
        if lane:
            headers |= {"Idempotency-Key": lane.key, "Tern-Sequence": str(lane.sequence)}
        if len(batch) > 1:
            headers["Content-Type"] = _wire.BATCH_TYPE
            body = _wire.encode_batch(request.body for request in batch)
        timeout = self._attempt_timeout + first.long_poll
        try:
            response = member.exchange(first.method, first.path, headers, body, timeout)
        except (NotSent, OSError, ValueError, http.client.HTTPException) as error:
            status = Status.NOT_APPLIED if isinstance(error, NotSent) else Status.OUTCOME_UNKNOWN
            return [Error("unavailable", status, str(error))] * len(batch)
        self._stamps.learn(response.stamp)
        try:
            return _decode(response, batch)
        except _wire.MALFORMED:
            message = f"the response (HTTP {response.status}) is malformed or not from Tern"
            return [Error("unavailable", Status.OUTCOME_UNKNOWN, message)] * len(batch)


def _decode(response: Response, batch: list[Request]) -> list[Any]:
    if not response.is_ok:
        return [_wire.decode_error(response.body)] * len(batch)
    if len(batch) > 1:
        return _wire.decode_results(response.body, len(batch))
    return [batch[0].decode(response)]
