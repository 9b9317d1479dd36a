"""Records which parts of `./dev release-check` have passed, and on which sources."""

import datetime
import hashlib
import json
import os
import pathlib
import subprocess
from collections.abc import Mapping, Sequence
from typing import TypedDict

Sources = dict[str, str]  # from a git pathspec to the digest of the files that it selects


class Step(TypedDict):
    passed: int
    skipped: int
    seconds: int
    first_seed: str


class Entry(TypedDict):
    """A part's latest run. Its steps are those that have passed."""

    sources: Sources
    commit: str
    date: str
    is_complete: bool
    steps: dict[str, Step]


def git(root: pathlib.Path, *arguments: str) -> str:
    return subprocess.check_output(["git", *arguments], cwd=root, text=True)


def digest(root: pathlib.Path, pathspec: str) -> str:
    """Covers the working tree. Markdown files count only if the pathspec itself names them."""
    # With an excluding pathspec, Git 2.39 lists no tracked file for a path that has a slash.
    listed = git(root, "ls-files", "-z", "-co", "--exclude-standard", "--", pathspec)
    total = hashlib.sha256()
    for name in sorted(set(listed.split("\0"))):
        is_wanted = pathspec.endswith(".md") or not name.endswith(".md")
        if is_wanted and (path := root / name).is_file():
            total.update(f"{name}\0{os.access(path, os.X_OK)}\0".encode())
            total.update(hashlib.sha256(path.read_bytes()).digest())
    return total.hexdigest()[:16]


class Record:
    """The record in `path`. `inputs` has, for each part, the pathspecs of what it tests."""

    def __init__(
        self, root: pathlib.Path, path: pathlib.Path, inputs: Mapping[str, Sequence[str]]
    ) -> None:
        self._root = root
        self._path = path
        self._inputs = inputs
        self._entries = self._load()

    def _load(self) -> dict[str, Entry]:
        return dict(json.loads(self._path.read_text())) if self._path.exists() else {}

    def _sources(self, part: str) -> Sources:
        return {pathspec: digest(self._root, pathspec) for pathspec in self._inputs[part]}

    def _changed(self, part: str) -> list[str]:
        recorded = self._entries[part]["sources"]
        return [name for name, value in self._sources(part).items() if recorded.get(name) != value]

    def status(self, part: str) -> tuple[str, str]:
        """Returns `passed`, `incomplete`, `stale` or `not run`, and the details."""
        if (entry := self._entries.get(part)) is None:
            return "not run", ""
        when = f"{entry['date']}, {entry['commit']}"
        if changed := self._changed(part):
            return "stale", f"changed since {when}: {' '.join(changed)}"
        steps = entry["steps"].values()
        if not entry["is_complete"]:
            return "incomplete", f"{when}; steps that have passed: {len(steps)}"
        seconds = sum(step["seconds"] for step in steps)
        skipped = sum(step["skipped"] for step in steps)
        return "passed", f"{when}, {seconds} s" + (f", {skipped} skipped" if skipped else "")

    def begin(self, part: str) -> None:
        """Resumes a run that failed or was interrupted on the same sources, or begins a new one."""
        if self.status(part)[0] == "incomplete":
            return
        self._entries[part] = {
            "sources": self._sources(part),
            "commit": git(self._root, "rev-parse", "--short=8", "HEAD").strip(),
            "date": datetime.datetime.now(datetime.UTC).date().isoformat(),
            "is_complete": False,
            "steps": {},
        }
        self._save(part)

    def find(self, part: str, name: str) -> Step | None:
        return self._entries[part]["steps"].get(name)

    def add(self, part: str, name: str, step: Step) -> None:
        """Ignores a step during which the sources changed, because it may have tested either."""
        if not self._changed(part):
            self._entries[part]["steps"][name] = step
            self._save(part)

    def complete(self, part: str) -> None:
        self._entries[part]["is_complete"] = not self._changed(part)
        self._save(part)

    def _save(self, part: str) -> None:
        """Keeps what a run of other parts has recorded in the meantime."""
        entries = self._load() | {part: self._entries[part]}
        partial = self._path.with_suffix(f".{os.getpid()}")
        partial.write_text(json.dumps(entries, indent=1, sort_keys=True) + "\n")
        partial.replace(self._path)
