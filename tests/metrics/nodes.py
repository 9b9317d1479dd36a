"""Nodes on a machine of their own, for the tests beside this file."""

import contextlib
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator, Sequence

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "support"))
from processes import PATIENCE_SECONDS, Program, enter_own_machine, wait_for

PATIENCE_S = PATIENCE_SECONDS


def say(text: str) -> None:
    print(text, flush=True)


def await_that(what: str, is_so: Callable[[], bool]) -> None:
    wait_for(what, is_so)
    say(f"  {what}")


@contextlib.contextmanager
def running(*command: str, log: pathlib.Path) -> Iterator[subprocess.Popen[bytes]]:
    """The process, which is ended with the block."""
    program = Program(log, command)
    try:
        yield program.process
    except BaseException:
        say(f"-- {log.name}:\n{program.output()[-2000:]}")
        raise
    finally:
        program.kill()


def await_line(log: pathlib.Path, pattern: str) -> str:
    found: list[str] = []

    def look() -> bool:
        found[:] = re.findall(pattern, log.read_text(errors="replace"))
        return bool(found)

    await_that(f"{log.name} to say '{pattern}'", look)
    return found[0]


@contextlib.contextmanager
def scratch_directory(prefix: str) -> Iterator[pathlib.Path]:
    scratch = pathlib.Path(tempfile.mkdtemp(prefix=prefix, dir="/dev/shm"))
    try:
        yield scratch
    finally:
        shutil.rmtree(scratch, ignore_errors=True)


def endpoints(node: int) -> dict[str, str]:
    """Of a node by its number on this machine."""
    names = ["ingress", "consensus", "log", "archive"]
    return {name: f"127.0.0.1:{20000 + 10 * node + i}" for i, name in enumerate(names, 1)}


def members(count: int, first: int = 0) -> str:
    """A cluster of the nodes from the first on, as aeron.cluster.members has it."""
    places = [endpoints(first + member) for member in range(count)]
    return "|".join(
        f"{i},{at['ingress']},{at['consensus']},{at['log']},127.0.0.1:0,{at['archive']}"
        for i, at in enumerate(places)
    )


def own_node(
    tern: str, directory: pathlib.Path, member: int, cluster: str, *more: str
) -> list[str]:
    """The command of one of them, with short time-outs."""
    settings = {
        "aeron.dir": directory / "aeron",
        "aeron.term.buffer.length": "1m",
        "aeron.ipc.term.buffer.length": "1m",
        "aeron.archive.dir": directory / "archive",
        "aeron.archive.segment.file.length": "4m",
        "aeron.archive.control.channel": f"aeron:udp?endpoint={endpoints(member)['archive']}",
        "aeron.archive.replication.channel": "aeron:udp?endpoint=localhost:0",
        "aeron.cluster.dir": directory / "cluster",
        "aeron.cluster.member.id": member,
        "aeron.cluster.members": cluster,
        "aeron.cluster.ingress.channel": "aeron:udp?term-length=1m",
        "aeron.cluster.log.channel": "aeron:udp?term-length=1m",
        "aeron.cluster.replication.channel": "aeron:udp?endpoint=localhost:0",
        "aeron.cluster.leader.heartbeat.timeout": "500ms",
        "aeron.cluster.leader.heartbeat.interval": "50ms",
        "aeron.cluster.startup.canvass.timeout": "5s",
    }
    defines = [f"-D{name}={value}" for name, value in settings.items()]
    return [tern, "node", "--service", "counter", *defines, *more]


def run_on_own_machine(main: Callable[[Sequence[str]], None]) -> int:
    """This program's exit code; main() gets its arguments."""
    enter_own_machine()
    main(sys.argv[1:])
    say("1 passed, 0 failed")
    return 0
