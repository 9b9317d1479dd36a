#!/usr/bin/env python3
"""Runs the commands of the manual as they stand there, and follows its links.

The manual is README.md and the pages under docs/, except for the protocol reference.

    python3 tests/docs/run_pages.py build/debug/bin [--print] [PAGE...]
    python3 tests/docs/run_pages.py --as-reader PAGE...

Of each page all blocks of the language "bash" run in order, in one shell, in an empty directory. The
page has a machine of its own: network, processes, /dev/shm, /run and /var/lib are private (unshare),
so that ports and directories may be those that readers use. By "ssh HOST COMMAND" it reaches others:
alpha, beta, gamma and delta have a name, a home, /dev/shm and /var/lib of their own, and "scp FILE HOST:"
copies a file there. What a block of the language "output" says has to be in the output of the block
before it, line by line in this order; "..." stands for anything.
If a page needs something that it does not start itself, such as a running
cluster, the script tests/docs/setup/PAGE.sh runs before its first block.

With --as-reader, the pages run one after another in the checkout itself, without namespaces or setup
scripts, and build their own programs. This needs no root, but uses the pages' real ports and
directories. tests/install/bare_test.py does it on a bare Debian system.

With --print, the commands and their output are printed, so that an author can copy real output.
Timestamps in it are never compared. Comments on a line of their own, which readers do not see, give
the runner further instructions:

    <!-- wait: COMMAND -->   Repeats COMMAND until it succeeds, where the text asks the reader to wait.
                             "logged TEXT FILE..." succeeds once every file contains the text.
    <!-- repeat -->          Repeats the next block until it succeeds and prints the expected output.
    <!-- varies: REGEX -->   In the next block's output, what matches REGEX differs from run to run,
                             and so may the widths of columns.
    <!-- run -->             Runs the next block, a transcript in the language "console". Its lines
                             that begin with "$ " are commands, and the others are their output.
    <!-- reader -->          Runs such a transcript only with --as-reader, because it builds programs.
    <!-- reader: & -->       The same, but its command keeps running, as in a terminal of its own.

A command that cannot run here is in a block of another language, such as "console" or "text". Each
block has to name one, so that nobody leaves a command out by mistake.

Each block of the language "cpp" must compile by itself. The complete programs among them are also
linked and run, by tests/install/link_test.py.
"""

import concurrent.futures
import os
import pathlib
import re
import shlex
import subprocess
import sys
import tempfile
import time
from dataclasses import dataclass, field

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
SETUP = ROOT / "tests" / "docs" / "setup"
FENCE = re.compile(r"^```(\S*)\n(.*?)^```$", re.MULTILINE | re.DOTALL)
INSTRUCTION = re.compile(r"^<!-- (wait|repeat|varies|run|reader)(?:: ([^\n]*))? -->$", re.MULTILINE)
FENCE_OR_INSTRUCTION = re.compile(f"{FENCE.pattern}|{INSTRUCTION.pattern}", FENCE.flags)
TIMESTAMP = re.compile(r"\d{4}-\d\d-\d\dT[\d:.]+Z")
PAGE_SECONDS = 300  # a busy machine may need much of it
BUILD_SECONDS = 3600
REPEAT_SECONDS = 120
OUTPUT_SECONDS = 30  # for what a process in the background still has to say
SKIPPED = 77  # exit code
CHECK_CPP = ["g++", "-std=c++23", "-fsyntax-only", f"-I{ROOT}", "-xc++", "-"]
ON_OWN_MACHINE = ["unshare", "--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"]
OWN_MACHINE = """
ip link set lo up
mount -t tmpfs tmpfs /dev/shm
mount -t tmpfs tmpfs /var/lib
mount -t tmpfs tmpfs /run
mkdir page bin alpha beta gamma delta
cat >hosts <<EOF
127.0.0.1 localhost
127.0.0.2 alpha
127.0.0.3 beta
127.0.0.4 gamma
127.0.0.5 delta
EOF
mount --bind hosts /etc/hosts
for host in alpha beta gamma delta; do
    unshare --mount --uts sh -c 'mount -t tmpfs tmpfs /dev/shm; mount -t tmpfs tmpfs /var/lib
        echo $0 >/proc/sys/kernel/hostname
        echo $$ >$0.pid; exec sleep infinity' $host &
    disown  # a page may wait for all that it has started
done
cat >bin/ssh <<EOF
#!/bin/sh
host=\\$1; shift
exec nsenter --mount --root --uts -t \\$(cat $PWD/\\$host.pid) sh -c "cd $PWD/\\$host || exit; \\$*"
EOF
cat >bin/scp <<EOF
#!/bin/sh
exec cp "\\$1" $PWD/\\${2%:}/
EOF
chmod +x bin/ssh bin/scp
PATH=$PWD/bin:$PATH
until [ -s alpha.pid -a -s beta.pid -a -s gamma.pid -a -s delta.pid ]; do sleep 0.01; done
logged() { local file; for file in "${@:2}"; do grep -q -- "$1" "$file" || return; done; }
cd page
"""
IN_CHECKOUT = f"""
cd {shlex.quote(str(ROOT))}
trap 'kill $(jobs -p) 2>/dev/null || true; wait' EXIT
"""


