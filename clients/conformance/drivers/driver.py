"""Runs the suite's operations on the Python client. ../driven_client.py describes the protocol."""

import dataclasses
import itertools
import json
import os
import ssl
import sys
import threading

import tern_http

clients = {}
output = threading.Lock()


def open_client(op):
    options = {it: op[it] for it in ["timeout", "attempt_timeout", "key_lifetime"] if it in op}
    if "ca" in op:
        options["tls"] = ssl.create_default_context(cafile=op["ca"])
    if "cert" in op:
        options["tls"].load_cert_chain(op["cert"], op["key"])
    if "user" in op:
        options["auth"] = op["user"], op["secret"]
    clients[op["client"]] = tern_http.Client(op["members"], **options)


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
            return describe(itertools.islice(client.events(op.get("cursor")), op["count"]))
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
        result = {**vars(error), "error": error.code}
    except ValueError as error:
        result = {"error": "usage", "message": str(error)}
    with output:
        print(json.dumps({"id": op["id"], **result}), flush=True)


for line in sys.stdin:
    for each in json.loads(line):
        threading.Thread(target=respond, args=[each], daemon=True).start()
