#!/usr/bin/env python3
"""Compiles the public headers as they are installed, without the private ones, after Qt's macros."""

import pathlib
import shutil
import subprocess
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[2]
CLANG = ["clang++-22", "-std=c++23", "-fsyntax-only", "-w", "-xc++"]
# A program may include Qt before Tern, and use these macros after both.
QT_MACROS = ["emit", "slots", "signals public", "forever for (;;)", "foreach(a, b) for (a : b)"]
QT_PROGRAM = "struct Window { signals: void changed(); void update() { emit changed(); } };\n"


def check(prefix: pathlib.Path) -> int:
    headers = (ROOT / "cmake/public_headers.txt").read_text().split()
    for header in headers:
        (prefix / "tern" / header).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(ROOT / "tern" / header, prefix / "tern" / header)
    source = "".join(f"#define {macro}\n" for macro in QT_MACROS)
    source += "".join(f"#include <tern/{header}>\n" for header in headers) + QT_PROGRAM
    command = [*CLANG, f"-I{prefix}", "-"]
    return subprocess.run(command, input=source, text=True, check=False).returncode


if __name__ == "__main__":
    with tempfile.TemporaryDirectory(prefix="tern-headers-") as directory:
        sys.exit(check(pathlib.Path(directory)))
