#!/usr/bin/env bash
# Upgrades a loaded cluster from an earlier commit to the working tree, one member at a time, and
# rolls it back: rollback.sh [COMMIT]
#
# The earlier commit is built once, under build/rollback. Its demo program is the smallest one that
# has `tern node`. The steps and checks are in tests/faults/cluster_rollback_test.cpp.
set -euo pipefail
cd "$(dirname "$0")/.."

name=${1:-e7b4c9e}
[ $# -le 1 ] && [[ $name != -* ]] || { echo "usage: ./dev rollback [COMMIT]" >&2; exit 2; }
commit=$(git rev-parse --quiet --verify "$name^{commit}") || {
    echo "rollback: $name is not a commit in this clone; a shallow clone needs git fetch --unshallow" >&2
    exit 2
}
tree=$PWD/build/rollback/$commit

./dev build debug fault_tests
if [ ! -f "$tree/build/demo/build.ninja" ]; then
    mkdir -p "$tree"
    git archive "$commit" | tar -x -C "$tree"
    (cd "$tree" && cmake --preset demo >/dev/null)
fi
echo "-- building $name"
nice ninja -C "$tree/build/demo" -j "$(nproc)" tern_demo

TERN_EARLIER_BINARY=$tree/build/demo/bin/tern_demo TERN_KEEP_FAILED=build/rollback/failed \
    exec build/debug/bin/fault_tests --gtest_also_run_disabled_tests --gtest_filter='ClusterRollback.*'
