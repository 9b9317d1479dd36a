#!/usr/bin/env python3
"""Links against Tern as its users do, outside of the checkout: link_test.py BUILD_DIRECTORY STEP

Steps:
  headers  each public header compiles by itself, where only public ones are installed
  package  programs are built with find_package and pkg-config against the Debian packages, and run;
           so are the programs of the README and of docs/publish-subscribe.md, and the README's
           service also meets a client that reads nothing; the test of docs/testing.md is built
           with Tern::testing and with pkg-config, and passes; so does the C example on libtern.so
  source   the same programs, where FetchContent brings the sources and builds what they need

How they are built is read from the section "Link against it" of docs/api.md. The programs are
those of examples/.
"""

import concurrent.futures
import ctypes
import json
import os
import pathlib
import re
import shutil
import socket
import subprocess
import sys
import tempfile
import threading
from collections.abc import Sequence
from typing import Self

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
EXAMPLES = ["publisher", "subscriber", "greeting_service", "greeting_client", "recorder"]
EXAMPLES += ["embedded_driver"]
PATIENCE_S = 120.0


def run(*command: str | pathlib.Path, cwd: pathlib.Path | None = None) -> str:
    """What it says on standard output; it has to succeed."""
    print("$", *command, flush=True)
    done = subprocess.run(
        command, cwd=cwd, check=False, stdout=subprocess.PIPE, text=True, timeout=10 * PATIENCE_S
    )
    print(done.stdout, end="", flush=True)
    done.check_returncode()
    return done.stdout


def install(build: pathlib.Path, prefix: pathlib.Path) -> None:
    run("cmake", "--install", build, "--prefix", prefix)


def unpack_packages(build: pathlib.Path, root: pathlib.Path) -> None:
    config = build / "CPackConfig.cmake"
    run("cpack", "--config", config, "-D", "CPACK_DEBIAN_COMPRESSION_TYPE=none", "-B", root)
    for package in root.glob("*.deb"):
        run("dpkg-deb", "--extract", package, root)


def documented(language: str) -> list[str]:
    """The lines that docs/api.md shows to who links against Tern: blocks of that language."""
    text = (ROOT / "docs" / "api.md").read_text()
    section = text.split("\n## Link against it\n")[1].split("\n## ")[0]
    return re.findall(rf"```{language}\n(.*?)```", section, re.DOTALL)


def write_project(directory: pathlib.Path, *, fetched: bool) -> None:
    directory.mkdir()
    project, fetching = documented("cmake")
    if fetched:
        project = project.replace("find_package(Tern REQUIRED)\n", fetching)
    guide = (ROOT / "docs" / "testing.md").read_text()
    (test_target,) = re.findall(r"```cmake\n(.*?)```", guide, re.DOTALL)
    (test_source,) = re.findall(r"```cpp\n(.*?)```", guide, re.DOTALL)
    if fetched:  # The kit needs a whole node, which takes minutes to compile: only configure it.
        test_target += "set_target_properties(visitors_test PROPERTIES EXCLUDE_FROM_ALL ON)\n"
    (directory / "CMakeLists.txt").write_text(project + test_target)
    (directory / "visitors_test.cpp").write_text(test_source)
    for name in EXAMPLES:
        shutil.copy(ROOT / "examples" / f"{name}.cpp", directory)


def run_quietly(*command: str) -> str:
    return subprocess.run(command, cwd=ROOT, check=True, stdout=subprocess.PIPE, text=True).stdout


def build_project(directory: pathlib.Path, *settings: str) -> pathlib.Path:
    """Returns where the programs are."""
    programs = directory / "build"
    run("cmake", "-G", "Ninja", "-S", directory, "-B", programs, *settings)
    run("cmake", "--build", programs)
    return programs


class Running:
    """A program that goes on beside the test, and is ended with it."""

    def __init__(self, *command: str | pathlib.Path) -> None:
        print("$", *command, "&", flush=True)
        self.process = subprocess.Popen(command, stdout=subprocess.PIPE, text=True)
        self._patience = threading.Timer(PATIENCE_S, self.process.kill)
        self._patience.start()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.process.kill()
        self.process.wait()
        self._patience.cancel()

    def await_line(self, text: str) -> None:
        assert self.process.stdout is not None
        for line in self.process.stdout:
            print(line, end="", flush=True)
            if text in line:
                return
        raise AssertionError(f"it ended before it said: {text}")

    def end(self) -> str:
        """Waits for it; returns what else it said."""
        said, _ = self.process.communicate()
        print(said, end="", flush=True)
        assert self.process.returncode == 0, f"exit code {self.process.returncode}"
        return said


