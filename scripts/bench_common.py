"""Runs the programs of `./dev bench links`, `manual` and `paced`."""

import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
PEERS = ROOT / "build/peers"


def find_tern(given: Path | None) -> str:
    if given is None:
        subprocess.run([ROOT / "dev", "build", "release", "tern"], check=True, stdout=sys.stderr)
        return str(ROOT / "build/release/bin/tern")
    if not given.is_file():
        sys.exit(f"--tern: {given} is not a file")
    return str(given.resolve())


def output_of(*command: str | Path, timeout: float | None = None) -> str:
    """Unlike subprocess.run, this lets a program clean up after a timeout or an interruption."""
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
        try:
            output, _ = process.communicate(timeout=timeout)
        finally:
            process.terminate()
            try:
                process.wait(60)
            finally:
                process.kill()
    if process.returncode != 0:
        raise subprocess.CalledProcessError(process.returncode, command)
    return output
