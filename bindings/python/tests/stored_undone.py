"""Checks the member of data9-8ba5f994, in the working directory."""

import os
import sys

import tern_cluster as tern
from members import PATIENCE_SECONDS
from stored_notes import running


def fails(client, amount, key):
    try:
        client.call(amount, key=key)
    except tern.CallFailedError:
        return True
    return False


if __name__ == "__main__":
    corrected = {**os.environ, "CORRECTED": "1"}  # It would apply both undone commands.
    with (
        running(sys.executable, "service.py --data member node.properties", env=corrected),
        tern.Client("localhost:9000", timeout=PATIENCE_SECONDS) as client,
    ):
        assert client.query("") == b"2 calls for 42"
        assert fails(client, "1.5", "first") and fails(client, "2.5", "second")
        assert fails(client, "many", "third")
        assert client.query("") == b"2 calls for 42"
