#!/usr/bin/env python3
"""Installs packages outside the checkout and runs their main jobs: release_test.py DIST STEP

DIST is what `./dev release` has built. STEPS lists the steps.
"""

import os
import pathlib
import sys
import tempfile
import zipfile
from collections.abc import Callable

from link_test import ROOT, run, use_installed


def only(directory: pathlib.Path, pattern: str) -> pathlib.Path:
    (path,) = directory.glob(pattern)
    return path


def check_contents(dist: pathlib.Path, _: pathlib.Path) -> None:
    version = run(ROOT / "dev", "version").strip()
    checked = run("sha256sum", "--check", "--strict", "SHA256SUMS", cwd=dist)
    names = {path.name for path in dist.iterdir()} - {"SHA256SUMS"}
    assert set(checked.splitlines()) == {f"{name}: OK" for name in names}
    notices = {name for name in names if version not in name} - {"release-record.json"}
    assert notices == {"LICENSE", "THIRD-PARTY-LICENSES.txt"}, notices
    assert run(only(dist, "tern-*-linux-*"), "--version").startswith(f"tern {version},")

    wheel = only(dist, "tern_cluster-*manylinux_2_34_x86_64.whl")
    verdict = run(ROOT / "build/release-tools/bin/auditwheel", "show", wheel)
    assert 'platform tag: "manylinux_2_34_x86_64"' in " ".join(verdict.split())
    for path, licences in [(wheel, notices), (only(dist, "tern_http-*"), {"LICENSE"})]:
        with zipfile.ZipFile(path) as archive:
            assert licences <= {os.path.basename(name) for name in archive.namelist()}, path
    for pattern in ["*.crate", "*.tgz", "*.tar.gz"]:
        assert "/LICENSE\n" in run("tar", "-tf", only(dist, pattern))
    for pattern in ["tern_*.deb", "libtern1_*.deb"]:
        assert "/THIRD-PARTY-LICENSES.txt\n" in run("dpkg-deb", "-c", only(dist, pattern))


def unpack_debs(dist: pathlib.Path, scratch: pathlib.Path) -> pathlib.Path:
    for package in dist.glob("*.deb"):
        run("dpkg-deb", "--extract", package, scratch / "root")
    return scratch / "root/usr"


def use_libraries(dist: pathlib.Path, scratch: pathlib.Path) -> None:
    use_installed(unpack_debs(dist, scratch), scratch)


def use_crate(dist: pathlib.Path, scratch: pathlib.Path) -> None:
    libraries = only(unpack_debs(dist, scratch), "**/libtern.so.1").parent
    os.environ["PKG_CONFIG_PATH"] = str(libraries / "pkgconfig")
    os.environ["RUSTFLAGS"] = f"-Clink-arg=-Wl,-rpath,{libraries}"  # It is not a system directory.
    run(ROOT / "bindings/rust/check", "install", only(dist, "*.crate"))


def use_clients(dist: pathlib.Path, go: pathlib.Path, python: str, npm: pathlib.Path) -> None:
    packages = [f"TERN_GO_CLIENT={go}", f"TERN_PYTHON_CLIENT={python}", f"TERN_NPM_CLIENT={npm}"]
    run(ROOT / "dev", "build", "debug", "tern")  # The suite's service is in lab/.
    run("env", *packages, ROOT / "clients/check", "test", ROOT / "build/debug/bin/tern", "Failover")


def use_packaged_clients(dist: pathlib.Path, scratch: pathlib.Path) -> None:
    run("tar", "-xf", only(dist, "ternhttp-go-*"), "-C", scratch)
    use_clients(dist, scratch / "ternhttp", str(only(dist, "tern_http-*")), only(dist, "*.tgz"))


def use_clients_from_git(dist: pathlib.Path, scratch: pathlib.Path) -> None:
    """pip takes the URL itself. Go and npm take a clone of it."""
    run("git", "clone", "--quiet", "--depth=1", ROOT.as_uri(), scratch)
    run("npm", "ci", "--no-audit", cwd=scratch / "clients/typescript")
    python = f"git+{ROOT.as_uri()}#subdirectory=clients/python"
    use_clients(dist, scratch / "clients/go", python, scratch / "clients/typescript")


def upgrade_sealed_cluster(dist: pathlib.Path, scratch: pathlib.Path) -> None:
    earlier = run(ROOT / "scripts/build_earlier.sh").strip()
    run(sys.executable, "-m", "venv", scratch / "venv")
    run(scratch / "venv/bin/pip", "install", "--quiet", only(dist, "tern_cluster-*"))
    os.environ["PYTHONPATH"] = str(ROOT / "tests/languages")
    test = ROOT / "tests/install/sealed_upgrade_test.py"
    run(scratch / "venv/bin/python", test, earlier, cwd=scratch)


STEPS: dict[str, Callable[[pathlib.Path, pathlib.Path], None]] = {
    "contents": check_contents,
    "libraries": use_libraries,
    "crate": use_crate,
    "clients": use_packaged_clients,
    "clients-from-git": use_clients_from_git,
    "sealed-upgrade": upgrade_sealed_cluster,
}

if __name__ == "__main__":
    with tempfile.TemporaryDirectory(prefix="tern-release-") as name:
        STEPS[sys.argv[2]](pathlib.Path(sys.argv[1]).resolve(), pathlib.Path(name))
