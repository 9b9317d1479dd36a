#!/usr/bin/env bash
# Upgrades a loaded cluster from the previous release or another commit to the working tree, one
# member at a time, and rolls it back: rollback.sh [COMMIT]
#
# The steps and checks are in tests/faults/cluster_rollback_test.cpp.
set -euo pipefail
cd "$(dirname "$0")/.."

[ $# -le 1 ] && [[ ${1:-} != -* ]] || { echo "usage: ./dev rollback [COMMIT]" >&2; exit 2; }
earlier=$(scripts/build_earlier.sh "$@")
./dev build debug fault_tests

TERN_EARLIER_BINARY=$earlier TERN_KEEP_FAILED=build/rollback/failed \
    exec build/debug/bin/fault_tests --gtest_also_run_disabled_tests --gtest_filter='*ClusterRollback*'
