"""Runs the suite's operations on the Python client. ../driven_client.py describes the protocol."""

import asyncio
import base64
import concurrent.futures
import dataclasses
import http.client
import inspect
import json
import os
import ssl
import sys
import threading
import time
import urllib.parse

import tern_http

clients = {}
tasks = {}
loop = asyncio.new_event_loop() if "--asyncio" in sys.argv else None
output = threading.Lock()


class Blocking:
    """Runs each method of an AsyncClient as a task, and waits for it."""

    def __init__(self, client):
        self._client = client

    def __getattr__(self, name):
        method = getattr(self._client, "aclose" if name == "close" else name)
        if inspect.isasyncgenfunction(method):
            return lambda *given: self._iterate(method(*given))
        return lambda *given, **named: self._wait(method(*given, **named))

    def _iterate(self, source):
        while True:
            yield self._wait(anext(source))

    def _wait(self, awaitable):
        async def run():
            return await awaitable

        task = tasks[threading.current_thread().name] = asyncio.run_coroutine_threadsafe(
            run(), loop
        )
        try:
            return task.result()
        except concurrent.futures.CancelledError:
            raise tern_http.Error("cancelled", tern_http.Status.OUTCOME_UNKNOWN, "") from None


def own_transport(request):
    url = urllib.parse.urlsplit(request.url)
    connection = http.client.HTTPConnection(url.netloc, timeout=request.timeout)
    connection.request(
        request.method, url.path, request.body, {**request.headers, "X-Transport": "own"}
    )
    response = connection.getresponse()
    return tern_http.HttpResponse(response.status, response.headers, response.read())


def consume(client, name):
    handled = []

    def handle(event):
        handled.append(event)
        if event.data == b"throw":
            raise ValueError("the handler has failed")
        return event.data if event.data.startswith(b"add") else None

    async def handle_later(event):
        return handle(event)

    client.consume(name, handle_later if loop else handle)
    return len(handled)


def work(client, op):
    """driven_client.py describes it."""
    begun = []

    def payment(event):
        return json.loads(event.data)

    def report(event, error=None):
        return tern_http.named("report", {"id": payment(event)["id"], "is_paid": error is None})

    def finish(event):
        if payment(event)["id"] % 100 == 7:
            raise ValueError("the provider has failed")
        return report(event)

    def pay(event):
        begun.append(payment(event)["id"])
        time.sleep(op["delay"])
        return finish(event)

    async def pay_later(event):
        begun.append(payment(event)["id"])
        await asyncio.sleep(op["delay"])
        return finish(event)

    worker = tern_http.Worker(
        concurrency=op["count"],
        key=lambda it: payment(it)["account"],
        attempts=3,
        on_failure=report,
    )
    client.consume("payments", pay_later if loop else pay, worker)
    return begun


def follow(client, op):
    for count, event in enumerate(client.events(op.get("cursor")), 1):
        yield event
        if count == op.get("count") or event.data.hex() == op.get("until"):
            return


def open_client(op):
    options = {it: op[it] for it in ["timeout", "attempt_timeout", "key_lifetime"] if it in op}
    if "ca" in op:
        options["tls"] = ssl.create_default_context(cafile=op["ca"])
    if "cert" in op:
        options["tls"].load_cert_chain(op["cert"], op["key"])
    if "user" in op:
        options["auth"] = op["user"], op["secret"]
    if "own_transport" in op:
        options["transport"] = own_transport
    client = (tern_http.AsyncClient if loop else tern_http.Client)(op["members"], **options)
    clients[op["client"]] = Blocking(client) if loop else client


def describe(events):
    return [
        [it.cursor, it.sequence, it.position, it.time_ns // 10**6, it.ends_entry, it.data.hex()]
        for it in events
    ]


def call_in_child(client, command):
    if (child := os.fork()) == 0:
        try:
            client.call(command)
            client.close()
            os._exit(0)
        finally:
            os._exit(1)
    return os.waitpid(child, 0)[1]


def perform(op):
    client, data = clients.get(op["client"]), bytes.fromhex(op.get("data", ""))
    match op["op"]:
        case "open":
            open_client(op)
        case "call":
            return client.call(data, key=op.get("key"), timeout=op.get("timeout")).hex()
        case "query":
            return client.query(data, timeout=op.get("timeout")).hex()
        case "read":
            reply, cursor = client.read(data)
            return [reply.hex(), cursor]
        case "read_events":
            return describe(client.read_events(op.get("cursor")))
        case "events":
            return describe(follow(client, op))
        case "consume":
            return consume(client, op["name"])
        case "call_handler":
            options = {"key": op.get("key"), "caller": op.get("caller")}
            return client.call_handler(op["name"], op.get("arguments"), **options)
        case "query_handler":
            return client.query_handler(op["name"], op.get("arguments"), caller=op.get("caller"))
        case "work":
            return work(client, op)
        case "cancel":
            tasks[str(op["target"])].cancel()
        case "event_status":
            return dataclasses.asdict(client.event_status())
        case "add_consumer":
            client.add_consumer(op["name"])
        case "acknowledge":
            client.acknowledge(op["name"], op["cursor"])
        case "call_and_acknowledge":
            return client.call_and_acknowledge(data, op["name"], op["cursor"]).hex()
        case "remove_consumer":
            client.remove_consumer(op["name"])
        case "close":
            client.close()
        case "fork":
            return call_in_child(client, data)
    return None


def respond(op):
    try:
        result = {"value": perform(op)}
    except tern_http.Error as error:
        result = {**vars(error), "error": error.code, "problem": error.problem}
        if (reply := result.pop("reply")) is not None:
            result["reply_base64"] = base64.b64encode(reply).decode()
    except ValueError as error:
        result = {"error": "usage", "message": str(error)}
    with output:
        print(json.dumps({"id": op["id"], **result}), flush=True)


if loop:
    threading.Thread(target=loop.run_forever, daemon=True).start()
for line in sys.stdin:
    for each in json.loads(line):
        threading.Thread(target=respond, args=[each], name=str(each["id"]), daemon=True).start()
