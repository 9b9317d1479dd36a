"""The Python callers of lab/bench/scripts/bench_interfaces.py. The first argument names the client."""

import asyncio
import http.client
import os
import sys
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

import tern_cluster
import tern_http

INTERFACE, MEMBERS, KIND, CALLERS, SECONDS, REQUEST = sys.argv[1:]
times: list[int] = []
own = threading.local()


def end_time() -> int:
    return time.monotonic_ns() + int(float(SECONDS) * 1e9)


def post(request: str) -> None:
    if not hasattr(own, "connection"):
        own.connection = http.client.HTTPConnection(MEMBERS.split(",")[0])
    headers = {"Idempotency-Key": os.urandom(8).hex()} if KIND == "call" else {}
    own.connection.request("POST", f"/v1/{KIND}", request, headers)
    response = own.connection.getresponse()
    if not response.read() or response.status != 200:
        raise OSError(f"HTTP {response.status}")


def run_threads(send: Callable[[str], object]) -> None:
    def repeat(_: int) -> None:
        while (begin := time.monotonic_ns()) < end:
            send(REQUEST)
            times.append(time.monotonic_ns() - begin)

    send(REQUEST)
    end = end_time()
    with ThreadPoolExecutor(int(CALLERS)) as pool:
        list(pool.map(repeat, range(int(CALLERS))))


async def run_tasks(client: tern_cluster.AsyncClient | tern_http.AsyncClient) -> None:
    async def repeat() -> None:
        while (begin := time.monotonic_ns()) < end:
            await send(REQUEST)
            times.append(time.monotonic_ns() - begin)

    async with client:
        send = getattr(client, KIND)
        await send(REQUEST)
        end = end_time()
        await asyncio.gather(*(repeat() for _ in range(int(CALLERS))))


def connect_and_send(request: str) -> None:
    with tern_cluster.Client(MEMBERS) as client:
        getattr(client, KIND)(request)


package, _, name = INTERFACE.partition(".")
if name == "AsyncClient":
    asyncio.run(run_tasks(sys.modules[package].AsyncClient(MEMBERS)))
elif name == "Client":
    with sys.modules[package].Client(MEMBERS) as shared:
        run_threads(getattr(shared, KIND))
else:
    run_threads(post if INTERFACE == "http.client" else connect_and_send)
print(*times, sep="\n")
