import pathlib
import sys

import pytest
from members import running_cluster


@pytest.fixture(scope="session")
def switchboard():
    """The endpoint of a single-member cluster that runs switchboard.py."""
    with running_cluster(
        [sys.executable, pathlib.Path(__file__).with_name("switchboard.py")]
    ) as it:
        yield it.endpoints
