#!/bin/bash
# A held command, a waiter and a watch go on through an edge that has joined after their start.
# Labels: slow cost=4
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/rows.sh"
. "$root/tests/e2e/lib/held.sh"
. "$root/tests/e2e/lib/line.sh"

write_rows 1
cluster_init p
start_member p --roles peer --machines "$file"
cluster_join old --roles edge
start_member old --roles edge
use_edges launch,read,destroy,watch,admin old
settles 1

flyrpc watch --json >"$tmp/events" 2>"$tmp/watch.err" </dev/null &
watcher=$!
flyrpc reserve -- sh -c 'echo $FLY_VM >"$0"; while [ -e "$0" ]; do sleep 0.1; done' "$tmp/vm" 2>"$tmp/said" </dev/null &
client=$!
wait_for 60 "the command to start" test -s "$tmp/vm"
waits next reserve --json

step "the only edge is replaced"
cluster_join new --roles edge
start_member new --roles edge
wait_for 30 "the new edge" members_are alive p old new
sleep $((7 * ${FLY_SLOW:-1})) # nothing shows when a client has asked for the edges, which it does every 5 s
kill9_node old
use_edges launch,read,destroy,watch,admin new

vm=$(<"$tmp/vm")
wait_for 60 "a renewal" is_renewed "$vm" "$(end_of "$vm")"
rm "$tmp/vm"
expect_end "$client" 0
is_served next
wait_for 60 "the watch to show the waiter's VM" grep -q "$vm" "$tmp/events"
kill "$watcher"
stop_node new
stop_node p
