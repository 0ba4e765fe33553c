#!/bin/bash
# Every answer is true, or names the absent peer: the command line after the first of two peers was shut down.
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/absence/states.sh"

# shellcheck disable=SC2034
protocols=() rounds=1
absence_cluster 2 alpha
shut_down
expect_truth
