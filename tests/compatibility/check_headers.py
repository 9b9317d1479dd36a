#!/usr/bin/env python3
"""Checks that programs written against a release still compile: check_headers.py [COMMIT]

It compares the public headers of the working tree, or of COMMIT, with those of each release. It
reports removed headers, removed or changed types, functions, fields and constants, and new pure
virtual functions. It does not compare macros, template constraints or the values of constants.
It also compiles them as they are installed, without the private ones, after the macros of Qt.
"""

import pathlib
import shutil
import subprocess
import sys
import tempfile

from breaks import find_breaks
from declarations import CLANG, read_scopes

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
HEADER_LIST = "cmake/public_headers.txt"
# Each release, and the commit that lists its public headers. The first release had no list.
RELEASES = {
    "f184efb": "e7b4c9e",
    "e7b4c9e": "e7b4c9e",
    "18747f8": "18747f8",
    "91b661f4": "91b661f4",
}
# A program may include Qt before Tern, and use these macros after both.
QT_MACROS = ["emit", "slots", "signals public", "forever for (;;)", "foreach(a, b) for (a : b)"]
QT_PROGRAM = "struct Window { signals: void changed(); void update() { emit changed(); } };\n"


def git(*arguments: str) -> bytes:
    return subprocess.run(["git", *arguments], cwd=ROOT, check=True, stdout=subprocess.PIPE).stdout


def export(commit: str, directory: pathlib.Path) -> pathlib.Path:
    directory.mkdir()
    subprocess.run(["tar", "-x"], cwd=directory, check=True, input=git("archive", commit))
    return directory


def check_installed(tree: pathlib.Path, headers: list[str], prefix: pathlib.Path) -> list[str]:
    for header in headers:
        (prefix / "tern" / header).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(tree / "tern" / header, prefix / "tern" / header)
    source = "".join(f"#define {macro}\n" for macro in QT_MACROS)
    source += "".join(f"#include <tern/{header}>\n" for header in headers) + QT_PROGRAM
    command = [*CLANG, f"-I{prefix}", "-"]
    done = subprocess.run(command, input=source, text=True, capture_output=True, check=False)
    return [f"as installed, with Qt's macros: {done.stderr}"] if done.returncode else []


def check(tree: pathlib.Path, scratch: pathlib.Path) -> list[str]:
    headers = (tree / HEADER_LIST).read_text().split()
    current = read_scopes(tree, headers)
    found = check_installed(tree, headers, scratch / "installed")
    for release, list_commit in RELEASES.items():
        released = export(release, scratch / release)
        listed = git("show", f"{list_commit}:{HEADER_LIST}").decode().split()
        public = [header for header in listed if (released / "tern" / header).exists()]
        scopes = read_scopes(released, public)
        assert scopes, f"Clang found no declarations in {release}"
        print(f"{release}: {len(public)} headers with {len(scopes)} namespaces and types")
        breaks = [f"{header} is no longer installed" for header in public if header not in headers]
        breaks += find_breaks(scopes, current)
        found += [f"since {release}: {each}" for each in breaks]
    return found


def main(commit: str | None = None) -> int:
    with tempfile.TemporaryDirectory(prefix="tern-headers-") as directory:
        scratch = pathlib.Path(directory)
        found = check(export(commit, scratch / "tree") if commit else ROOT, scratch)
    print("\n".join(found) or "The public headers are compatible with every release.")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
