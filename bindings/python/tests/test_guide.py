"""Runs the code of docs/python.md. The first line of each Python block names its file."""

import pathlib
import re
import subprocess
import sys

import pytest
from members import running_cluster

GUIDE = (pathlib.Path(__file__).parents[3] / "docs" / "python.md").read_text()


def blocks(language):
    return re.findall(rf"(?ms)^```{language}\n(.*?)^```$", GUIDE)


@pytest.fixture
def files(tmp_path):
    names = [block.split()[1] for block in blocks("python")]
    assert names == ["visitors.py", "client.py", "test_visitors.py"]
    for name, block in zip(names, blocks("python"), strict=True):
        (tmp_path / name).write_text(block)
    return tmp_path


def test_the_client_prints_what_the_guide_says(files):
    with running_cluster([sys.executable, files / "visitors.py"]) as cluster:
        client = [sys.executable, files / "client.py", cluster.endpoints]
        assert [subprocess.check_output(client, text=True)] == blocks("text")


def test_the_guides_tests_pass(files):
    subprocess.run([sys.executable, "-m", "pytest", "-q"], cwd=files, check=True)
