#!/usr/bin/env python3
"""Members with three versions of SQLite serve through failovers: sqlite_versions_test.py BIN DIR DIR

The first member uses the machine's library. Each DIR has another libsqlite3.so.0.
"""

import filecmp
import http.client
import os
import pathlib
import subprocess
import sys
import tempfile
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from typing import Any

from http_rig import Caller, Server, enter_test_machine, until

MEMBERS = "localhost:9000,localhost:9100,localhost:9200"
# Versions differ in how they round and print these numbers, and so in what the indexes hold.
SCHEMA = """CREATE TABLE notes(id INTEGER PRIMARY KEY, token, amount, body,
    shown AS (json_object('amount', amount)));
CREATE INDEX by_shown ON notes(shown);
CREATE INDEX by_rounded ON notes(round(amount, 2), printf('%.17g', amount));
CREATE VIRTUAL TABLE words USING fts5(body);
CREATE TRIGGER add_words AFTER INSERT ON notes BEGIN
    INSERT INTO words(rowid, body) VALUES (new.id, new.body); END"""
COMMAND = """UPDATE notes SET amount = amount + 0.005 WHERE id % 50 = abs(random()) % 50;
INSERT INTO notes(token, amount, body) VALUES (hex(randomblob(8)), random() / 3e15, 'a note')
RETURNING id, token"""


def ask(route: str, sql: str, key: str = "") -> Any:
    """Asks one member after the other until one answers, and returns the last result's rows."""

    def attempt() -> Any:
        for port in range(8080, 8083):
            caller = Caller(port)
            try:
                headers = {"idempotency_key": key} if key else {}
                reply = caller.send(f"POST /v1/{route}", sql.encode(), **headers)
            except (OSError, http.client.HTTPException):
                continue
            finally:
                caller.connection.close()
            assert reply.status == 200 or reply.status >= 500, reply.body
            if reply.status == 200:
                return reply.json
        return None

    return until(attempt)["results"][-1].get("rows")


def write_until(stop: threading.Event, acknowledged: list[Any]) -> None:
    while not stop.is_set():
        acknowledged += ask("call", COMMAND, f"note-{len(acknowledged)}")


def check(tern: str, members: list[Server]) -> None:
    def run(words: str) -> subprocess.CompletedProcess[bytes]:
        return subprocess.run([tern, *words.split()], capture_output=True, check=False)

    def leaders() -> list[int]:
        return [i for i in range(3) if run(f"cluster-tool d{i} is-leader").returncode == 0]

    def are_healthy() -> bool:
        return all(run(f"health d{i}").returncode == 0 for i in range(3))

    def await_calls_under(leader: int) -> None:
        until(are_healthy)
        run(f"cluster-tool d{until(leaders)[0]} transfer-leadership {leader}")
        until(lambda: leaders() == [leader])
        least = len(acknowledged) + 300
        until(lambda: len(acknowledged) >= least or writer.done())

    ask("call", SCHEMA, "schema")
    acknowledged: list[Any] = []
    versions = set()
    stop = threading.Event()
    with ThreadPoolExecutor() as pool, ExitStack() as stack:
        writer = pool.submit(write_until, stop, acknowledged)
        stack.callback(stop.set)
        for failover in range(6):
            victim = failover % 3
            await_calls_under(victim)
            assert ask("call", "PRAGMA integrity_check", f"check-{failover}") == [["ok"]]
            version = ask("call", "SELECT sqlite_version()", f"version-{failover}")[0][0]
            versions.add(version)
            print(f"killing the leader with SQLite {version} after {len(acknowledged)} calls")
            members[victim].kill()
            until(leaders)
            members[victim].start()
    writer.result()
    assert len(versions) == 3, versions
    assert ask("call", "SELECT id, token FROM notes ORDER BY id", "rows") == acknowledged
    matches = "SELECT count(*) FROM words WHERE words MATCH 'note'"
    assert ask("call", matches, "matches") == [[len(acknowledged)]]
    until(are_healthy)
    assert run(f"cluster-tool d{until(leaders)[0]} shutdown").returncode == 0
    for i, member in enumerate(members):
        assert member.await_exit() == 0, member.output()
        exported = run(f"store export d{i} {i}.db")
        assert exported.returncode == 0, exported.stderr
        assert filecmp.cmp("0.db", f"{i}.db", shallow=False), f"member {i} has other pages"


def main() -> None:
    if len(sys.argv) != 4:
        sys.exit(__doc__)
    enter_test_machine()
    binaries, *libraries = (pathlib.Path(each).resolve() for each in sys.argv[1:])
    tern = str(binaries / "tern")
    with ExitStack() as stack:
        os.chdir(stack.enter_context(tempfile.TemporaryDirectory()))
        members = []
        for i, library in enumerate(["", *libraries]):
            flags = f"node --service sql --data d{i} --id {i} --members {MEMBERS} --http {8080 + i}"
            command = ["env", f"LD_LIBRARY_PATH={library}", tern, *flags.split()]
            members.append(Server(command, pathlib.Path(f"{i}.log")))
            stack.callback(members[-1].kill)
        check(tern, members)


if __name__ == "__main__":
    main()
