#!/bin/bash
# A node that cannot get its memory says so: at its start, and when it is to follow another peer's slice.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/three_peers.sh"

if (ulimit -d 8000000 && ! flynode version >/dev/null 2>&1); then
    skip "a sanitizer needs unlimited address space"
fi
own_etcd

has_logged() { grep -qs -- "$2" "$tmp/$1/log"; }
has_decided() { ! node_runs "$1" || has_logged "$1" ' node\.serving '; }
data_kb() { awk '/^VmData/ { print $2 }' "/proc/${node_pid[$1]}/status"; }

# launch_within KB NAME
launch_within() {
    local before
    before=$(ulimit -S -d)
    ulimit -S -d "$1"
    launch_node "$2" --runtime off
    ulimit -S -d "$before"
    wait_for 60 "node $2 to serve or end" has_decided "$2"
}

step "too little for the node's tables"
for kb in 100000 400000 700000; do
    launch_within "$kb" "tables-$kb"
    node_ended "tables-$kb"
    expect_equal "$code" 71 "the exit code with $kb kB"
    has_logged "tables-$kb" 'node\.out_of_memory .*ulimit -d' || fail "no explanation with $kb kB"
done

step "too little for a slice"
launch_within 3000000 slice
node_ended slice
expect_equal "$code" 1 "the exit code"
has_logged slice 'node\.refused .*out of memory: slice .* needs another [0-9]* MB.*ulimit -d' || fail "no explanation"
start_node slice --runtime off
needed_kb=$(data_kb slice)
stop_node slice

step "enough for a smaller slice"
launch_within $((needed_kb - 300000)) smaller
has_logged smaller 'slice\.memory_lowered' || fail "no warning"
stop_node smaller

step "a peer without memory for other slices keeps its own"
three_peers
prlimit --pid "${node_pid[p3]}" --data=$((($(data_kb p3) + 2000000) * 1024)):
start_move
wait_for 120 "the replicated store" shared 3
wait_for 60 "the explanation" has_logged p3 'slice\.not_followed .*out of memory'
slice=$(basename "$tmp"/p2/state/slices/*)
expect_exit 1 flyrpc slice move "$slice" p3
expect_text "$err" "lacks the memory"

step "the other standby takes over"
kill9_node p2
wait_for 60 "the takeover" has_logged p1 "slice\.stands_in slice=$slice"
node_runs p3 || fail "p3 has ended"
