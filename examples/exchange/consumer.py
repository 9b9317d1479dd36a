"""Writes each event of the order book to a database exactly once.

Exit codes: 1 after a failure, and 3 if another consumer has taken over the database.
"""

import argparse
import contextlib
import json
import signal
import sys

import tern_http
from event_store import DATABASE_ERRORS, EventStore

FENCED = 3
FIELDS = ["type", "order", "trader", "side", "quantity", "price", "taker"]


def to_row(event: tern_http.Event) -> list[object]:
    data = json.loads(event.data)
    return [event.sequence, event.time_ns // 1_000_000, *map(data.get, FIELDS)]


def consume(client: tern_http.Client, store: EventStore, name: str) -> None:
    """Returns when a rival has moved the stored cursor."""
    cursor = store.cursor()
    acknowledged = None
    while True:
        try:
            if acknowledged is None:
                client.read_events(cursor)  # A consumer that cannot read must not hold up events.
                client.add_consumer(name)
            # The cluster may drop acknowledged events, so only a committed cursor is sent.
            if acknowledged != cursor:
                client.acknowledge(name, cursor)
                acknowledged = cursor
            if events := client.read_events(cursor):
                if not store.append(cursor, events[-1].cursor, [to_row(e) for e in events]):
                    return
                cursor = events[-1].cursor
        except tern_http.Error as error:
            if store.cursor() != cursor:
                return
            if error.code != "unavailable":
                raise
            print(f"Waiting for the cluster: {error}", file=sys.stderr)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("members", help="the members' HTTP addresses, separated by commas")
    parser.add_argument("database", help="a postgresql:// URL or an SQLite file")
    parser.add_argument("--name", default="trades", help="a different name for each database")
    options = parser.parse_args()
    signal.signal(signal.SIGINT, signal.SIG_DFL)  # It is safe to die at any moment.
    try:
        with (
            tern_http.Client(options.members) as client,
            contextlib.closing(EventStore(options.database)) as store,
        ):
            consume(client, store, options.name)
    except DATABASE_ERRORS as error:
        sys.exit(f"The database failed. Correct this and start again: {error}")
    except tern_http.Error as error:
        sys.exit(f"The cluster cannot continue from this database's cursor: {error}")
    print("Another consumer has taken over this database.", file=sys.stderr)
    sys.exit(FENCED)


if __name__ == "__main__":
    main()
