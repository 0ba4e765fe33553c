#!/bin/bash
# The first node is lost before the cluster has a store. Its successor creates one, but not while a peer is away that
# may have one. When all members are lost, doctor advises a rescue, and that works.
# Labels: slow cost=100 no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/listed_peers.sh"

eras() { cat "$tmp"/p[2-5]/state/etcd/seat 2>/dev/null | awk '$1 == "seat" && $2 != 0 { print substr($2, 1, 1) }' | sort -u | xargs; }
advises() { has_finding slices_unreplicated && grep -q "$1" "$out"; }

step "five peers without a store lose the first one"
own_etcd
cluster_init p1 --region SIN --roles-for-join peer,edge,admit
start_member p1 --roles peer
for n in 2 3 4 5; do
    cluster_join "p$n" --roles peer --region SIN
    start_member "p$n" --roles peer
done
cluster_join e --roles edge,admit
start_member e
use_edges regions,launch,run,read,destroy,watch,admin e
wait_for 20 "all to be members" members_are alive p1 p2 p3 p4 p5 e
printf '%s\n' name,region,cores,memory_gb m{1..30},SIN,8,32 >"$tmp/machines.csv"
expect_exit 0 flyrpc machines apply "$tmp/machines.csv"
expect_exit 0 flyrpc cluster store --json
first=$(json_get '.slices[] | select(.node == "p1") | .slice')
away=$(json_get '.slices | map(select(.node != "p1")) | max_by(.slice) | .node')
kill9_node p1
wait_for 60 "p1 to be dead" members_are dead p1
wait_for 20 "doctor to name the first node" advises "only that first node may create the store"
expect_exit 0 flyrpc cluster slice forget "$first" --yes
wait_for 60 "a successor" holds .id launch --region SIN --memory 1 --cores 1 --key order-1

step "the successor waits for a peer that is away"
stop_node "$away"
start_move
wait_for 20 "doctor to name that peer" advises "start $away"
expect_exit 0 flyrpc members
expect_equal "$(eras)" "" "the eras"

step "and then creates the store"
start_member "$away" --roles peer
wait_for 120 "four slices in the store" shared 4
expect_equal "$(eras)" 2 "the eras"
wait_for 20 "the finding to end" lacks_finding slices_unreplicated
expect_exit 0 launch --key order-2
vm=$(json_get .id)

step "the first node returns, and creates no store of its own"
launch_member p1 --roles peer
wait_for 60 "its quarantine" grep -q slice.quarantined "$tmp/p1/log"
[ ! -e "$tmp/p1/state/etcd/founded" ] || fail "p1 has created a store"
kill9_node p1

step "all members are lost while the slices are local"
expect_exit 0 at_peer 2 cluster store local
wait_for 60 "the slices to be local" shared 0
for n in 2 3 4 5; do
    kill9_node "p$n"
    rm -rf "$tmp/p$n/state/etcd/seat" "$tmp/p$n"/state/etcd/*-*
done
for n in 2 3 4 5; do start_member "p$n" --roles peer; done
wait_for 20 "all to be members" members_are alive p2 p3 p4 p5
expect_exit 0 at_peer 2 cluster store together
wait_for 60 "doctor to advise a rescue" advises "flyrpc cluster store rescue"
expect_equal "$(eras)" "" "the eras"
rescues=()
for n in 3 4; do
    at_peer "$n" cluster store rescue --yes >"$tmp/rescue-$n" 2>&1 </dev/null &
    rescues+=($!)
done
wait "${rescues[@]}" || true
expect_equal "$(cat "$tmp"/p[2-5]/log | grep -c ' council\.rescue ')" 1 "the stores after two rescues at once"
expect_equal "$(cat "$tmp"/rescue-[34] | grep -c "nothing of them is lost")" 1 "the confirmed rescues"
wait_for 120 "four slices in the store" shared 4
expect_equal "$(eras)" 3 "the eras"
wait_for 30 "the VM" holds ".replayed and .id == \"$vm\"" launch --region SIN --memory 1 --cores 1 --key order-2
