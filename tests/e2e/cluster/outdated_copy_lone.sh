#!/bin/bash
# A peer without a quorum meets an outdated copy in which another peer has the store's only member. It does not continue
# from that copy, and neither of them gives a machine away again.
# Labels: slow cost=90 no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/listed_peers.sh"
. "$root/tests/e2e/lib/last_is_lost.sh"
. "$root/tests/e2e/lib/shrunk_store.sh"

has_seat_other_than() { [ "$(seat_of p3)" != 0 ] && [ "$(seat_of p3)" != "$1" ]; }

step "the copy is made, and its peer gets another seat"
listed_peers 3
shrink_and_stop
cp -a "$tmp/p3/state" "$tmp/copy"
start_peers 1 2 3
await_replication
leave_store p3 p1
start_peers 3
wait_for 90 "a new seat" has_seat_other_than 0
await_replication

step "every machine is reserved, and all nodes stop"
for ((i = 1; i <= rows; i++)); do expect_exit 0 flyrpc reserve --key "first-$i" --timeout 30s; done
ids >"$tmp/kept"
for name in e p1 p2 p3; do stop_node "$name"; done

step "one peer starts with the copy"
rm -r "$tmp/p3/state"
mv "$tmp/copy" "$tmp/p3/state"
stale_seat=$(seat_of p3)
start_peers 1 3
launch_member e --roles edge
wait_for 60 "the copy to serve" members_are alive p3 e
for ((until = SECONDS + 25; SECONDS < until; )); do
    run flyrpc reserve --timeout 3s
    [ "$code" != 0 ] || fail "a machine has a second holder"
    sleep 0.5
done

step "the quorum returns"
start_peers 2
wait_for 90 "p3 to get a new seat" has_seat_other_than "$stale_seat"
await_replication
wait_for 60 "all VMs" all_listed
expect_exit 2 flyrpc reserve --timeout 30s
