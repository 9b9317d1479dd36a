#!/usr/bin/env python3
"""Checks that binaries hold only code that Tern may distribute: check_licences.py FILE...

It looks inside wheels and Debian packages too.
"""

import io
import pathlib
import re
import subprocess
import sys
import tarfile
import zipfile
from collections.abc import Iterator

ROOT = pathlib.Path(__file__).resolve().parents[1]

# What may be linked statically, with the licence under which Tern takes it.
# packaging/third_party_licenses.sh prints the full texts.
REVIEWED = {
    "boost_context": "BSL-1.0",
    "bpf": "BSD-2-Clause",
    "crypto": "Apache-2.0",
    "elf": "LGPL-3.0-or-later",
    "ssl": "Apache-2.0",
    "stdc++": "GPL-3.0-or-later WITH GCC-exception-3.1",
    "xdp": "BSD-2-Clause",
    "z": "Zlib",
    "zstd": "BSD-3-Clause",
}
# The header of a relocatable, 64-bit ELF object for BPF. Libraries embed such programs as data, and
# the kernel gives most of its functions only to those under the GPL.
BPF_OBJECT = re.compile(rb"\x7fELF\x02\x01\x01.{9}\x01\x00\xf7\x00", re.DOTALL)


def contents(path: pathlib.Path) -> Iterator[tuple[str, bytes]]:
    if path.suffix == ".whl":
        with zipfile.ZipFile(path) as wheel:
            yield from ((f"{path}: {name}", wheel.read(name)) for name in wheel.namelist())
    elif path.suffix == ".deb":
        files = subprocess.check_output(["dpkg-deb", "--fsys-tarfile", path])
        with tarfile.open(fileobj=io.BytesIO(files)) as package:
            for entry in package:
                if entry.isfile() and (file := package.extractfile(entry)):
                    yield f"{path}: {entry.name}", file.read()
    else:
        yield str(path), path.read_bytes()


def problems(paths: list[pathlib.Path]) -> Iterator[str]:
    for name in ["CMakeLists.txt", "cmake/static_libraries.cmake"]:
        for library in sorted(set(re.findall(r"[, ]-l([\w+]+)", (ROOT / name).read_text()))):
            if library not in REVIEWED:
                yield f"{name} links lib{library}; review its licence, and list it in {__file__}"
    for path in paths:
        for name, content in contents(path):
            if count := len(BPF_OBJECT.findall(content)):
                yield f"{name} embeds {count} BPF programs, which are probably under GPL-2.0-only"


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    sys.exit("\n".join(problems(list(map(pathlib.Path, sys.argv[1:])))) or None)
