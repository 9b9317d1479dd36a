"""Measures the longest wait of a call while full tables expire, at ten times the default limits.

One synced member gets 10 million keys, 640 MiB of events and 640,000 clients. Its timeouts and its
limit for events are then lowered, so that all of them are due at once, as after a pause. Last, the
member is killed, and replays that change.
"""

import argparse
import json
import subprocess
import sys
from collections.abc import Mapping
from contextlib import ExitStack
from pathlib import Path

from bench_common import ROOT, Members, output_of

PATIENCE_S = 1200
KINDS = ["memory", "store"]
LOWERED = {"max_event_bytes": "1m", "client_timeout": "2s", "key_timeout": "2s"}


def measure(options: argparse.Namespace, kind: str) -> dict[str, float]:
    program, tern = options.bin / "expiry_member", options.bin / "tern"
    with ExitStack() as stack:
        members = Members(stack, options.dir, PATIENCE_S)
        address, data = f"127.0.0.1:{members.port}", members.data / "member"

        def start() -> subprocess.Popen[bytes]:
            flags = [f"--data={data}", f"--members={address}", *options.settings]
            member = members.launch("member", [program, kind, *flags])
            members.await_line("member", ": ready")
            return member

        def longest_wait(changes: Mapping[str, str]) -> float:
            caller = members.launch("caller", [program, "call", address, str(options.seconds)])
            members.await_line("caller", "calling")
            for name, value in changes.items():
                output_of(tern, "cluster-tool", data, "set-limit", name, value)
            caller.wait()
            return float(members.await_line("caller", r"longest (\S+)")[1])

        member = start()
        print(f"filling the tables ({kind})", file=sys.stderr)
        output_of(program, "fill", address, str(options.percent))
        figures = {"full": longest_wait({}), "all due": longest_wait(LOWERED)}
        print(f"{figures}; restarting the member", file=sys.stderr)
        member.kill()
        member.wait()
        member = start()
        figures["after a replay"] = longest_wait({})
        member.terminate()
        member.wait()
        return figures


def main() -> None:
    parser = argparse.ArgumentParser(prog="./dev bench expiry", description=__doc__)
    parser.add_argument("--percent", type=int, default=97, help="how full the tables get")
    parser.add_argument("--seconds", type=int, default=15, help="the length of each measurement")
    parser.add_argument("--dir", type=Path, default=ROOT / "build", help="where the data goes")
    parser.add_argument("--bin", type=Path, help="has tern and expiry_member; default: build them")
    parser.add_argument("-D", dest="settings", action="append", default=[], type="-D{}".format)
    parser.add_argument("--only", choices=KINDS, help="measure one kind of service")
    parser.add_argument("--json", action="store_true")
    options = parser.parse_args()
    if options.bin is None:
        build = [str(ROOT / "dev"), "build", "release", "tern", "expiry_member"]
        subprocess.run(build, check=True, stdout=sys.stderr)
        options.bin = ROOT / "build/release/bin"
    results = {kind: measure(options, kind) for kind in KINDS if options.only in (None, kind)}
    if options.json:
        print(json.dumps(results))
        return
    print("| Longest wait of a call, ms | Full | All due | After a replay |")
    print("| --- | --: | --: | --: |")
    for kind, figures in results.items():
        print(f"| {kind} |", *(f"{wait:.0f} |" for wait in figures.values()))


if __name__ == "__main__":
    main()
