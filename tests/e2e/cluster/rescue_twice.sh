#!/bin/bash
# Two peers that cannot reach each other are both rescued, and take launches. When they meet, one store remains, each
# peer's slice keeps that peer's log, and the other logs are set aside and reported.
# Labels: slow cost=90 no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/listed_peers.sh"
. "$root/tests/e2e/lib/last_is_lost.sh"
. "$root/tests/e2e/lib/two_sides.sh"

step "the first peer is rescued alone"
listed_peers 3
add_second_edge
keep_some early
for name in p2 p3; do kill9_node "$name"; done
wait_for 40 "p1 to wait" is_waiting
expect_exit 0 at_peer 1 cluster store rescue --yes
launch_in first p1
for name in p1 e; do freeze "$name"; done

step "so is the second"
start_peers 2
launch_member f --roles edge
use_edge f
wait_for 40 "p2 to be a member" members_are stalled p2
expect_exit 0 at_peer 2 cluster store rescue --yes
launch_in second p2

step "the two meet"
for name in p1 e; do thaw "$name"; done
expect_listed first p1
expect_listed second p2
wait_for 40 "one store" has_one_store p1 p2
for edge in e f; do
    use_edge "$edge"
    for name in p1 p2; do wait_for 40 "$name to lead its slice" leads_own "$name"; done
    wait_for 40 "the VMs of each peer's own log" all_listed
done
wait_for 40 "two members" holds '.replicas | map(select(.up)) | length == 2' cluster store
wait_for 30 "doctor's warning" has_finding store_superseded
expect_equal "$(cat "$tmp"/p[12]/log | grep -c ' store\.superseded ')" 1 "members whose data is kept"
compgen -G "$tmp/p[12]/state/etcd/*/superseded" >/dev/null || fail "the data of the lower store is gone"

step "the third returns, and all slices take launches"
start_peers 3
await_replication
launch_in third p1 p2 p3
for name in p1 p2 p3; do expect_listed third "$name"; done

step "no node has seen more than the remaining logs have, so they also serve from the disks"
expect_exit 0 at_peer 1 cluster store local
wait_for 40 "the slices to be local" shared 0
for name in p1 p2 p3; do
    stop_node "$name"
    start_member "$name" --roles peer
done
wait_for 40 "all VMs" all_listed

step "the warning ends when the data is deleted"
for file in "$tmp"/p?/state/{etcd/*/superseded,slices/*/vms}; do rm -r "${file%/*}"; done
wait_for 30 "doctor's warning to end" lacks_finding store_superseded
