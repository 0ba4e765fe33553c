#!/bin/bash
# The first node is restored from a copy in which it has the store's only member, under the seat that it still has. It
# gives that copy up, and its slice continues from the others' store.
# Labels: slow cost=60 no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/listed_peers.sh"
. "$root/tests/e2e/lib/last_is_lost.sh"
. "$root/tests/e2e/lib/shrunk_store.sh"
. "$root/tests/e2e/lib/two_sides.sh"

step "the copy is made, and the store grows again"
listed_peers 3
stop_node p2
leave_store p3 p1 p2
stop_node p1
cp -a "$tmp/p1/state" "$tmp/copy"
start_peers 1 2 3
await_replication
launch_in late p1 p2 p3
ids >"$tmp/kept"
for name in e p1 p2 p3; do stop_node "$name"; done

step "the copy starts first"
rm -r "$tmp/p1/state"
mv "$tmp/copy" "$tmp/p1/state"
start_member p1 --roles peer
start_peers 2 3
launch_member e --roles edge
wait_for 60 "all VMs" all_listed
await_replication
wait_for 30 "doctor's warning" has_finding store_superseded
launch_in together p1 p2 p3
