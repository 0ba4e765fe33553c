#!/bin/bash
# A held command gets each signal once, ignored signals stay ignored, and a first signal lets the release finish.
# Labels: slow cost=6
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/rows.sh"
. "$root/tests/e2e/lib/held.sh"

write_rows 1
cluster_init p1
start_member p1 --machines "$file"
use_edges launch,read,destroy p1
settles 1
cd "$tmp" || fail "cannot enter $tmp"
call_s=300 expect_exit 0 python3 -B "$root/tests/e2e/lib/held_signals.py" "${node_pid[p1]}"
stop_node p1
