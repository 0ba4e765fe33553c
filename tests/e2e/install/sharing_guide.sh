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
    if [[ $2 == *' &' ]]; then
        FLYRPC_TOKEN=${token[$1]} bash -ec "exec 2>&1; exec ${2% &}" >"$tmp/job" </dev/null &
        job=$!
        wait_for 30 "the job's first lines" job_shows "$3"
    elif [ "$2" = wait ]; then
        expect_end "$job" 0
        cp "$tmp/job" "$out"
    else
        FLYRPC_TOKEN=${token[$1]} expect_exit 0 bash -ec "exec 2>&1; $2"
    fi
}
job_shows() { cp "$tmp/job" "$out" && is_shown "$1"; }

follow_page "$root/docs/guides/SHARING.md" '[0-9]'
stop_node p1
