#!/bin/bash
# A peer is restored from a copy in which it has the store's only member, and serves before it meets the others. It
# takes no seat from them, joins their store, and sets its own data aside.
# Labels: slow cost=90 no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/listed_peers.sh"
. "$root/tests/e2e/lib/last_is_lost.sh"
. "$root/tests/e2e/lib/shrunk_store.sh"
. "$root/tests/e2e/lib/two_sides.sh"

has_seat_other_than() { [ "$(seat_of p3)" != 0 ] && [ "$(seat_of p3)" != "$1" ]; }

step "the copy is made, and the store grows again"
listed_peers 3
add_second_edge
keep_some early
shrink_and_stop
cp -a "$tmp/p3/state" "$tmp/copy"
start_peers 1 2 3
await_replication

step "that peer gets another seat"
leave_store p3 p1
start_peers 3
wait_for 90 "a new seat" has_seat_other_than 0
await_replication
keep_some late
seats="$(seat_of p1) $(seat_of p2)"

step "the copy serves alone"
stop_node p3
rm -r "$tmp/p3/state"
mv "$tmp/copy" "$tmp/p3/state"
stale_seat=$(seat_of p3)
for name in p1 p2 e; do freeze "$name"; done
start_peers 3
launch_member f --roles edge
use_edge f
launch_in stale p3

step "the two sides meet"
for name in p1 p2 e; do thaw "$name"; done
wait_for 90 "p3 to get a new seat" has_seat_other_than "$stale_seat"
for edge in f e; do
    use_edge "$edge"
    await_replication
    wait_for 60 "all VMs" all_listed
done
expect_equal "$(seat_of p1) $(seat_of p2)" "$seats" "the seats of the working store"
wait_for 30 "the copy's VM to be listed or set aside" accounted_for stale
wait_for 30 "doctor's warning" has_finding store_superseded
launch_in together p1 p2 p3
