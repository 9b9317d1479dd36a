"""Builds what later tests need while others mostly wait, in the time that these leave over."""

import os
import pathlib
import shlex
import signal
import subprocess
from collections.abc import Sequence

Build = Sequence[str]  # the arguments of ./dev

# Of the lowest priority, as a group as well: Linux gives each session its share of the processors.
SCRIPT = "echo 19 >/proc/self/autogroup; exec chrt --idle 0 sh -c {}"


class BuildAhead:
    """One process that goes through a list of builds, in the background."""

    def __init__(self, root: pathlib.Path, log: pathlib.Path, builds: Sequence[Build]) -> None:
        self._builds = builds
        self._root = root
        self._log = log
        self._building: subprocess.Popen[bytes] | None = None
        self._ended = -1  # reads the end of a pipe when all that it has started has ended

    def start(self) -> None:
        """Goes on with what is under way, if it was started before."""
        if self._building is not None or not self._builds:
            return
        commands = " && ".join(shlex.join(["./dev", *build]) for build in self._builds)
        self._ended, alive = os.pipe()
        self._log.parent.mkdir(parents=True, exist_ok=True)
        with self._log.open("wb") as output:
            self._building = subprocess.Popen(
                ["sh", "-c", SCRIPT.format(shlex.quote(commands))],
                cwd=self._root,
                stdout=output,
                stderr=subprocess.STDOUT,
                pass_fds=[alive],
                start_new_session=True,
            )
        os.close(alive)

    def finish(self) -> None:
        """Waits for the builds. Whoever needs a failed one repeats it, and reports the error."""
        if self._building is not None:
            print(f"   waiting for the builds in {self._log.relative_to(self._root)}", flush=True)
            self._building.wait()
        self.close()

    def close(self) -> None:
        if self._building is None:
            return
        if self._building.poll() is None:
            os.killpg(self._building.pid, signal.SIGTERM)
        self._building.wait()
        self._building = None
        os.read(self._ended, 1)
        os.close(self._ended)
