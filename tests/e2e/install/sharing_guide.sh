#!/bin/bash
# The commands of docs/guides/SHARING.md print what the guide shows. Each prompt is a user with an invite's scopes.
# Labels: slow
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/manual.sh"
. "$root/tests/e2e/lib/held.sh"

cluster_init p1
start_member p1
use_edges regions,launch,run,exec,read,destroy,watch,admin p1
declare -A token=([admin]=$FLYRPC_TOKEN)
cd "$tmp" || fail "cannot enter $tmp"

run_line() {
    [ -n "${token[$1]:-}" ] || token[$1]=$(user_token "$1")
    FLYRPC_TOKEN=${token[$1]} expect_exit 0 bash -ec "exec 2>&1; $2"
}

follow_page "$root/docs/guides/SHARING.md" '[0-9]'
stop_node p1
