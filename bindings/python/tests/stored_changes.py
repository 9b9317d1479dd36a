"""Checks the member of data7-aba8e0c9, in the working directory."""

import json

import pytest
import tern_cluster as tern
from members import PATIENCE_SECONDS, TERN
from stored_due_keys import value
from stored_notes import running, tool

INSERT = "INSERT INTO calls(id) VALUES (NULL) RETURNING id, token, hex(zeroblob(2000))"

if __name__ == "__main__":
    with running(TERN, "node --data member node.properties"):
        tool(f"health member --wait --timeout {PATIENCE_SECONDS}")
        with tern.Client("localhost:9000", timeout=PATIENCE_SECONDS) as client:
            # The row that it has collided with is gone, so only the key can refuse it.
            for key in ("refused-before", "refused-after"):
                with pytest.raises(tern.RefusedError, match="UNIQUE"):
                    client.call("INSERT INTO calls(id) VALUES (1)", key=key)
            for number in range(2, 121):
                row = json.loads(client.call(INSERT, key=f"key-{number}"))["results"][0]["rows"][0]
                token = value(client.query(f"SELECT token FROM calls WHERE id = {number}"))
                assert row[:2] == [number, token]
            assert value(client.query("SELECT count(*) FROM calls")) == 119
            assert (
                value(client.query("SELECT count(*) FROM notes WHERE notes MATCH 'note'")) == 3000
            )
            # The member was killed while it ran this one.
            assert value(client.query("SELECT sum(n) FROM sums")) == 3_000_000
