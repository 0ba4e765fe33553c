#!/bin/bash
# Four peers stop as releases before 0.19.0 do, so that only the last one keeps a seat. That peer is lost, and the
# rescue continues from the data of a member that etcd has removed.
# Labels: slow cost=60 no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/listed_peers.sh"
. "$root/tests/e2e/lib/last_is_lost.sh"

step "four peers stop in turn"
listed_peers 4 older
expect_exit 0 flyrpc cluster store --json
lost_slice=$(json_get '.slices[] | select(.node == "p4") | .slice')
keep_some early
stop_node p1
await_replication
keep_some late
for n in 2 3 4; do stop_node "p$n"; done
expect_equal "$(cat "$tmp"/p[123]/state/etcd/seat | grep -c '^seat 0 ')" 3 "peers without a seat"

step "the other three are rescued"
start_peers 1 2 3
wait_for 60 "two peers to serve" members_are alive p2 p3
wait_for 60 "the first peer to wait" is_waiting
expect_exit 0 at_peer 1 cluster store rescue --yes --json
expect_json '.node == "p3"'
wait_for 60 "all VMs" all_listed
expect_exit 0 launch --key late-1
expect_json .replayed
wait_for 120 "three slices in the store" shared 3
for n in 1 2 3; do wait_for 60 "p$n to have a seat of the new era" is_in_era "$n" 2; done
wait_for 60 "all VMs" all_listed
