#!/bin/bash
# A quota holds over all slices, also against launches at the same moment, and never keeps a key from its VM.
# Labels: slow no-asan cost=20
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
peer() { "$1" "p$2" --machines "$root/data/machines.csv" --share "$2/2"; }
cluster_init p1
peer start_member 1
cluster_join p2
peer start_member 2
use_edges regions,read,admin p1
admin=$FLYRPC_TOKEN
wait_for 30 "the regions to add up" adds_up "$root/data/machines.csv"
as_admin() { FLYRPC_TOKEN=$admin expect_exit 0 flyrpc "$@" --addr "127.0.0.1:${node_port[p1]}"; }
use_edges read p2
FLYRPC_TOKEN=$(flyrpc token create --state "$tmp/p1/state" --sub ada --scope launch,read,destroy)
launch() { flyrpc launch --region any --memory 1 --cores 1 --json "$@"; }
has() { flyrpc quota --json 2>"$err" >"$out" </dev/null && jq -e "length == 1 and (.[0] | $1)" "$out" >/dev/null; }

step "it is set at one edge, and known at another"
expect_exit 0 launch --key first
first=$(json_get .id)
as_admin quota set ada --vms 10 --cores 20
as_admin quota set bob --memory 4
expect_exit 77 flyrpc quota set ada --vms 100
FLYRPC_TOKEN=$admin expect_exit 64 flyrpc quota set 'A da' --vms 1
wait_for 20 "the quota at the other edge" has '.vms == 1 and .vms_max == 10 and .memory_max_bytes == null'

step "of 20 launches at once as many go through as fit"
pids=()
for i in {1..20}; do
    launch --timeout 30s >"$tmp/launch.$i" 2>&1 </dev/null &
    pids+=($!)
done
made=0
for pid in "${pids[@]}"; do
    if wait "$pid"; then made=$((made + 1)); else expect_equal "$?" 2 "the exit code"; fi
done
expect_equal "$made" 9 "launches that went through"
expect_exit 2 launch
expect_text "$err" "ada's quota of 10 VMs, 20 cores; in use: 10 VMs, 10 cores"
expect_exit 0 launch --key first
expect_json ".id == \"$first\" and .replayed"

step "what is destroyed makes room; several at once are all, none, or what fits"
expect_exit 0 flyrpc destroy "$first"
expect_exit 2 launch --cores 12
as_admin quota set ada --vms 14
wait_for 20 "the limit that was not mentioned" has '.vms_max == 14 and .cores_max == 20'
as_admin quota set ada --cores any
wait_for 20 "more room" has '.vms == 9 and .vms_max == 14 and .cores_max == null'
expect_exit 2 launch --count 6
has '.vms == 9' || fail "a launch that was refused left VMs"
expect_exit 0 launch --count 2 --key two
expect_exit 0 launch --count 6 --partial
expect_exit 0 launch --count 2 --key two
has '.vms == 14' || fail "not 14 VMs"

step "it outlives all nodes, and says what it cannot count"
kill9_node p1
kill9_node p2
peer start_member 1
peer start_member 2
wait_for 30 "the quota again" has '.vms == 14 and .vms_max == 14 and .memory_bytes == 14000000000'
stop_node p2
FLYRPC_TOKEN=$admin expect_exit 75 flyrpc quota --addr "127.0.0.1:${node_port[p1]}"
expect_text "$err" "does not answer: its VMs"

step "a node that was away learns that it was removed"
as_admin quota remove ada
as_admin token list --json
expect_json 'length == 0'
cp "$tmp/p2/state/tokens" "$tmp/before"
peer start_member 2
# An answer does not show it: while p2 starts, a client may be answered by p1.
learned() { ! cmp -s "$tmp/p2/state/tokens" "$tmp/before"; }
wait_for 30 "p2 to write it down" learned
expect_exit 0 flyrpc quota --json
expect_json 'length == 0'
expect_exit 0 launch --count 3
stop_node p2
stop_node p1
