#!/usr/bin/env bash
# Upgrades a loaded cluster from an earlier commit to the working tree, one member at a time, and
# rolls it back: rollback.sh [COMMIT]
#
# The steps and checks are in tests/faults/cluster_rollback_test.cpp.
set -euo pipefail
cd "$(dirname "$0")/.."

name=${1:-e7b4c9e}
[ $# -le 1 ] && [[ $name != -* ]] || { echo "usage: ./dev rollback [COMMIT]" >&2; exit 2; }
earlier=$(scripts/build_earlier.sh "$name")
./dev build debug fault_tests
tests='ClusterRollback.*'
git merge-base --is-ancestor 91b661f4 "$name" || tests+='-*CallsAndKeys*' # It has no keys.

TERN_EARLIER_BINARY=$earlier TERN_KEEP_FAILED=build/rollback/failed \
    exec build/debug/bin/fault_tests --gtest_also_run_disabled_tests --gtest_filter="$tests"