@dataclass
class Block:
    commands: str
    expected: list[str] = field(default_factory=list)
    repeats: bool = False
    builds: bool = False


def patterns(shown: list[str], varies: str | None) -> list[str]:
    """The lines that a page shows, with "..." in place of what differs from run to run."""
    lines = [TIMESTAMP.sub("...", line) for line in shown]
    if varies:
        lines = [re.sub(r" {2,}", "...", re.sub(varies, "...", line)) for line in lines]
    return [re.sub(r"(\.\.\.)+", "...", line) for line in lines]


def read_page(text: str) -> list[Block]:
    """The blocks that run, each with what it is to print. Raises ValueError where a page is wrong."""
    blocks: list[Block] = []
    pending: dict[str, str] = {}  # the instructions for the next block
    for language, body, instruction, argument in FENCE_OR_INSTRUCTION.findall(text):
        if instruction == "wait":
            blocks.append(Block(argument, repeats=True))
            continue
        if instruction:
            pending[instruction] = argument
            continue
        lines = body.splitlines()
        if not language:
            raise ValueError(f"a block names no language: {lines[0]}")
        if language == "console" and pending.keys() & {"run", "reader"}:
            builds = "reader" in pending
            suffix = pending.pop("reader" if builds else "run")
            commands = "".join(f"{line[2:]}{suffix}\n" for line in lines if line.startswith("$ "))
            shown = [line for line in lines if not line.startswith("$ ")]
            expected = patterns(shown, pending.pop("varies", None))
            blocks.append(Block(commands, expected, builds=builds))
        if language == "bash":
            blocks.append(Block(body, repeats=pending.pop("repeat", None) is not None))
        if language == "output":
            if not blocks:
                raise ValueError("there is an output before the first command")
            blocks[-1].expected += patterns(lines, pending.pop("varies", None))
        if pending:
            raise ValueError(f"{', '.join(pending)} does not apply to the block: {lines[0]}")
    return blocks


