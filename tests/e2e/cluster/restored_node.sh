#!/bin/bash
# A node whose log is on its disk finds that etcd has the slice too. It continues with the later log, keeps the other
# one, and needs no accept-loss.
# Labels: slow cost=40
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$root/tests/e2e/lib/etcd.sh"
. "$root/tests/e2e/lib/three_peers.sh"

copy_state() { cp -a "$tmp/$1/state" "$tmp/$1/copy"; }
restore_state() { rm -rf "$tmp/$1/state" && cp -a "$tmp/$1/copy" "$tmp/$1/state"; }
launch_on() { expect_exit 0 flyrpc launch --candidates "$1" --memory 1 --cores 1 --name "$2"; }
has_vms() { flyrpc list --json 2>"$err" </dev/null | jq -e --arg names "$1" 'map(.name) | sort | join(" ") == $names' >/dev/null; }
is_taken_over() { flyrpc slice list --json 2>"$err" </dev/null | jq -e 'all(.state == "serving" and .owner != "p3")' >/dev/null; }

step "a copy of a peer that was stopped in order has its log on disk"
own_etcd
three_peers
use_edges regions,launch,read,admin e
wait_for 30 "the machines" adds_up "$tmp/machines.csv"
machine=sin-2 # p3 has the third share
launch_on "$machine" copied
stop_node p3
copy_state p3
peer start_member 3
start_move
wait_for 120 "the move into etcd" shared 3

step "the restored peer continues from etcd, also if an admin has accepted a loss"
expected=copied
for round in 1 2; do
    launch_on "$machine" "later$round"
    expected+=" later$round"
    kill9_node p3
    wait_for 60 "the takeover" is_taken_over
    restore_state p3
    [ "$round" -eq 1 ] || expect_exit 0 flynode accept-loss --state "$tmp/p3/state"
    peer start_member 3
    wait_for 60 "the slice's VMs" has_vms "$expected"
    shared 3 || fail "the slice has left etcd"
done
launch_on "$machine" last

step "it also does while the slices of the others are local"
kill9_node p3
wait_for 60 "the takeover" is_taken_over
restore_state p3
expect_exit 0 flyrpc cluster store local --addr "tcp://127.0.0.1:${node_port[p1]}"
wait_for 60 "the other slices to be local" shared 0
peer start_member 3
wait_for 60 "the slice's VMs" has_vms "copied last later1 later2"
wait_for 60 "the slice to be local too" shared 0
refuse_text "$tmp/p3/log" slice.loss_accepted
for name in e p3 p2 p1; do
    stop_node "$name"
done
expect_exit 0 flynode check --state "$tmp/p3/state"

step "with an external etcd, an outdated copy continues from there"
export FLYNODE_MEMBERS=0
single() { start_member a --roles peer,edge --machines "$tmp/machines.csv" "$@"; }
etcd_make 1
etcd_start 0
cluster_init a --region SIN
single
use_edges launch,run,read,admin a
launch_on sin-0 copied
stop_node a
copy_state a
single --etcd "$etcd_urls"
expect_exit 0 flyrpc work put mail --data stored
stop_node a
restore_state a
for _ in 1 2 3; do # the copy's term overtakes that in etcd, and a job has made no event
    single
    stop_node a
done
single --etcd "$etcd_urls"
expect_exit 0 flyrpc work list mail --json
expect_json 'length == 1'
launch_on sin-0 stored
stop_node a
restore_state a
single --etcd "$etcd_urls"
wait_for 30 "the VMs of etcd" has_vms "copied stored"
stop_node a

step "a log on disk that is later than that in etcd prevails, and the node keeps the other one"
restore_state a
single
for name in local1 local2 local3; do
    launch_on sin-0 "$name"
done
stop_node a
single --etcd "$etcd_urls"
wait_for 30 "the VMs of the disk" has_vms "copied local1 local2 local3"
kill9_node a
single --etcd "$etcd_urls"
wait_for 30 "these VMs in etcd" has_vms "copied local1 local2 local3"
stop_node a
slice=$(basename "$tmp"/a/copy/slices/*)
rm -r "${tmp:?}/a/state/slices/$slice"
mv "$tmp/a/state/slices/$slice".superseded-* "$tmp/a/state/slices/$slice"
single
wait_for 30 "the VMs of the superseded log" has_vms "copied stored"
