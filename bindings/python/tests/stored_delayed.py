"""Checks the members and the backup of data10-50111856, in the working directory."""

import contextlib
import sqlite3
import sys

import pytest
import tern_cluster as tern
from members import PATIENCE_SECONDS, wait_for
from stored_notes import running, tool

STORED = ["one", "Zürich 東京", "delayed", "after the snapshot"]
FAR_AWAY = 1  # the id of the command that is due in fifty years

if __name__ == "__main__":
    tool("store export backup exported.db --until 5056")
    with contextlib.closing(sqlite3.connect("exported.db")) as database:
        assert [row[0] for row in database.execute("SELECT text FROM notes")] == STORED
    with contextlib.ExitStack() as stack:
        for member in range(3):
            words = f"service.py --data member-{member} node.properties"
            stack.enter_context(running(sys.executable, words))
        endpoints = "localhost:9000,localhost:9100,localhost:9200"
        client = stack.enter_context(tern.Client(endpoints, timeout=PATIENCE_SECONDS))
        wait_for("the overdue command", lambda: client.query_handler("notes") != STORED)
        assert client.call_handler("add", {"text": "Zürich 東京"}, key="first") == 2
        with pytest.raises(tern.RefusedError):
            client.call_handler("add", {"text": ""}, key="refused")
        assert client.call_handler("cancel", {"number": FAR_AWAY}) is True
        assert client.query_handler("notes") == [*STORED, "overdue"]
        assert len(tool("events --json").splitlines()) == len(STORED) + 1
