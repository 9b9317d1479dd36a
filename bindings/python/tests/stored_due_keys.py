"""Checks the member of data6-9d15cce6, in the working directory."""

import json

import tern_cluster as tern
from members import PATIENCE_SECONDS, TERN
from stored_notes import running, tool

INSERT = "INSERT INTO calls VALUES (NULL) RETURNING id"


def value(reply):
    return json.loads(reply)["results"][0]["rows"][0][0]


if __name__ == "__main__":
    with running(TERN, "node --data member node.properties"):
        tool(f"health member --wait --timeout {PATIENCE_SECONDS}")
        with tern.Client("localhost:9000", timeout=PATIENCE_SECONDS) as client:
            assert value(client.query("SELECT count(*) FROM calls")) == 3015
            # This key was due, but had not been removed yet.
            assert value(client.call(INSERT, key="due-3000")) == 3016
            for number in range(3001, 3016):
                assert value(client.call(INSERT, key=f"kept-{number}")) == number
