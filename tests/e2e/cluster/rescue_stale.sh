#!/bin/bash
# A peer returns with a rescued store that has the higher mark. The store that has served in its absence remains.
# Labels: slow cost=90 no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/listed_peers.sh"
. "$root/tests/e2e/lib/last_is_lost.sh"
. "$root/tests/e2e/lib/two_sides.sh"
. "$root/tests/e2e/lib/stale_store.sh"

rescue_both_sides

step "the first peer returns"
printf '2\n32767\n' >"$tmp/p1/state/etcd/era" # the highest mark that a rescue draws
start_peers 1
expect_served_store
