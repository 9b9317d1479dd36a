"""Checks the members and the backup of data5-7bb46a4a, in the working directory."""

import contextlib
import hashlib
import pathlib
import shutil
import sqlite3
import subprocess
import sys
import time

import pytest
import tern_cluster as tern
from members import PATIENCE_SECONDS, TERN, wait_for
from stored_notes import running, tool

MEMBERS = "localhost:9000,localhost:9100,localhost:9200"
ALL_ITEMS = "412 4ee3511ff0482eb3"
# The items in each of the backup's checkpoints, by a position just after it.
CHECKPOINTS = {
    33952: "200 9f8e3161c5b11025",
    67104: "400 d028336dd634a7c4",
    68096: "400 073a03312c11c34b",
    68864: "300 669f74dae878abf2",
    71296: "310 fb8345cf35f17552",
}
SECOND_TIMER_DUE_S = 1799426902


def items_in(directory):
    export = pathlib.Path("export.db")
    export.unlink(missing_ok=True)
    if subprocess.run([TERN, "store", "export", directory, export], check=False).returncode != 0:
        return None
    with contextlib.closing(sqlite3.connect(export)) as store:
        assert store.execute("PRAGMA integrity_check").fetchall() == [("ok",)]
        rows = store.execute("SELECT * FROM items ORDER BY id").fetchall()
    return f"{len(rows)} {hashlib.sha256(repr(rows).encode()).hexdigest()[:16]}"


def check_keys(client):
    for name, key, number in [
        ("Zürich 東京", "first", 1),
        ("item-99", "key-99", 99),
        ("item-410", "key-410", 410),
        ("last", "last", 512),
    ]:
        assert client.call(f"add {name}", key=key) == str(number).ljust(1000).encode()
    for key in ["failed", "key-3"]:
        with pytest.raises(tern.NotAppliedError):
            client.call("add intruder", key=key)
    with pytest.raises(tern.CallFailedError):
        client.call("add item-2", key="failed")


def check_events(client):
    def added(name, first, last):
        return [f"add {name}-{number}" for number in range(first, last + 1)]

    events = client.read_events(tern.Cursor.parse("0"))
    while len(events) < client.event_status().newest.sequence:
        events += client.read_events(events[-1].cursor)
    assert [event.data.decode().strip() for event in events] == [
        *["add Zürich 東京", *added("item", 2, 400), "shelve 7", "drop 50 149"],
        *[*added("item", 401, 410), "shelve 5", *added("batched", 411, 510)],
        *["add reported", "add last"],
    ]
    assert str(events[-1].cursor) == "515-745c15ba199238a7"


def check_values(endpoint):
    with tern.Client(endpoint, timeout=PATIENCE_SECONDS) as client:
        check_keys(client)
        assert client.query("").decode() == ALL_ITEMS
        check_events(client)
        alarms = b"1,2" if time.time() > SECOND_TIMER_DUE_S else b"1"
        wait_for("each due timer to have fired once", lambda: client.query("alarms") == alarms)
    assert "200-64f6399c1f1356dc" in tool(f"events consumers --endpoints {endpoint}")


def check_without_cluster():
    for position, items in CHECKPOINTS.items():
        tool(f"restore backup at-{position} --before {position}")
        assert items_in(f"at-{position}") == items
    for member in range(3):
        assert items_in(f"member-{member}") == CHECKPOINTS[max(CHECKPOINTS)]
    replay = [sys.executable, "depot.py", "--replay", "member-0", "--from-start"]
    done = subprocess.run(
        replay, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False
    )
    assert "outcomes: 0 of " in done.stdout and "outcomes: 0 of 0" not in done.stdout, done.stdout


def check_cluster(processes):
    for member in range(3):
        words = f"depot.py --data member-{member} --join node.properties"
        processes.enter_context(running(sys.executable, words))
    for member in range(3):
        tool(f"health member-{member} --wait --timeout {PATIENCE_SECONDS}")
    for member in range(3):
        check_values(f"localhost:9{member}00")
        state = tool(f"cluster-tool member-{member} member-state")
        assert "6335766f9470ede41b11f08286559029" in state
    assert "version 1 is in force" in tool("cluster-tool member-0 service-version")
    assert "max_event_bytes=100m" in tool(f"status --endpoints {MEMBERS}")

    tool("cluster-tool member-0 snapshot")
    for member in range(3):
        wait_for("the new checkpoint", lambda id=member: items_in(f"member-{id}") == ALL_ITEMS)
    timers = tool("cluster-tool member-0 describe-latest-cm-snapshot")
    assert "correlationId=3 deadline=3376226812000" in timers
    log = pathlib.Path("backup.log")
    output = processes.enter_context(log.open("w"))
    backup = f"backup --data backup --endpoints {MEMBERS} -Daeron.archive.segment.file.length=512k"
    processes.enter_context(running(TERN, backup, stdout=output))
    wait_for("the backup", lambda: "up to date" in log.read_text())
    wait_for("the backup's checkpoint", lambda: items_in("backup") == ALL_ITEMS)
    assert "gap" not in log.read_text()


if __name__ == "__main__":
    shutil.copytree("backup", "old-backup")
    check_without_cluster()
    with contextlib.ExitStack() as stack:
        check_cluster(stack)
    tool("restore old-backup restored")
    with running(
        sys.executable, "depot.py --data restored --join node.properties --members localhost:9600"
    ):
        check_values("localhost:9600")
