#!/usr/bin/env bash
# Builds the previous release or another commit under build/rollback, and prints its program's path:
# build_earlier.sh [COMMIT]
# The demo program is the smallest one that has `tern node`.
set -euo pipefail
cd "$(dirname "$0")/.."

[ $# -gt 0 ] || set -- 7bb46a4a
commit=$(git rev-parse --quiet --verify "$1^{commit}") || {
    echo "$1 is not a commit in this clone; a shallow clone needs git fetch --unshallow" >&2
    exit 2
}
tree=$PWD/build/rollback/$commit
if [ ! -f "$tree/build/demo/build.ninja" ]; then
    mkdir -p "$tree"
    git archive "$commit" | tar -x -C "$tree"
    (cd "$tree" && cmake --preset demo >/dev/null)
fi
echo "-- building $1" >&2
nice ninja -C "$tree/build/demo" -j "$(nproc)" tern_demo >&2
echo "$tree/build/demo/bin/tern_demo"
