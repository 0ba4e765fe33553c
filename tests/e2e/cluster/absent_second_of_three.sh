#!/bin/bash
# Every answer is true, or names the absent peer: the second of three peers, in each state.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/absence/states.sh"

absence_table 3 beta
