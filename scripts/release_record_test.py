#!/usr/bin/env python3
"""Tests what `./dev release-check` repeats and what it leaves out, in a repository of its own."""

import contextlib
import io
import os
import pathlib
import select
import signal
import tempfile
import unittest
from functools import partial
from unittest import mock

import tiers
from release_check import RecordedTier
from release_record import Record, git


class RecordTest(unittest.TestCase):
    def setUp(self) -> None:
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.enterContext(mock.patch.multiple(tiers, ROOT=self.root, LOGS=self.root / "logs"))
        (self.root / "src").mkdir()
        self.write("src/main.cpp", "1")
        git(self.root, "init", "--quiet")
        git(self.root, "add", ".")
        git(self.root, "-c", "user.name=test", "-c", "user.email=", "commit", "-qm", "Begin")

    def write(self, name: str, text: str) -> None:
        (self.root / name).write_text(text)

    def record(self) -> Record:
        parts = {"soak": ["src"], "file": ["src/main.cpp"], "directory": ["src/deep"]}
        return Record(self.root, self.root / "record.json", parts)

    def state(self) -> str:
        return self.record().status("soak")[0]

    def check(self, second: str = "true") -> list[str]:
        """Runs a part with two steps, and returns those that ran."""

        def soak(tier: tiers.Tier) -> None:
            tier.step("first", "sh", "-c", "echo first >>ran")
            if second == "interrupt":
                raise KeyboardInterrupt
            tier.step("second", "sh", "-c", f"echo second >>ran; {second}")

        self.write("ran", "")
        with contextlib.redirect_stdout(io.StringIO()), contextlib.suppress(KeyboardInterrupt):
            tiers.run_tiers([soak], ["soak"], {}, partial(RecordedTier, self.record()))
        return (self.root / "ran").read_text().split()

    def test_only_a_change_to_what_it_tests_makes_a_part_stale(self) -> None:
        self.assertEqual(self.state(), "not run")
        self.check()
        self.write("src/README.md", "text")
        self.write("other.cpp", "1")
        self.assertEqual(self.state(), "passed")
        self.write("src/new.cpp", "1")
        self.assertEqual(self.state(), "stale")
        (self.root / "src/new.cpp").unlink()
        self.assertEqual(self.state(), "passed")
        (self.root / "src/main.cpp").unlink()
        self.assertEqual(self.state(), "stale")

    def test_a_change_below_the_top_directory_makes_a_part_stale(self) -> None:
        (self.root / "src/deep").mkdir()
        for part, name in [("file", "src/main.cpp"), ("directory", "src/deep/main.cpp")]:
            self.write(name, "1")
            git(self.root, "add", name)
            record = self.record()
            record.begin(part)
            record.complete(part)
            self.write(name, "2")
            self.assertEqual(record.status(part)[0], "stale")

    def test_a_run_resumes_after_an_interruption_or_a_failure(self) -> None:
        self.assertEqual(self.check("interrupt"), ["first"])
        self.assertEqual(self.check("false"), ["second"])
        self.assertEqual(self.state(), "incomplete")
        self.assertEqual(self.check(), ["second"])
        self.assertEqual(self.state(), "passed")
        self.assertEqual(self.check(), ["first", "second"])

    def test_a_run_does_not_resume_on_other_sources(self) -> None:
        self.check("interrupt")
        self.write("src/main.cpp", "2")
        self.assertEqual(self.check(), ["first", "second"])

    def test_a_step_does_not_count_if_the_sources_change_under_it(self) -> None:
        self.check("echo 2 >src/main.cpp")
        self.write("src/main.cpp", "1")
        self.assertEqual(self.state(), "incomplete")

    def test_sigterm_stops_the_background_build(self) -> None:
        os.mkfifo(self.root / "pid")
        self.write("dev", "#!/bin/sh\necho $$ >pid\nexec sleep 60\n")
        (self.root / "dev").chmod(0o755)

        def terminated(tier: tiers.Tier) -> None:
            tier.build_ahead()
            with (self.root / "pid").open() as pipe:
                builds.append(os.pidfd_open(int(pipe.readline())))
            signal.raise_signal(signal.SIGTERM)

        builds: list[int] = []
        with self.assertRaises(KeyboardInterrupt), contextlib.redirect_stdout(io.StringIO()):
            tiers.run_tiers([terminated], ["terminated"], {"terminated": ["build"]})
        self.addCleanup(os.close, builds[0])
        self.assertEqual(select.select(builds, [], [], 30)[0], builds)


if __name__ == "__main__":
    unittest.main()
