#!/bin/bash
# Four peers stop as earlier releases did, so that only the last one keeps a seat. That peer is lost, and the
# rescue continues from the data of a member that etcd has removed.
# Labels: slow cost=60 no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/listed_peers.sh"
. "$root/tests/e2e/lib/last_is_lost.sh"
. "$root/tests/e2e/lib/shrunk_store.sh"

step "four peers stop in turn"
listed_peers 4
expect_exit 0 flyrpc cluster store --json
lost_slice=$(json_get '.slices[] | select(.node == "p4") | .slice')
keep_some early
leave_store p1 p2
await_replication
keep_some late
expect_exit 0 at_peer 2 cluster store local
leave_store p2 p4
wait_for 60 "a change that p2 has missed" holds .id launch --region SIN --memory 1 --cores 1 --key after-p2
leave_store p3 p4
stop_node p4

step "the other three are rescued"
start_peers 1 2 3
wait_for 60 "two peers to serve" members_are alive p2 p3
wait_for 60 "the first peer to wait" is_waiting
expect_exit 0 at_peer 1 cluster store rescue --yes --json
expect_json '.node == "p3"'
wait_for 60 "the local slice of p4 to be forgotten" at_peer 1 cluster slice forget "$lost_slice" --yes >"$out" 2>"$err"
wait_for 60 "all VMs" all_listed
expect_exit 0 launch --key "$kept_key"
expect_json .replayed
wait_for 60 "replication to resume" at_peer 1 cluster store together >"$out" 2>"$err"
wait_for 120 "three slices in the store" shared 3
for n in 1 2 3; do wait_for 60 "p$n to have a seat of the new era" is_in_era "$n" 2; done
wait_for 60 "all VMs" all_listed
