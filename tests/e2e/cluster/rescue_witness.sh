#!/bin/bash
# After a rescue, the lost peer returns and meets only a peer that has no seat. It learns from that peer that its store
# was given up, and acknowledges nothing.
# Labels: slow cost=70 no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/listed_peers.sh"
. "$root/tests/e2e/lib/last_is_lost.sh"
. "$root/tests/e2e/lib/shrunk_store.sh"

step "three peers stop in turn"
listed_peers 3
keep_some early
shrink_and_stop

start_peers 1 2
wait_for 60 "both to be members" members_are stalled p1 p2
wait_for 60 "the peers to wait" is_waiting

step "the rescued peers stop in turn"
expect_exit 0 at_peer 1 cluster store rescue --yes
wait_for 60 "all VMs" all_listed
for n in 1 2; do wait_for 60 "p$n to have a seat of the new era" is_in_era "$n" 2; done
wait_for 60 "two members" holds '.replicas | map(select(.up)) | length == 2' cluster store
keep_some rescued
leave_store p1 p2
for name in p2 e; do stop_node "$name"; done

step "the lost peer meets the peer without a seat"
start_peers 1
launch_member e --roles edge
wait_for 60 "p1 to wait" is_waiting
start_peers 3
wait_for 20 "p3 to hear of the rescue" grep -qsx 2 "$tmp/p3/state/etcd/era"
expect_exit 75 launch --key split --timeout 5s

step "the store returns"
start_peers 2
wait_for 90 "all VMs" all_listed
wait_for 90 "p3 to have a seat of the new era" is_in_era 3 2