def free_ports(count: int) -> list[int]:
    sockets = [socket.socket(socket.AF_INET, socket.SOCK_DGRAM) for _ in range(count)]
    for opened in sockets:
        opened.bind(("127.0.0.1", 0))
    ports = [opened.getsockname()[1] for opened in sockets]
    for opened in sockets:
        opened.close()
    return ports


def node_settings(directory: pathlib.Path, ports: Sequence[int]) -> list[str]:
    """Of a cluster of one member, whose driver and archive serve the other programs, too."""
    endpoints = ",".join(f"localhost:{port}" for port in ports)
    return [
        f"-Daeron.dir={directory}/aeron",
        f"-Daeron.archive.dir={directory}/archive",
        f"-Daeron.cluster.dir={directory}/cluster",
        f"-Daeron.cluster.members=0,{endpoints}",
        "-Daeron.cluster.ingress.channel=aeron:udp",
        "-Daeron.cluster.replication.channel=aeron:udp?endpoint=localhost:0",
        f"-Daeron.archive.control.channel=aeron:udp?endpoint=localhost:{ports[-1]}",
        "-Daeron.archive.replication.channel=aeron:udp?endpoint=localhost:0",
    ]


def run_programs(tern: pathlib.Path, programs: pathlib.Path, scratch: pathlib.Path) -> None:
    ingress, *_, archive, feed = ports = free_ports(6)
    settings = node_settings(scratch, ports[:-1])
    aeron = str(scratch / "aeron")
    with Running(tern, "node", "--service", "none", *settings) as node:
        node.await_line("waiting for 1 service container")
        with Running(programs / "greeting_service", *settings) as service:
            node.await_line("ready")
            client: list[str | pathlib.Path] = [
                programs / "greeting_client",
                aeron,
                f"0=localhost:{ingress}",
            ]
            assert run(*client, "Ada") == "Hello Ada, you are visitor 1\n"

            stream = [aeron, f"aeron:udp?endpoint=localhost:{feed}", "1001"]
            with Running(programs / "subscriber", *stream) as subscriber:
                subscriber.await_line("waiting")
                run(programs / "publisher", *stream, "hello", "world")
                assert subscriber.end() == "hello\nworld\nthe publisher is done\n"

            control = f"aeron:udp?endpoint=localhost:{archive}"
            assert run(programs / "recorder", aeron, control, "kept").endswith(
                "has 1 lines\nkept\n"
            )
            service.process.terminate()
            service.end()
        node.process.terminate()
        node.end()


def build_as_documented(page: str, directory: pathlib.Path) -> None:
    """Runs the compiler commands of a page in docs/, which are its one block of language "sh"."""
    (commands,) = re.findall(r"```sh\n(.*?)```", (ROOT / "docs" / page).read_text(), re.DOTALL)
    run("sh", "-ec", commands, cwd=directory)


def serve_as_the_readme(tern: pathlib.Path, scratch: pathlib.Path) -> None:
    scratch.mkdir()
    sources = re.findall(r"```cpp\n(.*?)```", (ROOT / "README.md").read_text(), re.DOTALL)
    for name, source in zip(["service", "client"], sources, strict=True):
        (scratch / f"{name}.cpp").write_text(source)
    build_as_documented("services.md", scratch)
    options = run("pkg-config", "--cflags", "--libs", "tern-cluster-service").split()
    deaf_client = ROOT / "tests/install/deaf_client.cpp"
    run("g++", "-std=c++23", deaf_client, "-o", "deaf", *options, cwd=scratch)
    # Below the ephemeral ports, so that the ports which follow it are free too.
    members = f"localhost:{30_000 + os.getpid() % 50 * 50}"
    driver = f"{scratch}/aeron"
    flags = ["--data", f"{scratch}/data", "--members", members, f"-Daeron.dir={driver}"]
    with Running(scratch / "service", *flags) as member:
        member.await_line("ready")
        greeting = [f"{scratch}/client", members]
        assert json.loads(run(*greeting)) == {"name": "Ada", "visitor": 1}
        with Running("env", f"AERON_DIR={driver}", scratch / "deaf", members) as deaf:
            deaf.await_line("all sent")
        # On a busy machine these commands may take longer than the 5 s that the client waits.
        patiently = ["sh", "-c", '"$@" || "$@" || "$@"', "-"]
        assert json.loads(run(*patiently, *greeting).split()[-1])["visitor"] > 1000
        run(tern, "cluster-tool", scratch / "data", "shutdown", "--wait")
        member.end()


