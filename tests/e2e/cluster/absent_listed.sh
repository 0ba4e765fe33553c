#!/bin/bash
# With the cluster's machines file, every answer is true while the first of three peers is off, starting or taken over.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/absence/states.sh"

# shellcheck disable=SC2034
listed=1 rounds=4
absence_cluster 3 alpha
shut_down
starting
without_power
expect_truth
