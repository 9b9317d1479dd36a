"""Imports an SQLite file into three synced members of the `sql` service, and then indexes it.

The yardstick is the `sqlite3` shell's `.backup` of the same file to the same disk, with a sync.
The memory is the most that a member has had resident, with its default cache of 128 MiB.
"""

import argparse
import subprocess
import sys
from contextlib import ExitStack
from pathlib import Path

from bench_common import ROOT, Members, output_of, peak_mib, print_figures, run_bench, seconds_of

TERN = ROOT / "build/release/bin/tern"
PATIENCE_S = 1800
ROWS = """PRAGMA journal_mode=OFF; CREATE TABLE events(id INTEGER PRIMARY KEY, account, note);
WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT {})
INSERT INTO events SELECT i, random() % 1000000, randomblob(36) FROM n"""


def measure(arguments: argparse.Namespace) -> dict[str, float]:
    with ExitStack() as stack:
        members = Members(stack, arguments.dir, PATIENCE_S)
        source, copy = members.data / "source.db", members.data / "copy.db"
        print("writing the source", file=sys.stderr)
        output_of("sqlite3", source, ROWS.format(arguments.rows))
        output_of("sync", source)
        figures = {"file, MB": source.stat().st_size / 1e6}
        backup = seconds_of("sqlite3", source, f".backup '{copy}'")
        figures[".backup and sync, s"] = backup + seconds_of("sync", copy)
        copy.unlink()
        limit = f"-Dtern.cluster.store.time.limit={PATIENCE_S}s"
        members.start_tern([TERN, "node", "--service=sql", limit])
        client = [f"--endpoints={members.addresses}", f"--timeout={PATIENCE_S}"]
        figures["import, s"] = seconds_of(TERN, "store", "import", source, *client)
        index = "CREATE INDEX by_account ON events(account)"
        figures["index, s"] = seconds_of(TERN, "sql", index, *client)
        return figures | {"peak memory, MiB": max(map(peak_mib, members.processes))}


def main() -> None:
    parser = argparse.ArgumentParser("./dev bench import", description=__doc__, allow_abbrev=False)
    parser.add_argument("--dir", type=Path, default="/var/tmp", help="parent of the data")
    parser.add_argument("--rows", type=int, default=20_000_000, help="(default: 20000000, or 1 GB)")
    parser.add_argument("--json", action="store_true", help="print the figures as JSON")
    arguments = parser.parse_args()
    if arguments.rows < 1 or not arguments.dir.is_dir():
        parser.error("--rows must be positive, and --dir a directory")
    subprocess.run(["./dev", "build", "release", "tern"], cwd=ROOT, check=True, stdout=sys.stderr)
    figures = measure(arguments)
    print_figures(figures, arguments.json)


if __name__ == "__main__":
    run_bench("import", main)
