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
await_databases
for name in p1 p2 p3; do kill9_node "$name"; done

step "without etcd's tool, the rescue is refused"
mkdir "$tmp/few"
for name in etcd flynode setsid grep sh env sed setpriv rm; do ln -s "$(command -v "$name")" "$tmp/few"; done
PATH=$tmp/few start_peers 1
wait_for 40 "p1 to wait" is_waiting
expect_exit 1 at_peer 1 cluster store rescue --yes
expect_text "$err" "p1 may have the newest copy of the store, but it has neither etcdutl nor etcdctl"
kill9_node p1

step "one peer is rescued, and the others join it"
start_peers 1
wait_for 40 "p1 to wait" is_waiting
expect_exit 0 at_peer 1 cluster store rescue --yes
all_listed || fail "the rescue has ended before the slices serve"

step "the rescue survives a crash before the restored data is in place"
kill9_node p1
mkdir -p "$tmp/p1/state/etcd/rescue"
mv "$tmp"/p1/state/etcd/*-2000001 "$tmp/p1/state/etcd/rescue"
start_member p1 --roles peer
wait_for 30 "the copy to be deleted" test ! -e "$tmp/p1/state/etcd/rescue"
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
