#!/usr/bin/env python3
"""Adds the Go client to a directory that Go, or a web server, can use as a module proxy."""

import argparse
import json
import pathlib
import zipfile


def publish(source: pathlib.Path, version: str, proxy: pathlib.Path) -> None:
    definition = (source / "go.mod").read_text()
    module = definition.split()[1]
    versions = proxy / module / "@v"
    versions.mkdir(parents=True, exist_ok=True)
    (versions / f"{version}.mod").write_text(definition)
    (versions / f"{version}.info").write_text(json.dumps({"Version": version}))
    with zipfile.ZipFile(versions / f"{version}.zip", "w", zipfile.ZIP_DEFLATED) as archive:
        for path in sorted(source.iterdir()):
            if path.is_file():
                archive.writestr(f"{module}@{version}/{path.name}", path.read_bytes())
    (versions / "list").write_text("".join(f"{it.stem}\n" for it in sorted(versions.glob("*.zip"))))


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("source", type=pathlib.Path, help="the client's directory")
    parser.add_argument("version", help="such as v1.0.0")
    parser.add_argument("proxy", type=pathlib.Path, help="the directory for GOPROXY")
    publish(**vars(parser.parse_args()))
