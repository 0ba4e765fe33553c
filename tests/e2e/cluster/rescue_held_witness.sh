#!/bin/bash
# The only node that has seen a lost reservation hangs during the rescue. The machine stays closed all the same.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/listed_peers.sh"
. "$root/tests/e2e/lib/two_sides.sh"

state_is() { holds "any(.[]; .name == \"$1\" and .state == \"$2\")" machines; }

listed_peers 3
add_second_edge
slice=$(slice_of p3)
wait_for 60 "a machine of p3" has_machine "$slice"
machine=$(json_get "map(select(.slice == \"$slice\"))[0].name")

step "only the edge e remains to know of a held reservation"
kill9_node p3
wait_for 60 "p3 to be dead" members_are dead p3
wait_for 60 "a stand-in" state_is "$machine" free
flyrpc reserve --candidates "$machine" --lease 10m -- sh -c "touch '$tmp/started'; while [ -e '$tmp/started' ]; do sleep 0.2; done" \
    2>"$tmp/said" </dev/null &
wait_for 60 "the command to start" test -e "$tmp/started"
wait_for 60 "the edge to know" state_is "$machine" full
kill9_node p1
kill9_node p2
wait_for 60 "p1 and p2 to be dead" members_are dead p1 p2
start_peers 3
launch_member f --roles edge
use_edge f
wait_for 60 "the edges to meet" members_are alive e f
wait_for 60 "p3 to be back" members_are stalled p3

step "the slice takes no launch while e is silent"
freeze e
wait_for 60 "e to be a suspect" members_are suspect e
expect_exit 0 at_peer 3 cluster store rescue --yes
expect_exit 75 flyrpc reserve --candidates "$machine" --timeout 12s

step "its answer closes the machine"
thaw e
wait_for 60 "the fence" holds "any(.name == \"$machine\" and .cordoned_by == \"flylight\")" machines
rm "$tmp/started"
kill $! 2>/dev/null || true
