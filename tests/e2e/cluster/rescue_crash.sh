#!/bin/bash
# All members crash right after a launch, before etcd has stored its commit index. The members that join after the
# rescue get that launch too, and serve it without the rescued member.
# Labels: slow cost=60
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/listed_peers.sh"
. "$root/tests/e2e/lib/last_is_lost.sh"

step "the members crash after their databases have got the last launch"
listed_peers 3
keep_some early
sleep 1 # etcd writes its database every 100 ms, and shows no sign of that
for name in p1 p2 p3; do kill9_node "$name"; done

step "one peer is rescued, and the others join it"
start_peers 1
wait_for 40 "p1 to wait" is_waiting
expect_exit 0 at_peer 1 cluster store rescue --yes
wait_for 60 "all VMs" all_listed
start_peers 2 3
await_replication
keep_some later

step "the new members have every launch"
kill9_node p1
wait_for 60 "all VMs" all_listed
for name in p2 p3; do
    kill9_node "$name"
    refuse_text "$tmp/$name/log" "is missing"
done
start_peers 2 3
wait_for 60 "all VMs" all_listed