def publish_as_the_guide(tern: pathlib.Path, scratch: pathlib.Path) -> None:
    """Builds the programs of docs/publish-subscribe.md with its commands, and runs them."""
    scratch.mkdir()
    page = (ROOT / "docs" / "publish-subscribe.md").read_text()
    page = page.replace(":40123", f":{free_ports(1)[0]}")
    sources = re.findall(r"```cpp\n(.*?)```", page, re.DOTALL)
    for name, source in zip(["publisher", "subscriber"], sources, strict=True):
        (scratch / f"{name}.cpp").write_text(source)
    build_as_documented("publish-subscribe.md", scratch)
    on_its_driver = ["env", f"AERON_DIR={scratch}/aeron"]
    with Running(*on_its_driver, tern, "driver") as driver:
        driver.await_line("ready")
        with (
            Running(*on_its_driver, scratch / "subscriber") as subscriber,
            Running(*on_its_driver, scratch / "publisher") as publisher,
        ):
            publisher.end()
            subscriber.await_line("Hello World!")


def use_c_library(prefix: pathlib.Path, scratch: pathlib.Path) -> None:
    """Checks the symbols and dependencies of libtern.so, and runs the example of docs/c-api.md."""
    library = next(prefix.rglob("libtern.so.1"))
    header = (prefix / "include/tern/capi/tern.h").read_text()
    declared = re.findall(r"^\w[\w *]+ (tern_\w+)\(", header, re.MULTILINE)
    for_debuggers = ["tern_replay_break", "tern_replay_position"]
    exported = set(run("nm", "-D", "--defined-only", "-j", library).split()) - {
        "TERN_1",
        "TERN_1.1",
        "TERN_1.2",
        "TERN_1.3",
        "TERN_1.4",
    }
    added = {
        "tern_client_reconnects": "TERN_1.1",
        "tern_client_begin_request": "TERN_1.2",
        "tern_client_last_response": "TERN_1.2",
        "tern_client_request": "TERN_1.2",
        "tern_cursor_format": "TERN_1.2",
        "tern_cursor_parse": "TERN_1.2",
        "tern_emit": "TERN_1.2",
        "tern_events_full": "TERN_1.2",
        "tern_harness_request": "TERN_1.2",
        "tern_harness_verify_events": "TERN_1.2",
        "tern_reply": "TERN_1.2",
        "tern_simulation_get_event": "TERN_1.2",
        "tern_simulation_get_query": "TERN_1.2",
        "tern_execute": "TERN_1.3",
        "tern_harness_verify_outcomes": "TERN_1.3",
        "tern_member_start_main": "TERN_1.3",
        "tern_set_metric": "TERN_1.3",
        "tern_cancel_command": "TERN_1.4",
        "tern_client_descriptor": "TERN_1.4",
        "tern_client_take": "TERN_1.4",
        "tern_completions_free": "TERN_1.4",
        "tern_get_caller": "TERN_1.4",
        "tern_refuse": "TERN_1.4",
        "tern_refuse_with": "TERN_1.4",
        "tern_schedule_command": "TERN_1.4",
        "tern_set_caller": "TERN_1.4",
    }
    assert exported == {f"{name}@@{added.get(name, 'TERN_1')}" for name in declared + for_debuggers}
    needed = set(re.findall(r"NEEDED +(lib\w+)", run("objdump", "-p", library)))
    assert needed <= {"libc", "libm", "libgcc_s", "libz", "libssl", "libcrypto"}, needed

    scratch.mkdir()
    shutil.copy(ROOT / "examples/visitors.c", scratch)
    build_as_documented("c-api.md", scratch)
    visitors = ["env", f"LD_LIBRARY_PATH={library.parent}", f"{scratch}/visitors"]
    members = f"localhost:{30_000 + os.getpid() % 50 * 50}"
    flags = ["--data", f"{scratch}/data", "--members", members, f"-Daeron.dir={scratch}/aeron"]
    for count in [1, 2]:
        with Running(*visitors, *flags) as member:
            member.await_line("ready")
            assert (
                run(*visitors, "greet", members, "Ada") == f"Hello Ada, you are visitor {count}\n"
            )
            run(prefix / "bin/tern", "cluster-tool", scratch / "data", "snapshot")
            member.process.terminate()
            member.end()


