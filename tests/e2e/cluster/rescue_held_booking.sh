#!/bin/bash
# A rescue brings back a booking whose machine a lost held command still uses. The booking waits for that lease.
# Labels: slow no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/listed_peers.sh"
. "$root/tests/e2e/lib/two_sides.sh"

state_is() { holds "any(.[]; .name == \"$1\" and .state == \"$2\")" machines; }

listed_peers 3
slice=$(slice_of p3)
wait_for 60 "two machines of p3" holds "map(select(.slice == \"$slice\")) | length > 1" machines
machine=$(json_get "map(select(.slice == \"$slice\"))[0].name")
other=$(json_get "map(select(.slice == \"$slice\"))[1].name")

step "p3 knows two bookings, but not that a held command has replaced one"
wait_for 60 "a booking" holds '.state == "booked"' reserve "$machine" --at +20s --until +1h
booking=$(json_get .id)
expect_exit 0 flyrpc reserve "$other" --at +22s --until +1h --json
control=$(json_get .id)
# A member stores that an entry is committed only with a later one, so a rescue from its copy may lack the last write.
for later in 2h 4h; do
    expect_exit 0 flyrpc reserve "$other" --at "+$later" --until +1h
done
kill9_node p3
wait_for 60 "p3 to be dead" members_are dead p3
wait_for 60 "a stand-in" all_reachable
expect_exit 0 flyrpc destroy "$booking" --yes
flyrpc reserve "$machine" --lease 10m -- sh -c "touch '$tmp/started'; while [ -e '$tmp/started' ]; do sleep 0.2; done" \
    2>"$tmp/said" </dev/null &
wait_for 60 "the command to start" test -e "$tmp/started"
wait_for 60 "the edge to know" state_is "$machine" full
kill9_node p1
kill9_node p2
wait_for 60 "p1 and p2 to be dead" members_are dead p1 p2
start_peers 3
wait_for 60 "p3 to be back" members_are stalled p3

step "after the rescue, only the later booking starts"
expect_exit 0 at_peer 3 cluster store rescue --yes
wait_for 60 "the fence" holds "any(.name == \"$machine\" and .cordoned_by == \"flylight\")" machines
wait_for 60 "the other booking" holds '.state == "started"' status "$control"
holds '.state == "booked"' status "$booking" || fail "the booking has started beside a holder"
expect_exit 0 flyrpc status "$booking"
expect_text "$out" "a lost reservation's lease"

step "the end of the fence lets it start"
rm "$tmp/started"
expect_exit 0 flyrpc machines uncordon "$machine"
wait_for 60 "the booking" holds '.state == "started"' status "$booking"
kill $! 2>/dev/null || true
