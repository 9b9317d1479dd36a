"""Opens the directories whose checks need the Python package (tests/stored/README.md).

Their ports are fixed, so each check runs in namespaces of its own.
"""

import pathlib
import subprocess
import sys

import members
import pytest

HERE = pathlib.Path(__file__).resolve().parent
UNSHARE = ["unshare", "--net", "--pid", "--fork", "--kill-child", "--mount-proc"]


@pytest.mark.skipif(
    subprocess.run([*UNSHARE, "true"], check=False).returncode != 0,
    reason="this machine allows no mount namespaces",
)
@pytest.mark.parametrize(
    ("name", "check"),
    [
        ("data4-91b661f4", "stored_notes"),
        ("data5-7bb46a4a", "stored_depot"),
        ("data6-9d15cce6", "stored_due_keys"),
        ("data7-aba8e0c9", "stored_changes"),
        ("data8-43ec8f1c", "stored_guards"),
        ("data9-8ba5f994", "stored_undone"),
        ("data10-50111856", "stored_delayed"),
    ],
)
def test_a_stored_cluster_keeps_every_value(name, check, tmp_path):
    archive = HERE.parents[2] / "tests/stored" / f"{name}.tar.xz"
    subprocess.run(["tar", "-xJf", archive], cwd=tmp_path, check=True)
    setup = 'ip link set lo up; mount -t tmpfs tmpfs /dev/shm; exec "$@"'
    helpers = f"PYTHONPATH={pathlib.Path(members.__file__).parent}"
    command = [*UNSHARE, "sh", "-ec", setup, "sh", "env", helpers, sys.executable]
    subprocess.run([*command, HERE / f"{check}.py"], cwd=tmp_path / name, check=True)
