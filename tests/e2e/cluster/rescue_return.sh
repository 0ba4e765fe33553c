#!/bin/bash
# A shrunk store's peer has a quorum by itself. After a rescue elsewhere, it returns while it reaches no peer, and takes
# launches. When the sides meet, its own slice keeps those, and the stand-in's log of that slice is set aside.
# Labels: slow cost=70 no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/listed_peers.sh"
. "$root/tests/e2e/lib/last_is_lost.sh"
. "$root/tests/e2e/lib/shrunk_store.sh"
. "$root/tests/e2e/lib/two_sides.sh"

step "three peers stop in turn, and the first two are rescued"
listed_peers 3
add_second_edge
keep_some early
shrink_and_stop
start_peers 1 2
wait_for 60 "both to be members" members_are stalled p1 p2
wait_for 60 "the peers to wait" is_waiting
expect_exit 0 at_peer 1 cluster store rescue --yes
launch_in rescued p1 p2 p3
for n in 1 2; do wait_for 60 "p$n to have a seat of the new era" is_in_era "$n" 2; done
for name in p1 p2; do refuse_text "$tmp/$name/log" superseded; done
for name in p1 p2 e; do freeze "$name"; done

step "the third peer serves its old store"
start_peers 3
launch_member f --roles edge
use_edge f
launch_in alone p3

step "the sides meet"
for name in p1 p2 e; do thaw "$name"; done
expect_listed rescued p1
expect_listed rescued p2
expect_listed alone p3
wait_for 90 "p3 to have a seat of the new era" is_in_era 3 2
for edge in e f; do
    use_edge "$edge"
    await_replication
    wait_for 60 "the VMs of each peer's own log" all_listed
done
wait_for 30 "every VM to be listed or set aside" accounted_for rescued alone
wait_for 30 "doctor's warning" has_finding store_superseded
expect_json '[.. | objects | select(.code? == "store_superseded") | .subject.name] == ["p3"]'
compgen -G "$tmp/p3/state/etcd/*-1??????/member/wal" >/dev/null || fail "the old store's data is gone"
launch_in together p1 p2 p3
