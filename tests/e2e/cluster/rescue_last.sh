#!/bin/bash
# The only member of a shrunk store is lost. The rescue takes the newest copy whichever peer is asked, says what is lost,
# reuses no VM id, and ignores the lost peer's store when that peer returns.
# Labels: slow cost=100 no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/listed_peers.sh"
. "$root/tests/e2e/lib/last_is_lost.sh"
. "$root/tests/e2e/lib/shrunk_store.sh"

step "three peers stop in turn, with launches in between"
listed_peers 3
keep_some early
stop_node p1
late=$(date -u +%FT%T)
keep_some late
expect_exit 1 at_peer 2 cluster store rescue --yes
expect_text "$err" "no rescue is needed"
leave_store p2 p3 p1
expect_exit 0 launch --key doomed
doomed=$(json_get .id) machine=$(json_get .machine) doomed_at=$(json_get .created_at)
stop_node p3

step "the first peer is asked, and the second has the newer copy"
start_peers 1 2
wait_for 60 "both to be members" members_are stalled p1 p2
wait_for 60 "the peers to wait" is_waiting
expect_exit 0 at_peer 1 cluster store rescue --yes --json
expect_json '.node == "p2" and .lost == "p3" and .copy_time != null'
expect_json ".copy_time > \"$late\" and .copy_time < \"$doomed_at\""
expect_text "$err" "any later launch, destroy or other change is lost"
wait_for 60 "all VMs of that copy" all_listed
wait_for 60 "all machines" all_reachable
expect_exit 0 launch --key late-1
expect_json .replayed
for i in 1 2 3; do
    expect_exit 0 launch --key "rescued-$i" --candidates "$machine"
    expect_json ".id != \"$doomed\""
done
keep_some rescued

step "the lost peer returns with its own store, and joins the new one"
start_peers 3
wait_for 90 "p3 to have a seat of the new era" is_in_era 3 2
await_replication
all_listed || fail "VMs are missing"
! grep -q "$doomed" "$tmp/now" || fail "the lost peer's store counts"

step "the rescued slices can leave the store, and their nodes restart"
expect_exit 0 at_peer 1 cluster store local
wait_for 60 "the slices to be local" shared 0
for n in 1 2 3; do
    stop_node "p$n"
    start_member "p$n" --roles peer
done
wait_for 60 "all VMs" all_listed
