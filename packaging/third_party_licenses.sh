#!/usr/bin/env bash
# Prints the licences of the code that Tern's binaries contain, as this Debian system records them.
set -euo pipefail

boost=$(dpkg-query -W -f='${Depends}' libboost-context-dev)
gcc=$(g++ -dumpversion)
packages=("${boost%% *}" "libstdc++-$gcc-dev" libbpf-dev libcli11-dev libelf-dev libfmt-dev libisal-dev
    libssl-dev libxdp-dev nlohmann-json3-dev zlib1g-dev)
[ "$(uname -m)" != x86_64 ] || packages+=(libipsec-mb-dev)

echo "Tern's binaries contain code from the Debian packages below. To get the source of one, run"
echo "'apt-get source NAME=VERSION'. './dev package' in Tern's source links the binaries again"
echo "with the libraries that are installed, which you may have modified."
notices=()
for package in "${packages[@]}"; do
    dpkg-query -W -f='\n======== ${source:Package}=${source:Version}\n\n' "$package"
    notices+=("/usr/share/doc/$package/copyright")
    cat "${notices[-1]}"
done
for text in /usr/share/common-licenses/*; do
    if grep -qF "$text" "${notices[@]}"; then
        printf '\n======== %s\n\n' "$text"
        cat "$text"
    fi
done
