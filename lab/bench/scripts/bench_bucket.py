"""Measures what a bucket costs three synced members of the `sql` service, and a restore from it.

SeaweedFS runs on the same machine, and takes its CPU time and disk writes from the members. The
yardstick of the restore is `rclone copy` of the same objects, with a sync. Run it as root.
"""

import argparse
import os
import statistics
import subprocess
import sys
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path

from bench_common import (
    ROOT,
    Members,
    find_tern,
    output_of,
    peak_mib,
    print_figures,
    run_bench,
    seconds_of,
)

sys.path.append(str(ROOT / "tests/http"))
from http_rig import enter_test_machine
from s3_rig import CREDENTIALS, S3_PORT, SERVERS, start_seaweedfs

PATIENCE_S = 1800
SERVER = f"http://127.0.0.1:{S3_PORT}"
ADD_50_MB = """WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 12500)
INSERT INTO t SELECT randomblob(4000) FROM n"""


def load(tern: str, flags: list[str], seconds: float) -> tuple[float, float]:
    """Returns the calls per second, and the most memory that a member has had resident."""
    with ExitStack() as stack:
        members = Members(stack, Path.cwd(), PATIENCE_S)
        members.start_tern([tern, "node", "--service=sql", *flags])
        output_of(tern, "sql", "CREATE TABLE t(a)", f"--endpoints={members.addresses}")
        caller = [tern, "bench", "caller", members.addresses, "call", "64", str(seconds)]
        calls = len(output_of(*caller, "INSERT INTO t VALUES (randomblob(100))").split())
        return calls / seconds, max(map(peak_mib, members.processes))


def measure_calls(tern: str, rounds: int, seconds: float) -> dict[str, float]:
    pairs = []
    for number in range(rounds):
        print(f"round {number + 1} of {rounds}", file=sys.stderr)
        bucket = f"--bucket={SERVER}/backups/round-{number}"
        pairs.append((load(tern, [], seconds), load(tern, [bucket], seconds)))
    return {
        "calls/s without": statistics.median(plain[0] for plain, _ in pairs),
        "with a bucket, ratio": statistics.median(backed[0] / plain[0] for plain, backed in pairs),
        "added memory, MiB": max(backed[1] - plain[1] for plain, backed in pairs),
    }


def measure_restore(tern: str, megabytes: int) -> dict[str, float]:
    url = f"{SERVER}/backups/large"
    with ExitStack() as stack:
        members = Members(stack, Path.cwd(), PATIENCE_S)
        address = members.addresses.split(",")[0]
        node = [tern, "node", "--service=sql", f"--data={members.data}/0", f"--members={address}"]
        member = members.launch("0", node)
        members.await_line("0", ": ready")
        print("filling a store", file=sys.stderr)
        for statement in ["CREATE TABLE t(a)", *[ADD_50_MB] * (megabytes // 50)]:
            output_of(tern, "sql", statement, f"--endpoints={address}", f"--timeout={PATIENCE_S}")
        output_of(tern, "cluster-tool", members.data / "0", "shutdown")
        member.wait()
        print("uploading it", file=sys.stderr)
        member = members.launch("0", [*node, f"--bucket={url}"])
        members.await_line("0", ": ready")
        listing = [tern, "bucket", "list", url, "--json"]
        while b'"bytes"' not in subprocess.run(listing, capture_output=True, check=False).stdout:
            if member.poll() is not None:
                raise OSError("the member has exited during its upload")
            time.sleep(1)
    os.sync()
    remote = f":s3,provider=SeaweedFS,env_auth=true,endpoint='{SERVER}':backups/large"
    flags = ["--config=/dev/null", "--transfers=8", "--ignore-checksum"]
    download = seconds_of(SERVERS / "rclone", "copy", remote, "copy", *flags) + seconds_of("sync")
    size = sum(path.stat().st_size for path in Path("copy").rglob("*"))
    output_of("rm", "-r", "copy")
    restore = seconds_of(tern, "restore", url, "restored")
    return {"objects, MB": size / 1e6, "download, s": download, "restore, s": restore}


def main() -> None:
    parser = argparse.ArgumentParser("./dev bench bucket", description=__doc__, allow_abbrev=False)
    parser.add_argument("--tern", type=Path, required=True, help="the program to measure")
    parser.add_argument("--dir", type=Path, default="/var/tmp", help="parent of the data")
    parser.add_argument("--rounds", type=int, default=5, help="pairs of clusters (default: 5)")
    parser.add_argument("--seconds", type=float, default=5, help="of calls to each (default: 5)")
    parser.add_argument("--megabytes", type=int, default=5000, help="to restore (default: 5000)")
    parser.add_argument("--json", action="store_true", help="print the figures as JSON")
    arguments = parser.parse_args()
    if min(arguments.rounds, arguments.seconds, arguments.megabytes) <= 0:
        parser.error("--rounds, --seconds and --megabytes must be positive")
    if not (SERVERS / "weed").exists():
        parser.error("it needs micromamba, with which `./dev s3` installs SeaweedFS")
    enter_test_machine()
    tern = find_tern(arguments.tern)
    with ExitStack() as stack:
        os.chdir(stack.enter_context(tempfile.TemporaryDirectory(dir=arguments.dir)))
        for name in [name for name in os.environ if name.startswith("AWS_")]:
            del os.environ[name]
        os.environ.update(CREDENTIALS, TERN_BUCKET_KEY_FILE="key")
        output_of(tern, "bucket", "key", "key")
        os.mkdir("s3")
        stack.callback(start_seaweedfs(Path("s3").resolve()).kill)
        figures = measure_calls(tern, arguments.rounds, arguments.seconds)
        figures |= measure_restore(tern, arguments.megabytes)
    print_figures(figures, arguments.json)


if __name__ == "__main__":
    run_bench("bucket", main)
