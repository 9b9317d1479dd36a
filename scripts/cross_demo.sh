#!/usr/bin/env bash
# Cross-builds the demo for aarch64 and runs it under qemu-user: cross_demo.sh [DEMO ARGUMENTS]
#
# The cross compiler, qemu and the arm64 libraries are Debian's. They are unpacked under build/cross
# and not installed, so the host's packages and dpkg architectures stay as they are. The host needs
# CMake, Ninja and pkg-config.
set -euo pipefail
cd "$(dirname "$0")/.."

cross=$PWD/build/cross
root=$cross/root # the tools, and the target's headers and libraries
tool_packages=(g++-aarch64-linux-gnu qemu-user-static)
target_packages=(libc6-dev libstdc++6 libboost-context-dev libfmt-dev libcli11-dev nlohmann-json3-dev
    zlib1g-dev libisal-dev libssl-dev libgtest-dev libgmock-dev librapidcheck-dev libxdp-dev libbpf-dev)
qemu=$root/usr/bin/qemu-aarch64-static

# Unpacks packages and their dependencies, apart from those that the dpkg status file lists.
unpack() { # ARCHITECTURE STATUS PACKAGE...
    local state=$cross/apt-$1 package
    local apt=(apt-get -qq -o "APT::Architecture=$1" -o "APT::Architectures=$1"
        -o "Dir::State=$state" -o "Dir::State::status=$2" -o "Dir::Cache=$state"
        -o Debug::NoLocking=true -o "APT::Sandbox::User=$(id -un)")
    mkdir -p "$state/lists/partial" "$state/archives/partial" "$root"
    "${apt[@]}" update
    "${apt[@]}" install --download-only --reinstall --no-install-recommends --yes "${@:3}"
    for package in "$state"/archives/*.deb; do dpkg-deb --extract "$package" "$root"; done
    rm -r "$state"
}

make_root() {
    local wanted="${tool_packages[*]} ${target_packages[*]}" link
    [ "$(cat "$cross/packages" 2>/dev/null)" != "$wanted" ] || return 0
    echo "-- unpacking the cross compiler, qemu and the arm64 libraries into build/cross"
    rm -rf "$cross"
    unpack arm64 /dev/null "${target_packages[@]}"
    rm -rf "${root:?}/usr/bin" # the compiler looks for its helpers here, and cannot run arm64's
    unpack "$(dpkg --print-architecture)" /var/lib/dpkg/status "${tool_packages[@]}"
    find "$root" -type l -lname '/*' | while read -r link; do
        ln -sfn "$root$(readlink "$link")" "$link"
    done
    echo "$wanted" >"$cross/packages"
}

build_demo() {
    local compiler
    compiler=$(PATH=$root/usr/bin:$PATH command -v aarch64-linux-gnu-g++)
    export LD_LIBRARY_PATH=$root/usr/lib/$(uname -m)-linux-gnu # for the cross binutils
    export PKG_CONFIG_SYSROOT_DIR=$root
    export PKG_CONFIG_LIBDIR=$root/usr/lib/aarch64-linux-gnu/pkgconfig:$root/usr/share/pkgconfig
    cmake -S . -B "$cross/demo" -G Ninja --log-level=WARNING \
        -DCMAKE_SYSTEM_NAME=Linux -DCMAKE_SYSTEM_PROCESSOR=aarch64 -DCMAKE_SYSROOT="$root" \
        -DCMAKE_CXX_COMPILER="$compiler" -DCMAKE_LIBRARY_ARCHITECTURE=aarch64-linux-gnu \
        -DCMAKE_FIND_ROOT_PATH_MODE_PROGRAM=NEVER -DCMAKE_FIND_ROOT_PATH_MODE_LIBRARY=ONLY \
        -DCMAKE_FIND_ROOT_PATH_MODE_INCLUDE=ONLY -DCMAKE_FIND_ROOT_PATH_MODE_PACKAGE=ONLY \
        -DCMAKE_BUILD_TYPE=Debug -DCMAKE_CXX_FLAGS_DEBUG=-O0 -DTERN_MOLD=OFF
    ninja -C "$cross/demo" -j "$(nproc)" tern_demo
}

# The demo starts its members by running itself, so the kernel has to hand aarch64 programs to qemu.
# Unless the host does that already, the rule goes into a binfmt_misc of a new user namespace.
run_demo() { # ARGUMENT...
    local demo=("$cross/demo/bin/tern_demo" demo "$@") binfmt=/proc/sys/fs/binfmt_misc
    local magic='\x7fELF\x02\x01\x01\x00\x00\x00\x00\x00\x00\x00\x00\x00\x02\x00\xb7\x00'
    local mask='\xff\xff\xff\xff\xff\xff\xff\x00\xff\xff\xff\xff\xff\xff\xff\xff\xfe\xff\xff\xff'
    export QEMU_LD_PREFIX=$root
    if grep -qsx enabled $binfmt/qemu-aarch64; then exec "${demo[@]}"; fi
    exec unshare --user --map-root-user --mount sh -ec '
        mount -t binfmt_misc binfmt_misc "$1" || {
            echo "A private binfmt_misc requires Linux 6.7. Install qemu-user-static instead." >&2
            exit 1
        }
        printf %s "$2" >"$1/register"
        shift 2
        exec "$@"' - $binfmt ":qemu-aarch64:M::$magic:$mask:$qemu:F" "${demo[@]}"
}

make_root
(build_demo)
run_demo "$@"
