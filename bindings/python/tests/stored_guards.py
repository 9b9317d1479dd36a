"""Checks the member of data8-43ec8f1c, in the working directory."""

import pathlib
import subprocess

from members import PATIENCE_SECONDS, TERN
from stored_notes import running, tool

if __name__ == "__main__":
    with running(TERN, "node --data member --certs cluster.pem node.properties"):
        tool(f"health member --wait --timeout {PATIENCE_SECONDS}")
        assert tool("counter add 0 --certs web.pem") == "42\n"
        assert "max_key_bytes=1g" in tool("status --certs cluster.pem")
        assert "event.readers=web" in pathlib.Path("member/guards.conf").read_text()
        words = [TERN, "counter", "add", "1", "--timeout", "3", "--certs", "gone.pem"]
        assert b"is revoked" in subprocess.run(words, capture_output=True, check=False).stderr
