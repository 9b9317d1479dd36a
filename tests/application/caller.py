"""A caller for nat_test.py. The arguments are the gateways' URLs."""

import os
import sys
from concurrent.futures import ThreadPoolExecutor

import tern_http


def call(client: tern_http.Client, key: str, command: str) -> None:
    try:
        reply = client.call(command, key=key).decode()
    except tern_http.Error as error:
        reply = repr(error)
    os.write(sys.stdout.fileno(), f"{key} {reply}\n".encode())


if __name__ == "__main__":
    with tern_http.Client(sys.argv[1:], timeout=120) as shared, ThreadPoolExecutor() as pool:
        for line in sys.stdin:
            pool.submit(call, shared, *line.strip().split(" ", 1))
