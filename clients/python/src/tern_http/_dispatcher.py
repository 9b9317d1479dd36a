"""Batches requests and retries them across members. clients/README.md states the rules."""

import contextlib
import enum
import random
import secrets
import threading
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from queue import Empty, SimpleQueue
from typing import Any, Generic, TypeVar, cast

from . import _wire
from ._connections import HttpResponse, NotSent
from ._member import Member
from ._stamp import Stamps
from ._wire import Error, Status

T = TypeVar("T")

BATCH_LANES = 4
SINGLE_LANES = 256
LANE_LINGER = 1.0  # Starting a thread takes as long as a whole call.
QUERY_MARGIN = 1.2  # The gateway must have time to say that a query is too slow to repeat.
FIRST_PAUSE = 0.02
LONGEST_PAUSE = 0.5
RETRIED_CODES = ("unavailable", "other_cluster", "too_old")
PROXY_REFUSALS = dict.fromkeys([401, 403, 407], "forbidden") | dict.fromkeys(
    [404, 405, 413, 414, 431], "invalid"
)


class Kind(enum.Enum):
    """The queue in which a request waits."""

    CALLS = enum.auto()
    QUERIES = enum.auto()
    SINGLES = enum.auto()
    SINGLE_CALLS = enum.auto()


@dataclass(eq=False)
class Request(Generic[T]):
    method: str
    path: str
    decode: Callable[[HttpResponse], T]
    body: bytes = b""
    headers: Mapping[str, str] = field(default_factory=dict)
    kind: Kind = Kind.SINGLES
    writes: bool = False
    long_poll: float = 0
    on_done: Callable[[], None] = lambda: None

    position: int = 0  # in its batch
    in_doubt: bool = False  # An attempt may have applied it, or may yet do so.
    is_done: bool = False
    result: T | Error | None = None

    def finish(self, result: Any) -> None:
        """The first result counts. The dispatcher's lock must be held."""
        if self.is_done:
            return
        if isinstance(result, Error):
            status = result.status
            if _is_refusal(result) and self.writes and self.in_doubt:
                status = Status.OUTCOME_UNKNOWN
            result = Error(result.code, status, result.message, result.oldest, result.reply)
        self.result, self.is_done = result, True
        self.on_done()

    def value(self) -> T:
        if isinstance(self.result, Error):
            raise self.result
        return cast(T, self.result)


@dataclass(eq=False)
class Lane:
    key: str = field(default_factory=lambda: secrets.token_hex(16))
    sequence: int = 0
    attempts: Iterator[bool] = field(default_factory=lambda: iter(()))  # Its thread makes them.
    is_parked: bool = False  # Its thread still waits for `bell`.
    bell: SimpleQueue[None] = field(default_factory=SimpleQueue)


@dataclass
class Queue:
    max_lanes: int
    max_items: int  # It is lower while the replies are long.
    is_keyed: bool = False
    waiting: dict[Request[Any], None] = field(default_factory=dict)
    idle_lanes: list[Lane] = field(default_factory=list)
    busy_lanes: set[Lane] = field(default_factory=set)

    def take_batch(self) -> list[Request[Any]]:
        batch: list[Request[Any]] = []
        size = 0
        for request in self.waiting:
            size += _wire.ITEM_HEADER.size + len(request.body)
            if batch and (size > _wire.MAX_BODY or len(batch) == self.max_items):
                break
            batch.append(request)
        for request in batch:
            del self.waiting[request]
        return batch


class ProxyRefusal(Error):
    """Something other than a member has refused the request, and will do so again."""


CLOSED = Error("closed", Status.NOT_APPLIED, "the client is closed")


def _is_refusal(result: Any) -> bool:
    """The service's own refusal does not count, because every attempt gets it, like a reply."""
    return (
        isinstance(result, Error)
        and result.status is Status.NOT_APPLIED
        and result.code != "refused"
    )


def _needs_retry(result: Any) -> bool:
    return isinstance(result, ProxyRefusal) or (
        isinstance(result, Error) and result.code in RETRIED_CODES
    )