def anchors(page: pathlib.Path) -> set[str]:
    """Of the page's headings, as GitHub makes them."""
    headings = re.findall(r"^#+ (.*)$", FENCE.sub("", page.read_text()), re.MULTILINE)
    return {re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-") for heading in headings}


def broken_links(page: pathlib.Path) -> list[str]:
    """Those to files and headings of this repository that are not there."""
    broken = []
    for link in re.findall(r"\]\(([^)\s]+)\)", FENCE.sub("", page.read_text())):
        name, _, anchor = link.partition("#")
        target = page.parent / name if name else page
        if "://" not in link and not (
            target.exists() and (not anchor or anchor in anchors(target))
        ):
            broken.append(link)
    return broken


def compiler_errors(page: pathlib.Path) -> str:
    """The errors in the page's C++ blocks, with the page's line numbers."""
    text = page.read_text()
    errors = ""
    for block in FENCE.finditer(text):
        if block[1] == "cpp":
            line = text.count("\n", 0, block.start(2)) + 1
            source = f'#line {line} "{page}"\n{block[2]}'
            result = subprocess.run(
                CHECK_CPP, check=False, input=source, capture_output=True, text=True
            )
            if result.returncode != 0:
                errors += f"the C++ block at line {line} does not compile:\n{result.stderr}"
    return errors


def missing_line(expected: list[str], output: str) -> str | None:
    """The first expected line that does not come where it has to."""
    lines = iter(output.splitlines())
    for line in expected:
        pattern = re.compile(".*".join(map(re.escape, line.rstrip().split("..."))))
        if not any(pattern.fullmatch(said.rstrip()) for said in lines):
            return line
    return None


def await_output(directory: pathlib.Path, seconds: float) -> int:
    """For the shell, behind a block: waits until its output has come."""
    expected = (directory / "expected").read_text().splitlines()
    deadline = time.monotonic() + seconds
    while (line := missing_line(expected, (directory / "output").read_text())) is not None:
        if time.monotonic() > deadline:
            print(f"expected, and not printed: {line}", file=sys.stderr)
            return 1
        time.sleep(0.05)
    return 0


def script(blocks: list[Block], directory: pathlib.Path, prologue: str) -> str:
    """Runs the blocks; what each prints goes to a file of its own."""
    lines = ["set -e", f"cd {directory}", prologue]
    for number, block in enumerate(blocks):
        place = directory / str(number)
        place.mkdir()
        (place / "commands").write_text(block.commands)
        (place / "expected").write_text("\n".join(block.expected))
        run = f"exec >{place}/output 2>&1 </dev/null; . {place}/commands"
        seconds = 0 if block.repeats else BUILD_SECONDS if block.builds else OUTPUT_SECONDS
        this = shlex.join([sys.executable, __file__, "--await", str(place), str(seconds)])
        check = f"{this} 2>{place}/missing" if block.expected else "true"
        if block.repeats:
            lines.append(f"repeat_until=$((SECONDS + {REPEAT_SECONDS}))")
            lines.append(f"until {run} && {check}; do ((SECONDS < repeat_until)); sleep 0.1; done")
        else:
            lines += [run, check]
    return "\n".join(lines)


def transcript(directory: pathlib.Path) -> str:
    """The commands and the output of each block that has run."""
    return "\n".join(
        f"-- {file.name} of block {file.parent.name}\n{file.read_text()}"
        for file in sorted(directory.glob("[0-9]*/*"), key=lambda f: (int(f.parent.name), f.name))
        if file.name != "expected" and (file.parent / "output").exists()
    )


def run_page(page: pathlib.Path, programs: pathlib.Path, *, prints: bool) -> str:
    """What is wrong with the page; empty when nothing is."""
    if links := broken_links(page):
        return f"links that lead nowhere: {', '.join(links)}"
    if errors := compiler_errors(page):
        return errors
    try:
        blocks = [block for block in read_page(page.read_text()) if not block.builds]
    except ValueError as error:
        return str(error)
    if not blocks:
        return ""
    if (setup := SETUP / f"{page.stem}.sh").exists():
        blocks.insert(0, Block(setup.read_text()))
    return run_blocks(blocks, programs, prints=prints)


def run_blocks(blocks: list[Block], programs: pathlib.Path | None, *, prints: bool) -> str:
    """Returns what went wrong, if anything. Without programs, the blocks run as for a reader."""
    with tempfile.TemporaryDirectory(prefix="tern-docs-") as name:
        directory = pathlib.Path(name)
        environment = {k: v for k, v in os.environ.items() if not k.startswith(("AERON_", "TERN_"))}
        if programs:
            environment["PATH"] = f"{programs}:{environment['PATH']}"
            environment["CHECKOUT"] = str(ROOT)
            command = [*ON_OWN_MACHINE, "bash", "-c", script(blocks, directory, OWN_MACHINE)]
        else:
            command = ["bash", "-c", script(blocks, directory, IN_CHECKOUT)]
        seconds = PAGE_SECONDS + BUILD_SECONDS * sum(block.builds for block in blocks)
        try:
            result = subprocess.run(
                command,
                check=False,
                env=environment,
                capture_output=True,
                text=True,
                timeout=seconds,
            )
            if result.returncode == 0:
                if prints:
                    print(transcript(directory), flush=True)
                return ""
            reason = f"exit code {result.returncode} {result.stderr}"
        except subprocess.TimeoutExpired:
            reason = f"not done after {seconds} s"
        return f"{reason}\n{transcript(directory)}"


def run_as_reader(pages: list[pathlib.Path]) -> int:
    for page in pages:
        if wrong := run_blocks(read_page(page.read_text()), None, prints=True):
            print(f"FAILED {page.name}\n{wrong}")
            return 1
    return 0


def main() -> int:
    if sys.argv[1] == "--await":
        return await_output(pathlib.Path(sys.argv[2]), float(sys.argv[3]))
    if sys.argv[1] == "--as-reader":
        return run_as_reader([pathlib.Path(name) for name in sys.argv[2:]])
    programs = pathlib.Path(sys.argv[1]).resolve()
    prints = "--print" in sys.argv
    pages = [pathlib.Path(name) for name in sys.argv[2:] if name != "--print"]
    manual = {page for page in (ROOT / "docs").rglob("*.md") if page.parent.name != "protocol"}
    # bindings/python/check runs the tutorial, which needs the Python packages.
    manual.remove(ROOT / "docs/tutorial.md")
    pages = pages or [ROOT / "README.md", *sorted(manual)]
    if subprocess.run([*ON_OWN_MACHINE, "true"], check=False, capture_output=True).returncode != 0:
        print("skipped: this takes the rights of root, for a network of its own")
        return SKIPPED
    failed = 0
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        results = pool.map(lambda page: run_page(page, programs, prints=prints), pages)
        for page, wrong in zip(pages, results):
            print(f"{'FAILED' if wrong else 'good  '} {page.name}", flush=True)
            if wrong:
                failed += 1
                print(wrong)
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
