#!/usr/bin/env python3
"""Checks what the compiler cannot: the arrows between the rooms, the seam, and the notes.

Prints one line per finding and exits 1 if there is any.
  arrow   an include that points to the right or sideways (docs/architecture.md)
  seam    the machine touched outside tern/platform
  note    a TODO without an issue number
  hides   a constant of a .cpp named as one that a header declares: files behind it in one unit
          (cmake/rooms.cmake) would see the wrong one
  cites   a section of docs/protocol that is not there
  writer  a class that may change the consensus core, but is not listed here
  join    fmt::join without <fmt/ranges.h>, where {fmt} 11 has it
"""

import pathlib
import re
import sys
from collections.abc import Iterator

ROOT = pathlib.Path(__file__).resolve().parent.parent

# What each room may include, besides itself.
LEFT_OF = {}
_line = ["base", "platform", "memory", "wire", "logbuffer"]
for i, room in enumerate(_line):
    LEFT_OF[room] = set(_line[:i])
LEFT_OF["driver"] = set(_line)
LEFT_OF["client"] = set(_line)
LEFT_OF["archive"] = set(_line) | {"client"}
LEFT_OF["cluster"] = LEFT_OF["archive"] | {"archive"}
LEFT_OF["observe"] = LEFT_OF["cluster"] | {"cluster"}
LEFT_OF["node"] = LEFT_OF["observe"] | {"observe", "driver"}
LEFT_OF["testing"] = LEFT_OF["node"] | {"node"}
LEFT_OF["capi"] = LEFT_OF["testing"] | {"testing"}
LEFT_OF["tools"] = LEFT_OF["node"] | {"node"}

INCLUDE = re.compile(r'^\s*#\s*include\s+"([^"]+)"')
MACHINE = re.compile(
    r"(?<![\w.>])(?:::)(socket|bind|open|close|read|write|mmap|munmap|send|recv|fork|kill|usleep)\s*\("
    r"|\b(clock_gettime|gettimeofday|getenv|rand|srand|nanosleep|usleep|sleep)\s*\("
    r"|\bstd::this_thread\b|\bstd::j?thread\b|\bstd::random_device\b"
    r"|\bstd::chrono::(?:system|steady|high_resolution)_clock\b"
    r"|#\s*include\s+<(?:sys/socket|sys/mman|sys/stat|fcntl|unistd|thread|random|fstream)(?:\.h)?>"
)
CONSTANT = re.compile(
    r"^(?:inline |static )*constexpr [\w:<>, ]+[ *&](k[A-Z]\w*)(?:\[\w*\])? ?[={]"
)
NOTE = re.compile(r"\b(TODO|FIXME|XXX)\b(?!.*#\d+)")

# Sections of docs/protocol: its README.md has what each prefix is.
SECTION = re.compile(r"\b((?:VER|TRN|DRV|DSR|SEC|CLI|ARF|ARC|CLF|CON|CST|SBY|TLG|OBS|QRY|HTP|HND|ERA|BKT)-\d+(?:\.\d+)?)")
CITING = ("tern", "lab", "tests", "examples", "docs")
TEXTS = (".cpp", ".hpp", ".java", ".md")


def constants(path: pathlib.Path):
    """(namespace, name, line number) of each constant at namespace scope."""
    namespace = ""
    for number, line in enumerate(path.read_text().splitlines(), 1):
        if opened := re.match(r"namespace ([\w:]+) {", line):
            namespace = opened.group(1)
        elif found := CONSTANT.match(line):
            yield namespace, found.group(1), number


def hidden_constants(files):
    declared = {}
    for path in files:
        if path.suffix == ".hpp":
            declared.update({(space, name): path for space, name, _ in constants(path)})
    for path in files:
        if path.suffix != ".cpp":
            continue
        for space, name, number in constants(path):
            outer = space.split("::")
            for depth in range(len(outer), 0, -1):
                header = declared.get(("::".join(outer[:depth]), name))
                if header:
                    where = f"{path.relative_to(ROOT)}:{number}"
                    yield f"{where}: hides: {name} is also in {header.relative_to(ROOT)}"