class Dispatcher:
    def __init__(
        self,
        members: Sequence[Member],
        headers: Mapping[str, str],
        stamps: Stamps,
        attempt_timeout: float,
        retry_limit: float,
    ) -> None:
        self._queues = {
            Kind.CALLS: Queue(BATCH_LANES, _wire.MAX_BATCH_ITEMS, is_keyed=True),
            Kind.QUERIES: Queue(BATCH_LANES, _wire.MAX_BATCH_ITEMS),
            Kind.SINGLES: Queue(SINGLE_LANES, 1),
            Kind.SINGLE_CALLS: Queue(SINGLE_LANES, 1, is_keyed=True),
        }
        self._members = members
        self._headers = headers
        self._stamps = stamps
        self._attempt_timeout = attempt_timeout
        self._retry_limit = retry_limit
        self._lock = threading.RLock()  # A signal handler may call close().
        self._unfinished: set[Request[Any]] = set()
        self._preferred = 0
        self._last_failure = ""
        self._is_closed = False

    def withdraw(self, request: Request[Any]) -> None:
        """The caller waits no longer. The request has a result afterwards."""
        with self._lock:
            self._queues[request.kind].waiting.pop(request, None)
            self._unfinished.discard(request)
            request.finish(self._timed_out())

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

    def submit(self, request: Request[Any], patience: float = 0) -> None:
        """A caller that will block for `patience` seconds may make the first attempt itself."""
        queue = self._queues[request.kind]
        with self._lock:
            self._unfinished.add(request)
            if self._is_closed:
                request.finish(CLOSED)
                return
            is_direct = (
                not queue.busy_lanes
                and patience >= QUERY_MARGIN * self._attempt_timeout + request.long_poll
                and self._members[self._preferred].is_connected()
            )
            if not is_direct:
                queue.waiting[request] = None
            if len(queue.busy_lanes) == queue.max_lanes:
                return
            lane = queue.idle_lanes.pop() if queue.idle_lanes else Lane()
            if not is_direct:
                self._start(queue, lane)
            queue.busy_lanes.add(lane)
        if is_direct:
            self._try_directly(queue, lane, request)

    def _try_directly(self, queue: Queue, lane: Lane, request: Request[Any]) -> None:
        """That saves two switches of threads. Retries, which may take long, go to the lane's."""
        attempts = self._deliver([request], lane if queue.is_keyed else None)
        has_more = False
        try:
            has_more = next(attempts, False)
        finally:
            with self._lock:
                queue.busy_lanes.discard(lane)
                if has_more:
                    lane.attempts = attempts
                    self._start(queue, lane)
                    queue.busy_lanes.add(lane)
                else:
                    queue.idle_lanes.append(lane)

    def _start(self, queue: Queue, lane: Lane) -> None:
        if lane.is_parked:
            lane.is_parked = False
            lane.bell.put(None)
        else:
            threading.Thread(target=self._drain, args=(queue, lane), daemon=True).start()

    def _drain(self, queue: Queue, lane: Lane) -> None:
        while True:
            for _ in lane.attempts:
                pass
            with self._lock:
                if batch := queue.take_batch():
                    lane.attempts = self._deliver(batch, lane if queue.is_keyed else None)
                    continue
                queue.busy_lanes.discard(lane)
                queue.idle_lanes.append(lane)
                lane.is_parked = True
            if not self._park(lane):
                return

    def _park(self, lane: Lane) -> bool:
        """Returns whether the lane's thread is needed again."""
        with contextlib.suppress(Empty):
            lane.bell.get(timeout=LANE_LINGER)
            return True
        with self._lock:
            if lane.is_parked:
                lane.is_parked = False
                return False
        lane.bell.get()
        return True

    def _deliver(self, batch: list[Request[Any]], lane: Lane | None) -> Iterator[bool]:
        """Yields True whenever another attempt follows."""
        # The monotonic clock stops while the machine is suspended, but keys go on expiring.
        begin, wall_begin = time.monotonic(), time.time()

        def age() -> float:
            return max(time.monotonic() - begin, time.time() - wall_begin)

        yield from self._send(batch, lane, age, is_repeat=False)
        # The replies of these did not fit the response.
        while rest := [each for each in batch if not each.is_done]:
            yield True
            yield from self._send(
                rest[: self._queues[rest[0].kind].max_items], lane, age, is_repeat=True
            )

    def _send(
        self,
        batch: list[Request[Any]],
        lane: Lane | None,
        age: Callable[[], float],
        is_repeat: bool,
    ) -> Iterator[bool]:
        is_pinned, is_restamped = is_repeat, False
        attempts, refusals, pause = 0, 0, FIRST_PAUSE
        while True:
            with self._lock:
                if age() > self._retry_limit:
                    for request in batch:
                        request.finish(self._timed_out())
                if not (wanted := [each for each in batch if not each.is_done]):
                    return
                if not is_pinned:
                    batch = wanted
                    for position, request in enumerate(batch):
                        request.position, request.in_doubt = position, True
                    if lane:
                        lane.sequence += 1
                index = self._preferred
            member = self._members[index]
            results = self._attempt(member, batch, lane, self._stamps.before(age), is_repeat)
            failure = next(filter(_needs_retry, results), None)
            is_pinned |= failure is not None and not all(map(_is_refusal, results))
            is_pinned |= member.may_resend
            refusals = refusals + 1 if isinstance(failure, ProxyRefusal) else 0
            if refusals == len(self._members):
                failure = None
            with self._lock:
                self._settle(batch, results, is_pinned, is_final=not failure)
                if not failure:
                    self._last_failure = ""
                    return
                self._last_failure = f"; {member.name}: {failure.message}"
                has_fresh_stamp = failure.code == "too_old" and not is_restamped
                if self._preferred == index and not has_fresh_stamp:
                    self._preferred = (index + 1) % len(self._members)
            if has_fresh_stamp:
                is_restamped = True
                yield True
                continue
            member.leave()
            yield True
            attempts += 1
            if attempts % len(self._members) == 0:
                time.sleep(random.SystemRandom().uniform(pause / 2, pause))
                pause = min(2 * pause, LONGEST_PAUSE)

    def _settle(
        self, batch: list[Request[Any]], results: list[Any], is_pinned: bool, is_final: bool
    ) -> None:
        longest = 0
        for request, result in zip(batch, results, strict=True):
            request.in_doubt = is_pinned or result is _wire.BATCH_FULL
            if isinstance(result, bytes):
                longest = max(longest, len(result) + 1)
            if result is not _wire.BATCH_FULL and (
                is_final or not (_needs_retry(result) or _is_refusal(result))
            ):
                request.finish(result)
        if longest and batch[0].kind in (Kind.CALLS, Kind.QUERIES):
            count = min(_wire.BATCH_REPLY_BYTES // longest + 1, _wire.MAX_BATCH_ITEMS)
            self._queues[batch[0].kind].max_items = count

    def _attempt(
        self,
        member: Member,
        batch: list[Request[Any]],
        lane: Lane | None,
        stamp: str,
        is_repeat: bool,
    ) -> list[Any]:
        """Returns a value, an Error or BATCH_FULL for each request."""
        first = batch[0]
        headers = {**self._headers, **first.headers, "Tern-Stamp": stamp}
        path, body = first.path, first.body
        if lane:
            headers |= {"Idempotency-Key": lane.key, "Tern-Sequence": str(lane.sequence)}
        if lane and is_repeat:
            path += "?positions=" + ",".join(str(request.position) for request in batch)
        if len(batch) > 1:
            headers["Content-Type"] = _wire.BATCH_TYPE
            body = _wire.encode_batch(request.body for request in batch)
        timeout = self._attempt_timeout + first.long_poll
        if path == "/v1/query":
            timeout *= QUERY_MARGIN
        try:
            response = member.exchange(first.method, path, headers, body, timeout)
        except Exception as error:  # noqa: BLE001 (The caller's transport may raise anything.)
            status = Status.NOT_APPLIED if isinstance(error, NotSent) else Status.OUTCOME_UNKNOWN
            return [Error("unavailable", status, str(error))] * len(batch)
        self._stamps.learn(response.headers.get("tern-stamp"))
        try:
            return _decode(response, batch)
        except _wire.MALFORMED:
            return [_foreign_error(response.status, member.name)] * len(batch)


def _foreign_error(status: int, name: str) -> Error:
    if code := PROXY_REFUSALS.get(status):
        message = f"a proxy or another server at {name} has refused the request with HTTP {status}"
        return ProxyRefusal(code, Status.NOT_APPLIED, message)
    message = f"the response (HTTP {status}) is malformed or not from Tern"
    return Error("unavailable", Status.OUTCOME_UNKNOWN, message)


def _decode(response: HttpResponse, batch: list[Request[Any]]) -> list[Any]:
    if response.headers.get("tern-status") == "refused" and len(batch) == 1:
        return [_wire.refused_error(response.body)]
    if response.status not in (200, 204) or response.headers.get("tern-status") != "ok":
        return [_wire.decode_error(response.body)] * len(batch)
    if len(batch) > 1:
        return _wire.decode_results(response.body, len(batch))
    return [batch[0].decode(response)]
