#!/bin/bash
# A peer returns with a rescued store, and serves it for a moment before it reaches the others.
# The store that has served in its absence remains, also for that peer's own slice. The marks stay as they were drawn,
# because the peer would skip numbers a second time if it served with an edited one.
# Labels: slow cost=90 no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/listed_peers.sh"
. "$root/tests/e2e/lib/last_is_lost.sh"
. "$root/tests/e2e/lib/two_sides.sh"
. "$root/tests/e2e/lib/stale_store.sh"

rescue_both_sides

step "the first peer returns, and reaches nobody"
for name in p2 p3 f; do freeze "$name"; done
start_peers 1
launch_member e --roles edge
use_edge e
launch_in alone p1

step "the sides meet"
for name in p2 p3 f; do thaw "$name"; done
expect_served_store
accounted_for stale alone || fail "no list names the VMs that the first peer has launched"