def check_headers(build: pathlib.Path, scratch: pathlib.Path) -> None:
    install(build, scratch)
    include = scratch / "include"
    strict = ["-Wall", "-Wextra", "-Wpedantic", "-Wconversion", "-Wshadow", "-Werror"]

    def compile_alone(header: pathlib.Path) -> str:
        source = f'#include "{header.relative_to(include)}"\n'
        command = ["g++", "-std=c++23", *strict, "-fsyntax-only", f"-I{include}", "-xc++", "-"]
        return subprocess.run(
            command, check=False, input=source, stderr=subprocess.PIPE, text=True
        ).stderr

    headers = sorted(include.rglob("*.hpp"))
    assert headers
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        complaints = "".join(pool.map(compile_alone, headers))
    assert not complaints, complaints


def check_versions(prefix: pathlib.Path, project: pathlib.Path) -> None:
    """Everything has one version, and a project gets no other major version than it asks for."""
    version = run(ROOT / "dev", "version").strip()
    assert run(prefix / "bin/tern", "--version").startswith(f"tern {version},")
    program = (prefix / "bin/tern").read_bytes()
    assert b"add_sim_command" not in program and b"echo-member" not in program, "it contains lab/"
    assert run("pkg-config", "--modversion", "libtern", "tern-node").split() == [version, version]
    tern_version = ctypes.CDLL(str(next(prefix.rglob("libtern.so.1")))).tern_version
    tern_version.restype = ctypes.c_char_p
    assert tern_version() == version.encode()
    with (project / "CMakeLists.txt").open("a") as script:
        for request in [version.partition(".")[0], f"{version} EXACT"]:
            script.write(f"find_package(Tern {request} REQUIRED)\n")
        script.write('find_package(Tern 0.1 QUIET)\nmessage(STATUS "Tern 0.1: ${Tern_FOUND}")\n')
    assert "Tern 0.1: 0" in run("cmake", project / "build")


def use_package(build: pathlib.Path, scratch: pathlib.Path) -> None:
    unpack_packages(build, scratch / "root")
    use_installed(scratch / "root" / "usr", scratch)


def use_installed(prefix: pathlib.Path, scratch: pathlib.Path) -> None:
    project = scratch / "project"
    write_project(project, fetched=False)
    without_boost = "-DCMAKE_DISABLE_FIND_PACKAGE_Boost=ON"  # the package must not look for it
    programs = build_project(project, f"-DCMAKE_PREFIX_PATH={prefix}", without_boost)
    run(programs / "visitors_test")
    run_programs(prefix / "bin" / "tern", programs, scratch)

    os.environ["PKG_CONFIG_PATH"] = str(next(prefix.rglob("pkgconfig")))
    check_versions(prefix, project)
    for line in documented("sh"):
        run("sh", "-ec", line, cwd=project)
    assert run(project / "embedded_driver", str(scratch / "embedded"), "hello") == "hello\n"
    build_as_documented("testing.md", project)
    run(project / "visitors_test", "--gtest_filter=*Restart*")
    serve_as_the_readme(prefix / "bin" / "tern", scratch / "readme")
    publish_as_the_guide(prefix / "bin" / "tern", scratch / "guide")
    use_c_library(prefix, scratch / "c")


def fetch_source(build: pathlib.Path, scratch: pathlib.Path) -> None:
    repository = scratch / "repository"  # of the sources as they are, committed or not
    files = run_quietly("git", "ls-files", "-co", "--exclude-standard", "--deduplicate")
    for file in files.splitlines():
        if (ROOT / file).exists():
            (repository / file).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(ROOT / file, repository / file)
    identity = ["-c", "user.name=test", "-c", "user.email=test@localhost"]
    run("git", "init", "--quiet", "--initial-branch=main", cwd=repository)
    run("git", "add", "--all", cwd=repository)
    run("git", *identity, "commit", "--quiet", "--message=sources", cwd=repository)

    project = scratch / "project"
    write_project(project, fetched=True)
    programs = build_project(project, f"-DTERN_REPOSITORY=file://{repository}")
    run_programs(build / "bin" / "tern", programs, scratch)


STEPS = {"headers": check_headers, "package": use_package, "source": fetch_source}


def main(build: str, step: str) -> None:
    with tempfile.TemporaryDirectory(prefix="tern-link-") as scratch:
        STEPS[step](pathlib.Path(build).resolve(), pathlib.Path(scratch))


if __name__ == "__main__":
    main(*sys.argv[1:])
