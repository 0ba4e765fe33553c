#!/bin/bash
# Two peers that cannot reach each other are both rescued, and take launches. When they meet, neither store is
# proven. Both refuse launches and renew leases, until an admin keeps the one that has the lower mark.
# Labels: slow cost=90 no-asan
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/listed_peers.sh"
. "$root/tests/e2e/lib/last_is_lost.sh"
. "$root/tests/e2e/lib/two_sides.sh"

declare -A own_vm held_vm

call_edge() { flyrpc rpc call --json "fly.v1.Edge/$1" "$2"; }
# hold EDGE
hold() {
    local key
    key=$(printf 'held-%s' "$1" | base64)
    expect_exit 0 call_edge Launch "{\"region\": \"SIN\", \"key\": \"$key\", \"whole_machine\": true, \"lease_s\": 300}"
    held_vm[$1]=$(json_get .vm.id)
}

step "the first peer is rescued alone"
listed_peers 3
add_second_edge
keep_some early
await_databases
for name in p2 p3; do kill9_node "$name"; done
wait_for 40 "p1 to wait" is_waiting
expect_exit 0 at_peer 1 cluster store rescue --yes --json
mapfile -t closed < <(json_get '.closed_machines[]' | sort)
expect_exit 0 flyrpc machines --json
expect_equal "${closed[*]}" "$(json_get ".[] | select(.slice != \"$(slice_of p1)\").name" | sort | xargs)" \
    "the machines that take no launch"
launch_in first p1
expect_exit 0 launch --ttl 1h
own_vm[e]=$(json_get .id)
hold e
for name in p1 e; do freeze "$name"; done

step "so is the second"
start_peers 2
launch_member f --roles edge
use_edge f
wait_for 40 "p2 to be a member" members_are stalled p2
expect_exit 0 at_peer 2 cluster store rescue --yes
launch_in second p2
expect_exit 0 launch --ttl 1h
own_vm[f]=$(json_get .id)
hold f

step "the two meet"
for name in p1 e; do thaw "$name"; done
for edge in e f; do
    use_edge "$edge"
    wait_for 40 "doctor to name the dispute" has_finding store_disputed
    expect_exit 75 launch --timeout 3s
    expect_text "$err" "two stores have met"
    expect_exit 0 flyrpc extend "${own_vm[$edge]}" 2h
    expect_exit 0 call_edge Lease "{\"vm\": \"${held_vm[$edge]}\", \"lease_s\": 600}"
    expect_json '(.leftMs | tonumber) == 600000'
    expect_exit 0 call_edge Lease "{\"vm\": \"${held_vm[$edge]}\", \"release\": true}"
done
expect_exit 64 flyrpc cluster store rescue --yes
! has_one_store p1 p2 || fail "chance has decided"

step "the admin keeps the lower store"
mark_of() { sed -n 2p "$tmp/$1/state/etcd/era"; }
kept=(2 second f) given_up=(1 first e)
[ "$(mark_of p1)" -gt "$(mark_of p2)" ] || kept=(1 first e) given_up=(2 second f)
expect_exit 0 at_peer "${kept[0]}" cluster store rescue --yes
expect_listed "${kept[1]}" "p${kept[0]}"
wait_for 40 "one store" has_one_store p1 p2
for edge in e f; do
    use_edge "$edge"
    for name in p1 p2; do wait_for 40 "$name to lead its slice" leads_own "$name"; done
    wait_for 40 "the VMs of the chosen store" all_listed
    grep -q "${own_vm[${kept[2]}]}" "$tmp/now" || fail "the chosen store has lost a VM"
    ! grep -q "${own_vm[${given_up[2]}]}" "$tmp/now" || fail "a slice is from the other store"
done
wait_for 30 "every VM to be listed or set aside" accounted_for first second
wait_for 40 "two members" holds '.replicas | map(select(.up)) | length == 2' cluster store
wait_for 30 "doctor's warning" has_finding store_superseded
expect_equal "$(cat "$tmp"/p[12]/log | grep -c ' store\.superseded ')" 1 "members whose data is kept"
compgen -G "$tmp/p${given_up[0]}/state/etcd/*/superseded" >/dev/null || fail "the data of the other store is gone"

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
