"""Checks the members, the relay and the backup of data4-91b661f4, in the working directory."""

import contextlib
import pathlib
import subprocess
import sys

import tern_cluster as tern
from members import PATIENCE_SECONDS, TERN, wait_for

AUDIT_CURSOR = "2-ad0e66dc8c432210"


def tool(words):
    return subprocess.check_output([TERN, *words.split()], text=True)


@contextlib.contextmanager
def running(program, words, **options):
    with subprocess.Popen([program, *words.split()], **options) as process:
        try:
            yield
        finally:
            process.terminate()


def check_values(endpoint):
    with tern.Client(endpoint, timeout=PATIENCE_SECONDS) as client:
        assert client.call("one", key="first") == b"1"
        assert client.call("four", key="second") == b"4"
        assert client.query("").decode() == "one,Zürich 東京,three,four"
        events = client.read_events(tern.Cursor.parse(AUDIT_CURSOR))
        assert [(str(event.cursor), event.data) for event in events] == [
            ("3-d1ffcd5cb7a0d64a", b"three"),
            ("4-34686197ea023177", b"four"),
        ]


def check_cluster(processes):
    for member in range(3):
        words = f"notes.py --data member-{member} node.properties"
        processes.enter_context(running(sys.executable, words))
    for member in range(3):
        tool(f"health member-{member} --wait --timeout {PATIENCE_SECONDS}")
    for member in range(3):
        check_values(f"localhost:9{member}00")
        state = tool(f"cluster-tool member-{member} member-state")
        assert "0391ee698977660d08758b56d77f26f9" in state
    assert f'"audit","cursor":"{AUDIT_CURSOR}"' in tool("events consumers --json")

    relay = "relay --data relay --listen localhost:9510 -Daeron.archive.segment.file.length=512k"
    processes.enter_context(running(TERN, relay))
    log = pathlib.Path("backup.log")
    output = processes.enter_context(log.open("w"))
    backup = "backup backup.properties -Daeron.dir=/dev/shm/backup"
    processes.enter_context(running(TERN, backup, stdout=output))
    with tern.Client("localhost:9000", timeout=PATIENCE_SECONDS) as client:
        client.call("five", key="third")
    wait_for("the relay", lambda: '"relay","cursor":"5-' in tool("events consumers --json"))
    wait_for("the backup", lambda: "up to date" in log.read_text())


if __name__ == "__main__":
    tool("restore backup restored")
    with contextlib.ExitStack() as stack:
        check_cluster(stack)
    with running(
        sys.executable, "notes.py --data restored node.properties --members localhost:9600"
    ):
        check_values("localhost:9600")
