#!/usr/bin/env python3
"""Prints Tern's version, or changes it: ./dev version [MAJOR.MINOR.PATCH]

CMakeLists.txt has the version. The packages' manifests need copies of it, which this script writes.
It fails if a copy differs.
"""

import pathlib
import re
import sys

ROOT = pathlib.Path(__file__).resolve().parent.parent
NUMBER = r"\.".join(3 * ["(?:0|[1-9][0-9]*)"])
CRATE = r'^name = "tern-cluster"\nversion = "'
NPM = r'"name": "tern-http",\s+"version": "'
TEXT_BEFORE_VERSION = {
    "CMakeLists.txt": r"^project\(tern VERSION ",
    "bindings/python/pyproject.toml": '^version = "',
    "bindings/rust/Cargo.toml": CRATE,
    "bindings/rust/Cargo.lock": CRATE,
    "clients/python/pyproject.toml": '^version = "',
    "clients/typescript/package.json": NPM,
    "clients/typescript/package-lock.json": NPM,
}


def pattern(file: str) -> re.Pattern[str]:
    return re.compile(f"({TEXT_BEFORE_VERSION[file]})({NUMBER})", re.MULTILINE)


def versions_in(file: str) -> set[str]:
    return {found[2] for found in pattern(file).finditer((ROOT / file).read_text())}


def main(arguments: list[str]) -> None:
    if arguments:
        if not re.fullmatch(NUMBER, " ".join(arguments)):
            sys.exit("usage: ./dev version [MAJOR.MINOR.PATCH]")
        for file in TEXT_BEFORE_VERSION:
            path = ROOT / file
            path.write_text(pattern(file).sub(rf"\g<1>{arguments[0]}", path.read_text()))
    (version,) = versions_in("CMakeLists.txt")
    for file in TEXT_BEFORE_VERSION:
        if versions_in(file) != {version}:
            sys.exit(f"{file} does not have version {version}. Run ./dev version {version}")
    print(version)


if __name__ == "__main__":
    main(sys.argv[1:])
