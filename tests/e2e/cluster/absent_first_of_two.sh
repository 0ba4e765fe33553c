#!/bin/bash
# Every answer is true, or names the absent peer: the first of two peers, in each state.
# Labels: slow
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/absence/states.sh"

absence_table 2 alpha
