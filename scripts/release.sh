#!/usr/bin/env bash
# Builds everything that users install into build/dist: ./dev release
# Tern is compiled once, by ./dev package. Nothing is published.
set -euo pipefail
cd "$(dirname "$0")/.."

[ $# = 0 ] || { echo "usage: ./dev release" >&2; exit 2; }
# Binaries from a newer system would not run on Debian 12.
[ "$(uname -m)" = x86_64 ] && grep -qx VERSION_CODENAME=bookworm /etc/os-release || {
    echo "release: this needs Debian 12 for x86-64; ./dev package builds packages for this system" >&2
    exit 1
}
version=$(./dev version)
root=$PWD
tools=$root/build/release-tools/bin
work=$root/build/dist.partial
out=$work/dist
notices=build/package/THIRD-PARTY-LICENSES.txt
export PIP_DISABLE_PIP_VERSION_CHECK=1
SOURCE_DATE_EPOCH=$(git log -1 --format=%ct)
export SOURCE_DATE_EPOCH

stage() { # DIRECTORY NAME: copies a package's tracked files and the licence to $work/NAME
    mkdir "$work/$2"
    (cd "$1" && git ls-files -z | xargs -0 cp --parents -t "$work/$2")
    cp LICENSE "$work/$2"
}

build_wheel() {
    mkdir "$work/prebuilt"
    cp $notices build/packages/tern build/package/lib/libtern.so.1 "$work/prebuilt"
    TERN_PREBUILT=$work/prebuilt "$tools/pip" wheel --quiet --no-deps -w "$work" ./bindings/python
    # This adds OpenSSL to the wheel, and fails if anything needs a newer glibc.
    PATH=$tools:$PATH auditwheel repair --plat manylinux_2_34_x86_64 -w "$out" "$work"/tern_cluster-*.whl
}

build_crate() {
    stage bindings/rust crate
    bindings/rust/check package "$work/crate" build/package
    cp "$work"/crate/target/package/*.crate "$out"
}

build_clients() {
    stage clients/python python
    "$tools/pip" wheel --quiet --no-deps -w "$out" "$work/python"
    stage clients/typescript typescript
    ln -s "$root/clients/typescript/node_modules" "$work/typescript"
    (cd "$work/typescript" && npm pack --loglevel=error --pack-destination "$out")
    stage clients/go ternhttp
    tar -C "$work" --sort=name --owner=0 --group=0 --mtime="@$SOURCE_DATE_EPOCH" \
        -czf "$out/ternhttp-go-$version.tar.gz" ternhttp
}

./dev bindings
./dev clients
python3 -m venv "${tools%/bin}"
"$tools/pip" install --quiet auditwheel==6.8.2 patchelf==0.19.3.0
rm -rf "$work" build/dist
mkdir -p "$out" build/package

packaging/third_party_licenses.sh >$notices
./dev package
cp LICENSE $notices build/packages/*.deb "$out"
cp build/packages/tern "$out/tern-$version-linux-x86_64"
build_wheel
build_crate
build_clients

scripts/check_licences.py "$out"/*.deb "$out"/*.whl "$out/tern-$version-linux-x86_64"
# It shows which slow checks had passed, and on which sources.
[ ! -e build/release-record.json ] || cp build/release-record.json "$out"
(cd "$out" && sha256sum -- * >../SHA256SUMS && mv ../SHA256SUMS .)
mv "$out" build/dist
rm -r "$work"
printf '\nTern %s is in build/dist:\n' "$version"
ls -1sh build/dist
git diff --quiet HEAD || echo "These files include changes that are not committed."