def broken_citations(root: pathlib.Path) -> Iterator[str]:
    """Where somebody cites a section, as in TRN-9.4, that no chapter has."""
    sections: set[str] = set()
    for chapter in (root / "docs/protocol").glob("*.md"):
        for line in chapter.read_text().splitlines():
            if line.startswith("#"):
                sections.update(SECTION.findall(line)[:1])
    for path in (path for folder in CITING for path in sorted((root / folder).rglob("*"))):
        text = path.read_text() if path.suffix in TEXTS else ""
        for cited in SECTION.finditer(text):
            if cited[1] not in sections:
                line = text.count("\n", 0, cited.start()) + 1
                yield f"{path.relative_to(root)}:{line}: cites: the protocol reference has no section {cited[1]}"


def joins_without_header(root: pathlib.Path) -> Iterator[str]:
    """Debian 12's {fmt} 9 also declares fmt::join in format.h, so the compiler accepts these."""
    for folder in (*CITING, "apps"):
        for path in sorted((root / folder).rglob("*.[ch]pp")):
            text = path.read_text()
            if "fmt::join" in text and "#include <fmt/ranges.h>" not in text:
                yield f"{path.relative_to(root)}: join: fmt::join needs #include <fmt/ranges.h>"


def findings(path: pathlib.Path):
    relative = path.relative_to(ROOT)
    room = relative.parts[1]
    is_test = path.name.endswith("_test.cpp") or "testing" in relative.parts
    for number, line in enumerate(path.read_text().splitlines(), 1):
        where = f"{relative}:{number}"
        include = INCLUDE.match(line)
        if include:
            target = include.group(1).split("/")
            if target[0] != "tern":
                yield f'{where}: arrow: include as "tern/<room>/<file>.hpp", not {include.group(1)}'
            elif target[1] != room and target[1] not in LEFT_OF[room] and not is_test:
                yield f"{where}: arrow: {room} may not include {target[1]}"
        code = line.split("//", 1)[0]
        if room != "platform" and not is_test and MACHINE.search(code):
            yield f"{where}: seam: only tern/platform may call the operating system: {code.strip()}"
        if NOTE.search(line):
            yield f"{where}: note: this comment needs an issue number"


def faults_without_test(root: pathlib.Path) -> list[str]:
    tests = "".join(path.read_text() for top in ("lab", "tern") for path in (root / top).rglob("*_test.cpp"))
    planted = set(re.findall(r"Fault::(\w+)", tests))
    planted.update(re.findall(r"(?m)^\w+", (root / "tests/planted_faults.txt").read_text()))
    declared = re.findall(r'X\((\w+), "', (root / "tern/base/planted_fault.hpp").read_text())
    return [f"planted_fault.hpp: no test plants {name}" for name in declared if name not in planted]


# The parts of the consensus module that may change ReplicaState or ModuleCore. Give any other part a const
# reference, and the components that it changes.
CORE_WRITERS = {
    *("close_steps", "member_startup", "module_connection", "recovery", "snapshot_installation", "termination_duty"),
    *("election", "follower", "ingress", "leader", "leadership_transfer"),
    *("log_consumer", "log_reader", "log_replay", "service_messages", "snapshotting"),
    *("configuration_exchange", "member_messages", "member_standing", "membership_changes", "status_exchange"),
}


def unlisted_writers(files: list[pathlib.Path]) -> Iterator[str]:
    for path in files:
        if path.stem not in CORE_WRITERS and not path.stem.endswith("_test"):
            if re.search(r"(?<!const )\b(ModuleCore|ReplicaState) ?[&*]", path.read_text()):
                yield f"{path.relative_to(ROOT)}: writer: take a const reference to the consensus core"


def main() -> int:
    files = [path for path in sorted((ROOT / "tern").rglob("*")) if path.suffix in (".hpp", ".cpp")]
    found = [finding for path in files for finding in findings(path)]
    found += hidden_constants(files)
    found += broken_citations(ROOT)
    found += joins_without_header(ROOT)
    found += unlisted_writers(files)
    found += faults_without_test(ROOT)
    print("\n".join(found) if found else "lint: clean")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
