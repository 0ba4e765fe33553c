#!/bin/bash
# A member that was removed while it was cut off still lists three voters. The node of the store's only member asks it
# while its own member hangs, and keeps its seat and its data.
# Labels: slow cost=130 no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/listed_peers.sh"
. "$root/tests/e2e/lib/last_is_lost.sh"
. "$root/tests/e2e/lib/shrunk_store.sh"
. "$root/tests/e2e/lib/two_sides.sh"

step "the store shrinks to one member while p3 is cut off"
listed_peers 3
seat=$(seat_of p1)
freeze p3
wait_for 120 "p3 to be dead" members_are dead p3
leave_store p2 p1 p3
launch_in alone p1
expect_listed alone p1
sleep 11 # until p1 has listed the members, of which it shows no sign

step "that member hangs, and p3 returns"
member=$(pgrep -P "${node_pid[p1]}" -x etcd)
kill -STOP "$member"
thaw p3
for ((until = SECONDS + 30; SECONDS < until; )); do
    [ "$(seat_of p1)" = "$seat" ] || fail "the only copy of the store is given up"
    sleep 0.5
done

step "the store goes on, and grows again"
kill -CONT "$member"
start_peers 2
await_replication
wait_for 60 "all VMs" all_listed
expect_equal "$(seat_of p1)" "$seat" "the seat of p1"
