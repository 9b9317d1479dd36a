"""A web application for test_isolated.py. It uses a client before gunicorn forks its workers."""

import functools
import os

import tern_cluster as tern


@functools.cache
def client_of(_pid):
    return tern.Client(os.environ["MEMBERS"], timeout=90)


client_of(os.getpid()).call("echo")


def application(environment, start_response):
    assert os.getuid() != 0
    reply = client_of(os.getpid()).call(f"add {1 << 2 * int(environment['QUERY_STRING'])}")
    start_response("200 OK", [])
    return [reply]
